//! The commands for contacts, recordings, evaluations and reports.

use super::*;

/// Applies the form in the manual, and a rule that assigns Anna's calls to Maria.
pub(super) fn sample_calls(cli: &Cli) -> anyhow::Result<()> {
    let manual = include_str!("../../../../../docs/guides/supervisors/quality.md");
    let form = manual.split("```yaml").nth(1).and_then(|rest| rest.split("```").next());
    let others = "--- { kind: Agent, name: maria, role: supervisor }\n\
        --- { kind: SamplingRule, name: all, form: support-call, evaluators: maria, percent: 100, agents: anna }";
    cli.write("quality.yaml", &[form.context("the manual has no form")?, others].concat())?;
    cli.run("apply -f quality.yaml").map(drop)
}

/// Anna, Boris and Sam have talked in the call.
pub(super) fn evaluate_call(cli: &Cli, call: &str) -> anyhow::Result<()> {
    let sampled = json!([{ "call_id": call, "agent": "anna", "rule": "all", "state": "pending" }]);
    cli.wait("evaluation list --evaluator maria --state open", sampled)?;
    cli.run("delete sampling-rule all --yes")?;

    let start = format!("evaluation start {call} --form support-call --agent boris");
    let id = cli.expect(&start, json!({ "agent": "boris", "state": "draft" }))?["id"].take();
    // The evaluation has its own copy of the form.
    cli.run("delete evaluation-form support-call --yes")?;
    let act = |action: &str, rest: &str, expected: Value| {
        cli.expect(&format!("evaluation {action} {id} {rest}"), expected)
    };
    act("answer", "greeting=yes identity=n/a advice=partly", json!({ "score": 62.5 }))?;
    ensure!(act("answer", "advice=right --base-version 1", json!({})).is_err());
    act("note", "--at 0:00 Interrupted", json!({ "notes": [{ "offset_ms": 0 }] }))?;
    let noted = act("note", "--question advice Vague", json!({}))?;
    act("delete-note", &noted["notes"][1]["id"].to_string(), json!({}))?;
    act("submit", "", json!({ "state": "submitted", "passed": false }))?;
    let shown = cli.text(&format!("evaluation show {id}"))?;
    ensure!(shown.contains("Interrupted") && !shown.contains("Vague"), "{shown}");
    let row = json!({ "rows": [{ "name": "support-call/advice", "mean_score": 50.0 }] });
    cli.expect("evaluation report --group-by question --interval month", row)?;
    let csv = cli.text("evaluation report -o csv")?;
    ensure!(csv.starts_with("NAME,EVALUATIONS,SCORE,") && csv.contains("boris,1,62.50,"), "{csv}");
    let audit = cli.text("audit --limit 500")?;
    ensure!(audit.contains("add a note") && !audit.contains("Interrupted"), "{audit}");
    act("reopen", "", json!({ "state": "draft" }))?;
    act("reassign", "maria --due-days 3", json!({ "evaluator": "maria" }))?;
    act("delete", "--yes", json!({ "id": id }))?;
    ensure!(cli.run("evaluation list --agent boris")? == json!([]));
    cli.run("delete agent maria --yes").map(drop)
}

pub(super) fn read_history(cli: &Cli, call: &str) -> anyhow::Result<()> {
    cli.expect(&format!("call explain {call}"), json!({ "records": [{ "type": "transfer" }] }))?;
    ensure!(cli.text(&format!("call trace {call}"))?.contains("INVITE"));
    ensure!(cli.text("records --kind disposition")?.contains("sold"));
    cli.expect(
        "stats queue --from=-1h",
        json!({ "rows": [{ "name": "support", "answered": 1 }] }),
    )?;
    ensure!(cli.text("audit --limit 500")?.contains("ResetSso"));
    cli.write("policy.yaml", "{ kind: Queue, name: sales, ring_seconds: 9 }")?;
    let simulated = cli.run("simulate --policy policy.yaml --live --tenant main")?;
    ensure!(simulated["recorded_calls"].as_u64() > Some(0), "{simulated}");
    cli.wait("forget 03012345 --yes --tenant main", json!({ "number": "+493012345" }))?;
    Ok(())
}

fn read_transcripts(cli: &Cli, call: &str, recording: &str) -> anyhow::Result<()> {
    cli.wait(&format!("transcript get {recording}"), json!({ "call_id": call, "state": "ready" }))?;
    cli.expect(
        &format!("transcript search --call {call}"),
        json!([{ "recording_id": recording }]),
    )?;
    cli.expect(&format!("transcript live {call}"), json!({ "state": "off" }))?;
    ensure!(cli.run("transcript search refund")? == json!([]));
    ensure!(cli.run("contact list --category churn")? == json!([]));
    cli.expect("transcript categories --from=-1h", json!({ "total": { "share": 1.0 } }))?;
    ensure!(cli.run("transcript unmatched --flow mailbox")? == json!([]));
    Ok(())
}

pub(super) fn manage_recordings(cli: &Cli, call: &str) -> anyhow::Result<()> {
    let list = format!("recording list --call {call} --agent anna --from=-1h");
    let listed = cli.wait(&list, json!([{ "call_id": call, "state": "ready" }]))?;
    let id = listed[0]["id"].as_str().context("the recording has no ID")?;
    cli.expect(&format!("recording show {id}"), json!({ "timeline": [{ "kind": "hold" }] }))?;
    cli.expect("recording list --with-pauses", json!([{ "id": id, "stopped_ms": 0 }]))?;
    let stopped = cli.run("recording missed --reason stopped --from=-1h")?;
    ensure!(stopped == json!([]), "no recording was stopped: {stopped}");
    cli.expect(&format!("recording get {id} --to call.wav"), json!({ "file": "call.wav" }))?;
    cli.check_wav("call.wav")?;
    read_transcripts(cli, call, id)?;
    cli.expect("recording key rotate", json!({ "tenant": "main", "version": 2 }))?;
    cli.wait("recording key list", json!([{ "version": 1, "state": "retired" }]))?;
    cli.expect("recording key reencrypt", json!([{ "version": 2, "state": "active" }]))?;
    cli.wait("recording status", json!([{ "tenant": "main", "pending_manifests": 0 }]))?;
    cli.expect("recording reindex", json!({ "added": 0, "removed": 0, "failed": 0 }))?;
    cli.expect("recording reindex --until 2020-01-01", json!({ "unchanged": 0 }))?;
    let recent = cli.run("recording reindex --from=-2h")?;
    ensure!(recent["unchanged"].as_u64() > Some(0), "{recent}");
    ensure!(cli.run("recording quarantine list")? == json!([]), "every recording has its record");
    cli.expect("recording quarantine release --all", json!({ "done": "released" }))?;
    cli.expect("recording quarantine delete --date today", json!({ "done": "deleted" }))?;
    cli.run(&format!("recording get {id} --to call.ogg"))?;
    let ogg = fs::read(cli.cluster.dir().join("call.ogg"))?;
    ensure!(ogg.starts_with(b"OggS") && listed[0]["size_bytes"] == ogg.len());

    cli.expect(&format!("recording hold {id} --reason =case-7"), json!({ "done": "held" }))?;
    let export = "recording export --to export --with-legal-hold";
    cli.expect(export, json!({ "downloaded": 1, "already_exported": 0 }))?;
    cli.expect(export, json!({ "downloaded": 0, "already_exported": 1 }))?;
    let index = fs::read_to_string(cli.cluster.dir().join("export/index.csv"))?;
    let row = index.lines().nth(1).filter(|row| row.contains(",'=case-7,0,"));
    let (file, _) = row.and_then(|row| row.split_once(',')).with_context(|| index.clone())?;
    ensure!(fs::read(cli.cluster.dir().join("export").join(file))? == ogg);

    let refused =
        cli.run(&format!("recording delete {id} --yes")).err().context("a hold prevents this")?;
    ensure!(refused.to_string().contains("legal hold"), "{refused}");
    cli.expect(&format!("recording release {id}"), json!({ "done": "released" }))?;
    cli.expect("recording retention", json!({ "grace_days": 7 }))?;
    let hold = cli.run("legal-hold create --reason case-8 --agent anna")?;
    let hold = hold["id"].as_str().context("the hold has no ID")?;
    cli.expect("legal-hold list", json!([{ "id": hold, "agent": "anna" }]))?;
    cli.expect(&format!("legal-hold release {hold}"), json!({ "reason": "case-8" }))?;
    cli.expect(&format!("recording delete {id} --yes"), json!({ "done": "deleted" }))?;
    ensure!(cli.run(&list)? == json!([]));
    Ok(())
}

pub(super) fn search_contacts(cli: &Cli, call: &str) -> anyhow::Result<()> {
    let contact = json!({ "call_id": call, "direction": "inbound", "disposition": "sold" });
    cli.wait("contact list --agent anna --disposition sold --from=-1h", json!([contact]))?;
    cli.expect(
        &format!("contact get {call}"),
        json!({
            "segments": [{ "kind": "queue" }, { "kind": "talk", "agent": "anna" }],
            "dispositions": [{ "agent": "anna", "disposition": "sold" }],
        }),
    )?;
    ensure!(cli.text(&format!("contact show {call}"))?.contains("SEGMENT"));
    let csv = cli.text("contact list --number 5000 --limit 2 -o csv")?;
    ensure!(csv.starts_with("TENANT,CALL,") && csv.lines().count() == 3, "{csv}");
    ensure!(cli.run("contact list --tenant acme --all")? == json!([]));
    let feed = cli.run("contact changes --limit 1")?;
    ensure!(feed["has_more"] == true && feed["changes"][0]["call_id"].is_string(), "{feed}");
    let cursor = feed["next_cursor"].as_str().unwrap_or_default();
    ensure!(cli.text(&format!("contact changes --cursor {cursor}"))?.contains("No more changes"));
    let report = cli.run("contact report --group-by day --from yesterday")?;
    ensure!(report["total"]["answered"].as_u64() > Some(0), "{report}");
    let report = cli.run("contact performance --interval hour --from yesterday")?;
    ensure!(report["total"]["answered"].as_u64() > Some(0), "{report}");
    cli.expect(
        "agent activity --from yesterday",
        json!([{ "agent": "boris", "kind": "session" }, { "agent": "anna", "kind": "break" }]),
    )?;
    Ok(())
}

/// Runs the example of every plain query, and compares some lists with their own commands.
pub(super) fn print_plain_lists(cli: &Cli) -> anyhow::Result<()> {
    for query in api_types::queries::QUERIES {
        let help = cli.text(&format!("list {} --help", query.command))?;
        let example = help.lines().find_map(|line| line.trim().strip_prefix("cordctl list "));
        let example = format!("list {}", example.context("the help has no example")?);
        ensure!(cli.run(&example)?.is_array(), "{example}");
        ensure!(cli.text(&format!("{example} -o csv"))?.contains(','), "{example} has no header");
    }

    let rows = |line: &str| -> anyhow::Result<Vec<Value>> {
        let rows = cli.run(line)?.as_array().cloned().unwrap_or_default();
        Ok(rows.iter().map(|it| json!([it["agent"], it["kind"], it["started_at_ms"]])).collect())
    };
    let activity = rows("agent activity --kind break --from yesterday")?;
    ensure!(!activity.is_empty());
    ensure!(rows("list agent-activity --kind break --from yesterday")? == activity);
    ensure!(rows("list agent-activity --limit 1")?.len() == 1);

    cli.expect("list agent-totals --from yesterday --agent anna", json!([{ "agent": "anna" }]))?;
    cli.expect("list forecast-overrides --queue sales", json!([{ "excluded": true }]))?;
    ensure!(cli.text("list forecast-overrides --queue nowhere").is_err());
    Ok(())
}

/// Moves the cluster's clock a day ahead, so that the daily report is due.
pub(super) fn resend_report(cli: &mut Cli, clock: &FakeClock) -> anyhow::Result<()> {
    clock.move_single_node(&mut cli.cluster, 24 * 3_600)?;
    cli.wait("report list", json!([{ "report": "daily", "state": "refused" }]))?;
    cli.expect("report resend daily", json!([{ "to": "gone@example.com" }])).map(drop)
}

//! Tests the REST API against a real cluster, and checks its responses against the OpenAPI document.

mod checked_client;
mod conversations;
mod description_checks;
mod planning;
mod schema_validator;
mod token_scopes;

use std::{fs, process::Command, sync::Arc, time::Duration};

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use tests::{
    audio::test_tones::{self, G711Law},
    condition_polling::{DEFAULT_TIMEOUT, hold_for, wait_for},
    fixtures::call_fixture::CallParticipant,
    http_client,
    phones::{
        sip_test_phone::{CallAnswerPolicy, TestCallState},
        test_caller::TestCaller,
    },
    port_reservation::ReservedPortRange,
    processes::{
        cli_runner::combined_output,
        dev_cluster::{DevCluster, DevClusterOptions, binary},
        doc_command_runner::{DocCommandShell, read_page, section, steps},
    },
    servers::{
        mock_crm::MockCrm,
        stt_server::{SttReply, SttServer},
    },
};

use checked_client::CheckedClient;

/// `ANNA`, `BORIS` and `CALLER` stand for the ports of the phones, and `CRM` for an HTTP server.
const CONFIG: &str = "\
--- { kind: Centre, name: main, country: DE, dispositions: [sold], alert_resolve_seconds: 1 }
--- { kind: Trunk, name: carrier, addresses: [127.0.0.1/32], prefixes: ['+'], hosts: [{ host: 127.0.0.1, port: CALLER }] }
--- { kind: Queue, name: support, wrap_up_seconds: 300, callback: true, recording: always, script_fields: [{ name: order, format: number }] }
--- { kind: Queue, name: sales }
--- { kind: Agent, name: anna, contact: 'sip:anna@127.0.0.1:ANNA', queues: [support], calls_out: ['+49'] }
--- { kind: Agent, name: boris, contact: 'sip:boris@127.0.0.1:BORIS', start: ready }
--- { kind: Agent, name: sam, role: supervisor, contact: 'sip:sam@127.0.0.1:ANNA' }
--- { kind: Agent, name: root, role: admin, password: root-secret }
--- { kind: Number, name: '5000', route: { queue: support }, recording: on-demand }
--- { kind: Number, name: '5001', route: { flow: mailbox } }
--- { kind: Flow, name: mailbox, steps: [{ voicemail: { queue: support } }] }
--- { kind: EvaluationForm, name: support-call, sections: [{ name: all, questions: [{ name: polite }] }] }
--- { kind: Schedule, name: office, hours: [Mon-Sun 0:00-24:00] }
--- { kind: Webhook, name: crm, url: 'http://CRM/', secret: crm-signing, events: [call.ended] }
--- { kind: Campaign, name: renewals, mode: preview, queue: support, caller_id: '+4930555000', hours: [Mon-Sun 0:00-24:00] }
--- { kind: SmsProvider, name: texts, sender: Acme, http: { url: 'http://CRM/?to={to}&text={text}' } }
--- { kind: SmsTemplate, name: renewals, text: 'Hello {name}' }
--- { kind: Tenant, name: acme }
";
/// The number that `TestCaller` calls from.
const CALLER_ID: &str = "+493012345";
const BEEP_HZ: f64 = 1_000.0;
const SINCE: &str = "from=2020-01-01T01:00:00+01:00";

struct Centre {
    cluster: DevCluster,
    api: CheckedClient,
    /// An admin token of the tenant `main`.
    token: String,
    caller: TestCaller,
    anna: CallParticipant,
    boris: CallParticipant,
    crm: MockCrm,
    _stt: SttServer,
}

impl Centre {
    fn start() -> anyhow::Result<Self> {
        let ports = Arc::new(ReservedPortRange::reserve()?);
        let agent = |hz| CallParticipant::new(&ports, hz, CallAnswerPolicy::Answer);
        let (caller, anna, boris) = (TestCaller::open(&ports)?, agent(700)?, agent(900)?);
        let crm = MockCrm::start()?;
        let config = CONFIG
            .replace("ANNA", &anna.port().to_string())
            .replace("BORIS", &boris.port().to_string())
            .replace("CALLER", &caller.phone.address.port().to_string())
            .replace("CRM", &crm.address.to_string());
        let stt = SttServer::start()?;
        stt.reply(SttReply::text("Please cancel my order."));
        let dev_flags = vec!["--stt-url".to_owned(), stt.url()];
        let options = DevClusterOptions { dev_flags, ..DevClusterOptions::one_node(&config) };
        let mut cluster = DevCluster::start_on(ports, options)?;
        let key = cluster.dir().join("crm.key");
        fs::write(&key, "whsec_bWFpbm1haW5tYWlubWFpbm1haW5tYWlu")?;
        cluster.query(&["secret", "set", "crm-signing", "--from-file", &key.to_string_lossy()])?;
        let api = CheckedClient::new(cluster.desk()?)?;
        let token = create_token(&cluster, "main")?;
        api.use_token(&token);
        Ok(Self { cluster, api, token, caller, anna, boris, crm, _stt: stt })
    }

    /// Calls the queue `support`, and returns the SIP Call-ID and the call's path in the API.
    fn queue_call(&self) -> anyhow::Result<(String, String)> {
        let (sip_call, _) = self.caller.call(self.cluster.sip(1), "5000")?;
        let queue = self.api.wait("GET /queues/support", "/waiting", 1)?;
        Ok((sip_call, format!("/calls/{}", text(&queue["waiting_calls"][0]["call_id"])?)))
    }
}

fn create_token(cluster: &DevCluster, tenant: &str) -> anyhow::Result<String> {
    let create = ["token", "create", "test", "--role", "admin", "--rate-limit", "1000000"];
    let created = cluster.query(&[&["--tenant", tenant], &create[..]].concat())?;
    text(&created["token"]).map(str::to_owned)
}

fn text(value: &Value) -> anyhow::Result<&str> {
    value.as_str().with_context(|| format!("{value} is not a string"))
}

#[test]
fn every_operation_works_and_matches_the_openapi_document() -> anyhow::Result<()> {
    let mut centre = Centre::start()?;
    description_checks::subscribe_to_all_events(&centre)?;
    centre.api.retry_changes();
    change_configuration(&centre.api)?;
    manage_flow_drafts(&centre.api)?;
    open_and_close(&centre.api)?;
    manage_alerts(&centre.api)?;
    manage_preferences(&centre.api)?;
    change_assignments(&centre.api)?;
    forward_to_mobile(&centre.api)?;
    let call = control_calls(&centre)?;
    leave_voicemail(&centre)?;
    read_history(&centre, &call)?;
    evaluate_call(&centre.api, &call)?;
    planning::plan(&centre.api)?;
    let recording = play_recording(&centre, &call)?;
    read_transcripts(&centre.api, &call, &recording)?;
    token_scopes::check(&centre, &recording)?;
    run_campaign(&centre.api)?;
    let sms = send_sms(&centre.api)?;
    review_sms(&mut centre, &sms)?;
    let conversation = conversations::handle(&centre.api)?;
    description_checks::check_all_events(&centre.api)?;
    description_checks::check_filter_enums(&centre.api)?;
    read_as_another_tenant(&centre, &call, &recording, &sms, &conversation)?;
    conversations::work_backlog(&centre.api)?;
    delete_recording(&centre.api, &recording)?;
    manage_tokens(&centre)?;
    delete_personal_data(&centre.api, &call)?;
    request_callback(&centre.api)?;
    set_switch(&centre.api)?;
    set_up_sso(&centre)?;
    schedule_tenant_deletion(&centre.api)?;

    // These need a mail server, an OIDC provider or a language model.
    let untested = centre.api.untested();
    let needs_server = [
        "change_conversation_customer",
        "invite_user",
        "resend_scheduled_report",
        "resend_voicemail_email",
        "review_summary",
        "test_sso",
    ];
    ensure!(untested.iter().all(|id| needs_server.contains(id)), "also test {untested:?}");
    let created = r#"cordboard_desk_rest_requests_total{operation="put_document",code="201"} 4"#;
    let (_, metrics) =
        http_client::get(centre.cluster.http_address("d1")?, "/metrics", DEFAULT_TIMEOUT)?;
    ensure!(metrics.lines().any(|line| line == created), "{metrics}");
    Ok(())
}

fn manage_flow_drafts(api: &CheckedClient) -> anyhow::Result<()> {
    let save = |queue: &str, etag: &Value| {
        let flow = json!({ "kind": "Flow", "name": "night", "steps": [{ "queue": queue }] });
        let body = json!({ "documents": [{ "json": flow.to_string() }], "etag": etag });
        format!("PUT /flow-drafts/night {body}")
    };
    let first = api.check(&save("nowhere", &json!("")), "/is_new", true)?;
    api.expect(409, &save("sales", &json!("")))?;
    api.expect(400, r#"PUT /flow-drafts/night {"documents": [{"json": "kind: Flow"}]}"#)?;
    api.check("GET /flow-drafts", "/drafts/0/flow", "night")?;
    api.check("GET /flow-drafts/night", "/etag", first["etag"].clone())?;
    let publish = "POST /flow-drafts/night/publish";
    api.check(&format!(r#"{publish} {{"dry_run": true}}"#), "/errors/0/field", "steps[0].queue")?;
    api.expect(409, &format!("{publish} {{}}"))?;

    api.expect(200, &save("sales", &first["etag"]))?;
    api.expect(409, &format!("{publish} {}", json!({ "etag": first["etag"] })))?;
    api.expect(404, "GET /config/flows/night")?;
    api.check(&format!("{publish} {{}}"), "/changes/0/action", "created")?;
    api.expect(200, &save("support", &json!("")))?;
    api.expect(200, "DELETE /flow-drafts/night")?;
    api.expect(404, "GET /flow-drafts/night")?;
    api.check("GET /config/flows/night", "/steps/0/queue", "sales").map(drop)
}

fn change_configuration(api: &CheckedClient) -> anyhow::Result<()> {
    let path = "/config/agents/clara";
    let put = r#"{"title": "Clara \ud83d\ude00", "password": "hidden-word", "queues": ["sales"]}"#;
    api.check(&format!("PUT {path}?dry_run=true {put}"), "/changes/0/action", "created")?;
    api.expect(404, &format!("GET {path}"))?;
    let version = api.expect(201, &format!("PUT {path}?note=new+agent {put}"))?["version"].take();
    let read = api.send(&format!("GET {path}"))?;
    ensure!(read.json["title"] == "Clara \u{1f600}" && !read.text.contains("hidden"), "{read:?}");
    ensure!(read.head.contains(&format!("config-version: {version}")), "{read:?}");
    let rewrite = format!("PUT {path}?base_version={version} {}", read.text);
    api.check(&rewrite, "/changes/0/action", "unchanged")?;
    api.expect(409, &format!("PUT {path}?base_version=1 {{}}"))?;
    let invalid = api.expect(422, r#"PUT /config/queues/x {"strategy": "fastest"}"#)?;
    ensure!(invalid["details"][0]["field"] == "strategy", "{invalid}");
    api.check(&format!("PATCH {path} {{}}"), "/changes/0/action", "unchanged")?;
    api.check("GET /config-versions?page_size=1", "/versions/0/note", "new agent")?;
    api.check(
        "GET /config-versions?kind=Agent&name=clara",
        "/versions/0/changes/0/action",
        "created",
    )?;
    api.check("POST /agents/clara/deactivate {}", "/changes/0/action", "changed")?;
    api.check("GET /agents/clara", "/deactivated", true)?;
    api.check("POST /agents/clara/reactivate {}", "/changes/0/action", "changed")?;
    api.expect(404, "POST /agents/nobody/deactivate {}")?;
    api.expect(409, "POST /agents/clara/invite {}")?;
    api.wait(
        "GET /audit-log?methods=Users.React",
        "/entries/0/subject",
        "agent clara: reactivate",
    )?;

    let page = api.check("GET /config/queues?page_size=1", "/documents/0/name", "sales")?;
    let next = format!("GET /config/queues?page_token={}", text(&page["next_page_token"])?);
    api.check(&next, "/documents/0/name", "support")?;
    let (all, yaml) = (api.expect(200, "GET /config")?, api.send("GET /config?format=yaml")?.text);
    for body in [all["documents"].to_string(), format!("---\n{yaml}")] {
        let applied = api.expect(200, &format!("POST /config?dry_run=true {body}"))?;
        let changes = applied["changes"].as_array().context("there are no changes")?;
        let is_unchanged = changes.iter().all(|change| change["action"] == "unchanged");
        ensure!(changes.len() > 10 && is_unchanged, "{applied}");
    }

    api.expect(200, r#"POST /config {"kind": "Skill", "name": "german"}"#)?;

    // A number routes to this queue.
    api.expect(409, "DELETE /config/queues/support")?;
    api.check(&format!("DELETE {path}?dry_run=true"), "/changes/0/action", "removed")?;
    api.check(&format!("DELETE {path}"), "/changes/0/action", "removed")?;
    api.expect(404, &format!("DELETE {path}")).map(drop)
}

fn change_assignments(api: &CheckedClient) -> anyhow::Result<()> {
    let lend = r#"{"agents": ["boris"], "add_queues": [{"queue": "sales"}], "minutes": 30}"#;
    api.check(&format!("POST /assignments {lend}"), "/agents/0/queues/0/queue", "sales")?;
    api.check("GET /assignments?queue=sales", "/agents/0/temporary_assignments/0/queue", "sales")?;
    api.check("GET /assignments?agents=boris&agents=sam", "/agents/1/name", "sam")?;
    api.expect(400, "GET /assignments?agents=boris&agents=")?;
    let page = api.check("GET /assignments?page_size=1", "/agents/0/name", "anna")?;
    let next = format!("GET /assignments?page_token={}", text(&page["next_page_token"])?);
    api.check(&next, "/agents/0/name", "boris")?;
    api.expect(400, r#"POST /assignments {"agents": ["boris"], "remove_queues": ["missing"]}"#)?;
    let end = r#"POST /assignments/end {"agents": ["boris"]}"#;
    api.check(end, "/agents/0/queues", json!([])).map(drop)
}

fn forward_to_mobile(api: &CheckedClient) -> anyhow::Result<()> {
    let path = "/agents/anna/mobile-forwarding";
    api.expect(400, &format!(r#"PUT {path} {{"number": "+442079460123"}}"#))?;
    api.expect(200, &format!(r#"PUT {path} {{"number": "+491715550123", "when": "unanswered"}}"#))?;
    api.check(&format!("GET {path}"), "/when", "unanswered")?;
    api.check(&format!("PUT {path} {{}}"), "/number", "").map(drop)
}

fn manage_alerts(api: &CheckedClient) -> anyhow::Result<()> {
    api.check("GET /alert-settings", "/inherited/longest_wait_seconds/warning", 60)?;
    let put =
        |path: &str, settings: Value| format!("PUT {path} {}", json!({ "settings": settings }));
    let tenant_wide = put("/alert-settings", json!({ "waiting_calls": { "warning": 7 } }));
    api.check(&tenant_wide, "/settings/waiting_calls/warning", 7)?;

    let path = "/queues/sales/alert-settings";
    api.check(&format!("GET {path}"), "/inherited/waiting_calls/warning", 7)?;
    for invalid in [
        json!({ "waiting_calls": { "warning": 5, "critical": 4 } }),
        json!({ "service_level_percent": { "warning": 101 } }),
        json!({ "talk_seconds": { "warning": 5 } }),
        json!({ "mail_to": ["kim@example.com\r\nBcc: lee@example.com"] }),
    ] {
        api.expect(400, &put(path, invalid))?;
    }
    api.expect(404, &put("/queues/missing/alert-settings", json!({})))?;

    api.expect(200, &put(path, json!({ "ready_agents": { "warning": 1 } })))?;
    api.wait("GET /alerts", "/alerts/0/metric", "ready-agents")?;
    api.expect(200, &put(path, json!({ "ready_agents": { "warning": 2, "critical": 1 } })))?;
    api.wait("GET /alerts", "/alerts/0/severity", "critical")?;
    api.expect(200, &put(path, json!({})))?;
    api.wait("GET /alerts", "/alerts", json!([])).map(drop)
}

fn manage_preferences(api: &CheckedClient) -> anyhow::Result<()> {
    let path = "/saved-reports/Last%20week%20%2F%20Sales";
    api.expect(200, &format!(r#"PUT {path} {{"report": "overview", "query": "queue=sales"}}"#))?;
    api.expect(400, &format!(r#"PUT {path} {{"report": "<b>"}}"#))?;
    api.check("GET /saved-reports", "/reports/0/name", "Last week / Sales")?;
    api.expect(200, &format!("DELETE {path}"))?;
    api.expect(404, &format!("DELETE {path}"))?;

    api.check("GET /wallboard-settings", "/settings", Value::Null)?;
    api.expect(400, r#"PUT /wallboard-settings {"queues": ["Two words"]}"#)?;
    api.expect(200, r#"PUT /wallboard-settings {"queues": ["sales"]}"#)?;
    api.check("GET /wallboard-settings", "/settings/queues/0", "sales").map(drop)
}

fn open_and_close(api: &CheckedClient) -> anyhow::Result<()> {
    api.check("GET /status", "/nodes_up", 1)?;
    let until = "2099-12-31T23:59:59.999Z";
    let body = json!({ "until": until });
    api.check(&format!("POST /queues/sales/close {body}"), "/closed_until", until)?;
    api.check("GET /queues", "/queues/0/open", false)?;
    api.check("POST /queues/sales/open", "/closed_until", Value::Null)?;
    api.check(&format!("POST /schedules/office/close {body}"), "/open", false)?;
    api.check("GET /schedules", "/schedules/0/open", false)?;
    api.check("POST /schedules/office/open", "/open", true)?;
    api.check("GET /schedules/office", "/name", "office")?;
    api.expect(404, "GET /queues/missing").map(drop)
}

/// Returns the ID of a call that Anna has answered, and whose disposition she has set.
fn control_calls(centre: &Centre) -> anyhow::Result<String> {
    let api = &centre.api;
    api.expect(200, "POST /agents/anna/login")?;
    api.check(r#"POST /agents/anna/not-ready {"reason": "lunch"}"#, "/reason", "lunch")?;
    let (sip_call, call) = centre.queue_call()?;
    api.expect(200, &format!("POST {call}/callback"))?;
    centre.caller.phone.wait(&sip_call, "the caller is disconnected", |call| {
        matches!(call.state, TestCallState::Ended(_))
    })?;
    api.wait("GET /queues/support", "/callbacks", 1)?;
    api.expect(200, &format!("DELETE {call}/callback"))?;
    api.wait("GET /calls", "/calls", json!([]))?;

    let (_, call) = centre.queue_call()?;
    let id = call.trim_start_matches("/calls/");
    ensure!(centre.cluster.query(&["call", "list"])?[0]["call"] == id);
    api.check("GET /calls?queue=support", "/calls/0/call_id", id)?;
    api.expect(200, &format!(r#"PATCH {call} {{"priority": 1}}"#))?;
    api.check("GET /queues/support", "/waiting_calls/0/priority", 1)?;
    let act = |action: &str, fields: &str| {
        api.expect(200, &format!(r#"POST {call}/{action} {{"agent": "anna"{fields}}}"#))
    };
    let wait_for_state = |state: &str| api.wait(&format!("GET {call}"), "/state", state);
    api.expect(409, &format!(r#"POST {call}/hold {{"agent": "anna"}}"#))?;
    api.expect(200, "POST /agents/anna/ready")?;
    centre.anna.wait_for_new_call(0)?;
    wait_for_state("talking")?;
    act("hold", "")?;
    wait_for_state("held")?;
    act("resume", "")?;
    wait_for_state("talking")?;
    for (action, state) in [
        ("start", "recording"),
        ("pause", "paused"),
        ("resume", "recording"),
        ("stop", "stopped"),
        ("start", "recording"),
    ] {
        api.check(&format!("POST {call}/recording/{action}"), "/recording_state", state)?;
    }
    act("consult", r#", "target": {"agent": "boris"}"#)?;
    let boris_call = centre.boris.wait_for_new_call(0)?.id;
    api.wait("GET /agents/boris", "/state", "consulting")?;
    act("control", r#", "action": "conference""#)?;
    act("control-participant", r#", "participant": "consulted", "action": "hold""#)?;
    act("control", r#", "action": "take-back""#)?;
    centre.boris.wait_for_hangup(&boris_call)?;
    wait_for_state("talking")?;
    act("transfer", r#", "target": {"queue": "sales"}"#)?;
    api.wait("GET /agents?queue=support", "/agents/0/state", "wrap-up")?;
    api.check(r#"POST /agents/anna/extend-wrap-up {"seconds": 400}"#, "/state", "wrap-up")?;
    api.expect(200, &format!(r#"PUT /agents/anna/dispositions/{id} {{"disposition": "sold"}}"#))?;
    let update = format!("PATCH /agents/anna/dispositions/{id}");
    api.expect(400, &format!(r#"{update} {{"answers": {{"order": "none"}}}}"#))?;
    api.check(&format!(r#"{update} {{"answers": {{"order": "4711"}}}}"#), "/disposition", "sold")?;
    api.wait("GET /agents/boris", "/state", "ready")?;
    api.expect(200, &format!(r#"POST {call}/assign {{"agent": "boris"}}"#))?;
    wait_for_state("talking")?;
    monitor_call(api, &call)?;
    api.expect(200, &format!("POST {call}/hangup"))?;
    api.wait(&format!("GET {call}"), "/record/call_id", id)?;
    api.check("POST /agents/anna/logout", "/state", "logged-out")?;
    Ok(id.to_owned())
}

/// Sam monitors the call that Boris is handling. `call` is its path in the API.
fn monitor_call(api: &CheckedClient, call: &str) -> anyhow::Result<()> {
    api.expect(409, &format!(r#"POST {call}/monitor {{"supervisor": "anna"}}"#))?;
    let whisper = format!(r#"POST {call}/monitor {{"supervisor": "sam", "mode": "whisper"}}"#);
    api.check(&whisper, "/monitors/0/mode", "whisper")?;
    api.wait(&format!("GET {call}"), "/monitors/0/state", "connected")?;
    api.check(r#"POST /agents/boris/follow {"supervisor": "sam"}"#, "/monitoring/following", true)?;
    api.expect(200, "DELETE /agents/sam/monitoring")?;
    api.check(&format!("GET {call}"), "/monitors", json!([])).map(drop)
}

fn leave_voicemail(Centre { cluster, api, caller, .. }: &Centre) -> anyhow::Result<()> {
    let (call, media) = caller.call(cluster.sip(1), "5001")?;
    caller.wait_for_tone("the voicemail beep", BEEP_HZ)?;
    caller.rtp.play(media, G711Law::Mu, test_tones::sine_second(500, 8_000.0, G711Law::Mu));
    hold_for("the call stays connected", Duration::from_secs(3), || {
        caller.phone.get_call(&call).is_some_and(|call| call.state == TestCallState::Up)
    })?;
    caller.phone.hang_up(&call);
    api.wait("GET /voicemails", "/voicemails/0/id", "1")?;
    api.check(r#"PATCH /voicemails/1 {"state": "taken", "agent": "anna"}"#, "/taken_by", "anna")?;
    api.check("GET /voicemails/1", "/state", "taken")?;
    api.expect(404, "GET /voicemails/2")?;
    let audio = api.send("GET /voicemails/1/audio")?;
    ensure!(audio.text.starts_with("RIFF") && audio.text.len() > 8_000, "{}", audio.head);
    api.expect(404, "POST /voicemails/2/resend-email")?;
    api.expect(404, "POST /scheduled-reports/missing/resend").map(drop)
}

fn read_history(Centre { api, caller, cluster, .. }: &Centre, call: &str) -> anyhow::Result<()> {
    let search = format!("GET /contacts?caller={CALLER_ID}&{SINCE}");
    api.wait(&format!("{search}&disposition=sold"), "/contacts/0/call_id", call)?;
    api.wait(&search, "/contacts/0/number", "5001")?;
    api.check("GET /contacts?caller=+493099999", "/contacts", json!([]))?;
    let page =
        api.check(&format!("{search}&page_size=1"), "/contacts/0/answered_at", Value::Null)?;
    let next = format!("{search}&page_size=1&page_token={}", text(&page["next_page_token"])?);
    api.check(&next, "/contacts/0/call_id", call)?;
    let csv = api.send(&format!("{search}&format=csv"))?.text;
    ensure!(csv.lines().count() == 4 && csv.contains(&format!(",'{CALLER_ID},")), "{csv}");
    api.expect(400, "GET /contacts?from=whenever")?;
    api.check(&format!("GET /contacts/{call}"), "/segments/0/queue", "support")?;
    api.check("GET /recent-calls?agent=boris", "/calls/0/call_id", call)?;
    caller.phone.call(cluster.sip(1), "4711", CALLER_ID);
    api.wait("GET /rejected-calls?cause=unknown-number", "/rejected_calls/0/number", "4711")?;
    api.expect(400, "GET /rejected-calls?cause=bad-luck")?;
    api.check("GET /reports/contacts?from=yesterday&group_by=day", "/total/contacts", 3)?;
    // The call that went straight to voicemail was in no queue, and the transferred call was in two.
    api.check("GET /reports/contacts?from=yesterday", "/total/contacts", 3)?;
    api.check("GET /reports/performance?from=yesterday&interval=30m", "/total/offered", 3)?;
    api.expect(400, "GET /reports/performance?interval=5m")?;
    let csv = api.send("GET /reports/performance?from=yesterday&format=csv")?.text;
    let column = csv.split(',').position(|it| it == "visits.offered");
    let offered = column.and_then(|at| csv.lines().nth(1)?.split(',').nth(at));
    ensure!(offered == Some("3"), "{csv}");
    api.check("GET /contacts?result=voicemail", "/contacts/0/number", "5001")?;
    api.check(
        "GET /reports/agent-activity?agent=anna&kind=session",
        "/activities/0/agent",
        "anna",
    )?;
    api.check("GET /reports/agents?from=yesterday&agent=anna", "/rows/0/sessions", 1)?;
    let dispositions = format!("GET /statistics/dispositions?{SINCE}");
    api.check(&dispositions, "/rows/0/name", "sold")?;
    let started = api.expect(200, &search)?["contacts"][2]["started_at"].take();
    let day = &text(&started)?[..10];
    let statistics = format!("GET /statistics/queues?name=support&from={day}T00:00:00Z");
    let statistics = api.check(&statistics, "/rows/0/answered", 1)?;
    ensure!(statistics["rows"][0]["service_level"].is_number(), "{statistics}");

    let deliveries = format!("GET /webhooks/crm/deliveries?call_id={call}");
    api.wait(&deliveries, "/deliveries/0/event", "call.ended")?;
    api.check("GET /webhooks", "/webhooks/0/name", "crm")?;
    api.expect(200, r#"POST /webhooks/crm/signing-key {"keep_current": true}"#)?;
    api.expect(200, r#"PUT /webhooks/crm/authorization {"value": "Bearer 4f9a"}"#)?;
    api.check("DELETE /webhooks/crm/authorization", "/origin", "")?;
    api.expect(200, "POST /webhooks/crm/test")?;
    api.check(r#"POST /webhooks/crm/replay {"failed": true}"#, "/replayed", 0)?;
    api.expect(200, "POST /webhooks/crm/enable")?;
    // Every list works without parameters, as JSON and in its other format.
    for (method, path, operation) in api.operations() {
        let needs_contact = ["/suggested-replies", "/summaries"].contains(&path);
        if method == "GET" && !path.contains('{') && !needs_contact {
            api.expect(200, &format!("GET {path}"))?;
            if operation["responses"]["200"]["content"].get("text/csv").is_some() {
                api.expect(200, &format!("GET {path}?format=csv"))?;
            }
        }
    }
    Ok(())
}

/// Runs after the history has been read, because it adds a contact.
fn request_callback(api: &CheckedClient) -> anyhow::Result<()> {
    let placed = api.expect(200, r#"POST /calls {"queue": "support", "to": "030 5551234"}"#)?;
    let call = format!("/calls/{}", text(&placed["call_id"])?);
    let patch = format!(r#"PATCH {call} {{"variables": {{"ticket": "T-9"}}}}"#);
    api.check(&patch, "/variables/0/value", "T-9")?;
    api.expect(200, &format!("DELETE {call}/callback")).map(drop)
}

fn set_switch(api: &CheckedClient) -> anyhow::Result<()> {
    api.expect(201, "PUT /config/switches/flood {}")?;
    api.check("POST /switches/flood/on", "/on", true)?;
    api.check("GET /switches", "/switches/0/on", true)?;
    api.check("POST /switches/flood/off", "/on", false).map(drop)
}

/// Returns the ID of the call's recording.
fn play_recording(centre: &Centre, call: &str) -> anyhow::Result<String> {
    let api = &centre.api;
    let search = format!("GET /recordings?call_id={call}&caller={CALLER_ID}&{SINCE}");
    let page = api.wait(&search, "/recordings/0/state", "ready")?;
    let id = text(&page["recordings"][0]["id"])?;
    api.check(&format!("GET /recordings/{id}"), "/agents/0", "anna")?;
    ensure!(page["recordings"][0]["stopped_ms"].as_u64() > Some(0), "it was stopped: {page}");
    api.check("GET /recordings?with_stops=true", "/recordings/0/id", id)?;
    api.check("GET /reports/missed-recordings?reason=stopped", "/calls/0/recording_ids/0", id)?;
    api.expect(400, "GET /reports/missed-recordings?reason=forgotten")?;
    api.expect(200, "GET /reports/call-quality?from=yesterday")?;
    api.expect(200, "GET /reports/problem-calls")?;
    api.check("POST /recording-keys/rotate", "/version", 2)?;
    api.expect(200, &format!("POST /recordings/{id}/links"))?;
    api.expect(400, &format!("GET /recordings/{id}/audio?format=wav&original=true"))?;
    let audio = api.send(&format!("GET /recordings/{id}/audio"))?;
    let etag = format!("etag: {}", page["recordings"][0]["sha256"]);
    ensure!(audio.text.starts_with("OggS") && audio.head.contains(&etag), "{}", audio.head);
    let range = format!("Authorization: Bearer {}\r\nRange: bytes=1-3", centre.token);
    let line = format!("GET /api/v1/recordings/{id}/audio");
    let (head, body) = http_client::send(api.desk, &line, &range, "")?;
    ensure!(head.contains(" 206 ") && body == b"ggS", "{head}");
    Ok(id.to_owned())
}

fn read_transcripts(api: &CheckedClient, call: &str, recording: &str) -> anyhow::Result<()> {
    api.wait(&format!("GET /recordings/{recording}/transcript"), "/state", "ready")?;
    api.wait("GET /voicemails/1/transcript", "/state", "ready")?;
    api.check(
        &format!("GET /transcripts?call_id={call}"),
        "/transcripts/0/recording_id",
        recording,
    )?;
    api.check("GET /transcripts?query=refund", "/transcripts", json!([]))?;
    api.expect(400, "GET /transcripts?query=%22cancel")?;
    api.check(&format!("GET /reports/categories?{SINCE}"), "/total/share", 1.0)?;
    api.check(&format!("GET /calls/{call}/live-transcript"), "/state", "off")?;
    api.check(&format!("GET /suggested-replies?call_id={call}"), "/is_configured", false)?;
    api.check(&format!("GET /summaries?call_id={call}"), "/summaries", json!([]))?;
    api.expect(200, &format!("POST /summaries {}", json!({ "call_id": call })))?;
    api.expect(403, "PUT /summaries/0000000000000001 {}")?;
    api.check("GET /reports/suggestions", "/rows", json!([]))?;
    api.check("GET /reports/unmatched-speech", "/rows", json!([])).map(drop)
}

/// Anna skips the only contact of a preview campaign. Leaves one entry on the do-not-call list.
fn run_campaign(api: &CheckedClient) -> anyhow::Result<()> {
    let path = "/campaigns/renewals";
    let contact = json!({ "numbers": ["030 5551000"], "data": { "plan": "gold" } });
    let contacts = json!({ "contacts": [contact, { "numbers": ["none"] }] });
    api.check(&format!("POST {path}/contacts {contacts}"), "/errors/0/row", 2)?;
    let list = api.check(&format!("GET {path}/contacts"), "/contacts/0/data/plan", "gold")?;
    api.check("GET /campaigns", "/campaigns/0/contacts_pending", 1)?;
    api.expect(404, "POST /campaigns/missing/start")?;
    api.expect(200, "POST /agents/anna/login")?;
    api.expect(200, "POST /agents/anna/ready")?;
    api.check(&format!("POST {path}/start"), "/state", "running")?;
    api.wait(&format!("GET {path}"), "/activity/calls_preparing", 1)?;
    let attempts =
        api.wait(&format!("GET {path}/attempts"), "/attempts/0/number", "+49305551000")?;
    let call = text(&attempts["attempts"][0]["call_id"])?;
    api.expect(200, &format!(r#"POST /calls/{call}/preview {{"agent": "anna", "skip": true}}"#))?;
    api.wait(&format!("GET {path}/report"), "/outcomes/0/name", "skipped")?;
    api.check(&format!("GET {path}/compliance"), "/periods", json!([]))?;
    api.check(&format!("POST {path}/pause"), "/state", "paused")?;
    let year: u32 = text(&attempts["attempts"][0]["started_at"])?[..4].parse()?;
    let due_at = format!("{}-01-01T00:00:00Z", year + 1);
    let id = &list["contacts"][0]["id"];
    let callback = json!({ "contact_id": id, "due_at": due_at, "agent": "anna" });
    api.check(&format!("POST {path}/callbacks {callback}"), "/callback_agent", "anna")?;
    api.check(&format!("POST {path}/stop"), "/state", "stopped")?;
    let contact = format!("{path}/contacts/{}", id.to_string().trim_matches('"'));
    let edit = json!({ "numbers": ["030 5551009"], "contact_name": "Ada" });
    api.check(&format!("PATCH {contact} {edit}"), "/numbers/0", "+49305551009")?;
    api.check(&format!(r#"PATCH {contact} {{"data": {{"plan": "basic"}}}}"#), "/name", "Ada")?;
    api.check(&format!(r#"PATCH {contact} {{"contact_name": ""}}"#), "/name", "")?;
    api.expect(200, &format!("DELETE {contact}"))?;
    api.expect(404, &format!("DELETE {contact}"))?;
    api.expect(200, "POST /agents/anna/logout")?;

    let entries =
        json!([{ "number": "030 5551001" }, { "number": "+49305551002", "reason": "sold" }]);
    api.check(&format!("POST /do-not-call {}", json!({ "entries": entries })), "/added", 2)?;
    api.check(r#"POST /do-not-call-registry/deletions {"numbers": ["030 5551001"]}"#, "/kept", 1)?;
    api.expect(200, "DELETE /do-not-call/+49305551001")?;
    api.expect(404, "DELETE /do-not-call/+49305551001")?;
    api.check("GET /number-records/+49305551002", "/do_not_call/reason", "sold")?;
    api.check("GET /do-not-call", "/entries/0/number", "+49305551002").map(drop)
}

fn review_sms(Centre { cluster, api, crm, .. }: &mut Centre, sent: &str) -> anyhow::Result<()> {
    let key = cluster.dir().join("sms-key");
    std::fs::write(&key, "0123456789abcdef")?;
    cluster.query(&["secret", "set", "sms-key", "--from-file", &key.to_string_lossy()])?;
    let url = format!("http://{}/?to={{to}}&text={{text}}", crm.address);
    let http = format!("{{ url: '{url}', callback: {{ secret: sms-key }} }}");
    cluster.apply(&format!("{{ kind: SmsProvider, name: web, sender: Acme, http: {http} }}"))?;
    let callback = "/sms/callback/main/web?key=0123456789abcdef";
    let reply = r#"{"from": "+4915112340001", "text": "Wrong number"}"#;
    tests::http_client::post(cluster.desk()?, callback, "", reply)?;

    let list = api.check("GET /sms/messages?review=pending", "/messages/0/text", "Wrong number")?;
    let path = format!("/sms/messages/{}", text(&list["messages"][0]["id"])?);
    api.check(&format!(r#"POST {path}/review {{"decision": "dismiss"}}"#), "/review", "dismissed")?;
    api.expect(409, &format!(r#"POST {sent}/review {{"decision": "opt-out"}}"#)).map(drop)
}

/// Returns the path of the sent message.
fn send_sms(api: &CheckedClient) -> anyhow::Result<String> {
    api.check("GET /sms/templates", "/templates/0/placeholders", json!(["name"]))?;
    api.expect(400, r#"POST /sms/messages {"to": "0151 12340001", "template": "renewals"}"#)?;
    let variables = json!([{ "name": "name", "value": "Ada" }]);
    let request = json!({ "to": "0151 12340001", "template": "renewals", "variables": variables });
    let message = api.check(&format!("POST /sms/messages {request}"), "/text", "Hello Ada")?;
    let path = format!("/sms/messages/{}", text(&message["id"])?);
    api.wait(&format!("GET {path}"), "/state", "sent")?;
    api.check("GET /sms/messages?state=sent", "/messages/0/number", "+4915112340001")?;
    api.check("GET /sms/providers", "/providers/0/state", "ready").map(|_| path)
}

fn delete_recording(api: &CheckedClient, id: &str) -> anyhow::Result<()> {
    let path = format!("/recordings/{id}");
    api.check(
        &format!(r#"PUT {path}/legal-hold {{"reason": "case 7"}}"#),
        "/legal_hold",
        "case 7",
    )?;
    api.expect(409, &format!("DELETE {path}"))?;
    api.check(&format!("DELETE {path}/legal-hold"), "/legal_hold", "")?;
    api.check("GET /recording-retention", "/grace_days", 7)?;
    api.check(r#"POST /legal-holds {"reason": "case 8", "agent": "anna"}"#, "/is_counted", true)?;
    let holds = api.wait("GET /legal-holds", "/holds/0/reason", "case 8")?;
    api.expect(409, &format!("DELETE {path}"))?;
    let release = format!("DELETE /legal-holds/{}", text(&holds["holds"][0]["id"])?);
    api.check(&release, "/agent", "anna")?;
    api.check(&format!("DELETE {path}"), "/id", id)?;
    api.expect(404, &format!("GET {path}/audio")).map(drop)
}

/// Leaves evaluation 1, with a note.
fn evaluate_call(api: &CheckedClient, call: &str) -> anyhow::Result<()> {
    api.check("GET /evaluation-forms", "/forms/0/sections/0/questions/0/options/0/name", "yes")?;
    let start = |agent: &str| {
        format!(
            "POST /evaluations {}",
            json!({ "call_id": call, "form": "support-call", "agent": agent })
        )
    };
    api.check(&start("anna"), "/id", "1")?;
    api.expect(409, &start("anna"))?;
    api.expect(400, &start("root"))?;
    let answers =
        json!({ "base_version": 1, "answers": [{ "question": "polite", "answer": "yes" }] });
    api.check(&format!("POST /evaluations/1/answers {answers}"), "/score", 100.0)?;
    api.expect(409, &format!("POST /evaluations/1/answers {answers}"))?;
    let note = r#"POST /evaluations/1/notes {"text": "Mrs Lovelace", "offset_ms": 0}"#;
    api.check(note, "/details/notes/0/offset_ms", 0)?;
    api.check("DELETE /evaluations/1/notes/1", "/details/notes", json!([]))?;
    api.expect(200, note)?;
    api.check(r#"POST /evaluations/1/submit {"base_version": 2}"#, "/passed", true)?;
    api.check("GET /reports/evaluations?interval=week", "/rows/0/name", "anna")?;
    api.check(r#"POST /evaluations/1/reopen {"base_version": 3}"#, "/passed", Value::Null)?;
    let reassign = r#"POST /evaluations/1/reassign {"base_version": 4, "evaluator": "root"}"#;
    api.check(reassign, "/evaluator", "root")?;
    api.check("GET /evaluations/1", "/details/notes/0/text", "Mrs Lovelace")?;
    api.check(&start("boris"), "/id", "2")?;
    api.check("DELETE /evaluations/2?base_version=1", "/agent", "boris")?;
    api.check(&format!("GET /evaluations?call_id={call}"), "/evaluations/0/id", "1").map(drop)
}

/// No operation that reads shows the admin of another tenant anything of the tenant `main`.
fn read_as_another_tenant(
    centre: &Centre,
    call: &str,
    recording: &str,
    sms: &str,
    conversation: &str,
) -> anyhow::Result<()> {
    let api = &centre.api;
    api.use_token(&create_token(&centre.cluster, "acme")?);
    api.check("GET /queues", "/queues", json!([]))?;
    for (method, path, _) in api.operations() {
        if method != "GET" || path == "/openapi.json" {
            continue;
        }
        let name = match path.split('/').nth(1) {
            Some("agents") => "anna",
            Some("campaigns") => "renewals",
            Some("schedules") => "office",
            Some("webhooks") => "crm",
            _ => "support",
        };
        let url = path.replace("{name}", name).replace("{kind}", "queues");
        let url = url.replace("/number-records/{number}", "/number-records/+49305551002");
        let url = url.replace("/sms/messages/{id}", sms);
        let url = url.replace("{conversation_id}", conversation);
        let url =
            url.replace("/messages/{number}/attachments/{index}", "/messages/1/attachments/0");
        let url = url.replace("/suggested-replies", "/suggested-replies?call_id={call_id}");
        let url = url.replace("/summaries", "/summaries?call_id={call_id}");
        let url = url.replace("{flow}", "night").replace("{queue}", "support");
        let url = url.replace("/recordings/{id}", &format!("/recordings/{recording}"));
        let reply =
            api.send(&format!("GET {}", url.replace("{call_id}", call).replace("{id}", "1")))?;
        let leaks = ["support", "anna", "office", "crm", "sold", "renewals", CALLER_ID, call];
        let is_safe = match reply.status {
            200 if url.contains(conversation) || reply.text.contains(conversation) => false,
            200 => !leaks.iter().any(|word| reply.text.contains(word)) && !path.contains("{id}"),
            status => matches!(status, 403 | 404),
        };
        ensure!(is_safe, "{path}: {reply:?}");
    }
    api.expect(404, &format!("DELETE /recordings/{recording}"))?;
    api.expect(404, &format!(r#"PUT /recordings/{recording}/legal-hold {{"reason": "mine"}}"#))?;
    api.expect(404, &format!("POST /recordings/{recording}/links"))?;
    api.expect(404, "POST /webhooks/crm/signing-key")?;
    api.check("GET /recording-keys", "/keys", json!([]))?;
    api.expect(403, "POST /tenants/acme/delete {}")?;
    api.expect(404, "DELETE /config/queues/sales")?;
    api.expect(422, r#"PUT /config/queues/sales {"tenant": "main"}"#)?;
    api.use_token(&centre.token);
    Ok(())
}

fn schedule_tenant_deletion(api: &CheckedClient) -> anyhow::Result<()> {
    api.check(r#"POST /tenants/acme/delete {"dry_run": true}"#, "/deletion/state", "active")?;
    api.expect(200, "POST /tenants/acme/delete {}")?;
    api.check("GET /tenant-deletions", "/deletions/0/state", "suspended")?;
    api.expect(200, "POST /tenants/acme/cancel-deletion {}")?;
    api.check("GET /tenant-deletions", "/deletions", json!([])).map(drop)
}

fn set_up_sso(Centre { cluster, api, .. }: &Centre) -> anyhow::Result<()> {
    let store = r#"PUT /sso/secret {"secret": "hush"}"#;
    api.expect(409, store)?;
    cluster.apply("{ kind: Centre, name: main, country: DE, dispositions: [sold], sso: { issuer: 'https://127.0.0.1:1', client: c, secret: desk } }")?;
    api.check(store, "/name", "desk")?;
    api.expect(409, "POST /sso/test {}")?;
    api.expect(200, r#"POST /sso/unlink {"all": true}"#).map(drop)
}

fn manage_tokens(Centre { api, token, .. }: &Centre) -> anyhow::Result<()> {
    let create = r#"POST /tokens {"name": "board", "role": "viewer", "requests_per_minute": 3}"#;
    api.expect(403, create)?;
    api.log_in("root", "root-secret")?;
    let created = api.check(create, "/expires_at", Value::Null)?;
    let viewer = text(&created["token"])?;
    api.use_token(viewer);
    api.expect(200, "GET /queues")?;
    api.expect(403, "GET /config/agents")?;
    let limited = wait_for("the token reaches its rate limit", || {
        api.send("GET /queues").ok().filter(|reply| reply.status == 429)
    })?;
    ensure!(limited.head.contains("retry-after: "), "{limited:?}");
    api.use_token(token);
    api.check("GET /tokens", "/tokens/0/name", "board")?;
    api.expect(200, "DELETE /tokens/board")?;
    api.use_token(viewer);
    api.expect(401, "GET /queues")?;
    api.use_token(token);
    Ok(())
}

fn delete_personal_data(api: &CheckedClient, call: &str) -> anyhow::Result<()> {
    api.check("DELETE /voicemails/1", "/state", "deleted")?;
    let head = api.check("GET /contact-changes?from=now", "/changes", json!([]))?;
    api.check(&format!(r#"POST /erasures {{"number": "{CALLER_ID}"}}"#), "/complete", true)?;
    let changes = format!("GET /contact-changes?cursor={}", text(&head["next_cursor"])?);
    api.check(&changes, "/changes/0/erased", true)?;
    api.expect(400, "GET /contact-changes?cursor=12ab")?;
    api.check(&format!("GET /contacts?caller={CALLER_ID}"), "/contacts", json!([]))?;
    api.check("GET /evaluations/1", "/details/notes", json!([]))?;
    let contact = api.send(&format!("GET /contacts/{call}"))?;
    ensure!(!contact.text.contains(CALLER_ID), "{contact:?}");
    Ok(())
}

#[test]
fn examples_in_the_manual_work() -> anyhow::Result<()> {
    let mut pages = read_page("guides/integrators/http-api.md")?;
    let exports = read_page("guides/integrators/contact-reports.md")?;
    pages += section(&exports, "Copy contacts into another system")?;
    for page in ["security/scim", "integrators/api-tokens", "managers/business-units"] {
        pages += &read_page(&format!("guides/{page}.md"))?;
    }
    pages += section(&read_page("guides/security/tenants.md")?, "Delete a tenant")?;

    let binary = binary("cordboard")?;
    let mut shell =
        DocCommandShell::open(binary.parent().context("the binary has no parent")?, &[])?;
    let start = "```console
$ export HOME=$PWD no_proxy=127.0.0.1; unset XDG_CONFIG_HOME CORDCTL_CONFIG
$ cordboard dev --dir dev --nodes 1 --gateways 1 > dev.log 2>&1 &
$ grep -x ready dev.log
```\n";
    let steps = steps(&(start.to_owned() + &pages))?;
    steps.iter().try_for_each(|step| shell.run_step(step))
}

#[test]
#[ignore = "installs Schemathesis and sends thousands of requests; `make nightly` runs it"]
fn schemathesis_finds_no_failure() -> anyhow::Result<()> {
    let mut centre = Centre::start()?;
    let desk = format!("http://{}", centre.cluster.desk()?);
    let output = Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/python.sh"))
        .args(["openapi", "fuzz.py", &desk, &centre.token])
        .current_dir(centre.cluster.dir())
        .output()?;
    ensure!(output.status.success(), "{}", combined_output(&output));
    ensure!(centre.cluster.all_alive()?, "{}", centre.cluster.logs());
    Ok(())
}

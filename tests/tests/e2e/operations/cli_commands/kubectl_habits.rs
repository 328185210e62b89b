//! The commands and flags that a user of kubectl expects.

use super::*;

const GUIDE: &str = include_str!("../../../../../docs/reference/cli.md");
/// The flow `front` needs the queue, which needs the flow `back`.
const BRANCH: &str = "\
--- { kind: Flow, name: back, steps: [hang-up] }
--- { kind: Queue, name: branch, overflow: [{ after: 1m, do: { flow: back } }] }
--- { kind: Flow, name: front, steps: [{ queue: branch }] }
--- { kind: Team, name: north }
--- { kind: Agent, name: nora, team: north, queues: [branch], password: nora-secret }
--- { kind: Queue, name: branch, tenant: acme }
";

pub(super) fn check(cli: &Cli) -> anyhow::Result<()> {
    cli.write("centre.yaml", BRANCH)?;
    cli.run("apply -f centre.yaml")?;
    run_the_guide(cli)?;
    select(cli)?;
    patch_and_edit(cli)?;
    compare_and_delete(cli)
}

/// Runs a shell command in which `cordctl` has the test's context. Returns its exit code and all of its output.
fn shell(cli: &Cli, line: &str) -> anyhow::Result<(i32, String)> {
    let mut command = Command::new("bash");
    command.args(["-c", line]).current_dir(cli.cluster.dir()).stdin(Stdio::null());
    let folder = binary("cordctl")?.with_file_name("");
    command.env("PATH", format!("{}:{}", folder.display(), std::env::var("PATH")?));
    command.env("CORDCTL_CONFIG", cli.cluster.dir().join("contexts.yaml"));
    let output = command.env("CORDCTL_EDITOR", "true").env("TMPDIR", ".").output()?;
    Ok((output.status.code().unwrap_or(-1), combined_output(&output)))
}

fn expect(cli: &Cli, line: &str, code: i32, part: &str) -> anyhow::Result<()> {
    let (found, output) = shell(cli, line)?;
    ensure!(found == code && output.contains(part), "{line}: exit code {found}: {output}");
    Ok(())
}

fn run_the_guide(cli: &Cli) -> anyhow::Result<()> {
    let section =
        GUIDE.split_once("## If you know kubectl").context("the guide has no such section")?.1;
    let block = section.split("```").nth(1).context("the section has no commands")?;
    block.lines().skip(1).try_for_each(|line| expect(cli, line, 0, ""))?;
    cli.succeeded.borrow_mut().extend(["edit", "patch"].map(str::to_owned));
    expect(cli, "cordctl patch queue support -p 'ring_seconds: null'", 0, "ring_seconds: 20 -> ")?;

    let described = cli.text("describe queue support")?;
    ensure!(
        described.contains("wrap_up_seconds: 300") && described.contains("anna"),
        "{described}"
    );
    cli.expect("version", json!({ "nodes": [{ "id": "n1", "up": true }] }))?;
    expect(cli, "CORDCTL_CONFIG=none cordctl version --client", 0, env!("CARGO_PKG_VERSION"))?;
    expect(cli, "cordctl describe queue suport", 4, "did you mean support?")?;
    expect(cli, "cordctl --help", 0, "Configuration commands:\n  get ")
}

fn select(cli: &Cli) -> anyhow::Result<()> {
    for (arguments, names) in [
        ("get agents -l team=north", "nora\n"),
        ("get agents -l team=,role=agent", "anna\nboris\n"),
        ("get agents -l queues=sales", "anna\n"),
        ("get -l name=branch,tenant=acme", "branch\n"),
        ("get queues -l tenant!=main", "branch\n"),
        ("get queues -l name=sales,tenant=main,channel=voice", "sales\n"),
        ("agent list -l queues=branch", "nora\n"),
        ("queue list -l name=sales", "sales\n"),
    ] {
        let listed = cli.text(&format!("{arguments} -o name"))?;
        ensure!(listed == names, "{arguments}: {listed}");
    }
    ensure!(!cli.text("get agents -l team=north -o yaml")?.contains("anna"));
    ensure!(cli.text("agent list -l name=nora --no-headers")?.lines().count() == 1);
    ensure!(cli.text("agent list -l name=nora --no-headers -o csv")?.starts_with("main,nora"));
    expect(cli, "cordctl get queues -o name", 0, "names from the tenant acme")?;
    expect(cli, "cordctl queue list -o name", 0, "names from the tenant acme")?;
    expect(cli, "cordctl --tenant acmee get -o yaml", 0, "there is no tenant")?;
    ensure!(!shell(cli, "cordctl --tenant acme get trunks")?.1.contains("warning"));
    expect(cli, "cordctl --tenant acme describe agent nora", 4, "use --tenant")?;
    expect(cli, "cordctl get agents -l taem=north", 2, "did you mean team?")?;
    expect(cli, "cordctl agent list -l stat=ready", 2, "did you mean state?")?;
    expect(cli, "cordctl contact list -l queue=sales", 2, "does not support the option --selector")
}

fn patch_and_edit(cli: &Cli) -> anyhow::Result<()> {
    expect(
        cli,
        "cordctl patch queue branch -p '{\"ring_second\": 9}'",
        1,
        "did you mean ring_seconds?",
    )?;
    expect(
        cli,
        "echo 'title: Other' | cordctl --tenant acme patch queue branch --patch-file -",
        0,
        "acme/branch",
    )?;
    expect(cli, "cordctl patch queue branch -p 'recordng: null'", 1, "did you mean recording?")?;
    ensure!(cli.run("--tenant main get queue branch")?["title"].is_null());

    let edit = |script: &str| {
        cli.write("editor.sh", script)?;
        anyhow::Ok("CORDCTL_EDITOR='sh editor.sh' cordctl edit agent nora")
    };
    expect(cli, edit("echo 'title: Nora' >>$1")?, 0, "1 changed")?;
    let edited = cli.expect("get agent nora", json!({ "title": "Nora" }))?;
    ensure!(edited["ha1_md5"].is_string(), "the password is lost: {edited}");

    expect(cli, edit("echo 'titel: Kept' >>$1")?, 1, "did you mean title?")?;
    expect(cli, "cat cordctl-edit-*.yaml", 0, "titel: Kept")?;
    expect(cli, edit("sed -i 's/name: nora/name: norah/' $1")?, 1, "cannot be changed")?;
    expect(cli, edit("sed -i s/Nora/Mine/ $1; exit 1")?, 1, "nothing was changed")?;
    let overtaken = "sed -i s/Nora/Mine/ $1; cordctl patch agent nora -p 'title: Theirs'";
    expect(cli, edit(overtaken)?, 1, "somebody else has changed")?;
    cli.expect("get agent nora", json!({ "title": "Theirs" })).map(drop)
}

fn compare_and_delete(cli: &Cli) -> anyhow::Result<()> {
    expect(cli, "cordctl diff -f centre.yaml", 0, "Theirs")?;
    expect(cli, "cordctl diff -f centre.yaml --exit-code", 1, "Theirs")?;
    expect(cli, "echo 'kind: Queue' | cordctl diff -f - --exit-code", 2, "name")?;

    cli.write("number.yaml", "{ kind: Number, name: '5009', route: { flow: front } }")?;
    cli.run("apply -f number.yaml")?;
    expect(cli, "cordctl delete -f centre.yaml", 1, "5009")?;
    expect(cli, "cordctl --tenant acme delete -f centre.yaml", 2, "belongs to the tenant main")?;
    cli.run("get agent nora")?;

    expect(cli, "cordctl delete -f centre.yaml number.yaml", 0, "7 removed")?;
    expect(cli, "cordctl get queue branch", 4, "not found")?;
    expect(cli, "cordctl delete -f centre.yaml", 1, "does not exist")?;
    expect(cli, "cordctl delete -f centre.yaml --ignore-not-found", 0, "0 changed")
}

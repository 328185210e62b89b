//! Tests the OpenAPI document with independent tools: a JSON Schema validator, and the generators of
//! a Python and a TypeScript client. The scripts are in `tests/clients`.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
    sync::Arc,
    thread,
};

use anyhow::{Context as _, anyhow, ensure};
use proto::v1::SourceFile;
use tests::{
    fixtures::call_fixture::CallParticipant,
    phones::sip_test_phone::CallAnswerPolicy,
    port_reservation::ReservedPortRange,
    processes::{
        cli_runner::combined_output,
        dev_cluster::{DevCluster, DevClusterOptions, binary},
        doc_command_runner::{DocCommandShell, first_block, manual_files, steps},
    },
};

/// `ANNA` and `CUSTOMER` stand for the ports of the phones.
const CONFIG: &str = "
--- { kind: Centre, name: main, country: DE, recording: { outbound: always } }
--- { kind: Trunk, name: carrier, prefixes: ['+'], hosts: [{ host: 127.0.0.1, port: CUSTOMER }] }
--- { kind: Queue, name: support }
--- { kind: Agent, name: anna, contact: 'sip:anna@127.0.0.1:ANNA', calls_out: ['+49'], start: ready }
";

fn in_repository(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(path)
}

/// Returns the contents of a page's code blocks in one language.
fn code_blocks(page: &str, language: &str) -> Vec<String> {
    let start = format!("```{language}\n");
    let blocks = page.split(&start).skip(1).filter_map(|rest| rest.split_once("```"));
    blocks.map(|(code, _)| code.to_owned()).collect()
}

fn run(command: &mut Command) -> anyhow::Result<()> {
    let output = command.env("no_proxy", "127.0.0.1").output()?;
    ensure!(output.status.success(), "{command:?}\n{}", combined_output(&output));
    Ok(())
}

fn python(script: &str, folder: &Path) -> Command {
    let mut command = Command::new(in_repository("tests/python.sh"));
    command.args(["clients", script]).current_dir(folder);
    command
}

/// Writes `documents.json`. It has the YAML of the manual and the demo, both as it is written and
/// as the REST API returns it.
fn write_documents(folder: &Path) -> anyhow::Result<()> {
    let mut files = Vec::new();
    let mut sources = manual_files()?;
    for entry in fs::read_dir(in_repository("nodes/programs/dev-cluster/src/dev_command"))? {
        sources.push(entry?.path());
    }
    for path in sources {
        let texts = match path.extension().and_then(|extension| extension.to_str()) {
            Some("md") => code_blocks(&fs::read_to_string(&path)?, "yaml"),
            Some("yaml") => vec![fs::read_to_string(&path)?],
            _ => continue,
        };
        for text in texts {
            let file = SourceFile { name: path.display().to_string(), text };
            // The manual also has other YAML, such as Helm values and parts of documents.
            let Ok(parsed) = config::parse(std::slice::from_ref(&file)) else { continue };
            let printed: Vec<String> =
                parsed.iter().filter_map(|it| config::to_json(&it.document)).collect();
            files
                .push(serde_json::json!({ "file": file.name, "yaml": file.text, "json": printed }));
        }
    }
    Ok(fs::write(folder.join("documents.json"), serde_json::to_string(&files)?)?)
}

#[test]
fn examples_and_documents_match_their_schemas() -> anyhow::Result<()> {
    let mut cluster =
        DevCluster::start(DevClusterOptions::one_node("{ kind: Queue, name: support }"))?;
    let desk = format!("http://{}", cluster.desk()?);
    write_documents(cluster.dir())?;
    run(python("check_schemas.py", cluster.dir()).arg(desk))
}

#[test]
#[ignore = "needs a Java compiler; `make nightly` runs it"]
fn generated_java_client_compiles() -> anyhow::Result<()> {
    let mut cluster =
        DevCluster::start(DevClusterOptions::one_node("{ kind: Queue, name: support }"))?;
    let url = format!("http://{}/api/v1/openapi.json?types=single", cluster.desk()?);
    let mut command = Command::new(in_repository("tests/python.sh"));
    run(command.args(["java", "compile_client.py", &url]).current_dir(cluster.dir()))
}

#[test]
#[ignore = "takes half a minute; `make nightly` runs it"]
fn the_crm_guide_works_with_generated_clients() -> anyhow::Result<()> {
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let phone = |hz| CallParticipant::new(&ports, hz, CallAnswerPolicy::Answer);
    let (anna, customer) = (phone(700)?, phone(400)?);
    let receiver_port = ports.next_port()?.to_string();
    let config = CONFIG
        .replace("ANNA", &anna.port().to_string())
        .replace("CUSTOMER", &customer.port().to_string());
    let mut cluster = DevCluster::start_on(ports, DevClusterOptions::one_node(&config))?;
    let desk = format!("http://{}", cluster.desk()?);

    let page = fs::read_to_string(in_repository("docs/tutorials/crm.md"))?;
    let programs = binary("cordctl")?;
    let mut shell =
        DocCommandShell::open_on_loopback(programs.parent().context("cordctl has no folder")?)?;
    let folder = shell.dir();
    std::os::unix::fs::symlink(cluster.dir(), folder.join("dev"))?;
    let webhook = first_block(&page, "yaml")?.replace(":9000", &format!(":{receiver_port}"));
    fs::write(folder.join("webhook.yaml"), webhook)?;
    steps(&page)?.iter().try_for_each(|step| shell.run_step(step))?;
    let (_, token) = shell.run("echo $CORDBOARD_TOKEN")?;

    fs::write(folder.join("crm.py"), code_blocks(&page, "python").join("\n"))?;
    fs::write(folder.join("crm.ts"), code_blocks(&page, "typescript").join("\n"))?;
    write_documents(&folder)?;
    let admin = cluster.query(&["token", "create", "admin", "--role", "admin"])?;
    let admin = admin["token"].as_str().context("the token is missing")?;
    thread::scope(|scope| {
        let typescript = scope.spawn(|| compile_typescript(&folder, &desk));
        run(python("generate_client.py", &folder).args([desk.as_str(), admin]))?;
        typescript.join().map_err(|_| anyhow!("the thread panicked"))?
    })?;

    let mut node = Command::new("node");
    node.arg("run-guide.js").current_dir(&folder);
    for mut program in [python("run_guide.py", &folder), node] {
        program
            .arg(&receiver_port)
            .env("CORDBOARD_URL", &desk)
            .env("CORDBOARD_TOKEN", token.trim());
        run(&mut program).with_context(|| cluster.logs())?;
    }
    Ok(())
}

/// Generates the TypeScript client, and type-checks and compiles it with the guide's code.
fn compile_typescript(folder: &Path, desk: &str) -> anyhow::Result<()> {
    let modules = in_repository("tests/browser/node_modules");
    std::os::unix::fs::symlink(&modules, folder.join("node_modules"))?;
    fs::write(folder.join("package.json"), r#"{"type": "module"}"#)?;
    fs::copy(in_repository("tests/clients/run-guide.ts"), folder.join("run-guide.ts"))?;

    run(Command::new(modules.join(".bin/openapi-typescript"))
        .args([&format!("{desk}/api/v1/openapi.json"), "--output", "cordboard.ts"])
        .current_dir(folder))?;
    run(Command::new(modules.join(".bin/tsc"))
        .args("--strict --skipLibCheck --module nodenext --target es2022 --types node".split(' '))
        .arg("run-guide.ts")
        .current_dir(folder))
}

//! Follows docs/tutorials/first-call.md with two baresip softphones, then applies the first example of
//! docs/reference/ivr.md.

use std::{fs, path::Path};

use anyhow::Context as _;
use tests::{
    phones::softphone,
    processes::{
        dev_cluster::binary,
        doc_command_runner::{DocCommandShell, first_block, steps},
    },
};

/// Commands that apply and try out the first example of docs/reference/ivr.md, on the cluster that
/// docs/tutorials/first-call.md has set up.
const IVR_COMMANDS: &str = "```console
$ cordctl apply -f ivr.yaml
$ cordctl flow try main-menu --dtmf 1
...helpdesk...
```";

#[test]
fn first_call_tutorial_works_as_documented() -> anyhow::Result<()> {
    let docs = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs");
    let page = fs::read_to_string(docs.join("tutorials/first-call.md"))?;
    let binary = binary("cordboard")?;
    let mut shell =
        DocCommandShell::open(binary.parent().context("the binary has no parent directory")?, &[])?;
    let dir = shell.dir();
    fs::write(dir.join("centre.yaml"), first_block(&page, "yaml")?)?;
    fs::write(dir.join("staff.csv"), first_block(&page, "csv")?)?;
    shell.run("export HOME=$PWD; unset XDG_CONFIG_HOME CORDCTL_CONFIG")?;
    for step in steps(&page)? {
        if step.command == "cordctl agent show anna" {
            let account =
                "<sip:anna@127.0.0.1:5060>;auth_pass=change-me-anna;answermode=auto;regint=120\n";
            softphone::write_config(&dir.join("anna"), 5_090, account)?;
            shell.run("baresip -f anna -4 -t 100 < /dev/null > anna.log 2>&1 &")?;
        }
        if step.command == "cordctl call list" {
            softphone::write_config(
                &dir.join("caller"),
                5_095,
                "<sip:0170123@127.0.0.1:5095>;regint=0\n",
            )?;
            let dial = "/dial sip:0049%2030%20555-00@127.0.0.1:5060";
            shell.run(&format!(
                "baresip -f caller -4 -t 100 -e '{dial}' < /dev/null > caller.log 2>&1 &"
            ))?;
        }
        shell.run_step(&step)?;
    }

    let ivr_page = fs::read_to_string(docs.join("reference/ivr.md"))?;
    fs::write(dir.join("ivr.yaml"), first_block(&ivr_page, "yaml")?)?;
    for step in steps(IVR_COMMANDS)? {
        shell.run_step(&step)?;
    }
    Ok(())
}

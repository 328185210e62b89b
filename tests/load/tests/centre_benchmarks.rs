//! Runs the benchmarks of a whole centre at their smallest size, to notice when they stop working.

use anyhow::ensure;
use load_tests::LoadTestOptions;
use serde_json::Value;
use tests::processes::dev_cluster::binary;

fn measure(scenario: &str, options: LoadTestOptions) -> anyhow::Result<Value> {
    let (cordboard, only) = (binary("cordboard")?, vec![scenario.to_owned()]);
    let options = LoadTestOptions { cordboard, only, ..options };
    Ok(load_tests::run(&options, &mut |_| {})?[scenario].take())
}

#[test]
#[ignore = "takes two minutes; `make nightly` runs it"]
fn small_centre_survives_the_loss_of_a_desk_server() -> anyhow::Result<()> {
    let (seats, audio_calls, seconds) = (200, Some(20), 20);
    let options = LoadTestOptions { seats, audio_calls, seconds, ..LoadTestOptions::default() };
    let report = measure("whole-centre", options)?;
    for target in ["first_message_kb", "kill_recovery_s", "kill_lost_calls", "kill_logged_out"] {
        ensure!(report[format!("target_{target}")]["met"] == true, "{target}: {report}");
    }
    Ok(())
}

#[test]
#[ignore = "hashes a thousand passwords; `make nightly` runs it"]
fn an_office_logs_in_without_refusals() -> anyhow::Result<()> {
    let report = measure("logins", LoadTestOptions { logins: 400, ..LoadTestOptions::default() })?;
    ensure!(report["logins"]["accepted"] == 400, "{report}");
    Ok(())
}

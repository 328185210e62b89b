//! Tests the warning about a text prompt that no text-to-speech voice can speak.

use std::fs;

use anyhow::ensure;
use tests::{
    condition_polling::wait_for,
    processes::dev_cluster::{DevCluster, DevClusterOptions},
    servers::stt_server::SttServer,
};

#[test]
fn apply_warns_about_a_language_without_a_voice() -> anyhow::Result<()> {
    // A dry run synthesises nothing, so any HTTP server can stand for the service.
    let service = SttServer::start()?;
    let cluster = DevCluster::start(DevClusterOptions {
        node_flags: vec![format!("--tts-url={}", service.url()), "--tts-voices=en=a,ru=b".into()],
        ..DevClusterOptions::one_node("kind: Queue\nname: unused\n")
    })?;
    let file = cluster.dir().join("prompts.yaml");
    let prompt = "kind: Prompt\nname: welcome\ntext: { en: Hello, de: Hallo, ru: Алло }\n";
    fs::write(&file, prompt)?;

    // The node knows the voices as soon as a worker has attached.
    let output = wait_for("cordctl apply prints a warning", || {
        let output =
            cluster.cordctl(&["apply", "--dry-run", "-f", &file.to_string_lossy()]).ok()?;
        String::from_utf8_lossy(&output.stderr).contains("warning:").then_some(output)
    })?;
    let printed = String::from_utf8_lossy(&output.stderr);
    let expected = "warning: Prompt welcome: text: callers will not hear this text, because the \
                    text-to-speech engine has no voice for the language de;";
    ensure!(printed.contains(expected) && printed.matches("warning:").count() == 1, "{printed}");
    ensure!(output.status.success(), "a warning must not refuse the change: {printed}");
    Ok(())
}

//! A cluster with a speech-to-text (STT) engine whose prompts are tones, and synthetic speech for
//! its callers.

use std::{fs, process::Command, sync::LazyLock};

use anyhow::{Context as _, ensure};

use crate::{
    condition_polling::wait_for,
    dev_cluster::{DevCluster, DevClusterOptions},
    stt_server::{SttServer, parse_wav},
    test_tones::{self, G711Law},
};

/// The mu-law code of every eighth sample value, because [`G711Law::encode`] is slow.
static MU_LAW: LazyLock<Vec<u8>> = LazyLock::new(|| {
    (i16::MIN..=i16::MAX).step_by(8).map(|sample| G711Law::Mu.encode(sample)).collect()
});

/// A prompt that is a tone.
#[derive(Clone, Debug)]
pub struct TonePrompt {
    /// The name of the Prompt document.
    pub name: String,
    /// The tone's frequency.
    pub hz: u32,
    /// The tone's length.
    pub ms: usize,
}

/// Starts a cluster with this engine, these prompts and further documents, and waits until every
/// gateway has the prompts.
pub fn start_cluster(
    engine: &SttServer,
    worker_flags: Vec<String>,
    gateways: u16,
    prompts: &[TonePrompt],
    documents: &str,
) -> anyhow::Result<DevCluster> {
    let mut cluster = DevCluster::start(DevClusterOptions {
        gateways,
        node_flags: worker_flags,
        dev_flags: vec!["--stt-url".to_owned(), engine.url()],
        ..DevClusterOptions::with_config("kind: Queue\nname: unused\n")
    })?;
    let mut config = String::new();
    for TonePrompt { name, hz, ms } in prompts {
        test_tones::write_wav(&cluster.dir().join(format!("{name}.wav")), *hz, *ms)?;
        config += &format!("kind: Prompt\nname: {name}\nfile: {name}.wav\n---\n");
    }
    let file = cluster.dir().join("speech.yaml");
    fs::write(&file, config + documents)?;
    let file = file.to_string_lossy();
    let applied = cluster.cordctl(&["apply", "--wait", "--timeout", "60", "-f", &file])?;
    ensure!(applied.status.success(), "{}", String::from_utf8_lossy(&applied.stderr));
    for gateway in (1..=gateways).map(|number| format!("g{number}")) {
        wait_for("the gateway has all prompts", || {
            let version = cluster.metric(&gateway, "cordboard_gateway_directory_version").ok()?;
            let missing = cluster.metric(&gateway, "cordboard_gateway_prompts_missing").ok()?;
            let nodes = ["n1", "n2", "n3"]
                .map(|node| cluster.metric(node, "cordboard_node_directory_version"));
            let is_latest = nodes.into_iter().flatten().all(|known| known == version);
            (missing == 0.0 && is_latest).then_some(())
        })?;
    }
    Ok(cluster)
}

/// Returns English text spoken by eSpeak NG, as mu-law at 8 kHz.
pub fn synthesise(text: &str) -> anyhow::Result<Vec<u8>> {
    let output = Command::new("espeak-ng").args(["-v", "en-us", "--stdout", text]).output();
    let (rate_hz, samples) = parse_wav(&output.context("cannot run espeak-ng")?.stdout)?;
    let position = |n: usize| n * rate_hz as usize / 8_000;
    // Averaging the samples of each output period is a sufficient low-pass filter.
    let periods = (0..).map_while(|n| samples.get(position(n)..position(n + 1)));
    let mean = |period: &[i16]| {
        (period.iter().copied().map(i32::from).sum::<i32>() / period.len().max(1) as i32) as i16
    };
    Ok(encode_mu_law(&periods.map(mean).collect::<Vec<_>>()))
}

/// Encodes linear PCM as G.711 mu-law.
#[must_use]
pub fn encode_mu_law(samples: &[i16]) -> Vec<u8> {
    let index = |sample: &i16| usize::from(sample.saturating_add(4).abs_diff(i16::MIN) / 8);
    samples.iter().map(|sample| MU_LAW[index(sample)]).collect()
}

/// Decodes G.711 mu-law to linear PCM.
#[must_use]
pub fn decode_mu_law(audio: &[u8]) -> Vec<i16> {
    audio.iter().map(|octet| G711Law::Mu.decode(*octet)).collect()
}

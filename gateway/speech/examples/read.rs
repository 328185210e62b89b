//! Converts an audio file to 8 kHz mono WAV and prints its duration: `read song.mp3 out.wav`.

use std::time::Instant;

use anyhow::{Context as _, anyhow, ensure};
use speech::audio_file;

fn main() -> anyhow::Result<()> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    ensure!(arguments.len() == 2, "usage: read FILE OUT");
    let mut bytes = std::fs::read(&arguments[0]).with_context(|| arguments[0].clone())?;
    audio::add_missing_header(&mut bytes, arguments[0].rsplit('.').next().unwrap_or_default());
    let started = Instant::now();
    let clip = audio_file::decode(&bytes).map_err(|error| anyhow!("{} {error}", arguments[0]))?;
    eprintln!("{:.1} s of audio, read in {:.2} s", clip.seconds(), started.elapsed().as_secs_f64());
    Ok(std::fs::write(&arguments[1], audio_file::encode_wav(&clip))?)
}

//! Concatenates clips of the built-in voice into a WAV file: `say de out.wav wait-minutes 21
//! minutes`.

use anyhow::{Context as _, ensure};
use speech::spoken_values::{SpokenValue, to_clip_names};
use speech::{AudioClip, Language, audio_file, builtin_voice};

fn main() -> anyhow::Result<()> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    ensure!(arguments.len() > 2, "usage: say LANGUAGE FILE PIECE...");
    let language = Language::from_tag(&arguments[0])
        .context("the language has no files in the folder voices")?;
    let names = arguments[2..].iter().flat_map(|name| match name.parse() {
        Ok(number) => to_clip_names(&SpokenValue::Number(number), language),
        Err(_) => vec![name.clone()],
    });
    let clips = names.map(|name| {
        builtin_voice::find(language, &name).with_context(|| format!("unknown prompt {name}"))
    });
    std::fs::write(
        &arguments[1],
        audio_file::encode_wav(&clips.collect::<anyhow::Result<AudioClip>>()?),
    )?;
    Ok(())
}

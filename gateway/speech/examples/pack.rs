//! Compresses the recordings of the built-in voice for one language into a single voice pack file.
//! For example, `pack en FOLDER voices/en.voice` packs the English WAV files in `FOLDER`.
//!
//! With prompt names as further arguments, it appends only those new prompts to an existing file.

use std::path::Path;

use anyhow::{Context as _, ensure};
use speech::{Language, audio_file, clip_catalogue, voice_pack};

fn main() -> anyhow::Result<()> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    ensure!(arguments.len() >= 3, "usage: pack LANGUAGE FOLDER FILE [NEW_PROMPT...]");
    let language = Language::from_tag(&arguments[0])
        .context("the language has no files in the folder voices")?;
    let (existing, names) = match &arguments[3..] {
        [] => (Vec::new(), clip_catalogue::names(language)),
        names => (std::fs::read(&arguments[2])?, names.iter().map(String::as_str).collect()),
    };
    let clips = names.into_iter().map(|name| {
        let path = Path::new(&arguments[1]).join(format!("{name}.wav"));
        let recording = std::fs::read(&path).with_context(|| path.display().to_string())?;
        let clip =
            audio_file::decode_fragment(&recording).with_context(|| path.display().to_string())?;
        Ok((name.to_owned(), clip))
    });
    let file = voice_pack::encode_pack(&clips.collect::<anyhow::Result<Vec<_>>>()?)
        .context("Opus encoding failed")?;
    std::fs::write(&arguments[2], [existing, file].concat())?;
    Ok(())
}

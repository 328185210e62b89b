//! Embeds the files of each language in `voices`, and refuses a grammar that has an error.

#[path = "src/grammar.rs"]
#[allow(dead_code, reason = "the build script only parses grammars")]
mod grammar;
#[path = "src/grammar_parser.rs"]
mod grammar_parser;
#[path = "../../proto/codegen/language_files.rs"]
mod language_files;

use std::{error::Error, fs};

fn main() -> Result<(), Box<dyn Error>> {
    for tag in language_files::tags("voices", "txt")? {
        let path = format!("voices/{tag}.grammar");
        let text = fs::read_to_string(&path).map_err(|error| format!("{path}: {error}"))?;
        grammar_parser::parse(&text).map_err(|error| format!("{path}: {error}"))?;
    }

    language_files::embed("voices", "txt", "include_str", "clip_texts.rs")?;
    language_files::embed("voices", "grammar", "include_str", "grammars.rs")?;
    language_files::embed("voices", "voice", "include_bytes", "voice_packs.rs")
}

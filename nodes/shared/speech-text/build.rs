//! Embeds the word lists of each language.

#[path = "../../../proto/codegen/language_files.rs"]
mod language_files;

fn main() -> Result<(), Box<dyn std::error::Error>> {
    language_files::embed("languages", "txt", "include_str", "languages.rs")
}

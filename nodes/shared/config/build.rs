//! Lists the languages of the built-in voices in `BUILT_IN_LANGUAGES`, so that a new voice needs no code here.
#![allow(clippy::print_stdout, reason = "a build script gives Cargo its instructions on stdout")]

#[path = "../../../proto/codegen/language_files.rs"]
#[allow(dead_code, reason = "no file is embedded")]
mod language_files;

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let tags = language_files::tags("../../../gateway/speech/voices", "grammar")?;
    println!("cargo:rustc-env=BUILT_IN_LANGUAGES={}", tags.join(", "));
    Ok(())
}

//! Embeds the translations of e-mails and reports in each language.

#[path = "../../../proto/codegen/language_files.rs"]
mod language_files;

fn main() -> Result<(), Box<dyn std::error::Error>> {
    language_files::embed("../../shared/translations", "json", "include_str", "report_texts.rs")?;
    language_files::embed(
        "../../shared/translations/email",
        "json",
        "include_str",
        "email_texts.rs",
    )
}

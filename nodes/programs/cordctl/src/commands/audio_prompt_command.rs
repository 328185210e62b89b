//! Implements `cordctl prompt`, which lists, uploads and downloads prompt audio.

use std::{fs, path::PathBuf, time::Duration};

use api_types::TenantName;
use clap::Subcommand;
use proto::v1::{
    GetDocumentsRequest, ListPromptsRequest, PromptRow, PromptTranslation, SourceFile,
    admin_client::AdminClient, document, sounds_client::SoundsClient,
};
use tokio::time::{Instant, sleep};

use super::{apply_command, audio_files};
use crate::{
    cli_error::CliError,
    cluster_connection::ClusterConnection,
    json_output::impl_to_json,
    list_rendering::TableRow,
    output_rendering::{OutputRenderer, non_empty, non_zero},
    table_columns::TableColumn,
};

/// List, upload and download audio prompts.
#[derive(Debug, Subcommand)]
pub(crate) enum PromptCommand {
    /// List prompts and the status of their audio.
    ///
    /// JSON output is an array with one object for each prompt and language, with these fields:
    ///
    /// - `name`, `language`: The prompt's name and the language of its audio.
    ///
    /// - `state`: `recorded` for uploaded audio, or the progress of text-to-speech (TTS)
    ///   generation. The `state` of a TTS prompt is `being-made` while the audio is generated, and
    ///   then `made` or `failed`.
    ///
    /// - `text`, `fault`: The text of a text-to-speech prompt, and the error if generating its
    ///   audio failed.
    ///
    /// - `sound`, `length_ms`: The SHA-256 hash and the duration of the prompt's audio.
    List {
        /// Wait up to --timeout seconds for text-to-speech (TTS) to finish for all prompts.
        #[arg(long)]
        wait: bool,
    },
    /// Create or update a prompt from an audio file.
    Add {
        /// Prompt name, which IVR flows use to refer to the prompt.
        name: String,
        /// Audio file: WAV (PCM, G.711, G.722, ADPCM or GSM), MP3, M4A (AAC-LC or ALAC), FLAC, Ogg
        /// or WebM (Vorbis or Opus), or one of Asterisk's .gsm, .ulaw, .alaw, .g722, .sln and .sln12
        /// to .sln192.
        file: PathBuf,
        /// Language code of the recording, such as `de` for German. The prompt's audio in other
        /// languages stays unchanged.
        #[arg(long, value_name = "LANGUAGE")]
        language: Option<String>,
    },
    /// Download a prompt's audio as a WAV file.
    Save {
        /// Prompt name.
        name: String,
        /// Path of the WAV file to write.
        #[arg(value_name = "FILE")]
        into: PathBuf,
        /// Language of the prompt audio to download. Without --language, cordctl downloads the
        /// audio in the first language listed for the prompt.
        #[arg(long, value_name = "LANGUAGE")]
        language: Option<String>,
    },
}

pub(crate) const EXAMPLES: &str = "\
cordctl prompt list
cordctl prompt add hello welcome.wav --language en
cordctl prompt save hello hello.wav
";

/// Polling interval while waiting for text-to-speech (TTS).
const POLL_INTERVAL: Duration = Duration::from_millis(300);

impl_to_json! { PromptRow as it =>
    name, language: Nullable, state = state(it), fault: Nullable, length_ms: Nullable,
    text: Nullable, sound: Nullable,
}

pub(crate) async fn run(
    command: PromptCommand,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    match command {
        PromptCommand::List { wait } => {
            let rows =
                if wait { wait_for_all(cluster).await? } else { fetch_prompts(cluster).await? };
            output.list(cluster.tenant_scope(), rows)
        }
        PromptCommand::Add { name, file, language } => {
            let uploaded = audio_files::upload("prompt add", &file, cluster).await?;
            let wording = PromptTranslation {
                language: language.unwrap_or_default(),
                sound: uploaded.sound,
                text: String::new(),
            };
            let text = config::to_yaml(&[updated_prompt(&name, wording, cluster).await?]);
            let files = vec![SourceFile { name: name.clone(), text }];
            apply_command::show(
                &apply_command::send_files(files, false, cluster).await?,
                false,
                output,
            )
        }
        PromptCommand::Save { name, into, language } => {
            let rows = fetch_prompts(cluster).await?;
            let is_requested = |row: &&PromptRow| {
                row.name == name
                    && !row.sound.is_empty()
                    && language.as_ref().is_none_or(|own| row.language == *own)
            };
            let what = format!("prompt save {name}");
            let Some(row) = rows.iter().find(is_requested) else {
                let why = "no audio exists for this prompt and language; check its state with `cordctl prompt list`"
                    .to_owned();
                return Err(CliError::NotFound { what, why });
            };
            let bytes = audio_files::fetch(&what, &row.sound, cluster).await?;
            fs::write(&into, bytes).map_err(|error| {
                CliError::Local(format!(
                    "{what}: cannot write the WAV file {}: {error}",
                    into.display()
                ))
            })?;
            Ok(String::new())
        }
    }
}

/// Returns the prompt's configuration with the audio for one language added or replaced.
async fn updated_prompt(
    name: &str,
    wording: PromptTranslation,
    cluster: &mut ClusterConnection,
) -> Result<proto::v1::Document, CliError> {
    let tenant = tenant_of(cluster);
    let request = GetDocumentsRequest { kind: "Prompt".to_owned(), name: name.to_owned() };
    let known = match cluster.send("prompt add", request, AdminClient::get_documents).await {
        Ok(reply) => reply.documents.into_iter().find(|document| document.tenant == tenant),
        Err(CliError::NotFound { .. }) => None,
        Err(error) => return Err(error),
    };
    let mut document = known.unwrap_or_else(|| proto::v1::Document {
        kind: Some(document::Kind::Prompt(proto::v1::Prompt {
            name: name.to_owned(),
            wordings: Vec::new(),
        })),
        tenant,
        ..proto::v1::Document::default()
    });
    if let Some(document::Kind::Prompt(prompt)) = &mut document.kind {
        prompt.wordings.retain(|known| known.language != wording.language);
        prompt.wordings.push(wording);
        prompt.wordings.sort_by(|one, other| one.language.cmp(&other.language));
    }
    Ok(document)
}

/// Returns the wire name of the one tenant whose prompts a command covers.
fn tenant_of(cluster: &ClusterConnection) -> String {
    TenantName::new(&cluster.tenant()).wire_name().to_owned()
}

async fn fetch_prompts(cluster: &mut ClusterConnection) -> Result<Vec<PromptRow>, CliError> {
    let tenant = tenant_of(cluster);
    Ok(cluster
        .send("prompt list", ListPromptsRequest { tenant }, SoundsClient::list_prompts)
        .await?
        .prompts)
}

/// Waits until TTS has finished or failed for every prompt.
pub(super) async fn wait_for_all(
    cluster: &mut ClusterConnection,
) -> Result<Vec<PromptRow>, CliError> {
    let until = Instant::now() + cluster.timeout();
    loop {
        let rows = fetch_prompts(cluster).await?;
        if rows.iter().all(|row| row.is_made || !row.fault.is_empty()) {
            return Ok(rows);
        }
        if Instant::now() >= until {
            let left = rows.iter().filter(|row| !row.is_made).count();
            let why = format!(
                "timed out waiting for text-to-speech (TTS): {left} prompts have no audio yet; check that a node has \
                 a TTS engine configured, and see `cordctl prompt list`"
            );
            return Err(CliError::Local(why));
        }
        sleep(POLL_INTERVAL).await;
    }
}

impl TableRow for PromptRow {
    const COLUMNS: &'static [TableColumn<Self>] = &[
        TableColumn::text("NAME", |it| it.name.clone()),
        TableColumn::text("LANGUAGE", |it| it.language.clone()),
        TableColumn::<Self>::state("STATE", |it| state(it).to_owned())
            .shown_as(|it| state_label(it).to_owned()),
        TableColumn::duration("LENGTH", |it| non_zero(it.length_ms)),
        TableColumn::text("TEXT", |it| non_empty(&it.fault).unwrap_or(&it.text).clone()),
    ];
}

/// Returns the state of the prompt's audio as tables show it, such as `generated` for `made`.
/// JSON output does not use these labels, so that existing scripts keep working.
fn state_label(prompt: &PromptRow) -> &'static str {
    match state(prompt) {
        "made" => "generated",
        "being-made" => "generating",
        state => state,
    }
}

/// Returns the prompt's state as JSON and CSV output name it.
fn state(prompt: &PromptRow) -> &'static str {
    match (prompt.is_made, prompt.fault.is_empty()) {
        (true, _) if prompt.text.is_empty() => "recorded",
        (true, _) => "made",
        (false, true) => "being-made",
        (false, false) => "failed",
    }
}

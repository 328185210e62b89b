//! The build script of two crates, which compiles the `.proto` files without protoc.
//!
//! `core-types` gets the messages that the state machine uses, with the field metadata of the
//! configuration (`reflection_codegen.rs`). `api-types` gets all other messages, the descriptors for
//! gRPC reflection, the access rules and audit policies of the RPCs (`rpc_policy_codegen.rs`), and the
//! plain queries (`query_codegen.rs`). It also embeds the words for SMS opt-outs in each language.
#![allow(clippy::print_stdout, reason = "a build script gives Cargo its instructions on stdout")]

mod language_files;
mod proto_docs_codegen;
mod query_codegen;
mod reflection_codegen;
mod rpc_policy_codegen;
mod standard_names;

use std::{env, error::Error, fs, path::PathBuf};

use prost_reflect::DescriptorPool;
use protox::Compiler;

/// The folder of the `.proto` files, below the folder `proto`.
const PACKAGE_FOLDER: &str = "cordboard/v1";

/// The files whose messages are in `core-types`: those of the configuration, the Raft log and the
/// shard's queries. A change to one of them rebuilds the state machine.
const CORE_FILES: &[&str] = &[
    "admin.proto",
    "alerts.proto",
    "campaign_calls.proto",
    "campaign_documents.proto",
    "channel_filter.proto",
    "cluster.proto",
    "conversation_routing.proto",
    "database.proto",
    "desk.proto",
    "document.proto",
    "emergency.proto",
    "erasure.proto",
    "figures.proto",
    "flows.proto",
    "health.proto",
    "hours.proto",
    "intent_matching.proto",
    "idempotency.proto",
    "inbox_documents.proto",
    "journal.proto",
    "log.proto",
    "messages.proto",
    "monitoring.proto",
    "peer.proto",
    "policy.proto",
    "preferences.proto",
    "quality_documents.proto",
    "recording.proto",
    "recording_retention.proto",
    "rest.proto",
    "says.proto",
    "script_fields.proto",
    "shard.proto",
    "sms_documents.proto",
    "sms_records.proto",
    "sounds.proto",
    "speech.proto",
    "transcript_documents.proto",
    "wait_estimates.proto",
];

fn main() -> Result<(), Box<dyn Error>> {
    match env!("CARGO_PKG_NAME") {
        "core-types" => generate_core_types(),
        _ => generate_api_types(),
    }
}

/// Writes the generated code of the crate `core-types` to `OUT_DIR`.
fn generate_core_types() -> Result<(), Box<dyn Error>> {
    let out = PathBuf::from(env::var("OUT_DIR")?);
    let compiler = compile(CORE_FILES)?;
    let pool = compiler.descriptor_pool();

    // Watching the whole folder would rebuild this crate after a change to any file.
    for file in pool.files().filter(|file| file.name().starts_with(PACKAGE_FOLDER)) {
        let name = file.name();
        if !CORE_FILES.iter().any(|core| name == format!("{PACKAGE_FOLDER}/{core}")) {
            let problem =
                format!("{name} is imported by one of CORE_FILES, but is not one of them");
            return Err(problem.into());
        }
        println!("cargo:rerun-if-changed=../{name}");
    }

    message_config().compile_fds(compiler.file_descriptor_set())?;
    standard_names::add_aliases(&out)?;
    fs::write(out.join("fields.rs"), reflection_codegen::generate(&pool)?)?;
    Ok(())
}

/// Writes the generated code of the crate `api-types` to `OUT_DIR`.
fn generate_api_types() -> Result<(), Box<dyn Error>> {
    println!("cargo:rerun-if-changed=../{PACKAGE_FOLDER}");
    let out = PathBuf::from(env::var("OUT_DIR")?);
    let mut compiler = compile(&all_files()?)?;
    let pool = compiler.descriptor_pool();

    // `protox` keeps our custom options. Encoding `file_descriptor_set()` would lose them.
    fs::write(out.join("commented_descriptors.bin"), compiler.encode_file_descriptor_set())?;
    let commented_files = compiler.file_descriptor_set();
    compiler.include_source_info(false);
    fs::write(out.join("descriptors.bin"), compiler.encode_file_descriptor_set())?;

    // prost generates no code for an extern type, and refers to it by this path.
    let mut config = message_config();
    for name in top_level_types(&compile(CORE_FILES)?.descriptor_pool()) {
        config.extern_path(format!(".cordboard.v1.{name}"), format!("::core_types::v1::{name}"));
    }
    config.compile_fds(commented_files)?;
    standard_names::add_aliases(&out)?;

    fs::write(out.join("enum_names.rs"), reflection_codegen::generate_api_enums(&pool)?)?;
    fs::write(out.join("definitions.rs"), proto_docs_codegen::generate(&pool)?)?;
    fs::write(out.join("methods.rs"), rpc_policy_codegen::generate(&pool)?)?;
    fs::write(out.join("queries.rs"), query_codegen::generate(&pool)?)?;
    language_files::embed("opt-outs", "txt", "include_str", "opt_outs.rs")
}

/// Parses the files and their imports, with their comments.
fn compile(names: &[impl AsRef<str>]) -> Result<Compiler, protox::Error> {
    let paths = names.iter().map(|name| format!("{PACKAGE_FOLDER}/{}", name.as_ref()));
    let mut compiler = Compiler::new([".."])?;
    compiler.include_imports(true).include_source_info(true).open_files(paths)?;
    Ok(compiler)
}

/// Returns the names of all `.proto` files, sorted so that builds are reproducible.
fn all_files() -> std::io::Result<Vec<String>> {
    let mut names = Vec::new();
    for entry in fs::read_dir(format!("../{PACKAGE_FOLDER}"))? {
        names.push(entry?.file_name().to_string_lossy().into_owned());
    }
    // Editors leave hidden lock files and backups beside the file that they have open.
    names.retain(|name| name.ends_with(".proto") && !name.starts_with('.'));
    names.sort();
    Ok(names)
}

/// Returns the names of our messages and enums, without the nested ones.
fn top_level_types(pool: &DescriptorPool) -> Vec<String> {
    let mut names = Vec::new();
    for file in pool.files().filter(|file| file.name().starts_with(PACKAGE_FOLDER)) {
        names.extend(file.messages().map(|message| message.name().to_owned()));
        names.extend(file.enums().map(|enumeration| enumeration.name().to_owned()));
    }
    names
}

/// Returns how messages are represented in Rust. Both crates need the same choices, because the
/// traits that a message derives depend on the types of its fields.
fn message_config() -> prost_build::Config {
    let mut config = prost_build::Config::new();
    config
        .bytes([
            ".cordboard.v1.PeerMessage",
            ".cordboard.v1.SnapshotPiece",
            // Use `Bytes` instead of `Vec<u8>` for the audio fields of worker tasks. A node can
            // then keep a task for retries without copying its audio.
            ".cordboard.v1.Task.decode_audio",
            ".cordboard.v1.ObjectTask",
            ".cordboard.v1.VoicemailEmailTask",
            ".cordboard.v1.RecognizeRequest",
            ".cordboard.v1.VoicemailAudio",
        ])
        .btree_map([
            ".cordboard.v1.HttpContext",
            ".cordboard.v1.ObjectList",
            ".cordboard.v1.RetentionPolicy",
        ])
        // Box the large variants of the `Document` oneof to save memory. A cluster may hold 100,000
        // configuration documents, and each takes the size of the largest variant.
        .boxed(".cordboard.v1.Document.kind.queue")
        .boxed(".cordboard.v1.Document.kind.trunk")
        .boxed(".cordboard.v1.Document.kind.centre")
        .boxed(".cordboard.v1.Document.kind.campaign")
        .boxed(".cordboard.v1.Document.kind.inbox")
        .boxed(".cordboard.v1.Document.kind.site")
        // Few alerts are about an emergency call.
        .boxed(".cordboard.v1.AlertRecord.emergency_call")
        .boxed(".cordboard.v1.AlertMeasurement.emergency_call")
        .boxed(".cordboard.v1.ActiveAlert.emergency_call")
        .boxed(".cordboard.v1.AlertRecord.category_match")
        .boxed(".cordboard.v1.AlertMeasurement.category_match")
        .boxed(".cordboard.v1.ActiveAlert.category_match")
        .boxed(".cordboard.v1.Counts.visits")
        .boxed(".cordboard.v1.Counts.work")
        .boxed(".cordboard.v1.AgentRecord.wrap_up")
        // Only some users have ended credentials or a SCIM record.
        .boxed(".cordboard.v1.Agent.ended_credentials")
        .boxed(".cordboard.v1.Agent.scim")
        .boxed(".cordboard.v1.Group.scim")
        // Box the messages of history queries, which are much larger than other tasks and results.
        .boxed(".cordboard.v1.Task.kind.query_history")
        .boxed(".cordboard.v1.TaskResult.output.history_result")
        .boxed(".cordboard.v1.Task.kind.quality")
        .boxed(".cordboard.v1.TaskResult.output.quality_result")
        .boxed(".cordboard.v1.Task.kind.planning")
        .boxed(".cordboard.v1.TaskResult.output.planning_result")
        .boxed(".cordboard.v1.Task.kind.campaign")
        .boxed(".cordboard.v1.TaskResult.output.campaign_result")
        .boxed(".cordboard.v1.Task.kind.query_transcripts")
        .boxed(".cordboard.v1.TaskResult.output.transcript_query_result")
        .boxed(".cordboard.v1.Task.kind.assist")
        .boxed(".cordboard.v1.TaskResult.output.assist_result")
        .boxed(".cordboard.v1.Task.kind.match_sentences")
        .boxed(".cordboard.v1.Task.kind.mailbox")
        .boxed(".cordboard.v1.Task.kind.conversations")
        .boxed(".cordboard.v1.TaskResult.output.conversation_result")
        .boxed(".cordboard.v1.HubRequest.kind.append")
        .boxed(".cordboard.v1.Task.kind.sms")
        .boxed(".cordboard.v1.TaskResult.output.sms_result")
        .boxed(".cordboard.v1.Document.kind.sms_provider")
        // Few leg orders listen for speech.
        .boxed(".cordboard.v1.Hear.recognize")
        // Only the legs of conversations have recording controls.
        .boxed(".cordboard.v1.Order.recording_control")
        // Few external requests are alert emails.
        .boxed(".cordboard.v1.Ask.alert_email")
        // The records of conversations must not make those of calls larger.
        .boxed(".cordboard.v1.Record.kind.conversation_event")
        .boxed(".cordboard.v1.Record.kind.conversation_contact")
        // The details of a leg must not make every command and record larger.
        .boxed(".cordboard.v1.EndLeg.report")
        .boxed(".cordboard.v1.SoundRecord.leg")
        // Few leg orders turn a call away.
        .boxed(".cordboard.v1.Order.refusal")
        // These messages have a hand-written `Debug` that hides their secrets.
        .skip_debug([
            ".cordboard.v1.SecretValue",
            ".cordboard.v1.CreatedToken",
            ".cordboard.v1.HttpContext",
            ".cordboard.v1.HttpLookupTask",
            ".cordboard.v1.SsoTask",
            ".cordboard.v1.CopyDatabaseRequest",
        ]);
    config
}

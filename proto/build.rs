//! Generates the gRPC services from the `.proto` files. The messages are in the `api_types` crate.

#[path = "codegen/services.rs"]
mod services;

use std::error::Error;

fn main() -> Result<(), Box<dyn Error>> {
    println!("cargo:rerun-if-changed=cordboard");
    let files = [
        "shard",
        "peer",
        "admin",
        "agents",
        "alerts",
        "calls",
        "chat",
        "preferences",
        "quality",
        "forecasts",
        "shifts",
        "cluster",
        "sounds",
        "flows",
        "flow_drafts",
        "document_changes",
        "idempotency",
        "health",
        "messages",
        "desk",
        "live",
        "worker",
        "erasure",
        "webhooks",
        "history",
        "tokens",
        "tenants",
        "users",
        "scim",
        "audit_log",
        "staffing",
        "switches",
        "recording_api",
        "recording_retention",
        "speech",
        "transcripts",
        "sms",
        "conversations",
        "conversation_hub",
        "campaigns",
        "database",
        "doctor",
    ];
    let files = files.map(|name| format!("cordboard/v1/{name}.proto"));
    let mut compiler = protox::Compiler::new(["."])?;
    compiler.include_imports(true).include_source_info(true).open_files(files)?;

    prost_build::Config::new()
        .service_generator(Box::new(services::SharedCodeGenerator::new(&compiler)))
        .extern_path(".cordboard.v1", "::api_types::v1")
        .compile_fds(compiler.file_descriptor_set())?;
    Ok(())
}

//! Reads and updates a call's disposition, note and script answers.
//!
//! Only records contain them, and each record states all of them. An update therefore reads the
//! records, applies the client's changes and submits the result. The shard rejects it if the agent
//! has saved something else meanwhile, and the update starts again.

use std::collections::{BTreeMap, HashMap};

use acd::tenant_limits::NOTE_BYTES_MAX;
use cluster_version::Feature;
use node::{
    acd_proto_conversion::{id_from_hex, id_to_hex},
    directory::Directory,
};
use node_api::{
    call_summaries::{latest_answers, latest_disposition, values_of},
    cluster_querier::ClusterQuerier,
    tenant_scope::TenantScope,
};
use proto::v1::{
    ScriptAnswer, SetDisposition, UpdateDispositionRequest, UpdatedDisposition, command,
};
use tonic::{Code, Status};

use super::note_merge::merge_notes;

/// How often an update starts again because another one was committed first.
const RETRIES_MAX: usize = 10;

pub(super) async fn update(
    querier: &ClusterQuerier,
    scope: &TenantScope,
    request: &UpdateDispositionRequest,
) -> Result<UpdatedDisposition, Status> {
    let is_too_long = |note: &str| note.len() > NOTE_BYTES_MAX;
    if is_too_long(request.note()) || is_too_long(request.base_note()) {
        return Err(Status::invalid_argument(format!(
            "the note is longer than {NOTE_BYTES_MAX} bytes; shorten it"
        )));
    }
    let mut retries = 0;
    loop {
        match try_update(querier, scope, request).await {
            Err(status) if status.code() == Code::Aborted && retries < RETRIES_MAX => retries += 1,
            outcome => return outcome,
        }
    }
}

async fn try_update(
    querier: &ClusterQuerier,
    scope: &TenantScope,
    request: &UpdateDispositionRequest,
) -> Result<UpdatedDisposition, Status> {
    // The revision is read first, so the records are at least as recent.
    let (tenant, agent) = querier.agent(scope, request.name.clone()).await?;
    let call = match (request.call.as_str(), agent.disposition_calls.last()) {
        ("", None) => {
            return Err(Status::failed_precondition("the agent has not handled a call yet"));
        }
        ("", Some(latest)) => latest.as_str(),
        (call, _) => call,
    };
    let call_id = id_from_hex(call)
        .ok_or_else(|| Status::invalid_argument("a call ID must be 16 hexadecimal digits"))?;
    let records = querier.call_records(tenant, call).await?;

    let (stored_disposition, stored_note) = latest_disposition(&records, Some(&agent.name));
    let note = match (&request.note, &request.base_note) {
        (Some(edited), Some(base)) => merge_notes(base, &stored_note, edited),
        (Some(note), None) => note.clone(),
        (None, _) => stored_note.clone(),
    };
    // As in every record, only an empty note lets an empty disposition clear the stored one.
    let disposition = request.disposition.clone().filter(|it| !it.is_empty() || note.is_empty());
    let disposition = disposition.unwrap_or_else(|| stored_disposition.clone());
    let answers = with_changes(latest_answers(&records), &request.answers);
    let reply = UpdatedDisposition {
        call: id_to_hex(call_id),
        disposition: disposition.clone(),
        note: note.clone(),
        answers: values_of(&answers),
    };

    let version = querier.shards.queries().read_local_directory(Directory::cluster_version).await;
    let has_revisions = version.is_some_and(|it| Feature::ScriptAnswers.is_enabled(it));
    let is_unchanged = disposition == stored_disposition && note == stored_note;
    let command = SetDisposition {
        agent: agent.name.clone(),
        call_id,
        result: disposition,
        note,
        answers,
        answers_only: is_unchanged && has_revisions,
        revision: if has_revisions { agent.disposition_revision.wrapping_add(1) } else { 0 },
    };
    querier.submit(tenant, command::Kind::SetDisposition(command)).await?;
    Ok(reply)
}

/// Replaces the answers whose values have changed. The shard completes the new ones.
fn with_changes(
    answers: Vec<ScriptAnswer>,
    changes: &HashMap<String, String>,
) -> Vec<ScriptAnswer> {
    let mut by_field: BTreeMap<String, ScriptAnswer> =
        answers.into_iter().map(|answer| (answer.field.clone(), answer)).collect();
    for (field, value) in changes {
        let value = value.trim();
        if by_field.get(field).map_or("", |known| known.value.as_str()) != value {
            let (field, value) = (field.clone(), value.to_owned());
            by_field
                .insert(field.clone(), ScriptAnswer { field, value, ..ScriptAnswer::default() });
        }
    }
    by_field.into_values().collect()
}

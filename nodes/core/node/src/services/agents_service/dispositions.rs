//! Reads and updates a call's disposition, note and script answers.
//!
//! Only records contain them, and each record states all of them. An update therefore reads the
//! records, applies the client's changes and submits the result. The shard rejects it if the agent
//! has saved something else meanwhile, and the update starts again.

use std::collections::{BTreeMap, HashMap};

use acd::tenant_limits::NOTE_BYTES_MAX;
use cluster_version::Feature;
use proto::v1::{
    Record, ScriptAnswer, SetDisposition, UpdateDispositionRequest, UpdatedDisposition, command,
    record::Kind,
};
use tonic::{Code, Status};

use super::note_merge::merge_notes;
use crate::acd_proto_conversion::{id_from_hex, id_to_hex};
use crate::directory::Directory;
use crate::services::{cluster_querier::ClusterQuerier, tenant_scope::TenantScope};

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

/// Returns the disposition and the note that result from a call's records. With an `author`, only
/// that agent's records count.
pub(in crate::services) fn latest_disposition(
    records: &[Record],
    author: Option<&str>,
) -> (String, String) {
    let (mut disposition, mut note) = ("", "");
    for record in records {
        if let Some(Kind::Result(set)) = &record.kind
            && !set.answers_only
            && author.is_none_or(|author| author == set.agent)
        {
            // A record with only a note keeps the disposition. One with neither clears both.
            if !set.result.is_empty() || set.note.is_empty() {
                disposition = &set.result;
            }
            note = &set.note;
        }
    }
    (disposition.to_owned(), note.to_owned())
}

/// Returns the latest answer to each field, including the removed ones, in order of field name.
pub(in crate::services) fn latest_answers(records: &[Record]) -> Vec<ScriptAnswer> {
    let mut latest: BTreeMap<&str, &ScriptAnswer> = BTreeMap::new();
    for record in records {
        let Some(Kind::Result(set)) = &record.kind else { continue };
        for answer in &set.answers {
            let known = latest.entry(&answer.field).or_insert(answer);
            if answer.set_at_ms >= known.set_at_ms {
                *known = answer;
            }
        }
    }
    latest.into_values().cloned().collect()
}

/// Returns the answers that have not been removed, by field name.
pub(in crate::services) fn values_of(answers: &[ScriptAnswer]) -> HashMap<String, String> {
    let given = answers.iter().filter(|answer| !answer.value.is_empty());
    given.map(|answer| (answer.field.clone(), answer.value.clone())).collect()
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

//! Finds the tenant whose fair share a task uses (ADR 0111).

use crate::{
    TenantName,
    v1::{HttpContext, Task, conversation_task, recording_task, task::Kind, transcription_task},
};

/// Returns the key of a task's share, which is empty for the cluster's own work.
///
/// The key is the tenant's name. For speech recognition, which shares nothing with other tasks, it is
/// the tenant's number, because gateways know no names.
#[must_use]
pub fn tenant_of(task: &Task) -> String {
    let name = match &task.kind {
        Some(Kind::Recognize(request)) => return request.tenant_number.to_string(),
        Some(kind) => name_in(kind, task.routing_context.as_ref()),
        None => None,
    };
    name.map(|name| TenantName::new(name).display_name().to_owned()).unwrap_or_default()
}

fn name_in<'a>(kind: &'a Kind, routing_context: Option<&'a HttpContext>) -> Option<&'a str> {
    Some(match kind {
        Kind::ExternalRouting(_) => &routing_context?.tenant,
        Kind::HttpLookup(task) => &task.context.as_ref()?.tenant,
        Kind::BeginSso(task) | Kind::FinishSso(task) => &task.context.as_ref()?.tenant,
        Kind::ReportEmail(task) => &task.tenant,
        Kind::PasswordEmail(task) => &task.tenant,
        Kind::AlertEmail(task) => &task.tenant,
        Kind::Mailbox(task) => &task.operation.as_ref()?.tenant,
        Kind::Assist(task) => &task.tenant,
        Kind::Campaign(task) => &task.tenant,
        Kind::QueryHistory(task) => &task.tenant,
        Kind::QueryTranscripts(task) => &task.tenant,
        Kind::MatchSentences(task) => &task.tenant,
        Kind::Planning(task) => &task.tenant,
        Kind::Quality(task) => &task.tenant,
        Kind::Sms(task) => &task.operation.as_ref()?.tenant,
        Kind::Webhook(task) => &task.webhook.as_ref()?.tenant,

        // The search for due work covers all tenants, and must not wait for the default tenant.
        Kind::Recording(task) => match task.operation {
            Some(recording_task::Operation::ListDue(_)) => return None,
            _ => &task.tenant,
        },
        Kind::Conversations(task) => match task.operation {
            Some(conversation_task::Operation::CleanUp(_)) => return None,
            _ => &task.tenant,
        },
        Kind::Transcription(task) => match task.operation {
            Some(
                transcription_task::Operation::ListDue(_)
                | transcription_task::Operation::ListLiveJobs(_),
            ) => return None,
            _ => &task.tenant,
        },

        // These name no tenant, but the node may charge them to one.
        Kind::Recognize(_)
        | Kind::SynthesizeSpeech(_)
        | Kind::DecodeAudio(_)
        | Kind::VoicemailEmail(_) => return None,

        Kind::GetObject(_)
        | Kind::PutObject(_)
        | Kind::ListObjects(_)
        | Kind::DeleteObject(_)
        | Kind::StoreHistory(_)
        | Kind::ExpireHistory(_)
        | Kind::RepairDeadlines(_)
        | Kind::EraseHistory(_)
        | Kind::Database(_)
        | Kind::Doctor(_) => return None,
    })
}

//! Writes refused requests for call recordings and their transcripts to the audit log.
//!
//! The record is written in the background. The refusal therefore has the same text and takes the
//! same time whether or not the recording exists, and whether or not the audit log can be written.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use api_types::TenantName;
use auth::AuthenticatedUser;
use axum::body::to_bytes;
use futures::future::BoxFuture;
use mtls::{DenialAuditor, GrpcCaller};
use node::{rbac, shard_router::ShardRouter};
use prost::Message as _;
use proto::v1::{AuditLine, GetRecordingAudioRequest};
use tokio::time::{Instant, timeout};
use tonic::{
    Request,
    body::Body,
    codegen::http::{self, HeaderMap},
};

use crate::{
    audit_layer::unary_message,
    audit_records::{client_address, sanitise, write_record_later},
    tenant_scope::TENANT_HEADER,
};

/// The period within which a repeated refusal gets no further record.
const WINDOW: Duration = Duration::from_secs(300);
/// The most refusals of one user that get a record within a window. Without this limit, any user
/// could push the other records out of the audit log.
const REFUSALS_PER_USER_MAX: usize = 50;
/// The most bytes that are read from a denied request, and the longest wait for them.
const REQUEST_BYTES_MAX: usize = 1_024;
const REQUEST_TIMEOUT: Duration = Duration::from_secs(1);

/// What a client tried to do.
#[derive(Clone, Copy)]
pub enum Attempt {
    /// Search the recordings.
    SearchRecordings,
    /// Read the details of the recording with this ID.
    Show(u64),
    /// Play the recording.
    Play(u64),
    /// Download the recording.
    Download(u64),
    /// Search the transcripts.
    SearchTranscripts,
    /// Read the recording's transcript.
    ReadTranscript(u64),
}

/// Why an attempt was refused. Only the audit log tells the last two apart.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Cause {
    /// The client's role does not allow it.
    Role,
    /// The role would do, but the scopes of the API token or the limits of a link do not.
    Credential,
    /// The call is outside the user's teams.
    OtherTeam,
    /// The recording does not exist.
    NoSuchRecording,
}

/// Writes the audit records of refusals. Clones share their limits.
#[derive(Clone)]
pub struct RefusalAudit {
    shards: ShardRouter,
    recent: Arc<Mutex<RecentRefusals>>,
}

/// The subjects of each user's refusals in the current window.
struct RecentRefusals {
    since: Instant,
    by_user: BTreeMap<String, BTreeSet<String>>,
}

/// Whether a refusal gets a record.
#[derive(Debug, PartialEq, Eq)]
enum Admission {
    Record,
    /// The record also says that the user's further refusals are left out.
    LastRecord,
    Skip,
}

impl RefusalAudit {
    /// Creates an auditor that writes through the directory's leader.
    pub fn new(shards: ShardRouter) -> Self {
        let recent = RecentRefusals { since: Instant::now(), by_user: BTreeMap::new() };
        Self { shards, recent: Arc::new(Mutex::new(recent)) }
    }

    /// Records a request that its handler has refused.
    pub fn record<T>(&self, request: &Request<T>, attempt: Attempt, cause: Cause) {
        self.write(request.extensions().get(), request.metadata().as_ref(), attempt, cause);
    }

    fn write(
        &self,
        caller: Option<&GrpcCaller>,
        headers: &HeaderMap,
        attempt: Attempt,
        cause: Cause,
    ) {
        let identity = caller.and_then(|caller| caller.identity.as_ref());
        let who = identity.map_or_else(|| "somebody".to_owned(), |it| it.name.clone());
        let tenant = headers.get(TENANT_HEADER).and_then(|name| name.to_str().ok());
        let tenant = TenantName::new(tenant.unwrap_or_default());
        let subject = attempt.subject(tenant);
        let mut outcome = format!("refused: {}", cause.text());

        let mut recent = self.recent.lock().unwrap_or_else(PoisonError::into_inner);
        match recent.admit(&who, &subject, Instant::now()) {
            Admission::Record => {}
            Admission::LastRecord => {
                outcome += "; this user's further refusals are left out for up to five minutes";
            }
            Admission::Skip => return,
        }
        drop(recent);

        let record = AuditLine {
            who,
            role: identity.map_or_else(|| "none".to_owned(), |it| it.role.to_string()),
            method: attempt.method().to_owned(),
            subject,
            outcome,
            from: client_address(caller, headers),
            ..AuditLine::default()
        };
        write_record_later(&self.shards, record, "the refusal was not recorded");
    }
}

impl DenialAuditor for RefusalAudit {
    fn audit(&self, request: http::Request<Body>) -> BoxFuture<'static, ()> {
        let (audit, (head, body)) = (self.clone(), request.into_parts());
        Box::pin(async move {
            let attempt = match head.uri.path().trim_start_matches("/cordboard.v1.") {
                "Recordings/ListRecordings" => Attempt::SearchRecordings,
                "Recordings/GetRecording" => Attempt::Show(read_request(body).await.id),
                "Recordings/GetRecordingAudio" => Attempt::of_audio(&read_request(body).await),
                "Transcripts/SearchTranscripts" => Attempt::SearchTranscripts,
                "Transcripts/GetRecordingTranscript" => {
                    Attempt::ReadTranscript(read_request(body).await.id)
                }
                _ => return,
            };
            let user = head.extensions.get::<Arc<AuthenticatedUser>>();
            let has_role = user.is_some_and(|user| {
                rbac::allowed_roles(head.uri.path()).is_some_and(|roles| roles.contains(user.role))
            });
            let cause = if has_role { Cause::Credential } else { Cause::Role };
            audit.write(head.extensions.get(), &head.headers, attempt, cause);
        })
    }
}

impl fmt::Debug for RefusalAudit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RefusalAudit").finish_non_exhaustive()
    }
}

impl Attempt {
    /// Tells playback from a download.
    pub const fn of_audio(request: &GetRecordingAudioRequest) -> Self {
        if request.starts_download { Self::Download(request.id) } else { Self::Play(request.id) }
    }

    const fn method(self) -> &'static str {
        match self {
            Self::SearchRecordings => "Recordings.ListRecordings",
            Self::Show(_) => "Recordings.GetRecording",
            Self::Play(_) | Self::Download(_) => "Recordings.GetRecordingAudio",
            Self::SearchTranscripts => "Transcripts.SearchTranscripts",
            Self::ReadTranscript(_) => "Transcripts.GetRecordingTranscript",
        }
    }

    fn subject(self, tenant: TenantName<&str>) -> String {
        let tenant = sanitise(tenant.display_name());
        let (id, action) = match self {
            Self::SearchRecordings => {
                return format!("tenant {tenant}: search or export recordings");
            }
            Self::SearchTranscripts => return format!("tenant {tenant}: search"),
            Self::Show(id) => (id, "show"),
            Self::Play(id) => (id, "play"),
            Self::Download(id) => (id, "download"),
            Self::ReadTranscript(id) => (id, "read"),
        };
        format!("tenant {tenant}, recording {id:016x}: {action}")
    }
}

impl Cause {
    const fn text(self) -> &'static str {
        match self {
            Self::Role => "the role does not allow it",
            Self::Credential => "the scopes of the token or link do not allow it",
            Self::OtherTeam => "the call is outside the user's teams",
            Self::NoSuchRecording => "the tenant has no such recording",
        }
    }
}

impl RecentRefusals {
    fn admit(&mut self, user: &str, subject: &str, now: Instant) -> Admission {
        if now >= self.since + WINDOW {
            self.since = now;
            self.by_user.clear();
        }
        let subjects = self.by_user.entry(user.to_owned()).or_default();
        if subjects.len() >= REFUSALS_PER_USER_MAX || !subjects.insert(subject.to_owned()) {
            return Admission::Skip;
        }
        if subjects.len() == REFUSALS_PER_USER_MAX {
            Admission::LastRecord
        } else {
            Admission::Record
        }
    }
}

/// Reads a request for one recording, all of which have its ID as their first field. A request that
/// cannot be read has the ID 0.
async fn read_request(body: Body) -> GetRecordingAudioRequest {
    let frame = timeout(REQUEST_TIMEOUT, to_bytes(axum::body::Body::new(body), REQUEST_BYTES_MAX));
    let Ok(Ok(frame)) = frame.await else { return GetRecordingAudioRequest::default() };
    let message = unary_message(&frame).unwrap_or_default();
    GetRecordingAudioRequest::decode(message).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn repeats_and_floods_are_left_out_until_the_window_ends() {
        let start = Instant::now();
        let mut recent = RecentRefusals { since: start, by_user: BTreeMap::new() };
        for subject in 1..REFUSALS_PER_USER_MAX {
            assert_eq!(recent.admit("kim", &subject.to_string(), start), Admission::Record);
            assert_eq!(recent.admit("kim", &subject.to_string(), start), Admission::Skip);
        }
        assert_eq!(recent.admit("kim", "last", start), Admission::LastRecord);
        assert_eq!(recent.admit("kim", "more", start), Admission::Skip);
        assert_eq!(recent.admit("lee", "more", start), Admission::Record);
        assert_eq!(recent.admit("kim", "1", start + WINDOW), Admission::Record);
    }
}

//! Creates recording links, and limits their holders to the linked recording (ADR 0131).

use std::sync::Arc;

use auth::{AuthenticatedUser, RecordingLinkClaims};
use cluster_version::Feature;
use node::{directory::Directory, monotonic_clock::now_ms};
use node_api::{
    feature_gates::{VersionedFeature, require_cluster_feature},
    grpc_errors::not_loaded_status,
    refusal_audit::Attempt,
    request_times::RequestTimes,
};
use proto::v1::{CallRecording, CreateRecordingLinkRequest, RecordingAudioFormat, RecordingLink};
use tonic::{Code, Request, Response, Status};

use super::RecordingsService;
use crate::retention_service::with_outcome;

const DAY_MS: u64 = 86_400_000;
const LIFETIME_DAYS_DEFAULT: u64 = 7;
const LIFETIME_DAYS_MAX: u64 = 90;
/// The extra lifetime that a client may ask for, because its clock may be ahead. The link does not
/// get it.
const LIFETIME_TOLERANCE_MS: u64 = 300_000;

impl RecordingsService {
    pub(super) async fn create_link(
        &self,
        request: Request<CreateRecordingLinkRequest>,
    ) -> Result<Response<RecordingLink>, Status> {
        let creator = request.extensions().get::<Arc<AuthenticatedUser>>();
        let creator = creator.filter(|user| user.is_api_token()).ok_or_else(|| {
            Status::failed_precondition(
                "only an API token can create a recording link, so that revoking the token ends \
                 its links; create a token with the scope recordings:read",
            )
        })?;
        let shards = &self.tasks.shards;
        let feature = VersionedFeature("a recording link", Feature::TokenScopes);
        require_cluster_feature(shards, feature).await?;

        let (wanted, tenant) = (request.get_ref(), creator.tenant.clone());
        let times = RequestTimes::new(shards, tenant.as_ref());
        let wanted_ms =
            times.future("expires_at", &wanted.expires_at, wanted.expires_at_ms).await?;
        let expires_at_ms = expiry_ms(wanted_ms, creator.session.until_ms, now_ms())?;

        let (access, id) = (self.access(&request).await?, wanted.id);
        let recording = self.get_or_refuse(&request, &access, id, Attempt::Show(id)).await?;
        let claims = RecordingLinkClaims::new(id, recording.call_id, expires_at_ms)?;
        let link = self.authenticator.sign_recording_link(creator, &claims)?;

        let read = move |directory: &Directory| {
            directory.document_store().public_url_of(tenant.wire_name())
        };
        let base = shards.queries().read_local_directory(read).await;
        let base = base.ok_or_else(not_loaded_status)?.unwrap_or_default();
        let format = if wanted.format() == RecordingAudioFormat::Wav { "wav" } else { "ogg" };
        let url = format!(
            "{}/api/v1/recordings/{id:016x}/audio?format={format}&link={link}",
            base.trim_end_matches('/')
        );

        let link_id = format!("{:016x}", claims.id);
        let hours = expires_at_ms.saturating_sub(now_ms()).div_ceil(3_600_000);
        let outcome = format!("link {link_id}, valid for up to {hours} h");
        Ok(with_outcome(RecordingLink { url, link_id, expires_at_ms }, &outcome))
    }
}

/// Returns the link with which a request was made, if any.
pub(super) fn link_of<T>(request: &Request<T>) -> Option<RecordingLinkClaims> {
    request.extensions().get::<Arc<AuthenticatedUser>>()?.recording_link
}

/// Returns the recording that was found for a link, if it is the one for which the link was made.
pub(super) fn linked_recording(
    link: &RecordingLinkClaims,
    found: Result<CallRecording, Status>,
) -> Result<CallRecording, Status> {
    match found {
        Ok(recording) if recording.call_id == link.call => Ok(recording),
        Err(status) if status.code() != Code::NotFound => Err(status),
        _ => Err(Status::not_found("the recording of this link no longer exists")),
    }
}

/// Returns when a link expires. 0 stands for the default, and for a token that never expires.
fn expiry_ms(wanted_ms: u64, token_expiry_ms: u64, now_ms: u64) -> Result<u64, Status> {
    let latest_ms = now_ms + LIFETIME_DAYS_MAX * DAY_MS;
    let expiry_ms = match wanted_ms {
        0 => now_ms + LIFETIME_DAYS_DEFAULT * DAY_MS,
        _ if wanted_ms > now_ms && wanted_ms <= latest_ms + LIFETIME_TOLERANCE_MS => {
            wanted_ms.min(latest_ms)
        }
        _ => {
            return Err(Status::invalid_argument(format!(
                "expires_at: a link must expire within the next {LIFETIME_DAYS_MAX} days; use a \
                 time such as +30d"
            )));
        }
    };
    Ok(if token_expiry_ms == 0 { expiry_ms } else { expiry_ms.min(token_expiry_ms) })
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: u64 = 1_766_620_800_000;

    #[test]
    fn lifetime_is_limited_by_the_maximum_and_by_the_token() {
        let expiry = |wanted_ms, token_ms| expiry_ms(wanted_ms, token_ms, NOW).ok();
        assert_eq!(expiry(0, 0), Some(NOW + 7 * DAY_MS));
        assert_eq!(expiry(0, NOW + 5), Some(NOW + 5));
        assert_eq!(expiry(NOW + 90 * DAY_MS + 1, 0), Some(NOW + 90 * DAY_MS));
        assert_eq!([NOW, NOW + 91 * DAY_MS, u64::MAX].map(|ms| expiry(ms, 0)), [None; 3]);
    }

    #[test]
    fn link_never_resolves_to_the_recording_of_another_call() {
        let link = RecordingLinkClaims { id: 1, recording: 2, call: 3, expires_at_ms: NOW };
        let resolve = |call_id| {
            let recording = CallRecording { id: 2, call_id, ..CallRecording::default() };
            linked_recording(&link, Ok(recording)).err().map(|status| status.code())
        };
        assert_eq!([resolve(3), resolve(4)], [None, Some(Code::NotFound)]);
    }
}

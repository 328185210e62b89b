//! Writes each playback and download of a recording to the audit log, before any audio is read.
//!
//! A player requests a file in many ranges. One record therefore covers the same client's further
//! requests for the same recording for a few minutes.

use std::{
    collections::{BTreeSet, VecDeque},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use mtls::GrpcCaller;
use proto::v1::{AuditLine, GetRecordingAudioRequest};
use tokio::time::Instant;
use tonic::{Request, Status};

use crate::{
    services::audit_layer::{client_address, write_record},
    shard_router::ShardRouter,
};

/// How long one record covers a client's further requests.
const PLAYBACK_WINDOW: Duration = Duration::from_secs(300);
/// Maximum number of remembered playbacks. A forgotten one is merely audited again.
const PLAYBACKS_MAX: usize = 10_000;

pub(super) struct PlaybackAudit {
    shards: ShardRouter,
    recent: Mutex<RecentPlaybacks>,
}

/// A client's access to one recording.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Playback {
    recording: u64,
    /// The ID of the recording link, if the client uses one.
    link: Option<u64>,
    tenant: String,
    user: String,
    role: String,
    address: String,
}

/// The playbacks that this node has audited within the window.
#[derive(Default)]
struct RecentPlaybacks {
    all: BTreeSet<Arc<Playback>>,
    oldest_first: VecDeque<(Instant, Arc<Playback>)>,
}

impl PlaybackAudit {
    pub(super) fn new(shards: ShardRouter) -> Self {
        Self { shards, recent: Mutex::default() }
    }

    /// Returns once the audit log has a record that covers the request.
    pub(super) async fn record(
        &self,
        request: &Request<GetRecordingAudioRequest>,
        tenant: &str,
    ) -> Result<(), Status> {
        let &GetRecordingAudioRequest { id, starts_download, .. } = request.get_ref();
        let caller = request.extensions().get::<GrpcCaller>();
        let identity = caller.and_then(|caller| caller.identity.as_ref());
        let playback = Playback {
            recording: id,
            link: super::links::link_of(request).map(|link| link.id),
            tenant: tenant.to_owned(),
            user: identity.map_or_else(|| "somebody".to_owned(), |it| it.name.clone()),
            role: identity.map_or_else(|| "none".to_owned(), |it| it.role.to_string()),
            address: client_address(caller, request.metadata().as_ref()),
        };
        if !starts_download && self.recent().contains(&playback, Instant::now()) {
            return Ok(());
        }
        let action = if starts_download { "download" } else { "play" };
        let link = playback.link.map(|id| format!(" with link {id:016x}")).unwrap_or_default();
        let record = AuditLine {
            who: playback.user.clone(),
            role: playback.role.clone(),
            method: "Recordings.GetRecordingAudio".to_owned(),
            subject: format!("tenant {tenant}, recording {id:016x}: {action}{link}"),
            outcome: "done".to_owned(),
            from: playback.address.clone(),
            ..AuditLine::default()
        };
        Box::pin(write_record(&self.shards, record, 0, "no audio was sent")).await?;
        self.recent().insert(playback, Instant::now());
        Ok(())
    }

    fn recent(&self) -> MutexGuard<'_, RecentPlaybacks> {
        self.recent.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl RecentPlaybacks {
    fn contains(&mut self, playback: &Playback, now: Instant) -> bool {
        self.forget_old(now);
        self.all.contains(playback)
    }

    fn insert(&mut self, playback: Playback, now: Instant) {
        let playback = Arc::new(playback);
        if self.all.insert(Arc::clone(&playback)) {
            self.oldest_first.push_back((now, playback));
        }
        self.forget_old(now);
    }

    fn forget_old(&mut self, now: Instant) {
        while let Some((at, oldest)) = self.oldest_first.front()
            && (now >= *at + PLAYBACK_WINDOW || self.all.len() > PLAYBACKS_MAX)
        {
            self.all.remove(oldest);
            self.oldest_first.pop_front();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn playback(recording: u64, user: &str) -> Playback {
        let [tenant, user, role, address] = ["main", user, "admin", "::1"].map(str::to_owned);
        Playback { recording, link: None, tenant, user, role, address }
    }

    #[test]
    fn one_record_covers_one_user_and_recording_for_a_limited_time() {
        let (mut recent, start) = (RecentPlaybacks::default(), Instant::now());
        recent.insert(playback(1, "kim"), start);
        assert!(recent.contains(&playback(1, "kim"), start + PLAYBACK_WINDOW / 2));
        assert!(!recent.contains(&playback(2, "kim"), start));
        assert!(!recent.contains(&playback(1, "lee"), start));
        assert!(!recent.contains(&playback(1, "kim"), start + PLAYBACK_WINDOW));

        (0..=PLAYBACKS_MAX as u64).for_each(|id| recent.insert(playback(id, "kim"), start));
        assert_eq!((recent.all.len(), recent.oldest_first.len()), (PLAYBACKS_MAX, PLAYBACKS_MAX));
        assert!(!recent.contains(&playback(0, "kim"), start));
    }
}

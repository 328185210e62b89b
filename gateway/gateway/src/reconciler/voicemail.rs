//! Starts and stops voicemail recordings as the cluster instructs, and fetches voicemails for
//! playback.

use std::borrow::Cow;

use media::MediaLegId;
use proto::v1::{self, command::Kind};
use tokio::sync::mpsc;

use super::{LegReconciler, call_leg::LegAnnouncement};
use crate::{
    shard_messages::CommandUrgency,
    voicemail::{AUDIO_QUEUE_MAX, VoicemailRecordingRequest},
};

/// A voicemail recording in progress: the number that the cluster gave it, and the channel that
/// carries its audio to the recorder.
pub(super) struct ActiveVoicemailRecording {
    number: u32,
    sender: media::RecordedAudioSender,
}

/// The voicemail downloads of one leg. Each is attempted once per announcement, so a failure
/// neither loops nor affects a later playback.
#[derive(Default)]
pub(super) struct VoicemailDownloads {
    /// The number of the announcement that `attempted` belongs to.
    announcement: u32,
    /// The IDs of the audio files whose download has been started.
    attempted: Vec<String>,
    in_progress: usize,
}

impl VoicemailDownloads {
    /// Returns true, and counts the download as started, unless it has been attempted already.
    fn start(&mut self, announcement: u32, audio_id: &str) -> bool {
        if std::mem::replace(&mut self.announcement, announcement) != announcement {
            self.attempted.clear();
        }
        let is_new = !self.attempted.iter().any(|attempted| attempted == audio_id);
        if is_new {
            self.attempted.push(audio_id.to_owned());
            self.in_progress += 1;
        }
        is_new
    }
}

impl LegReconciler {
    /// Starts, replaces or stops a leg's voicemail recording to match `wanted`. Repeating the same
    /// recording number has no effect.
    pub(super) fn apply_recording(&mut self, key: MediaLegId, wanted: Option<&v1::Recording>) {
        if self.recordings.get(&key).map(|recording| recording.number)
            == wanted.map(|wanted| wanted.number)
        {
            return;
        }
        let leg = self.legs.get(&key).map(|leg| (leg.tenant, leg.owner_epoch));
        let Some((wanted, (tenant, owner_epoch))) = wanted.zip(leg) else {
            self.recordings.remove(&key);
            return self.media.record(key, None);
        };
        let (sender, chunks) = mpsc::channel(AUDIO_QUEUE_MAX);
        self.recordings.insert(
            key,
            ActiveVoicemailRecording { number: wanted.number, sender: sender.clone() },
        );
        self.media.record(key, Some(sender));
        let (call, leg, number) = (key.call, key.leg, wanted.number);
        let end_template = v1::EndRecording {
            call,
            leg,
            tenure: owner_epoch,
            number,
            ..v1::EndRecording::default()
        };
        let (seconds_max, silence_seconds) = (wanted.seconds_max, wanted.silence_seconds);
        self.io.record_voicemail(VoicemailRecordingRequest {
            tenant,
            end_template,
            seconds_max,
            silence_seconds,
            chunks,
        });
    }

    /// Starts the timer that ends a voicemail recording after a period of silence. It is called
    /// when the greeting ends, so that the timer runs even if the phone sends no RTP.
    pub(super) fn start_silence_timer(&self, key: MediaLegId) {
        if let Some(recording) = self.recordings.get(&key) {
            // An empty audio chunk starts the silence timer. If the channel is full, audio is
            // already arriving and has started it.
            let _ = recording.sender.try_send(Vec::new());
        }
    }

    /// Reports the result of a voicemail recording to the cluster. The leg may already have ended.
    pub(crate) fn on_recording_ended(&mut self, tenant: u32, end: v1::EndRecording) {
        self.submit(tenant, Kind::EndRecording(end), CommandUrgency::Urgent, None);
    }

    /// Resumes a leg's announcement after a voicemail download has succeeded or failed.
    pub(crate) fn on_voicemail_fetched(&mut self, now_ms: u64, key: MediaLegId) {
        if let Some(downloads) = self.voicemail_downloads.get_mut(&key) {
            downloads.in_progress = downloads.in_progress.saturating_sub(1);
        }
        self.reconcile(now_ms, key);
        self.process_effects(now_ms);
    }

    /// Returns the parts of an announcement to play, or `None` while its audio is being
    /// downloaded. The error tone replaces a voicemail that is unavailable, so that the listener
    /// does not take it for an empty one.
    pub(super) fn playable_parts<'a>(
        &mut self,
        key: MediaLegId,
        announcement: &'a LegAnnouncement,
    ) -> Option<Cow<'a, [String]>> {
        if announcement.parts.iter().any(|part| self.config.prompts.is_loading(part)) {
            return None;
        }

        let mut parts = Cow::from(&announcement.parts[..]);
        let mut is_waiting = false;
        for (index, part) in announcement.parts.iter().enumerate() {
            let Some(audio_id) = self.config.prompts.missing_voicemail(part) else { continue };
            let downloads = self.voicemail_downloads.entry(key).or_default();
            if downloads.start(announcement.number, audio_id) {
                self.io.fetch_voicemail(key, audio_id.to_owned());
            }
            is_waiting = downloads.in_progress > 0;
            media::ERROR_TONE.clone_into(&mut parts.to_mut()[index]);
        }
        (!is_waiting).then_some(parts)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn download_is_attempted_once_per_announcement() {
        let mut downloads = VoicemailDownloads::default();
        let attempts = [(1, "a"), (1, "b"), (1, "a"), (2, "a")];
        let started = attempts.map(|(number, audio_id)| downloads.start(number, audio_id));
        assert_eq!((started, downloads.in_progress), ([true, true, false, true], 3));
    }
}

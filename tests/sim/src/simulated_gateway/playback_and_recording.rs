//! Simulates a gateway's prompt playback and voicemail recording. Prompts take virtual time, and
//! the end of each prompt or recording is reported once.

use std::collections::BTreeMap;

use proto::v1::{
    EndAnnouncement, EndRecording, HearAudio, PressDigits, RecordingEnd, RejectionCode,
    command::Kind, play_audio::Announcement,
};

use super::{CALLER, LegAudioSource, SimulatedGateway};
use crate::{
    shard_connection::CommandOriginTag,
    simulated_users::{CallLegKey, SimulatedUserEvent},
    simulation_scenario::{MILLI, Micros, SECOND},
};

/// Duration of every simulated prompt.
const PROMPT_US: Micros = 700 * MILLI;
/// Recordings are uploaded in chunks of this length, so a gateway crash loses the last partial
/// chunk.
const CHUNK_MS: u64 = 500;
/// How often to retry reporting a voicemail whose recording was interrupted by a gateway crash. The
/// report cannot succeed until the shard has detected the crash.
const RETRY_US: Micros = SECOND;

/// The playback and recording state of all legs.
#[derive(Debug, Default)]
pub(super) struct GatewayAudioState {
    /// The announcements that are playing, as a map from (end time, call leg) to (leg generation,
    /// announcement number). The generation distinguishes a call leg from a later one with the same
    /// key.
    playing: BTreeMap<(Micros, CallLegKey), (u32, u32)>,
    recordings: BTreeMap<CallLegKey, ActiveVoicemailRecording>,
    /// Partial voicemails that crashed gateways left behind and that must be reported to the shard.
    /// In a real cluster, a node reports them; in the simulation, this gateway does.
    lost_recordings: Vec<EndRecording>,
    retries: BTreeMap<Micros, usize>,
}

/// A voicemail recording in progress.
#[derive(Debug)]
struct ActiveVoicemailRecording {
    generation: u32,
    report: EndRecording,
    /// Time at which the voicemail recording began, or `None` while the greeting is still playing.
    since_us: Option<Micros>,
}

impl ActiveVoicemailRecording {
    fn finish(self, now_us: Micros, reason: RecordingEnd) -> EndRecording {
        let length_ms = self.since_us.map_or(0, |since_us| (now_us - since_us) / MILLI);
        let length_ms =
            if reason == RecordingEnd::Lost { length_ms - length_ms % CHUNK_MS } else { length_ms };
        let report = self.report;
        let sound = if length_ms == 0 {
            String::new()
        } else {
            format!("{:x}-{}", report.call, report.number)
        };
        EndRecording { sound, length_ms, why: reason.into(), ..report }
    }
}

impl GatewayAudioState {
    pub(super) fn next_us(&self) -> Option<Micros> {
        let playing = self.playing.keys().next().map(|(at_us, _)| *at_us);
        playing.into_iter().chain(self.retries.keys().next().copied()).min()
    }

    pub(super) fn is_idle(&self) -> bool {
        self.recordings.is_empty() && self.retries.is_empty()
    }
}

impl SimulatedGateway {
    /// Applies the shard's audio instruction to an answered call leg: it bridges the leg, plays a
    /// prompt or records a voicemail.
    pub(super) fn play(&mut self, key: CallLegKey, hear: &HearAudio) {
        if let Some(other) = hear.legs.first() {
            self.audio.playing.retain(|(_, playing), _| *playing != key);
            return self.bridge(key, other.leg);
        }
        self.set_audio_source(key, LegAudioSource::Prompt);
        let announcement = hear.announcement.as_ref();
        if !hear.prompt.is_empty()
            || announcement.is_some_and(|announcement| !announcement.parts.is_empty())
        {
            self.out.user_events.push(SimulatedUserEvent::Waiting(key.0));
        }
        self.record(key, hear);
        if let Some(announcement) = announcement {
            self.announce(key, announcement);
        }
    }

    /// Starts an announcement, replacing the current one. Nothing happens if the leg has already
    /// started the announcement with this sequence number.
    fn announce(&mut self, key: CallLegKey, announcement: &Announcement) {
        let now_us = self.now_us;
        let Some(leg) =
            self.legs.get_mut(&key).filter(|leg| leg.announcement_number != announcement.number)
        else {
            return;
        };
        leg.announcement_number = announcement.number;
        let generation = leg.generation;
        self.audio.playing.retain(|(_, playing), _| *playing != key);
        if announcement.parts.is_empty() {
            if announcement.tell {
                // An empty announcement acts as a barrier: its completion tells the shard that all
                // earlier DTMF digits have been delivered. Report it as finished immediately.
                self.audio.playing.insert((now_us, key), (generation, announcement.number));
            }
            return self.begin_recording(key);
        }
        self.out
            .user_events
            .push(SimulatedUserEvent::PromptStarted(key.0, announcement.parts.clone()));
        let until_us = now_us + PROMPT_US * announcement.parts.len() as Micros;
        self.audio.playing.insert(
            (until_us, key),
            (generation, if announcement.tell { announcement.number } else { 0 }),
        );
    }

    /// Reports announcements that have finished playing, and submits any due reports of partial
    /// voicemails from crashed gateways.
    pub(super) fn poll_audio(&mut self) {
        while let Some(first) =
            self.audio.playing.first_entry().filter(|first| first.key().0 <= self.now_us)
        {
            let ((_, key), (generation, number)) = first.remove_entry();
            let Some(leg) =
                self.legs.get(&key).filter(|leg| leg.generation == generation && !leg.has_ended)
            else {
                continue;
            };
            let end = EndAnnouncement {
                call: key.0,
                leg: key.1,
                tenure: leg.owner_epoch,
                number,
                ..Default::default()
            };
            if number > 0 {
                self.connection.submit(Kind::EndSpeech(end), CommandOriginTag::Nothing);
            }
            self.begin_recording(key);
        }
        while let Some(first) =
            self.audio.retries.first_entry().filter(|first| *first.key() <= self.now_us)
        {
            let index = first.remove();
            self.connection.submit(
                Kind::EndRecording(self.audio.lost_recordings[index].clone()),
                CommandOriginTag::LostRecording(index),
            );
        }
    }

    /// Reports a DTMF digit from the remote party.
    pub(crate) fn send_digit(&mut self, key: CallLegKey, digit: char) {
        let Some(leg) = self.legs.get(&key).filter(|leg| leg.answered && !leg.has_ended) else {
            return;
        };
        let press =
            PressDigits { call: key.0, leg: key.1, digits: digit.into(), tenure: leg.owner_epoch };
        self.connection.submit(Kind::PressDigits(press), CommandOriginTag::Nothing);
    }

    // The following methods simulate voicemail recording.

    /// Starts or stops voicemail recording as the shard's audio instruction requires. A different
    /// recording number starts a new recording.
    fn record(&mut self, key: CallLegKey, hear: &HearAudio) {
        let wanted = hear.record.as_ref().map_or(0, |record| record.number);
        let Some(leg) = self.legs.get_mut(&key).filter(|leg| leg.recording_number != wanted) else {
            return;
        };
        leg.recording_number = wanted;
        let (generation, tenure) = (leg.generation, leg.owner_epoch);
        self.end_recording(key, RecordingEnd::Ordered);
        if wanted > 0 {
            let report = EndRecording {
                call: key.0,
                leg: key.1,
                tenure,
                number: wanted,
                ..EndRecording::default()
            };
            self.audio
                .recordings
                .insert(key, ActiveVoicemailRecording { generation, report, since_us: None });
            // Start recording the voicemail immediately if the instruction's greeting is the
            // announcement that this leg has already started. A new greeting must be played first.
            if self
                .legs
                .get(&key)
                .zip(hear.announcement.as_ref())
                .is_some_and(|(leg, announcement)| leg.announcement_number == announcement.number)
            {
                self.begin_recording(key);
            }
        }
    }

    fn begin_recording(&mut self, key: CallLegKey) {
        let now_us = self.now_us;
        if let Some(recording) =
            self.audio.recordings.get_mut(&key).filter(|recording| recording.since_us.is_none())
        {
            recording.since_us = Some(now_us);
            self.out.user_events.push(SimulatedUserEvent::RecordingStarted(key.0));
        }
    }

    /// Ends the recording because the caller has stopped speaking. As in a real gateway, silence
    /// during the greeting does not count.
    pub(crate) fn detect_silence(&mut self, key: CallLegKey) {
        if self.audio.recordings.get(&key).is_some_and(|recording| recording.since_us.is_some()) {
            self.end_recording(key, RecordingEnd::Silence);
        }
    }

    fn end_recording(&mut self, key: CallLegKey, reason: RecordingEnd) {
        if let Some(recording) = self.audio.recordings.remove(&key) {
            self.connection.submit(
                Kind::EndRecording(recording.finish(self.now_us, reason)),
                CommandOriginTag::Nothing,
            );
        }
    }

    /// Ends the recordings of legs that have ended or moved to another gateway.
    pub(super) fn end_stale_recordings(&mut self) {
        let is_active = |key: &CallLegKey, recording: &ActiveVoicemailRecording| {
            self.legs
                .get(key)
                .is_some_and(|leg| leg.generation == recording.generation && !leg.has_ended)
        };
        let stale: Vec<_> = self
            .audio
            .recordings
            .iter()
            .filter(|(key, recording)| !is_active(key, recording))
            .map(|(key, _)| *key)
            .collect();
        stale.into_iter().for_each(|key| self.end_recording(key, RecordingEnd::Ordered));
    }

    /// Returns the length so far of the voicemail that is being recorded on this call, or `None` if
    /// there is none.
    pub(crate) fn recorded_us(&self, now_us: Micros, call: u64) -> Option<Micros> {
        Some(now_us - self.audio.recordings.get(&(call, CALLER))?.since_us?)
    }

    /// Ends all voicemail recordings when this gateway crashes, and returns reports for the audio
    /// that had already been uploaded to the nodes.
    pub(crate) fn abandon_recordings(&mut self, now_us: Micros) -> Vec<EndRecording> {
        let recordings = std::mem::take(&mut self.audio.recordings);
        recordings
            .into_values()
            .map(|recording| recording.finish(now_us, RecordingEnd::Lost))
            .collect()
    }

    /// Reports a crashed gateway's partial voicemail to the shard. In a real cluster, the node that
    /// received the audio does this.
    pub(crate) fn report_lost_recording(&mut self, now_us: Micros, end: EndRecording) {
        self.audio.lost_recordings.push(end);
        self.schedule_report(now_us, self.audio.lost_recordings.len() - 1);
    }

    pub(super) fn handle_recording_outcome(
        &mut self,
        now_us: Micros,
        index: usize,
        verdict: Result<(), RejectionCode>,
    ) {
        if verdict == Err(RejectionCode::WrongState) {
            self.schedule_report(now_us + RETRY_US, index);
        }
    }

    fn schedule_report(&mut self, mut at_us: Micros, index: usize) {
        while self.audio.retries.contains_key(&at_us) {
            at_us += 1;
        }
        self.audio.retries.insert(at_us, index);
    }
}

//! Starts and cancels speech recognition as the cluster instructs, and reports its progress to it.

use media::MediaLegId;
use proto::v1::{
    self, HearAudio, RecognitionResult, RecognizeSpeech, command::Kind, order::LegInstruction,
};
use tokio::sync::mpsc;
use tokio_util::sync::{CancellationToken, DropGuard};

use super::LegReconciler;
use crate::{
    shard_messages::CommandUrgency,
    speech_recognition::{RecognitionSession, TAPPED_PACKETS_MAX},
};

/// The speech recognition that is ordered for a leg.
pub(super) enum LegRecognition {
    /// The leg has not been answered yet.
    Pending(Box<RecognizeSpeech>),
    /// The session has been started, and may have finished. Dropping the guard cancels it.
    Started { number: u32, _guard: DropGuard },
}

impl LegRecognition {
    fn number(&self) -> u32 {
        match self {
            Self::Pending(order) => order.number,
            Self::Started { number, .. } => *number,
        }
    }
}

impl LegReconciler {
    /// Replaces or cancels a leg's speech recognition, as the cluster requests in `want`. An order
    /// with the same number has no effect, so the announcement can change while the caller speaks.
    pub(super) fn update_recognition(&mut self, key: MediaLegId, want: &LegInstruction) {
        let order = match want {
            LegInstruction::Hear(HearAudio { recognize, .. }) => recognize.as_ref(),
            _ => None,
        };
        let current = self.recognitions.get(&key).map(LegRecognition::number);
        if current == order.map(|order| order.number) {
            return;
        }
        self.stop_recognition(key);
        if let Some(order) = order {
            self.recognitions.insert(key, LegRecognition::Pending(order.clone()));
        }
    }

    /// Starts the speech recognition of an answered leg, at most once.
    pub(super) fn start_recognition(&mut self, key: MediaLegId, tenant: u32) {
        let Some(recognition) = self.recognitions.get_mut(&key) else { return };
        let LegRecognition::Pending(order) = recognition else { return };
        let (order, cancellation) = (std::mem::take(&mut **order), CancellationToken::new());
        let guard = cancellation.clone().drop_guard();
        *recognition = LegRecognition::Started { number: order.number, _guard: guard };
        let (tap, audio) = mpsc::channel(TAPPED_PACKETS_MAX);
        self.media.tap_speech(key, Some(tap));
        self.io.recognize_speech(RecognitionSession { key, tenant, order, audio, cancellation });
    }

    /// Cancels a leg's speech recognition.
    pub(super) fn stop_recognition(&mut self, key: MediaLegId) {
        if let Some(LegRecognition::Started { .. }) = self.recognitions.remove(&key) {
            self.media.tap_speech(key, None);
        }
    }

    /// Starts or stops the waiting tone, unless the order has changed.
    pub(crate) fn set_waiting_tone(&self, key: MediaLegId, number: u32, is_on: bool) {
        if self.recognitions.get(&key).map(LegRecognition::number) == Some(number) {
            self.media.set_waiting_tone(key, is_on);
        }
    }

    /// Reports the start of speech, or the result, to the cluster unless the order has changed.
    pub(crate) fn on_speech_reported(
        &mut self,
        key: MediaLegId,
        number: u32,
        result: Option<RecognitionResult>,
    ) {
        if self.recognitions.get(&key).map(LegRecognition::number) != Some(number) {
            return;
        }
        let Some(leg) = self.legs.get(&key).filter(|leg| leg.is_active()) else { return };
        let (tenant, owner_epoch) = (leg.tenant, leg.owner_epoch);
        let report = v1::ReportSpeech { call: key.call, leg: key.leg, owner_epoch, number, result };
        self.submit(tenant, Kind::ReportSpeech(report), CommandUrgency::Urgent, None);
    }
}

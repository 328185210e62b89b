//! Connects each leg's DTMF detector in the media plane to SIP INFO, to voice bots and to the
//! cluster.

use media::{InfoDigit, MediaLegId};
use proto::v1::{self, command::Kind};
use sip::{LegId, TimestampMs};

use super::{LegReconciler, call_leg::CallLeg};
use crate::shard_messages::CommandUrgency;

/// The time in milliseconds for which a leg's DTMF digits are collected before they are sent to the
/// cluster as one command. The first digit of a burst is sent immediately.
const DTMF_BATCH_MS: u64 = 40;
/// Maximum number of buffered DTMF digits per leg.
const DTMF_BATCH_DIGITS_MAX: usize = 32;

/// The buffered DTMF digits of one leg and their send deadline.
pub(super) struct DtmfBatch {
    key: MediaLegId,
    digits: String,
    pub(super) until_ms: u64,
}

impl LegReconciler {
    /// Gives an inbound leg the DTMF mode of the trunk that its INVITE came from.
    pub(super) fn apply_trunk_dtmf_mode(&mut self, id: LegId) {
        let leg = self.legs.get_mut(&MediaLegId { call: id.call, leg: id.leg });
        let Some(leg) = leg.filter(|leg| !leg.is_agent_phone) else { return };
        let source = self.inbound.as_ref().map(|inbound| inbound.flow.remote.ip());
        if let Some(trunk) = source.and_then(|source| self.view.trunk_of(source)) {
            leg.dtmf_mode = trunk.dtmf_mode;
        }
    }

    /// Passes a digit from a SIP INFO request to the leg's DTMF detector. A leg without an RTP port
    /// has no detector and needs none, because it can receive digits in no other way.
    pub(super) fn on_info_digit(&mut self, now_ms: u64, key: MediaLegId, info: InfoDigit) {
        if self.legs.get(&key).is_some_and(|leg| leg.port.is_some()) {
            self.media.receive_info_digit(key, info);
        } else {
            self.on_dtmf(now_ms, key, info.digit);
        }
    }

    /// Sends a bridged leg's key press to this leg's remote party by SIP INFO.
    pub(super) fn send_info_digit(
        &mut self,
        now_ms: u64,
        key: MediaLegId,
        digit: char,
        duration_ms: u16,
    ) {
        let Some(leg) = self.legs.get(&key).filter(|leg| leg.is_active()) else { return };
        let id = LegId { tenant: leg.tenant, call: key.call, leg: key.leg };
        self.endpoint.send_info_digit(TimestampMs(now_ms), id, digit, duration_ms);
        self.process_effects(now_ms);
    }

    /// Passes a key press to the leg's voice bot, or otherwise to the cluster. The last key of a
    /// recording star code is reported as that code.
    pub(super) fn on_dtmf(&mut self, now_ms: u64, key: MediaLegId, digit: char) {
        if !self.legs.get(&key).is_some_and(CallLeg::is_active)
            || self.send_dtmf_to_bot(key, digit)
            || self.collect_recording_code(now_ms, key, digit)
        {
            return;
        }
        if let Some(batch) = self.dtmf_batches.iter_mut().find(|batch| batch.key == key) {
            if batch.digits.len() < DTMF_BATCH_DIGITS_MAX {
                batch.digits.push(digit);
            }
            return;
        }
        self.begin_dtmf_batch(now_ms, key, digit.into());
    }

    /// Tells the cluster that a key is still held, so that the inter-digit timeout runs from its
    /// release. The report is a command without digits.
    pub(super) fn on_key_held(&mut self, now_ms: u64, key: MediaLegId) {
        self.recording_controls.on_key_held(now_ms, key);
        if !self.dtmf_batches.iter().any(|batch| batch.key == key) {
            self.begin_dtmf_batch(now_ms, key, String::new());
        }
    }

    /// Submits digits, and buffers the leg's next digits for the length of a batching window.
    fn begin_dtmf_batch(&mut self, now_ms: u64, key: MediaLegId, digits: String) {
        let until_ms = now_ms + DTMF_BATCH_MS;
        self.dtmf_batches.push(DtmfBatch { key, digits: String::new(), until_ms });
        self.submit_dtmf(key, digits);
    }

    /// Submits a leg's buffered DTMF digits at once, because the leg is ending.
    pub(super) fn flush_dtmf_batch(&mut self, key: MediaLegId) {
        if let Some(batch) =
            self.dtmf_batches.iter_mut().find(|batch| batch.key == key && !batch.digits.is_empty())
        {
            let digits = std::mem::take(&mut batch.digits);
            self.submit_dtmf(key, digits);
        }
    }

    /// Submits the DTMF digits whose batching window has ended.
    pub(super) fn flush_dtmf_batches(&mut self, now_ms: u64) {
        let batch = std::mem::take(&mut self.dtmf_batches).into_iter();
        let (due, rest): (Vec<_>, _) = batch.partition(|batch| batch.until_ms <= now_ms);
        self.dtmf_batches = rest;
        for DtmfBatch { key, digits, .. } in
            due.into_iter().filter(|batch| !batch.digits.is_empty())
        {
            self.begin_dtmf_batch(now_ms, key, digits);
        }
    }

    fn submit_dtmf(&mut self, key: MediaLegId, digits: String) {
        let Some(leg) = self.legs.get(&key).filter(|leg| leg.is_active()) else { return };
        let (tenant, owner_epoch) = (leg.tenant, leg.owner_epoch);
        // DTMF digits are dropped when the command queue to the cluster is full, so that they
        // cannot displace commands that established calls need.
        if self.io.has_capacity(tenant) {
            let command = Kind::PressDigits(v1::PressDigits {
                call: key.call,
                leg: key.leg,
                digits,
                tenure: owner_epoch,
            });
            self.submit(tenant, command, CommandUrgency::Urgent, None);
        }
    }
}

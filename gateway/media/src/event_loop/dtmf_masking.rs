//! Passes the packets of a leg whose DTMF is masked through its masker.

use super::MediaEventLoop;
use crate::dtmf::DtmfMasker;
use crate::media_leg::ReceivedPacket;
use crate::mixer::AudioOutputMode;
use crate::rtp::RtpHeader;

impl MediaEventLoop {
    /// Distributes a packet from the leg at table index `index`. While the leg's DTMF is masked,
    /// the packet is delayed and may be dropped.
    pub(super) fn mask_and_distribute(
        &mut self,
        now_ms: u64,
        index: u32,
        received: ReceivedPacket<'_>,
    ) {
        let Some(masker) = self.masker(index) else {
            return self.distribute(now_ms, index, received);
        };
        match received {
            ReceivedPacket::Audio { header, codec, payload } => {
                masker.push_audio(header, codec, payload);
            }
            ReceivedPacket::Dtmf { header, .. } => {
                masker.mask_key_press();
                masker.push_other(header);
                // Otherwise a key that is held until after the pause would be a new key press then.
                self.detect_dtmf(now_ms, index, received);
            }
            ReceivedPacket::ComfortNoise { header, .. } | ReceivedPacket::Empty { header } => {
                masker.push_other(header);
            }
            ReceivedPacket::WrongDirection
            | ReceivedPacket::Rtcp(_)
            | ReceivedPacket::Early
            | ReceivedPacket::UnknownSource
            | ReceivedPacket::Invalid => {}
        }

        while let Some(packet) = self.masker(index).and_then(DtmfMasker::pop) {
            let header = packet.header;
            match &packet.audio {
                Some((codec, payload)) => {
                    let audio = ReceivedPacket::Audio { header, codec: *codec, payload };
                    self.distribute(now_ms, index, audio);
                }
                None => self.skip_masked(now_ms, index, header),
            }
        }
    }

    fn masker(&mut self, index: u32) -> Option<&mut DtmfMasker> {
        self.leg_table.get_mut(index)?.leg.pause.masker()
    }

    /// Keeps the relayed sequence numbers contiguous, so that phones do not count a loss. The receiving
    /// stage must not take the packet for lost either, or it would try to recover its audio.
    fn skip_masked(&mut self, now_ms: u64, index: u32, header: RtpHeader) {
        if let Some(open_leg) = self.leg_table.get_mut(index) {
            open_leg.leg.skip_received(now_ms, header);
        }
        self.deliver_ordered_audio(now_ms, index);

        let mut number = 0;
        while let Some(subscriber) = self.leg_table.subscriber(index, number) {
            number += 1;
            if let Some(open_leg) = self.leg_table.get_mut(subscriber)
                && matches!(open_leg.leg.sources.mode, AudioOutputMode::Relay(_))
            {
                open_leg.leg.skip_relayed(header);
            }
        }
    }
}

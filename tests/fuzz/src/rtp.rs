//! RTP, RTCP and SRTP, through the media thread's event loop: latching, DTMF, relaying, transcoding,
//! mixing and recording. An input is a settings byte for each party and a sequence of datagrams, each
//! after a control byte.

use media::{
    Codec, DtmfMode, RtpEndpoint, SdesKeys,
    fuzzing::{FuzzedCall, Sender},
    rtp::RtpHeader,
};

use crate::{join, split};

const CODECS: [Codec; 5] = [Codec::Pcmu, Codec::Pcma, Codec::G722, Codec::Opus, Codec::G729];
const DTMF_PAYLOAD_TYPE: u8 = 101;

/// The bit of a control byte that sends the datagram from a stray source.
const FROM_STRAY: u8 = 0x80;
/// The bit that sends the datagram as it is, although the call uses SRTP.
const FORGED: u8 = 0x40;
/// The bits that give the number of packet intervals before the datagram.
const DELAY: u8 = 0x3F;

pub(crate) fn run_plain(input: &[u8]) -> bool {
    run(input, false)
}

pub(crate) fn run_encrypted(input: &[u8]) -> bool {
    run(input, true)
}

fn run(input: &[u8], is_encrypted: bool) -> bool {
    let [caller, agent, steps @ ..] = input else { return false };
    let mut call = FuzzedCall::new(party(*caller, is_encrypted), party(*agent, is_encrypted));
    for step in split(steps) {
        let [control, packet @ ..] = step else { continue };
        let sender = if control & FROM_STRAY == 0 { Sender::Caller } else { Sender::Stray };
        let encrypted = if control & FORGED == 0 { call.encrypt(packet) } else { None };
        call.advance((control & DELAY).into());
        call.receive(sender, encrypted.as_deref().unwrap_or(packet));
    }
    call.advance(3);
    call.close() > 0
}

/// Returns the SDP parameters that a settings byte stands for.
fn party(settings: u8, is_encrypted: bool) -> RtpEndpoint {
    let has_bit = |bit: u8| settings & (1 << bit) != 0;
    let codec = CODECS[usize::from(settings & 7) % CODECS.len()];
    let mki_bytes = if has_bit(7) { 4 } else { 0 };
    RtpEndpoint {
        ptime_ms: [20, 10, 30, 60][usize::from(settings >> 3 & 3)],
        dtmf_payload: Some(DTMF_PAYLOAD_TYPE),
        dtmf_clock_factor: if codec == Codec::Opus { 6 } else { 1 },
        dtmf_mode: if has_bit(5) { DtmfMode::Inband } else { DtmfMode::Auto },
        comfort_noise: has_bit(6),
        srtp: is_encrypted.then_some(SdesKeys { local: [1; 30], remote: [2; 30], mki_bytes }),
        ..RtpEndpoint::new(([127, 0, 0, 1], 0).into(), codec)
    }
}

/// Returns a call for each codec, with audio, a DTMF digit, comfort noise and a sender report.
pub(crate) fn seeds() -> Vec<Vec<u8>> {
    let seed = |(codec, settings): (Codec, u8)| {
        let audio = match codec {
            Codec::Opus | Codec::G729 => vec![0x48; 20],
            Codec::Pcmu | Codec::Pcma | Codec::G722 => vec![0x55; 160],
        };
        let packets = [
            (codec.payload_type(), audio.clone()),
            (codec.payload_type(), audio),
            (DTMF_PAYLOAD_TYPE, vec![5, 0x0A, 0, 160]),
            (DTMF_PAYLOAD_TYPE, vec![5, 0x8A, 3, 32]),
            (13, vec![70]),
        ];
        let step = |((payload_type, payload), sequence): ((u8, Vec<u8>), u16)| {
            let timestamp = u32::from(sequence.min(3)) * 160;
            let header = RtpHeader { marker: false, payload_type, sequence, timestamp, ssrc: 9 };
            [&[1][..], &header.to_bytes(), &payload].concat()
        };
        let mut steps: Vec<_> = packets.into_iter().zip(1..).map(step).collect();
        steps.push([&[1, 0x81, 200, 0, 12, 0, 0, 0, 9][..], &[1; 44]].concat());
        join(&[settings, settings / 2], &steps)
    };
    CODECS.into_iter().zip(0..).map(seed).collect()
}

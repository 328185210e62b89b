//! The audio of a demo phone: a non-blocking RTP stream that sends a soft tone or a caller's
//! speech, and detects an agent's tone.

use std::{
    io::ErrorKind,
    net::{Ipv4Addr, SocketAddr, UdpSocket},
};

use media::{Codec, g711, rtp};

use super::speaking_caller::SpeakingCaller;

/// Duration of one RTP packet in milliseconds.
pub(crate) const FRAME_MS: u64 = 20;
const FRAME_SAMPLES: u32 = 160;
/// Amplitude of the tone, out of 32,767.
const AMPLITUDE: f64 = 900.0;
/// Maximum number of incoming RTP packets that are read in each 20 ms frame interval.
const READS_MAX: usize = 16;
const PACKET_BYTES_MAX: usize = 1_500;

/// The tone that identifies a caller or an agent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PartyTone {
    Caller,
    Agent,
}

impl PartyTone {
    /// Returns the tone's frequency in Hz. It is a multiple of 50 Hz, so a 20 ms RTP frame holds a
    /// whole number of cycles and every frame is identical.
    const fn hz(self) -> f64 {
        match self {
            Self::Caller => 250.0,
            Self::Agent => 350.0,
        }
    }

    fn frame(self, codec: Codec) -> [u8; FRAME_SAMPLES as usize] {
        std::array::from_fn(|n| {
            let angle = std::f64::consts::TAU * self.hz() * n as f64 / 8_000.0;
            g711::encode(codec, (AMPLITUDE * angle.sin()) as i16)
        })
    }
}

/// The RTP stream of one simulated leg.
#[derive(Debug)]
pub(crate) struct RtpToneStream {
    socket: UdpSocket,
    tone: PartyTone,
    /// The caller whose speech replaces the tone until an agent answers.
    pub(super) speaker: Option<SpeakingCaller>,
    remote: Option<(SocketAddr, Codec)>,
    header: rtp::RtpHeader,
}

impl RtpToneStream {
    /// Opens a stream on an ephemeral port.
    pub(crate) fn open(tone: PartyTone) -> std::io::Result<Self> {
        let socket = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0))?;
        socket.set_nonblocking(true)?;
        let header = rtp::RtpHeader {
            marker: true,
            payload_type: 0,
            sequence: fastrand::u16(..),
            timestamp: fastrand::u32(..),
            ssrc: fastrand::u32(..),
        };
        Ok(Self { socket, tone, speaker: None, remote: None, header })
    }

    pub(crate) fn port(&self) -> std::io::Result<u16> {
        Ok(self.socket.local_addr()?.port())
    }

    /// Sets the destination and codec. `None` stops sending.
    pub(crate) fn connect(&mut self, remote: Option<(SocketAddr, Codec)>) {
        self.remote = remote;
    }

    /// Sends one frame and reads the pending packets. Returns true if an agent's tone was received.
    pub(crate) fn tick(&mut self) -> bool {
        if let Some((address, codec)) = self.remote {
            self.header.payload_type = codec.payload_type();
            let mut packet = self.header.to_bytes().to_vec();
            let frame: [u8; FRAME_SAMPLES as usize] = match &mut self.speaker {
                Some(speaker) => speaker.next_frame().map(|sample| g711::encode(codec, sample)),
                None => self.tone.frame(codec),
            };
            packet.extend_from_slice(&frame);
            // Ignore send errors. To the receiver, an unsent RTP packet is just ordinary packet
            // loss.
            let _ = self.socket.send_to(&packet, address);
            self.header.marker = false;
            self.header.sequence = self.header.sequence.wrapping_add(1);
        }
        self.header.timestamp = self.header.timestamp.wrapping_add(FRAME_SAMPLES);
        self.receive()
    }

    /// Reads the pending packets. Returns true if one of them has an agent's tone.
    fn receive(&mut self) -> bool {
        let mut detected = false;
        let mut packet = [0; PACKET_BYTES_MAX];
        for _ in 0..READS_MAX {
            match self.socket.recv(&mut packet) {
                Ok(length) => {
                    let Some(rtp) = packet.get(..length).and_then(rtp::parse) else { continue };
                    let Some(codec) = Codec::from_payload_type(rtp.header.payload_type) else {
                        continue;
                    };
                    if rtp.payload == PartyTone::Agent.frame(codec) {
                        detected = true;
                        self.speaker = None;
                    } else if let Some(speaker) = &mut self.speaker {
                        speaker.hear(rtp.payload.iter().map(|octet| g711::decode(codec, *octet)));
                    }
                }
                Err(error) if error.kind() == ErrorKind::WouldBlock => break,
                // Ignore receive errors and keep reading. On a UDP socket, they report an ICMP
                // error caused by a packet that was sent earlier.
                Err(_) => {}
            }
        }
        detected
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_agent_tone_is_detected() {
        let mut receiver = RtpToneStream::open(PartyTone::Caller).expect("the RTP socket opens");
        let destination = SocketAddr::from((
            Ipv4Addr::LOCALHOST,
            receiver.port().expect("the RTP socket has a port"),
        ));
        for (tone, detected) in [(PartyTone::Caller, false), (PartyTone::Agent, true)] {
            for codec in [Codec::Pcmu, Codec::Pcma] {
                let mut sender = RtpToneStream::open(tone).expect("the RTP socket opens");
                sender.connect(Some((destination, codec)));
                sender.tick();
                assert_eq!(receiver.tick(), detected, "{tone:?} {codec:?}");
            }
        }
        receiver.socket.send_to(b"no RTP", destination).expect("the send succeeds");
        assert!(!receiver.tick());
    }
}

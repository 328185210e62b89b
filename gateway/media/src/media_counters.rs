//! The Prometheus counters of the media threads. Each thread writes its own counters without
//! locking.

use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering::Relaxed};

macro_rules! counts {
    ($($(#[$doc:meta])* $variant:ident = $name:literal,)+) => {
        /// A counter of media plane events since startup.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum MediaCounter {
            $($(#[$doc])* $variant,)+
        }

        impl MediaCounter {
            /// All media plane counters, in declaration order.
            pub const ALL: &'static [MediaCounter] = &[$(MediaCounter::$variant,)+];

            /// Returns the snake-case suffix of the counter's metric name.
            pub const fn name(self) -> &'static str {
                match self {
                    $(MediaCounter::$variant => $name,)+
                }
            }
        }
    };
}

counts! {
    /// Valid RTP packets from remote parties.
    PacketsReceived = "packets_received",
    /// RTP packets handed to the kernel.
    PacketsSent = "packets_sent",
    /// RTP keep-alive packets, which keep the NAT binding open while a leg has no audio to send.
    KeepAlivesSent = "signs_of_life",
    /// Valid RTP packets from a source other than the remote party.
    UnknownSources = "strangers",
    /// Datagrams that are neither RTP nor RTCP, or whose payload type was not negotiated.
    InvalidPackets = "bad",
    /// Packets for an SRTP leg that were forged, replayed or unprotected.
    SrtpRefused = "srtp_refused",
    /// STUN connectivity checks and DTLS datagrams on browser legs that were dropped because they
    /// were unauthenticated or exceeded a rate or queue limit.
    ChecksRefused = "checks_refused",
    /// DTLS handshakes with browsers that succeeded.
    Handshakes = "handshakes",
    /// DTLS handshakes with browsers that failed.
    HandshakesFailed = "handshakes_failed",
    /// RTCP packets received from any source.
    Rtcp = "rtcp",
    /// RTCP packets sent.
    RtcpSent = "rtcp_sent",
    /// RTP packets that arrived before the remote party's SDP was applied to their leg.
    PacketsEarly = "early",
    /// Frames of music, announcements and mixes that were skipped because the media thread fell
    /// behind its schedule.
    FramesLate = "frames_late",
    /// Packets that arrived too late to be relayed or decoded.
    PacketsLate = "packets_late",
    /// Lost packets that the receiving stage has concealed or recovered.
    PacketsConcealed = "packets_concealed",
    /// DTMF and comfort noise packets that were not relayed because the receiving call leg does not
    /// support them, and key presses that did not fit in its queue.
    UnsupportedDropped = "swallowed",
    /// Audio that was dropped because its codec (G.729) can be relayed but not transcoded.
    NotTranscoded = "not_transcoded",
    /// Packets that the kernel refused to send.
    SendErrors = "send_errors",
    /// Socket reads that failed.
    ReceiveErrors = "receive_errors",
    /// RTP sockets that could not be registered with or deregistered from a media thread's poller.
    RegisterErrors = "register_errors",
    /// Events dropped because the event channel was full.
    EventsDropped = "events_dropped",
    /// Announcement parts that were skipped because their prompt does not exist or was not
    /// synthesized in time.
    PromptsMissing = "prompts_missing",
    /// RTP packets that reached a jitter buffer after it had run empty. A packet counts once for each
    /// call leg that hears it.
    MixLate = "mix_late",
    /// Packets that overflowed a jitter buffer, so that older audio was discarded.
    MixOverflows = "mix_cut",
    /// Media commands that were ignored because their call leg was not open, or truncated because
    /// they listed too many legs to mix.
    CommandsIgnored = "commands_ignored",
}

/// The counters of one media thread, which is their only writer.
#[derive(Debug, Default)]
pub(crate) struct MediaThreadCounters {
    events: [AtomicU64; MediaCounter::ALL.len()],
    /// The current number of transcoded legs.
    pub(crate) transcoded_legs: AtomicUsize,
}

impl MediaThreadCounters {
    pub(crate) fn add(&self, count: MediaCounter, amount: u64) {
        let counter = &self.events[count as usize];
        // There is only one writer, so no atomic read-modify-write is needed.
        counter.store(counter.load(Relaxed).wrapping_add(amount), Relaxed);
    }

    pub(crate) fn get(&self, count: MediaCounter) -> u64 {
        self.events[count as usize].load(Relaxed)
    }
}

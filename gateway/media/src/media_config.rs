//! The media plane's configuration, which is read once at startup.

use std::net::{IpAddr, Ipv4Addr};
use std::ops::RangeInclusive;
use std::path::PathBuf;

use crate::Dscp;

/// The startup settings of the media plane.
#[derive(Clone, Debug)]
pub struct MediaConfig {
    /// The local address all RTP sockets bind to.
    pub ip: IpAddr,
    /// The RTP port range. Each leg takes one port, even ports first (RFC 3550, 11). The default
    /// lies below Linux's ephemeral port range.
    pub ports: RangeInclusive<u16>,
    /// The number of media threads, over which calls are spread. One thread handles a few thousand
    /// legs.
    pub threads: usize,
    /// The calls that a thread gets before the next one is used. They must fit even if all are transcoded.
    pub packed_calls_max: usize,
    /// A thread that works for more than this percentage of the time is overloaded.
    pub load_percent_max: u8,
    /// A folder of `NAME.wav` files (8 kHz, mono, 16 bit) that can be played as `NAME`.
    pub prompts: Option<PathBuf>,
    /// The limit on the combined duration, in seconds, of all audio prompts that are added at run
    /// time with `MediaPlane::put_prompt`.
    pub prompts_seconds_max: u32,
    /// How long a remote party that should be sending RTP may send none before an `RtpTimeout`
    /// event is emitted, in milliseconds. 0 disables the timeout.
    pub rtp_timeout_ms: u32,
    /// The capacity of the channel that carries media events to the gateway. While it is full, new
    /// events are dropped and counted in a metric.
    pub events_max: usize,
    /// The SO_RCVBUF size of each socket. The kernel buffers at most about twice this amount per
    /// leg.
    pub receive_buffer_bytes: usize,
    /// The DSCP value of all packets.
    pub dscp: Dscp,
}

impl Default for MediaConfig {
    fn default() -> Self {
        MediaConfig {
            ip: IpAddr::V4(Ipv4Addr::LOCALHOST),
            ports: 16_384..=32_767,
            threads: 1,
            packed_calls_max: 64,
            load_percent_max: 80,
            prompts: None,
            prompts_seconds_max: crate::PROMPTS_SECONDS_MAX,
            rtp_timeout_ms: 0,
            events_max: 16_384,
            receive_buffer_bytes: 16 * 1024,
            dscp: Dscp::EF,
        }
    }
}

//! Benchmarks the CPU time that a media thread needs per call leg, in milliseconds per second of
//! conversation.
//!
//! Usage: `talk_cost [LEGS] [SECONDS] [SHAPE]`, where `SHAPE` names a `BenchmarkCallTopology`
//! variant. The shape `InbandDtmf` instead compares calls with and without in-band DTMF detection in
//! five alternating pairs of runs, and prints the median ratio.
//!
//! A load generator sends each leg an RTP packet every 20 ms and never reads the audio that comes
//! back. The result excludes the generator's thread but includes the kernel's cost of delivering
//! packets.

use std::net::{SocketAddr, UdpSocket};
use std::time::{Duration, Instant};

use media::rtcp::{COMPOUND_BYTES_MAX, RtcpCompoundPacket, RtcpReportBlock};
use media::rtp::RtpHeader;
use media::{
    AudioSources, Codec, MediaConfig, MediaCounter, MediaLegId, MediaPlane, RtpEndpoint, SdesKeys,
    g711,
};
use opus_rs::{Application, OpusEncoder};
use sipx_rtp::srtp::{Context, Profile};
use speech::{Language, builtin_voice, clip_catalogue};

/// The way in which the legs of a benchmark call are connected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum BenchmarkCallTopology {
    /// Two legs, both A-law.
    Bridged,
    /// Two A-law legs without telephone-event, whose audio is therefore searched for DTMF tones.
    BridgedInband,
    /// Two legs, A-law and mu-law.
    BridgedBetweenLaws,
    /// Two legs, both with SRTP.
    BridgedSrtp,
    /// Two legs, both with RTCP in each direction.
    BridgedReports,
    /// Two A-law legs with packet times of 20 ms and 30 ms, which requires repacketization.
    BridgedCut,
    /// Two legs, G.722 and A-law.
    BridgedG722,
    /// Two legs, Opus and A-law.
    BridgedOpus,
    /// A conference of three legs.
    Conference3,
    /// A conference of eight legs.
    Conference8,
}

const SHAPES: [BenchmarkCallTopology; 10] = [
    BenchmarkCallTopology::Bridged,
    BenchmarkCallTopology::BridgedInband,
    BenchmarkCallTopology::BridgedBetweenLaws,
    BenchmarkCallTopology::BridgedSrtp,
    BenchmarkCallTopology::BridgedReports,
    BenchmarkCallTopology::BridgedCut,
    BenchmarkCallTopology::BridgedG722,
    BenchmarkCallTopology::BridgedOpus,
    BenchmarkCallTopology::Conference3,
    BenchmarkCallTopology::Conference8,
];
/// The legs are divided into this many groups, which are sent their RTP packets at staggered times
/// to avoid bursts.
const SLOTS: usize = 20;
const KEYS: SdesKeys = SdesKeys { local: [1; 30], remote: [2; 30], mki_bytes: 0 };

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let mut arguments = std::env::args().skip(1);
    let legs: u32 = arguments.next().map_or(Ok(480), |text| text.parse())?;
    let seconds: u64 = arguments.next().map_or(Ok(10), |text| text.parse())?;
    let named = arguments.next();
    if named.as_deref() == Some("InbandDtmf") {
        return compare_inband_dtmf(legs, seconds);
    }
    for shape in SHAPES {
        if named.as_ref().is_none_or(|named| *named == format!("{shape:?}")) {
            measure(shape, legs, seconds)?;
        }
    }
    Ok(())
}

fn compare_inband_dtmf(legs: u32, seconds: u64) -> Result<(), Box<dyn std::error::Error>> {
    let mut ratios = [0.0; 5];
    for ratio in &mut ratios {
        let without = measure(BenchmarkCallTopology::Bridged, legs, seconds)?;
        *ratio = measure(BenchmarkCallTopology::BridgedInband, legs, seconds)? / without;
    }
    ratios.sort_by(f64::total_cmp);
    print_line(&format!(
        "CPU with in-band DTMF detection: {:.3} times, of {ratios:.3?}",
        ratios[2]
    ));
    Ok(())
}

/// Runs one benchmark and returns the CPU time of the media thread in milliseconds.
fn measure(
    shape: BenchmarkCallTopology,
    legs: u32,
    seconds: u64,
) -> Result<f64, Box<dyn std::error::Error>> {
    let per_call = match shape {
        BenchmarkCallTopology::Conference3 => 3,
        BenchmarkCallTopology::Conference8 => 8,
        _ => 2,
    };
    let (plane, _events) = MediaPlane::start(MediaConfig::default())?;
    let socket = UdpSocket::bind("127.0.0.1:0")?;
    let mut ports = Vec::new();
    for call in 0..legs / per_call {
        let keys: Vec<MediaLegId> =
            (1..=per_call).map(|leg| MediaLegId { call: u64::from(call), leg }).collect();
        for key in &keys {
            ports.push(plane.open(*key)?);
            plane.connect(*key, remote(shape, key.leg, socket.local_addr()?));
        }
        for key in &keys {
            plane.set_sources(
                *key,
                &AudioSources { legs: keys.as_slice().into(), ..AudioSources::default() },
            );
        }
    }
    let profile = Profile::AesCm128HmacSha1_80;
    let mut contexts =
        ports.iter().map(|_| Context::new(profile, &KEYS.remote[..16], &KEYS.remote[16..]));
    let mut contexts = contexts.by_ref().collect::<Result<Vec<_>, _>>()?;
    let (opus, speech) = (opus_packet()?, speech_packets());
    // Exclude the first second from the measurement. During it, the legs learn their RTP source
    // addresses and the buffers fill.
    let (mut cpu_ms, mut received, mut sent) = (0.0, 0, 0);
    let began = Instant::now();
    for frame in 0..(seconds + 1) * 50 {
        if frame == 50 {
            (cpu_ms, received, sent) = (
                thread_ms()?,
                plane.count(MediaCounter::PacketsReceived),
                plane.count(MediaCounter::PacketsSent),
            );
        }
        for slot in 0..SLOTS {
            for (n, (port, context)) in
                ports.iter().zip(&mut contexts).enumerate().skip(slot).step_by(SLOTS)
            {
                let codec = remote(shape, n as u32 % per_call + 1, socket.local_addr()?).codec;
                let header = RtpHeader {
                    marker: false,
                    payload_type: codec.payload_type(),
                    sequence: frame as u16,
                    timestamp: frame as u32 * 20 * codec.units_per_ms(),
                    ssrc: n as u32,
                };
                let mut packet = header.to_bytes().to_vec();
                let spoken = &speech[(frame as usize + n * 37) % speech.len()];
                packet.extend_from_slice(if codec == Codec::Opus { &opus } else { spoken });
                if shape == BenchmarkCallTopology::BridgedReports && frame % 250 == n as u64 % 250 {
                    socket.send_to(&report(n as u32), ("127.0.0.1", *port))?;
                }
                if shape == BenchmarkCallTopology::BridgedSrtp {
                    packet = context.protect(&packet)?;
                }
                // A full socket buffer loses the packet, as a real network would.
                let _ = socket.send_to(&packet, ("127.0.0.1", *port));
            }
            let next = began + Duration::from_millis(frame * 20 + slot as u64 + 1);
            std::thread::sleep(next.saturating_duration_since(Instant::now()));
        }
    }
    let used_ms = thread_ms()? - cpu_ms;
    let leg_seconds = ports.len() as f64 * seconds as f64;
    print_line(&format!(
        "{shape:?}: {:.3} CPU-ms per leg-second ({:.0} % of one core for {} legs); {:.1} packets in and {:.1} out per leg-second",
        used_ms / leg_seconds,
        used_ms / seconds as f64 / 10.0,
        ports.len(),
        (plane.count(MediaCounter::PacketsReceived) - received) as f64 / leg_seconds,
        (plane.count(MediaCounter::PacketsSent) - sent) as f64 / leg_seconds,
    ));
    Ok(used_ms)
}

/// Returns the RTP parameters of a leg's remote party.
fn remote(shape: BenchmarkCallTopology, leg: u32, address: SocketAddr) -> RtpEndpoint {
    let codec = match (shape, leg) {
        (BenchmarkCallTopology::BridgedBetweenLaws, 2) => Codec::Pcmu,
        (BenchmarkCallTopology::BridgedG722, 2) => Codec::G722,
        (BenchmarkCallTopology::BridgedOpus, 2) => Codec::Opus,
        _ => Codec::Pcma,
    };
    RtpEndpoint {
        dtmf_payload: (shape != BenchmarkCallTopology::BridgedInband).then_some(101),
        srtp: (shape == BenchmarkCallTopology::BridgedSrtp).then_some(KEYS),
        rtcp: (shape == BenchmarkCallTopology::BridgedReports).then_some(address),
        ptime_ms: if shape == BenchmarkCallTopology::BridgedCut && leg == 2 { 30 } else { 20 },
        ..RtpEndpoint::new(address, codec)
    }
}

/// Returns continuous A-law speech in packets of 20 ms. Silence would be cheaper to search for DTMF.
fn speech_packets() -> Vec<Vec<u8>> {
    let mut names = clip_catalogue::names(Language::ENGLISH);
    names.sort_unstable();
    let mut audio = Vec::new();
    for clip in names.iter().take(40).filter_map(|it| builtin_voice::find(Language::ENGLISH, it)) {
        audio.extend(clip.samples().iter().map(|sample| g711::encode(Codec::Pcma, *sample)));
    }
    audio.as_chunks::<160>().0.iter().map(Vec::from).collect()
}

/// Returns an Opus packet with 20 ms of a voiced sound.
fn opus_packet() -> Result<Vec<u8>, Box<dyn std::error::Error>> {
    let mut encoder = OpusEncoder::new(16_000, 1, Application::Voip)?;
    encoder.bitrate_bps = 24_000;
    let mut packet = vec![0; 400];
    let mut length = 0;
    for frame in 0..10 {
        let samples: Vec<i16> =
            (0..320).map(|n| ((frame * 320 + n) % 133 * 60 - 4_000) as i16).collect();
        length = encoder.encode_i16(&samples, 320, &mut packet)?;
    }
    packet.truncate(length);
    Ok(packet)
}

/// Returns the RTCP report that a remote party sends every five seconds.
fn report(ssrc: u32) -> Vec<u8> {
    let mut out = [0; COMPOUND_BYTES_MAX];
    let block = Some(RtcpReportBlock::default());
    let length = RtcpCompoundPacket { ssrc, sender: None, block, cname: [b'a'; 16], bye: false }
        .write(&mut out);
    out[..length].to_vec()
}

#[allow(clippy::print_stdout)]
fn print_line(line: &str) {
    println!("{line}");
}

/// Returns the user plus system CPU time of the media thread. The kernel counts in hundredths of a
/// second.
fn thread_ms() -> Result<f64, Box<dyn std::error::Error>> {
    for task in std::fs::read_dir("/proc/self/task")? {
        let stat = std::fs::read_to_string(task?.path().join("stat"))?;
        let Some((name, fields)) = stat.rsplit_once(')') else { continue };
        if name.ends_with("(media-0") {
            let fields: Vec<&str> = fields.split_whitespace().collect();
            let ticks = |field: usize| -> Result<f64, Box<dyn std::error::Error>> {
                Ok(fields.get(field).ok_or("too few fields")?.parse()?)
            };
            return Ok((ticks(11)? + ticks(12)?) * 10.0);
        }
    }
    Err("no media thread".into())
}

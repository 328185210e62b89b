//! Prints what it costs a worker to decrypt, assemble and encrypt a recording, in each format.
//!
//! `cargo run --release -p recording --example assembly_cost [MINUTES [SPEECH.wav]]`
//!
//! Both parties send G.711 all the time, with line noise at -63 dBFS, and take turns to talk. The
//! speech is synthetic unless a mono WAV file with 16-bit samples at 8 kHz is given.
#![allow(clippy::print_stdout)]

use std::error::Error;
use std::f64::consts::TAU;

use api_types::v1::{RecordingChannel, RecordingChunk, RecordingRecord, RecordingTrack};
use media::{Codec, g711};
use nix::sys::resource::{UsageWho, getrusage};
use nix::sys::time::TimeValLike as _;
use recording::{
    Assembler, CHUNK_MS, ChunkDecryptor, ChunkEncryptor, FileEncryptor, FileFormat, FileName,
    MasterKey, MasterKeys, TenantKeys,
};

const START_MS: u64 = 1_800_000_000_000;
const PACKETS_PER_CHUNK: u32 = CHUNK_MS as u32 / 20;
const SAMPLES_PER_CHUNK: usize = PACKETS_PER_CHUNK as usize * 160;
const CHUNKS_PER_TURN: u32 = 4;

fn main() -> Result<(), Box<dyn Error>> {
    let minutes: u32 = std::env::args().nth(1).map_or(Ok(5), |text| text.parse())?;
    let speech = match std::env::args().nth(2) {
        Some(path) => hound::WavReader::open(path)?.samples().collect::<Result<_, _>>()?,
        None => synthetic_speech(),
    };
    if speech.is_empty() {
        return Err("the WAV file has no samples".into());
    }

    measure(FileFormat::Ogg, minutes, &speech)?;
    measure(FileFormat::Wav, minutes, &speech)?;
    println!("{} MiB of memory", getrusage(UsageWho::RUSAGE_SELF)?.max_rss() / 1_024);
    Ok(())
}

fn measure(format: FileFormat, minutes: u32, speech: &[i16]) -> Result<(), Box<dyn Error>> {
    let master = MasterKeys::new([MasterKey::generate()?])?;
    let keys = TenantKeys::new(&master, 1, &[master.create_tenant_key(1, 1, START_MS)?]);
    let public = keys.newest_public_key()?;
    let mut gateway = ChunkEncryptor::new(&public, 1)?;
    let ended_at_ms = START_MS + u64::from(minutes) * 60_000;
    let record = RecordingRecord { started_at_ms: START_MS, ended_at_ms, ..Default::default() };

    let mut decryptor = ChunkDecryptor::new(&keys);
    let mut assembler = Assembler::new(&record, format)?;
    let name = FileName { format, ..FileName::generate(1, 1, START_MS)? };
    let mut encryptor = FileEncryptor::new(&public, name)?;
    let (mut file, mut object, mut cpu_us) = (Vec::new(), Vec::new(), 0);
    for index in 0..minutes * (60_000 / CHUNK_MS as u32) {
        let (name, stored) = gateway.encrypt(&chunk(index, speech))?;
        let before = cpu_time_us()?;
        assembler.push_chunk(&name, &decryptor.decrypt(&name, &stored)?, &mut file)?;
        encryptor.push(&std::mem::take(&mut file), &mut object);
        object.clear();
        cpu_us += cpu_time_us()? - before;
    }

    let before = cpu_time_us()?;
    let gaps = assembler.finish(&mut file)?.gaps.len();
    encryptor.push(&file, &mut object);
    let size_kib = encryptor.finish(&mut object).size_bytes as f64 / 1_024.0;
    let cpu_ms = (cpu_us + cpu_time_us()? - before) as f64 / 1_000.0;

    let [cpu_ms, size_kib] = [cpu_ms, size_kib].map(|total| total / f64::from(minutes));
    println!(
        "{format:?}, per minute: {cpu_ms:.1} ms of CPU, {size_kib:.0} KiB stored; {gaps} gaps"
    );
    Ok(())
}

fn cpu_time_us() -> nix::Result<i64> {
    let usage = getrusage(UsageWho::RUSAGE_SELF)?;
    Ok((usage.user_time() + usage.system_time()).num_microseconds())
}

/// Returns a voiced sound whose pitch and loudness vary.
fn synthetic_speech() -> Vec<i16> {
    let sample = |index: u32| {
        let seconds = f64::from(index) / 8_000.0;
        let phase = TAU * 140.0 * seconds + 15.0 * (TAU * seconds).sin();
        let voice: f64 = (1..20).map(f64::from).map(|n| (n * phase).sin() / n).sum();
        (6_000.0 * (TAU * 2.0 * seconds).sin().abs() * voice) as i16
    };
    (0..8_000).map(sample).collect()
}

/// Returns one chunk's payloads of a leg.
fn payloads(index: u32, leg: u32, speech: &[i16]) -> Vec<u8> {
    let mut rng = fastrand::Rng::with_seed(u64::from(2 * index + leg));
    let is_talking = (index / CHUNKS_PER_TURN + leg).is_multiple_of(2);
    let start = index as usize * SAMPLES_PER_CHUNK % speech.len();
    let voice = speech.iter().cycle().skip(start).take(SAMPLES_PER_CHUNK);
    let voice = voice.map(|sample| if is_talking { *sample } else { 0 });
    voice.map(|sample| g711::encode(Codec::Pcmu, sample.saturating_add(rng.i16(-40..40)))).collect()
}

fn chunk(index: u32, speech: &[i16]) -> RecordingChunk {
    let packets = index * PACKETS_PER_CHUNK..(index + 1) * PACKETS_PER_CHUNK;
    let track = |(channel, leg): (RecordingChannel, u32)| RecordingTrack {
        channel: channel.into(),
        leg,
        codec: "PCMU".into(),
        ssrc: leg,
        arrivals_ms: (0..PACKETS_PER_CHUNK).map(|packet| packet * 20 + packet % 7).collect(),
        sequence_numbers: packets.clone().map(|packet| packet % 65_536).collect(),
        rtp_timestamps: packets.clone().map(|packet| packet.wrapping_mul(160)).collect(),
        payload_lengths: packets.clone().map(|_| 160).collect(),
        payloads: payloads(index, leg, speech),
    };
    let from_ms = START_MS + u64::from(index) * CHUNK_MS;
    let tracks = [(RecordingChannel::Customer, 1), (RecordingChannel::Agent, 2)].map(track).into();
    RecordingChunk { from_ms, until_ms: from_ms + CHUNK_MS, tracks, ..RecordingChunk::default() }
}

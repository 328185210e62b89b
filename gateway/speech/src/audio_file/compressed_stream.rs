//! Demuxes and decodes one MP3, FLAC, Ogg, MP4 or WebM stream. Symphonia does both, except that
//! Opus has its own decoder.

use std::io::{Cursor, ErrorKind};

use opus_rs::OpusDecoder;
use symphonia::core::codecs::audio::well_known::CODEC_ID_OPUS;
use symphonia::core::codecs::audio::{AudioCodecParameters, AudioDecoder, CODEC_ID_NULL_AUDIO};
use symphonia::core::errors::Error;
use symphonia::core::formats::{FormatReader, Track};
use symphonia::core::io::{MediaSource, MediaSourceStream, ReadOnlySource};
use symphonia::core::packet::Packet;
use symphonia::core::units::{Duration, TimeBase};
use symphonia::default::formats::{FlacReader, IsoMp4Reader, MkvReader, MpaReader, OggReader};

use super::format_detection::Container;
use super::mono_converter::MonoConverter;
use super::{AudioFileError, check_estimate, stream_splitting};

const OPUS_RATE_HZ: u32 = 48_000;
/// Number of samples per channel in the longest Opus packet (120 ms).
const OPUS_SAMPLES_MAX: usize = OPUS_RATE_HZ as usize * 120 / 1_000;
/// The offset of the stream count in an Opus header with a channel mapping table (RFC 7845, 5.1).
const OPUS_STREAM_COUNT_OFFSET: usize = 19;
/// A stream counts as truncated if its audio is shorter than its header declares by more than this
/// many seconds. The tolerance is needed because encoders differ in how they count their padding.
const MISSING_SECONDS_MAX: f64 = 0.15;
/// The most that is removed from the end of a stream as encoder padding, in seconds. A header that
/// asks for more may understate the stream's length.
const PADDING_SECONDS_MAX: f64 = 0.06;
/// Maximum number of packets in a stream, including those of other tracks. Ten minutes of the
/// shortest Opus packets are 240,000.
const PACKETS_MAX: usize = 1_000_000;

/// The packets of a stream's audio track, which have not been decoded yet.
pub(super) struct CompressedStream {
    container: Container,
    codec: AudioCodecParameters,
    packets: Vec<Packet>,
    /// The duration according to the packets' timing.
    seconds: f64,
    /// The stream is incomplete if it decodes to less than this.
    seconds_min: f64,
}

impl CompressedStream {
    /// Reads a stream's packets. It stops as soon as they exceed the duration limit, together with
    /// the `seconds_before` of the file's earlier streams.
    pub(super) fn demux(
        container: Container,
        bytes: &[u8],
        seconds_before: f64,
    ) -> Result<Self, AudioFileError> {
        let is_live = container == Container::WebM && stream_splitting::is_live_webm(bytes);
        let mut reader = open_reader(container, bytes).map_err(|e| map_error(container, &e))?;
        let (track, codec) = audio_track(container, reader.tracks())?;
        let declared_seconds = declared_seconds(reader.as_ref(), &track);
        if container == Container::Flac {
            // FLAC is slow to demux, and its header gives an exact length.
            check_estimate(seconds_before + declared_seconds)?;
        }
        let to_seconds = |ticks: u64| seconds_of(track.time_base, ticks);
        let (mut packets, mut all_bytes) = (Vec::<Packet>::new(), 0);
        let (mut ticks, mut span_ticks) = (0_u64, 0);
        let mut last_live_packet = Box::<[u8]>::default();
        for count in 0.. {
            let packet = match reader.next_packet() {
                Ok(Some(packet)) => packet,
                Ok(None) => break,
                Err(error) => match map_error(container, &error) {
                    AudioFileError::Truncated if is_live => break,
                    error => return Err(error),
                },
            };
            all_bytes += packet.data.len();
            if count == PACKETS_MAX || all_bytes > bytes.len() {
                return Err(AudioFileError::Corrupt(container.name()));
            }
            if is_live {
                last_live_packet.clone_from(&packet.data);
            }
            if packet.track_id != track.id {
                continue;
            }
            span_ticks = packets.first().map_or(0, |first| packet.pts.abs_delta(first.pts).get());
            // Symphonia's FLAC reader skips damaged frames, which leaves a gap in the timestamps.
            if container == Container::Flac && span_ticks != ticks {
                return Err(AudioFileError::Corrupt(container.name()));
            }
            // WebM packets may have no duration, so their timestamps count too.
            let start_ticks = if container == Container::WebM { span_ticks } else { ticks };
            ticks = start_ticks.saturating_add(packet.block_dur().get());
            check_estimate(seconds_before + to_seconds(ticks))?;
            packets.push(packet);
        }
        // These formats need not declare a length, so check that the reader has reached the end.
        let is_complete = match container {
            Container::Flac => packets.last().is_some_and(|last| bytes.ends_with(&last.data)),
            _ => !is_live || stream_splitting::is_end_of_live_webm(bytes, &last_live_packet),
        };
        if !is_complete {
            return Err(AudioFileError::Truncated);
        }
        let padding: f64 = packets.iter().map(|packet| to_seconds(packet.trim_end.get())).sum();
        if padding > PADDING_SECONDS_MAX {
            packets.iter_mut().for_each(|packet| packet.trim_end = Duration::ZERO);
        }
        let seconds_min = match container {
            Container::Flac => declared_seconds - 0.001,
            Container::Mp3 | Container::Mp4 => declared_seconds - MISSING_SECONDS_MAX,
            // Checksums and sequence numbers show whether an Ogg stream is complete.
            Container::Ogg => 0.0,
            Container::WebM => {
                // The declared duration counts from zero, even if the first timestamp is later.
                let start = packets.first().and_then(|first| first.pts.get().try_into().ok());
                let expected = declared_seconds - to_seconds(start.unwrap_or(0));
                // Browsers take timestamps from a clock that may drift against the sample rate.
                0.99 * expected.max(to_seconds(span_ticks)) - MISSING_SECONDS_MAX
            }
        };
        Ok(Self { container, codec, packets, seconds: to_seconds(ticks), seconds_min })
    }

    pub(super) fn seconds(&self) -> f64 {
        self.seconds
    }

    pub(super) fn decode(self, converter: &mut MonoConverter) -> Result<(), AudioFileError> {
        let name = self.container.name();
        let mut decoder =
            PacketDecoder::new(&self.codec).ok_or(AudioFileError::UnsupportedEncoding(name))?;
        let (mut samples, mut seconds) = (Vec::new(), 0.0);
        for packet in self.packets {
            let (rate, channels) = decoder.decode(&packet, &mut samples).map_err(|error| {
                match map_error(self.container, &error) {
                    AudioFileError::Truncated => AudioFileError::Corrupt(name),
                    error => error,
                }
            })?;
            converter.feed(rate, channels, &samples)?;
            seconds += (samples.len() / channels) as f64 / f64::from(rate);
        }
        if seconds < self.seconds_min { Err(AudioFileError::Truncated) } else { Ok(()) }
    }
}

fn open_reader<'a>(
    container: Container,
    bytes: &'a [u8],
) -> Result<Box<dyn FormatReader + 'a>, Error> {
    let source: Box<dyn MediaSource + 'a> = match container {
        // If the MP3 reader can seek, it estimates a length from the first frames and enforces it.
        Container::Mp3 => Box::new(ReadOnlySource::new(bytes)),
        _ => Box::new(Cursor::new(bytes)),
    };
    let (stream, options) =
        (MediaSourceStream::new(source, Default::default()), Default::default());
    Ok(match container {
        Container::Mp3 => Box::new(MpaReader::try_new(stream, options)?),
        Container::Flac => Box::new(FlacReader::try_new(stream, options)?),
        Container::Ogg => Box::new(OggReader::try_new(stream, options)?),
        Container::Mp4 => Box::new(IsoMp4Reader::try_new(stream, options)?),
        Container::WebM => Box::new(MkvReader::try_new(stream, options)?),
    })
}

/// Returns a stream's only audio track, and its codec.
fn audio_track(
    container: Container,
    tracks: &[Track],
) -> Result<(Track, AudioCodecParameters), AudioFileError> {
    let audio_tracks: Vec<(&Track, &AudioCodecParameters)> = tracks
        .iter()
        .filter_map(|track| Some((track, track.codec_params.as_ref()?.audio()?)))
        .filter(|(_, codec)| codec.codec != CODEC_ID_NULL_AUDIO)
        .collect();
    match audio_tracks[..] {
        [] => Err(AudioFileError::UnsupportedEncoding(container.name())),
        [(track, codec)] => Ok((track.clone(), codec.clone())),
        _ => Err(AudioFileError::SeveralTracks(audio_tracks.len())),
    }
}

/// Returns the duration that a stream's header gives for a track, or 0 if it gives none.
fn declared_seconds(reader: &dyn FormatReader, track: &Track) -> f64 {
    let whole = reader.media_info();
    match (track.duration, whole.duration) {
        (Some(duration), _) => seconds_of(track.time_base, duration.get()),
        (None, Some(duration)) if reader.tracks().len() == 1 => {
            seconds_of(whole.time_base, duration.get())
        }
        _ => 0.0,
    }
}

fn seconds_of(time_base: Option<TimeBase>, ticks: u64) -> f64 {
    time_base.map_or(0.0, |base| {
        ticks as f64 * f64::from(base.numer.get()) / f64::from(base.denom.get())
    })
}

fn map_error(container: Container, error: &Error) -> AudioFileError {
    match error {
        Error::IoError(error) if error.kind() == ErrorKind::UnexpectedEof => {
            AudioFileError::Truncated
        }
        Error::Unsupported(_) => AudioFileError::UnsupportedEncoding(container.name()),
        _ => AudioFileError::Corrupt(container.name()),
    }
}

enum PacketDecoder {
    Symphonia(Box<dyn AudioDecoder>),
    /// An Opus decoder and its number of channels.
    Opus(Box<OpusDecoder>, usize),
}

impl PacketDecoder {
    fn new(codec: &AudioCodecParameters) -> Option<PacketDecoder> {
        if codec.codec != CODEC_ID_OPUS {
            let codecs = symphonia::default::get_codecs();
            return codecs.make_audio_decoder(codec, &Default::default()).ok().map(Self::Symphonia);
        }
        // The decoder cannot read packets that hold several Opus streams, as surround sound does.
        let header = codec.extra_data.as_deref().unwrap_or_default();
        if header.get(OPUS_STREAM_COUNT_OFFSET).is_some_and(|streams| *streams > 1) {
            return None;
        }
        let channels = codec.channels.as_ref().map_or(2, |channels| channels.count());
        let decoder = OpusDecoder::new(OPUS_RATE_HZ as i32, channels).ok()?;
        Some(Self::Opus(Box::new(decoder), channels))
    }

    /// Decodes a packet into interleaved `samples`, and returns the sample rate and channel count.
    fn decode(&mut self, packet: &Packet, samples: &mut Vec<f32>) -> Result<(u32, usize), Error> {
        match self {
            Self::Symphonia(decoder) => {
                let decoded = decoder.decode(packet)?;
                decoded.copy_to_vec_interleaved(samples);
                Ok((decoded.spec().rate(), decoded.spec().channels().count()))
            }
            Self::Opus(decoder, channels) => {
                samples.resize(OPUS_SAMPLES_MAX * *channels, 0.0);
                let frames = decoder
                    .decode(&packet.data, OPUS_SAMPLES_MAX, samples)
                    .map_err(Error::DecodeError)?;
                // Remove the encoder's padding before and after the audio.
                let end = frames.saturating_sub(packet.trim_end.get() as usize);
                samples.truncate(end * *channels);
                samples.drain(..end.min(packet.trim_start.get() as usize) * *channels);
                Ok((OPUS_RATE_HZ, *channels))
            }
        }
    }
}

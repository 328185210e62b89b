//! Builds a conversation from Asterisk's recorded prompts, and sends it as G.711 on many call legs.

use std::{
    fs,
    net::{SocketAddr, UdpSocket},
    path::Path,
    sync::{
        Arc, Weak,
        atomic::Ordering,
        mpsc::{Receiver, Sender, channel},
    },
    time::{Duration, Instant},
};

use anyhow::{Context as _, ensure};
use tests::{
    audio::test_tones::G711Law, background_thread::BackgroundThread,
    port_reservation::ReservedPortRange,
};

/// The caller's and the agent's voice, which `tests/packages.sh speech` installs.
const VOICES: [&str; 2] =
    ["/usr/share/asterisk/sounds/fr_CA_f_June", "/usr/share/asterisk/sounds/ru_RU_f_IvrvoiceRU"];
const RATE_HZ: usize = 8_000;
/// The conversation repeats after this many samples.
const LOOP_SAMPLES: usize = 300 * RATE_HZ;
/// The lengths of prompts that serve as one turn. Shorter files include beeps, and longer ones music.
const TURN_SAMPLES: std::ops::Range<usize> = 2 * RATE_HZ..12 * RATE_HZ;
const PAUSE_SAMPLES: std::ops::Range<usize> = RATE_HZ / 5..RATE_HZ;
/// The peak of the uniform line noise, whose RMS level is then 55 dB below full scale.
const NOISE_PEAK: i16 = 100;
const PACKET_MS: usize = 20;
const PACKET_SAMPLES: usize = 160;
/// Each call begins this many packets later in the conversation than the one before.
const CALL_OFFSET_PACKETS: usize = 1_237;

/// The μ-law samples of the caller and of the agent.
pub(super) struct Conversation([Vec<u8>; 2]);

/// Sends a conversation on every call that has been started, from one thread.
pub(super) struct ConversationSender {
    port: u16,
    new_legs: Sender<Leg>,
    _thread: BackgroundThread,
    /// Receives the gateway's RTCP.
    _rtcp: UdpSocket,
}

/// The audio of one call, which stops on drop.
pub(super) struct CallAudio {
    _alive: Arc<()>,
}

struct Leg {
    to: SocketAddr,
    /// The index in [`Conversation`].
    party: usize,
    ssrc: u32,
    /// The position in the conversation, which is also the source of sequence number and timestamp.
    packet: usize,
    call: Weak<()>,
}

impl Conversation {
    /// The parties take turns, or with `is_double_talk` both speak throughout.
    pub(super) fn load(is_double_talk: bool) -> anyhow::Result<Arc<Self>> {
        let mut random = fastrand::Rng::with_seed(1);
        let mut tracks = [vec![0_i16; LOOP_SAMPLES], vec![0_i16; LOOP_SAMPLES]];
        let voices = [read_prompts(VOICES[0])?, read_prompts(VOICES[1])?];

        let mut ends = [0, 0];
        for party in (0..2).cycle() {
            let start = match is_double_talk {
                true => ends[party],
                false => ends[1 - party] + random.usize(PAUSE_SAMPLES),
            };
            let turn = &voices[party][random.usize(..voices[party].len())];
            tracks[party].iter_mut().skip(start).zip(turn).for_each(|(to, from)| *to = *from);
            ends[party] = start + turn.len();
            if ends.iter().all(|end| *end >= LOOP_SAMPLES) {
                break;
            }
        }

        // The encoder is slow, and μ-law ignores a sample's two lowest bits.
        let table: Vec<u8> =
            (0..=u16::MAX).step_by(4).map(|bits| G711Law::Mu.encode(bits.cast_signed())).collect();
        let mut encode = |sample: &i16| {
            let noisy = sample.saturating_add(random.i16(-NOISE_PEAK..=NOISE_PEAK));
            table[usize::from(noisy.cast_unsigned() / 4)]
        };
        Ok(Arc::new(Self(tracks.map(|track| track.iter().map(&mut encode).collect()))))
    }
}

impl ConversationSender {
    pub(super) fn start(
        conversation: Arc<Conversation>,
        ports: &ReservedPortRange,
    ) -> anyhow::Result<Self> {
        // Neither socket is read, so the kernel drops what the gateway relays at little cost.
        let port = ports.next_range(3)?.next_multiple_of(2);
        let rtp = UdpSocket::bind(("127.0.0.1", port))?;
        let rtcp = UdpSocket::bind(("127.0.0.1", port + 1))?;

        let (new_legs, added) = channel();
        let thread = BackgroundThread::start(move |done| {
            send_until(&rtp, &conversation, &added, || done.load(Ordering::Relaxed));
        });
        Ok(Self { port, new_legs, _thread: thread, _rtcp: rtcp })
    }

    /// Returns the RTP port that all phones announce.
    pub(super) fn port(&self) -> u16 {
        self.port
    }

    /// Starts the audio of a call. `legs` are the gateway's addresses for the caller and the agent.
    pub(super) fn start_call(&self, number: u32, legs: [SocketAddr; 2]) -> CallAudio {
        let alive = Arc::new(());
        for (party, to) in legs.into_iter().enumerate() {
            let ssrc = number * 2 + party as u32;
            let packet = number as usize * CALL_OFFSET_PACKETS % (LOOP_SAMPLES / PACKET_SAMPLES);
            let _ =
                self.new_legs.send(Leg { to, party, ssrc, packet, call: Arc::downgrade(&alive) });
        }
        CallAudio { _alive: alive }
    }
}

/// Spreads the legs over the milliseconds of a packet interval, like independent phones.
fn send_until(
    socket: &UdpSocket,
    conversation: &Conversation,
    added: &Receiver<Leg>,
    is_done: impl Fn() -> bool,
) {
    let mut slots: [Vec<Leg>; PACKET_MS] = Default::default();
    let (began, mut packet) = (Instant::now(), Vec::new());
    for ms in (0..).take_while(|_| !is_done()) {
        std::thread::sleep(Duration::from_millis(ms as u64).saturating_sub(began.elapsed()));
        for leg in added.try_iter() {
            slots[leg.ssrc as usize % PACKET_MS].push(leg);
        }

        let due = &mut slots[ms % PACKET_MS];
        due.retain(|leg| leg.call.strong_count() > 0);
        for leg in due {
            let position = leg.packet * PACKET_SAMPLES;
            packet.clear();
            packet.extend([0x80, G711Law::Mu.payload_type()]);
            packet.extend((leg.packet as u16).to_be_bytes());
            packet.extend((position as u32).to_be_bytes());
            packet.extend(leg.ssrc.to_be_bytes());
            let track = &conversation.0[leg.party];
            packet.extend_from_slice(&track[position % LOOP_SAMPLES..][..PACKET_SAMPLES]);
            let _ = socket.send_to(&packet, leg.to);
            leg.packet += 1;
        }
    }
}

/// Returns the prompts in a folder that are long enough to be a sentence, sorted by name.
fn read_prompts(folder: &str) -> anyhow::Result<Vec<Vec<i16>>> {
    let entries = fs::read_dir(folder)
        .with_context(|| format!("cannot read {folder}; run `tests/packages.sh speech`"))?;
    let mut files: Vec<_> = entries.flatten().map(|entry| entry.path()).collect();
    files.retain(|file| file.extension().is_some_and(|extension| extension == "wav"));
    files.sort();

    let mut prompts = files.iter().map(|file| read_wav(file)).collect::<Result<Vec<_>, _>>()?;
    prompts.retain(|samples| TURN_SAMPLES.contains(&samples.len()));
    ensure!(!prompts.is_empty(), "{folder} has no sentences; run `tests/packages.sh speech`");
    Ok(prompts)
}

fn read_wav(file: &Path) -> anyhow::Result<Vec<i16>> {
    let reader = hound::WavReader::open(file)?;
    let is_narrowband =
        reader.spec().sample_rate as usize == RATE_HZ && reader.spec().channels == 1;
    ensure!(is_narrowband, "{} is not mono at 8 kHz", file.display());
    Ok(reader.into_samples().collect::<Result<_, _>>()?)
}

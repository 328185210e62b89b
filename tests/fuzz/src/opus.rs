//! The Opus decoder. An input is a settings byte and a sequence of packets for one decoder, because
//! changes of mode, bandwidth and channels between packets have code of their own.

use media::{
    Codec,
    decoding::{LegDecoder, SAMPLES_MAX, SampleRate},
};

use crate::{join, split};

pub(crate) fn run(input: &[u8]) -> bool {
    let [settings, packets @ ..] = input else { return false };
    let rate = if settings & 1 == 0 { SampleRate::Narrow } else { SampleRate::Wide };
    let mut decoder = LegDecoder::new(Codec::Opus, rate).expect("every build decodes Opus");
    let mut samples = [0; SAMPLES_MAX];
    let decoded: usize = split(packets).map(|it| decoder.decode(it, &mut samples).len()).sum();
    decoded > 0
}

/// Returns a mono and a stereo packet for each configuration (RFC 6716 3.1). Any bytes are a valid
/// frame, because frames are range coded.
pub(crate) fn seeds() -> Vec<Vec<u8>> {
    let mut rng = fastrand::Rng::with_seed(1);
    let seed = |configuration: u8| {
        let packets = [configuration << 3, configuration << 3 | 4].map(|toc| {
            let mut packet = vec![toc; 41];
            rng.fill(&mut packet[1..]);
            packet
        });
        join(&[configuration], &packets)
    };
    (0..32).map(seed).collect()
}

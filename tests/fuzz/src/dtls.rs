//! STUN, the DTLS handshake and the SRTP that it negotiates. An input is a settings byte and a
//! sequence of steps, each of which is a control byte and a datagram or a change to one.

use media::fuzzing::FuzzedBrowser;

use crate::{join, split};

/// The bit of a control byte that sends the simulated browser's next datagram, XORed with the step's
/// bytes. Without it, those bytes are the datagram.
const FROM_BROWSER: u8 = 0x80;
/// The bits that give the time before the datagram, in units of [`DELAY_UNIT_MS`].
const DELAY: u8 = 0x7F;
const DELAY_UNIT_MS: u64 = 100;
/// More datagrams than a browser sends in one handshake.
const HANDSHAKE_DATAGRAMS_MAX: usize = 8;

pub(crate) fn run(input: &[u8]) -> bool {
    let [settings, steps @ ..] = input else { return false };
    let mut ends = FuzzedBrowser::new(settings & 1 == 1);
    for step in split(steps) {
        let [control, bytes @ ..] = step else { continue };
        ends.advance(u64::from(control & DELAY) * DELAY_UNIT_MS);
        if control & FROM_BROWSER == 0 {
            ends.receive(bytes);
        } else if let Some(mut datagram) = ends.next_datagram() {
            datagram.iter_mut().zip(bytes).for_each(|(byte, change)| *byte ^= change);
            ends.receive(&datagram);
        }
    }
    ends.is_connected()
}

/// Returns live handshakes in both roles, and recorded ones, in which the fuzzer can change lengths
/// and reorder fields. A recorded handshake fails at its first signature.
pub(crate) fn seeds() -> Vec<Vec<u8>> {
    let ice_check = [&[0][..], &FuzzedBrowser::ice_check()].concat();
    let srtp = [&[0, 0x80, 111][..], &[1; 40]].concat();
    let srtcp = [&[0, 0x81, 200][..], &[1; 60]].concat();

    let mut seeds = Vec::new();
    for settings in [0, 1] {
        let mut steps = vec![vec![FROM_BROWSER]; HANDSHAKE_DATAGRAMS_MAX];
        seeds.push(join(&[settings], &steps));
        steps.extend([ice_check.clone(), srtp.clone(), srtcp.clone()]);
        seeds.push(join(&[settings], &steps));
        seeds.push(join(&[settings], &record_handshake(settings == 1)));
    }
    seeds
}

fn record_handshake(is_gateway_client: bool) -> Vec<Vec<u8>> {
    let mut ends = FuzzedBrowser::new(is_gateway_client);
    let step = |_| {
        let datagram = ends.next_datagram()?;
        ends.receive(&datagram);
        Some([&[0][..], &datagram].concat())
    };
    (0..HANDSHAKE_DATAGRAMS_MAX).map_while(step).collect()
}

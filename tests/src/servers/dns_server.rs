//! A DNS server for A records that a test can make slow, silent or wrong.

use std::{
    collections::BTreeMap,
    net::{Ipv4Addr, UdpSocket},
    sync::{Arc, Mutex, MutexGuard, PoisonError, atomic::Ordering},
    time::{Duration, Instant},
};

use crate::background_thread::BackgroundThread;

const HEADER_BYTES: usize = 12;
const SERVFAIL: u8 = 2;
const NXDOMAIN: u8 = 3;

/// How the server answers.
#[derive(Debug, Default)]
pub struct DnsZone {
    /// The address of each host, by the first label of its name.
    pub hosts: BTreeMap<String, Ipv4Addr>,
    /// How long each answer is held back.
    pub delay: Duration,
    /// Whether every answer is SERVFAIL.
    pub is_failing: bool,
    /// The number of queries that have arrived.
    pub queries: usize,
}

/// A DNS server, which stops on drop.
pub struct DnsServer {
    zone: Arc<Mutex<DnsZone>>,
    _thread: BackgroundThread,
}

impl DnsServer {
    /// Listens on port 53 of an address in the test's own network.
    pub fn start(address: Ipv4Addr) -> anyhow::Result<Self> {
        let socket = UdpSocket::bind((address, 53))?;
        socket.set_read_timeout(Some(Duration::from_millis(20)))?;
        let zone = Arc::<Mutex<DnsZone>>::default();
        let shared = Arc::clone(&zone);
        let thread = BackgroundThread::start(move |done| {
            let mut query = [0; 512];
            let mut held = Vec::new();
            while !done.load(Ordering::Relaxed) {
                let received = socket.recv_from(&mut query);
                let mut zone = shared.lock().unwrap_or_else(PoisonError::into_inner);
                if let Ok((length, from)) = received {
                    zone.queries += 1;
                    held.extend(zone.answer(&query[..length]).map(|it| (Instant::now(), it, from)));
                }
                for (_, answer, to) in held.extract_if(.., |it| it.0.elapsed() >= zone.delay) {
                    let _ = socket.send_to(&answer, to);
                }
            }
        });
        Ok(Self { zone, _thread: thread })
    }

    /// Returns the server's settings, which apply at once.
    pub fn zone(&self) -> MutexGuard<'_, DnsZone> {
        self.zone.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl DnsZone {
    /// Answers a query with one question and no other section (RFC 1035 section 4.1).
    fn answer(&self, query: &[u8]) -> Option<Vec<u8>> {
        let (length, name) = query.get(HEADER_BYTES..)?.split_first()?;
        let label = std::str::from_utf8(name.get(..usize::from(*length))?).ok()?;
        let is_for_ipv4 = query.ends_with(&[0, 1, 0, 1]);

        let mut answer = query.to_vec();
        answer[2..4].copy_from_slice(&[0x85, 0x80]);
        match self.hosts.get(label) {
            _ if self.is_failing => answer[3] |= SERVFAIL,
            None => answer[3] |= NXDOMAIN,
            Some(address) if is_for_ipv4 => {
                // One record: a pointer to the question's name, A, IN, a TTL of 0 and four bytes.
                answer[7] = 1;
                answer.extend([0xC0, 12, 0, 1, 0, 1, 0, 0, 0, 0, 0, 4]);
                answer.extend(address.octets());
            }
            Some(_) => {}
        }
        Some(answer)
    }
}

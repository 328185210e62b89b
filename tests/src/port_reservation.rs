//! Gives each test its own block of TCP and UDP ports, so that tests can run in parallel without
//! conflicts. The blocks lie below the kernel's ephemeral port range.

use std::{
    fs::{self, File},
    net::{Ipv4Addr, SocketAddr, TcpListener, UdpSocket},
    ops::Range,
    sync::{Mutex, PoisonError},
};

use anyhow::{Context as _, bail};
use nix::fcntl::{Flock, FlockArg};

/// The first port of the range from which tests reserve their ports. That range ends below the
/// default gRPC ports of `cordboard dev`.
const FIRST: u16 = 10_000;
const BLOCKS: u16 = 8;
const BLOCK_PORTS: u16 = 2_500;
/// All runs on a machine lock their ports and networks here, whatever their `TMPDIR`.
pub(crate) const LOCK_FOLDER: &str = "/tmp/cordboard-tests-ports";

/// A range of ports reserved for one test by a file lock, which is released on drop.
#[derive(Debug)]
pub struct ReservedPortRange {
    next: Mutex<u16>,
    end: u16,
    /// `None` for a part of a range that another process has locked.
    _lock: Option<Flock<File>>,
}

impl ReservedPortRange {
    /// Reserves a free range of ports. Fails if other running tests hold all ranges.
    pub fn reserve() -> anyhow::Result<Self> {
        let folder = std::path::Path::new(LOCK_FOLDER);
        fs::create_dir_all(folder)?;
        let first_block = u16::try_from(std::process::id() % u32::from(BLOCKS))?;
        for attempt in 0..BLOCKS {
            let block = (first_block + attempt) % BLOCKS;
            let file = File::create(folder.join(block.to_string()))?;
            if let Ok(lock) = Flock::lock(file, FlockArg::LockExclusiveNonblock) {
                let first = FIRST + block * BLOCK_PORTS;
                return Ok(Self {
                    next: Mutex::new(first),
                    end: first + BLOCK_PORTS,
                    _lock: Some(lock),
                });
            }
        }
        bail!("all {BLOCKS} port ranges are reserved by other tests")
    }

    /// Returns a range for ports that another process has reserved and handed over.
    pub(crate) fn handed_over(ports: Range<u16>) -> Self {
        Self { next: Mutex::new(ports.start), end: ports.end, _lock: None }
    }

    /// Returns one port that is free for both UDP and TCP.
    pub fn next_port(&self) -> anyhow::Result<u16> {
        self.next_range(1)
    }

    /// Returns the first of `count` consecutive free ports. Fails if the block is exhausted.
    pub fn next_range(&self, count: u16) -> anyhow::Result<u16> {
        let mut next = self.next.lock().unwrap_or_else(PoisonError::into_inner);
        while let Some(end) = next.checked_add(count).filter(|end| *end <= self.end) {
            let first = *next;
            match (first..end).rfind(|port| !is_free(*port)) {
                None => {
                    *next = end;
                    return Ok(first);
                }
                Some(taken) => *next = taken + 1,
            }
        }
        None.context("the test's reserved port range is exhausted")
    }

    /// Binds a loopback UDP socket to the next free port in the reserved range.
    pub fn socket(&self) -> anyhow::Result<UdpSocket> {
        Ok(UdpSocket::bind((Ipv4Addr::LOCALHOST, self.next_port()?))?)
    }
}

fn is_free(port: u16) -> bool {
    let address = SocketAddr::from((Ipv4Addr::LOCALHOST, port));
    UdpSocket::bind(address).is_ok() && TcpListener::bind(address).is_ok()
}

//! Allocates RTP ports to legs and checks that the host's settings suit the port range. Nothing
//! here blocks on the network.

use std::collections::{HashMap, HashSet, VecDeque};
use std::net::{IpAddr, SocketAddr, UdpSocket};
use std::ops::RangeInclusive;
use std::os::fd::AsRawFd;
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use nix::sys::resource::{Resource, getrlimit};
use socket2::{Domain, Protocol, Socket, Type};

use crate::media_error::MediaError;
use crate::media_interface::MediaLegId;

/// The maximum number of ports that [`RtpPortPool::open`] tries when it finds them in use by other
/// processes.
const BIND_ATTEMPTS_MAX: usize = 1_024;

/// The unprivileged ports to which browsers send nothing, so that a WebRTC leg would never connect.
/// See <https://fetch.spec.whatwg.org/#port-blocking>.
const BLOCKED_BY_BROWSERS: [u16; 19] = [
    1719, 1720, 1723, 2049, 3659, 4045, 4190, 5060, 5061, 6000, 6566, 6665, 6666, 6667, 6668, 6669,
    6679, 6697, 10080,
];

/// The ports and file descriptors that a healthy gateway has left. It reports a fault before they run
/// out, so that emergency calls and transfers still find some.
const HEADROOM_PORTS: usize = 4;
const HEADROOM_DESCRIPTORS: u64 = 64;
/// The file descriptors that RTP leaves for the health endpoints, the nodes and the spool.
const RESERVED_DESCRIPTORS: u64 = 16;

/// How long a leg waits for the socket of a closed one. A media thread closes it within milliseconds.
const RELEASE_TIMEOUT: Duration = Duration::from_secs(1);

const EMFILE: i32 = 24;
const ENFILE: i32 = 23;

/// The pool of RTP ports. Freed ports are reused last, so that late packets from an old call do not
/// reach a new one.
#[derive(Debug)]
pub(crate) struct RtpPortPool {
    ip: IpAddr,
    receive_buffer_bytes: usize,
    dscp: crate::Dscp,
    table: Mutex<RtpPortTable>,
    released: Condvar,
}

#[derive(Debug)]
struct RtpPortTable {
    /// Free even ports. RTP should use even ports (RFC 3550, 11), and some phones clear the lowest
    /// bit of the port.
    even: VecDeque<u16>,
    odd: VecDeque<u16>,
    legs: HashMap<MediaLegId, u16>,
    /// The ports whose legs are closed, but whose sockets are still open.
    closing: HashSet<u16>,
}

/// The result of allocating a port for a leg.
pub(crate) enum RtpPortAllocation {
    /// The leg already had this port.
    Existing(u16),
    /// A new socket was bound to this port.
    New(u16, UdpSocket),
}

impl RtpPortPool {
    pub(crate) fn new(
        ip: IpAddr,
        range: RangeInclusive<u16>,
        receive_buffer_bytes: usize,
        dscp: crate::Dscp,
    ) -> RtpPortPool {
        let usable = range.filter(|port| *port != 0 && !BLOCKED_BY_BROWSERS.contains(port));
        let (mut even, odd): (VecDeque<u16>, _) = usable.partition(|port| port.is_multiple_of(2));
        // Carriers may still be sending to the ports of the previous process, so a restarted gateway
        // must not begin with the same ports.
        let random = getrandom::u32().unwrap_or_default() as usize;
        even.rotate_left(random.checked_rem(even.len()).unwrap_or_default());
        RtpPortPool {
            ip,
            receive_buffer_bytes,
            dscp,
            table: Mutex::new(RtpPortTable {
                even,
                odd,
                legs: HashMap::new(),
                closing: HashSet::new(),
            }),
            released: Condvar::new(),
        }
    }

    /// Binds a socket to a free port for the leg, or returns the port that the leg already has.
    pub(crate) fn open(&self, key: MediaLegId) -> Result<RtpPortAllocation, MediaError> {
        let mut table = self.table();
        if let Some(port) = table.legs.get(&key) {
            return Ok(RtpPortAllocation::Existing(*port));
        }

        let mut opened = self.open_free(&mut table);
        // A call that comes back to a full gateway needs the socket that it has just given up.
        if opened.is_err() && !table.closing.is_empty() {
            let is_closing = |table: &mut RtpPortTable| !table.closing.is_empty();
            let waited = self.released.wait_timeout_while(table, RELEASE_TIMEOUT, is_closing);
            table = waited.unwrap_or_else(PoisonError::into_inner).0;
            // A media thread that is stuck must not delay the next leg too.
            table.closing.clear();
            opened = self.open_free(&mut table);
        }

        let (port, socket) = opened?;
        table.legs.insert(key, port);
        Ok(RtpPortAllocation::New(port, socket))
    }

    /// Binds the next few ports and closes them again, without changing their order.
    pub(crate) fn check_headroom(&self) -> Result<(), MediaError> {
        let mut table = self.table();
        let mut skipped = Vec::new();
        let mut opened = Vec::new();
        let result = (0..HEADROOM_PORTS).try_for_each(|_| {
            let (port, socket) = self.open_next(&mut table, &mut skipped)?;
            let has_descriptors = descriptors_left(&socket) >= HEADROOM_DESCRIPTORS;
            opened.push((port, socket));
            has_descriptors.then_some(()).ok_or(MediaError::OpenFiles)
        });

        skipped.into_iter().for_each(|port| table.free(port));
        opened.into_iter().rev().for_each(|(port, _)| table.queue_of(port).push_front(port));
        result
    }

    /// Removes a leg's port assignment, and returns false if it had none. The port cannot be reused
    /// until its socket is closed and [`RtpPortPool::release`] is called.
    pub(crate) fn remove_leg(&self, key: MediaLegId) -> bool {
        let mut table = self.table();
        let port = table.legs.remove(&key);
        table.closing.extend(port);
        port.is_some()
    }

    /// Returns a port to the pool after its socket has been closed.
    pub(crate) fn release(&self, port: u16) {
        let mut table = self.table();
        table.closing.remove(&port);
        table.free(port);
        self.released.notify_all();
    }

    pub(crate) fn is_open(&self, key: MediaLegId) -> bool {
        self.table().legs.contains_key(&key)
    }

    /// Returns the number of open legs.
    pub(crate) fn open_legs(&self) -> usize {
        self.table().legs.len()
    }

    fn open_free(&self, table: &mut RtpPortTable) -> Result<(u16, UdpSocket), MediaError> {
        // Collect the ports that turn out to be in use by other processes. They return to the pool
        // only after the search, so that none is tried twice.
        let mut skipped = Vec::new();
        let opened = self.open_next(table, &mut skipped);
        skipped.into_iter().for_each(|port| table.free(port));
        opened
    }

    fn open_next(
        &self,
        table: &mut RtpPortTable,
        skipped: &mut Vec<u16>,
    ) -> Result<(u16, UdpSocket), MediaError> {
        while skipped.len() < BIND_ATTEMPTS_MAX
            && let Some(port) = table.even.pop_front().or_else(|| table.odd.pop_front())
        {
            match self.bind(port) {
                Ok(socket) => return Ok((port, socket)),
                Err(error) if error.kind() == std::io::ErrorKind::AddrInUse => skipped.push(port),
                Err(source) => {
                    table.free(port);
                    let none_left = matches!(source.raw_os_error(), Some(EMFILE | ENFILE));
                    let address = SocketAddr::new(self.ip, port);
                    return Err(if none_left {
                        MediaError::OpenFiles
                    } else {
                        MediaError::Socket { address, source }
                    });
                }
            }
        }
        Err(MediaError::NoPort)
    }

    fn bind(&self, port: u16) -> std::io::Result<UdpSocket> {
        let address = SocketAddr::new(self.ip, port);
        let socket = Socket::new(Domain::for_address(address), Type::DGRAM, Some(Protocol::UDP))?;
        if descriptors_left(&socket) < RESERVED_DESCRIPTORS {
            return Err(std::io::Error::from_raw_os_error(EMFILE));
        }
        socket.set_nonblocking(true)?;
        socket.set_recv_buffer_size(self.receive_buffer_bytes)?;
        socket.bind(&address.into())?;
        self.dscp.mark(&(&socket).into())?;
        Ok(socket.into())
    }

    fn table(&self) -> MutexGuard<'_, RtpPortTable> {
        // A poisoned lock is safe to use, because a panic cannot leave the port table half updated.
        self.table.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl RtpPortTable {
    fn free(&mut self, port: u16) {
        self.queue_of(port).push_back(port);
    }

    fn queue_of(&mut self, port: u16) -> &mut VecDeque<u16> {
        if port.is_multiple_of(2) { &mut self.even } else { &mut self.odd }
    }
}

/// Returns how many more files the process can open at most, given one that it has just opened. POSIX
/// assigns the lowest free descriptor, so all lower ones are in use.
pub fn descriptors_left(newest: &impl AsRawFd) -> u64 {
    let limit = getrlimit(Resource::RLIMIT_NOFILE).map_or(u64::MAX, |(soft, _)| soft);
    limit.saturating_sub(u64::from(newest.as_raw_fd().unsigned_abs()) + 1)
}

/// Returns warnings for the operator if the RTP port range overlaps the kernel's ephemeral ports or
/// exceeds the open files limit.
pub(crate) fn warnings(range: &RangeInclusive<u16>) -> Vec<String> {
    let read = |path: &str| std::fs::read_to_string(path).unwrap_or_default();
    let local = read("/proc/sys/net/ipv4/ip_local_port_range");
    let reserved = read("/proc/sys/net/ipv4/ip_local_reserved_ports");
    let limits = read("/proc/self/limits");
    [ephemeral_warning(range, &local, &reserved), files_warning(range, &limits)]
        .into_iter()
        .flatten()
        .collect()
}

fn ephemeral_warning(range: &RangeInclusive<u16>, local: &str, reserved: &str) -> Option<String> {
    let mut bounds = local.split_whitespace().map(str::parse::<u16>);
    let (Some(Ok(low)), Some(Ok(high))) = (bounds.next(), bounds.next()) else { return None };
    let reserved: Vec<RangeInclusive<u16>> =
        reserved.trim().split(',').filter_map(parse_range).collect();
    let exposed = range.clone().filter(|port| {
        (low..=high).contains(port) && !reserved.iter().any(|reserved| reserved.contains(port))
    });
    let exposed = exposed.count();
    (exposed > 0).then(|| {
        format!(
            "{exposed} RTP ports of {}-{} are in the ephemeral port range {low}-{high}, so other programs can take \
             them; choose a different RTP range, or set net.ipv4.ip_local_reserved_ports={}-{}",
            range.start(),
            range.end(),
            range.start(),
            range.end()
        )
    })
}

fn parse_range(text: &str) -> Option<RangeInclusive<u16>> {
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    Some(first.trim().parse().ok()?..=last.trim().parse().ok()?)
}

fn files_warning(range: &RangeInclusive<u16>, limits: &str) -> Option<String> {
    let line = limits.lines().find_map(|line| line.strip_prefix("Max open files"))?;
    let soft: usize = line.split_whitespace().next()?.parse().ok()?;
    let ports = range.clone().count();
    (soft < ports + RESERVED_FILE_DESCRIPTORS).then(|| {
        format!(
            "the open files limit of {soft} allows about {} of the {ports} RTP ports to be open at once; \
             raise the limit to {} or more",
            soft.saturating_sub(RESERVED_FILE_DESCRIPTORS),
            ports + RESERVED_FILE_DESCRIPTORS
        )
    })
}

/// The number of file descriptors assumed to be needed for everything except RTP sockets, such as
/// SIP connections, connections to the cluster nodes and logs.
const RESERVED_FILE_DESCRIPTORS: usize = 256;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ports_that_browsers_block_are_never_used() {
        let free_ports = |range| {
            let pool = RtpPortPool::new(IpAddr::from([127, 0, 0, 1]), range, 0, crate::Dscp::EF);
            let table = pool.table();
            let mut ports: Vec<u16> = table.even.iter().chain(&table.odd).copied().collect();
            ports.sort_unstable();
            ports
        };
        assert_eq!(free_ports(10_078..=10_082), [10_078, 10_079, 10_081, 10_082]);
        assert_eq!(free_ports(6_664..=6_670), [6_664, 6_670]);
    }

    #[test]
    fn overlap_with_ephemeral_ports_warns_unless_reserved() {
        let local = "32768\t60999\n";
        assert_eq!(ephemeral_warning(&(10_000..=20_000), local, "\n"), None);
        let warning = ephemeral_warning(&(32_000..=33_000), local, "\n")
            .expect("the overlap causes a warning");
        assert!(warning.contains("233 RTP ports") && warning.contains("32768-60999"), "{warning}");
        assert_eq!(ephemeral_warning(&(40_000..=41_000), local, "8080,40000-41000\n"), None);
        assert!(ephemeral_warning(&(40_000..=41_001), local, "8080,40000-41000\n").is_some());
        assert_eq!(ephemeral_warning(&(40_000..=41_000), "", ""), None);
    }

    #[test]
    fn low_open_files_limit_warns() {
        let limits = "Limit  Soft  Hard  Units\nMax open files            20000                20000                files\n";
        assert_eq!(files_warning(&(10_000..=19_999), limits), None);
        assert!(
            files_warning(&(10_000..=39_999), limits)
                .is_some_and(|warning| warning.contains("19744"))
        );
    }
}

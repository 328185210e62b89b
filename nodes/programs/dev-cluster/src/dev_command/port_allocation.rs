//! Assigns the ports of a development cluster. They are saved and reused after a restart, so that
//! scripts, phones and Prometheus keep working. If a saved port is in use, another one is chosen
//! and the user is told.

use std::{
    collections::BTreeMap,
    fs,
    net::{Ipv4Addr, SocketAddr, TcpListener, UdpSocket},
    path::Path,
};

use anyhow::{Context as _, bail};

use crate::{cli_args::DevArgs, demo_command::DemoPorts};

/// The range from which gRPC, HTTP and WebSocket ports are assigned. It is below the kernel's
/// ephemeral port range, so an outgoing connection cannot take the port of a process that is
/// restarting.
const PORT_RANGE: std::ops::Range<u16> = 30_100..32_700;
/// The default SIP port.
const DEFAULT_SIP_PORT: u16 = 5_060;
/// The amount by which the SIP ports are raised for the next attempt if one of them is in use, for
/// example from 5060 to 5160.
const SIP_STEP: u16 = 100;
/// The demo phones use the first gateway's SIP port plus this offset. Gateways use consecutive
/// ports, so the offset is larger than the maximum number of gateways to avoid a collision.
const PHONES_PORT_OFFSET: u16 = 20;
/// Name of the file in the development cluster's data directory that stores the assigned ports.
const PORTS_FILE: &str = "ports.json";
/// Key of the first gateway's SIP port in `ports.json`.
const SIP_KEY: &str = "sip";
/// Key of the port of the demo's appointment calendar in `ports.json`.
const CALENDAR_KEY: &str = "demo.http";

/// Port numbers by name, such as `sip`, `n1.grpc` and `n1.http`.
type PortsByName = BTreeMap<String, u16>;

/// The ports of one run, which stay reserved until this value is dropped.
#[derive(Debug, Default)]
pub(crate) struct DevPorts {
    assigned: PortsByName,
    /// Messages for the user about ports that have changed.
    pub(crate) notices: Vec<String>,
    scanner: PortScanner,
    reservations: Vec<UdpSocket>,
}

impl DevPorts {
    /// Reserves the ports saved in `ports.json` where they are free, and new ports for the rest.
    pub(crate) fn reserve(dir: &Path, args: &DevArgs) -> anyhow::Result<Self> {
        let mut ports = Self::default();
        let path = dir.join(PORTS_FILE);
        match fs::read(&path).map(|text| serde_json::from_slice(&text)) {
            Ok(Ok(assigned)) => ports.assigned = assigned,
            Ok(Err(error)) => ports.notices.push(format!(
                "the saved port list {} is invalid ({error}); choosing new ports",
                path.display()
            )),
            Err(_) => {}
        }
        ports.reserve_sip(args)?;
        let nodes = (1..=args.nodes).map(|number| format!("n{number}"));
        let gateways = (1..=args.gateways).map(|number| format!("g{number}"));
        let sockets = gateways.clone().map(|id| format!("{id}.ws"));
        let endpoints =
            nodes.chain(gateways).flat_map(|id| [format!("{id}.grpc"), format!("{id}.http")]);
        let others = ["d1.web", "d1.http", "w1.http"].map(ToOwned::to_owned);
        let missing: Vec<_> = endpoints
            .chain(sockets)
            .chain(others)
            .chain(args.demo.then(|| CALENDAR_KEY.to_owned()))
            .filter(|name| !ports.reuse_saved(name))
            .collect();
        missing.into_iter().try_for_each(|name| ports.assign_new(name))?;
        let temporary = dir.join("ports.json.new");
        fs::write(&temporary, serde_json::to_vec_pretty(&ports.assigned)?)?;
        fs::rename(temporary, &path).with_context(|| format!("cannot write {}", path.display()))?;
        Ok(ports)
    }

    /// Returns the gRPC and HTTP addresses of a process.
    pub(crate) fn grpc_and_http(&self, id: &str) -> anyhow::Result<(SocketAddr, SocketAddr)> {
        Ok((self.address(id, "grpc")?, self.address(id, "http")?))
    }

    /// Returns the web application's addresses for browsers and for monitoring.
    pub(crate) fn desk(&self, id: &str) -> anyhow::Result<(SocketAddr, SocketAddr)> {
        Ok((self.address(id, "web")?, self.address(id, "http")?))
    }

    /// Returns the address of a process's metrics and health endpoints.
    pub(crate) fn http(&self, id: &str) -> anyhow::Result<SocketAddr> {
        self.address(id, "http")
    }

    /// Returns a gateway's WebSocket address.
    pub(crate) fn ws(&self, id: &str) -> anyhow::Result<SocketAddr> {
        self.address(id, "ws")
    }

    fn address(&self, id: &str, kind: &str) -> anyhow::Result<SocketAddr> {
        let port = self.assigned.get(&format!("{id}.{kind}"));
        port.map(|port| loopback(*port)).with_context(|| {
            format!(
                "internal error: no port was assigned to process {id} of the development cluster"
            )
        })
    }

    /// Returns the SIP address of the gateway with this zero-based index.
    pub(crate) fn sip(&self, gateway: u16) -> SocketAddr {
        loopback(self.first_sip().saturating_add(gateway))
    }

    /// Returns the ports of the simulation, which `reserve` assigns only for `--demo`.
    pub(crate) fn demo(&self, args: &DevArgs) -> Option<DemoPorts> {
        let calendar = *self.assigned.get(CALENDAR_KEY).filter(|_| args.demo)?;
        Some(DemoPorts { phones: self.phones(), calendar })
    }

    /// Returns the port of the demo phones.
    fn phones(&self) -> u16 {
        self.first_sip().saturating_add(PHONES_PORT_OFFSET)
    }

    fn first_sip(&self) -> u16 {
        self.assigned.get(SIP_KEY).copied().unwrap_or(DEFAULT_SIP_PORT)
    }

    /// Reserves the SIP ports of the gateways and the demo phones. If a port is in use, it tries
    /// higher ports, unless the user chose the port with `--sip-port`, in which case it fails.
    fn reserve_sip(&mut self, args: &DevArgs) -> anyhow::Result<()> {
        let wanted = args.sip_port.unwrap_or(self.first_sip());
        let mut offsets: Vec<_> = (0..args.gateways).collect();
        offsets.extend(args.demo.then_some(PHONES_PORT_OFFSET));
        let mut first = wanted;
        while let Err(taken) = self.try_reserve_sip(first, &offsets)? {
            if args.sip_port.is_some() {
                bail!("SIP port {taken} is already in use; choose another with --sip-port");
            }
            first = first
                .checked_add(SIP_STEP)
                .context("found no free SIP port; set one with --sip-port")?;
        }
        if first != wanted {
            self.notices
                .push(format!("SIP port {wanted} is already in use; gateway SIP ports start at {first} from now on"));
        }
        self.assigned.insert(SIP_KEY.to_owned(), first);
        Ok(())
    }

    /// Tries to reserve the SIP port `first + offset` for each of `offsets`. If a port is in use,
    /// the inner `Err` holds its number.
    ///
    /// A port is reserved by binding it for UDP on 127.0.0.2. Other `cordboard dev` instances then
    /// see it as taken, but the gateway can still bind it on 127.0.0.1.
    fn try_reserve_sip(&mut self, first: u16, offsets: &[u16]) -> anyhow::Result<Result<(), u16>> {
        let mut reserved = Vec::new();
        for offset in offsets {
            let port = first.checked_add(*offset).with_context(|| {
                format!(
                    "cannot assign a port to every process: \
                port {first} + {offset} exceeds 65535; use a lower --sip-port"
                )
            })?;
            let is_free = UdpSocket::bind(loopback(port)).is_ok()
                && TcpListener::bind(loopback(port)).is_ok();
            match UdpSocket::bind((Ipv4Addr::new(127, 0, 0, 2), port)) {
                Ok(claim) if is_free => reserved.push(claim),
                Ok(_) | Err(_) => return Ok(Err(port)),
            }
        }
        self.reservations.extend(reserved);
        Ok(Ok(()))
    }

    /// Reserves the saved port for `name`. Returns false if there is none or it is in use.
    fn reuse_saved(&mut self, name: &str) -> bool {
        let reserved = self.assigned.get(name).and_then(|port| reserve_port(*port));
        let is_reserved = reserved.is_some();
        self.reservations.extend(reserved);
        is_reserved
    }

    /// Assigns a new free port to `name`, such as `n1.grpc`. It skips ports that are already saved
    /// in `ports.json`, because other processes of this cluster may need them.
    fn assign_new(&mut self, name: String) -> anyhow::Result<()> {
        let (port, reserved) =
            self.scanner.next(|port| self.assigned.values().all(|known| *known != port))?;
        self.reservations.push(reserved);
        if let Some(previous) = self.assigned.get(&name) {
            self.notices.push(format!(
                "port {previous} is already in use; {name} uses port {port} from now on"
            ));
        }
        self.assigned.insert(name, port);
        Ok(())
    }
}

/// Scans for ports that are neither in use nor reserved by another `cordboard dev`. It returns each
/// port at most once.
#[derive(Debug, Default)]
struct PortScanner {
    tried: u16,
    start: Option<u16>,
}

impl PortScanner {
    fn next(&mut self, fits: impl Fn(u16) -> bool) -> anyhow::Result<(u16, UdpSocket)> {
        let span = PORT_RANGE.end - PORT_RANGE.start;
        let start = *self.start.get_or_insert_with(|| {
            let mut random = [0; 2];
            // Start the port scan at a random position. If no random bytes are available, the scan
            // starts at the beginning of the range, which may be slower but still works.
            let _ = getrandom::fill(&mut random);
            u16::from_le_bytes(random) % span
        });
        while self.tried < span {
            let port = PORT_RANGE.start + (start + self.tried) % span;
            self.tried += 1;
            if fits(port)
                && let Some(reserved) = reserve_port(port)
            {
                return Ok((port, reserved));
            }
        }
        bail!(
            "cannot start the development cluster: no free port between {} and {}; stop programs that use these ports",
            PORT_RANGE.start,
            PORT_RANGE.end
        )
    }
}

/// Reserves a TCP port by binding the UDP port with the same number. Other `cordboard dev` runs
/// then see the port as taken, even while the process that listens on it is down.
fn reserve_port(port: u16) -> Option<UdpSocket> {
    UdpSocket::bind(loopback(port)).ok().filter(|_| TcpListener::bind(loopback(port)).is_ok())
}

fn loopback(port: u16) -> SocketAddr {
    SocketAddr::from((Ipv4Addr::LOCALHOST, port))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli_args::parse_dev_args;

    /// First SIP port for these tests, away from the ports that users and other tests use.
    const TEST_SIP_PORT: u16 = 8_600;

    fn args(line: &str) -> DevArgs {
        parse_dev_args(line).expect("the arguments parse")
    }

    #[test]
    fn concurrent_scanners_never_return_the_same_port() {
        let mut both = [(); 2].map(|()| PortScanner { start: Some(0), ..PortScanner::default() });
        let given: Vec<_> = (0..20)
            .map(|turn| both[turn % 2].next(|_| true).expect("a free port is found"))
            .collect();
        let different: std::collections::BTreeSet<_> = given.iter().map(|(port, _)| port).collect();
        assert_eq!(different.len(), 20);
    }

    #[test]
    fn saved_ports_are_reused_and_new_processes_get_new_ones() {
        let dir = tempfile::tempdir().expect("a temporary directory is created");
        let first = DevPorts::reserve(dir.path(), &args(&format!("--sip-port {TEST_SIP_PORT}")))
            .expect("the ports are reserved")
            .assigned;
        let again = DevPorts::reserve(dir.path(), &args("")).expect("the ports are reserved");
        assert_eq!(
            (again.assigned.clone(), again.notices.as_slice()),
            (first.clone(), [].as_slice())
        );
        drop(again);
        let more = DevPorts::reserve(dir.path(), &args("--nodes 5"))
            .expect("the ports are reserved")
            .assigned;
        assert!(
            first.iter().all(|(name, port)| more.get(name) == Some(port)),
            "{first:?} {more:?}"
        );
        let different: std::collections::BTreeSet<_> = more.values().collect();
        assert_eq!((more.len(), different.len()), (20, 20), "{more:?}");
        let fewer = DevPorts::reserve(dir.path(), &args("--nodes 1 --gateways 1"))
            .expect("the ports are reserved")
            .assigned;
        assert_eq!(fewer, more, "the ports of processes that are not started stay saved");
    }

    #[test]
    fn busy_port_is_replaced_reported_and_saved() {
        let dir = tempfile::tempdir().expect("a temporary directory is created");
        let line = format!("--sip-port {}", TEST_SIP_PORT + 10);
        let first =
            DevPorts::reserve(dir.path(), &args(&line)).expect("the ports are reserved").assigned;
        let blocker =
            TcpListener::bind(loopback(first["n2.http"])).expect("the saved port is free");
        let second = DevPorts::reserve(dir.path(), &args("")).expect("the ports are reserved");
        let changed: Vec<_> =
            first.iter().filter(|(name, port)| second.assigned[*name] != **port).collect();
        assert_eq!(changed, [(&"n2.http".to_owned(), &first["n2.http"])]);
        let [notice] = second.notices.as_slice() else { panic!("{:?}", second.notices) };
        assert!(
            notice.contains(&first["n2.http"].to_string())
                && notice.contains(&second.assigned["n2.http"].to_string())
        );
        let assigned = second.assigned.clone();
        drop((second, blocker));
        assert_eq!(
            DevPorts::reserve(dir.path(), &args("")).expect("the ports are reserved").assigned,
            assigned
        );
    }

    #[test]
    fn busy_sip_port_fails_only_if_requested_explicitly() {
        let dirs = [(); 2].map(|()| tempfile::tempdir().expect("a temporary directory is created"));
        let line = format!("--demo --sip-port {}", TEST_SIP_PORT + 20);
        let _running =
            DevPorts::reserve(dirs[0].path(), &args(&line)).expect("the ports are reserved");
        let refused = DevPorts::reserve(dirs[1].path(), &args(&line))
            .expect_err("an explicit SIP port that is in use is rejected")
            .to_string();
        assert!(
            refused.contains(&(TEST_SIP_PORT + 20).to_string()) && refused.contains("--sip-port"),
            "{refused}"
        );
        fs::write(dirs[1].path().join(PORTS_FILE), format!("{{\"sip\": {}}}", TEST_SIP_PORT + 21))
            .expect("the write succeeds");
        let moved =
            DevPorts::reserve(dirs[1].path(), &args("--demo")).expect("the ports are reserved");
        assert_eq!(moved.sip(1), loopback(TEST_SIP_PORT + 21 + SIP_STEP + 1));
        assert_eq!(
            (moved.phones(), moved.notices.len()),
            (TEST_SIP_PORT + 21 + SIP_STEP + PHONES_PORT_OFFSET, 1)
        );
    }

    #[test]
    fn invalid_ports_file_is_ignored_with_a_notice() {
        let dir = tempfile::tempdir().expect("a temporary directory is created");
        fs::write(dir.path().join(PORTS_FILE), "{\"sip\": 70000}").expect("the write succeeds");
        let ports =
            DevPorts::reserve(dir.path(), &args(&format!("--sip-port {}", TEST_SIP_PORT + 50)))
                .expect("the ports are reserved");
        assert!(ports.notices[0].contains(PORTS_FILE), "{:?}", ports.notices);
    }
}

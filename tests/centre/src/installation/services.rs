//! DNS, and the services that a centre rents: the S3 store, the SMS carrier, the mail servers and a speech engine.

use std::{fs, net::ToSocketAddrs as _};

use tests::{
    fault_injection::test_network::run,
    port_reservation::ReservedPortRange,
    servers::{
        mail_servers::MailServers, s3_server::S3Server, sms_carrier::SmsCarrier,
        stt_server::SttServer,
    },
};

use super::{OTHER_MACHINES, PROCESSES, Site, retry, run_line};
use crate::{people, sandbox::SCRATCH};

/// The name under which the machines reach every server on the sandbox's own loopback interface.
pub(super) const SERVICES_HOST: &str = "services.centre.test";

pub(crate) struct Services {
    pub(super) s3: S3Server,
    pub(crate) sms: SmsCarrier,
    pub(crate) mail: MailServers,
    pub(crate) engine: SttServer,
    _ports: ReservedPortRange,
}

impl Services {
    pub(super) fn start(site: &Site) -> anyhow::Result<Self> {
        // The shared fixtures listen on loopback, so the sandbox forwards TCP connections there.
        run_line("sysctl -qw net.ipv4.conf.all.route_localnet=1")?;
        let rules = format!(
            "add table ip services; \
             add chain ip services in {{ type nat hook prerouting priority -100; }}; \
             add rule ip services in ip daddr {} ip protocol tcp dnat to 127.0.0.1",
            site.net.host_address()
        );
        run(&["nft", &rules])?;

        let ports = ReservedPortRange::reserve()?;
        Ok(Self {
            s3: S3Server::start(&ports)?,
            sms: SmsCarrier::start()?,
            mail: MailServers::start_as(SERVICES_HOST, &ports, true)?,
            engine: people::start_engine()?,
            _ports: ports,
        })
    }
}

/// Starts the only DNS server of the sandbox. Each machine is `ID.centre.test`.
pub(super) fn start_dns(site: &mut Site) -> anyhow::Result<()> {
    let machines = PROCESSES.into_iter().chain(OTHER_MACHINES);
    let mut hosts: String =
        machines.map(|id| format!("{} {id}.centre.test\n", site.ip(id))).collect();
    hosts += &format!("{} sip.carrier.test edge.carrier.test\n", site.ip("sbc"));
    hosts += &format!("{} {SERVICES_HOST}\n", site.net.host_address());
    fs::write(format!("{SCRATCH}/hosts"), hosts)?;
    fs::write(format!("{SCRATCH}/resolv.conf"), format!("nameserver {}\n", site.ip("dns")))?;

    let command_line = format!(
        "dnsmasq --no-daemon --conf-file=/dev/null --no-resolv --no-hosts --local=/#/ \
         --local-ttl=30 --addn-hosts={SCRATCH}/hosts"
    );
    site.launch("dns", &command_line)?;
    retry("the DNS server answers", || Ok((SERVICES_HOST, 0).to_socket_addrs().map(drop)?))
}

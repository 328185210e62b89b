//! The carrier's session border controller (SBC): Kamailio with rtpengine.

use std::fs;

use anyhow::ensure;

use super::{GATEWAYS, Site, retry, run_line};
use crate::{
    options::{Options, RecordRoute},
    sandbox::SCRATCH,
};

/// The SIP port of all customers' phones, at the sandbox's own address.
pub(crate) const CUSTOMERS_PORT: u16 = 5_080;

pub(super) fn start(site: &mut Site, options: &Options) -> anyhow::Result<()> {
    let address = site.ip("sbc").to_string();
    let rtpengine = format!(
        "rtpengine --config-file=none --table=-1 --foreground --log-stderr --log-level=4 \
         --num-threads=2 --delete-delay=2 --listen-ng=127.0.0.1:2223 --interface={address}"
    );
    site.launch_companion("sbc", &rtpengine)?;
    // Kamailio would avoid rtpengine for a minute if its first request failed.
    retry("rtpengine listens", || {
        let sockets = run_line(&format!("ip netns exec {} ss -lun", site.net.namespace("sbc")))?;
        ensure!(sockets.contains(":2223"), "{sockets}");
        Ok(())
    })?;

    let transport = options.transport.as_str();
    let profile = if transport == "tls" { "RTP/SAVP" } else { "RTP/AVP" };
    let gateways = GATEWAYS.map(|id| format!("1 {}\n", gateway_uri(id, transport)));
    fs::write(format!("{SCRATCH}/gateways.list"), gateways.concat())?;

    let route = match options.record_route {
        RecordRoute::Name => "edge.carrier.test",
        RecordRoute::Address => &address,
    };
    let configuration = include_str!("../../config/kamailio.cfg")
        .replace("{address}", &address)
        .replace("{route}", route)
        .replace("{transport}", transport)
        .replace("{profile}", profile)
        .replace("{folder}", SCRATCH)
        .replace("{customers}", &format!("{}:{CUSTOMERS_PORT}", site.net.host_address()));
    fs::write(format!("{SCRATCH}/kamailio.cfg"), configuration)?;
    site.launch("sbc", &format!("kamailio -DD -E -m 128 -Y {SCRATCH} -f {SCRATCH}/kamailio.cfg"))
}

fn gateway_uri(id: &str, transport: &str) -> String {
    let port = if transport == "tls" { 5061 } else { 5060 };
    format!("sip:{id}.centre.test:{port};transport={transport}")
}

fn kamcmd(arguments: &str) -> anyhow::Result<String> {
    run_line(&format!("kamcmd -s unix:{SCRATCH}/kamailio.sock {arguments}"))
}

/// Stops the SBC's new calls to a gateway, or lets its health checks decide again.
pub(crate) fn set_gateway_enabled(
    id: &str,
    transport: &str,
    is_enabled: bool,
) -> anyhow::Result<()> {
    let state = if is_enabled { "ip" } else { "d" };
    let reply = kamcmd(&format!("dispatcher.set_state {state} 1 {}", gateway_uri(id, transport)))?;
    ensure!(!reply.contains("error"), "{reply}");
    Ok(())
}

/// Waits until the SBC sends calls to every gateway that is enabled.
pub(crate) fn wait_for_gateways() -> anyhow::Result<()> {
    retry("the SBC uses every gateway", || {
        let list = kamcmd("dispatcher.list")?;
        let settled = list.matches("FLAGS: A").chain(list.matches("FLAGS: D"));
        ensure!(settled.count() == GATEWAYS.len(), "{list}");
        Ok(())
    })
}

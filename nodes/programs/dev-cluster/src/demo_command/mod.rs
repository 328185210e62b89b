//! The `cordboard demo` command, which simulates callers, agents, a carrier and customers who write
//! for a development cluster. It runs as a child of `cordboard dev --demo` and uses SIP and RTP like
//! any phone.

mod demo_agent_states;
pub(crate) mod demo_appointments;
mod demo_call_timings;
pub(crate) mod demo_carrier;
mod demo_customers;
mod demo_phones;
mod rtp_tone_stream;
mod speaking_caller;

use std::{
    net::{Ipv4Addr, UdpSocket},
    sync::{Arc, atomic::AtomicBool, mpsc},
};

use anyhow::Context as _;
use proto::v1::SourceFile;

use crate::cli_args::DemoArgs;
pub(crate) use demo_agent_states::log_out;
use demo_phones::DemoPhones;

/// Names of the simulated agents.
pub(crate) const AGENTS: [&str; 4] = ["demo1", "demo2", "demo3", "demo4"];
/// Display names, teams and queues of the simulated agents, in the order of `AGENTS`.
const AGENT_PROFILES: [(&str, &str, &str); 4] = [
    ("Clara Weiss", "north", "support, sales, billing"),
    ("David Okafor", "south", "support, sales"),
    ("Elena Rossi", "south", "support, sales"),
    ("Farid Haddad", "south", "support"),
];
/// The numbers that simulated callers dial. The demo configuration defines both.
const NUMBERS: [&str; 2] = ["5000", "5001"];

/// The ports on which the simulation listens.
#[derive(Debug, Clone, Copy)]
pub(crate) struct DemoPorts {
    /// The SIP port of the simulated phones.
    pub(crate) phones: u16,
    /// The HTTP port of the appointment calendar.
    pub(crate) calendar: u16,
}

/// Returns the SIP URI of a demo agent's phone.
pub(crate) fn contact(name: &str, port: u16) -> String {
    format!("sip:{name}@{}:{port}", Ipv4Addr::LOCALHOST)
}

/// Returns the YAML configuration that defines the demo agents, whose phones listen on `port`.
pub(crate) fn agent_documents(port: u16) -> SourceFile {
    let text = AGENTS.into_iter().zip(AGENT_PROFILES).map(|(name, (title, team, queues))| {
        let contact = contact(name, port);
        let profile = format!("title: {title}\nteam: {team}\nqueues: [{queues}]");
        format!("kind: Agent\nname: {name}\ncontact: {contact}\n{profile}\nstart: ready\n")
    });
    SourceFile { name: "demo-agents.yaml".into(), text: text.collect::<Vec<_>>().join("---\n") }
}

/// Runs the simulation until `stop` completes.
pub(crate) async fn run(args: DemoArgs, stop: impl Future<Output = ()>) -> anyhow::Result<()> {
    let tls = args.trust;
    let address = (Ipv4Addr::LOCALHOST, args.agents_port);
    let socket = UdpSocket::bind(address).with_context(|| {
        format!("the demo phones cannot listen on {}:{} (UDP)", address.0, address.1)
    })?;
    let is_campaign_running = Arc::<AtomicBool>::default();
    let (callers, speaking_callers) = mpsc::channel();
    let phones =
        DemoPhones::new(socket, args.gateway, Arc::clone(&is_campaign_running), speaking_callers)?;
    // The simulation thread is never stopped and ends with the process. Its calls are not hung up,
    // because the cluster must also cope with real callers that vanish.
    let simulation = tokio::task::spawn_blocking(move || phones.run());
    tokio::select! {
        outcome = simulation => outcome?,
        () = demo_agent_states::keep_agents_ready(&tls, &args.nodes) => Ok(()),
        () = demo_agent_states::watch_campaigns(&tls, &args.nodes, &is_campaign_running) => Ok(()),
        () = Box::pin(demo_customers::write_to_shop(&tls, &args.nodes)) => Ok(()),
        outcome = demo_appointments::serve(args.calendar_port) => outcome,
        () = speaking_caller::send_callers(&tls, &args.nodes, callers), if args.speaking_caller => Ok(()),
        () = stop => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn documents_list_every_agent_with_the_given_port() {
        let file = agent_documents(25_080);
        assert_eq!(file.text.split("---\n").count(), AGENTS.len());
        for name in AGENTS {
            assert!(
                file.text.contains(&format!("contact: sip:{name}@127.0.0.1:25080\n")),
                "{}",
                file.text
            );
        }
    }
}

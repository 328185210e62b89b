//! A test fixture with a cluster, agents, a carrier and the outbound campaign `renewals`.

use std::{collections::BTreeSet, fs, net::SocketAddr, ops::Range, sync::Arc, time::Duration};

use anyhow::{Context as _, ensure};
use serde_json::Value;

use crate::{
    call_fixture::CallParticipant,
    cli_runner::combined_output,
    condition_polling::{DEFAULT_TIMEOUT, hold_for, wait_for, wait_with_timeout},
    dev_cluster::{DevCluster, DevClusterOptions},
    http_client,
    port_reservation::ReservedPortRange,
    sip_test_phone::{CallAnswerPolicy, SipTestPhone, TestCallState},
};

/// `CARRIER` and `AGENTS` stand for SIP ports, also in the configuration that a test adds.
const CONFIG: &str = "\
--- { kind: Centre, name: main, country: DE, zone: Europe/Berlin }
--- { kind: Trunk, name: carrier, addresses: [127.0.0.1/32], prefixes: ['+'], hosts: [{ host: 127.0.0.1, port: CARRIER }] }
--- { kind: Queue, name: support, wrap_up_seconds: 0, rona: stay-ready }
--- { kind: Number, name: '5000', route: { queue: support } }
--- { kind: Agent, name: anna, contact: 'sip:anna@127.0.0.1:AGENTS', queues: [support], start: ready }
";
/// The dialler asks the database every second, so it would have dialled within this time.
const QUIET_TIME: Duration = Duration::from_secs(3);

/// The SIP peer to which the trunk sends the campaign's calls.
#[derive(Clone, Copy, Debug)]
pub enum Carrier {
    /// [`CampaignFixture::carrier`].
    TestPhone,
    /// A SIPp process that the test starts on [`CampaignFixture::sipp_port`].
    Sipp,
}

/// A cluster with the campaign `renewals`, and the agent `anna` in the queue `support`.
#[derive(Debug)]
pub struct CampaignFixture {
    /// The cluster under test.
    pub cluster: DevCluster,
    /// The phones of all contacts, which answer at once.
    pub carrier: CallParticipant,
    /// The phones of all agents, which answer at once.
    pub agents: CallParticipant,
    /// The port that is reserved for SIPp.
    pub sipp_port: u16,
    desk: SocketAddr,
    token: String,
}

impl CampaignFixture {
    /// Starts the cluster, and applies the campaign's document. The configuration in `options` is
    /// added to the fixture's own.
    pub fn start(
        options: DevClusterOptions,
        peer: Carrier,
        campaign: &str,
    ) -> anyhow::Result<Self> {
        let ports = Arc::new(ReservedPortRange::reserve()?);
        let carrier = CallParticipant::new(&ports, 500, CallAnswerPolicy::Answer)?;
        let agents = CallParticipant::new(&ports, 700, CallAnswerPolicy::Answer)?;
        let sipp_port = ports.next_port()?;
        let carrier_port = match peer {
            Carrier::TestPhone => carrier.port(),
            Carrier::Sipp => sipp_port,
        };
        let config = format!("{CONFIG}{}", options.config)
            .replace("CARRIER", &carrier_port.to_string())
            .replace("AGENTS", &agents.port().to_string());
        let mut cluster = DevCluster::start_on(ports, DevClusterOptions { config, ..options })?;
        cluster.apply(campaign)?;
        let create = ["token", "create", "test", "--role", "admin", "--rate-limit", "1000000"];
        let token = cluster.query(&create)?["token"].as_str().context("no token")?.to_owned();
        let fixture = Self { desk: cluster.desk()?, cluster, carrier, agents, sipp_port, token };
        fixture.wait_for_state("stopped")?;
        Ok(fixture)
    }

    /// Sends a REST request, which must succeed.
    pub fn rest(&self, method: &str, path: &str, body: &str) -> anyhow::Result<Value> {
        let headers =
            format!("Authorization: Bearer {}\r\nContent-Type: application/json", self.token);
        let line = format!("{method} /api/v1{path}");
        let (head, body) = http_client::send(self.desk, &line, &headers, body)?;
        ensure!(head.contains(" 200 "), "{line}: {head} {}", String::from_utf8_lossy(&body));
        Ok(serde_json::from_slice(&body)?)
    }

    /// Reads the campaign, or one of its lists such as `/contacts`.
    pub fn get(&self, list: &str) -> anyhow::Result<Value> {
        self.rest("GET", &format!("/campaigns/renewals{list}"), "")
    }

    /// Runs `cordctl`, which must succeed.
    pub fn cordctl(&self, arguments: &[&str]) -> anyhow::Result<()> {
        let output = self.cluster.cordctl(arguments)?;
        ensure!(output.status.success(), "{arguments:?}: {}", combined_output(&output));
        Ok(())
    }

    /// Imports a spreadsheet of the contacts with these indexes.
    pub fn import(&self, contacts: Range<usize>) -> anyhow::Result<()> {
        let rows = contacts.map(|index| format!("{},Contact {index}\n", contact_number(index)));
        let file = self.cluster.dir().join("list.csv");
        fs::write(&file, format!("phone,name\n{}", rows.collect::<Vec<_>>().concat()))?;
        self.cordctl(&["campaign", "import", "renewals", &file.to_string_lossy(), "--yes"])
    }

    /// Starts the campaign.
    pub fn start_campaign(&self) -> anyhow::Result<()> {
        self.cordctl(&["campaign", "start", "renewals"])
    }

    /// Returns true if the campaign has no contacts left.
    #[must_use]
    pub fn is_finished(&self) -> bool {
        self.get("").is_ok_and(|campaign| campaign["state"] == "finished")
    }

    /// Waits until the campaign is in this state, and returns it.
    pub fn wait_for_state(&self, state: &str) -> anyhow::Result<Value> {
        wait_for(state, || self.get("").ok().filter(|campaign| campaign["state"] == state))
            .with_context(|| self.diagnostics())
    }

    /// Returns the number of each call that the test phone has received as the carrier, in order.
    #[must_use]
    pub fn dialled(&self) -> Vec<String> {
        let calls = self.carrier.phone.calls().into_iter();
        calls.filter(|call| !call.outgoing).map(|call| call.local_user).collect()
    }

    /// Checks that the test phone receives no further call as the carrier.
    pub fn expect_no_new_call(&self, why: &str) -> anyhow::Result<()> {
        let before = self.dialled();
        hold_for(why, QUIET_TIME, || self.dialled() == before)
    }

    /// Lets the contacts answer and soon hang up, until the condition holds.
    pub fn take_calls_until(&self, what: &str, condition: impl Fn() -> bool) -> anyhow::Result<()> {
        let (phone, mut answered) = (&self.carrier.phone, BTreeSet::new());
        let finished = wait_with_timeout(what, DEFAULT_TIMEOUT * 2, || {
            answer_or_hang_up(phone, &mut answered);
            condition().then_some(())
        });
        finished.with_context(|| self.diagnostics())
    }

    /// Returns the campaign's state and attempts, for the message of a failed test.
    #[must_use]
    pub fn diagnostics(&self) -> String {
        let show = |list| self.get(list).map_or_else(|it| format!("{it:#}"), |it| it.to_string());
        format!("{}\n{}", show(""), show("/attempts"))
    }
}

/// Returns the document of a campaign that may dial at any time, with these further YAML fields.
#[must_use]
pub fn always_open_campaign(fields: &str) -> String {
    let common = "kind: Campaign, name: renewals, caller_id: '+4930555000'";
    format!("{{ {common}, hours: [Mon-Sun 0:00-24:00], {fields} }}")
}

/// Returns the phone number of the contact with this index.
#[must_use]
pub fn contact_number(index: usize) -> String {
    format!("+4930555{:04}", 1_000 + index)
}

/// Answers the ringing calls, and ends those that were already connected at the previous poll.
pub(crate) fn answer_or_hang_up(phone: &SipTestPhone, answered: &mut BTreeSet<String>) {
    for call in phone.calls() {
        if call.state == TestCallState::Ringing {
            phone.answer(&call.id);
        } else if call.state == TestCallState::Up && !answered.insert(call.id.clone()) {
            phone.hang_up(&call.id);
        }
    }
}

//! A test fixture for faults of the history database and the recording store: a cluster under load
//! from recorded calls, voice campaigns and SMS.
//!
//! The carrier, the SMSC and the fixture keep their own lists of what has happened, and the
//! invariants compare the cluster with those.

mod invariants;
mod traffic;
mod user_changes;

use std::{collections::BTreeMap, fs, path::Path, sync::Arc, thread, time::Duration};

use anyhow::{Context as _, ensure};
use nix::sys::signal::Signal;
use serde_json::Value;

pub use self::user_changes::PreparedChanges;
use self::{
    traffic::{Phones, RestClient, Traffic},
    user_changes::UserChanges,
};
use crate::{
    campaign_fixture::contact_number,
    cluster_process::ClusterProcess,
    condition_polling::{hold_for, wait_with_timeout},
    dev_cluster::{DevCluster, DevClusterOptions},
    port_reservation::ReservedPortRange,
    sms_carrier::SmsCarrier,
};

/// `CARRIER` and `AGENTS` stand for SIP ports.
const CONFIG: &str = "\
--- { kind: Centre, name: main, country: DE, zone: Europe/Berlin, recording: { inbound: always } }
--- { kind: Trunk, name: carrier, addresses: [127.0.0.1/32], prefixes: ['+'], hosts: [{ host: 127.0.0.1, port: CARRIER }] }
--- { kind: Queue, name: support, wrap_up_seconds: 0, rona: stay-ready }
--- { kind: Queue, name: renewals, wrap_up_seconds: 0, rona: stay-ready }
--- { kind: Queue, name: offers, wrap_up_seconds: 0, rona: stay-ready }
--- { kind: Agent, name: anna, contact: 'sip:anna@127.0.0.1:AGENTS', queues: [support], start: ready }
--- { kind: Agent, name: boris, contact: 'sip:boris@127.0.0.1:AGENTS', queues: [renewals], start: ready }
--- { kind: Agent, name: clara, contact: 'sip:clara@127.0.0.1:AGENTS', queues: [offers], start: ready }
--- { kind: SmsProvider, name: carrier, sender: '+4930555000', segments_per_second_max: 100, concurrency_max: 50, smpp: { host: 127.0.0.1, port: SMSC, system_id: acme, secret: smpp-password } }
--- { kind: SmsTemplate, name: thanks, text: 'Thank you for calling.' }
--- { kind: SmsTemplate, name: reminder, text: 'See you tomorrow.' }
--- { kind: Flow, name: welcome, steps: [{ sms: thanks }, { queue: support }] }
--- { kind: Number, name: '5000', route: { flow: welcome } }
--- { kind: Campaign, name: renewals, queue: renewals, caller_id: '+4930555000', hours: [Mon-Sun 0:00-24:00] }
--- { kind: Campaign, name: offers, queue: offers, caller_id: '+4930555000', hours: [Mon-Sun 0:00-24:00] }
--- { kind: Campaign, name: reminders, mode: sms, sms_template: reminder, calls_per_second_max: 2, hours: [Mon-Sun 0:00-24:00] }
--- { kind: Tenant, name: acme }
--- { kind: Queue, name: sales, tenant: acme }
";
/// The password that the SMSC expects, which is the value of the secret `smpp-password`.
pub const SMPP_PASSWORD: &str = "hush";
/// The number of contacts in each campaign, which no test reaches.
const CONTACTS: usize = 1_500;
/// How long the cluster may take to catch up. The lease of a killed worker must expire first.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(90);
/// The pause after a failed check. Most checks run `cordctl`, which would take the cluster's CPU time.
const RETRY_PAUSE: Duration = Duration::from_millis(250);

/// The people whom the cluster reaches in one way. Each source has its own phone numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Source {
    /// The voice campaign `renewals`.
    Renewals,
    /// The voice campaign `offers`, which [`DatabaseFixture::make_changes`] stops.
    Offers,
    /// The SMS campaign `reminders`.
    Reminders,
    /// The text messages that the IVR flow sends to inbound callers.
    Flow,
    /// The text messages that a client of the REST API sends.
    Api,
}

impl Source {
    /// The sources that last for a whole test.
    pub const CONTINUOUS: [Self; 4] = [Self::Renewals, Self::Reminders, Self::Flow, Self::Api];
    const CAMPAIGNS: [(Self, &str); 3] =
        [(Self::Renewals, "renewals"), (Self::Offers, "offers"), (Self::Reminders, "reminders")];

    /// Returns the phone number of a person. Sources reach people in the order of their indexes.
    #[must_use]
    pub fn number(self, index: usize) -> String {
        // The last digit makes the SMSC accept the message.
        let mobile = |series: u8| format!("+49151{series}00{index:04}1");
        match self {
            Self::Renewals => contact_number(index),
            Self::Offers => contact_number(CONTACTS + index),
            Self::Reminders => mobile(1),
            Self::Flow => mobile(2),
            Self::Api => mobile(3),
        }
    }
}

/// A cluster under load, with the lists against which it is checked.
#[derive(Debug)]
pub struct DatabaseFixture {
    traffic: Traffic,
    /// The nodes, gateways, the worker `w1` and the desk `d1`, by ID.
    processes: BTreeMap<String, ClusterProcess>,
    /// The cluster under test.
    pub cluster: DevCluster,
    smsc: SmsCarrier,
    rest: RestClient,
    changes: UserChanges,
    /// The audio file of each complete recording that has been played, by its ID.
    played: BTreeMap<String, Vec<u8>>,
}

impl DatabaseFixture {
    /// Starts the cluster with this database, and waits until every source has reached somebody.
    /// The fixture replaces the configuration in `options`.
    pub fn start(
        ports: Arc<ReservedPortRange>,
        database: &str,
        mut options: DevClusterOptions,
    ) -> anyhow::Result<Self> {
        let (phones, smsc) = (Phones::open(&ports)?, SmsCarrier::start()?);
        let config = CONFIG
            .replace("CARRIER", &phones.carrier.port().to_string())
            .replace("AGENTS", &phones.agents.port().to_string())
            .replace("SMSC", &smsc.smpp_port.to_string());
        // Recording policies and campaigns are refused until the worker has connected.
        options.config = "{ kind: Queue, name: support }".to_owned();
        options.dev_flags.push(format!("--database={database}"));
        let mut cluster = DevCluster::start_on(ports, options)?;
        let secret = cluster.dir().join("smpp-password");
        fs::write(&secret, SMPP_PASSWORD)?;
        cluster.query(&[
            "secret",
            "set",
            "smpp-password",
            "--from-file",
            &secret.to_string_lossy(),
        ])?;
        cluster.apply(&config)?;

        let mut ids: Vec<String> = cluster.processes()?.into_iter().map(|it| it.id).collect();
        ids.extend(["w1".to_owned(), "d1".to_owned()]);
        let mut processes = BTreeMap::new();
        for id in ids {
            processes.insert(id.clone(), ClusterProcess::take_over(&mut cluster, &id)?);
        }

        let rest = RestClient::create(&mut cluster)?;
        let traffic = Traffic::start(phones, rest.clone(), cluster.sip(1));
        let (changes, played) = Default::default();
        let fixture = Self { traffic, processes, cluster, smsc, rest, changes, played };
        for (source, campaign) in Source::CAMPAIGNS {
            let list = fixture.cluster.dir().join(format!("{campaign}.csv"));
            write_list(&list, (0..CONTACTS).map(|index| source.number(index)))?;
            fixture.cordctl(&["campaign", "import", campaign, &list.to_string_lossy(), "--yes"])?;
            fixture.cordctl(&["campaign", "start", campaign])?;
        }
        fixture.wait_for_traffic(&Source::CONTINUOUS)?;
        Ok(fixture)
    }

    /// Runs `cordctl` in the tenant `main` until it succeeds, and returns its JSON output.
    pub fn cordctl(&self, arguments: &[&str]) -> anyhow::Result<Value> {
        self.cluster.query_until(&[&["--tenant", "main"], arguments].concat(), |_| true)
    }

    /// Returns a node, a gateway, the worker `w1` or the desk `d1`.
    pub fn process(&mut self, id: &str) -> anyhow::Result<&mut ClusterProcess> {
        self.processes.get_mut(id).with_context(|| format!("the cluster has no process {id}"))
    }

    /// Restarts a process. As a load balancer would, it first sends new inbound calls to the other
    /// gateway. It returns when an inbound call has succeeded since.
    pub fn restart(&mut self, id: &str) -> anyhow::Result<()> {
        self.route_inbound_calls(Some(if id == "g1" { 2 } else { 1 }));
        self.process(id)?.restart()?;
        self.wait_for_inbound_calls(1)
    }

    /// Restarts the worker with another `--database`, and does not wait until it is ready.
    pub fn switch_database(&mut self, url: &str) -> anyhow::Result<()> {
        let worker = self.process("w1")?;
        worker.stop(Signal::SIGTERM)?;
        worker.environment.insert("CORDBOARD_DATABASE".to_owned(), url.to_owned());
        worker.start()
    }

    /// Waits until the current inbound call has ended, and sends the next ones to a gateway, counting
    /// from 1. With `None`, nobody calls.
    pub fn route_inbound_calls(&self, gateway: Option<u16>) {
        self.traffic.route_inbound_calls(gateway.map(|number| self.cluster.sip(number)));
    }

    /// Returns how often the carrier or the SMSC was asked to reach each number.
    pub fn contacted(&self) -> anyhow::Result<BTreeMap<String, usize>> {
        let submits = self.smsc.log("submits")?;
        let texted =
            submits.iter().filter_map(|submit| Some(format!("+{}", submit["to"].as_str()?)));
        let mut counts = BTreeMap::new();
        for number in texted.chain(self.traffic.dialled()) {
            *counts.entry(number).or_default() += 1;
        }
        Ok(counts)
    }

    /// Returns the index after that of the last person whom a source has reached.
    pub fn progress(&self, source: Source) -> anyhow::Result<usize> {
        let contacted = self.contacted()?;
        let last = (0..CONTACTS).rfind(|index| contacted.contains_key(&source.number(*index)));
        Ok(last.map_or(0, |index| index + 1))
    }

    /// Waits until each source has reached two further people, and has passed all who have opted out.
    pub fn wait_for_traffic(&self, sources: &[Source]) -> anyhow::Result<()> {
        let mut goals = Vec::new();
        for &source in sources {
            goals.push((
                source,
                (self.progress(source)? + 2).max(self.changes.opt_outs_end(source) + 1),
            ));
        }
        for (source, goal) in goals {
            self.wait(&format!("{source:?} has reached {goal} people"), || {
                let progress = self.progress(source)?;
                ensure!(progress >= goal, "it has reached {progress}");
                Ok(())
            })?;
        }
        Ok(())
    }

    /// Waits until this many further inbound calls have reached an agent and ended.
    pub fn wait_for_inbound_calls(&self, count: usize) -> anyhow::Result<()> {
        let answered =
            || self.traffic.inbound_calls().iter().filter(|call| call.is_answered).count();
        let goal = answered() + count;
        self.wait("inbound calls continue", || {
            ensure!(answered() >= goal, "{} of {goal} calls were answered", answered());
            Ok(())
        })
    }

    /// Checks that nobody is called or texted for this long, while inbound calls continue.
    pub fn expect_no_outbound_traffic(&self, duration: Duration) -> anyhow::Result<()> {
        self.wait_for_inbound_calls(2)?;
        let before = self.contacted()?;
        hold_for("nobody is called or texted", duration, || {
            self.contacted().is_ok_and(|now| now == before)
        })
    }

    /// Repeats a check until it passes. A timeout reports its last error and the cluster's status.
    pub fn wait<T>(
        &self,
        what: &str,
        mut check: impl FnMut() -> anyhow::Result<T>,
    ) -> anyhow::Result<T> {
        let mut last_error = String::new();
        let passed = wait_with_timeout(what, RECOVERY_TIMEOUT, || {
            let passed = check().inspect_err(|error| last_error = format!("{error:#}")).ok();
            if passed.is_none() {
                thread::sleep(RETRY_PAUSE);
            }
            passed
        });
        passed.with_context(|| {
            format!("{last_error}\nstatus: {}", self.cluster.query(&["status"]).unwrap_or_default())
        })
    }
}

/// Writes a CSV file for `cordctl campaign import` or `cordctl do-not-call import`.
pub fn write_list(file: &Path, numbers: impl Iterator<Item = String>) -> anyhow::Result<()> {
    Ok(fs::write(file, format!("phone\n{}\n", numbers.collect::<Vec<_>>().join("\n")))?)
}

fn rows(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

//! Applies seeded random sequences of valid and invalid commands to a tenant, and checks all
//! invariants after every command.

mod api_scenarios;
mod campaign_scenarios;
mod command_generator;
mod config_generator;
mod consultation_scenarios;
mod conversation_scenarios;
mod expression_generator;
mod monitoring_scenarios;
mod recorded_calls;
mod spoken_answers;
mod time_repairs;

pub(crate) use config_generator::documents;

use std::collections::{BTreeMap, BTreeSet};
use std::panic::{AssertUnwindSafe, catch_unwind};

use core_types::v1::command::Kind;
use core_types::v1::{
    AdvanceClock, AttachGateway, LoseGateway, OfferCall, Participant, ParticipantControl,
};
use fastrand::Rng;

use super::timeline_checker::TimelineChecker;
use crate::call_statistics::Counts;
use crate::call_store::Call;
use crate::*;

const STEPS: usize = 1_500;
const SEEDS: u64 = 60;
const QUICK_SEEDS: u64 = 6;
const TIMELINE_SEEDS: u64 = 90;

fn small_limits() -> TenantLimits {
    TenantLimits {
        calls_max: 24,
        waiting_per_queue_max: 6,
        legs_per_call_max: 12,
        contacts_per_agent_max: 2,
        gateways_max: 3,
        senders_max: 4,
        replies_per_sender_max: 6,
        name_bytes_max: 60,
        contact_bytes_max: 60,
        dialog_state_bytes_max: 40,
        agents_max: 9,
        queues_max: 5,
        numbers_max: 6,
        queues_per_agent_max: 3,
        sticky_callers_max: 3,
        parts_per_call_max: 4,
        queues_per_call_max: 3,
        orphan_timeout_ms: 20_000,
        partition_timeout_ms: 40_000,
        ..TenantLimits::default()
    }
}

struct RandomScenario {
    rng: Rng,
    tenant: Tenant,
    replica: Tenant,
    /// The routing strategy of all queues, or `None` to pick one at random for each queue.
    strategy: Option<Strategy>,
    /// True if the replicas are compared after every step.
    verbose: bool,
    /// True if supervisors monitor calls.
    has_monitoring: bool,
    /// True if agents make warm transfers and conferences, once the cluster version allows it.
    has_consultations: bool,
    /// True if a CRM places calls and sets call variables.
    has_api_calls: bool,
    /// True if campaigns dial.
    has_campaigns: bool,
    /// True if some queues serve text channels, and customers write.
    has_conversations: bool,
    contacts: conversation_scenarios::ContactChecker,
    attempt_outcomes: BTreeSet<core_types::v1::AttemptOutcome>,
    /// The bytes that the incremental snapshot in progress must produce.
    expected_snapshot: Option<Vec<u8>>,
    clock: u64,
    version: u64,
    numbers: BTreeMap<u64, u64>,
    incarnations: BTreeMap<String, u64>,
    /// The commands that may still be retried, each with its original reply.
    retryable: Vec<(CommandEntry, Result<CommandAccepted, CommandRejection>)>,
    /// The last instruction that each gateway received for each leg, by gateway, call and leg
    /// number.
    sent_orders: BTreeMap<(String, CallId, u32), Order>,
    revision: u64,
    calls_created: u64,
    recorded: u64,
    history: Vec<String>,
    reply_counts: BTreeMap<String, u64>,
    /// For each DID or region, the number of calls that arrived in past statistics intervals minus
    /// the number whose outcome (such as answered or abandoned) was counted in them.
    uncounted: BTreeMap<String, i64>,
    /// For each DID or region, the number of calls that are neither waiting nor counted with an
    /// outcome such as answered or abandoned. From cluster version 9 on, the test asserts that this
    /// number stays constant, which shows that the statistics miss no call.
    balance: BTreeMap<String, i64>,
    timelines: TimelineChecker,
}

impl RandomScenario {
    fn new(seed: u64) -> Self {
        RandomScenario {
            rng: Rng::with_seed(seed),
            tenant: Tenant::with_limits(small_limits()),
            replica: Tenant::with_limits(small_limits()),
            strategy: None,
            verbose: false,
            has_monitoring: false,
            has_consultations: seed % 3 == 1,
            has_api_calls: false,
            has_campaigns: false,
            has_conversations: false,
            contacts: Default::default(),
            attempt_outcomes: BTreeSet::new(),
            expected_snapshot: None,
            clock: 1_000_000,
            version: 0,
            numbers: BTreeMap::new(),
            incarnations: BTreeMap::new(),
            retryable: Vec::new(),
            sent_orders: BTreeMap::new(),
            revision: 0,
            calls_created: 0,
            recorded: 0,
            history: Vec::new(),
            reply_counts: BTreeMap::new(),
            uncounted: BTreeMap::new(),
            balance: BTreeMap::new(),
            timelines: TimelineChecker::default(),
        }
    }

    fn step(&mut self) {
        if self.rng.u8(..) < 12
            && let Some((entry, first)) = self.rng.choice(&self.retryable).cloned()
        {
            return self.retry(entry, &first);
        }
        let entry = self.entry();
        self.history.push(format!("{entry:?}"));
        let before = self.tenant.clone();
        let mut out = StateMachineOutput::default();
        let reply = self.tenant.apply(entry.clone(), &mut out);
        let mut other = StateMachineOutput::default();
        assert_eq!(
            reply,
            self.replica.apply(entry.clone(), &mut other),
            "both replicas return the same reply"
        );
        assert_eq!(out, other, "both replicas produce the same output");
        self.history.push(format!("   {reply:?} {out:?}"));
        let reply_text = match &reply {
            Ok(CommandAccepted) => "accepted".to_owned(),
            Err(rejection) => format!("{rejection}"),
        };
        *self.reply_counts.entry(reply_text).or_default() += 1;

        if let Err(violation) = self.tenant.check() {
            panic!("{violation}, after {entry:?}");
        }
        if is_rejected_early(&reply) {
            assert_eq!(
                before.hash(),
                self.tenant.hash(),
                "a command that fails validation or deduplication changes nothing"
            );
            assert_eq!(out, StateMachineOutput::default());
            return;
        }
        self.check_nothing_changed(&before, &entry, &reply, &out);
        self.check_calls(&before, &entry, &reply, &out);
        self.check_orders(&entry, reply.is_ok(), &out);
        self.check_capacities(&before, &entry);
        self.check_call_statistics(&out);
        self.timelines.check(&self.tenant, &out.records);
        self.contacts.check(&self.tenant, &out.records);
        self.check_replicas_and_views();
        self.check_incremental_snapshot();
        self.remember(&before, entry, reply);
    }

    fn compare(&mut self, other: &Tenant, what: &str) {
        use crate::snapshot::debug_text;
        if self.tenant.hash() == other.hash() {
            return;
        }
        let (one, other) = (debug_text(&self.tenant.save()), debug_text(&other.save()));
        let mut row = "";
        for (one, other) in one.lines().zip(other.lines()) {
            if one.contains(" name: ") || one.contains(" id: ") {
                row = one;
            }
            if one != other && self.history.len() < 100_000 {
                self.history.push(format!("{row}: {one} | {other}"));
            }
        }
        panic!("{what}");
    }

    fn check_replicas_and_views(&mut self) {
        if self.rng.u8(..) < 40 || self.verbose {
            let replica = self.replica.clone();
            self.compare(&replica, "replicas are equal");
        }
        if self.rng.u8(..) < 10 {
            let restored = Tenant::restore_with_limits(&self.tenant.save(), small_limits())
                .expect("a fresh snapshot can be restored");
            self.compare(&restored, "a restored tenant is equal");
            assert_eq!(restored.next_deadline(), self.tenant.next_deadline());
            self.replica = restored;
        }
        for queue in self.tenant.view_at(0).queue_page(0, usize::MAX) {
            let detail =
                self.tenant.view_at(0).queue(&queue.name, 0).expect("a listed queue exists");
            assert_eq!(detail.waiting.len() as u32, queue.waiting + queue.offered);
            let positions = detail.waiting.iter().map(|call| call.position);
            assert!(
                positions.eq(1..=detail.waiting.len() as u32),
                "queue positions are consecutive from 1"
            );
            let is_sorted =
                detail.waiting.windows(2).all(|pair| pair[0].priority <= pair[1].priority);
            assert!(is_sorted, "waiting calls are sorted by priority");
        }
    }

    /// Checks that an incremental snapshot captures the state at its start, regardless of later
    /// entries.
    fn check_incremental_snapshot(&mut self) {
        if self.expected_snapshot.is_none() || self.rng.u8(..) < 2 {
            if self.rng.u8(..) < 20 {
                self.expected_snapshot = Some(self.tenant.save());
                self.tenant.begin_save();
            }
            return;
        }
        if self.rng.u8(..) < 100 {
            let saved = self.tenant.save_slice(self.rng.usize(1..4));
            if let Some(saved) = saved {
                let expected = self.expected_snapshot.take();
                assert!(
                    Some(saved) == expected,
                    "an incremental snapshot captures the state at its start"
                );
            }
        }
    }

    /// Checks that a retry gets the original reply and changes nothing.
    fn retry(&mut self, entry: CommandEntry, first: &Result<CommandAccepted, CommandRejection>) {
        self.history.push(format!("again {:?}", entry.id));
        let before = self.tenant.hash();
        let mut out = StateMachineOutput::default();
        let reply = self.tenant.apply(entry, &mut out);
        assert_eq!(out, StateMachineOutput::default(), "a retry produces no output");
        assert_eq!(before, self.tenant.hash(), "a retry changes nothing");
        assert_eq!(&reply, first, "a retry gets the original reply");
    }

    fn remember(
        &mut self,
        before: &Tenant,
        entry: CommandEntry,
        reply: Result<CommandAccepted, CommandRejection>,
    ) {
        let CommandEntry { id, acknowledged_below, .. } = entry;
        let last_seen = before.reply_cache.rows.get(&id.sender).map(|row| row.last_seen);
        self.retryable
            .retain(|(old, _)| old.id.sender != id.sender || old.id.number >= acknowledged_below);
        // Stop retrying the commands of a client that the reply cache has evicted or expired after
        // an hour of idleness. The tenant could no longer recognise those retries as duplicates.
        let known = |id: u64| self.tenant.reply_cache.rows.get(&id);
        let forgotten = last_seen
            .is_some_and(|seen| seen + crate::tenant_limits::SENDER_IDLE_MS <= self.tenant.now());
        self.retryable.retain(|(old, _)| {
            known(old.id.sender).is_some() && !(forgotten && old.id.sender == id.sender)
        });
        if id.sender != 0 {
            self.retryable.push((entry, reply));
        }
    }

    /// Checks that a rejected command had no effect beyond advancing time.
    fn check_nothing_changed(
        &self,
        before: &Tenant,
        entry: &CommandEntry,
        reply: &Result<CommandAccepted, CommandRejection>,
        out: &StateMachineOutput,
    ) {
        let known_call = matches!(entry.command, Kind::OfferCall(_)) && !self.is_new(before, entry);
        if reply.is_ok() && !known_call {
            return;
        }
        let mut idle = before.clone();
        let mut idle_out = StateMachineOutput::default();
        let id = CommandId::default();
        let clock = CommandEntry {
            at: entry.at,
            id,
            acknowledged_below: 0,
            trace: None,
            command: Kind::AdvanceClock(AdvanceClock {}),
        };
        // A command that an earlier release could not even read does not advance the clock.
        if crate::commands::check(&entry.command, before.cx.cluster_version).is_ok() {
            idle.apply(clock, &mut idle_out).expect("advancing the clock is accepted");
        }
        // Earlier releases kept this one change, and their logs must replay to the same state.
        if !self.tenant.cx.calls.undoes_swap(before.cx.cluster_version)
            && let Some((key, _)) = self.tenant.cx.calls.swapped_for_control
            && before.cx.calls.get(key).map(|it| it.caller_leg)
                != self.tenant.cx.calls.get(key).map(|it| it.caller_leg)
        {
            idle.cx.calls.swap_sides(key);
        }
        assert_eq!(
            snapshot_without_replies(&idle),
            snapshot_without_replies(&self.tenant),
            "a rejected command changes nothing but the clock"
        );
        assert_eq!(idle_out, *out);
    }

    /// Returns true if this Raft log entry created a new incoming call. The new call may reuse the
    /// ID of a call that has just expired.
    fn is_new(&self, before: &Tenant, entry: &CommandEntry) -> bool {
        let Kind::OfferCall(OfferCall { call, .. }) = &entry.command else { return false };
        let offered = |tenant: &Tenant| {
            tenant.cx.calls.find(*call).map(|key| tenant.cx.calls[key].arrived_at)
        };
        offered(before).is_none() || offered(before) != offered(&self.tenant)
    }

    /// Checks that every call ends with exactly one CDR.
    fn check_calls(
        &mut self,
        before: &Tenant,
        entry: &CommandEntry,
        reply: &Result<CommandAccepted, CommandRejection>,
        out: &StateMachineOutput,
    ) {
        if reply.is_ok() {
            // Dropping the customer from a conference starts a call for the other two parties.
            let drops_customer = matches!(&entry.command, Kind::ControlParticipant(it)
                if it.participant() == Participant::Customer && it.control() == ParticipantControl::Drop);
            let is_originated = matches!(entry.command, Kind::OriginateCall(_));
            self.calls_created +=
                u64::from(self.is_new(before, entry) || drops_customer || is_originated);
            self.calls_created += u64::from(leaves_emergency_consultation(before, entry));
        }
        self.count_attempts(&out.records);
        let records =
            out.records.iter().filter(|record| matches!(record.kind, Some(RecordKind::Call(_))));
        self.recorded += records.count() as u64;
        let live = self.tenant.cx.calls.iter().filter(|(_, call)| !call.is_ended()).count() as u64;
        assert_eq!(
            self.calls_created,
            self.recorded + live,
            "every call is either live or has exactly one CDR after {:?}",
            entry.command
        );
        for record in &out.records {
            if let Some(RecordKind::Call(record)) = &record.kind {
                let still = self.tenant.view_at(0).call(record.call).and_then(|call| call.info);
                let again = matches!(&entry.command, Kind::OfferCall(OfferCall { call, .. }) if *call == record.call);
                assert!(
                    again || still.is_none_or(|call| call.state == "ended"),
                    "a call with a CDR has ended"
                );
            }
        }
    }

    /// Checks that no agent gained a call beyond their capacity. Existing calls may outlast a
    /// lowered capacity.
    fn check_capacities(&self, before: &Tenant, entry: &CommandEntry) {
        let previous_counts: BTreeMap<String, usize> = before
            .view_at(0)
            .agents("")
            .into_iter()
            .map(|agent| (agent.name, agent.calls.len()))
            .collect();
        for agent in self.tenant.view_at(0).agents("") {
            // Count the agent's outbound calls separately, because they have their own limit.
            let own = |call: &Call| {
                let static_contact =
                    call.static_contact_agent.map(|key| &self.tenant.cx.router[key]);
                let is_caller = call.placed_by.as_deref() == Some(&agent.name)
                    || static_contact.is_some_and(|it| **it.name() == *agent.name);
                is_caller && !call.is_ended()
            };
            let own = self.tenant.cx.calls.iter().filter(|(_, call)| own(call)).count();
            // An agent may exceed their capacity by picking up a colleague's call.
            let is_pickup =
                matches!(&entry.command, Kind::OfferCall(offered) if offered.agent == agent.name);
            // A call back from the emergency services rings a busy agent too.
            let is_urgent = self.tenant.cx.calls.iter().any(|(_, call)| {
                use crate::call_store::{CallState, TransferKind};
                matches!(&call.state, CallState::Transferring(it) if it.kind == TransferKind::EmergencyCallback)
            });
            let before = previous_counts.get(&agent.name).copied().unwrap_or_default()
                + usize::from(is_pickup || is_urgent);
            let calls = agent.calls.len();
            assert!(
                calls <= before || calls <= own + agent.capacity as usize,
                "agent {} has more calls than their capacity allows after {entry:?}: {agent:?}",
                agent.name
            );
        }
    }

    /// Checks that each call of a DID or region is still waiting or was counted as answered,
    /// abandoned, refused or overflowed.
    fn check_call_statistics(&mut self, out: &StateMachineOutput) {
        let open = |counts: &Counts| {
            let known = counts.answered + counts.abandoned + counts.refused + counts.overflowed;
            counts.offered.cast_signed() - (known + counts.ended_in_ivr).cast_signed()
        };
        for record in &out.records {
            if let Some(RecordKind::Interval(interval)) = &record.kind
                && ["number", "region"].contains(&interval.subject.as_str())
            {
                let counts = interval.counts.as_ref().expect("an interval record has counts");
                *self.uncounted.entry(interval.name.clone()).or_default() += open(counts);
            }
        }
        if self.tenant.cx.cluster_version < 9 {
            return self.balance.clear();
        }
        let numbers = self.tenant.cx.numbers.values().map(|row| (&*row.name, &*row.counts));
        let known = self
            .tenant
            .cx
            .statistics
            .region_counts()
            .iter()
            .map(|(name, counts)| (&**name, counts));
        let empty_counts = Counts::default();
        let others = ["here", "near"]
            .into_iter()
            .filter(|name| !self.tenant.cx.statistics.region_counts().contains_key(*name));
        for (name, counts) in numbers.chain(known).chain(others.map(|name| (name, &empty_counts))) {
            let is_waiting = |call: &Call| {
                (*call.number == *name || call.region.as_deref() == Some(name))
                    && call.placed_by.is_none()
                    && call.parts.is_empty()
                    && !call.is_ended()
                    && call.conversation().is_none()
            };
            let still =
                self.tenant.cx.calls.iter().filter(|(_, call)| is_waiting(call)).count() as i64;
            let all = self.uncounted.get(name).copied().unwrap_or_default() + open(counts);
            let balance = self.balance.entry(name.to_owned()).or_insert(all - still);
            assert_eq!(
                *balance,
                all - still,
                "every call of {name} is either waiting or counted with an outcome"
            );
        }
    }

    /// Checks that the gateways are kept up to date: the last instruction sent for each call leg
    /// must match the leg's current desired state.
    fn check_orders(&mut self, entry: &CommandEntry, accepted: bool, out: &StateMachineOutput) {
        // When a gateway connects or is lost, forget the instructions sent for call legs that are
        // no longer on that gateway. Skip this if the command was rejected, for example because it
        // came from an old gateway process.
        if accepted
            && let Kind::AttachGateway(AttachGateway { gateway, .. })
            | Kind::LoseGateway(LoseGateway { gateway, .. }) = &entry.command
        {
            let current = self.current_orders(gateway);
            self.sent_orders.retain(|(at, call, leg), _| {
                *at != *gateway || current.contains_key(&(*call, *leg))
            });
        }
        let mut seen = BTreeSet::new();
        for (gateway, order) in &out.orders {
            let twice = !seen.insert((gateway.clone(), order.call, order.leg));
            assert!(!twice, "a command emits at most one order per leg");
            assert!(order.revision > self.revision, "order revisions increase");
            self.revision = order.revision;
            let key = (gateway.to_string(), order.call, order.leg);
            if let Some(LegInstruction::Yield(yielded)) = &order.want {
                // A forced drain also moves a leg that a timer has added in the same command.
                let is_forced = matches!(&entry.command, Kind::DrainGateway(it) if it.force);
                assert!(
                    yielded.is_reached || self.sent_orders.remove(&key).is_some() || is_forced,
                    "{gateway} must give up a leg that it has not received: {order:?} after {entry:?}"
                );
            } else {
                self.sent_orders.insert(key, order.clone());
            }
        }
        for gateway in ["g1", "g2", "g3", "g4"] {
            for ((call, leg), order) in self.current_orders(gateway) {
                let sent = self.sent_orders.get(&(gateway.to_owned(), call, leg));
                let sent =
                    sent.unwrap_or_else(|| panic!("the current order was never sent: {order:?}"));
                // If the leg is failing over to this gateway, check that the gateway was sent the
                // failover data. Do not require an exact match, because the tenant drops that data
                // without a new instruction once the gateway confirms the failover.
                let takeover = order.takeover.is_some();
                assert!(
                    !takeover || sent.takeover.is_some(),
                    "the pending takeover was never sent: {order:?}"
                );
                // Remove harmless differences before comparing the sent instruction with the
                // current one. Older cluster versions encode audio sources differently, and only
                // some gateways receive the `ways` field (the routes to a phone). A refusal is sent once.
                let has_early_media =
                    cluster_version::Feature::EarlyMedia.is_enabled(self.tenant.cx.cluster_version);
                let canonical = |want: &LegInstruction| {
                    want.audio_sources()
                        .map_or_else(|| want.clone(), |hearing| hearing.into_order(LATEST_VERSION))
                };
                let comparable = |order: &Order| {
                    let mut want = order.want.as_ref().map(canonical);
                    // Cluster versions without early media send no new order when its listener
                    // changes.
                    if let Some(LegInstruction::Dial(dial)) = &mut want
                        && !has_early_media
                    {
                        dial.heard_by = 0;
                    }
                    Order { takeover: None, ways: Vec::new(), refusal: None, want, ..order.clone() }
                };
                assert_eq!(
                    comparable(sent),
                    comparable(&order),
                    "the last order sent matches the leg's desired state"
                );
            }
        }
    }

    fn current_orders(&self, gateway: &str) -> BTreeMap<(CallId, u32), Order> {
        let incarnation = self.incarnations.get(gateway).copied().unwrap_or_default();
        let orders = self.tenant.leg_orders(gateway, incarnation);
        orders.into_iter().map(|order| ((order.call, order.leg), order)).collect()
    }
}

/// Returns true if deduplication or validation rejected the command before the state machine's
/// clock advanced.
fn is_rejected_early(reply: &Result<CommandAccepted, CommandRejection>) -> bool {
    let early_rejections = [
        "too many clients are sending commands to the cluster; try again later",
        "the client must acknowledge the replies to its earlier commands before it sends more commands",
        "duplicate command: the client has already acknowledged this command's result",
        "the command's sequence number (id.number) must not be 0",
        "the ID of the client that sends the command (id.sender) must not be 0",
        "EndLeg requires a cause",
        "EndMail requires a state",
    ];
    reply.as_ref().is_err_and(|rejection| early_rejections.contains(&rejection.detail.as_str()))
}

/// Returns a snapshot of the state without the reply cache.
fn snapshot_without_replies(tenant: &Tenant) -> Vec<u8> {
    let mut tenant = tenant.clone();
    tenant.reply_cache.rows.clear();
    tenant.save()
}

/// Runs one seed. Returns the number of times that each reply occurred, or a description of the
/// failure.
fn run_seed(seed: u64, verbose: bool) -> Result<BTreeMap<String, u64>, String> {
    let mut scenario = RandomScenario::new(seed);
    scenario.verbose = verbose;
    let end = catch_unwind(AssertUnwindSafe(|| (0..STEPS).for_each(|_| scenario.step())));
    let Err(panic) = end else { return Ok(scenario.reply_counts) };
    if verbose {
        eprintln!("{}", scenario.history.join("\n"));
    }
    let message = panic.downcast_ref::<String>().cloned();
    let message = message
        .or_else(|| panic.downcast_ref::<&str>().map(|message| (*message).to_owned()))
        .unwrap_or_default();
    let first = message.lines().next().unwrap_or_default();
    Err(format!("seed {seed} after {} lines: {first:.200}", scenario.history.len()))
}

/// Few of the scenarios below reach cluster version 14 by chance. These ones upgrade early, and
/// skip the slower checks so that many more calls can be made.
#[test]
fn timelines_match_the_statistics_under_random_commands() {
    let mut seen = BTreeSet::new();
    for seed in 0..TIMELINE_SEEDS {
        let mut scenario = RandomScenario::new(seed);
        let run = catch_unwind(AssertUnwindSafe(|| {
            for step in 0..STEPS as u64 {
                if step == seed % 3 * 100 {
                    let version = scenario.tenant.cx.cluster_version;
                    scenario.tenant.set_cluster_version(LATEST_VERSION).expect("it is the latest");
                    // Outside a command, the records of the interval that the upgrade ends are lost.
                    if cluster_version::Feature::CallTimelines.is_enabled(version) {
                        scenario.timelines.resume(&scenario.tenant);
                    }
                }
                if step % 400 == 399 {
                    let saved = scenario.tenant.save();
                    scenario.tenant = Tenant::restore_with_limits(&saved, small_limits())
                        .expect("a fresh snapshot can be restored");
                }
                let (mut entry, mut out) = (scenario.entry(), StateMachineOutput::default());
                if seed % 4 == 0 && step % 5 == 0 {
                    entry.command = scenario.consultation_command().unwrap_or(entry.command);
                }
                if let Kind::EndLeg(end) = &mut entry.command
                    && seed % 4 == 1
                {
                    end.set_cause(crate::EndCause::Failed);
                }
                let _ = scenario.tenant.apply(entry, &mut out);
                scenario.timelines.check(&scenario.tenant, &out.records);
            }
        }));
        assert!(run.is_ok(), "seed {seed} failed");
        seen.append(&mut scenario.timelines.seen);
    }
    // The scenarios must have produced these segments, or the test proves little.
    let expected = [
        "ivr completed",
        "queue answered",
        "queue abandoned",
        "queue overflowed",
        "queue refused",
        "queue cancelled",
        "conference completed",
        "ring declined",
        "ring answered-elsewhere",
        "talk transferred",
        "talk failed",
        "hold completed",
        "consult transferred",
        "transfer no-answer",
    ];
    let missing: Vec<_> = expected.into_iter().filter(|it| !seen.contains(*it)).collect();
    assert!(missing.is_empty(), "no CDR listed {missing:?}, only {seen:?}");
}

/// `ACD_SEED=7 cargo test -p acd random` runs one seed and prints its history on failure.
/// `ACD_SEEDS=1000` runs more seeds.
#[test]
fn invariants_hold_under_random_commands() {
    let number = |name| std::env::var(name).ok().and_then(|value| value.parse::<u64>().ok());
    let one = number("ACD_SEED");
    let seeds = match one {
        Some(seed) => seed..seed + 1,
        None => 0..number("ACD_SEEDS").unwrap_or(QUICK_SEEDS),
    };
    check_seeds(seeds, one.is_some());
}

#[test]
#[ignore = "`make nightly` runs it; the first seeds check the same invariants"]
fn invariants_hold_for_more_seeds() {
    check_seeds(0..SEEDS, false);
}

fn check_seeds(seeds: std::ops::Range<u64>, prints_history: bool) {
    let mut reply_counts: BTreeMap<String, u64> = BTreeMap::new();
    let many = seeds.clone().count() as u64 >= SEEDS;
    let mut failures = Vec::new();
    for seed in seeds {
        match run_seed(seed, prints_history) {
            Ok(sent) => sent.into_iter().for_each(|(reply_text, count)| {
                *reply_counts.entry(reply_text).or_default() += count
            }),
            Err(what) => failures.push(what),
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
    // The random commands must have triggered every rejection code, or the test proves little.
    for kind in [
        "UnknownCall",
        "UnknownLeg",
        "UnknownAgent",
        "UnknownGateway",
        "WrongState",
        "LimitReached",
    ] {
        assert!(
            !many || reply_counts.keys().any(|reply_text| reply_text.starts_with(kind)),
            "no command got the reply {kind}: {reply_counts:?}"
        );
    }
    for kind in ["Stale", "Invalid", "accepted"] {
        assert!(
            !many || reply_counts.keys().any(|reply_text| reply_text.starts_with(kind)),
            "no command got the reply {kind}: {reply_counts:?}"
        );
    }
}

/// Returns true if the customer leaves while the emergency services are consulted, which starts a call
/// for the others.
fn leaves_emergency_consultation(before: &Tenant, entry: &CommandEntry) -> bool {
    let Kind::EndLeg(end) = &entry.command else { return false };
    let cx = &before.cx;
    let Ok((key, leg)) = cx.calls.resolve_leg(end.call, end.leg, end.tenure) else { return false };
    let call = &cx.calls[key];

    let parties = call.consultation().into_iter().flat_map(|it| it.parties());
    let mut addresses = parties.filter_map(|party| party.address());
    leg == call.caller_leg
        && call.conversation().is_some_and(|it| it.party.agent().is_some())
        && cluster_version::Feature::EmergencyCalls.is_enabled(cx.cluster_version)
        && addresses.any(|address| cx.centre.emergency.iter().any(|it| **it == **address))
}

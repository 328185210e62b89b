//! Compares queues and agents with their alert thresholds. It only reads the tenant.

use cluster_version::Feature;
use core_types::v1::{
    ActiveAlert, AlertMeasurement, AlertMetric, AlertSettings, AlertSeverity, AlertThreshold,
    AlertTimes, Channel, UpdateAlerts,
};
use router::{AgentAvailability, AgentState};

use super::TenantView;
use super::interval_queries::visits_of_today;
use crate::Timestamp;
use crate::alerts::{AlertStore, resolve_delay_ms};
use crate::call_store::Call;
use crate::context::Context;
use crate::router_state::{Agent, channel_of, is_text_queue};
use crate::slab_table::{AgentKey, QueueKey, SlabKey as _};
use crate::tenant_limits::{ALERT_MEASUREMENTS_MAX, EMERGENCY_ALERT_MS};

/// The number of agents that one evaluation searches for new alerts. A larger tenant needs several
/// evaluations, so that none of them blocks the shard's actor.
const AGENTS_PER_EVALUATION: u32 = 2_000;
/// A service level that covers fewer calls raises no alert, because one call would decide it.
const SERVICE_LEVEL_CALLS_MIN: u64 = 10;

/// A value that is beyond its threshold.
#[derive(Clone, Copy)]
struct Breach {
    severity: AlertSeverity,
    value: u32,
    level: u32,
}

impl TenantView<'_> {
    /// Returns the command that brings the stored alerts up to date, or `None` if they are. The
    /// leader calls it once a second, each time with the next `round`.
    pub fn evaluate_alerts(&self, round: u32) -> Option<UpdateAlerts> {
        let (cx, store) = (self.cx, &self.cx.parts.alerts);
        if !Feature::Alerts.is_enabled(cx.cluster_version) {
            return None;
        }

        let queues = cx.router.queues().iter().filter(|(_, queue)| !queue.removed);
        let new_of_queues = queues.flat_map(|(key, queue)| {
            AlertMetric::OF_QUEUE.into_iter().filter_map(move |metric| {
                Some((metric, queue.name(), self.queue_breach(key, metric)?))
            })
        });
        let new_of_agents = self.agents_of_round(round).filter_map(|agent| {
            let (metric, breach) = self.agent_breach(agent)?;
            Some((metric, agent.name(), breach))
        });
        let new = new_of_queues.chain(new_of_agents);
        let new = new.filter(|(metric, subject, _)| store.would_activate(*metric, subject));
        let new = new.map(|(metric, subject, breach)| measurement(metric, subject, Some(breach)));

        let changed = store.active().filter_map(|(stored, raised_at)| {
            let breach = self.breach(stored, raised_at);
            let is_same = breach
                .is_some_and(|it| (it.severity, it.level) == (stored.severity(), stored.threshold));
            (!is_same).then(|| measurement(stored.metric(), &stored.subject, breach))
        });

        // Queues go first. What does not fit is found again by a later evaluation.
        let mut measurements: Vec<_> = changed.chain(new).collect();
        measurements.sort_by_key(|it| it.metric().is_of_agent());
        measurements.truncate(ALERT_MEASUREMENTS_MAX);
        let is_needed =
            !measurements.is_empty() || store.has_due_work(self.now, resolve_delay_ms(cx));
        is_needed.then(|| UpdateAlerts { revision: store.revision(), measurements })
    }

    /// Returns the active alerts with their current values.
    pub fn alerts(&self) -> Vec<ActiveAlert> {
        let alerts = self.cx.parts.alerts.active().map(|(stored, raised_at)| {
            let breach = self.breach(stored, raised_at);
            let value = breach.map_or(stored.value, |breach| breach.value);
            ActiveAlert { value, ..AlertStore::describe(stored, raised_at) }
        });
        alerts.collect()
    }

    fn agents_of_round(&self, round: u32) -> impl Iterator<Item = &Agent> {
        let agents = self.cx.router.agents();
        let rounds = agents.slots().div_ceil(AGENTS_PER_EVALUATION).max(1);
        let first = round % rounds * AGENTS_PER_EVALUATION;
        let slots = first..agents.slots().min(first + AGENTS_PER_EVALUATION);
        slots.filter_map(move |slot| agents.get(AgentKey::from_slot(slot)))
    }

    /// Measures the subject of a stored alert. One that has been deleted counts as normal.
    fn breach(&self, stored: &AlertMeasurement, raised_at: Timestamp) -> Option<Breach> {
        let metric = stored.metric();
        let subject = stored.subject.as_str();
        let router = &self.cx.router;
        if metric == AlertMetric::EmergencyCall {
            let breach = Breach { severity: AlertSeverity::Critical, value: 0, level: 0 };
            (self.now.saturating_sub(raised_at) < EMERGENCY_ALERT_MS).then_some(breach)
        } else if let Some(found) = &stored.category_match {
            let call = &self.cx.calls[self.cx.calls.live_call_key(found.call).ok()?];
            let breach = Breach { severity: AlertSeverity::Warning, value: 0, level: 0 };
            call.connected_agents()
                .any(|agent| **router[agent].name() == *subject)
                .then_some(breach)
        } else if metric.is_of_agent() {
            let (current, breach) = self.agent_breach(&router[router.agents().find(subject)?])?;
            (current == metric).then_some(breach)
        } else {
            self.queue_breach(self.cx.any_queue_key(subject).ok()?, metric)
        }
    }

    fn queue_breach(&self, key: QueueKey, metric: AlertMetric) -> Option<Breach> {
        let queue = &self.cx.router[key];
        let is_open = queue.open && !queue.policy.document.going;
        let value = match metric {
            // Conversations are meant to wait while their queue is closed.
            _ if !queue.open && is_text_queue(queue) => return None,
            AlertMetric::WaitingCalls => queue.waiting_count() as u32,
            AlertMetric::LongestWait => self.seconds_since(queue.oldest_join_time()?),
            AlertMetric::ServiceLevel if is_open => self.service_level_percent(key)?,
            AlertMetric::ReadyAgents if is_open => queue.count(AgentAvailability::Ready),
            _ => return None,
        };
        let (severity, level) = metric.reached(queue_threshold(self.cx, key, metric), value)?;

        let is_unstaffed =
            metric == AlertMetric::ReadyAgents && value == 0 && queue.waiting_count() > 0;
        let severity = if is_unstaffed { AlertSeverity::Critical } else { severity };
        Some(Breach { severity, value, level })
    }

    /// Returns today's service level as pages show it, so that 80% is never reported as below 80%.
    fn service_level_percent(&self, key: QueueKey) -> Option<u32> {
        let (visits, _) = visits_of_today(self.cx, key, self.now);
        let percent = u32::try_from((visits.service_level_permille()? + 5) / 10).ok()?;
        (visits.service_level_calls() >= SERVICE_LEVEL_CALLS_MIN).then_some(percent)
    }

    fn agent_breach(&self, agent: &Agent) -> Option<(AlertMetric, Breach)> {
        let state_since = agent.status().since;
        let (metric, since) = match agent.state() {
            AgentState::LoggedOut | AgentState::Ready | AgentState::Reserved => return None,
            AgentState::NotReady => (AlertMetric::NotReadyTime, state_since),
            AgentState::WrapUp => (AlertMetric::WrapUpTime, state_since),
            // A hold or a consultation changes the agent's state, but does not restart the call.
            AgentState::Handling | AgentState::Held | AgentState::Consulting => {
                let call = agent.assigned().first().map(|assigned| &self.cx.calls[assigned.item]);
                let conversation = call.and_then(Call::conversation);
                (AlertMetric::TalkTime, conversation.map_or(state_since, |it| it.since))
            }
        };
        let value = self.seconds_since(since);
        let threshold = metric.threshold(&[self.cx.centre.alerts.as_ref()]);
        let (severity, level) = metric.reached(threshold, value)?;
        Some((metric, Breach { severity, value, level }))
    }

    fn seconds_since(&self, since: Timestamp) -> u32 {
        u32::try_from(self.now.saturating_sub(since) / 1_000).unwrap_or(u32::MAX)
    }
}

/// Returns when a call's conversation or wait reaches the levels of its threshold.
pub(super) fn alert_times(cx: &Context, call: &Call) -> Option<AlertTimes> {
    if !Feature::Alerts.is_enabled(cx.cluster_version) {
        return None;
    }
    let (since, threshold) = match call.conversation() {
        Some(conversation) => {
            (conversation.since, AlertMetric::TalkTime.threshold(&[cx.centre.alerts.as_ref()]))
        }
        None => {
            let entry = call.active_queue_entry().filter(|_| !call.awaits_callback())?;
            (entry.joined_at, queue_threshold(cx, entry.queue, AlertMetric::LongestWait))
        }
    };
    let at = |seconds: u32| if seconds == 0 { 0 } else { since + u64::from(seconds) * 1_000 };
    Some(AlertTimes {
        warning_at_ms: at(threshold.warning),
        critical_at_ms: at(threshold.critical),
    })
}

fn queue_threshold(cx: &Context, key: QueueKey, metric: AlertMetric) -> AlertThreshold {
    let queue = &cx.router[key];
    let own = queue.policy.document.alerts.as_ref().and_then(|it| it.threshold_of(metric));
    own.unwrap_or_else(|| inherited_threshold(metric, channel_of(queue), cx.centre.alerts.as_ref()))
}

/// Returns the alert threshold of a queue that has none of its own. The tenant's thresholds and the
/// defaults are for customers who wait live, so SMS and e-mail queues do not inherit them.
#[must_use]
pub fn inherited_threshold(
    metric: AlertMetric,
    channel: Channel,
    tenant_wide: Option<&AlertSettings>,
) -> AlertThreshold {
    match channel {
        Channel::Voice | Channel::Chat => metric.threshold(&[tenant_wide]),
        Channel::Sms | Channel::Email => AlertThreshold::default(),
    }
}

fn measurement(metric: AlertMetric, subject: &str, breach: Option<Breach>) -> AlertMeasurement {
    let normal = Breach { severity: AlertSeverity::Unspecified, value: 0, level: 0 };
    let Breach { severity, value, level } = breach.unwrap_or(normal);
    AlertMeasurement {
        metric: metric.into(),
        subject: subject.to_owned(),
        severity: severity.into(),
        value,
        threshold: level,
        emergency_call: None,
        category_match: None,
    }
}

//! [`AlertStore`] owns a tenant's unresolved alerts, and decides which changes are announced.
//!
//! An alert is **active** while its value is beyond the threshold. It then stays in the store for
//! a while, so that a value that hovers around its threshold is announced only once.

use std::collections::BTreeMap;

use core_types::v1::{
    ActiveAlert, AlertEvent, AlertMeasurement, AlertMetric, AlertRecord, AlertSeverity,
    AlertSnapshot, CategoryMatch, EmergencyCall, TrackedAlert,
};

use super::alert_outbox::AlertOutboxes;
use crate::tenant_limits::{AGENT_ALERTS_MAX, ALERT_CATEGORIES_MAX, EMERGENCY_ALERT_MS};
use crate::{CallId, Timestamp};

#[derive(Clone, Debug)]
struct Alert {
    /// The latest measurement that was beyond the threshold.
    measurement: AlertMeasurement,
    /// The highest severity that has been announced.
    announced: AlertSeverity,
    raised_at: Timestamp,
    normal_since: Option<Timestamp>,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct AlertStore {
    /// The number of commands that have changed the alerts.
    revision: u64,
    /// The alerts by metric, and then by the name of the queue or agent.
    alerts: BTreeMap<AlertMetric, BTreeMap<String, Alert>>,
    outboxes: AlertOutboxes,
}

impl AlertStore {
    pub(crate) fn revision(&self) -> u64 {
        self.revision
    }

    /// Returns the active alerts, those of queues first.
    pub(crate) fn active(&self) -> impl Iterator<Item = (&AlertMeasurement, Timestamp)> {
        let active = self.all().filter(|alert| alert.normal_since.is_none());
        active.map(|alert| (&alert.measurement, alert.raised_at))
    }

    /// Returns the active alerts of one queue or agent.
    pub(crate) fn active_of(&self, metrics: &[AlertMetric], subject: &str) -> Vec<ActiveAlert> {
        let alerts = metrics.iter().filter_map(|metric| self.get(*metric, subject));
        let active = alerts.filter(|alert| alert.normal_since.is_none());
        active.map(|alert| Self::describe(&alert.measurement, alert.raised_at)).collect()
    }

    /// Returns an alert in the form of the API.
    pub(crate) fn describe(measurement: &AlertMeasurement, raised_at: Timestamp) -> ActiveAlert {
        let (queue, agent) = measurement.metric().queue_and_agent(&measurement.subject);
        ActiveAlert {
            queue,
            agent,
            metric: measurement.metric,
            severity: measurement.severity,
            value: measurement.value,
            threshold: measurement.threshold,
            raised_at_ms: raised_at,
            emergency_call: measurement.emergency_call.clone(),
            category_match: measurement.category_match.clone(),
            ..ActiveAlert::default()
        }
    }

    /// Returns whether a value beyond its threshold would make an alert active that is not yet.
    pub(crate) fn would_activate(&self, metric: AlertMetric, subject: &str) -> bool {
        match self.get(metric, subject) {
            Some(alert) => alert.normal_since.is_some(),
            None => self.has_room(metric),
        }
    }

    /// Returns whether an alert must be resolved or an outbox needs attention.
    pub(crate) fn has_due_work(&self, now: Timestamp, resolve_ms: u64) -> bool {
        self.outboxes.is_any_due(now) || self.all().any(|alert| alert.is_resolved(now, resolve_ms))
    }

    pub(super) fn outboxes_mut(&mut self) -> &mut AlertOutboxes {
        &mut self.outboxes
    }

    /// Advances the revision if it is `expected`, and returns whether it was.
    pub(super) fn advance_revision(&mut self, expected: u64) -> bool {
        let is_current = self.revision == expected;
        self.revision += u64::from(is_current);
        is_current
    }

    /// Stores a measurement, and returns the event that it causes.
    pub(super) fn measure(
        &mut self,
        measurement: AlertMeasurement,
        now: Timestamp,
    ) -> Option<AlertRecord> {
        let (metric, severity) = (measurement.metric(), measurement.severity());
        let has_room = self.has_room(metric);
        let known = self.alerts.get_mut(&metric).and_then(|it| it.get_mut(&measurement.subject));
        match (known, severity) {
            (None, AlertSeverity::Unspecified) => None,
            (Some(alert), AlertSeverity::Unspecified) => {
                alert.normal_since.get_or_insert(now);
                None
            }
            (Some(alert), _) => {
                let is_escalated = severity > alert.announced;
                alert.announced = alert.announced.max(severity);
                (alert.measurement, alert.normal_since) = (measurement, None);
                is_escalated.then(|| alert.record(AlertEvent::Escalated))
            }
            (None, _) if has_room => {
                let alert =
                    Alert { measurement, announced: severity, raised_at: now, normal_since: None };
                let record = alert.record(AlertEvent::Raised);
                self.insert(alert);
                Some(record)
            }
            (None, _) => None,
        }
    }

    /// Raises the alert about an emergency call, in place of the agent's previous one. Returns `None`
    /// if it is the same call.
    pub(super) fn raise_emergency(
        &mut self,
        agent: String,
        call: EmergencyCall,
        now: Timestamp,
    ) -> Option<AlertRecord> {
        let previous = self.get(AlertMetric::EmergencyCall, &agent);
        if previous
            .and_then(|it| it.measurement.emergency_call.as_ref())
            .is_some_and(|it| it.call == call.call)
        {
            return None;
        }

        let measurement = AlertMeasurement {
            metric: AlertMetric::EmergencyCall.into(),
            subject: agent,
            severity: AlertSeverity::Critical.into(),
            emergency_call: Some(Box::new(call)),
            ..AlertMeasurement::default()
        };
        let announced = AlertSeverity::Critical;
        let alert = Alert { measurement, announced, raised_at: now, normal_since: None };
        let record = alert.record(AlertEvent::Raised);
        self.insert(alert);
        self.revision += 1;
        Some(record)
    }

    /// Returns what an agent's active alert says about the categories of a call.
    pub(crate) fn category_match(&self, agent: &str, call: CallId) -> Option<&CategoryMatch> {
        let alert =
            self.get(AlertMetric::Category, agent).filter(|it| it.normal_since.is_none())?;
        alert.measurement.category_match.as_deref().filter(|found| found.call == call)
    }

    /// Raises the alert about a call's categories, in place of the agent's previous one. Returns no
    /// event if the alert already names them, and otherwise also the end of another call's alert.
    pub(super) fn raise_category(
        &mut self,
        agent: String,
        mut found: CategoryMatch,
        now: Timestamp,
    ) -> Vec<AlertRecord> {
        let previous = self.get(AlertMetric::Category, &agent);
        let known = previous.and_then(|it| it.measurement.category_match.as_deref());
        let known = known.filter(|known| known.call == found.call).map(|known| &known.categories);
        let is_new = found.categories.iter().any(|name| known.is_none_or(|it| !it.contains(name)));
        found.categories.extend(known.into_iter().flatten().cloned());
        found.categories.sort_unstable();
        found.categories.dedup();
        found.categories.truncate(ALERT_CATEGORIES_MAX);

        let ended = previous.filter(|_| known.is_none()).map(|it| it.record(AlertEvent::Resolved));
        let raised_at = previous.filter(|_| known.is_some()).map_or(now, |it| it.raised_at);
        let is_new = is_new && known != Some(&found.categories);
        let measurement = AlertMeasurement {
            metric: AlertMetric::Category.into(),
            subject: agent,
            severity: AlertSeverity::Warning.into(),
            category_match: Some(Box::new(found)),
            ..AlertMeasurement::default()
        };
        let alert =
            Alert { measurement, announced: AlertSeverity::Warning, raised_at, normal_since: None };
        let raised = is_new.then(|| alert.record(AlertEvent::Raised));

        self.insert(alert);
        self.revision += 1;
        ended.into_iter().chain(raised).collect()
    }

    /// Returns the agents who can still be called back after an emergency call, the latest first.
    pub(crate) fn recent_emergency_calls(&self, now: Timestamp) -> Vec<(&str, &EmergencyCall)> {
        let alerts =
            self.alerts.get(&AlertMetric::EmergencyCall).into_iter().flat_map(BTreeMap::values);
        let mut recent: Vec<_> = alerts
            .filter(|alert| now.saturating_sub(alert.raised_at) < EMERGENCY_ALERT_MS)
            .collect();
        recent.sort_by_key(|alert| std::cmp::Reverse(alert.raised_at));
        let measurements = recent.into_iter().map(|alert| &alert.measurement);
        measurements.filter_map(|it| Some((&*it.subject, it.emergency_call.as_deref()?))).collect()
    }

    /// Removes the alerts that have been normal for `resolve_ms`, and returns their events.
    pub(super) fn resolve_due(&mut self, now: Timestamp, resolve_ms: u64) -> Vec<AlertRecord> {
        let mut records = Vec::new();
        self.alerts.retain(|_, alerts| {
            alerts.retain(|_, alert| {
                let is_resolved = alert.is_resolved(now, resolve_ms);
                records.extend(is_resolved.then(|| alert.record(AlertEvent::Resolved)));
                !is_resolved
            });
            !alerts.is_empty()
        });
        records
    }

    /// Returns the snapshot of the store, or `None` if it has never been used.
    pub(crate) fn save(&self) -> Option<AlertSnapshot> {
        let alerts = self.all().map(|alert| TrackedAlert {
            measurement: Some(alert.measurement.clone()),
            announced: alert.announced.into(),
            raised_at_ms: alert.raised_at,
            normal_since_ms: alert.normal_since.unwrap_or_default(),
        });
        (self.revision > 0).then(|| AlertSnapshot {
            revision: self.revision,
            alerts: alerts.collect(),
            outboxes: self.outboxes.save(),
        })
    }

    pub(crate) fn restore(saved: AlertSnapshot) -> Self {
        let outboxes = AlertOutboxes::restore(saved.outboxes);
        let mut store = Self { revision: saved.revision, alerts: BTreeMap::new(), outboxes };
        for alert in saved.alerts {
            store.insert(Alert {
                announced: alert.announced(),
                raised_at: alert.raised_at_ms,
                normal_since: Some(alert.normal_since_ms).filter(|ms| *ms > 0),
                measurement: alert.measurement.unwrap_or_default(),
            });
        }
        store
    }

    fn all(&self) -> impl Iterator<Item = &Alert> {
        self.alerts.values().flat_map(BTreeMap::values)
    }

    fn get(&self, metric: AlertMetric, subject: &str) -> Option<&Alert> {
        self.alerts.get(&metric)?.get(subject)
    }

    fn insert(&mut self, alert: Alert) {
        let of_metric = self.alerts.entry(alert.measurement.metric()).or_default();
        of_metric.insert(alert.measurement.subject.clone(), alert);
    }

    /// The number of queues limits their alerts, so only those of agents need a limit.
    fn has_room(&self, metric: AlertMetric) -> bool {
        let of_agents = AlertMetric::OF_AGENT.iter().filter_map(|metric| self.alerts.get(metric));
        !metric.is_of_agent() || of_agents.map(BTreeMap::len).sum::<usize>() < AGENT_ALERTS_MAX
    }
}

impl Alert {
    fn is_resolved(&self, now: Timestamp, resolve_ms: u64) -> bool {
        self.normal_since.is_some_and(|since| now.saturating_sub(since) >= resolve_ms)
    }

    fn record(&self, event: AlertEvent) -> AlertRecord {
        let AlertMeasurement { metric, ref subject, value, threshold, .. } = self.measurement;
        let (queue, agent) = self.measurement.metric().queue_and_agent(subject);
        AlertRecord {
            event: event.into(),
            metric,
            severity: self.announced.into(),
            queue,
            agent,
            value,
            threshold,
            raised_at_ms: self.raised_at,
            emergency_call: self.measurement.emergency_call.clone(),
            category_match: self.measurement.category_match.clone(),
        }
    }
}

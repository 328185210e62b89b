//! The golden script lines for alerts.
//!
//! - `alerts NAME longest-wait=60:180 mail=kim@example.com` replaces the alert settings of a queue,
//!   or of `centre`. `configure` applies them.
//! - `evaluate` submits what the leader finds, and prints nothing if it needs no command.
//! - `evaluate late` submits the latest update again, as a previous leader might.
//! - `show alerts` prints the active alerts.

use std::collections::BTreeMap;

use core_types::v1::command::Kind;
use core_types::v1::{AlertSettings, AlertThreshold};

use super::GoldenScriptRunner;
use crate::Document;

impl GoldenScriptRunner {
    pub(super) fn set_alerts(&mut self, name: &str, settings: &BTreeMap<&str, &str>) {
        let level = |text: &str| text.parse::<u32>().expect("the level is a number");
        let mut alerts = AlertSettings::from_fn(|metric| {
            let (warning, critical) = settings.get(metric.word())?.split_once(':')?;
            Some(AlertThreshold { warning: level(warning), critical: level(critical) })
        });
        let recipients = settings.get("mail").into_iter().flat_map(|list| list.split(','));
        alerts.mail_to = recipients.map(str::to_owned).collect();
        match self.documents.get_mut(name) {
            Some(Document::Queue(queue)) => queue.alerts = Some(alerts),
            Some(Document::Centre(centre)) => centre.alerts = Some(alerts),
            other => panic!("{name} has no alert settings: {other:?}"),
        }
    }

    pub(super) fn evaluate_alerts(&mut self) {
        let update = self.tenant.view_at(self.clock).evaluate_alerts(0);
        if let Some(update) = update {
            self.last_alert_update = Some(update.clone());
            self.send(Kind::UpdateAlerts(update));
        }
    }

    pub(super) fn repeat_alert_update(&mut self) {
        if let Some(update) = self.last_alert_update.clone() {
            self.send(Kind::UpdateAlerts(update));
        }
    }

    pub(super) fn show_alerts(&mut self) {
        let alerts = self.tenant.view_at(self.clock).alerts();
        self.lines.extend(alerts.iter().map(|alert| {
            let (metric, severity) = (alert.metric().word(), alert.severity().word());
            format!("{}{} {metric} {severity}, value {}", alert.queue, alert.agent, alert.value)
        }));
    }
}

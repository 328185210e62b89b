//! Defines the default alert thresholds, how they are inherited, and when a value reaches one.

use crate::v1::{AlertMetric, AlertSettings, AlertSeverity, AlertThreshold};

impl AlertMetric {
    /// The metrics of a queue.
    pub const OF_QUEUE: [Self; 4] =
        [Self::WaitingCalls, Self::LongestWait, Self::ServiceLevel, Self::ReadyAgents];
    /// The metrics of an agent.
    pub const OF_AGENT: [Self; 5] =
        [Self::TalkTime, Self::WrapUpTime, Self::NotReadyTime, Self::EmergencyCall, Self::Category];

    /// Returns all metrics that have a threshold, those of queues first.
    pub fn all() -> impl Iterator<Item = Self> {
        Self::OF_QUEUE.into_iter().chain(Self::OF_AGENT).filter(|it| !it.setting_name().is_empty())
    }

    /// Returns whether the metric describes an agent instead of a queue.
    #[must_use]
    pub fn is_of_agent(self) -> bool {
        Self::OF_AGENT.contains(&self)
    }

    /// Returns whether a lower value is worse.
    #[must_use]
    pub const fn is_minimum(self) -> bool {
        matches!(self, Self::ServiceLevel | Self::ReadyAgents)
    }

    /// Returns the name of the metric's threshold in [`AlertSettings`].
    #[must_use]
    pub const fn setting_name(self) -> &'static str {
        match self {
            Self::Unspecified | Self::EmergencyCall | Self::Category => "",
            Self::WaitingCalls => "waiting_calls",
            Self::LongestWait => "longest_wait_seconds",
            Self::ServiceLevel => "service_level_percent",
            Self::ReadyAgents => "ready_agents",
            Self::TalkTime => "talk_seconds",
            Self::WrapUpTime => "wrap_up_seconds",
            Self::NotReadyTime => "not_ready_seconds",
        }
    }

    /// Returns the threshold from the first of `settings` that has one, or else the default.
    #[must_use]
    pub fn threshold(self, settings: &[Option<&AlertSettings>]) -> AlertThreshold {
        let configured = settings.iter().flatten().find_map(|settings| settings.threshold_of(self));
        configured.unwrap_or_else(|| self.default_threshold())
    }

    const fn default_threshold(self) -> AlertThreshold {
        let (warning, critical) = match self {
            Self::WaitingCalls => (5, 10),
            Self::LongestWait => (60, 180),
            Self::ServiceLevel => (80, 60),
            // In a busy centre, it is normal that no agent is ready.
            Self::ReadyAgents | Self::Unspecified | Self::EmergencyCall | Self::Category => (0, 0),
            Self::TalkTime => (1_800, 3_600),
            Self::WrapUpTime => (300, 600),
            Self::NotReadyTime => (3_600, 7_200),
        };
        AlertThreshold { warning, critical }
    }

    /// Returns the more serious level that `value` has reached, with its severity.
    #[must_use]
    pub fn reached(self, threshold: AlertThreshold, value: u32) -> Option<(AlertSeverity, u32)> {
        let levels = [
            (AlertSeverity::Critical, threshold.critical),
            (AlertSeverity::Warning, threshold.warning),
        ];
        let is_reached =
            |level: u32| if self.is_minimum() { value < level } else { value >= level };
        levels.into_iter().find(|&(_, level)| level > 0 && is_reached(level))
    }

    /// Returns `subject` as a queue's name and an agent's name, one of which is empty.
    #[must_use]
    pub fn queue_and_agent(self, subject: &str) -> (String, String) {
        if self.is_of_agent() {
            (String::new(), subject.to_owned())
        } else {
            (subject.to_owned(), String::new())
        }
    }
}

impl AlertSettings {
    /// Returns the threshold of a metric, if these settings have one.
    #[must_use]
    pub const fn threshold_of(&self, metric: AlertMetric) -> Option<AlertThreshold> {
        match metric {
            AlertMetric::Unspecified | AlertMetric::EmergencyCall | AlertMetric::Category => None,
            AlertMetric::WaitingCalls => self.waiting_calls,
            AlertMetric::LongestWait => self.longest_wait_seconds,
            AlertMetric::ServiceLevel => self.service_level_percent,
            AlertMetric::ReadyAgents => self.ready_agents,
            AlertMetric::TalkTime => self.talk_seconds,
            AlertMetric::WrapUpTime => self.wrap_up_seconds,
            AlertMetric::NotReadyTime => self.not_ready_seconds,
        }
    }

    /// Creates settings without recipients from a function that returns each metric's threshold.
    pub fn from_fn(mut threshold: impl FnMut(AlertMetric) -> Option<AlertThreshold>) -> Self {
        Self {
            waiting_calls: threshold(AlertMetric::WaitingCalls),
            longest_wait_seconds: threshold(AlertMetric::LongestWait),
            service_level_percent: threshold(AlertMetric::ServiceLevel),
            ready_agents: threshold(AlertMetric::ReadyAgents),
            talk_seconds: threshold(AlertMetric::TalkTime),
            wrap_up_seconds: threshold(AlertMetric::WrapUpTime),
            not_ready_seconds: threshold(AlertMetric::NotReadyTime),
            mail_to: Vec::new(),
        }
    }
}

//! Reports whether a schedule is open at a given time, why, and where calls are routed then.

use std::collections::BTreeSet;

use core_types::v1::{ScheduleInfo, ScheduleRoute};

use super::TenantView;
use crate::Timestamp;
use crate::business_hours::{OpeningHours, OpeningHoursSource};
use crate::config_document::{self, Action, Condition, Number, Target};
use crate::queues::REDIRECTS_MAX;
use crate::router_state::Queue;

/// The maximum number of DIDs whose routes are listed for one schedule.
const ROUTES_MAX: usize = 1_000;

impl TenantView<'_> {
    /// Returns all schedules in name order or, if `name` is set, that schedule together with its
    /// call routes.
    pub fn schedules(&self, name: &str, at: Timestamp) -> Vec<ScheduleInfo> {
        let at = if at == 0 { self.now } else { at };
        let all = self
            .cx
            .schedules
            .opening_hours()
            .iter()
            .filter(|(schedule_name, _)| name.is_empty() || *schedule_name == name);
        all.map(|(schedule_name, hours)| ScheduleInfo {
            name: schedule_name.clone(),
            open: hours.is_open(at),
            because: self.describe_source(schedule_name, hours, at),
            until_ms: hours.next_change(at).unwrap_or_default(),
            closed_until_ms: hours.closed_until,
            at_ms: at,
            ways: if name.is_empty() {
                Vec::new()
            } else {
                self.schedule_routes(schedule_name, at)
            },
            ..ScheduleInfo::default()
        })
        .collect()
    }

    fn describe_source(&self, name: &str, hours: &OpeningHours, at: Timestamp) -> String {
        match hours.source_at(at) {
            OpeningHoursSource::ManualClosure => "closed by hand".to_owned(),
            OpeningHoursSource::Dates(0) => "its dates".to_owned(),
            OpeningHoursSource::Dates(calendar) => {
                let schedule =
                    self.cx.document("Schedule", name).and_then(config_document::schedule);
                let name = schedule.and_then(|it| it.calendars.get(calendar - 1));
                format!("calendar {}", name.map_or("", String::as_str))
            }
            OpeningHoursSource::Season => "the season".to_owned(),
            OpeningHoursSource::WeeklyHours => "the week".to_owned(),
        }
    }

    /// Returns where a call to each DID that depends on `schedule` would be routed at time `at`.
    /// Only opening hours are taken into account, and routing rules with other conditions are
    /// ignored.
    fn schedule_routes(&self, schedule: &str, at: Timestamp) -> Vec<ScheduleRoute> {
        let tests_schedule = |when: &Condition| when.closed == schedule || when.open == schedule;
        let flows = self.cx.documents_of("Flow").filter_map(config_document::flow);
        let flows: BTreeSet<&str> = flows
            .filter(|flow| {
                flow.steps.iter().filter_map(|step| step.when.as_ref()).any(tests_schedule)
            })
            .map(|flow| flow.name.as_str())
            .collect();
        let uses_schedule = |number: &Number| {
            let queue = self.queue_row(&number.queue);
            number.first.iter().filter_map(|rule| rule.when.as_ref()).any(tests_schedule)
                || flows.contains(number.flow.as_str())
                || number.routes.iter().any(|route| route.schedule == schedule)
                || queue.is_some_and(|queue| queue.policy.document.schedule == schedule)
        };
        let rows =
            self.cx.numbers.values().filter(|row| !row.removed && uses_schedule(&row.policy));
        let mut rows: Vec<_> = rows.map(|row| (&*row.name, &row.policy)).collect();
        rows.sort_unstable_by_key(|(name, _)| *name);
        rows.truncate(ROUTES_MAX);
        let to_route = |(name, policy): (&str, &Number)| ScheduleRoute {
            number: name.to_owned(),
            goes: self.describe_number_route(policy, at),
        };
        rows.into_iter().map(to_route).collect()
    }

    fn describe_number_route(&self, number: &Number, at: Timestamp) -> String {
        let rule = number.first.iter().find(|rule| {
            rule.when.as_ref().is_some_and(|when| self.hours_only_condition_holds(when, at))
        });
        if let Some(action) = rule.and_then(|rule| config_document::action(&rule.action)) {
            return self.describe_action(action, at, 0);
        }
        let route = number.routes.iter().find(|route| self.is_open(&route.schedule, at));
        if route.is_none() && !number.flow.is_empty() {
            return format!("flow {}", number.flow);
        }
        self.describe_queue_route(route.map_or(&number.queue, |route| &route.queue), at, 0)
    }

    /// Returns true if the routing condition tests nothing but opening hours and is true at time
    /// `at`. Returns false for a condition that tests anything else.
    fn hours_only_condition_holds(&self, when: &Condition, at: Timestamp) -> bool {
        let hours = Condition {
            closed: when.closed.clone(),
            open: when.open.clone(),
            ..Condition::default()
        };
        *when == hours
            && (when.closed.is_empty() || !self.is_open(&when.closed, at))
            && (when.open.is_empty() || self.is_open(&when.open, at))
    }

    fn is_open(&self, schedule: &str, at: Timestamp) -> bool {
        self.cx.schedules.opening_hours().get(schedule).is_none_or(|hours| hours.is_open(at))
    }

    fn queue_row(&self, name: &str) -> Option<&Queue> {
        self.cx.router.queues().find(name).map(|key| &self.cx.router[key])
    }

    fn describe_queue_route(&self, name: &str, at: Timestamp, redirects: usize) -> String {
        let Some(queue) = self.queue_row(name).filter(|_| redirects < REDIRECTS_MAX) else {
            return "nowhere".to_owned();
        };
        if queue.is_open_at(at) {
            return format!("queue {name}");
        }
        format!(
            "queue {name} is closed: {}",
            self.describe_action(&queue.policy.closed_action(), at, redirects + 1)
        )
    }

    fn describe_action(&self, action: &Action, at: Timestamp, redirects: usize) -> String {
        match action {
            Action::MoveTo(queue) => self.describe_queue_route(queue, at, redirects),
            Action::Forward(target) => match &target.kind {
                Some(Target::Agent(name)) => format!("agent {name}"),
                Some(Target::Queue(name)) => self.describe_queue_route(name, at, redirects),
                Some(Target::Number(number)) => format!("number {number}"),
                Some(Target::Sip(uri)) => uri.clone(),
                Some(Target::Flow(name)) => format!("flow {name}"),
                Some(Target::Message(mailbox)) => {
                    format!("voicemail for {}{}", mailbox.queue, mailbox.agent)
                }
                None => "nowhere".to_owned(),
            },
            _ => "callers are disconnected".to_owned(),
        }
    }
}

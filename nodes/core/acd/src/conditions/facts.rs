//! Evaluates expressions on the tenant's replicated state.

use core_types::v1::Table;
use expressions::{
    CallField, Error, Expression, Facts, LocalTime, MessageFacts, QueueFacts, ScheduleFacts, Value,
};
use router::{AgentAvailability, SkillLevel};

use crate::Timestamp;
use crate::business_hours::{self, ScheduleStore};
use crate::config_document::{self, Documents, Zone, key_of};
use crate::context::Context;
use crate::router_state::Router;
use crate::slab_table::QueueKey;

/// The call or conversation for which an expression is evaluated.
pub(crate) trait Subject: Sync {
    fn field(&self, field: CallField, router: &Router, now: Timestamp) -> Option<Value>;
    fn variable(&self, name: &str) -> Option<&str>;
    /// Returns the skills without which an agent of a queue does not count.
    fn skills_in(&self, router: &Router, queue: QueueKey) -> Vec<SkillLevel>;
    fn message(&self) -> Option<&MessageFacts>;
}

/// The parts of a `Context` that an expression can read.
struct TenantFacts<'a> {
    now: Timestamp,
    zone: Option<&'a Zone>,
    documents: &'a Documents,
    schedules: &'a ScheduleStore,
    router: &'a Router,
    subject: &'a dyn Subject,
}

pub(crate) fn evaluate_for(
    cx: &Context,
    subject: &dyn Subject,
    expression: &Expression,
) -> Result<Value, Error> {
    expression.evaluate(&TenantFacts {
        now: cx.now,
        zone: cx.zone.as_ref(),
        documents: &cx.documents,
        schedules: &cx.schedules,
        router: &cx.router,
        subject,
    })
}

pub(crate) fn seconds_since(now: Timestamp, at: Option<Timestamp>) -> i64 {
    at.map_or(0, |at| (now.saturating_sub(at) / 1000).cast_signed())
}

pub(super) fn is_switched_on(documents: &Documents, name: &str) -> Option<bool> {
    let switch = config_document::switch(documents.get(&key_of("Switch", name)?)?)?;
    Some(switch.activation.is_some())
}

impl Facts for TenantFacts<'_> {
    fn call(&self, field: CallField) -> Option<Value> {
        self.subject.field(field, self.router, self.now)
    }

    fn variable(&self, name: &str) -> Option<&str> {
        self.subject.variable(name)
    }

    fn table(&self, name: &str) -> Option<&Table> {
        config_document::table(self.documents.get(&key_of("Table", name)?)?)
    }

    fn queue(&self, name: &str) -> Option<QueueFacts> {
        let key = self.router.queues().find(name).filter(|key| !self.router[*key].removed)?;
        let queue = &self.router[key];
        let agents = self.router.count_members(key, &self.subject.skills_in(self.router, key));
        let count =
            |states: &[AgentAvailability]| states.iter().map(|it| i64::from(agents.of(*it))).sum();

        use AgentAvailability::{Handling, Ready, Reserved, WrapUp};
        Some(QueueFacts {
            open: queue.open,
            waiting: queue.queued_count() as i64,
            longest_wait_seconds: seconds_since(self.now, queue.oldest_join_time()),
            ready: count(&[Ready]),
            staffed: count(&[Ready, Reserved, Handling, WrapUp]),
            logged_in: agents.logged_in().into(),
        })
    }

    fn schedule(&self, name: &str) -> Option<ScheduleFacts> {
        let hours = self.schedules.opening_hours().get(name)?;
        Some(ScheduleFacts { open: hours.is_open(self.now), holiday: hours.is_holiday(self.now) })
    }

    fn switch(&self, name: &str) -> Option<bool> {
        is_switched_on(self.documents, name)
    }

    fn message(&self) -> Option<&MessageFacts> {
        self.subject.message()
    }

    fn now(&self) -> LocalTime {
        let instant = (self.now / 1000).cast_signed();
        let minutes = (instant + business_hours::offset(self.zone, instant)).div_euclid(60);
        let day = minutes.div_euclid(24 * 60);
        // Day 0, 1 January 1970, was a Thursday.
        let weekday = (day + 3).rem_euclid(7) + 1;
        LocalTime {
            date: business_hours::civil_date(day),
            weekday,
            minutes: minutes.rem_euclid(24 * 60),
        }
    }
}

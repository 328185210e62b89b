//! Evaluates the expressions of conditions and IVR steps on the tenant's replicated state.

use core_types::v1::Table;
use expressions::{
    CallField, Error, Expression, Facts, LocalTime, QueueFacts, ScheduleFacts, Value,
};
use router::AgentAvailability;

use super::skilled_staff::SkillNeeds;
use crate::business_hours::{self, ScheduleStore};
use crate::call_store::Call;
use crate::caller_id_lookup::CALLER_NAME;
use crate::config_document::{self, Documents, Zone, key_of};
use crate::context::Context;
use crate::router_state::Router;
use crate::slab_table::CallKey;
use crate::{Timestamp, caller_details};

/// The parts of a `Context` that an expression can read. The last three are filled only if it does.
struct TenantFacts<'a> {
    now: Timestamp,
    zone: Option<&'a Zone>,
    documents: &'a Documents,
    schedules: &'a ScheduleStore,
    router: &'a Router,
    call: Option<&'a Call>,
    language: String,
    caller_title: Option<&'a str>,
    skills: SkillNeeds,
}

/// Returns the result of an expression for a call, or for a whole queue.
pub(crate) fn evaluate(cx: &Context, key: Option<CallKey>, source: &str) -> Result<Value, Error> {
    let expression = Expression::cached(source)?;
    let reads = expression.reads();
    let call = key.map(|key| &cx.calls[key]);

    let language = call.filter(|_| reads.call.contains(&CallField::Language)).map(|call| {
        let chosen = caller_details::language_of(cx, call);
        [&chosen, &cx.centre.language, "en"]
            .into_iter()
            .find(|it| !it.is_empty())
            .map(str::to_owned)
    });
    let named_call = call.filter(|_| reads.variables.iter().any(|name| name == CALLER_NAME));
    expression.evaluate(&TenantFacts {
        now: cx.now,
        zone: cx.zone.as_ref(),
        documents: &cx.documents,
        schedules: &cx.schedules,
        router: &cx.router,
        call,
        language: language.flatten().unwrap_or_default(),
        caller_title: named_call.and_then(|call| caller_details::caller_title(cx, call)),
        skills: key
            .filter(|_| reads.has_queues)
            .map(|key| SkillNeeds::of(cx, key))
            .unwrap_or_default(),
    })
}

impl TenantFacts<'_> {
    fn seconds_since(&self, at: Option<Timestamp>) -> i64 {
        at.map_or(0, |at| (self.now.saturating_sub(at) / 1000).cast_signed())
    }
}

impl Facts for TenantFacts<'_> {
    fn call(&self, field: CallField) -> Option<Value> {
        let call = self.call?;
        let entry = call.active_queue_entry();
        Some(Value::Text(match field {
            CallField::Caller => call.caller_e164.as_ref().unwrap_or(call.caller()).to_string(),
            CallField::Number => call.number.to_string(),
            CallField::CallId => format!("{:016x}", call.id()),
            CallField::Language => self.language.clone(),
            CallField::Queue => {
                entry.map(|it| self.router[it.queue].name().to_string()).unwrap_or_default()
            }
            CallField::WaitedSeconds => {
                return Some(Value::Integer(self.seconds_since(entry.map(|it| it.joined_at))));
            }
        }))
    }

    fn variable(&self, name: &str) -> Option<&str> {
        match self.call?.variables().find(|variable| variable.name == name) {
            Some(variable) => (!variable.secret).then_some(&variable.value),
            None => self.caller_title.filter(|_| name == CALLER_NAME),
        }
    }

    fn table(&self, name: &str) -> Option<&Table> {
        config_document::table(self.documents.get(&key_of("Table", name)?)?)
    }

    fn queue(&self, name: &str) -> Option<QueueFacts> {
        let key = self.router.queues().find(name).filter(|key| !self.router[*key].removed)?;
        let queue = &self.router[key];
        let agents = self.router.count_members(key, &self.skills.in_queue(self.router, key));
        let count =
            |states: &[AgentAvailability]| states.iter().map(|it| i64::from(agents.of(*it))).sum();

        use AgentAvailability::{Handling, Ready, Reserved, WrapUp};
        Some(QueueFacts {
            open: queue.open,
            waiting: queue.queued_count() as i64,
            longest_wait_seconds: self.seconds_since(queue.oldest_join_time()),
            ready: count(&[Ready]),
            staffed: count(&[Ready, Reserved, Handling, WrapUp]),
            logged_in: agents.logged_in().into(),
        })
    }

    fn schedule(&self, name: &str) -> Option<ScheduleFacts> {
        let hours = self.schedules.opening_hours().get(name)?;
        Some(ScheduleFacts { open: hours.is_open(self.now), holiday: hours.is_holiday(self.now) })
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

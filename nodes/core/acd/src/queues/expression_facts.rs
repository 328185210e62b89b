//! Gives expressions what they can read of a call.

use expressions::{CallField, Error, Expression, MessageFacts, Value};
use router::SkillLevel;

use super::skilled_staff::SkillNeeds;
use crate::call_store::Call;
use crate::caller_id_lookup::CALLER_NAME;
use crate::conditions::{Subject, evaluate_for, seconds_since};
use crate::context::Context;
use crate::router_state::Router;
use crate::slab_table::{CallKey, QueueKey};
use crate::{Timestamp, caller_details};

/// The last three fields are filled only if the expression reads them.
struct CallSubject<'a> {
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
    let subject = CallSubject {
        call,
        language: language.flatten().unwrap_or_default(),
        caller_title: named_call.and_then(|call| caller_details::caller_title(cx, call)),
        skills: key
            .filter(|_| reads.has_queues)
            .map(|key| SkillNeeds::of(cx, key))
            .unwrap_or_default(),
    };
    evaluate_for(cx, &subject, &expression)
}

impl Subject for CallSubject<'_> {
    fn field(&self, field: CallField, router: &Router, now: Timestamp) -> Option<Value> {
        let call = self.call?;
        let entry = call.active_queue_entry();
        Some(Value::Text(match field {
            CallField::Caller => call.caller_e164.as_ref().unwrap_or(call.caller()).to_string(),
            CallField::Number => call.number.to_string(),
            CallField::CallId => format!("{:016x}", call.id()),
            CallField::Channel => "voice".to_owned(),
            CallField::Language => self.language.clone(),
            CallField::Queue => {
                entry.map(|it| router[it.queue].name().to_string()).unwrap_or_default()
            }
            CallField::WaitedSeconds => {
                return Some(Value::Integer(seconds_since(now, entry.map(|it| it.joined_at))));
            }
        }))
    }

    fn variable(&self, name: &str) -> Option<&str> {
        match self.call?.variables().find(|variable| variable.name == name) {
            Some(variable) => (!variable.secret).then_some(&variable.value),
            None => self.caller_title.filter(|_| name == CALLER_NAME),
        }
    }

    fn skills_in(&self, router: &Router, queue: QueueKey) -> Vec<SkillLevel> {
        self.skills.in_queue(router, queue)
    }

    fn message(&self) -> Option<&MessageFacts> {
        None
    }
}

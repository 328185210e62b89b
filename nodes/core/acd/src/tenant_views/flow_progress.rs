//! Reports how far a call has come in its IVR flows, for simulated test calls.

use core_types::v1::{CallVariable, StepRecord};

use crate::call_store::{CallAttributes, CallState};
use crate::context::Context;
use crate::parts::Parts;
use crate::slab_table::CallKey;
use crate::tenant_state_machine::Tenant;
use crate::{CallId, ivr, voicemail};

/// A call's path through its IVR flows so far.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct FlowProgress {
    /// The steps that the call has reached, as in its CDR.
    pub steps: Vec<StepRecord>,
    /// The call variables, with secret values masked.
    pub variables: Vec<CallVariable>,
    /// Why steps have failed.
    pub notices: Vec<String>,
    /// What the flow waits for, and at which step. It is `None` once the call has left the IVR.
    pub waiting: Option<(FlowWait, StepRecord)>,
}

/// What an IVR step waits for after its prompts have played.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FlowWait {
    /// A DTMF key.
    Dtmf,
    /// The response to an HTTP lookup.
    Lookup {
        /// The ID of the request.
        request: u64,
    },
    /// The result of a voice bot session.
    Bot {
        /// The number of the session.
        session: u32,
    },
    /// Only the passing of time.
    Timer,
}

impl Tenant {
    /// Returns a call's progress through its IVR flows, which is empty if the call is unknown.
    pub fn flow_progress(&self, id: CallId) -> FlowProgress {
        let Some(key) = self.cx.calls.find(id) else { return FlowProgress::default() };
        let call = &self.cx.calls[key];
        let record = match &call.state {
            CallState::Ended { record } => Some(call.with_timeline(record)),
            _ => call.attributes.as_deref().map(CallAttributes::to_call_record),
        };
        let (steps, variables, notices) =
            record.map(|it| (it.steps, it.kept, it.notices)).unwrap_or_default();
        FlowProgress { steps, variables, notices, waiting: waiting_step(&self.cx, key) }
    }
}

fn waiting_step(cx: &Context<Parts>, key: CallKey) -> Option<(FlowWait, StepRecord)> {
    let call = &cx.calls[key];
    let execution = call.execution.as_deref().filter(|_| call.state == CallState::InFlow)?;
    let wait = match &execution.bot {
        Some(bot) => FlowWait::Bot { session: bot.number },
        None if execution.lookup_id > 0 => FlowWait::Lookup { request: execution.lookup_id },
        None if voicemail::is_in_voicemail(&cx.parts.voicemail, &cx.calls, key)
            || ivr::is_at_question(cx, key) =>
        {
            FlowWait::Dtmf
        }
        None => FlowWait::Timer,
    };
    let (flow, step) = (execution.flow.to_string(), u32::from(execution.step) + 1);
    Some((wait, StepRecord { flow, step, ..StepRecord::default() }))
}

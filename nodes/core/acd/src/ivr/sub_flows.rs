//! Calls a sub-flow, and returns from it.

use std::sync::Arc;

use core_types::SUB_FLOW_DEPTH_MAX;
use expressions::Error;

use super::{HasIvr, IvrHooks, flow_definition};
use crate::call_store::CallingStep;
use crate::config_document::Document;
use crate::context::Context;
use crate::slab_table::CallKey;

/// The maximum number of sub-flows that a call may begin without time passing. Sub-flows that each call
/// several others could otherwise run for ages within one command.
const INSTANT_CALLS_MAX: u16 = 50;

/// Continues at the first step of a sub-flow. The configuration checks refuse what fails here, but a call
/// can run an earlier version of a flow.
pub(super) fn call_sub_flow(cx: &mut Context, key: CallKey, flow: &str) -> Result<(), Error> {
    if cx.document("Flow", flow).is_none() {
        return Err(Error::new(format!("the flow {flow} does not exist")));
    }
    let now = cx.now;
    let execution = cx.calls.execution_mut(key);
    if execution.callers.len() >= SUB_FLOW_DEPTH_MAX {
        return Err(Error::new("the sub-flows are nested too deeply"));
    }
    let begun = if execution.called_at == now { execution.instant_calls } else { 0 };
    if begun >= INSTANT_CALLS_MAX {
        return Err(Error::new(format!(
            "{INSTANT_CALLS_MAX} sub-flows have run without a prompt or a pause"
        )));
    }
    (execution.called_at, execution.instant_calls) = (now, begun + 1);

    let caller = CallingStep {
        flow: std::mem::replace(&mut execution.flow, flow.into()),
        step: execution.step,
        retired_flow: std::mem::take(&mut execution.retired_flow),
    };
    execution.callers.push(caller);
    cx.calls.next_step(key);
    cx.calls.execution_mut(key).step = 0;
    Ok(())
}

/// Continues after the step that has called the current flow. Returns false if none has.
pub(super) fn return_from_sub_flow(cx: &mut Context<impl IvrHooks>, key: CallKey) -> bool {
    let Some(depth) = cx.calls.execution_mut(key).callers.len().checked_sub(1) else {
        return false;
    };
    unwind_to(cx, key, depth);
    cx.calls.next_step(key);
    true
}

/// Leaves all sub-flows beyond `depth`, and makes the step that called them the current one.
pub(super) fn unwind_to(cx: &mut Context, key: CallKey, depth: usize) {
    let execution = cx.calls.execution_mut(key);
    let Some(caller) = execution.callers.drain(depth..).next() else { return };
    execution.flow = caller.flow;
    execution.step = caller.step;
    execution.retired_flow = caller.retired_flow;
    execution.repeat = None;
}

/// Returns the flows that wait for a return, outermost first, each with the index of its calling step.
pub(super) fn calling_steps(
    cx: &Context<impl HasIvr>,
    key: CallKey,
) -> Vec<(Arc<Document>, usize)> {
    let callers = cx.calls[key].execution.iter().flat_map(|execution| &execution.callers);
    let steps = callers.map_while(|caller| {
        let flow =
            flow_definition(cx.parts.ivr(), &cx.documents, &caller.flow, caller.retired_flow)?;
        Some((Arc::clone(flow), usize::from(caller.step)))
    });
    steps.collect()
}

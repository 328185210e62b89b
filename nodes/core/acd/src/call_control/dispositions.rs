//! Sets the dispositions (outcome codes) and notes of calls.

use cluster_version::Feature;
use core_types::v1::{DispositionRecord, SetDisposition};

use crate::agents::RECENT_CALLS_MAX;
use crate::agents::{self, check_reason};
use crate::call_store::{AgentNote, CallStore};
use crate::commands::{
    CommandAccepted, CommandRejection, CommandReply, invalid, limit_reached, wrong_state,
};
use crate::context::Context;
use crate::parts::Parts;
use crate::slab_table::AgentKey;
use crate::state_machine_output::RecordKind;
use crate::tenant_limits::NOTE_BYTES_MAX;
use crate::{CallId, Name, campaigns, statistics};

/// The number of agents whose notes a call keeps. The records hold all notes.
const NOTES_MAX: usize = 5;

/// Sets the disposition of the call that the agent is on, or else of the last one.
pub(crate) fn set_latest_disposition(
    cx: &mut Context<Parts>,
    agent: &str,
    disposition: String,
    note: String,
) -> CommandReply {
    let key = cx.agent_key(agent)?;
    let row = &cx.router[key];
    let last = row.recent_calls.last().map_or(row.last_call, |recent| recent.call);
    let call = agents::current_calls(cx, row).next().unwrap_or(last);
    check_disposition(cx, row.queue_of_recent_call(call), &disposition, &note)?;
    if call == 0 {
        return wrong_state("the agent has not handled a call yet");
    }
    write_disposition(cx, key, call, disposition, note);
    Ok(CommandAccepted)
}

pub(crate) fn set_disposition(cx: &mut Context<Parts>, request: SetDisposition) -> CommandReply {
    let SetDisposition { agent, call_id, result: disposition, note, .. } = request;
    let key = cx.agent_key(&agent)?;
    // An empty disposition with an empty note clears the previous values, and needs no validation.
    if !disposition.is_empty() || !note.is_empty() {
        let queue = cx.router[key].queue_of_recent_call(call_id);
        check_disposition(cx, queue, &disposition, &note)?;
    }
    if !agents::disposition_calls(cx, &cx.router[key]).contains(&call_id) {
        let detail = format!("the call is not one of the agent's last {RECENT_CALLS_MAX} calls");
        return wrong_state(&detail);
    }
    write_disposition(cx, key, call_id, disposition, note);
    Ok(CommandAccepted)
}

fn check_disposition(
    cx: &Context,
    queue: &str,
    disposition: &str,
    note: &str,
) -> Result<(), CommandRejection> {
    let allowed = agents::dispositions_of(cx, queue);
    if note.len() > NOTE_BYTES_MAX {
        return limit_reached("the note on the call's disposition is too long; shorten it");
    }
    if allowed.is_empty() && (note.is_empty() || !disposition.is_empty()) {
        return invalid(
            "no dispositions are configured; add `dispositions` to the Centre configuration document",
        );
    }
    check_reason("disposition", disposition, allowed)
}

fn write_disposition(
    cx: &mut Context<Parts>,
    key: AgentKey,
    call: CallId,
    disposition: String,
    note: String,
) {
    // A note without a disposition leaves the call's disposition unchanged.
    if let Some(recent) = cx.router[key].recent_calls.iter_mut().find(|it| it.call == call)
        && (!disposition.is_empty() || note.is_empty())
    {
        recent.has_disposition = !disposition.is_empty();
    }
    if !disposition.is_empty() {
        agents::stop_awaiting_disposition(cx, key, call);
    }
    let agent = cx.router[key].name().clone();
    keep_note(&mut cx.calls, cx.cluster_version, call, &agent, &note);
    let (agent, team) = (agent.to_string(), statistics::team_of(cx, key));
    campaigns::opt_out_by_disposition(cx, call, &agent, &disposition);
    let record =
        DispositionRecord { call, agent, result: disposition, team, note, ..Default::default() };
    cx.write_record(RecordKind::Result(record));
}

/// Replaces an agent's note on a call that is in progress, for the colleagues who join it.
fn keep_note(calls: &mut CallStore, cluster_version: u32, call: CallId, agent: &Name, text: &str) {
    let Ok(key) = calls.live_call_key(call) else { return };
    if !Feature::DeskCallDetails.is_enabled(cluster_version) {
        return;
    }
    let notes = &mut calls[key].desk_details.get_or_insert_default().notes;
    notes.retain(|note| note.agent != *agent);
    if !text.is_empty() {
        notes.push(AgentNote { agent: agent.clone(), text: text.to_owned() });
    }
    if notes.len() > NOTES_MAX {
        notes.remove(0);
    }
}

//! Handles agent commands: login, presence changes and wrap-up (after-call work).
//!
//! The router decides each change of an agent's state. This module validates the commands, and
//! turns the router's changes into records, statistics and timers. After any router operation that
//! can change an agent's state, call `record_state_changes`.
//!
//! `sip_registrations.rs` tracks the agents' phones, and `call_assignment.rs` tracks their calls.

mod agent_hooks;
mod call_assignment;
pub(crate) mod dispositions;
mod sip_registrations;
mod supervision;
mod wrap_up;

pub(crate) use agent_hooks::AgentHooks;
pub(crate) use call_assignment::{
    assign_call, finish_agent_conversation, handle_missed_offer, pause_agent_without_audio,
    unassign_call,
};
pub(crate) use dispositions::{
    RECENT_CALLS_MAX, check_disposition, check_reason, current_calls, disposition_calls,
    dispositions_of, script_fields_of,
};
pub(crate) use sip_registrations::{
    drop_connection_contacts, expire_contacts, register_contact, resend_routes_via,
    start_offline_logout,
};
pub(crate) use supervision::{check_may_monitor, may_monitor};
pub(crate) use wrap_up::{
    check_no_disposition_due, disposition_due, stop_awaiting_disposition, wrap_up_call,
    wrap_up_outbound_call,
};

use router::{AgentPresence, NextPresence, StateChange, StateChangeCause};

use crate::call_store::ReleaseReason;
use crate::commands::{CommandAccepted, CommandRejection, CommandReply, wrong_state};
use crate::context::Context;
use crate::router_state::{Agent, TextClient, channel_of, routing_channel, state_name};
use crate::slab_table::{AgentKey, CallKey};
use crate::state_machine_output::{AgentRecord, RecordKind};
use crate::timer_queue::TenantTimer;
use crate::{CallId, Timestamp, call_legs, figures, statistics};
use wrap_up::{postpone_wrap_up_end, wrap_up_ms_max};

/// The state name that records use for an agent who is not in the configuration.
pub(crate) const ABSENT_STATE: &str = "absent";

pub(crate) fn log_in_agent(cx: &mut Context, name: &str) -> CommandReply {
    let key = cx.active_agent_key(name)?;
    if cx.router[key].is_logged_out() {
        cx.router[key].logout_at = None;
        set_contacts_timer(cx, key);
    }

    cx.router.log_in(key, "logged-in".into(), cx.now);
    record_state_changes(cx, "logged-in", 0);
    Ok(CommandAccepted)
}

/// Tells the router whether the text channels of an agent's queues can reach them.
pub(crate) fn set_text_client(cx: &mut Context, key: AgentKey, client: TextClient) {
    cx.router[key].text_client = client;
    let queues = cx.router[key].memberships().iter().map(|member| &cx.router[member.queue]);
    let mut channels: Vec<_> = queues.map(|queue| routing_channel(channel_of(queue))).collect();
    channels.retain(|channel| channel.is_text());
    for channel in channels {
        cx.router.set_reachable(key, channel, client != TextClient::Disconnected);
    }
}

pub(crate) fn log_out_agent(cx: &mut Context<impl AgentHooks>, name: &str) -> CommandReply {
    let key = cx.agent_key(name)?;
    if !cx.router[key].is_logged_out() {
        stop_taking_calls(cx, key, NextPresence::LoggedOut, "logged-out");
    }
    Ok(CommandAccepted)
}

/// Logs a deactivated agent out and removes their SIP registrations. A connected call finishes first.
pub(crate) fn deactivate_agent(cx: &mut Context<impl AgentHooks>, key: AgentKey) {
    if !cx.router[key].is_logged_out() {
        stop_taking_calls(cx, key, NextPresence::LoggedOut, "logged-out");
    }
    unregister_phones(cx, key);
}

pub(crate) fn unregister_phones(cx: &mut Context<impl AgentHooks>, key: AgentKey) {
    sip_registrations::update_contacts(cx, key, Vec::clear);
}

pub(crate) fn make_agent_ready(cx: &mut Context, name: &str) -> CommandReply {
    let key = cx.agent_key(name)?;
    check_stays_logged_in(&cx.router[key])?;
    check_no_disposition_due(cx, key)?;

    cx.router.set_ready(key, cx.now);
    record_state_changes(cx, "asked", 0);
    Ok(CommandAccepted)
}

pub(crate) fn make_agent_not_ready(
    cx: &mut Context<impl AgentHooks>,
    name: &str,
    reason: &str,
) -> CommandReply {
    let key = cx.agent_key(name)?;
    cx.check_name("reason", reason)?;
    let agent = &cx.router[key];
    check_stays_logged_in(agent)?;
    if matches!(agent.presence(), AgentPresence::NotReady { reason: same, until: None } if **same == *reason)
    {
        return Ok(CommandAccepted);
    }
    stop_taking_calls(cx, key, NextPresence::NotReady { reason: reason.into() }, reason);
    Ok(CommandAccepted)
}

/// Stops offering calls to the agent. Offers are withdrawn at once; connected calls finish first.
fn stop_taking_calls(
    cx: &mut Context<impl AgentHooks>,
    key: AgentKey,
    next: NextPresence,
    reason: &str,
) {
    // An agent who already hears a campaign call ringing finishes it first.
    let is_offer = |call: &CallKey| {
        cx.calls[*call].dialling().is_none_or(|dialling| !dialling.has_connected_agent())
    };
    let reserved = cx.router[key].reserved_item().filter(is_offer);
    let id = reserved.map_or(0, |call| cx.calls[call].id());
    if let Some(call) = reserved {
        AgentHooks::stop_ringing_agent(cx, call, key, ReleaseReason::Withdrawn);
    }

    cx.router.stop_taking_work(key, next, reserved, cx.now);
    record_state_changes(cx, reason, id);
}

pub(crate) fn extend_wrap_up(cx: &mut Context, name: &str, seconds: u32) -> CommandReply {
    let key = cx.agent_key(name)?;
    let agent = &cx.router[key];
    if !agent.is_in_wrap_up() {
        return wrong_state("the agent is not in wrap-up");
    }
    let max_ms = wrap_up_ms_max(cx, agent);
    let requested_end = cx.now.saturating_add(u64::from(seconds) * 1000);
    let latest_end = agent.status().since.saturating_add(max_ms);
    postpone_wrap_up_end(cx, key, requested_end.min(latest_end));
    Ok(CommandAccepted)
}

/// Ends the wrap-up: the agent is ready, or begins the break that they chose during the call.
pub(crate) fn end_wrap_up(cx: &mut Context, key: AgentKey, reason: &str) {
    cx.router.end_wrap_up(key, cx.now);
    record_state_changes(cx, reason, 0);
}

pub(crate) fn expire_agent(cx: &mut Context, key: AgentKey) {
    cx.router.handle_agent_timeout(key, cx.now);
    record_state_changes(cx, "wrap-up over", 0);
}

/// Writes the records, statistics and timers for the state changes that the router has made.
/// `reason` is for a change that the router did not make of its own accord, and `call` is 0 if no
/// call is involved.
pub(crate) fn record_state_changes(cx: &mut Context, reason: &str, call: CallId) {
    while let Some(change) = cx.router.poll_state_change() {
        let StateChange { agent: key, from, to, spent_ms, .. } = change;
        let agent = &mut cx.router[key];
        agent.count_state_time(from, change.counted_ms);
        if change.presence_changed {
            agent.awaited_disposition = None;
        }

        let wrap_up = figures::count_wrap_up(cx, &change);
        if from != to || change.presence_changed {
            let record = AgentRecord {
                agent: cx.router[key].name().to_string(),
                from: state_name(from).to_owned(),
                to: state_name(to).to_owned(),
                reason: match &change.cause {
                    StateChangeCause::Operation => reason.to_owned(),
                    StateChangeCause::RequestedBreak(reason) => reason.to_string(),
                    StateChangeCause::RequestedLogout => "logged-out".to_owned(),
                    StateChangeCause::PauseEnded(reason) => format!("{reason} over"),
                },
                call,
                spent_ms,
                team: statistics::team_of(cx, key),
                wrap_up_queue: statistics::wrap_up_queue(cx, key, from),
                wrap_up,
            };
            cx.write_record(RecordKind::Agent(record));
        }

        // An agent who stops taking work gives up the offers of conversations.
        let agent = &cx.router[key];
        if *agent.presence() != AgentPresence::Ready
            || *agent.next_presence() != NextPresence::Ready
        {
            cx.conversations.schedule_agent_review(key);
        }

        if cx.router[key].is_logged_out() {
            call_legs::hang_up_connection(cx, key);
        }
        statistics::count_wrap_up(cx, &change);
        set_agent_timer(cx, key);
    }
}

/// Deletes the agent from the tenant's state and writes their final statistics and state-change
/// records.
pub(crate) fn delete_agent(cx: &mut Context, key: AgentKey, call: CallId) {
    call_legs::hang_up_connection(cx, key);
    statistics::count_agent_time(cx, key);
    statistics::write_agent_interval(cx, key);
    let team = statistics::team_of(cx, key);
    let agent = cx.router.remove_agent(key);

    let states = (state_name(agent.state()), ABSENT_STATE);
    let spent_ms = cx.now - agent.status().since;
    write_agent_config_record(cx, agent.name(), team, states, spent_ms, call);
}

pub(crate) fn write_agent_config_record(
    cx: &mut Context,
    agent: &str,
    team: String,
    (from, to): (&str, &str),
    spent_ms: Timestamp,
    call: CallId,
) {
    let record = AgentRecord {
        agent: agent.to_owned(),
        from: from.to_owned(),
        to: to.to_owned(),
        reason: "configured".to_owned(),
        call,
        spent_ms,
        wrap_up: None,
        team,
        wrap_up_queue: String::new(),
    };
    cx.write_record(RecordKind::Agent(record));
}

/// Returns an error if the agent is logged out or will be logged out after the current call. Such
/// an agent must log in again before changing state.
fn check_stays_logged_in(agent: &Agent) -> Result<(), CommandRejection> {
    let problem = match (agent.presence(), agent.next_presence()) {
        (AgentPresence::LoggedOut, _) => "the agent is logged out; log the agent in first",
        (_, NextPresence::LoggedOut) => {
            "the agent will be logged out after this call; log the agent in again to cancel that"
        }
        _ => return Ok(()),
    };
    wrong_state(problem)
}

pub(crate) fn set_agent_timer(cx: &mut Context, key: AgentKey) {
    if cx.router.agents().get(key).is_some() {
        let due = cx.router.agent_timeout(key, cx.now);
        cx.timers.update(TenantTimer::Agent(key), &mut cx.router[key].timer, due);
    }
}

pub(crate) fn set_contacts_timer(cx: &mut Context, key: AgentKey) {
    let due = cx.router[key].contacts_deadline();
    cx.timers.update(TenantTimer::Contacts(key), &mut cx.router[key].contacts_timer, due);
}

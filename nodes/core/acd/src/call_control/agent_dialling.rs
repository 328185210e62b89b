//! Handles the calls and star codes that agents dial on their phones. Such a call is then routed
//! like a transfer.

use cluster_version::Feature;
use core_types::v1::OfferCall;
use router::AssignmentStage;

use super::call_merging::pick_up_call;
use super::new_calls::keep_dialled_e164;
use super::set_latest_disposition;
use crate::call_store::{self, Call, CallState, ReleaseReason, TransferKind};
use crate::commands::{CommandAccepted, EndCause, wrong_state};
use crate::config_document::{StarCode, StarCodeAction, Target};
use crate::context::Context;
use crate::dtmf_rules::TERMINATOR;
use crate::monitoring::{self, MonitorAction};
use crate::parts::Parts;
use crate::slab_table::{AgentKey, CallKey};
use crate::{agents, calls, queues, voicemail};

/// The star codes (feature codes) that apply if the tenant's configuration defines none.
const DEFAULT_STAR_CODES: [(&str, StarCodeAction, &str); 13] = [
    ("*11", StarCodeAction::LogIn, ""),
    ("*12", StarCodeAction::LogOut, ""),
    ("*13", StarCodeAction::Ready, ""),
    ("*14", StarCodeAction::NotReady, "break"),
    ("*15", StarCodeAction::EndWrapUp, ""),
    ("*16", StarCodeAction::PickUp, ""),
    ("*50", StarCodeAction::StopMonitoring, ""),
    ("*54", StarCodeAction::Listen, ""),
    ("*55", StarCodeAction::Whisper, ""),
    ("*56", StarCodeAction::Barge, ""),
    ("*57", StarCodeAction::TakeOver, ""),
    ("*58", StarCodeAction::Follow, ""),
    ("*98", StarCodeAction::Messages, ""),
];

/// Routes a new call from an agent's phone. The agent's leg must already exist.
pub(super) fn place_call(
    cx: &mut Context<Parts>,
    key: CallKey,
    agent: AgentKey,
    e164: &str,
    emergency: bool,
) {
    let name = cx.router[agent].name().clone();
    cx.calls.set_placed_by(key, name);
    let dialled = cx.calls[key].number.clone();
    if let Some((code, rest)) = parse_star_code(cx, &dialled) {
        return execute_star_code(cx, key, agent, &code, &rest);
    }
    let target = dialled_target(cx, &dialled, emergency);
    // A phone's message key dials the Message-Account of its MWI notification, which is the
    // agent's own address (RFC 3842).
    if Feature::VoicemailByOwnAddress.is_enabled(cx.cluster_version)
        && matches!(&target, Target::Agent(name) if **name == **cx.router[agent].name())
    {
        return voicemail::begin_playback(cx, key, agent);
    }
    let refused = if emergency { None } else { calls::dial_refusal(cx, agent, &target, e164) };
    if let Some(release) = refused {
        cx.router[agent].counts.calls_out_refused +=
            u64::from(release == ReleaseReason::OutboundLimit);
        return calls::reject_call(cx, key, None, release, 0);
    }
    keep_dialled_e164(cx, key, e164);
    connect_to_target(cx, key, agent, target);
}

/// Calls a target that the agent on the caller's leg may dial.
pub(super) fn connect_to_target(
    cx: &mut Context<Parts>,
    key: CallKey,
    agent: AgentKey,
    target: Target,
) {
    cx.router[agent].counts.calls_made += 1;
    cx.calls[key].calling_agent = Some(agent);
    agents::assign_call(cx, agent, key, AssignmentStage::Handling);
    calls::transfer_to(cx, key, &[(target, 0)], TransferKind::Dialled, None);
}

pub(super) fn dialled_target(cx: &Context, dialled: &str, emergency: bool) -> Target {
    match dialled.get(..4).is_some_and(|scheme| scheme.eq_ignore_ascii_case("sip:")) {
        true => Target::Sip(dialled.to_owned()),
        // An emergency number is always dialled externally, even if it equals an extension or
        // a DID of the tenant.
        false if emergency => Target::Sip(dialled.to_owned()),
        false => calls::resolve_target(cx, Target::Number(dialled.to_owned())),
    }
}

/// Returns true if a new call from an agent's phone is for an external number or SIP address.
pub(super) fn dials_external_party(cx: &Context, key: CallKey, request: &OfferCall) -> bool {
    let dialled = &cx.calls[key].number;
    request.instead_call == 0
        && parse_star_code(cx, dialled).is_none()
        && calls::external_address(cx, &dialled_target(cx, dialled, request.emergency)).is_some()
}

/// Returns the dialled star code and the digits that follow it.
fn parse_star_code(cx: &Context, dialled: &str) -> Option<(StarCode, String)> {
    let is_supported = |action: StarCodeAction| match MonitorAction::of_star_code(action) {
        Some(_) => Feature::CallRecording.is_enabled(cx.cluster_version),
        None => action != StarCodeAction::Messages || Feature::Flows.is_enabled(cx.cluster_version),
    };
    let match_code = |code: &str, action: StarCodeAction| {
        let rest = dialled.strip_prefix(code).filter(|_| is_supported(action))?;
        // Some phones send the `#` with which the user ended dialling.
        let rest = rest.strip_suffix(TERMINATOR).filter(|_| cx.has_dtmf_rules()).unwrap_or(rest);
        let takes_argument = matches!(action, StarCodeAction::PickUp | StarCodeAction::Close)
            || MonitorAction::of_star_code(action).is_some_and(|it| it != MonitorAction::Stop);
        (rest.is_empty() || takes_argument).then(|| rest.trim_start_matches('*').to_owned())
    };
    if cx.centre.codes.is_empty() {
        return DEFAULT_STAR_CODES.iter().find_map(|(code, action, reason)| {
            let star_code = StarCode {
                code: (*code).to_owned(),
                act: (*action).into(),
                reason: (*reason).to_owned(),
            };
            Some((star_code, match_code(code, *action)?))
        });
    }
    cx.centre
        .codes
        .iter()
        .find_map(|code| Some((code.clone(), match_code(&code.code, code.act())?)))
}

/// Executes a star code and plays the result to the phone.
fn execute_star_code(
    cx: &mut Context<Parts>,
    key: CallKey,
    agent: AgentKey,
    code: &StarCode,
    rest: &str,
) {
    let name = cx.router[agent].name().to_string();
    let unusable = "the dialled feature code cannot be used in the agent's current state";
    let done = match code.act() {
        StarCodeAction::LogIn => agents::log_in_agent(cx, &name),
        StarCodeAction::LogOut => agents::log_out_agent(cx, &name),
        StarCodeAction::Ready => agents::make_agent_ready(cx, &name),
        StarCodeAction::NotReady => agents::make_agent_not_ready(cx, &name, &code.reason),
        StarCodeAction::EndWrapUp if cx.router[agent].is_in_wrap_up() => {
            if cx.router[agent].assigned().is_empty() {
                agents::check_no_disposition_due(cx, agent).map(|()| {
                    agents::end_wrap_up(cx, agent, "asked");
                    CommandAccepted
                })
            } else {
                agents::make_agent_ready(cx, &name)
            }
        }
        StarCodeAction::PickUp => match find_call_to_pick_up(cx, agent, rest) {
            Some(call) if pick_up_call(cx, key, call, agent) => return,
            Some(call) => queues::pull_call(cx, cx.calls[call].id(), &name, ""),
            None => wrong_state(unusable),
        },
        StarCodeAction::Messages => return voicemail::begin_playback(cx, key, agent),
        StarCodeAction::Result => {
            set_latest_disposition(cx, &name, code.reason.clone(), String::new())
        }
        StarCodeAction::Close | StarCodeAction::Open
            if queues::close_by_code(cx, code, rest, &name) =>
        {
            Ok(CommandAccepted)
        }
        other => match MonitorAction::of_star_code(other) {
            Some(action) => {
                return monitoring::execute_monitoring_code(cx, key, agent, action, rest);
            }
            None => wrong_state(unusable),
        },
    };
    calls::play_code_result(cx, key, done.is_ok());
}

/// Chooses the call that `agent` answers with call pickup: the oldest call that is ringing for
/// `colleague_name`. If that name is empty, the calls of all agents who share a queue with
/// `agent` are considered.
fn find_call_to_pick_up(cx: &Context, agent: AgentKey, colleague_name: &str) -> Option<CallKey> {
    let named = match calls::resolve_target(cx, Target::Number(colleague_name.to_owned())) {
        Target::Agent(name) => cx.agent_key(&name).ok(),
        _ => None,
    };
    let queues = cx.voice_queues_of(&cx.router[agent]);
    let colleagues: Vec<AgentKey> = match colleague_name {
        "" => queues.flat_map(|queue| cx.router[queue].members().iter().copied()).collect(),
        _ => named.into_iter().collect(),
    };
    let others = colleagues.into_iter().filter(|other| *other != agent);
    let ringing = others.flat_map(|other| {
        cx.router[other]
            .assigned()
            .iter()
            .filter(|assigned| assigned.stage == AssignmentStage::Reserved)
    });
    let ringing = ringing.map(|assigned| assigned.item);
    let ringing = ringing
        .filter(|call| cx.calls[*call].is_ringing() && !cx.calls[*call].has_as_caller(agent));
    ringing.min_by_key(|call| (cx.calls[*call].arrived_at, cx.calls[*call].id()))
}

impl Call {
    /// Returns true if the call's caller ID came from a trunk, and not from the tenant's own
    /// configuration, contact lists or API requests.
    pub(crate) fn has_original_caller(&self) -> bool {
        self.placed_by.is_none()
            && self.requested_by().is_none()
            && self.campaign.is_none()
            && !self.is_test_call
    }

    fn is_ringing(&self) -> bool {
        matches!(self.state, CallState::Offered(_) | CallState::Transferring(_))
    }

    /// Returns the CDR's `ended_by` value for a call in which the caller's leg has ended. It is
    /// normally "caller", but "target" if `swap_sides` has put the external called party on that
    /// leg, and "system" after a failure.
    pub(crate) fn caller_side_name(&self, cause: EndCause) -> &'static str {
        let sides_swapped = self.placed_by.is_some() && self.calling_agent.is_none();
        call_store::ending_party(cause, if sides_swapped { "target" } else { "caller" })
    }
}

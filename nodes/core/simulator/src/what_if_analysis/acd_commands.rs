//! Converts the actions of simulated callers and agents into the ACD commands that a gateway would
//! submit.

use core_types::v1::{
    self, AnswerLeg, CallControl, ConsultCall, ControlCall, EndCause, EndLeg, LogInAgent,
    LogOutAgent, MakeAgentNotReady, MakeAgentReady, OfferCall, PressDigits, TransferCall,
    command::Kind, target,
};

use crate::call_party_events::{CallControlAction, CallPartyAction, TransferTarget};

/// Name of the only gateway in a what-if run.
pub(crate) const GATEWAY: &str = "whatif";
/// The incarnation number of the simulated gateway. A real gateway gets a new one at each restart,
/// but the simulated one never restarts.
pub(crate) const INCARNATION: u64 = 1;

/// Returns the ACD command for an action of a simulated caller or agent.
pub(crate) fn to_command(action: CallPartyAction) -> Kind {
    match action {
        CallPartyAction::Dial { call, number, caller } => Kind::OfferCall(OfferCall {
            call,
            gateway: GATEWAY.to_owned(),
            incarnation: INCARNATION,
            number,
            caller,
            ..OfferCall::default()
        }),
        CallPartyAction::Answer { call, leg } => Kind::AnswerLeg(AnswerLeg {
            call,
            leg,
            passport: Vec::new(),
            tenure: 0,
            connected_ms: 0,
        }),
        CallPartyAction::Refuse { call, leg, busy: true } => {
            end_leg(call, leg, EndCause::Busy, 486)
        }
        CallPartyAction::Refuse { call, leg, busy: false } => {
            end_leg(call, leg, EndCause::Rejected, 603)
        }
        CallPartyAction::HangUp { call, leg } => end_leg(call, leg, EndCause::Hangup, 0),
        CallPartyAction::Press { call, leg, digits } => {
            Kind::PressDigits(PressDigits { call, leg, digits, tenure: 0 })
        }
        CallPartyAction::LogIn { agent } => Kind::LogInAgent(LogInAgent { agent }),
        CallPartyAction::LogOut { agent } => Kind::LogOutAgent(LogOutAgent { agent }),
        CallPartyAction::Ready { agent } => Kind::MakeAgentReady(MakeAgentReady { agent }),
        CallPartyAction::NotReady { agent, reason } => {
            Kind::MakeAgentNotReady(MakeAgentNotReady { agent, reason })
        }
        CallPartyAction::CallControl { call, agent, act } => call_control_command(call, agent, act),
    }
}

/// Returns the command with which a gateway reports that a leg has ended.
pub(crate) fn end_leg(call: u64, leg: u32, cause: EndCause, sip_status: u32) -> Kind {
    Kind::EndLeg(EndLeg { call, leg, cause: cause.into(), sip_status, ..EndLeg::default() })
}

fn call_control_command(call: u64, agent: String, act: CallControlAction) -> Kind {
    let control = |control: CallControl| {
        Kind::ControlCall(ControlCall { call, agent: agent.clone(), control: control.into() })
    };
    match act {
        CallControlAction::Transfer(target) => {
            Kind::TransferCall(TransferCall { call, agent, target: to_api_target(target) })
        }
        CallControlAction::Consult(target) => {
            Kind::ConsultCall(ConsultCall { call, agent, target: to_api_target(target) })
        }
        CallControlAction::Hold => control(CallControl::Hold),
        CallControlAction::Resume => control(CallControl::Resume),
        CallControlAction::Complete => control(CallControl::Complete),

        CallControlAction::Conference => control(CallControl::Conference),
        CallControlAction::TakeBack => control(CallControl::TakeBack),
        CallControlAction::Leave => control(CallControl::Leave),
    }
}

fn to_api_target(target: TransferTarget) -> Option<v1::Target> {
    let kind = match target {
        TransferTarget::Agent(name) => target::Kind::Agent(name),
        TransferTarget::Queue(name) => target::Kind::Queue(name),
        TransferTarget::Number(number) => target::Kind::Number(number),
        TransferTarget::Sip(uri) => target::Kind::Sip(uri),
    };
    Some(v1::Target { kind: Some(kind) })
}

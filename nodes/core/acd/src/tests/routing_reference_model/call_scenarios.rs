//! Generates the configuration and the commands of scenarios with calls.

use core_types::v1::command::Kind;
use core_types::v1::{
    AdvanceClock, AnswerLeg, ControlCall, EndLeg, ListCallsRequest, LogInAgent, LogOutAgent,
    MakeAgentNotReady, MakeAgentReady, OfferCall,
};
use fastrand::Rng;

use super::model_state::BREAK_REASON;
use crate::*;

pub(super) fn random_skill(rng: &mut Rng) -> RequiredSkill {
    RequiredSkill { skill: format!("s{}", rng.u8(0..2)), level: rng.u32(0..60) }
}

pub(super) fn documents(rng: &mut Rng, strategy: Strategy) -> Vec<Document> {
    let mut documents: Vec<Document> =
        ["s0", "s1"].map(|name| Document::Skill(Skill { name: name.to_owned() })).to_vec();
    for queue in 0..3 {
        documents.push(Document::Queue(Box::new(Queue {
            name: format!("q{queue}"),
            strategy: strategy.into(),
            ring_seconds: rng.u32(1..5),
            wrap_up_seconds: rng.u32(0..4),
            busy_delay_seconds: rng.u32(0..4),
            idle_since: rng.i32(1..3),
            window: rng.i32(1..3),
            rona: rng.i32(1..3),
            ageing_permille: if rng.bool() { 0 } else { rng.u32(1..4000) },
            tiers: (2..4)
                .filter(|_| rng.bool())
                .map(|tier| Tier { tier, after_seconds: tier * 3 })
                .collect(),
            skills: if rng.bool() { vec![random_skill(rng)] } else { Vec::new() },
            ring_max: rng.u32(0..4),
            ring_one_tier: rng.bool(),
            ..Queue::default()
        })));
    }
    for number in 0..5 {
        documents.push(Document::Number(Number {
            name: format!("10{number}"),
            queue: format!("q{}", number % 3),
            priority: if rng.bool() { 0 } else { rng.u32(3..7) },
            boost_seconds: if rng.bool() { 0 } else { rng.u32(0..20) },
            skills: if rng.u8(..) < 60 { vec![random_skill(rng)] } else { Vec::new() },
            ..Number::default()
        }));
    }
    for agent in 0..7 {
        let mut queues = Vec::new();
        for queue in 0..3 {
            if rng.bool() {
                let (tier, weight) = (rng.u32(0..4), if rng.bool() { 0 } else { rng.u32(1..4) });
                queues.push(Membership { queue: format!("q{queue}"), tier, weight });
            }
        }
        documents.push(Document::Agent(Agent {
            name: format!("a{agent}"),
            contact: format!("sip:a{agent}@host"),
            queues,
            start: if rng.bool() { StartState::Ready } else { StartState::LoggedOut }.into(),
            skills: ["s0", "s1"]
                .map(|skill| SkillLevel { skill: skill.to_owned(), level: rng.u32(0..101) })
                .to_vec(),
            ..Agent::default()
        }));
    }
    documents
}

pub(super) fn command(rng: &mut Rng, tenant: &Tenant, calls: &mut u64) -> Command {
    let agent = format!("a{}", rng.u8(0..7));
    let live = tenant.view_at(0).calls(&ListCallsRequest::default());
    let live: Vec<CallId> =
        live.iter().filter_map(|call| tenant_views::id_from_hex(&call.call)).collect();
    let call = rng.choice(&live).copied().unwrap_or(1);
    let seen = tenant.view_at(0).call(call).unwrap_or_default();
    let leg = rng.choice(&seen.legs).map_or(1, |leg| leg.leg);
    let connected_agent = seen.info.unwrap_or_default().agent;
    match rng.u8(0..100) {
        0..20 if live.len() < 12 => {
            *calls += 1;
            let (gateway, number) = ("g1".to_owned(), format!("10{}", rng.u8(0..5)));
            let (caller, caller_name) = (String::new(), String::new());
            Kind::OfferCall(OfferCall {
                call: *calls,
                gateway,
                incarnation: 1,
                number,
                caller,
                caller_name,
                ..OfferCall::default()
            })
        }
        0..45 => Kind::AnswerLeg(AnswerLeg {
            call,
            leg,
            passport: Vec::new(),
            tenure: 0,
            connected_ms: 0,
        }),
        45..62 => {
            let causes = [EndCause::Hangup, EndCause::Busy, EndCause::Rejected, EndCause::NoAnswer];
            let cause = (*rng.choice(&causes).expect("the list of causes is not empty")).into();
            Kind::EndLeg(EndLeg {
                call,
                leg,
                cause,
                sip_status: 0,
                tenure: 0,
                moved_to: Vec::new(),
                sound: None,
                ..EndLeg::default()
            })
        }
        62..66 => Kind::ControlCall(ControlCall {
            call,
            agent: connected_agent,
            control: CallControl::Hold.into(),
        }),
        66..70 => Kind::ControlCall(ControlCall {
            call,
            agent: connected_agent,
            control: CallControl::Resume.into(),
        }),
        70..76 => Kind::LogInAgent(LogInAgent { agent }),
        76..78 => Kind::LogOutAgent(LogOutAgent { agent }),
        78..88 => Kind::MakeAgentReady(MakeAgentReady { agent }),
        88..90 => {
            Kind::MakeAgentNotReady(MakeAgentNotReady { agent, reason: BREAK_REASON.to_owned() })
        }
        _ => Kind::AdvanceClock(AdvanceClock {}),
    }
}

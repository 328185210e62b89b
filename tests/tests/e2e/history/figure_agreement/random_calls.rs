//! Plays random callers and agents. An action that has become impossible is simply rejected.

use std::collections::BTreeMap;

use proto::v1::{
    AnswerLeg, CallControl, ClearCall, ConfirmLeg, ConsultCall, ControlCall, EndAnnouncement,
    EndCause, EndLeg, LogOutAgent, Mailbox, MakeAgentReady, OfferCall, Order, PressDigits, Target,
    TransferCall, command::Kind, order::LegInstruction, target,
};

use super::{
    AGENTS, QUEUES,
    fake_gateways::{FakeGateways, GATEWAYS},
};

/// No caller arrives while this many legs exist.
const LEGS_MAX: usize = 12;
const DIALOG_STATE: &[u8] = b"dialog";

pub(super) struct RandomCalls {
    rng: fastrand::Rng,
    pub(super) gateways: FakeGateways,
    /// The latest order of each leg, by call and leg.
    legs: BTreeMap<(u64, u32), Order>,
    /// The agent whose phone each answered leg leads to.
    phones: BTreeMap<(u64, u32), String>,
    /// The IDs of the accepted calls run from 1 to this number.
    calls: u64,
}

impl RandomCalls {
    pub(super) fn new(rng: fastrand::Rng, gateways: FakeGateways) -> Self {
        Self { rng, gateways, legs: BTreeMap::new(), phones: BTreeMap::new(), calls: 0 }
    }

    /// Performs one random action.
    pub(super) fn act(&mut self) -> anyhow::Result<()> {
        self.follow_orders()?;
        let command = match self.rng.u8(..100) {
            0..16 if self.legs.len() < LEGS_MAX => return self.offer_call(),
            0..40 => self.answer(),
            40..54 => self.hang_up(),
            54..70 => self.press_key(),
            70..75 => self.finish_prompt(),
            75..92 => self.control_call(),
            _ => None,
        };
        let agent = AGENTS[self.rng.usize(..AGENTS.len())].to_owned();
        let command = command.unwrap_or(Kind::MakeAgentReady(MakeAgentReady { agent }));
        self.gateways.submit(command).map(drop)
    }

    /// Ends all calls and logs the agents out. Returns the number of calls.
    pub(super) fn finish(&mut self) -> anyhow::Result<u64> {
        for call in 1..=self.calls {
            self.gateways.submit(Kind::ClearCall(ClearCall { call, by: String::new() }))?;
        }
        for agent in AGENTS.map(String::from) {
            self.gateways.submit(Kind::LogOutAgent(LogOutAgent { agent }))?;
        }
        Ok(self.calls)
    }

    /// Hangs up the released legs, and confirms those that have failed over.
    fn follow_orders(&mut self) -> anyhow::Result<()> {
        while let Ok(order) = self.gateways.orders.try_recv() {
            let (call, leg, tenure) = (order.call, order.leg, order.tenure);
            if matches!(order.want, Some(LegInstruction::Gone(_))) {
                let end = self.end_leg(&order, EndCause::Ordered);
                self.gateways.submit(end)?;
                continue;
            }
            if order.takeover.is_some() {
                let confirm = ConfirmLeg { call, leg, tenure, passport: DIALOG_STATE.to_vec() };
                self.gateways.submit(Kind::ConfirmLeg(confirm))?;
            }
            self.legs.insert((call, leg), order);
        }
        Ok(())
    }

    /// Lets one of sixty customers call, so that many calls are repeat calls.
    fn offer_call(&mut self) -> anyhow::Result<()> {
        let gateway = self.rng.usize(..GATEWAYS.len());
        let caller = format!("+49305550{:03}", self.rng.u8(..60));
        let offer = OfferCall {
            call: self.calls + 1,
            gateway: GATEWAYS[gateway].to_owned(),
            incarnation: self.gateways.incarnations[gateway],
            number: ["5000", "5000", "5001", "5002", "5003"][self.rng.usize(..5)].to_owned(),
            caller_normal: caller.clone(),
            caller,
            passport: DIALOG_STATE.to_vec(),
            ..OfferCall::default()
        };
        if self.gateways.submit(Kind::OfferCall(offer))? {
            self.calls += 1;
            let passport = DIALOG_STATE.to_vec();
            let confirm = ConfirmLeg { call: self.calls, leg: 1, tenure: 0, passport };
            self.gateways.submit(Kind::ConfirmLeg(confirm))?;
        }
        Ok(())
    }

    fn answer(&mut self) -> Option<Kind> {
        let order = self.choose_leg(is_ringing)?;
        if self.rng.u8(..5) == 0 {
            return Some(self.end_leg(&order, EndCause::NoAnswer));
        }
        let (call, leg, tenure) = (order.call, order.leg, order.tenure);
        if let Some(LegInstruction::Ring(ring)) = order.want {
            self.phones.insert((call, leg), ring.agent);
        }
        self.legs.remove(&(call, leg));
        Some(Kind::AnswerLeg(AnswerLeg {
            call,
            leg,
            tenure,
            passport: DIALOG_STATE.to_vec(),
            connected_ms: 0,
        }))
    }

    fn hang_up(&mut self) -> Option<Kind> {
        let order = self.choose_leg(|order| !is_ringing(order))?;
        let cause = if self.rng.u8(..10) == 0 { EndCause::Lost } else { EndCause::Hangup };
        Some(self.end_leg(&order, cause))
    }

    fn press_key(&mut self) -> Option<Kind> {
        let Order { call, leg, tenure, .. } = self.choose_leg(|order| order.leg == 1)?;
        let digits = self.rng.u8(1..=4).to_string();
        Some(Kind::PressDigits(PressDigits { call, leg, tenure, digits }))
    }

    fn finish_prompt(&mut self) -> Option<Kind> {
        let order = self.choose_leg(|order| announcement(order).is_some())?;
        let (call, leg, tenure) = (order.call, order.leg, order.tenure);
        Some(Kind::EndSpeech(EndAnnouncement {
            call,
            leg,
            tenure,
            number: announcement(&order)?,
            ..Default::default()
        }))
    }

    /// Lets an agent transfer, consult, hold or complete a consultation.
    fn control_call(&mut self) -> Option<Kind> {
        let (&(call, _), agent) = self.rng.choice(&self.phones)?;
        let agent = agent.clone();
        let colleague = target::Kind::Agent(AGENTS[self.rng.usize(..AGENTS.len())].to_owned());
        let queue = QUEUES[self.rng.usize(..QUEUES.len())].to_owned();
        let kind = match self.rng.u8(..8) {
            0..4 => target::Kind::Queue(queue),
            4..6 => colleague,
            6 => target::Kind::Number("+493099999".to_owned()),
            _ => target::Kind::Message(Mailbox { queue, ..Mailbox::default() }),
        };
        let target = Some(Target { kind: Some(kind) });
        let control = match self.rng.u8(..10) {
            0..3 => return Some(Kind::TransferCall(TransferCall { call, agent, target })),
            3..5 => return Some(Kind::ConsultCall(ConsultCall { call, agent, target })),
            5 => CallControl::Hold,
            6 => CallControl::Resume,
            7 => CallControl::TakeBack,
            _ => CallControl::Complete,
        };
        Some(Kind::ControlCall(ControlCall { call, agent, control: control.into() }))
    }

    fn choose_leg(&mut self, is_wanted: fn(&Order) -> bool) -> Option<Order> {
        let wanted: Vec<&Order> = self.legs.values().filter(|order| is_wanted(order)).collect();
        self.rng.choice(wanted).cloned()
    }

    /// Forgets a leg, and returns the command that reports its end.
    fn end_leg(&mut self, order: &Order, cause: EndCause) -> Kind {
        let (call, leg, tenure) = (order.call, order.leg, order.tenure);
        self.legs.remove(&(call, leg));
        self.phones.remove(&(call, leg));
        Kind::EndLeg(EndLeg { call, leg, tenure, cause: cause.into(), ..EndLeg::default() })
    }
}

fn is_ringing(order: &Order) -> bool {
    matches!(order.want, Some(LegInstruction::Ring(_) | LegInstruction::Dial(_)))
}

/// Returns the number of the announcement that a leg is playing.
fn announcement(order: &Order) -> Option<u32> {
    match &order.want {
        Some(LegInstruction::Listen(listen)) => listen.announcement.as_ref().map(|it| it.number),
        Some(LegInstruction::Hear(hear)) => hear.announcement.as_ref().map(|it| it.number),
        _ => None,
    }
}

//! What the dice make a world ask: mostly sense, some nonsense; never looks at an answer.

use super::World;
use crate::tests::whom;
use crate::*;
use words::v1::{
    AdvanceClock, AnswerLeg, AnswerLookUp, AttachGateway, CancelCallback, ChangeCall, ChangeMessage, ChooseAgents,
    ClearCall, CloseQueue, CloseSchedule, ConfirmLeg, ConsultCall, ControlCall, DrainGateway, EndLeg, EndMail,
    EndRecording, EndRobot, EndSpeech, ExtendWrapUp, GiveResult, HoldLeg, Kept, LogInAgent, LogOutAgent, LoseGateway,
    MakeAgentNotReady, MakeAgentReady, OfferCall, PressDigits, PullCall, ReferLeg, RegisterContact, RequestCallback,
    SetRules, TakeLead, TransferCall, command::Kind,
};

impl World {
    pub(super) fn entry(&mut self) -> Entry {
        let sender = match self.dice.u8(..) {
            0..2 => 0,
            2..8 => self.dice.u64(4..9),
            _ => self.dice.u64(1..4),
        };
        let next = self.numbers.entry(sender).or_insert(0);
        *next += 1;
        let mut number = *next;
        let settled_below = number.saturating_sub(self.dice.u64(0..7));
        if self.dice.u8(..) < 3 {
            number = self.dice.u64(0..number + 1);
            if self.past.iter().any(|(old, _)| old.id == CommandId { sender, number }) {
                number = *next;
            }
        }
        let trace = (self.dice.u8(..) < 60).then(|| format!("00-{:032x}", self.dice.u64(..)));
        self.clock = match self.dice.u16(..1000) {
            0..400 => self.clock,
            400..900 => self.clock + self.dice.u64(1..1500),
            900..990 => self.tenant.next_deadline().unwrap_or(self.clock).max(self.clock),
            990..995 => self.clock.saturating_sub(5_000),
            995..999 => self.clock + self.dice.u64(..60_000),
            _ => self.clock + self.dice.u64(..8_000_000),
        };
        // Tenant time never runs backwards, whatever the leader's clock does.
        Entry { at: self.clock, id: CommandId { sender, number }, settled_below, trace, command: self.command() }
    }

    fn command(&mut self) -> Command {
        if self.version == 0 {
            return self.configure();
        }
        let (call, leg) = self.some_leg();
        let tenure = self.tenure(call);
        let agent = format!("a{}", self.dice.u8(0..9));
        let passport = vec![self.dice.u8(..); if self.dice.u8(..) < 3 { 41 } else { self.dice.usize(0..4) }];
        match self.dice.u16(..1000) {
            0..12 => self.configure(),
            12..30 => self.attach(),
            30..36 => {
                let gateway = format!("g{}", self.dice.u8(1..5));
                let incarnation = self.life(&gateway);
                Kind::LoseGateway(LoseGateway { gateway, incarnation })
            }
            36..220 => self.offer(),
            220..390 => Kind::AnswerLeg(AnswerLeg { call, leg, passport, tenure }),
            390..410 => Kind::ConfirmLeg(ConfirmLeg { call, leg, passport, tenure }),
            410..560 => {
                let (cause, moved_to) = (self.cause().into(), self.places());
                let sound = moved_to.is_empty().then(Sound::default);
                Kind::EndLeg(EndLeg { call, leg, cause, sip_status: 0, tenure, moved_to, sound })
            }
            560..570 if self.tenant.rules >= crate::flows::RULES => {
                let number =
                    self.tenant.calls.iter().find(|(_, row)| row.id == call).map_or(0, |(_, row)| row.said.number);
                Kind::EndSpeech(EndSpeech { call, leg, tenure, number })
            }
            570..574 if self.tenant.rules >= crate::flows::RULES => {
                let draft = self.tenant.messages.of_call(call);
                let (number, length_ms) = (draft.map_or(1, |draft| draft.number), self.dice.u64(0..3_000));
                let (sound, why) = (self.text(&["", "one"]), self.dice.i32(0..6));
                Kind::EndRecording(EndRecording { call, leg, tenure, number, sound, length_ms, why })
            }
            574..576 if self.tenant.rules >= crate::flows::RULES => {
                let (message, state) = (self.dice.u64(0..5), self.dice.i32(1..6));
                if self.tenant.rules >= 12 && self.dice.bool() {
                    return self.end_mail();
                }
                let agent = self.text(&["", "a1", "a2"]);
                Kind::ChangeMessage(ChangeMessage { message, state, agent, by: String::new() })
            }
            576..580 if self.tenant.rules >= crate::flows::RULES => {
                let row = self.tenant.calls.iter().find(|(_, row)| row.id == call);
                let number = row
                    .and_then(|(_, row)| row.walk.as_deref())
                    .and_then(|walk| walk.robot.as_deref())
                    .map_or(0, |robot| robot.number);
                let intent = self.text(&["a", "b", ""]);
                let values = vec![Kept { name: "k0".into(), value: self.text(&["1", "2"]) }];
                Kind::EndRobot(EndRobot { call, leg, tenure, number, intent, values, fault: String::new() })
            }
            560..600 => {
                let digits = self
                    .text(&["1", "2", "9", "12", "*8101#", "*8+", "*7102#", "*1103#", "*2100#", "*8", "#", "x", ""]);
                Kind::PressDigits(PressDigits { call, leg, digits, tenure })
            }
            600..612 => Kind::ClearCall(ClearCall { call, by: self.text(&["", "kim"]) }),
            612..650 => Kind::RegisterContact(RegisterContact {
                contact: self.text(&["sip:x@1", "sip:y@2", "sip:z@3", "*", ""]),
                expires_seconds: *self.dice.choice(&[0, 1, 5, 60, 3600]).expect("not empty"),
                gateway: self.text(&["g1", "g2", "g3"]),
                path: self.text(&["", "", "<sip:edge;lr>"]),
                flow: self.dice.bool(),
                formerly: self.text(&["", "sip:x@1", "sip:z@3"]),
                reg_id: self.dice.u32(0..3),
                agent,
            }),
            650..690 => Kind::LogInAgent(LogInAgent { agent }),
            690..698 => Kind::LogOutAgent(LogOutAgent { agent }),
            698..770 => Kind::MakeAgentReady(MakeAgentReady { agent }),
            770..790 => {
                Kind::MakeAgentNotReady(MakeAgentNotReady { agent, reason: self.text(&["lunch", "", "meeting"]) })
            }
            790..795 => Kind::SetRules(SetRules { version: self.dice.u32(0..crate::RULES + 2) }),
            795..800 => Kind::ExtendWrapUp(ExtendWrapUp { agent, seconds: self.dice.u32(0..20) }),
            800..820 => Kind::PullCall(PullCall { call, agent, by: self.text(&["", "kim"]) }),
            820..825 if self.tenant.rules >= crate::flows::RULES => self.found(call),
            820..840 => self.choice(),
            840..855 => self.change(call),
            855..875 => {
                Kind::TransferCall(TransferCall { agent: self.talker(call), call, target: whom(self.some_target()) })
            }
            875..895 => {
                Kind::ConsultCall(ConsultCall { agent: self.talker(call), call, target: whom(self.some_target()) })
            }
            895..930 => self.control(call),
            930..945 => Kind::RequestCallback(RequestCallback { call, number: self.text(&["", "", "+4960", "x"]) }),
            945..950 => Kind::CancelCallback(CancelCallback { call, by: self.text(&["", "kim"]) }),
            950..955 => Kind::TakeLead(TakeLead {}),
            955..965 => Kind::ReferLeg(ReferLeg {
                replaces: self.text(&["", "abc;to-tag=1;from-tag=2"]),
                target: whom(self.some_target()),
                with_call: if self.dice.u8(..) < 150 { self.dice.u64(1..80) } else { 0 },
                with_leg: self.dice.u32(1..4),
                call,
                leg,
                tenure,
            }),
            965..975 => Kind::HoldLeg(HoldLeg { call, leg, tenure, held: self.dice.bool() }),
            975..983 => {
                let gateway = format!("g{}", self.dice.u8(1..5));
                let incarnation = if self.dice.bool() { 0 } else { self.life(&gateway) };
                Kind::DrainGateway(DrainGateway {
                    gateway,
                    incarnation,
                    undo: self.dice.u8(..) < 100,
                    by: self.text(&["", "kim"]),
                })
            }
            983..987 if self.tenant.rules >= crate::callers::RULES => Kind::CloseSchedule(CloseSchedule {
                schedule: self.text(&["h0", "h1", "x"]),
                until_ms: self.tenant.now + self.dice.u64(0..20_000_000),
                by: self.text(&["", "kim"]),
            }),
            987..992 if self.tenant.rules >= crate::counting::GROUPS_RULES => {
                let note = if self.tenant.rules >= 12 { self.text(&["", "calls again"]) } else { String::new() };
                Kind::GiveResult(GiveResult { agent, result: self.text(&["sold", "lost"]), note })
            }
            992..995 if self.tenant.rules >= 13 => Kind::CloseQueue(CloseQueue {
                queue: self.text(&["q0", "q1", "x"]),
                until_ms: if self.dice.bool() { self.tenant.now + self.dice.u64(0..200_000) } else { 0 },
                by: self.text(&["", "kim"]),
            }),
            _ => Kind::AdvanceClock(AdvanceClock {}),
        }
    }

    /// Who talks in the call, mostly.
    fn talker(&mut self, call: CallId) -> String {
        let talks = self.tenant.at(0).call(call).and_then(|call| call.info).map(|info| info.agent);
        let talks = talks.filter(|agent| !agent.is_empty());
        match talks {
            Some(agent) if self.dice.u8(..) < 230 => agent,
            Some(_) | None => format!("a{}", self.dice.u8(0..9)),
        }
    }

    /// That of the gateway that has the call, mostly.
    fn tenure(&mut self, call: CallId) -> u32 {
        let present = self.tenant.call_ids.get(&call).map_or(1, |key| self.tenant.calls[*key].tenure);
        match self.dice.u8(..) {
            0..6 => present.saturating_sub(1),
            6..12 => present + 1,
            12..40 => 0,
            _ => present,
        }
    }

    fn places(&mut self) -> Vec<String> {
        let count = self.dice.usize(0..3);
        (0..count).map(|_| self.text(&["101", "+4950", "sip:else@where", "SIPS:", ""])).collect()
    }

    fn some_target(&mut self) -> Target {
        let queues: Vec<String> = (0..5).map(|queue| format!("q{queue}")).collect();
        let agents: Vec<String> = (0..9).map(|agent| format!("a{agent}")).collect();
        self.target(&queues, &agents)
    }

    fn change(&mut self, call: CallId) -> Kind {
        let move_to = if self.dice.bool() { format!("q{}", self.dice.u8(0..5)) } else { String::new() };
        let (priority, boost_seconds) = (self.dice.u32(0..11), self.dice.u32(0..50));
        Kind::ChangeCall(ChangeCall { call, priority, boost_seconds, move_to, by: self.text(&["", "kim"]) })
    }

    /// An answer of the chooser, mostly to what was asked.
    fn choice(&mut self) -> Kind {
        let agents = (0..self.dice.usize(0..4)).map(|_| format!("a{}", self.dice.u8(0..9))).collect();
        let asks = self.tenant.standing_asks();
        match self.dice.choice(&asks) {
            Some(ask) if self.dice.u8(..) < 230 => {
                Kind::ChooseAgents(ChooseAgents { call: ask.call, ask: ask.ask, agents })
            }
            Some(_) | None => {
                Kind::ChooseAgents(ChooseAgents { call: self.dice.u64(1..80), ask: self.dice.u64(0..20), agents })
            }
        }
    }

    /// The end of an attempt at a mail, mostly of the present one.
    fn end_mail(&mut self) -> Kind {
        let rows = self.tenant.messages.rows.iter();
        let mails: Vec<_> = rows.flat_map(|(id, row)| row.mails.iter().map(|mail| (*id, mail.clone()))).collect();
        let (message, mail) = self.dice.choice(mails).unwrap_or_default();
        let ask = if self.dice.u8(..) < 230 { mail.ask } else { self.dice.u64(0..20) };
        Kind::EndMail(EndMail { message, ask, to: mail.to, state: self.dice.i32(0..5), why: self.text(&["", "x\n"]) })
    }

    /// An answer of a service, mostly to what was asked.
    fn found(&mut self, call: CallId) -> Kind {
        let mut asks = self.tenant.standing_asks();
        asks.retain(|ask| ask.look_up.is_some());
        let asked = self.dice.choice(&asks).filter(|_| self.dice.u8(..) < 230).map(|ask| (ask.call, ask.ask));
        let (call, ask) = asked.unwrap_or((call, self.dice.u64(0..20)));
        let values =
            ["k0", "caller-name", "k1"].map(|name| Kept { name: name.into(), value: self.text(&["", "1", "x\n"]) });
        Kind::AnswerLookUp(AnswerLookUp { call, ask, ok: self.dice.bool(), values: values.to_vec() })
    }

    fn control(&mut self, call: CallId) -> Kind {
        use CallControl::*;
        let controls = [Hold, Resume, Complete, Swap, Conference, Conference, TakeBack, Leave];
        let control = *self.dice.choice(&controls).expect("not empty");
        Kind::ControlCall(ControlCall { agent: self.talker(call), call, control: control.into() })
    }

    fn some_leg(&mut self) -> (CallId, u32) {
        let calls: Vec<CallId> = self.tenant.calls.iter().map(|(_, call)| call.id).collect();
        if self.dice.u8(..) < 8 || calls.is_empty() {
            return (self.dice.u64(1..80), self.dice.u32(0..5));
        }
        let call = *self.dice.choice(&calls).expect("not empty");
        let legs = self.tenant.at(0).call(call).expect("is in hand").legs;
        (call, self.dice.choice(&legs).map_or(1, |leg| leg.leg))
    }

    fn cause(&mut self) -> EndCause {
        use EndCause::*;
        let causes = [
            Unspecified,
            Hangup,
            Cancelled,
            Busy,
            Rejected,
            NoAnswer,
            Unreachable,
            Media,
            Ordered,
            Failed,
            Lost,
            Moved,
        ];
        *self.dice.choice(&causes).expect("not empty")
    }

    pub(super) fn text(&mut self, texts: &[&str]) -> String {
        if self.dice.u8(..) < 2 {
            return "long".repeat(20);
        }
        (*self.dice.choice(texts).expect("not empty")).to_owned()
    }

    fn attach(&mut self) -> Kind {
        let gateway = format!("g{}", self.dice.u8(1..5));
        if self.dice.u8(..) < 60 || !self.lives.contains_key(&gateway) {
            self.lives.insert(gateway.clone(), self.dice.u64(1..1000));
        }
        Kind::AttachGateway(AttachGateway {
            incarnation: self.lives[&gateway],
            gateway,
            sip: "127.0.0.1:5060".to_owned(),
        })
    }

    fn life(&mut self, gateway: &str) -> u64 {
        let life = self.lives.get(gateway).copied().unwrap_or(7);
        if self.dice.u8(..) < 10 { self.dice.u64(0..9) } else { life }
    }

    fn offer(&mut self) -> Kind {
        let gateway = format!("g{}", self.dice.u8(1..4));
        let by_phone = self.dice.u8(..) < 70;
        let number = match by_phone {
            true => {
                self.text(&["a0", "a1", "a2", "21", "100", "q0", "+493", "+499", "*13", "*14", "*16", "*16a1", "*12"])
            }
            false => self.text(&["100", "101", "102", "100", "101", "102", "103", "999"]),
        };
        let instead = by_phone && self.dice.u8(..) < 30;
        Kind::OfferCall(OfferCall {
            call: self.dice.u64(1..80),
            incarnation: self.life(&gateway),
            gateway,
            number,
            agent: if by_phone { format!("a{}", self.dice.u8(..8)) } else { String::new() },
            emergency: self.dice.u8(..) < 10,
            instead_call: if instead { self.dice.u64(1..80) } else { 0 },
            instead_leg: self.dice.u32(1..4),
            caller: self.text(&["+491", "+492", "+493", "", "anna"]),
            caller_name: self.text(&["Ann", ""]),
            passport: vec![1; if self.dice.u8(..) < 2 { 41 } else { self.dice.usize(0..4) }],
            caller_normal: self.text(&["+491", "+493", "+4930", ""]),
            dialled_normal: self.text(&["+493", ""]),
        })
    }
}

//! Generates random commands, most of them valid, without looking at the replies.

use cluster_version::Feature;
use core_types::v1::command::Kind;
use core_types::v1::{
    AdvanceClock, AnswerLeg, AttachGateway, CallVariable, CancelCallback, ChangeCall,
    ChangeVoicemail, ChooseAgents, ClearCall, CloseQueue, CloseSchedule, ConfirmLeg, ConsultCall,
    ControlCall, DrainGateway, EndAnnouncement, EndLeg, EndRecording, EndVoiceBot, ExtendWrapUp,
    HoldLeg, LogInAgent, LogOutAgent, LoseGateway, MakeAgentNotReady, MakeAgentReady, OfferCall,
    PressDigits, PullCall, ReferLeg, RegisterContact, ReportEmailResult, ReportHttpLookup,
    RequestCallback, ResendMail, SetAgentDisposition, SetClusterVersion, StartLeadership,
    TransferCall,
};

use super::RandomScenario;
use crate::call_store::CallState;
use crate::tests::proto_target;
use crate::*;

impl RandomScenario {
    pub(super) fn entry(&mut self) -> CommandEntry {
        let sender = match self.rng.u8(..) {
            0..2 => 0,
            2..8 => self.rng.u64(4..9),
            _ => self.rng.u64(1..4),
        };
        let next = self.numbers.entry(sender).or_insert(0);
        *next += 1;
        let mut number = *next;
        let acknowledged_below = number.saturating_sub(self.rng.u64(0..7));
        if self.rng.u8(..) < 3 {
            number = self.rng.u64(0..number + 1);
            if self.retryable.iter().any(|(old, _)| old.id == CommandId { sender, number }) {
                number = *next;
            }
        }
        let trace = (self.rng.u8(..) < 60).then(|| format!("00-{:032x}", self.rng.u64(..)));
        self.clock = match self.rng.u16(..1000) {
            0..400 => self.clock,
            400..900 => self.clock + self.rng.u64(1..1500),
            900..990 => self.tenant.next_deadline().unwrap_or(self.clock).max(self.clock),
            990..995 => self.clock.saturating_sub(5_000),
            995..999 => self.clock + self.rng.u64(..60_000),
            _ => self.clock + self.rng.u64(..8_000_000),
        };
        let mut command = self.command();
        if self.has_campaigns {
            command = self.add_campaigns(command);
        } else if self.has_consultations
            && Feature::WarmTransfers.is_enabled(self.tenant.cx.cluster_version)
        {
            command = self.add_consultations(command);
        }
        if self.has_conversations {
            command = self.add_conversations(command);
        }
        if self.has_api_calls {
            command = self.add_api_calls(command);
        }
        // `self.clock` sometimes goes backwards, like a real leader's clock. The state machine's
        // own clock must never follow it.
        CommandEntry {
            at: self.clock,
            id: CommandId { sender, number },
            acknowledged_below,
            trace,
            command: if self.has_monitoring { self.add_monitoring(command) } else { command },
        }
    }

    fn command(&mut self) -> Command {
        if self.version == 0 {
            return self.configure();
        }
        let (call, leg) = self.random_leg();
        let owner_epoch = self.owner_epoch(call);
        let agent = format!("a{}", self.rng.u8(0..9));
        let dialog_state =
            vec![self.rng.u8(..); if self.rng.u8(..) < 3 { 41 } else { self.rng.usize(0..4) }];
        match self.rng.u16(..1000) {
            0..12 => self.configure(),
            12..30 => self.attach(),
            30..36 => {
                let gateway = format!("g{}", self.rng.u8(1..5));
                let incarnation = self.incarnation(&gateway);
                let are_all_cut_off = self.has_call_data() && self.rng.get_seed().is_multiple_of(2);
                Kind::LoseGateway(LoseGateway { gateway, incarnation, are_all_cut_off })
            }
            36..220 => self.offer(),
            220..390 => Kind::AnswerLeg(AnswerLeg {
                call,
                leg,
                passport: dialog_state,
                tenure: owner_epoch,
                connected_ms: [0, 0, 4_000, u64::MAX][call as usize % 4],
            }),
            390..410 => Kind::ConfirmLeg(ConfirmLeg {
                call,
                leg,
                passport: dialog_state,
                tenure: owner_epoch,
            }),
            410..560 => {
                let (cause, moved_to) = (self.cause().into(), self.redirect_contacts());
                let sound = moved_to.is_empty().then(LegMediaQuality::default);
                Kind::EndLeg(EndLeg {
                    call,
                    leg,
                    cause,
                    sip_status: 0,
                    tenure: owner_epoch,
                    moved_to,
                    sound,
                    is_handed_back: self.has_call_data() && self.rng.u8(..) < 30,
                    ..EndLeg::default()
                })
            }
            560..570 if Feature::Flows.is_enabled(self.tenant.cx.cluster_version) => {
                let number = self
                    .tenant
                    .cx
                    .calls
                    .iter()
                    .find(|(_, row)| row.id() == call)
                    .map_or(0, |(_, row)| row.announcement.number);
                let is_incomplete = Feature::MissingAudioReports
                    .is_enabled(self.tenant.cx.cluster_version)
                    && (call + u64::from(number)) % 5 == 0;
                Kind::EndSpeech(EndAnnouncement {
                    call,
                    leg,
                    tenure: owner_epoch,
                    number,
                    is_incomplete,
                    is_recording_notice: false,
                })
            }
            570..574 if Feature::Flows.is_enabled(self.tenant.cx.cluster_version) => {
                let draft = self.tenant.cx.parts.voicemail.active_draft(call);
                let (number, length_ms) =
                    (draft.map_or(1, |draft| draft.number), self.rng.u64(0..3_000));
                let (sound, why) = (self.text(&["", "one"]), self.rng.i32(0..6));
                Kind::EndRecording(EndRecording {
                    call,
                    leg,
                    tenure: owner_epoch,
                    number,
                    sound,
                    length_ms,
                    why,
                })
            }
            574..576 if Feature::Flows.is_enabled(self.tenant.cx.cluster_version) => {
                let (message, state) = (self.rng.u64(0..5), self.rng.i32(1..6));
                if self.tenant.cx.cluster_version >= 12 && self.rng.bool() {
                    return self.email_result();
                }
                let agent = self.text(&["", "a1", "a2"]);
                Kind::ChangeMessage(ChangeVoicemail { message, state, agent, by: String::new() })
            }
            576..580 if Feature::Flows.is_enabled(self.tenant.cx.cluster_version) => {
                let row = self.tenant.cx.calls.iter().find(|(_, row)| row.id() == call);
                let number = row
                    .and_then(|(_, row)| row.execution.as_deref())
                    .and_then(|execution| execution.bot.as_deref())
                    .map_or(0, |bot| bot.number);
                let intent = self.text(&["a", "b", ""]);
                let values =
                    vec![CallVariable { name: "k0".into(), value: self.text(&["1", "2"]) }];
                Kind::EndRobot(EndVoiceBot {
                    call,
                    leg,
                    tenure: owner_epoch,
                    number,
                    intent,
                    values,
                    fault: String::new(),
                })
            }
            560..600 => {
                let digits = self.text(&[
                    "1", "2", "9", "12", "*8101#", "*8+", "*7102#", "*1103#", "*2100#", "*8", "#",
                    "x", "",
                ]);
                Kind::PressDigits(PressDigits { call, leg, digits, tenure: owner_epoch })
            }
            600..612 => Kind::ClearCall(ClearCall { call, by: self.text(&["", "kim"]) }),
            612..650 => Kind::RegisterContact(RegisterContact {
                is_restored: false,
                contact: self.text(&["sip:x@1", "sip:y@2", "sip:z@3", "*", ""]),
                expires_seconds: *self
                    .rng
                    .choice(&[0, 1, 5, 60, 3600])
                    .expect("the list of expiry times is not empty"),
                gateway: self.text(&["g1", "g2", "g3"]),
                path: self.text(&["", "", "<sip:edge;lr>"]),
                flow: self.rng.bool(),
                formerly: self.text(&["", "sip:x@1", "sip:z@3"]),
                reg_id: self.rng.u32(0..3),
                agent,
            }),
            650..690 => Kind::LogInAgent(LogInAgent { agent }),
            690..698 => Kind::LogOutAgent(LogOutAgent { agent }),
            698..770 => Kind::MakeAgentReady(MakeAgentReady { agent }),
            770..790 => Kind::MakeAgentNotReady(MakeAgentNotReady {
                agent,
                reason: self.text(&["lunch", "", "meeting"]),
            }),
            790..795 => Kind::SetRules(SetClusterVersion {
                version: self.rng.u32(0..crate::LATEST_VERSION + 2),
            }),
            795..800 => Kind::ExtendWrapUp(ExtendWrapUp { agent, seconds: self.rng.u32(0..20) }),
            800..820 => Kind::PullCall(PullCall { call, agent, by: self.text(&["", "kim"]) }),
            820..825 if Feature::Flows.is_enabled(self.tenant.cx.cluster_version) => {
                self.lookup_response(call)
            }
            820..840 => self.routing_response(),
            840..855 => self.change(call),
            855..875 => Kind::TransferCall(TransferCall {
                agent: self.connected_agent(call),
                call,
                target: proto_target(self.random_target()),
            }),
            875..895 => Kind::ConsultCall(ConsultCall {
                agent: self.connected_agent(call),
                call,
                target: proto_target(self.random_target()),
            }),
            895..930 => self.control(call),
            930..945 => Kind::RequestCallback(RequestCallback {
                call,
                number: self.text(&["", "", "+4960", "x"]),
            }),
            945..950 => Kind::CancelCallback(CancelCallback { call, by: self.text(&["", "kim"]) }),
            950..955 => Kind::TakeLead(StartLeadership {}),
            955..965 => Kind::ReferLeg(ReferLeg {
                replaces: self.text(&["", "abc;to-tag=1;from-tag=2"]),
                target: proto_target(self.random_target()),
                with_call: if self.rng.u8(..) < 150 { self.rng.u64(1..80) } else { 0 },
                with_leg: self.rng.u32(1..4),
                call,
                leg,
                tenure: owner_epoch,
                variables: self.header_variables(),
                trunk_target: if self.has_call_data() {
                    self.text(&["", "100", "a1", "+493"])
                } else {
                    String::new()
                },
            }),
            965..969 if self.has_call_data() => {
                Kind::ReportEmergencyCall(core_types::v1::ReportEmergencyCall {
                    call,
                    agent: format!("a{}", self.rng.u8(..8)),
                    is_standalone: self.rng.bool(),
                    dialled_at_ms: [0, 1, u64::MAX][call as usize % 3],
                    ..Default::default()
                })
            }
            965..975 => {
                Kind::HoldLeg(HoldLeg { call, leg, tenure: owner_epoch, held: self.rng.bool() })
            }
            975..983 => {
                let gateway = format!("g{}", self.rng.u8(1..5));
                let incarnation = if self.rng.bool() { 0 } else { self.incarnation(&gateway) };
                Kind::DrainGateway(DrainGateway {
                    gateway,
                    incarnation,
                    undo: self.rng.u8(..) < 100,
                    by: self.text(&["", "kim"]),
                    force: incarnation != 0,
                })
            }
            983..987
                if Feature::CallerIdNormalisation.is_enabled(self.tenant.cx.cluster_version) =>
            {
                Kind::CloseSchedule(CloseSchedule {
                    schedule: self.text(&["h0", "h1", "x"]),
                    until_ms: self.tenant.cx.now + self.rng.u64(0..20_000_000),
                    by: self.text(&["", "kim"]),
                })
            }
            987..992 if Feature::GroupStatistics.is_enabled(self.tenant.cx.cluster_version) => {
                let note = if self.tenant.cx.cluster_version >= 12 {
                    self.text(&["", "calls again"])
                } else {
                    String::new()
                };
                Kind::GiveResult(SetAgentDisposition {
                    agent,
                    result: self.text(&["sold", "lost"]),
                    note,
                })
            }
            992..995 if self.tenant.cx.cluster_version >= 13 => Kind::CloseQueue(CloseQueue {
                queue: self.text(&["q0", "q1", "x"]),
                until_ms: if self.rng.bool() {
                    self.tenant.cx.now + self.rng.u64(0..200_000)
                } else {
                    0
                },
                by: self.text(&["", "kim"]),
            }),
            _ => Kind::AdvanceClock(AdvanceClock {}),
        }
    }

    /// Returns the agent who is connected to the call, or occasionally a random agent.
    fn connected_agent(&mut self, call: CallId) -> String {
        let connected =
            self.tenant.view_at(0).call(call).and_then(|call| call.info).map(|info| info.agent);
        let connected = connected.filter(|agent| !agent.is_empty());
        match connected {
            Some(agent) if self.rng.u8(..) < 230 => agent,
            Some(_) | None => format!("a{}", self.rng.u8(0..9)),
        }
    }

    /// Returns the owner epoch to put in a gateway's report about this call. The epoch increases
    /// with each failover, so that reports from a previous gateway can be rejected. The result is
    /// usually the correct epoch, but sometimes off by one or 0.
    fn owner_epoch(&mut self, call: CallId) -> u32 {
        let current = self
            .tenant
            .cx
            .calls
            .find(call)
            .map_or(1, |key| self.tenant.cx.calls[key].owner_epoch());
        match self.rng.u8(..) {
            0..6 => current.saturating_sub(1),
            6..12 => current + 1,
            12..40 => 0,
            _ => current,
        }
    }

    fn redirect_contacts(&mut self) -> Vec<String> {
        let count = self.rng.usize(0..3);
        (0..count).map(|_| self.text(&["101", "+4950", "sip:else@where", "SIPS:", ""])).collect()
    }

    fn random_target(&mut self) -> Target {
        let queues: Vec<String> = (0..5).map(|queue| format!("q{queue}")).collect();
        let agents: Vec<String> = (0..9).map(|agent| format!("a{agent}")).collect();
        self.target(&queues, &agents)
    }

    fn change(&mut self, call: CallId) -> Kind {
        let move_to =
            if self.rng.bool() { format!("q{}", self.rng.u8(0..5)) } else { String::new() };
        let (priority, boost_seconds) = (self.rng.u32(0..11), self.rng.u32(0..50));
        Kind::ChangeCall(ChangeCall {
            call,
            priority,
            boost_seconds,
            move_to,
            by: self.text(&["", "kim"]),
            variables: Vec::new(),
        })
    }

    /// Generates a response from an external routing service, usually to a pending request.
    fn routing_response(&mut self) -> Kind {
        let agents = (0..self.rng.usize(0..4)).map(|_| format!("a{}", self.rng.u8(0..9))).collect();
        let requests = self.tenant.pending_requests();
        match self.rng.choice(&requests) {
            Some(ask) if self.rng.u8(..) < 230 => {
                Kind::ChooseAgents(ChooseAgents { call: ask.call, ask: ask.ask, agents })
            }
            Some(_) | None => Kind::ChooseAgents(ChooseAgents {
                call: self.rng.u64(1..80),
                ask: self.rng.u64(0..20),
                agents,
            }),
        }
    }

    /// Generates the result of an e-mail attempt, usually of the current one, or resends a failed
    /// e-mail.
    fn email_result(&mut self) -> Kind {
        let rows = self.tenant.cx.parts.voicemail.rows().iter();
        let emails: Vec<_> = rows
            .flat_map(|(id, row)| row.emails.iter().map(|email| (*id, email.clone())))
            .collect();
        let (message, email) = self.rng.choice(emails).unwrap_or_default();
        if email.state().is_failed() && self.tenant.cx.cluster_version >= 14 {
            return Kind::ResendMail(ResendMail { message });
        }
        let ask = if self.rng.u8(..) < 230 { email.ask } else { self.rng.u64(0..20) };
        Kind::EndMail(ReportEmailResult {
            message,
            ask,
            to: email.to,
            state: self.rng.i32(0..5),
            why: self.text(&["", "x\n"]),
        })
    }

    /// Generates an HTTP lookup response, usually to a pending request.
    fn lookup_response(&mut self, call: CallId) -> Kind {
        let mut requests = self.tenant.pending_requests();
        requests.retain(|ask| ask.look_up.is_some());
        let pending = self
            .rng
            .choice(&requests)
            .filter(|_| self.rng.u8(..) < 230)
            .map(|ask| (ask.call, ask.ask));
        let (call, ask) = pending.unwrap_or((call, self.rng.u64(0..20)));
        let values = ["k0", "caller-name", "k1"]
            .map(|name| CallVariable { name: name.into(), value: self.text(&["", "1", "x\n"]) });
        Kind::AnswerLookUp(ReportHttpLookup {
            call,
            ask,
            ok: self.rng.bool(),
            values: values.to_vec(),
        })
    }

    fn control(&mut self, call: CallId) -> Kind {
        use CallControl::*;
        let controls = [Hold, Resume, Complete, Swap, Conference, Conference, TakeBack, Leave];
        let control = *self.rng.choice(&controls).expect("the list of controls is not empty");
        Kind::ControlCall(ControlCall {
            agent: self.connected_agent(call),
            call,
            control: control.into(),
        })
    }

    /// Returns a command that advances a consultation to an attended transfer, which chance alone
    /// rarely reaches.
    pub(super) fn consultation_command(&mut self) -> Option<Kind> {
        let (call, is_consulting) = self.tenant.cx.calls.iter().find_map(|(_, call)| {
            let CallState::Talking(conversation) = &call.state else { return None };
            Some((call.id(), conversation.consultation.is_some()))
        })?;
        let agent = self.connected_agent(call);
        Some(if is_consulting {
            Kind::ControlCall(ControlCall { agent, call, control: CallControl::Complete.into() })
        } else {
            let target = proto_target(self.random_target());
            Kind::ConsultCall(ConsultCall { agent, call, target })
        })
    }

    pub(super) fn random_leg(&mut self) -> (CallId, u32) {
        let calls: Vec<CallId> = self.tenant.cx.calls.iter().map(|(_, call)| call.id()).collect();
        if self.rng.u8(..) < 8 || calls.is_empty() {
            return (self.rng.u64(1..80), self.rng.u32(0..5));
        }
        let call = *self.rng.choice(&calls).expect("the tenant has a call");
        let legs = self.tenant.view_at(0).call(call).expect("the chosen call exists").legs;
        (call, self.rng.choice(&legs).map_or(1, |leg| leg.leg))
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
            NoMedia,
        ];
        let has_no_media = Feature::MediaConnectCheck.is_enabled(self.tenant.cx.cluster_version);
        let causes = &causes[..causes.len() - usize::from(!has_no_media)];
        *self.rng.choice(causes).expect("the list of causes is not empty")
    }

    pub(super) fn text(&mut self, texts: &[&str]) -> String {
        if self.rng.u8(..) < 2 {
            return "long".repeat(20);
        }
        (*self.rng.choice(texts).expect("the list of texts is not empty")).to_owned()
    }

    fn attach(&mut self) -> Kind {
        let gateway = format!("g{}", self.rng.u8(1..5));
        if self.rng.u8(..) < 60 || !self.incarnations.contains_key(&gateway) {
            self.incarnations.insert(gateway.clone(), self.rng.u64(1..1000));
        }
        Kind::AttachGateway(AttachGateway {
            incarnation: self.incarnations[&gateway],
            gateway,
            sip: "127.0.0.1:5060".to_owned(),
        })
    }

    fn incarnation(&mut self, gateway: &str) -> u64 {
        let current_incarnation = self.incarnations.get(gateway).copied().unwrap_or(7);
        if self.rng.u8(..) < 10 { self.rng.u64(0..9) } else { current_incarnation }
    }

    /// Returns the ID of a new or a current call. A gateway never reuses that of a leg that it still has.
    pub(super) fn offered_call_id(&mut self) -> u64 {
        let (calls, first) = (&self.tenant.cx.calls, self.rng.u64(1..80));
        let is_free = |id: &u64| calls.joined_call(*id).is_none() || calls.find(*id).is_some();
        (first..).find(is_free).expect("few legs have moved")
    }

    fn offer(&mut self) -> Kind {
        let gateway = format!("g{}", self.rng.u8(1..4));
        let by_phone = self.rng.u8(..) < 70;
        let number = match by_phone {
            true => self.text(&[
                "a0", "a1", "a2", "21", "100", "q0", "+493", "+499", "*13", "*14", "*16", "*16a1",
                "*12",
            ]),
            false => self.text(&["100", "101", "102", "100", "101", "102", "103", "999"]),
        };
        let is_pickup = by_phone && self.rng.u8(..) < 30;
        Kind::OfferCall(OfferCall {
            call: self.offered_call_id(),
            incarnation: self.incarnation(&gateway),
            gateway,
            number,
            agent: if by_phone { format!("a{}", self.rng.u8(..8)) } else { String::new() },
            emergency: self.rng.u8(..) < 10,
            instead_call: if is_pickup { self.rng.u64(1..80) } else { 0 },
            instead_leg: self.rng.u32(1..4),
            caller: self.text(&["+491", "+492", "+493", "", "anna", "a1", "a2"]),
            source_address: self.text(&["192.0.2.7:5060", ""]),
            caller_name: self.text(&["Ann", ""]),
            passport: vec![1; if self.rng.u8(..) < 2 { 41 } else { self.rng.usize(0..4) }],
            caller_normal: self.text(&["+491", "+493", "+4930", ""]),
            dialled_normal: self.text(&["+493", ""]),
            sip_call_id: self.calls_created.to_string(),
            forwarded_from: if self.calls_created.is_multiple_of(5) { "+4930" } else { "" }.into(),
            forwarded_from_withheld: self.calls_created.is_multiple_of(10),
            variables: self.header_variables(),
            is_emergency_callback: self.calls_created.is_multiple_of(7),
        })
    }

    fn has_call_data(&self) -> bool {
        Feature::TrunkCallData.is_enabled(self.tenant.cx.cluster_version)
    }

    fn header_variables(&mut self) -> Vec<CallVariable> {
        if !self.has_call_data() || self.rng.bool() {
            return Vec::new();
        }
        let name = self.text(&["account", "caller-verification", "caller-name", "bad name"]);
        vec![CallVariable { name, value: self.text(&["failed", "a\nb"]) }]
    }
}

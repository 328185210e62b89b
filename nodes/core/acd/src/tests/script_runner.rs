//! The interpreter for golden scripts, which have one command per line, with its output indented
//! below.
//!
//! - `offer c1`, `answer c1.2`, `said c1.1` and `end c1.1 hangup` are gateway reports.
//! - `press c1.1 12` reports DTMF digits, and `press c1.1` that the last key is still held.
//! - `speak c1.1` and `recognise c1.1 match intent=billing` report speech. See `speech_commands.rs`.
//! - `hold c1 a1` and `transfer c1 a1 agent:a2` are agent commands.
//! - `monitor c1 sam whisper`, `follow a1 sam listen` and `stop-monitoring sam` are a supervisor's.
//! - `permit c1 renewals +4930111` offers a dial permit. See `campaign_commands.rs`.
//! - `place c1 +4930111 agent=a1` and `set c1 ticket=T-9` are a CRM's. See `api_commands.rs`.
//! - `write t1` and `conversation t1 accept a1` are about text. See `conversation_commands.rs`.
//! - `fill c1 a1 order=4711` answers script fields.
//! - `record c1 pause by=kim` controls the recording of a call.
//! - `recording-code c1.2 pause delay=6s resumed=yes` is a gateway's report of a star code.
//! - `evaluate` evaluates the alerts as the leader does. See `alert_commands.rs`.
//! - `wait 20s` fires each deadline on time, `jump 20s` fires them late, and `outage 20s` simulates
//!   a period without a Raft leader.
//! - `again` retries the last command, `restart` restores from a snapshot, and `show ..` prints a
//!   view.
//! - `forget +4930555123` prints what the tenant holds about a number, and erases it.
//! - `do extend_wrap_up agent=a1 seconds=20` sends any command by its protobuf name.
//!
//! `config_commands.rs` describes the lines that edit the configuration.

mod alert_commands;
mod api_commands;
mod campaign_commands;
mod config_commands;
mod conversation_commands;
mod record_formatting;
mod script_syntax;
mod show_commands;
mod speech_commands;

use core_types::v1::{DropCause, LegReport, ReportLegQuality};
use std::collections::BTreeMap;

use cluster_version::Feature;
use core_types::erasure::PersonNumber;
use core_types::v1::command::Kind;
use core_types::v1::{
    AdvanceClock, AnswerLeg, AttachGateway, CancelCallback, ChangeCall, ChooseAgents, ClearCall,
    ConfirmLeg, ConsultCall, ControlCall, ControlRecording, DrainGateway, EndAnnouncement, EndLeg,
    ExtendWrapUp, FollowAgentRequest, HearAudio, HoldLeg, LogInAgent, LogOutAgent, LoseGateway,
    MakeAgentNotReady, MakeAgentReady, MonitorCallRequest, NumberSearch, OfferCall, PressDigits,
    PullCall, RecordingControl, ReferLeg, RegisterContact, ReportHttpLookup, RequestCallback,
    SetClusterVersion, StartLeadership, StopMonitoringRequest, TransferCall, resolve_digits,
};

use super::live_update_checker::TestUpdateSubscriber;
use super::proto_target;
use super::recording_checker::RecordingChecker;
use super::timeline_checker::TimelineChecker;
use crate::tenant_views::describe_order;
use crate::*;
use script_syntax::*;

const START: u64 = 1_000_000_000;

pub(super) struct GoldenScriptRunner {
    pub(super) tenant: Tenant,
    clock: u64,
    number: u64,
    version: u64,
    documents: BTreeMap<String, Document>,
    incarnations: BTreeMap<String, u64>,
    last: Option<CommandEntry>,
    /// The latest command that `evaluate` has sent.
    last_alert_update: Option<core_types::v1::UpdateAlerts>,
    lines: Vec<String>,
    /// The sequence number of the latest announcement on each call leg, or 0 if the gateway need
    /// not report its end. The script command `said` uses it to simulate the gateway's report that
    /// playback has finished.
    announcements: BTreeMap<(CallId, u32), u32>,
    /// True if configuration is sent as incremental changes.
    incremental: bool,
    /// A simulated subscriber to the live updates for the desk web application, which is polled
    /// after each command.
    desk: TestUpdateSubscriber,
    /// The live updates for the desk web application since the script's last `show desk` line.
    desk_updates: Vec<String>,
    /// The Raft leader's store of secret DTMF digits, which the script's `outage` command clears.
    secret_digits: SecretDtmfStore,
    /// The events and segments of each call, which only `show timeline` prints.
    timelines: BTreeMap<CallId, Vec<String>>,
    /// The refusals in the orders since the script's last `show refusals` line.
    refusals: Vec<String>,
    conversations: BTreeMap<u64, conversation_commands::StoredConversation>,
    timeline_checker: TimelineChecker,
    recording_checker: RecordingChecker,
}

impl GoldenScriptRunner {
    pub(super) fn new() -> Self {
        let limits = TenantLimits {
            voicemails_max: 4,
            contacts_per_agent_max: 2,
            calls_max: 20,
            conversations_max: 6,
            senders_max: 3,
            ..TenantLimits::default()
        };
        GoldenScriptRunner {
            tenant: Tenant::with_limits(limits),
            clock: START,
            number: 0,
            version: 0,
            documents: BTreeMap::new(),
            incarnations: BTreeMap::new(),
            last: None,
            last_alert_update: None,
            lines: Vec::new(),
            announcements: BTreeMap::new(),
            incremental: false,
            desk: TestUpdateSubscriber::default(),
            desk_updates: Vec::new(),
            secret_digits: SecretDtmfStore::default(),
            timelines: BTreeMap::new(),
            refusals: Vec::new(),
            conversations: BTreeMap::new(),
            timeline_checker: TimelineChecker::default(),
            recording_checker: RecordingChecker::default(),
        }
    }

    pub(super) fn limits(&self) -> TenantLimits {
        self.tenant.cx.limits.clone()
    }

    pub(super) fn save(&self) -> Vec<u8> {
        self.tenant.save()
    }

    pub(super) fn tenant(&self) -> &Tenant {
        &self.tenant
    }

    /// Replaces the tenant on which the script runs.
    pub(super) fn set_tenant(&mut self, tenant: Tenant) {
        self.tenant = tenant;
        self.desk.note_restore();
        self.timeline_checker.resume(&self.tenant);
    }

    /// Executes one script line and returns its output lines.
    pub(super) fn run_line(&mut self, line: &str) -> Vec<String> {
        let words: Vec<&str> = line.split_whitespace().collect();
        let (words, settings) = split_settings(&words);
        let setting = |name: &str| settings.get(name).copied().unwrap_or_default();
        if self.edit(&words, &settings) {
            return Vec::new();
        }
        if self.run_conversation_line(&words, &settings) {
            return std::mem::take(&mut self.lines);
        }
        match words.as_slice() {
            ["configure"] => {
                self.version += 1;
                self.configure(self.version);
            }
            ["configure", version] => {
                self.configure(version.parse().expect("the configuration version is a number"))
            }
            ["attach", gateway] => {
                let life = setting("life").parse().unwrap_or(1);
                self.incarnations.insert((*gateway).to_owned(), life);
                let (gateway, sip) = ((*gateway).to_owned(), format!("{gateway}:5060"));
                self.send(Kind::AttachGateway(AttachGateway { gateway, incarnation: life, sip }));
            }
            ["lose", gateway] => {
                let incarnation =
                    setting("life").parse().unwrap_or_else(|_| self.incarnations[*gateway]);
                self.send(Kind::LoseGateway(LoseGateway {
                    are_all_cut_off: settings.contains_key("all"),
                    gateway: (*gateway).to_owned(),
                    incarnation,
                }));
            }
            ["offer", call] => self.offer(call, &settings),
            ["answer", leg] => {
                let (call, leg) = parse_leg(leg);
                let owner_epoch = self.owner_epoch(&settings);
                self.send(Kind::AnswerLeg(AnswerLeg {
                    call,
                    leg,
                    passport: b"passport".to_vec(),
                    tenure: owner_epoch,
                    connected_ms: settings.get("connected").map_or(0, |time| milliseconds(time)),
                }));
            }
            ["confirm", leg] => {
                let (call, leg) = parse_leg(leg);
                let owner_epoch = self.owner_epoch(&settings);
                self.send(Kind::ConfirmLeg(ConfirmLeg {
                    call,
                    leg,
                    passport: b"passport".to_vec(),
                    tenure: owner_epoch,
                }));
            }
            ["end" | "audio", leg, cause] => {
                let (call, leg) = parse_leg(leg);
                let owner_epoch = self.owner_epoch(&settings);
                let moved_to = setting("to")
                    .split(',')
                    .filter(|place| !place.is_empty())
                    .map(str::to_owned)
                    .collect();
                let media_quality = setting("lost").split_once('/').map(|(lost, packets)| {
                    let (packets, lost) = (
                        packets.parse().expect("the packet count is a number"),
                        lost.parse().expect("the lost packet count is a number"),
                    );
                    let received =
                        RtpStatistics { packets, told: true, lost, ..Default::default() };
                    let received = Some(RtpStatistics { jitter_ms: 4, ..received });
                    LegMediaQuality {
                        received,
                        sent: Some(RtpStatistics { packets, ..RtpStatistics::default() }),
                        ..LegMediaQuality::default()
                    }
                });
                if cause == &"impaired" {
                    let report = ReportLegQuality {
                        call,
                        leg,
                        owner_epoch,
                        quality: media_quality,
                        silence_suppression: 0,
                    };
                    self.send(Kind::ReportLegQuality(report));
                    return std::mem::take(&mut self.lines);
                }
                let cause = parse_cause(cause);
                let drop_cause = DropCause::ALL.iter().find(|it| it.word() == setting("drop"));
                let report = LegReport {
                    trunk: setting("trunk").to_string(),
                    drop_cause: drop_cause.copied().unwrap_or_default().into(),
                    delay_ms: setting("delay").parse().unwrap_or(0),
                    ..LegReport::default()
                };
                self.send(Kind::EndLeg(EndLeg {
                    report: settings.contains_key("report").then(|| Box::new(report)),
                    call,
                    leg,
                    cause,
                    sip_status: setting("status").parse().unwrap_or(0),
                    tenure: owner_epoch,
                    moved_to,
                    sound: media_quality,
                    not_dialled: settings.contains_key("not-dialled"),
                    q850_cause: setting("q850").parse().unwrap_or(0),
                    trunk_refusal: campaign_commands::parse_trunk_refusal(setting("not-dialled"))
                        .into(),
                    is_handed_back: settings.contains_key("handed-back"),
                }));
            }
            ["press", leg, digits @ ..] => {
                let (call, leg) = parse_leg(leg);
                let owner_epoch = self.owner_epoch(&settings);
                let mut press =
                    PressDigits { call, leg, digits: digits.concat(), tenure: owner_epoch };
                self.secret_digits.mask(&self.tenant, &mut press);
                self.send(Kind::PressDigits(press));
            }
            ["said", leg] => {
                let ((call, leg), owner_epoch) = (parse_leg(leg), self.owner_epoch(&settings));
                let number = self.announcements.get(&(call, leg)).copied().unwrap_or_default();
                self.send(Kind::EndSpeech(EndAnnouncement {
                    call,
                    leg,
                    tenure: owner_epoch,
                    number,
                    is_incomplete: settings.contains_key("incomplete"),
                    is_recording_notice: false,
                }));
            }
            ["speak", leg] => self.report_speech(leg, None, &settings),
            ["recognise", leg, outcome] => self.report_speech(leg, Some(outcome), &settings),
            ["clear", call] => self.send(Kind::ClearCall(ClearCall {
                call: parse_call(call),
                by: setting("by").to_owned(),
            })),
            ["register", agent, contact, expires] => {
                self.send(Kind::RegisterContact(RegisterContact {
                    is_restored: setting("restored") == "yes",
                    agent: (*agent).to_owned(),
                    contact: (*contact).to_owned(),
                    expires_seconds: (milliseconds(expires) / 1000) as u32,
                    gateway: settings.get("via").copied().unwrap_or("g1").to_owned(),
                    path: setting("path").to_owned(),
                    flow: settings.contains_key("flow"),
                    formerly: setting("formerly").to_owned(),
                    reg_id: setting("reg-id").parse().unwrap_or(0),
                }))
            }
            ["login", agent] => {
                self.send(Kind::LogInAgent(LogInAgent { agent: (*agent).to_owned() }))
            }
            ["logout", agent] => {
                self.send(Kind::LogOutAgent(LogOutAgent { agent: (*agent).to_owned() }))
            }
            ["ready", agent] => {
                self.send(Kind::MakeAgentReady(MakeAgentReady { agent: (*agent).to_owned() }))
            }
            ["not-ready", agent, reason] => {
                let (agent, reason) = ((*agent).to_owned(), (*reason).to_owned());
                self.send(Kind::MakeAgentNotReady(MakeAgentNotReady { agent, reason }));
            }
            ["extend", agent, time] => {
                let seconds = (milliseconds(time) / 1000) as u32;
                self.send(Kind::ExtendWrapUp(ExtendWrapUp { agent: (*agent).to_owned(), seconds }));
            }
            ["pull", call, agent] => self.send(Kind::PullCall(PullCall {
                call: parse_call(call),
                agent: (*agent).to_owned(),
                by: setting("by").to_owned(),
            })),
            ["choose", call, request, agents @ ..] => self.send(Kind::ChooseAgents(ChooseAgents {
                call: parse_call(call),
                ask: request.parse().expect("the request ID is a number"),
                agents: agents.iter().map(|agent| (*agent).to_owned()).collect(),
            })),
            ["found", call, request, found @ ..] => {
                self.send(Kind::AnswerLookUp(ReportHttpLookup {
                    call: parse_call(call),
                    ask: request.parse().expect("the request ID is a number"),
                    ok: *found != ["nothing"],
                    values: settings
                        .iter()
                        .map(|(name, value)| flow_variable(name, value))
                        .collect(),
                }))
            }
            ["change", call] => self.send(Kind::ChangeCall(ChangeCall {
                call: parse_call(call),
                priority: setting("priority").parse().unwrap_or(0),
                boost_seconds: settings
                    .get("boost")
                    .map_or(0, |time| (milliseconds(time) / 1000) as u32),
                move_to: setting("move-to").to_owned(),
                variables: settings
                    .get("ticket")
                    .map(|value| flow_variable("ticket", value))
                    .into_iter()
                    .collect(),
                by: setting("by").to_owned(),
            })),
            ["transfer", call, agent, to] => self.send(Kind::TransferCall(TransferCall {
                call: parse_call(call),
                agent: (*agent).to_owned(),
                target: proto_target(config_commands::target(to)),
            })),
            ["consult", call, agent, to] => self.send(Kind::ConsultCall(ConsultCall {
                call: parse_call(call),
                agent: (*agent).to_owned(),
                target: proto_target(config_commands::target(to)),
            })),
            [
                word @ ("hold" | "resume" | "complete" | "swap" | "conference" | "take-back"
                | "leave"),
                call,
                agent,
            ] => {
                let control = CallControl::WORDS
                    .iter()
                    .find(|known| known.word == *word)
                    .expect("the call control action is known")
                    .value;
                self.send(Kind::ControlCall(ControlCall {
                    call: parse_call(call),
                    agent: (*agent).to_owned(),
                    control,
                }));
            }
            ["monitor", call, supervisor, mode] => {
                self.send(Kind::MonitorCall(MonitorCallRequest {
                    call: parse_call(call),
                    supervisor: (*supervisor).to_owned(),
                    mode: parse_monitor_mode(mode),
                    by: String::new(),
                }))
            }
            ["follow", agent, supervisor, mode] => {
                self.send(Kind::FollowAgent(FollowAgentRequest {
                    agent: (*agent).to_owned(),
                    supervisor: (*supervisor).to_owned(),
                    mode: parse_monitor_mode(mode),
                    by: String::new(),
                }))
            }
            ["stop-monitoring", supervisor] => {
                self.send(Kind::StopMonitoring(StopMonitoringRequest {
                    supervisor: (*supervisor).to_owned(),
                    by: String::new(),
                }))
            }
            ["record", call, word] => {
                let control = RecordingControl::WORDS.iter().find(|known| known.word == *word);
                self.send(Kind::ControlRecording(ControlRecording {
                    call: parse_call(call),
                    agent: setting("agent").to_owned(),
                    control: control.expect("the recording action is known").value,
                    by: setting("by").to_owned(),
                }));
            }
            ["recording-code", leg, word] => {
                let (call, leg) = parse_leg(leg);
                let control = RecordingControl::WORDS.iter().find(|known| known.word == *word);
                self.send(Kind::ReportRecordingCode(core_types::v1::ReportRecordingCode {
                    call,
                    leg,
                    tenure: self.owner_epoch(&settings),
                    control: control.expect("the recording action is known").value,
                    number: setting("number").parse().unwrap_or(1),
                    delay_ms: settings.get("delay").map_or(0, |delay| milliseconds(delay)),
                    has_resumed: settings.contains_key("resumed"),
                }));
            }
            ["refer", leg, to] => {
                let ((call, leg), owner_epoch) = (parse_leg(leg), self.owner_epoch(&settings));
                let (target, replaces) =
                    (proto_target(config_commands::target(to)), setting("replaces").to_owned());
                let (with_call, with_leg) =
                    settings.get("with").map(|leg| parse_leg(leg)).unwrap_or_default();
                self.send(Kind::ReferLeg(ReferLeg {
                    call,
                    leg,
                    tenure: owner_epoch,
                    target,
                    replaces,
                    with_call,
                    with_leg,
                    variables: header_variables(setting("headers")),
                    trunk_target: setting("trunk-target").to_owned(),
                }));
            }
            [word @ ("phone-holds" | "phone-resumes"), leg] => {
                let ((call, leg), owner_epoch) = (parse_leg(leg), self.owner_epoch(&settings));
                self.send(Kind::HoldLeg(HoldLeg {
                    call,
                    leg,
                    tenure: owner_epoch,
                    held: *word == "phone-holds",
                }));
            }
            [word @ ("overloaded" | "relieved" | "faulty"), gateway] => {
                self.send(Kind::ReportGatewayOverload(core_types::v1::ReportGatewayOverload {
                    gateway: (*gateway).to_owned(),
                    incarnation: setting("life").parse().unwrap_or(1),
                    overloaded: *word == "overloaded",
                    fault: core_types::v1::GatewayFault::from_str_name(&format!(
                        "GATEWAY_FAULT_{}",
                        setting("fault").to_uppercase()
                    ))
                    .unwrap_or_default()
                    .into(),
                }))
            }
            ["crashes", gateway, leg] => {
                let (call, leg) = parse_leg(leg);
                self.send(Kind::ReportGatewayCrash(core_types::v1::ReportGatewayCrash {
                    gateway: (*gateway).to_owned(),
                    incarnation: setting("life").parse().unwrap_or(1),
                    call,
                    leg,
                }))
            }
            [word @ ("drain" | "undrain"), gateway] => {
                self.send(Kind::DrainGateway(DrainGateway {
                    gateway: (*gateway).to_owned(),
                    incarnation: setting("life").parse().unwrap_or(0),
                    undo: *word == "undrain",
                    by: setting("by").to_owned(),
                    force: setting("force") == "yes",
                }))
            }
            ["return", leg] => {
                let (call, leg) = parse_leg(leg);
                let tenure = setting("tenure").parse().unwrap_or(0);
                self.send(Kind::ReturnCall(core_types::v1::ReturnCall { call, leg, tenure }))
            }
            ["callback", call] => {
                let number = setting("number").to_owned();
                self.send(Kind::RequestCallback(RequestCallback {
                    call: parse_call(call),
                    number,
                }));
            }
            ["cancel-callback", call] => {
                self.send(Kind::CancelCallback(CancelCallback {
                    call: parse_call(call),
                    by: setting("by").to_owned(),
                }));
            }
            ["permit", call, campaign, number] => self.permit(call, campaign, number, &settings),
            ["place", call, to @ ..] => self.place(call, to, &settings),
            ["set", call] => self.set_variables(call, &settings),
            ["alerts", name] => self.set_alerts(name, &settings),
            ["evaluate"] => self.evaluate_alerts(),
            ["evaluate", "late"] => self.repeat_alert_update(),
            ["show", "alerts"] => self.show_alerts(),
            ["forget", number] => self.forget(number),
            ["fill", call, agent] => {
                let answer = |(field, value): (&&str, &&str)| core_types::v1::ScriptAnswer {
                    field: (*field).to_owned(),
                    value: (*value).to_owned(),
                    ..Default::default()
                };
                self.send(Kind::SetDisposition(core_types::v1::SetDisposition {
                    agent: (*agent).to_owned(),
                    call_id: parse_call(call),
                    answers: settings.iter().map(answer).collect(),
                    answers_only: true,
                    ..Default::default()
                }));
            }
            ["do", command] => self.send(build_command(command, &settings)),
            ["rules", version] => self.send(Kind::SetRules(SetClusterVersion {
                version: version.parse().expect("the cluster version is a number"),
            })),
            ["wait", time] => self.wait(milliseconds(time)),
            ["jump", time] => {
                self.clock += milliseconds(time);
                self.tick();
            }
            ["back", time] => {
                self.clock -= milliseconds(time);
                self.tick();
            }
            ["outage", time] => {
                self.clock += milliseconds(time);
                self.secret_digits = SecretDtmfStore::default();
                self.send_as_leader(Kind::TakeLead(StartLeadership {}));
            }
            ["again"] => {
                let entry = self.last.clone().expect("`again` follows a command");
                self.apply(entry);
            }
            ["sender", sender, number] => {
                // `sender ID NUMBER` sends a no-op command as another client, to test command
                // deduplication.
                let id = CommandId {
                    sender: sender.parse().expect("the ID is a number"),
                    number: number.parse().expect("the argument is a number"),
                };
                let acknowledged_below = setting("settled").parse().unwrap_or(0);
                let command = Kind::AdvanceClock(AdvanceClock {});
                self.apply(CommandEntry {
                    at: self.clock,
                    id,
                    acknowledged_below,
                    trace: None,
                    command,
                });
            }
            ["restart"] => {
                let limits = self.tenant.cx.limits.clone();
                let restored = Tenant::restore_with_limits(&self.tenant.save(), limits)
                    .expect("a fresh snapshot can be restored");
                assert_eq!(restored.hash(), self.tenant.hash());
                self.tenant = restored;
                self.desk.note_restore();
            }
            ["show", what @ ..] => self.show(what),
            other => panic!("no such command: {other:?}"),
        }
        std::mem::take(&mut self.lines)
    }

    /// Returns the owner epoch for a simulated gateway report, taken from the script line's
    /// `tenure` setting. The epoch increases with each failover, so that a previous gateway's
    /// reports can be rejected. The default, 0, skips that check.
    fn owner_epoch(&self, settings: &BTreeMap<&str, &str>) -> u32 {
        settings
            .get("tenure")
            .map_or(0, |owner_epoch| owner_epoch.parse().expect("the `tenure` setting is a number"))
    }

    fn send(&mut self, command: Kind) {
        self.send_traced(command, None);
    }

    fn send_traced(&mut self, command: Kind, trace: Option<String>) {
        self.number += 1;
        let id = CommandId { sender: 1, number: self.number };
        let acknowledged_below = self.number.saturating_sub(5);
        let entry = CommandEntry { at: self.clock, id, acknowledged_below, trace, command };
        self.last = Some(entry.clone());
        self.apply(entry);
    }

    fn tick(&mut self) {
        self.send_as_leader(Kind::AdvanceClock(AdvanceClock {}));
    }

    fn send_as_leader(&mut self, kind: Kind) {
        let (id, command) = (CommandId::default(), kind);
        self.apply(CommandEntry {
            at: self.clock,
            id,
            acknowledged_below: 0,
            trace: None,
            command,
        });
    }

    fn wait(&mut self, ms: u64) {
        let end = self.clock + ms;
        while let Some(due) = self.tenant.next_deadline().filter(|due| *due <= end) {
            self.clock = due.max(self.clock);
            self.tick();
        }
        self.clock = end;
        self.tick();
    }

    /// Applies a log entry, followed by the commands with which the Raft leader unmasks DTMF
    /// digits. Revealed digits are printed, because they are written to the log.
    fn apply(&mut self, entry: CommandEntry) {
        self.apply_one(entry);
        while let Some(answer) = self.secret_digits.resolve(&self.tenant).into_iter().next() {
            if let Some(resolve_digits::Result::Digit(revealed)) = &answer.result {
                self.lines.push(format!("revealed: {:?}", revealed.digit));
            }
            self.number += 1;
            let (id, command) =
                (CommandId { sender: 1, number: self.number }, Kind::ResolveDigits(answer));
            self.apply_one(CommandEntry {
                at: self.clock,
                id,
                acknowledged_below: self.number.saturating_sub(5),
                trace: None,
                command,
            });
        }
    }

    fn apply_one(&mut self, entry: CommandEntry) {
        let mut out = StateMachineOutput::default();
        let reply = self.tenant.apply(entry, &mut out);
        if let Err(violation) = self.tenant.check() {
            panic!("{violation}");
        }
        self.poll_desk();
        if let Err(CommandRejection { code, detail }) = reply {
            self.lines.push(format!("refused: {code:?}, {detail}"));
        }
        self.timeline_checker.check(&self.tenant, &out.records);
        self.recording_checker.check(&self.tenant, &out);
        for record in out.records {
            if let Some(RecordKind::CallEvent(event)) = &record.kind {
                let line = self.format_record(&record);
                self.timelines.entry(event.call).or_default().push(line);
                continue;
            }
            if let Some(RecordKind::Call(call)) = &record.kind {
                let lines = record_formatting::format_timeline(call);
                self.timelines.entry(call.call).or_default().extend(lines);
            }
            if let Some(RecordKind::ConversationContact(contact)) = &record.kind {
                let stored = self.conversations.entry(contact.conversation).or_default();
                stored.contact = Some((**contact).clone());
            }
            self.lines.push(self.format_record(&record));
        }
        for error in out.speech_errors {
            self.lines.push(format!("flow {} step {}: {}", error.flow, error.step, error.reason));
        }
        out.requests.retain_mut(|request| self.secret_digits.unmask_request(request));
        self.lines.extend(out.requests.iter().map(describe_request));
        for (gateway, mut order) in out.orders {
            self.secret_digits.unmask_order(&self.tenant, &mut order);
            if let Some(refusal) = &order.refusal {
                self.refusals
                    .push(format!("c{} to {}: {}", order.call, refusal.number, refusal.cause));
            }
            let trace = order
                .trace
                .as_ref()
                .map(|trace| format!(" [{}]", trace.traceparent))
                .unwrap_or_default();
            let at = if &*gateway == "g1" { String::new() } else { format!(" on {gateway}") };
            let history = match &order.want {
                Some(LegInstruction::Ring(ring))
                    if self.tenant.cx.cluster_version >= 3 && !ring.history.is_empty() =>
                {
                    format!(" after {}", ring.history.join(" "))
                }
                Some(LegInstruction::Dial(dial)) if self.tenant.cx.cluster_version >= 7 => {
                    describe_diversion(dial)
                }
                _ => String::new(),
            };
            let owner_epoch =
                if order.tenure > 1 { format!(" tenure {}", order.tenure) } else { String::new() };
            let takeover = order.takeover.as_ref().map(describe_failover).unwrap_or_default();
            let routes: String = order
                .ways
                .iter()
                .map(|way| match way.path.as_str() {
                    "" => format!(", now directly at {}", way.contact),
                    path => format!(", now by {path}"),
                })
                .collect();
            let want = describe_order(order.call, &order) + &describe_bot_parameters(&order);
            let want = match &order.want {
                Some(LegInstruction::Hear(hear)) if hear.media_timeout_seconds > 0 => {
                    format!("{want}, media timeout {}s", hear.media_timeout_seconds)
                }
                _ => want,
            };
            if let Some(LegInstruction::Hear(HearAudio {
                announcement: Some(announcement), ..
            })) = &order.want
            {
                self.announcements.insert(
                    (order.call, order.leg),
                    if announcement.tell { announcement.number } else { 0 },
                );
            }
            self.lines.push(format!(
                "! c{}.{} {want}{history}{at}{owner_epoch}{takeover}{routes}{trace}",
                order.call, order.leg
            ));
        }
    }

    fn offer(&mut self, call: &str, settings: &BTreeMap<&str, &str>) {
        let gateway = settings.get("via").copied().unwrap_or("g1").to_owned();
        let own_incarnation = self.incarnations.get(&gateway).copied().unwrap_or(1);
        let command = Kind::OfferCall(OfferCall {
            call: parse_call(call),
            incarnation: settings.get("life").map_or(own_incarnation, |incarnation| {
                incarnation.parse().expect("the `life` setting is a number")
            }),
            gateway,
            number: settings.get("to").copied().unwrap_or("5000").to_owned(),
            caller: settings.get("from").copied().unwrap_or("+49").to_owned(),
            caller_name: String::new(),
            passport: settings
                .get("passport")
                .map(|passport| passport.as_bytes().to_vec())
                .unwrap_or_default(),
            agent: settings.get("by").copied().unwrap_or_default().to_owned(),
            emergency: settings.contains_key("emergency"),
            instead_call: settings.get("instead").map(|leg| parse_leg(leg).0).unwrap_or_default(),
            instead_leg: settings.get("instead").map(|leg| parse_leg(leg).1).unwrap_or_default(),
            caller_normal: settings.get("normal").copied().unwrap_or_default().to_owned(),
            source_address: settings.get("source").copied().unwrap_or_default().to_owned(),
            dialled_normal: settings.get("means").copied().unwrap_or_default().to_owned(),
            sip_call_id: settings.get("call-id").copied().unwrap_or_default().to_owned(),
            forwarded_from: settings.get("forwarded-from").copied().unwrap_or_default().to_owned(),
            forwarded_from_withheld: settings.contains_key("forwarder-withheld"),
            variables: header_variables(settings.get("headers").copied().unwrap_or_default()),
            is_emergency_callback: settings.contains_key("psap-callback"),
        });
        self.send_traced(command, settings.get("trace").map(|trace| (*trace).to_owned()));
    }

    fn forget(&mut self, number: &str) {
        let search = NumberSearch { number: number.to_owned(), ..NumberSearch::default() };
        let found = self.tenant.caller_data(&PersonNumber::new(&search));
        let command = found.command.expect("the result has a command");
        self.lines.push(format!(
            "found voicemails {:?}, audio {:?}, {} sticky entries, active calls {:?}",
            command.voicemails,
            found.audio_files,
            command.sticky_entries.len(),
            found.active_calls
        ));
        self.send(Kind::ForgetCaller(command));
    }

    fn configure(&mut self, version: u64) {
        // Send the agents after the queues and other documents, in the order in which a real
        // cluster applies its configuration.
        let mut documents: Vec<Document> = self.documents.values().cloned().collect();
        documents.sort_by_key(|document| matches!(document, Document::Agent(_)));
        let command = if self.incremental {
            self.partial_change(version, documents)
        } else {
            configuration(version, documents)
        };
        let id = CommandId::default();
        self.apply(CommandEntry {
            at: self.clock,
            id,
            acknowledged_below: 0,
            trace: None,
            command,
        });
    }
}

impl GoldenScriptRunner {
    /// Creates a script that sends incremental configuration changes, at the first cluster version
    /// that supports them.
    pub(super) fn incremental() -> Self {
        GoldenScriptRunner {
            incremental: true,
            ..GoldenScriptRunner::with_cluster_version(Feature::IncrementalConfig.since())
        }
    }

    /// Creates a script whose tenant starts at the given cluster version.
    pub(super) fn with_cluster_version(cluster_version: u32) -> Self {
        let mut script = GoldenScriptRunner::new();
        script.tenant.cx.set_cluster_version(cluster_version);
        script
    }

    fn partial_change(&self, version: u64, documents: Vec<Document>) -> Command {
        use crate::config_document::{key, normalise};
        let documents: Vec<Document> = documents.into_iter().map(normalise).collect();
        let keys: Vec<_> = documents.iter().filter_map(key).collect();
        let known = |document: &Document| {
            key(document)
                .and_then(|key| self.tenant.cx.documents.get(&key))
                .is_some_and(|known| **known == *document)
        };
        let removed = self.tenant.cx.documents.iter().filter(|(key, _)| !keys.contains(key));
        let removals = removed.map(|((_, name), document)| core_types::v1::DocumentKey {
            kind: document.name().to_owned(),
            name: name.clone(),
            tenant: String::new(),
        });
        Command::ChangeDocuments(core_types::v1::ChangeDocuments {
            from_version: self.tenant.config_version(),
            version,
            removals: removals.collect(),
            upserts: documents
                .into_iter()
                .filter(|document| !known(document))
                .map(|document| core_types::v1::Document {
                    kind: Some(document),
                    ..core_types::v1::Document::default()
                })
                .collect(),
        })
    }
}

/// Formats the call forwarding details of an instruction to dial an external number: the diversion
/// history and reason, and which leg receives the early media.
fn describe_diversion(dial: &core_types::v1::DialOut) -> String {
    let reason = dial
        .diverted()
        .as_str_name()
        .trim_start_matches("DIVERTED_")
        .to_lowercase()
        .replace('_', "-");
    let after = if dial.history.is_empty() {
        String::new()
    } else {
        format!(" after {}: {reason}", dial.history.join(" "))
    };
    let heard_by = if dial.heard_by == 0 {
        String::new()
    } else {
        format!(", heard by leg {}", dial.heard_by)
    };
    format!("{after}{heard_by}")
}

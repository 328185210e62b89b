//! Presents contacts and their timelines as tables, JSON and CSV.

use std::{collections::BTreeMap, slice};

use proto::v1::{
    ContactDisposition, ContactLeg, ContactRecord, ContactSegment, ContactSurvey, LegAudio,
    LegSipMessage, ScriptAnswer,
};

use crate::{
    cli_error::CliError,
    commands::transcript_command::transcript_views::describe_metrics,
    json_output::{impl_to_json, json_object},
    list_rendering::TableRow,
    output_rendering::{
        OutputFormat, OutputRenderer, TenantScope, TextOutputBuffer, format_duration, number_cell,
        state_cell, text_cell,
    },
    table_columns::TableColumn,
    time_zone::{self, format_timestamp},
};

impl_to_json! { ContactRecord =>
    contact_id, call_id, tenant, direction, caller: Nullable, caller_e164: Nullable,
    number: Nullable, queue: Nullable, agent: Nullable, team: Nullable, outcome, ended_by: Nullable,
    started_at_ms, answered_at_ms: Nullable, ended_at_ms, duration_ms, wait_ms, talk_ms, hold_ms,
    transfers, callback, language: Nullable, sip_call_id: Nullable, disposition: Nullable,
    categories, result: Nullable, channel: Nullable, conversation_id: OmitEmpty, inbox: OmitEmpty,
    first_message: OmitEmpty, last_message: OmitEmpty, messages_received: OmitEmpty,
    messages_sent: OmitEmpty, first_reply_at_ms: OmitEmpty, drop_cause: OmitEmpty,
}

impl_to_json! { ContactLeg =>
    leg, role, agent: Nullable, trunk: Nullable, codec: Nullable, answered, ended_at_ms, ended_by,
    end_cause, sip_status: Nullable, q850_cause: Nullable, drop_cause: Nullable, failovers,
    problem: Nullable, measured_ms, round_trip_ms: Nullable, received, sent, sip_messages,
}

impl_to_json! { LegAudio =>
    packets, lost, late, jitter_ms, mos, worst_mos, worst_at_ms: Nullable, no_audio_ms, poor,
}

impl_to_json! { LegSipMessage => at_ms, sent, method, status: Nullable, times }

/// A contact in a list that is not limited to calls, and therefore has other columns.
pub(super) struct ChannelContact(pub(super) ContactRecord);

impl_to_json! { ChannelContact as it => contact: Flatten = it.0 }

impl_to_json! { ContactSegment as it =>
    kind, started_at_ms, ended_at_ms, duration_ms, queue: Nullable, agent: Nullable,
    target: Nullable, result: Nullable,
    announced_wait_ms: Nullable,
    announced_after_ms = (it.announced_wait_ms > 0).then_some(it.announced_after_ms),
}

impl_to_json! { ContactDisposition => agent, disposition: Nullable, note: Nullable, set_at_ms }

impl_to_json! { ScriptAnswer as it =>
    field, label, format = it.format().word().to_owned(), value, agent, set_at_ms,
}

impl_to_json! { ContactSurvey => queue: Nullable, agent: Nullable, score, answered_at_ms }

pub(super) fn show(contact: &ContactRecord, output: OutputRenderer) -> Result<String, CliError> {
    let json = json_object! { contact =>
        summary: Flatten = contact, segments, dispositions, surveys, variables, conversation,
        script_answers: OmitEmpty, legs: OmitEmpty,
    };
    if output.format == OutputFormat::Csv {
        output.show_rows(&json, &contact.segments, |page| draw(contact, page))
    } else {
        output.show_rows(&json, slice::from_ref(contact), |page| draw(contact, page))
    }
}

fn leg_cells(leg: &ContactLeg) -> [String; 9] {
    let either =
        |first: &str, second: &str| if first.is_empty() { second } else { first }.to_owned();
    let known = |number: u32| if number == 0 { String::new() } else { number.to_string() };
    let mos = |audio: Option<LegAudio>| Some(format!("{:.1}", audio?.mos?));
    [
        leg.leg.to_string(),
        either(&leg.agent, &leg.role),
        leg.trunk.clone(),
        either(&leg.drop_cause, &leg.end_cause),
        known(leg.sip_status),
        known(leg.q850_cause),
        mos(leg.received).unwrap_or_default(),
        mos(leg.sent).unwrap_or_default(),
        leg.problem.clone(),
    ]
}

fn draw(contact: &ContactRecord, page: &mut TextOutputBuffer) {
    let started = format!("{} ({})", format_timestamp(contact.started_at_ms), time_zone::name());
    let times = [contact.duration_ms, contact.wait_ms, contact.talk_ms, contact.hold_ms];
    let [duration, wait, talk, hold] = times.map(format_duration);
    let mut pairs = vec![
        ("Call", text_cell(&contact.call_id)),
        ("Direction", text_cell(&contact.direction)),
        ("Caller", text_cell(&contact.caller)),
        ("Number", text_cell(&contact.number)),
        ("Queue", text_cell(&contact.queue)),
        ("Agent", text_cell(&contact.agent)),
        ("Started", text_cell(started)),
        ("Duration", text_cell(format!("{duration} (wait {wait}, talk {talk}, hold {hold})"))),
        ("Outcome", state_cell(&contact.outcome)),
        ("Ended by", text_cell(&contact.ended_by)),
        ("SIP Call-ID", text_cell(&contact.sip_call_id)),
    ];
    if !contact.result.is_empty() {
        pairs.push(("Result", state_cell(&contact.result)));
    }
    if !contact.drop_cause.is_empty() {
        pairs.push(("Dropped", text_cell(&contact.drop_cause)));
    }
    if !contact.conversation_id.is_empty() {
        let ContactRecord { messages_received, messages_sent, .. } = contact;
        pairs.retain(|(label, _)| !["Caller", "Number", "SIP Call-ID"].contains(label));
        pairs.extend([
            ("Channel", text_cell(&contact.channel)),
            ("Inbox", text_cell(&contact.inbox)),
            ("Conversation", text_cell(&contact.conversation_id)),
            ("Messages", text_cell(format!("{messages_received} received, {messages_sent} sent"))),
        ]);
    }
    if !contact.categories.is_empty() {
        pairs.push(("Categories", text_cell(contact.categories.join(", "))));
    }
    pairs.extend(contact.conversation.map(|it| ("Conversation", text_cell(describe_metrics(it)))));
    page.pairs(pairs);
    if !contact.segments.is_empty() {
        page.line("");
        page.row_table(TenantScope::One, &contact.segments);
    }
    if !contact.legs.is_empty() {
        page.line("");
        let titles =
            ["LEG", "PARTY", "TRUNK", "END", "STATUS", "Q.850", "MOS IN", "MOS OUT", "PROBLEM"];
        page.table(titles, contact.legs.iter().map(|leg| leg_cells(leg).map(text_cell)));
    }
    if !contact.dispositions.is_empty() {
        page.line("");
        let rows = contact.dispositions.iter().map(|set| {
            let at = text_cell(format_timestamp(set.set_at_ms));
            let note = set.note.replace('\n', " ");
            [at, text_cell(&set.agent), text_cell(&set.disposition), text_cell(note)]
        });
        page.table(["SET", "AGENT", "DISPOSITION", "NOTE"], rows);
    }
    if !contact.script_answers.is_empty() {
        page.line("");
        let answers = contact.script_answers.iter();
        let rows = answers.map(|it| [&it.label, &it.value, &it.agent].map(text_cell));
        page.table(["SCRIPT FIELD", "ANSWER", "AGENT"], rows);
    }
    if !contact.surveys.is_empty() {
        page.line("");
        let rows = contact.surveys.iter().map(|survey| {
            [number_cell(survey.score), text_cell(&survey.queue), text_cell(&survey.agent)]
        });
        page.table(["CSAT", "QUEUE", "AGENT"], rows);
    }
    if !contact.variables.is_empty() {
        page.line("");
        let variables: BTreeMap<_, _> = contact.variables.iter().collect();
        let rows = variables.into_iter().map(|(name, value)| [name, value].map(text_cell));
        page.table(["VARIABLE", "VALUE"], rows);
    }
}

impl TableRow for ContactRecord {
    const COLUMNS: &'static [TableColumn<Self>] = &[
        TableColumn::text("CALL", |it| it.call_id.clone()),
        TableColumn::timestamp("STARTED", |it| Some(it.started_at_ms)),
        TableColumn::text("DIRECTION", |it| it.direction.clone()),
        TableColumn::text("CALLER", |it| it.caller.clone()),
        TableColumn::text("NUMBER", |it| it.number.clone()),
        TableColumn::text("QUEUE", |it| it.queue.clone()),
        TableColumn::text("AGENT", |it| it.agent.clone()),
        TableColumn::<Self>::text("TEAM", |it| it.team.clone()).wide(),
        TableColumn::state("OUTCOME", |it| it.outcome.clone()),
        TableColumn::<Self>::text("ENDED BY", |it| it.ended_by.clone()).wide(),
        TableColumn::duration("DURATION", |it| Some(it.duration_ms)),
        TableColumn::<Self>::duration("WAIT", |it| Some(it.wait_ms)).wide(),
        TableColumn::<Self>::duration("TALK", |it| Some(it.talk_ms)).wide(),
        TableColumn::<Self>::duration("HOLD", |it| Some(it.hold_ms)).wide(),
        TableColumn::<Self>::count("TRANSFERS", |it| Some(it.transfers.into())).wide(),
        TableColumn::text("DISPOSITION", |it| it.disposition.clone()),
        TableColumn::<Self>::text("CALLER E.164", |it| it.caller_e164.clone()).wide(),
        TableColumn::<Self>::text("SIP CALL-ID", |it| it.sip_call_id.clone()).wide(),
        TableColumn::<Self>::count("CONTACT ID", |it| Some(it.contact_id)).wide(),
        TableColumn::<Self>::text("CATEGORIES", |it| it.categories.join(", ")).wide(),
        TableColumn::state("RESULT", |it| it.result.clone()),
    ];
    const HAS_TENANT: bool = true;

    fn tenant(&self) -> &str {
        &self.tenant
    }
}

impl TableRow for ChannelContact {
    const COLUMNS: &'static [TableColumn<Self>] = &[
        TableColumn::text("ID", |it| it.0.call_id.clone()),
        TableColumn::timestamp("STARTED", |it| Some(it.0.started_at_ms)),
        TableColumn::text("CHANNEL", |it| it.0.channel.clone()),
        TableColumn::<Self>::text("CALLER", |it| it.0.caller.clone()).wide(),
        TableColumn::text("INBOX", |it| it.0.inbox.clone()),
        TableColumn::<Self>::text("CONVERSATION", |it| it.0.conversation_id.clone()).wide(),
        TableColumn::text("QUEUE", |it| it.0.queue.clone()),
        TableColumn::text("AGENT", |it| it.0.agent.clone()),
        TableColumn::<Self>::text("TEAM", |it| it.0.team.clone()).wide(),
        TableColumn::duration("DURATION", |it| Some(it.0.duration_ms)),
        TableColumn::<Self>::duration("WAIT", |it| Some(it.0.wait_ms)).wide(),
        TableColumn::<Self>::duration("TALK", |it| Some(it.0.talk_ms)).wide(),
        TableColumn::duration("FIRST REPLY", |it| {
            it.0.first_reply_at_ms.checked_sub(it.0.started_at_ms)
        }),
        TableColumn::<Self>::count("MESSAGES IN", |it| Some(it.0.messages_received.into())).wide(),
        TableColumn::<Self>::count("MESSAGES OUT", |it| Some(it.0.messages_sent.into())).wide(),
        TableColumn::text("DISPOSITION", |it| it.0.disposition.clone()),
        TableColumn::state("RESULT", |it| it.0.result.clone()),
    ];
    const HAS_TENANT: bool = true;

    fn tenant(&self) -> &str {
        &self.0.tenant
    }
}

impl TableRow for ContactSegment {
    const COLUMNS: &'static [TableColumn<Self>] = &[
        TableColumn::timestamp("STARTED", |it| Some(it.started_at_ms)),
        TableColumn::text("SEGMENT", |it| it.kind.clone()),
        TableColumn::duration("DURATION", |it| Some(it.duration_ms)),
        TableColumn::text("QUEUE", |it| it.queue.clone()),
        TableColumn::text("AGENT", |it| it.agent.clone()),
        TableColumn::text("TARGET", |it| it.target.clone()),
        TableColumn::state("RESULT", |it| it.result.clone()),
        TableColumn::duration("ANNOUNCED WAIT", |it| {
            (it.announced_wait_ms > 0).then_some(it.announced_wait_ms)
        }),
    ];

    fn has_column(header: &str, rows: &[Self]) -> bool {
        header != "ANNOUNCED WAIT" || rows.iter().any(|segment| segment.announced_wait_ms > 0)
    }

    fn name(&self) -> String {
        self.kind.clone()
    }
}

//! Presents recordings, their gaps and their timelines as tables, JSON and CSV.

use std::{fmt, slice};

use api_types::TenantName;
use proto::v1::{CallRecording, RecordingLegalHold, RecordingSpanKind};

use crate::{
    cli_error::CliError,
    json_output::{format_id, impl_to_json, json_object},
    list_rendering::TableRow,
    output_rendering::{
        OutputFormat, OutputRenderer, TenantScope, TextOutputBuffer, format_duration, non_empty,
        state_cell, text_cell,
    },
    table_columns::TableColumn,
    time_zone::{self, format_timestamp},
};

impl_to_json! { CallRecording as it =>
    id: Hex, call_id: Hex, tenant: Tenant, state = it.state().word(), started_at_ms, duration_ms,
    direction, caller: Nullable, number: Nullable, queues, agents, size_bytes, sha256: Nullable,
    gaps = gaps(it), stopped_ms, paused_ms, one_way_ms, legal_hold: Nullable, legal_holds,
    error: Nullable, format: OmitEmpty = if it.format == "wav" { "wav" } else { "" },
}

impl_to_json! { RecordingLegalHold => reason, hold_id: NullableHex }

/// A period whose audio is missing.
pub(super) struct GapView {
    /// The gap's position in the audio.
    offset_ms: u64,
    pub(super) duration_ms: u64,
    cause: &'static str,
}

impl_to_json! { GapView => offset_ms, duration_ms, cause }

struct SpanView {
    offset_ms: u64,
    duration_ms: u64,
    kind: &'static str,
    channel: Option<String>,
    party: Option<String>,
    detail: Option<String>,
}

impl_to_json! { SpanView => offset_ms, duration_ms, kind, channel, party, detail }

pub(super) fn show(recording: &CallRecording, output: OutputRenderer) -> Result<String, CliError> {
    let timeline = timeline(recording);
    let json = json_object! { recording => summary: Flatten = recording, timeline = timeline };
    if output.format == OutputFormat::Csv {
        output.show_rows(&json, &timeline, |page| draw(recording, page))
    } else {
        output.show_rows(&json, slice::from_ref(recording), |page| draw(recording, page))
    }
}

fn draw(it: &CallRecording, page: &mut TextOutputBuffer) {
    let started = format!("{} ({})", format_timestamp(it.started_at_ms), time_zone::name());
    let duration = |ms: Option<u64>| text_cell(ms.map(format_duration).unwrap_or_default());
    let pairs = [
        ("Recording", text_cell(format_id(it.id))),
        ("Call", text_cell(format_id(it.call_id))),
        ("State", state_cell(it.state().word())),
        ("Direction", text_cell(&it.direction)),
        ("Caller", text_cell(&it.caller)),
        ("Number", text_cell(&it.number)),
        ("Queues", text_cell(it.queues.join(", "))),
        ("Agents", text_cell(it.agents.join(", "))),
        ("Started", text_cell(started)),
        ("Duration", text_cell(format_duration(it.duration_ms))),
        ("Stopped", duration(it.stopped_ms)),
        ("Paused", duration(it.paused_ms)),
        ("One-way", duration(it.one_way_ms)),
        ("SHA-256", text_cell(&it.sha256)),
        ("Legal hold", text_cell(&it.legal_hold)),
    ];
    let gaps = gaps(it).into_iter().map(|gap| ("Gap", text_cell(gap)));
    let error = non_empty(&it.error).map(|error| ("Error", text_cell(error)));
    page.pairs(pairs.into_iter().chain(gaps).chain(error));
    if !it.timeline.is_empty() {
        page.line("");
        page.row_table(TenantScope::One, &timeline(it));
    }
}

impl fmt::Display for GapView {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [duration, offset] = [self.duration_ms, self.offset_ms].map(format_duration);
        write!(f, "{duration} at {offset} ({})", self.cause)
    }
}

impl TableRow for CallRecording {
    const COLUMNS: &'static [TableColumn<Self>] = &[
        TableColumn::text("ID", |it| format_id(it.id)),
        TableColumn::timestamp("STARTED", |it| Some(it.started_at_ms)),
        TableColumn::duration("DURATION", |it| Some(it.duration_ms)),
        TableColumn::<Self>::text("DIRECTION", |it| it.direction.clone()).wide(),
        TableColumn::text("CALLER", |it| it.caller.clone()),
        TableColumn::<Self>::text("NUMBER", |it| it.number.clone()).wide(),
        TableColumn::text("QUEUES", |it| it.queues.join(",")),
        TableColumn::text("AGENTS", |it| it.agents.join(",")),
        TableColumn::state("STATE", |it| it.state().word().to_owned()),
        TableColumn::count("GAPS", |it| Some(it.gaps.len() as u64)),
        TableColumn::text("LEGAL HOLD", |it| it.legal_hold.clone()),
        TableColumn::<Self>::text("CALL", |it| format_id(it.call_id)).wide(),
        TableColumn::<Self>::count("BYTES", |it| Some(it.size_bytes)).wide(),
        TableColumn::<Self>::text("ERROR", |it| it.error.clone()).wide(),
        TableColumn::duration("STOPPED", |it| it.stopped_ms),
        TableColumn::duration("PAUSED", |it| it.paused_ms),
        TableColumn::duration("ONE-WAY", |it| it.one_way_ms),
    ];
    const HAS_TENANT: bool = true;

    fn tenant(&self) -> &str {
        TenantName::new(&self.tenant).display_name()
    }
}

impl TableRow for SpanView {
    const COLUMNS: &'static [TableColumn<Self>] = &[
        TableColumn::duration("OFFSET", |it| Some(it.offset_ms)),
        TableColumn::duration("DURATION", |it| Some(it.duration_ms)),
        TableColumn::text("KIND", |it| it.kind.to_owned()),
        TableColumn::text("CHANNEL", |it| it.channel.clone().unwrap_or_default()),
        TableColumn::text("PARTY", |it| it.party.clone().unwrap_or_default()),
        TableColumn::text("DETAIL", |it| it.detail.clone().unwrap_or_default()),
    ];

    fn name(&self) -> String {
        self.kind.to_owned()
    }
}

/// Returns the periods without audio, relative to the start of the recording.
pub(super) fn gaps(recording: &CallRecording) -> Vec<GapView> {
    let gaps = recording.gaps.iter().map(|gap| GapView {
        offset_ms: gap.from_ms.saturating_sub(recording.started_at_ms),
        duration_ms: gap.until_ms.saturating_sub(gap.from_ms),
        cause: gap.cause().word(),
    });
    gaps.collect()
}

/// Returns the timeline, relative to the start of the recording.
fn timeline(recording: &CallRecording) -> Vec<SpanView> {
    let timeline = recording.timeline.iter().map(|span| SpanView {
        offset_ms: span.from_ms.saturating_sub(recording.started_at_ms),
        duration_ms: span.until_ms.saturating_sub(span.from_ms),
        kind: span.kind().word(),
        channel: matches!(
            span.kind(),
            RecordingSpanKind::Party | RecordingSpanKind::Speech | RecordingSpanKind::NoAudio
        )
        .then(|| span.channel().word().to_owned()),
        party: non_empty(span.party.clone()),
        detail: non_empty(span.detail.clone()),
    });
    timeline.collect()
}

//! Formats a call and its legs as tables and JSON.

use api_types::TenantName;
use proto::v1::{CallDetail, CallInfo, LegInfo, MonitorInfo};

use crate::{
    cli_error::CliError,
    json_output::{impl_to_json, json_object},
    list_rendering::TableRow,
    output_rendering::{
        OutputRenderer, TextOutputBuffer, format_duration, non_empty, number_cell, state_cell,
        text_cell,
    },
    record_views::describe_call,
    record_views::variables,
    table_columns::TableColumn,
    time_zone,
};

impl_to_json! { CallInfo =>
    tenant: Tenant, call, state, number, caller, caller_normal: Nullable, queue: Nullable,
    agent: Nullable, age_ms, waited_ms, gateway: Nullable, outcome: Nullable,
}

impl_to_json! { LegInfo => leg, party, state, wanted, revision }

impl_to_json! { MonitorInfo as it =>
    supervisor, mode = it.mode().word(), state, call: Nullable, agent, following, muted,
}

pub(super) fn show(detail: CallDetail, output: OutputRenderer) -> Result<String, CliError> {
    let info = detail.info.unwrap_or_default();
    let json = json_object! { detail =>
        info: Flatten = info, legs, monitors, traceparent: Nullable, recording_state: Nullable,
        recording_id: Nullable, variables = variables(&detail.kept), record,
    };

    output.show_rows(&json, std::slice::from_ref(&info), |page| {
        draw_summary(page, &info);
        page.pairs([("traceparent", text_cell(&detail.traceparent))]);
        if let Some(state) = non_empty(&detail.recording_state) {
            let id =
                non_empty(&detail.recording_id).map(|id| format!(" ({id})")).unwrap_or_default();
            page.pairs([("recording", text_cell(format!("{state}{id}")))]);
        }
        // The CDR below lists the variables of a call that has ended.
        for variable in detail.kept.iter().filter(|_| detail.record.is_none()) {
            page.pairs([("variable", text_cell(format!("{}={}", variable.name, variable.value)))]);
        }
        page.line("");
        page.table(
            ["LEG", "PARTY", "STATE", "DESIRED STATE", "REVISION"],
            detail.legs.iter().map(|leg| {
                [
                    number_cell(leg.leg),
                    text_cell(&leg.party),
                    state_cell(&leg.state),
                    text_cell(&leg.wanted),
                    number_cell(leg.revision),
                ]
            }),
        );
        if !detail.monitors.is_empty() {
            page.line("");
            detail.monitors.iter().for_each(|monitor| page.line(describe_monitor(monitor)));
        }
        if let Some(record) = &detail.record {
            page.line("");
            describe_call(record).into_iter().for_each(|line| page.line(line));
        }
    })
}

/// Appends the main fields of a call to the text output.
pub(crate) fn draw_summary(page: &mut TextOutputBuffer, call: &CallInfo) {
    page.pairs([
        ("call", text_cell(&call.call)),
        ("state", state_cell(&call.state)),
        ("outcome", state_cell(&call.outcome)),
        ("number", text_cell(&call.number)),
        ("caller", text_cell(&call.caller)),
        ("queue", text_cell(&call.queue)),
        ("agent", text_cell(&call.agent)),
        ("age", text_cell(format_duration(call.age_ms))),
        ("waited", text_cell(format_duration(call.waited_ms))),
        ("gateway", text_cell(&call.gateway)),
        ("time zone", text_cell(time_zone::name())),
    ]);
}

impl TableRow for CallInfo {
    const COLUMNS: &'static [TableColumn<Self>] = &[
        TableColumn::text("CALL", |it| it.call.clone()),
        TableColumn::state("STATE", |it| it.state.clone()),
        TableColumn::text("NUMBER", |it| it.number.clone()),
        TableColumn::text("CALLER", |it| it.caller.clone()),
        TableColumn::text("QUEUE", |it| it.queue.clone()),
        TableColumn::text("AGENT", |it| it.agent.clone()),
        TableColumn::duration("AGE", |it| Some(it.age_ms)),
        TableColumn::duration("WAITED", |it| Some(it.waited_ms)),
        TableColumn::<Self>::text("GATEWAY", |it| it.gateway.clone()).wide(),
        TableColumn::state("OUTCOME", |it| it.outcome.clone()),
    ];
    const HAS_TENANT: bool = true;

    fn tenant(&self) -> &str {
        TenantName::new(&self.tenant).display_name()
    }
}

pub(super) fn describe_monitor(monitor: &MonitorInfo) -> String {
    let MonitorInfo { supervisor, state, agent, .. } = monitor;
    let mode = monitor.mode().word();
    let verb = if monitor.following { "follows" } else { "monitors" };
    let muted = if monitor.muted { ", hears nothing during the pause" } else { "" };
    format!("{supervisor} {verb} {agent}: {mode}, {state}{muted}")
}

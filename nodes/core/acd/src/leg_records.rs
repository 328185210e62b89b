//! Writes the record of each call leg that ends, and notes why a call was dropped (ADR 0164).

use cluster_version::Feature;
use core_types::v1::{
    CallLegRecord, DropCause, EndCause, EndLeg, LegMediaQuality, LegReport, LegRole,
    ReportLegQuality,
};

use crate::call_store::{CALLER_LEG, CallLeg};
use crate::commands::{CommandAccepted, CommandReply};
use crate::context::Context;
use crate::slab_table::CallKey;
use crate::state_machine_output::{MediaQualityRecord, RecordKind};
use crate::statistics;

/// Keeps a gateway's statistics of a leg, in case that gateway fails.
pub(crate) fn report_leg_quality(cx: &mut Context, report: &ReportLegQuality) -> CommandReply {
    let (key, leg) = cx.calls.resolve_leg(report.call, report.leg, report.owner_epoch)?;
    let row = cx.calls[key].leg_mut(leg).expect("the resolved leg exists");
    if let Some(quality) = report.quality {
        let saved = row.quality.get_or_insert_default();
        saved.update(report.owner_epoch, quality);
        saved.silence_suppression = report.silence_suppression;
    }
    Ok(CommandAccepted)
}

/// Writes the record of a leg that has just been removed from its call. Returns true if a fault has
/// cut the leg off.
pub(crate) fn record_end(cx: &mut Context, key: CallKey, leg: &CallLeg, end: &EndLeg) -> bool {
    let has_details = Feature::LegRecords.is_enabled(cx.cluster_version);
    let drop_cause = if has_details { drop_cause(leg, end) } else { DropCause::Unspecified };
    let is_dropped = drop_cause != DropCause::Unspecified;
    let call = &cx.calls[key];
    let is_conversation = call.conversation().is_some_and(|it| it.leg == leg.number());
    if is_dropped && (leg.number() == call.caller_leg || is_conversation) {
        let attributes = cx.calls[key].attributes.get_or_insert_default();
        if attributes.drop_cause == DropCause::Unspecified as i32 {
            attributes.drop_cause = drop_cause.into();
        }
    }

    let details = (has_details && !end.not_dialled && (end.report.is_some() || is_dropped))
        .then(|| Box::new(leg_record(cx, key, leg, end, drop_cause)));
    let has_statistics = end.sound.is_some()
        && !leg.is_monitor
        && Feature::MediaQuality.is_enabled(cx.cluster_version);
    if details.is_some() || has_statistics {
        let party = leg.party.as_deref().unwrap_or_default().to_owned();
        let sound = whole_quality(leg, end);
        let record = MediaQualityRecord { call: cx.calls[key].id(), party, sound, leg: details };
        cx.write_record(RecordKind::Sound(record));
    }
    is_dropped
}

/// Writes the records of the legs that end with their gateway, which can no longer report them.
pub(crate) fn record_gateway_failure(cx: &mut Context, key: CallKey) {
    let report = LegReport { drop_cause: DropCause::GatewayFailed.into(), ..LegReport::default() };
    let cause = EndCause::Lost.into();
    let end = EndLeg { cause, report: Some(Box::new(report)), ..EndLeg::default() };
    let legs = cx.calls[key].legs().iter().filter(|leg| leg.answered && !leg.is_released());
    for leg in legs.cloned().collect::<Vec<_>>() {
        record_end(cx, key, &leg, &end);
    }
}

fn drop_cause(leg: &CallLeg, end: &EndLeg) -> DropCause {
    if !leg.answered || leg.is_released() {
        return DropCause::Unspecified;
    }
    match end.report.as_deref().map_or(DropCause::Unspecified, LegReport::drop_cause) {
        DropCause::Unspecified if !end.cause().is_fault() => DropCause::Unspecified,
        DropCause::Unspecified if leg.previous_gateway.is_some() => DropCause::FailoverFailed,
        DropCause::Unspecified => match end.cause() {
            EndCause::Media | EndCause::NoMedia => DropCause::MediaFailed,
            EndCause::Lost => DropCause::GatewayFailed,
            _ => DropCause::NoResponse,
        },
        reported => reported,
    }
}

/// Returns the leg's statistics from all gateways that it was on.
fn whole_quality(leg: &CallLeg, end: &EndLeg) -> Option<LegMediaQuality> {
    let Some(mut saved) = leg.quality.as_deref().copied() else { return end.sound };
    // A report without packets only says that the BYE was not delivered.
    if let Some(last) = end.sound.filter(|it| it.received.is_some()) {
        saved.update(end.tenure, last);
    }
    let unreached = end.sound.is_some_and(|it| it.unreached);
    saved.total().map(|total| LegMediaQuality { unreached, ..total })
}

fn leg_record(
    cx: &Context,
    key: CallKey,
    leg: &CallLeg,
    end: &EndLeg,
    drop_cause: DropCause,
) -> CallLegRecord {
    let call = &cx.calls[key];
    let placed_by = call.placed_by.as_ref().filter(|_| leg.number() == CALLER_LEG);
    let name = leg.party.as_ref().or(placed_by);
    let agent = name.and_then(|name| cx.router.agents().find(name));
    // A replica that was restored from a snapshot may no longer know a deleted agent.
    let agent = agent.filter(|agent| !cx.router[*agent].is_retired());
    let role = match (name, agent) {
        _ if leg.is_monitor => LegRole::Supervisor,
        (_, Some(_)) => LegRole::Agent,
        (Some(_), None) => LegRole::External,
        (None, None) => LegRole::Customer,
    };

    let LegReport { trunk, codec, sip_messages, .. } =
        end.report.as_deref().cloned().unwrap_or_default();
    // A phone's 480 without ringing means do not disturb, but a carrier's means an absent subscriber.
    let is_absent = !trunk.is_empty() && end.sip_status == 480 && end.cause() == EndCause::Busy;
    CallLegRecord {
        number: leg.number(),
        call_started_at_ms: call.arrived_at,
        ended_at_ms: call.orphaned_since.unwrap_or(cx.now),
        role: role.into(),
        agent: agent.map(|agent| cx.router[agent].name().to_string()).unwrap_or_default(),
        team: agent.map(|agent| statistics::team_of(cx, agent)).unwrap_or_default(),
        trunk,
        codec,
        answered: leg.answered,
        end_cause: if is_absent { EndCause::Unreachable.into() } else { end.cause },
        sip_status: end.sip_status,
        q850_cause: end.q850_cause,
        drop_cause: drop_cause.into(),
        failovers: u32::from(leg.failovers) + u32::from(leg.previous_gateway.is_some()),
        sip_messages,
    }
}

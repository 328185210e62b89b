//! Assembles the spans that all processes reported for a call into one trace.

use std::collections::{BTreeMap, BTreeSet};

use proto::v1::{
    CallOutcome, CallSpan, CallSpanKind, CampaignAttemptRecord, RejectionCode, record::Kind,
};
use telemetry::{ServiceInstance, SpanAttributeValue, TraceSpan, TraceSpanKind};

use super::{PendingCallTrace, call_phases::phase_spans, has_failed, leg_spans::leg_spans};

/// The error text of a placeholder span whose data no gateway could supply.
const MISSING: &str = "trace data from this gateway is not available";
/// The rejections of a command that has lost a race, for example with the other party's hang-up.
const LATE_COMMAND_CODES: [RejectionCode; 4] = [
    RejectionCode::UnknownCall,
    RejectionCode::UnknownLeg,
    RejectionCode::WrongState,
    RejectionCode::Stale,
];
/// The SIP statuses with which a campaign's contact is busy, absent or declines.
const UNANSWERED_STATUSES: [u32; 5] = [408, 480, 486, 600, 603];
/// The number of the caller's leg.
const CALLER_LEG: u32 = 1;

/// What the reported spans of one call contribute to its root span.
struct ReportedCall {
    from_us: u64,
    until_us: u64,
    sip_call_id: String,
    has_failed_over: bool,
}

/// Converts the spans that gateways and nodes reported into OpenTelemetry spans, and adds the root
/// span and the phases of each ended call. The result lists each process's spans with the ID of the
/// call that they belong to.
pub(super) fn build_spans(
    local_process: &ServiceInstance,
    ended: &[PendingCallTrace],
    reported: Vec<(ServiceInstance, Vec<CallSpan>)>,
) -> BTreeMap<ServiceInstance, Vec<(u64, TraceSpan)>> {
    let mut all: BTreeMap<ServiceInstance, Vec<(u64, TraceSpan)>> = BTreeMap::new();
    let mut known = BTreeSet::new();
    let mut calls: BTreeMap<u64, ReportedCall> = BTreeMap::new();
    let attempts = ended.iter().filter_map(attempt_of);
    let attempts: BTreeSet<u64> = attempts.map(|attempt| attempt.attempt).collect();
    for (process, mut process_spans) in reported {
        let spans = all.entry(process).or_default();
        // Skip a second report from the same gateway: if it has just reconnected to another node,
        // both nodes may report its spans.
        if !spans.is_empty() {
            continue;
        }
        extend_orders(&mut process_spans);
        for mut source in process_spans {
            known.insert((source.call, source.id));
            if source.is_parent_exported {
                known.insert((source.call, source.parent));
            }
            if attempts.contains(&source.call) && UNANSWERED_STATUSES.contains(&source.sip_status) {
                source.fault.clear();
            }

            let call = calls.entry(source.call).or_insert(ReportedCall {
                from_us: source.from_us,
                until_us: source.until_us,
                sip_call_id: String::new(),
                has_failed_over: false,
            });
            call.has_failed_over |= source.is_failover;
            call.from_us = call.from_us.min(source.from_us);
            call.until_us = call.until_us.max(source.until_us);
            if source.leg == CALLER_LEG && call.sip_call_id.is_empty() {
                call.sip_call_id.clone_from(&source.sip_call_id);
            }
            spans.push((source.call, to_trace_span(source)));
        }
    }
    for ended in ended {
        let id = ended.call.call;
        // The gateway's version is known only if the gateway has replied.
        let gateway = ServiceInstance::gateway(&ended.call.gateway).with_version("");
        let replied = all.keys().rfind(|process| process.is_same_process(&gateway)).cloned();
        let root = root_span(ended, calls.get(&id));
        all.entry(replied.unwrap_or(gateway)).or_default().push((id, root));
        let phases = phase_spans(&ended.call, &ended.events).into_iter();
        let phases = phases.chain(leg_spans(&ended.events)).map(|span| (id, span));
        all.entry(local_process.clone()).or_default().extend(phases);
        known.insert((id, id));
    }
    let mut missing = Vec::new();
    for (call, span) in all.values_mut().flatten() {
        if span.parent == 0 || known.contains(&(*call, span.parent)) {
            continue;
        }
        // Without a failover nothing went wrong: the gateway has evicted the span, or no gateway
        // sent the command.
        if !calls.get(&*call).is_some_and(|reported| reported.has_failed_over) {
            span.parent = *call;
        } else {
            let placeholder = TraceSpan {
                name: span.name.replacen("commit", "submit", 1),
                error: MISSING.to_owned(),
                id: span.parent,
                parent: *call,
                kind: TraceSpanKind::Client,
                ..span.clone()
            };
            missing.push((*call, placeholder));
        }
    }
    if !missing.is_empty() {
        let process = ServiceInstance::gateway("missing").with_version("");
        all.entry(process).or_default().extend(missing);
    }
    all
}

/// Returns the latest record of a campaign's attempt, or `None` for any other call.
fn attempt_of(ended: &PendingCallTrace) -> Option<&CampaignAttemptRecord> {
    ended.events.iter().rev().find_map(|event| match &event.kind {
        Some(Kind::CampaignAttempt(attempt)) => Some(attempt),
        _ => None,
    })
}

/// Returns whether a span stands for a leg order that a gateway received.
fn is_order(span: &CallSpan) -> bool {
    span.kind() == CallSpanKind::Own && span.leg != 0
}

/// Makes each order in one gateway's spans last until the leg's next order. The last order lasts
/// until the leg's last activity.
fn extend_orders(spans: &mut [CallSpan]) {
    let mut ends_us: BTreeMap<(u64, u32), u64> = BTreeMap::new();
    for span in spans.iter() {
        let end_us = ends_us.entry((span.call, span.leg)).or_default();
        *end_us = span.until_us.max(*end_us);
    }
    for order in spans.iter_mut().rev().filter(|span| is_order(span)) {
        let end_us = ends_us.insert((order.call, order.leg), order.from_us);
        order.until_us = end_us.unwrap_or(order.until_us);
    }
}

fn to_trace_span(mut source: CallSpan) -> TraceSpan {
    let name = if is_order(&source) {
        format!("order {}", source.what)
    } else if source.command.is_empty() {
        source.what.clone()
    } else {
        format!("{} {}", source.what, source.command)
    };
    let kind = match source.kind() {
        CallSpanKind::Own => TraceSpanKind::Internal,
        CallSpanKind::Asked => TraceSpanKind::Server,
        CallSpanKind::Asking => TraceSpanKind::Client,
    };
    let numbers = [
        ("cordboard.leg", source.leg),
        ("sip.status", source.sip_status),
        ("cordboard.candidates", source.candidates),
    ];
    let numbers = numbers.into_iter().filter(|(_, number)| *number != 0);
    let mut attributes: Vec<_> =
        numbers.map(|(key, number)| (key, SpanAttributeValue::Number(number.into()))).collect();
    if !source.command.is_empty() {
        attributes.push(("cordboard.command", SpanAttributeValue::Text(source.command)));
    }
    if !source.sip_call_id.is_empty() {
        attributes.push(("sip.call_id", SpanAttributeValue::Text(source.sip_call_id)));
    }
    if LATE_COMMAND_CODES.iter().any(|code| code.as_str_name() == source.fault) {
        attributes.push(("cordboard.rejection", std::mem::take(&mut source.fault).into()));
    }
    TraceSpan {
        name,
        kind,
        id: source.id,
        parent: if source.parent == 0 { source.call } else { source.parent },
        start_us: source.from_us,
        end_us: source.until_us,
        error: source.fault,
        attributes,
        links: Vec::new(),
    }
}

/// Returns a call's root span, which covers all of its known activity.
fn root_span(ended: &PendingCallTrace, reported: Option<&ReportedCall>) -> TraceSpan {
    let call = &ended.call;
    let (from_us, until_us) = (call.offered_ms * 1_000, call.ended_ms * 1_000);
    let (from_us, until_us) = reported.map_or((from_us, until_us), |reported| {
        (reported.from_us.min(from_us), reported.until_us.max(until_us))
    });
    let outcome =
        call.outcome().as_str_name().trim_start_matches("CALL_OUTCOME_").to_ascii_lowercase();
    // `ended_by` can be `admin:NAME`. Leave out the name, so that traces contain no personal data.
    let by = call.ended_by.split(':').next().unwrap_or_default();
    let attempt = attempt_of(ended);
    let texts = [
        ("cordboard.call", format!("{:016x}", call.call)),
        ("sip.call_id", reported.map(|reported| reported.sip_call_id.clone()).unwrap_or_default()),
        ("cordboard.tenant", ended.tenant.display_name().to_owned()),
        ("cordboard.queue", call.queue.clone()),
        ("cordboard.outcome", outcome.clone()),
        ("cordboard.ended_by", by.to_owned()),
        ("cordboard.drop_cause", call.drop_cause().word().to_owned()),
        ("cordboard.campaign", attempt.map(|it| it.campaign.clone()).unwrap_or_default()),
        ("cordboard.attempt.outcome", attempt.map_or("", |it| it.outcome().word()).to_owned()),
    ];
    let texts = texts
        .into_iter()
        .filter(|(_, text)| !text.is_empty())
        .map(|(key, text)| (key, SpanAttributeValue::Text(text)));
    let numbers =
        [("cordboard.waited_ms", call.waited_ms), ("cordboard.offers", call.offers.into())];
    let numbers =
        numbers.into_iter().map(|(key, number)| (key, SpanAttributeValue::Number(number)));

    let error = match call.outcome() {
        _ if !has_failed(call, attempt.is_some()) => String::new(),
        CallOutcome::Failed | CallOutcome::Refused => outcome,
        _ => "dropped".to_owned(),
    };
    TraceSpan {
        name: "call".to_owned(),
        kind: TraceSpanKind::Server,
        id: call.call,
        parent: 0,
        start_us: from_us,
        end_us: until_us,
        error,
        attributes: texts.chain(numbers).collect(),
        links: Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use api_types::TenantName;
    use proto::v1::{AttemptOutcome, CallRecord, Record};

    use super::*;

    fn reported_span(name: &str, id: u64, parent: u64, from_us: u64) -> CallSpan {
        CallSpan {
            call: 7,
            what: name.to_owned(),
            id,
            parent,
            from_us,
            until_us: from_us + 5,
            ..CallSpan::default()
        }
    }

    fn ended() -> PendingCallTrace {
        let call = CallRecord {
            call: 7,
            gateway: "g1".to_owned(),
            caller: "0041441234567".to_owned(),
            ended_by: "admin:vera".to_owned(),
            offered_ms: 1,
            ended_ms: 1,
            outcome: CallOutcome::Failed.into(),
            ..CallRecord::default()
        };
        PendingCallTrace {
            at_us: 0,
            shard: 1,
            tenant: TenantName::default(),
            call,
            events: Vec::new(),
        }
    }

    #[test]
    fn call_is_root_span_of_trace() {
        let submit = reported_span("submit", 3, 0, 100);
        let all = [
            (
                ServiceInstance::gateway("g1"),
                vec![submit.clone(), reported_span("INVITE", 0, 0, 90)],
            ),
            // Include the spans of gateway g1 a second time, as happens when it has just
            // reconnected and two nodes both report them.
            (ServiceInstance::gateway("g1"), vec![submit]),
            (
                ServiceInstance::node("n1"),
                vec![reported_span("commit", 0, 3, 102), reported_span("decide", 0, 0, 1_200)],
            ),
        ];
        let spans = build_spans(&ServiceInstance::node("n1"), &[ended()], all.to_vec());
        let seen: Vec<_> = spans
            .iter()
            .flat_map(|(process, spans)| {
                spans
                    .iter()
                    .map(move |(call, span)| (process, *call, span.name.as_str(), span.parent))
            })
            .collect();
        let (g1, n1) = (&ServiceInstance::gateway("g1"), &ServiceInstance::node("n1"));
        assert_eq!(
            seen,
            [
                (g1, 7, "submit", 7),
                (g1, 7, "INVITE", 7),
                (g1, 7, "call", 0),
                (n1, 7, "commit", 3),
                (n1, 7, "decide", 7)
            ]
        );
        let (_, root) = &spans[&ServiceInstance::gateway("g1")][2];
        assert_eq!((root.start_us, root.end_us, root.error.as_str()), (90, 1_205, "failed"));
        let text = format!("{spans:?}");
        assert!(!text.contains("vera") && !text.contains("0041"), "{text}");
    }

    #[test]
    fn spans_of_lost_gateway_are_marked_missing() {
        let commit = reported_span("commit", 0, 3, 102);
        let commit = CallSpan { command: "end_leg".into(), is_failover: true, ..commit };
        let spans = build_spans(
            &ServiceInstance::node("n1"),
            &[ended()],
            vec![(ServiceInstance::node("n1"), vec![commit])],
        );
        let (_, placeholder) = &spans[&ServiceInstance::gateway("missing").with_version("")][0];
        assert_eq!(
            (
                placeholder.id,
                placeholder.parent,
                placeholder.name.as_str(),
                placeholder.error.as_str()
            ),
            (3, 7, "submit end_leg", MISSING)
        );
    }

    #[test]
    fn commands_that_no_gateway_reported_are_not_errors() {
        let node = ServiceInstance::node("n1");
        let stale = RejectionCode::Stale.as_str_name().to_owned();
        let commits = vec![
            CallSpan { is_parent_exported: true, ..reported_span("commit", 0, 3, 102) },
            CallSpan { fault: stale, ..reported_span("commit", 0, 4, 103) },
        ];
        let spans = build_spans(&node, &[ended()], vec![(node.clone(), commits)]);

        let seen: Vec<_> = spans[&node].iter().map(|(_, it)| (it.parent, &*it.error)).collect();
        assert_eq!(seen, [(3, ""), (7, "")]);
        assert_eq!(spans.len(), 2, "only the node and the call's gateway have spans: {spans:?}");
    }

    #[test]
    fn busy_campaign_contact_is_not_an_error() {
        let attempt = CampaignAttemptRecord {
            attempt: 7,
            campaign: "renewals".to_owned(),
            outcome: AttemptOutcome::Busy.into(),
            ..CampaignAttemptRecord::default()
        };
        let mut ended = ended();
        ended.call.set_outcome(CallOutcome::Refused);
        ended
            .events
            .push(Record { kind: Some(Kind::CampaignAttempt(attempt)), ..Record::default() });
        let invite = reported_span("INVITE", 0, 0, 90);
        let invite = CallSpan { sip_status: 486, fault: "486".to_owned(), ..invite };

        let gateway = ServiceInstance::gateway("g1");
        let spans = build_spans(&gateway, &[ended], vec![(gateway.clone(), vec![invite])]);
        assert!(spans[&gateway].iter().all(|(_, span)| span.error.is_empty()), "{spans:?}");
        let (_, root) = &spans[&gateway][1];
        assert!(root.attributes.contains(&("cordboard.attempt.outcome", "busy".into())));
    }

    #[test]
    fn orders_last_until_the_next_order_of_their_leg() {
        let order = |name, leg, at_us| CallSpan {
            leg,
            until_us: at_us,
            ..reported_span(name, 0, 0, at_us)
        };
        let bye = CallSpan {
            leg: 2,
            kind: CallSpanKind::Asking.into(),
            ..reported_span("BYE", 0, 0, 41)
        };
        let reported = vec![order("ring", 2, 10), order("hear", 1, 20), order("gone", 2, 40), bye];
        let gateway = ServiceInstance::gateway("g1");
        let spans = build_spans(&gateway, &[], vec![(gateway.clone(), reported)]);
        let seen: Vec<_> = spans[&gateway]
            .iter()
            .map(|(_, span)| (span.name.as_str(), span.start_us, span.end_us))
            .collect();
        assert_eq!(
            seen,
            [
                ("order ring", 10, 40),
                ("order hear", 20, 20),
                ("order gone", 40, 46),
                ("BYE", 41, 46)
            ]
        );
    }

    #[test]
    fn root_span_starts_at_arrival_even_if_the_first_gateway_is_lost() {
        let reinvite = CallSpan {
            leg: CALLER_LEG,
            kind: CallSpanKind::Asking.into(),
            sip_call_id: "a84b4c".into(),
            ..reported_span("INVITE", 0, 0, 5_000)
        };
        let gateway = ServiceInstance::gateway("g1").with_version("9.9.9");
        let reported = vec![(gateway.clone(), vec![reinvite])];
        let spans = build_spans(&ServiceInstance::node("n1"), &[ended()], reported);
        let (_, root) = &spans[&gateway][1];
        assert_eq!((root.start_us, root.end_us), (1_000, 5_005));
        for (key, text) in [("sip.call_id", "a84b4c"), ("cordboard.tenant", "main")] {
            assert!(
                root.attributes.contains(&(key, SpanAttributeValue::Text(text.into()))),
                "{key}"
            );
        }
    }
}

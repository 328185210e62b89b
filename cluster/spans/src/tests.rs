//! Tests the spans that a process records. The tracer is global, so the tests take turns.

use http::{HeaderMap, Method, StatusCode};
use tokio::sync::{Mutex, MutexGuard};

use super::*;
use crate::{TraceSpanKind::Internal, sampling::tests::sampler_from};

const QUEUE_MAX: usize = 10;
/// The sampler selects the lower half of all call IDs.
const SAMPLED_CALL: u64 = 7;
const UNSAMPLED_CALL: u64 = u64::MAX;

async fn start_tracing() -> MutexGuard<'static, ()> {
    static TURN: Mutex<()> = Mutex::const_new(());
    let turn = TURN.lock().await;

    let sampler = sampler_from("parentbased_traceidratio", "0.5").expect("the sampler is enabled");
    enable(TracerConfig { sampler, queue_max: QUEUE_MAX, propagates_http: true });
    let _ = (take_finished(usize::MAX), take_dropped());
    turn
}

fn finished<const N: usize>() -> [(u128, TraceSpan); N] {
    take_finished(usize::MAX).try_into().expect("the expected number of spans has finished")
}

#[tokio::test]
async fn work_for_a_call_joins_its_trace_and_links_to_its_cause() {
    let _turn = start_tracing().await;
    let client = SpanContext { trace_id: 1, span_id: 2, is_sampled: true };
    let request = Span::remote_child(client, "request", Internal);
    let action = request.scope(async { Span::of_call(SAMPLED_CALL, "action", Internal) }).await;
    drop(action.scope(async { Span::of_call(SAMPLED_CALL, "step", Internal) }).await);
    drop(action);

    let [(step_trace, step), (trace, action)] = finished();
    assert_eq!([step_trace, trace], [SpanContext::of_call(SAMPLED_CALL, true).trace_id; 2]);
    assert_eq!((step.parent, action.parent), (action.id, SAMPLED_CALL));
    assert_eq!((step.links.first(), action.links.first()), (None, request.context().as_ref()));
    request.discard();
}

#[tokio::test]
async fn only_failures_are_exported_from_an_unsampled_call() {
    let _turn = start_tracing().await;
    drop(Span::child("polling", Internal));
    drop(Span::of_call(UNSAMPLED_CALL, "fine", Internal));
    Span::of_call(UNSAMPLED_CALL, "broken", Internal).fail("timeout", "");

    let [(_, span)] = finished();
    assert_eq!((span.name.as_str(), span.error.as_str()), ("broken", "timeout"));
}

#[tokio::test]
async fn full_queue_drops_and_counts_spans() {
    let _turn = start_tracing().await;
    for _ in 0..QUEUE_MAX + 3 {
        drop(Span::of_call(SAMPLED_CALL, "step", Internal));
    }

    assert_eq!((take_finished(4).len(), take_finished(usize::MAX).len()), (4, QUEUE_MAX - 4));
    assert_eq!((take_dropped(), take_dropped()), (3, 0));
}

#[tokio::test]
async fn http_spans_continue_the_trace_and_hide_the_url() {
    let _turn = start_tracing().await;
    let url = "https://ada:hush@crm.example/customers/4930123?pin=9876";
    let lookup = Span::of_call(SAMPLED_CALL, "lookup", Internal);
    let client = lookup.scope(async { Span::http_client(&Method::GET, &url) }).await;
    let mut headers = HeaderMap::new();
    client.inject(&mut headers);
    Span::http_server(&Method::GET, &headers, 0).set_http_status(StatusCode::FORBIDDEN, &[]);
    client.set_http_status(StatusCode::FORBIDDEN, &[404]);
    drop(client);
    lookup.discard();

    let [(_, server), (_, client)] = finished();
    assert_eq!((server.parent, server.error.as_str()), (client.id, ""));
    assert_eq!(
        client.attributes,
        [
            ("http.request.method", "GET".into()),
            ("server.address", "crm.example".into()),
            ("server.port", SpanAttributeValue::Number(443)),
            ("url.full", "https://crm.example:443/REDACTED".into()),
            ("http.response.status_code", SpanAttributeValue::Number(403)),
            (ERROR_TYPE, "403".into()),
        ]
    );
}

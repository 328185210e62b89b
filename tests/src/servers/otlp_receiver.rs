//! An OTLP gRPC trace receiver that stores every span for inspection by tests.

use std::{
    net::{Ipv4Addr, SocketAddr},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use opentelemetry_proto::tonic::{
    collector::trace::v1::{
        ExportTraceServiceRequest, ExportTraceServiceResponse,
        trace_service_server::{TraceService, TraceServiceServer},
    },
    common::v1::{KeyValue, any_value::Value},
    trace::v1::{span::SpanKind, status::StatusCode},
};
use tokio_stream::wrappers::TcpListenerStream;
use tonic::{Request, Response, Status};

/// A received span, reduced to the fields that tests compare.
#[derive(Clone, Debug)]
pub struct ReceivedTraceSpan {
    /// The sender's `service.name`.
    pub service: String,
    /// The sender's `service.instance.id`.
    pub instance: String,
    /// The span's name.
    pub name: String,
    /// The trace ID in hexadecimal.
    pub trace: String,
    /// The span ID in hexadecimal.
    pub span: String,
    /// The parent span ID, which is empty for a root span.
    pub parent: String,
    /// Start and end time in Unix nanoseconds.
    pub time_range_ns: (u64, u64),
    /// The resource and span attributes as key-value strings.
    pub attributes: Vec<(String, String)>,
    /// Whether this is a client, server or internal span.
    pub kind: SpanKind,
    /// Whether the span's status is `ERROR`.
    pub error: bool,
    /// The status message.
    pub message: String,
    /// The trace ID and span ID of each link, in hexadecimal.
    pub links: Vec<(String, String)>,
}

impl ReceivedTraceSpan {
    /// Returns the value of a resource or span attribute.
    #[must_use]
    pub fn attribute(&self, key: &str) -> Option<&str> {
        self.attributes.iter().find(|(other, _)| other == key).map(|(_, value)| value.as_str())
    }
}

/// How much a receiver has received.
#[derive(Clone, Copy, Debug, Default)]
pub struct ReceivedSpanCounts {
    /// The number of root spans.
    pub traces: u64,
    /// The number of all spans.
    pub spans: u64,
}

#[derive(Debug)]
struct ReceivedSpans {
    counts: ReceivedSpanCounts,
    /// `None` if the receiver only counts.
    stored: Option<Vec<ReceivedTraceSpan>>,
}

type ReceivedSpanStore = Arc<Mutex<ReceivedSpans>>;

/// An OTLP receiver that listens until it is dropped.
#[derive(Debug)]
pub struct OtlpReceiver {
    /// The receiver's URL, which tests pass to the `--otlp` flag of `cordboard dev`.
    pub endpoint: String,
    spans: ReceivedSpanStore,
    _runtime: tokio::runtime::Runtime,
}

struct OtlpSpanCollector(ReceivedSpanStore);

impl OtlpReceiver {
    /// Starts listening on this loopback port.
    pub fn start(port: u16) -> anyhow::Result<Self> {
        Self::listen(port, Some(Vec::new()))
    }

    /// Starts a receiver that stores no spans, so that it takes little CPU from a benchmark.
    pub fn start_counting(port: u16) -> anyhow::Result<Self> {
        Self::listen(port, None)
    }

    fn listen(port: u16, stored: Option<Vec<ReceivedTraceSpan>>) -> anyhow::Result<Self> {
        let runtime =
            tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build()?;
        let address = SocketAddr::from((Ipv4Addr::LOCALHOST, port));
        let listener = runtime.block_on(tokio::net::TcpListener::bind(address))?;
        let spans =
            Arc::new(Mutex::new(ReceivedSpans { counts: ReceivedSpanCounts::default(), stored }));
        let service = TraceServiceServer::new(OtlpSpanCollector(Arc::clone(&spans)));
        runtime.spawn(
            tonic::transport::Server::builder()
                .add_service(service)
                .serve_with_incoming(TcpListenerStream::new(listener)),
        );
        Ok(Self { endpoint: format!("http://{address}"), spans, _runtime: runtime })
    }

    /// Returns all spans received so far.
    #[must_use]
    pub fn spans(&self) -> Vec<ReceivedTraceSpan> {
        lock(&self.spans).stored.clone().unwrap_or_default()
    }

    /// Returns the number of traces and spans received so far.
    #[must_use]
    pub fn counts(&self) -> ReceivedSpanCounts {
        lock(&self.spans).counts
    }
}

#[tonic::async_trait]
impl TraceService for OtlpSpanCollector {
    async fn export(
        &self,
        request: Request<ExportTraceServiceRequest>,
    ) -> Result<Response<ExportTraceServiceResponse>, Status> {
        let mut received = lock(&self.0);
        for resource in request.into_inner().resource_spans {
            let resource_attributes =
                texts(resource.resource.map(|resource| resource.attributes).unwrap_or_default());
            let value = |key: &str| {
                resource_attributes
                    .iter()
                    .find(|(name, _)| name == key)
                    .map(|(_, value)| value.clone())
                    .unwrap_or_default()
            };
            let (service, instance) = (value("service.name"), value("service.instance.id"));
            for span in resource.scope_spans.into_iter().flat_map(|scope| scope.spans) {
                received.counts.spans += 1;
                received.counts.traces += u64::from(span.parent_span_id.is_empty());
                let Some(stored) = &mut received.stored else { continue };

                let (kind, status) = (span.kind(), span.status.unwrap_or_default());
                let links = span.links.iter().map(|it| (hex(&it.trace_id), hex(&it.span_id)));
                let mut attributes = resource_attributes.clone();
                attributes.extend(texts(span.attributes));
                stored.push(ReceivedTraceSpan {
                    service: service.clone(),
                    instance: instance.clone(),
                    name: span.name,
                    trace: hex(&span.trace_id),
                    span: hex(&span.span_id),
                    parent: hex(&span.parent_span_id),
                    time_range_ns: (span.start_time_unix_nano, span.end_time_unix_nano),
                    attributes,
                    kind,
                    error: status.code() == StatusCode::Error,
                    message: status.message,
                    links: links.collect(),
                });
            }
        }
        Ok(Response::new(ExportTraceServiceResponse::default()))
    }
}

fn lock(spans: &ReceivedSpanStore) -> MutexGuard<'_, ReceivedSpans> {
    spans.lock().unwrap_or_else(PoisonError::into_inner)
}

fn texts(attributes: Vec<KeyValue>) -> Vec<(String, String)> {
    let text = |value: Option<Value>| match value {
        Some(Value::StringValue(text)) => text,
        Some(Value::IntValue(number)) => number.to_string(),
        other => format!("{other:?}"),
    };
    attributes
        .into_iter()
        .map(|pair| (pair.key, text(pair.value.and_then(|value| value.value))))
        .collect()
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

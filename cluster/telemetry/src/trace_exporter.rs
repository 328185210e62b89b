//! Exports completed traces to an OTLP collector.

use std::collections::BTreeMap;

use opentelemetry::{Key, KeyValue};
use opentelemetry_proto::{
    tonic::{
        common::v1::{AnyValue, InstrumentationScope, KeyValue as Pair, any_value::Value},
        resource::v1::Resource as OtlpResource,
        trace::v1::{
            ResourceSpans, ScopeSpans, Span as OtlpSpan, SpanFlags, Status,
            span::{Link, SpanKind},
            status::StatusCode,
        },
    },
    transform::common::tonic::ResourceAttributesWithSchema,
};
use opentelemetry_sdk::Resource;
use spans::{
    ERROR_TYPE, SpanAttributeValue, SpanContext, TraceSampler, TraceSpan, TraceSpanKind, splitmix64,
};

use crate::otlp_client::OtlpClient;

const NAME: &str = "service.name";
const INSTANCE: &str = "service.instance.id";
const VERSION: &str = "service.version";

/// The W3C trace flag that marks a trace as sampled.
const SAMPLED: u32 = 1;

/// A function that looks up an environment variable.
pub(crate) type EnvLookup<'a> = &'a dyn Fn(&str) -> Option<String>;

/// The process that produced a span.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ServiceInstance {
    service: &'static str,
    id: String,
    /// The process's release, or an empty string if it is unknown.
    version: String,
}

impl ServiceInstance {
    /// Returns the identity of the node with this ID, running this release.
    #[must_use]
    pub fn node(id: impl Into<String>) -> Self {
        Self { service: "cordboard-node", id: id.into(), version: crate::release().to_owned() }
    }

    /// Returns the identity of the gateway with this ID, running this release.
    #[must_use]
    pub fn gateway(id: impl Into<String>) -> Self {
        Self { service: "cordboard-gateway", id: id.into(), version: crate::release().to_owned() }
    }

    /// Returns the identity of the worker with this ID, running this release.
    #[must_use]
    pub fn worker(id: impl Into<String>) -> Self {
        Self { service: "cordboard-worker", id: id.into(), version: crate::release().to_owned() }
    }

    /// Returns the identity of the desk with this ID, running this release.
    #[must_use]
    pub fn desk(id: impl Into<String>) -> Self {
        Self { service: "cordboard-desk", id: id.into(), version: crate::release().to_owned() }
    }

    /// Sets the release that another process has reported, which differs from this one during an
    /// upgrade. An empty string omits `service.version`.
    #[must_use]
    pub fn with_version(self, version: impl Into<String>) -> Self {
        Self { version: version.into(), ..self }
    }

    /// Returns whether both are the same process, whatever their versions.
    #[must_use]
    pub fn is_same_process(&self, other: &Self) -> bool {
        self.service == other.service && self.id == other.id
    }
}

/// Exports completed traces, including the spans that other processes have reported to this one.
#[derive(Debug)]
pub struct TraceExporter {
    local_process: ServiceInstance,
    /// The OpenTelemetry resource attributes, such as the service name, that are set in environment
    /// variables.
    env_resource: Resource,
    sampler: TraceSampler,
    collector: OtlpClient,
    /// A counter from which IDs are generated for spans that have none.
    generated_ids: u64,
}

impl TraceExporter {
    /// Creates an exporter if tracing is configured. It must be called within a tokio runtime. An
    /// invalid configuration is logged and disables tracing.
    #[must_use]
    pub fn open(own: ServiceInstance, otlp: Option<&str>) -> Option<Self> {
        let sampler = TraceSampler::from_env(&process_env)?;
        match OtlpClient::from_env(otlp, &process_env) {
            Ok(collector) => Some(Self {
                local_process: own,
                env_resource: Resource::builder().build(),
                sampler,
                collector: collector?,
                generated_ids: 0,
            }),
            Err(error) => {
                tracing::warn!(%error, "tracing disabled: invalid OTLP endpoint or certificate");
                None
            }
        }
    }

    /// Returns the identity of this process.
    #[must_use]
    pub const fn local_process(&self) -> &ServiceInstance {
        &self.local_process
    }

    /// Returns the sampler for traces without errors.
    #[must_use]
    pub const fn sampler(&self) -> TraceSampler {
        self.sampler
    }

    /// Sends spans to the OTLP collector, grouped by the process that produced them. The call ID
    /// beside each span determines which trace the span belongs to. During an outage of the
    /// collector, it retries for minutes.
    pub async fn export(
        &mut self,
        spans_by_process: BTreeMap<ServiceInstance, Vec<(u64, TraceSpan)>>,
    ) {
        let mut all = Vec::with_capacity(spans_by_process.len());
        for (process, spans) in spans_by_process {
            let spans = spans.into_iter();
            let spans = spans.map(|(call, span)| (SpanContext::of_call(call, true).trace_id, span));
            all.push(self.build_resource_spans(&process, spans));
        }
        self.collector.export(all).await;
    }

    /// Sends spans of this process, each with its trace ID.
    pub(crate) async fn export_own(&mut self, spans: Vec<(u128, TraceSpan)>) {
        let process = self.local_process.clone();
        let own = self.build_resource_spans(&process, spans.into_iter());
        self.collector.export(vec![own]).await;
    }

    fn build_resource_spans(
        &mut self,
        process: &ServiceInstance,
        spans: impl Iterator<Item = (u128, TraceSpan)>,
    ) -> ResourceSpans {
        let spans = spans.map(|(trace_id, span)| self.build_otlp_span(trace_id, span)).collect();
        let scope = InstrumentationScope {
            name: "cordboard".to_owned(),
            ..InstrumentationScope::default()
        };
        let scope_spans = vec![ScopeSpans { scope: Some(scope), spans, ..ScopeSpans::default() }];

        let resource = if *process == self.local_process {
            resource(process, &self.env_resource)
        } else {
            resource(process, &shared_resource(&self.env_resource))
        };
        let attributes = ResourceAttributesWithSchema::from(&resource).attributes.0;
        let resource = Some(OtlpResource { attributes, ..OtlpResource::default() });
        ResourceSpans { resource, scope_spans, ..ResourceSpans::default() }
    }

    fn build_otlp_span(&mut self, trace_id: u128, mut span: TraceSpan) -> OtlpSpan {
        let id = if span.id == 0 {
            self.generated_ids = self.generated_ids.wrapping_add(1);
            splitmix64(trace_id as u64 ^ splitmix64(self.generated_ids))
        } else {
            span.id
        };
        let parent_span_id =
            if span.parent == 0 { Vec::new() } else { span.parent.to_be_bytes().to_vec() };
        let kind = match span.kind {
            TraceSpanKind::Internal => SpanKind::Internal,
            TraceSpanKind::Server => SpanKind::Server,
            TraceSpanKind::Client => SpanKind::Client,
        };
        // The errors of signalling spans are fixed words, such as a SIP status.
        if !span.error.is_empty() && span.attributes.iter().all(|(key, _)| *key != ERROR_TYPE) {
            span.attributes.push((ERROR_TYPE, span.error.as_str().into()));
        }
        let status = (!span.error.is_empty())
            .then(|| Status { message: span.error, code: StatusCode::Error.into() });
        OtlpSpan {
            trace_id: trace_id.to_be_bytes().to_vec(),
            span_id: id.to_be_bytes().to_vec(),
            parent_span_id,
            flags: SAMPLED | SpanFlags::ContextHasIsRemoteMask as u32,
            name: span.name,
            kind: kind.into(),
            start_time_unix_nano: span.start_us.saturating_mul(1_000),
            end_time_unix_nano: span.end_us.max(span.start_us).saturating_mul(1_000),
            attributes: span.attributes.into_iter().map(to_otlp_attribute).collect(),
            links: span.links.into_iter().map(to_otlp_link).collect(),
            status,
            ..OtlpSpan::default()
        }
    }
}

/// Reads an environment variable. An empty value counts as unset.
pub(crate) fn process_env(name: &str) -> Option<String> {
    std::env::var(name).ok().filter(|value| !value.trim().is_empty())
}

fn to_otlp_link(context: SpanContext) -> Link {
    Link {
        trace_id: context.trace_id.to_be_bytes().to_vec(),
        span_id: context.span_id.to_be_bytes().to_vec(),
        flags: u32::from(context.is_sampled),
        ..Link::default()
    }
}

fn to_otlp_attribute((key, value): (&'static str, SpanAttributeValue)) -> Pair {
    let value = match value {
        SpanAttributeValue::Text(text) => Value::StringValue(text),
        SpanAttributeValue::Number(number) => {
            Value::IntValue(i64::try_from(number).unwrap_or(i64::MAX))
        }
    };
    Pair { key: key.to_owned(), value: Some(AnyValue { value: Some(value) }), ..Pair::default() }
}

/// Returns a process's OpenTelemetry resource, adding the service name, instance ID and version
/// unless the environment sets them.
fn resource(process: &ServiceInstance, env: &Resource) -> Resource {
    let is_set = |key| {
        env.get(&Key::from_static_str(key))
            .is_some_and(|name| !name.as_str().starts_with("unknown_service"))
    };
    let own = [
        (NAME, process.service),
        (INSTANCE, process.id.as_str()),
        (VERSION, process.version.as_str()),
    ];
    let own = own
        .into_iter()
        .filter(|(key, value)| !value.is_empty() && !is_set(*key))
        .map(|(key, value)| KeyValue::new(key, value.to_owned()));
    let env = env.iter().map(|(key, value)| KeyValue::new(key.clone(), value.clone()));
    Resource::builder_empty().with_attributes(env.chain(own)).build()
}

/// Returns `env` without its service name and instance ID. The remaining resource attributes are
/// not specific to this process, so they are also attached to spans that it exports for other
/// processes.
fn shared_resource(env: &Resource) -> Resource {
    let common = env.iter().filter(|(key, _)| ![NAME, INSTANCE].contains(&key.as_str()));
    let common = common.map(|(key, value)| KeyValue::new(key.clone(), value.clone()));
    Resource::builder_empty().with_attributes(common).build()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn named(resource: &Resource) -> [String; 3] {
        [NAME, INSTANCE, "deployment.environment.name"].map(|key| {
            resource
                .get(&Key::from_static_str(key))
                .map(|value| value.to_string())
                .unwrap_or_default()
        })
    }

    #[test]
    fn environment_overrides_service_attributes() {
        let own = ServiceInstance::node("n1");
        let resource_with = |env: &[(&'static str, &'static str)]| {
            let env = env.iter().map(|(key, value)| KeyValue::new(*key, *value));
            resource(&own, &Resource::builder_empty().with_attributes(env).build())
        };
        assert_eq!(
            named(&resource_with(&[(NAME, "unknown_service:cordboard")])),
            ["cordboard-node", "n1", ""],
            "the SDK's default service name is replaced"
        );
        let phones = resource_with(&[(NAME, "phones"), ("deployment.environment.name", "test")]);
        assert_eq!(named(&phones), ["phones", "n1", "test"]);
        assert_eq!(named(&resource_with(&[(INSTANCE, "pod-7")])), ["cordboard-node", "pod-7", ""]);
        let other = resource(&ServiceInstance::gateway("g1"), &shared_resource(&phones));
        assert_eq!(
            named(&other),
            ["cordboard-gateway", "g1", "test"],
            "a gateway's spans do not get this node's service name and instance ID"
        );
    }

    #[test]
    fn each_process_has_its_own_version() {
        let version = |process: ServiceInstance| {
            let resource = resource(&process, &Resource::builder_empty().build());
            resource.get(&Key::from_static_str(VERSION)).map(|value| value.to_string())
        };
        let gateway = || ServiceInstance::gateway("g1");
        assert_eq!(version(gateway()).as_deref(), Some(crate::release()));
        assert_eq!(version(gateway().with_version("9.9.9")).as_deref(), Some("9.9.9"));
        assert_eq!(version(gateway().with_version("")), None);
    }

    #[tokio::test]
    async fn invalid_endpoint_disables_tracing() {
        let open = |endpoint| TraceExporter::open(ServiceInstance::node("n1"), Some(endpoint));
        assert!(open("not an address").is_none());
        assert!(open("https://collector.example:4317").is_some());
    }
}

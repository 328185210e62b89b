//! The OTLP client that exports traces. An endpoint given on the command line takes precedence over
//! the standard OpenTelemetry environment variables.

mod grpc_transport;
mod http_transport;
mod retry;

use std::time::Duration;

use http::{HeaderMap, HeaderName, HeaderValue, Uri};
use opentelemetry_proto::tonic::{
    collector::trace::v1::ExportTraceServiceRequest, trace::v1::ResourceSpans,
};
use percent_encoding::percent_decode_str;
use tokio::time::sleep;

use self::{grpc_transport::GrpcTransport, http_transport::HttpTransport, retry::Backoff};
use crate::trace_exporter::EnvLookup;

/// Timeout for connecting to the collector.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// Default timeout for an export request.
const DEFAULT_EXPORT_TIMEOUT: Duration = Duration::from_secs(10);
/// The standard port of OTLP/gRPC.
const GRPC_PORT: u16 = 4317;
/// The path of OTLP/HTTP's trace service.
const TRACES_PATH: &str = "/v1/traces";

/// A client for an OTLP collector, which connects lazily.
#[derive(Debug)]
pub(crate) struct OtlpClient {
    transport: Transport,
    /// Whether the last export succeeded, so that an outage is logged only when it begins and when
    /// it ends.
    last_export_ok: bool,
}

#[derive(Debug)]
enum Transport {
    Grpc(Box<GrpcTransport>),
    Http(Box<HttpTransport>),
}

/// The settings that both transports take.
#[derive(Debug)]
struct ExportSettings {
    headers: HeaderMap,
    timeout: Duration,
    uses_gzip: bool,
    /// A further CA for the collector's certificate, in PEM format.
    ca: Option<Vec<u8>>,
    /// This client's certificate and key, in PEM format.
    identity: Option<(Vec<u8>, Vec<u8>)>,
}

/// Why an export has failed.
#[derive(Debug)]
struct ExportError {
    message: String,
    /// See <https://opentelemetry.io/docs/specs/otlp/#failures>.
    is_retryable: bool,
    /// How long the collector has asked its clients to wait.
    retry_after: Option<Duration>,
}

impl OtlpClient {
    /// Creates the client, or returns `None` if tracing is not configured.
    ///
    /// # Errors
    /// Fails if the endpoint or a certificate is invalid.
    pub(crate) fn from_env(otlp: Option<&str>, env: EnvLookup<'_>) -> anyhow::Result<Option<Self>> {
        let Some(endpoint) = endpoint(otlp, env) else { return Ok(None) };
        let (endpoint, settings): (Uri, _) = (endpoint.parse()?, ExportSettings::from_env(env));

        let transport = if uses_http(&endpoint, env) {
            // Only the variable for traces is a complete URL. The others are base URLs.
            let is_complete = otlp.is_none() && env("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT").is_some();
            let url = if is_complete { endpoint } else { traces_url(&endpoint)? };
            Transport::Http(Box::new(HttpTransport::new(url, settings)?))
        } else {
            Transport::Grpc(Box::new(GrpcTransport::new(endpoint, settings)?))
        };
        Ok(Some(Self { transport, last_export_ok: true }))
    }

    /// Exports spans, and repeats the request while the collector is temporarily unavailable. The
    /// caller's further spans wait in its bounded queue meanwhile.
    pub(crate) async fn export(&mut self, resource_spans: Vec<ResourceSpans>) {
        let request = ExportTraceServiceRequest { resource_spans };
        let mut backoff = Backoff::start();
        while let Err(error) = self.send(&request).await {
            if !error.is_retryable {
                return;
            }
            let Some(delay) = backoff.next_delay(error.retry_after) else {
                return tracing::warn!(
                    error = error.message,
                    "dropped a batch of spans that the OTLP collector kept refusing"
                );
            };
            sleep(delay).await;
        }
    }

    async fn send(&mut self, request: &ExportTraceServiceRequest) -> Result<(), ExportError> {
        let result = match &mut self.transport {
            Transport::Grpc(transport) => transport.export(request.clone()).await,
            Transport::Http(transport) => transport.export(request).await,
        };

        match &result {
            Ok(()) if !self.last_export_ok => {
                tracing::info!("trace export to the OTLP collector has resumed")
            }
            Err(error) if self.last_export_ok => tracing::warn!(
                error = error.message,
                "cannot export traces to the OTLP collector; check its endpoint and \
                 OTEL_EXPORTER_OTLP_PROTOCOL"
            ),
            _ => {}
        }
        self.last_export_ok = result.is_ok();
        result
    }
}

impl ExportSettings {
    fn from_env(env: EnvLookup<'_>) -> Self {
        let compression = otlp_variable("COMPRESSION", env);
        if let Some(other) = compression.as_deref().filter(|it| !matches!(*it, "none" | "gzip")) {
            tracing::warn!(compression = other, "unsupported OTLP compression; use gzip or none");
        }

        let timeout_ms = otlp_variable("TIMEOUT", env).and_then(|ms| ms.trim().parse().ok());
        Self {
            headers: otlp_variable("HEADERS", env).iter().flat_map(|text| headers(text)).collect(),
            timeout: timeout_ms.map_or(DEFAULT_EXPORT_TIMEOUT, Duration::from_millis),
            uses_gzip: compression.as_deref() == Some("gzip"),
            ca: read_pem("CERTIFICATE", env),
            identity: read_pem("CLIENT_CERTIFICATE", env).zip(read_pem("CLIENT_KEY", env)),
        }
    }
}

/// Reads the environment variable `OTEL_EXPORTER_OTLP_TRACES_<name>`, or
/// `OTEL_EXPORTER_OTLP_<name>` if the first is not set.
fn otlp_variable(name: &str, env: EnvLookup<'_>) -> Option<String> {
    ["OTEL_EXPORTER_OTLP_TRACES_", "OTEL_EXPORTER_OTLP_"]
        .into_iter()
        .find_map(|of| env(&format!("{of}{name}")))
}

/// Parses `name=value,name=value`, in which values are percent-encoded.
fn headers(text: &str) -> impl Iterator<Item = (HeaderName, HeaderValue)> {
    text.split(',').filter(|header| !header.trim().is_empty()).filter_map(|header| {
        let read = header.split_once('=').and_then(|(name, value)| {
            let value = percent_decode_str(value.trim()).decode_utf8().ok()?;
            Some((name.trim().to_ascii_lowercase().parse().ok()?, value.parse().ok()?))
        });
        if read.is_none() {
            tracing::warn!(
                "ignoring an entry of OTEL_EXPORTER_OTLP_HEADERS that is not in the form name=value"
            );
        }
        read
    })
}

fn endpoint(otlp: Option<&str>, env: EnvLookup<'_>) -> Option<String> {
    let is = |name, value| env(name).is_some_and(|env| env.trim().eq_ignore_ascii_case(value));
    if is("OTEL_SDK_DISABLED", "true") {
        return None;
    }
    let from_env = || {
        let wanted = !is("OTEL_TRACES_EXPORTER", "none");
        otlp_variable("ENDPOINT", env).filter(|_| wanted)
    };
    let endpoint = otlp.map(str::to_owned).or_else(from_env)?;
    if endpoint.contains("://") {
        return Some(endpoint);
    }

    let is_insecure =
        otlp_variable("INSECURE", env).is_some_and(|it| it.trim().eq_ignore_ascii_case("true"));
    Some(format!("{}://{endpoint}", if is_insecure { "http" } else { "https" }))
}

/// Returns whether to use OTLP/HTTP instead of OTLP/gRPC.
fn uses_http(endpoint: &Uri, env: EnvLookup<'_>) -> bool {
    let Some(protocol) = otlp_variable("PROTOCOL", env) else {
        return endpoint.path().ends_with(TRACES_PATH);
    };
    match protocol.trim() {
        "grpc" => false,
        // Platforms set the variable for all their pods, whatever endpoint `--otlp` names.
        "http/protobuf" if endpoint.port_u16() == Some(GRPC_PORT) => {
            tracing::warn!("sending traces over gRPC, because the OTLP endpoint has the gRPC port");
            false
        }
        "http/protobuf" => true,
        protocol => {
            tracing::warn!(protocol, "unsupported OTLP protocol; use grpc or http/protobuf");
            false
        }
    }
}

/// Appends the trace service's path to a base URL, unless the URL ends with it already.
fn traces_url(base: &Uri) -> Result<Uri, http::uri::InvalidUri> {
    let base = base.to_string();
    let base = base.trim_end_matches('/').trim_end_matches(TRACES_PATH);
    format!("{base}{TRACES_PATH}").parse()
}

/// Reads the file that an OTLP variable names.
fn read_pem(name: &str, env: EnvLookup<'_>) -> Option<Vec<u8>> {
    let path = otlp_variable(name, env)?;
    let pem = std::fs::read(&path);
    if let Err(error) = &pem {
        tracing::warn!(path, %error, "cannot read a certificate or key for the OTLP collector");
    }
    pem.ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn chosen(otlp: Option<&str>, env: &[(&str, &str)]) -> Option<String> {
        endpoint(otlp, &|name| {
            env.iter().find(|(known, _)| *known == name).map(|(_, value)| (*value).to_owned())
        })
    }

    #[test]
    fn endpoint_flag_overrides_environment() {
        let (all, traces) = ("OTEL_EXPORTER_OTLP_ENDPOINT", "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT");
        assert_eq!(chosen(None, &[]), None);
        assert_eq!(chosen(None, &[(all, "http://c:4317")]).as_deref(), Some("http://c:4317"));
        assert_eq!(
            chosen(None, &[(all, "http://c:4317"), (traces, "http://t:4317")]).as_deref(),
            Some("http://t:4317")
        );
        assert_eq!(
            chosen(Some("http://f:4317"), &[(all, "http://c:4317")]).as_deref(),
            Some("http://f:4317")
        );
        assert_eq!(chosen(None, &[(all, "http://c:4317"), ("OTEL_TRACES_EXPORTER", "none")]), None);
        assert_eq!(chosen(Some("http://f:4317"), &[("OTEL_SDK_DISABLED", "TRUE")]), None);
    }

    #[test]
    fn endpoint_without_a_scheme_uses_tls_unless_it_is_insecure() {
        assert_eq!(chosen(Some("c:4317"), &[]).as_deref(), Some("https://c:4317"));

        let insecure = [("OTEL_EXPORTER_OTLP_INSECURE", "true")];
        assert_eq!(chosen(Some("c:4317"), &insecure).as_deref(), Some("http://c:4317"));
        assert_eq!(chosen(Some("https://c:4317"), &insecure).as_deref(), Some("https://c:4317"));
    }

    #[test]
    fn protocol_and_url_follow_the_standard_variables() {
        let http_url = |otlp: Option<&str>, env: &[(&str, &str)]| {
            let lookup = |name: &str| {
                let name = name.strip_prefix("OTEL_EXPORTER_OTLP_")?;
                env.iter().find(|(known, _)| *known == name).map(|(_, value)| (*value).to_owned())
            };
            let client = OtlpClient::from_env(otlp, &lookup).expect("the settings are valid");
            match client.expect("an endpoint is set").transport {
                Transport::Http(transport) => transport.url.to_string(),
                Transport::Grpc(_) => "gRPC".to_owned(),
            }
        };
        let runtime = tokio::runtime::Builder::new_current_thread().build().expect("a runtime");
        let _entered = runtime.enter();

        let http = ("PROTOCOL", "http/protobuf");
        let (base, complete) = (("ENDPOINT", "http://c/otlp/"), ("TRACES_ENDPOINT", "http://c/in"));
        assert_eq!(http_url(None, &[http, base]), "http://c/otlp/v1/traces");
        assert_eq!(http_url(None, &[http, base, complete]), "http://c/in");
        assert_eq!(http_url(Some("http://f:4318"), &[http, complete]), "http://f:4318/v1/traces");
        assert_eq!(http_url(Some("https://f/v1/traces"), &[]), "https://f/v1/traces");
        assert_eq!(http_url(None, &[base]), "gRPC");
        assert_eq!(http_url(Some("http://f:4317"), &[http]), "gRPC");
    }

    #[test]
    fn headers_are_parsed_in_standard_format() {
        let read: Vec<_> =
            headers("Authorization=Basic%20a2V5, x-tenant = acme ,broken,").collect();
        let shown: Vec<_> = read
            .iter()
            .map(|(name, value)| (name.as_str(), value.to_str().unwrap_or("")))
            .collect();
        assert_eq!(shown, [("authorization", "Basic a2V5"), ("x-tenant", "acme")]);
    }
}

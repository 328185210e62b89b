//! The OTLP client that exports traces. An endpoint given on the command line takes precedence over
//! the standard OpenTelemetry environment variables.

use std::time::Duration;

use opentelemetry_proto::tonic::{
    collector::trace::v1::{ExportTraceServiceRequest, trace_service_client::TraceServiceClient},
    trace::v1::ResourceSpans,
};
use percent_encoding::percent_decode_str;
use tonic::{
    Code, Request,
    codec::CompressionEncoding,
    metadata::{Ascii, MetadataKey, MetadataValue},
    transport::{Certificate, Channel, ClientTlsConfig, Endpoint, Identity},
};

use crate::trace_exporter::EnvLookup;

/// Timeout for connecting to the collector.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// Default timeout for an export request.
const DEFAULT_EXPORT_TIMEOUT: Duration = Duration::from_secs(10);

/// A client for an OTLP collector, which connects lazily.
#[derive(Debug)]
pub(crate) struct OtlpClient {
    client: TraceServiceClient<Channel>,
    headers: Vec<(MetadataKey<Ascii>, MetadataValue<Ascii>)>,
    export_timeout: Duration,
    /// Whether the last export succeeded, so that an outage is logged only when it begins and when
    /// it ends.
    last_export_ok: bool,
}

impl OtlpClient {
    /// Creates the client, or returns `None` if tracing is not configured.
    ///
    /// # Errors
    /// Fails if the endpoint is invalid.
    pub(crate) fn from_env(
        otlp: Option<&str>,
        env: EnvLookup<'_>,
    ) -> Result<Option<Self>, tonic::transport::Error> {
        let Some(endpoint) = endpoint(otlp, env) else { return Ok(None) };
        let mut client = TraceServiceClient::new(channel(&endpoint, env)?);
        match otlp_variable("COMPRESSION", env).as_deref() {
            None | Some("none") => {}
            Some("gzip") => client = client.send_compressed(CompressionEncoding::Gzip),
            Some(other) => tracing::warn!(
                compression = other,
                "unsupported OTLP compression; use gzip or none"
            ),
        }
        let export_timeout = otlp_variable("TIMEOUT", env).and_then(|ms| ms.trim().parse().ok());
        Ok(Some(Self {
            client,
            headers: otlp_variable("HEADERS", env)
                .iter()
                .flat_map(|headers| self::headers(headers))
                .collect(),
            export_timeout: export_timeout.map_or(DEFAULT_EXPORT_TIMEOUT, Duration::from_millis),
            last_export_ok: true,
        }))
    }

    /// Exports spans without retrying. Returns false if the collector is temporarily unavailable.
    pub(crate) async fn export(&mut self, resource_spans: Vec<ResourceSpans>) -> bool {
        let mut request = Request::new(ExportTraceServiceRequest { resource_spans });
        request.set_timeout(self.export_timeout);
        for (name, value) in &self.headers {
            request.metadata_mut().insert(name.clone(), value.clone());
        }
        let result = self.client.export(request).await;
        match &result {
            Ok(_) if !self.last_export_ok => {
                tracing::info!("trace export to the OTLP collector has resumed")
            }
            Err(status) if self.last_export_ok => {
                tracing::warn!(%status, "cannot export traces to the OTLP collector")
            }
            _ => {}
        }
        self.last_export_ok = result.is_ok();
        result.err().is_none_or(|status| !is_retryable(status.code()))
    }
}

/// Returns whether a gRPC error is retryable under
/// <https://opentelemetry.io/docs/specs/otlp/#failures>. `Unknown` is included because tonic
/// reports a broken connection with it.
const fn is_retryable(code: Code) -> bool {
    use Code::{
        Aborted, Cancelled, DataLoss, DeadlineExceeded, OutOfRange, ResourceExhausted, Unavailable,
        Unknown,
    };
    matches!(
        code,
        Aborted
            | Cancelled
            | DataLoss
            | DeadlineExceeded
            | OutOfRange
            | ResourceExhausted
            | Unavailable
            | Unknown
    )
}

/// Reads the environment variable `OTEL_EXPORTER_OTLP_TRACES_<name>`, or
/// `OTEL_EXPORTER_OTLP_<name>` if the first is not set.
fn otlp_variable(name: &str, env: EnvLookup<'_>) -> Option<String> {
    ["OTEL_EXPORTER_OTLP_TRACES_", "OTEL_EXPORTER_OTLP_"]
        .into_iter()
        .find_map(|of| env(&format!("{of}{name}")))
}

/// Parses `name=value,name=value`, in which values are percent-encoded.
fn headers(text: &str) -> impl Iterator<Item = (MetadataKey<Ascii>, MetadataValue<Ascii>)> {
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

fn channel(endpoint: &str, env: EnvLookup<'_>) -> Result<Channel, tonic::transport::Error> {
    if let Some(protocol) = otlp_variable("PROTOCOL", env).filter(|protocol| protocol != "grpc") {
        tracing::warn!(
            protocol,
            endpoint,
            "unsupported OTLP protocol: traces are always sent over gRPC, so use the collector's gRPC endpoint"
        );
    }
    let transport = Endpoint::from_shared(endpoint.to_owned())?.connect_timeout(CONNECT_TIMEOUT);
    if !endpoint.starts_with("https:") {
        return Ok(transport.connect_lazy());
    }
    let mut tls = ClientTlsConfig::new().with_enabled_roots();
    if let Some(ca) = read_pem("CERTIFICATE", env) {
        tls = tls.ca_certificate(Certificate::from_pem(ca));
    }
    if let Some((certificate, key)) =
        read_pem("CLIENT_CERTIFICATE", env).zip(read_pem("CLIENT_KEY", env))
    {
        tls = tls.identity(Identity::from_pem(certificate, key));
    }
    Ok(transport.tls_config(tls)?.connect_lazy())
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

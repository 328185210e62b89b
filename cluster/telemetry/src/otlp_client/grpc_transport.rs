//! Sends traces with OTLP/gRPC.

use std::time::Duration;

use http::{Uri, uri::Scheme};
use opentelemetry_proto::tonic::collector::trace::v1::{
    ExportTraceServiceRequest, trace_service_client::TraceServiceClient,
};
use tonic::{
    Code, Extensions, Request, Status,
    codec::CompressionEncoding,
    metadata::MetadataMap,
    transport::{Certificate, Channel, ClientTlsConfig, Endpoint, Identity},
};
use tonic_types::StatusExt as _;

use super::{CONNECT_TIMEOUT, ExportError, ExportSettings};

/// The codes after which OTLP allows a retry, and `Unknown`, with which tonic reports a broken
/// connection.
const RETRYABLE_CODES: [Code; 7] = [
    Code::Aborted,
    Code::Cancelled,
    Code::DataLoss,
    Code::DeadlineExceeded,
    Code::OutOfRange,
    Code::Unavailable,
    Code::Unknown,
];

#[derive(Debug)]
pub(super) struct GrpcTransport {
    client: TraceServiceClient<Channel>,
    metadata: MetadataMap,
    timeout: Duration,
}

impl GrpcTransport {
    pub(super) fn new(url: Uri, settings: ExportSettings) -> anyhow::Result<Self> {
        let is_tls = url.scheme() == Some(&Scheme::HTTPS);
        let mut endpoint = Endpoint::from(url).connect_timeout(CONNECT_TIMEOUT);
        if is_tls {
            let cas = settings.ca.map(Certificate::from_pem);
            let mut tls = ClientTlsConfig::new().with_enabled_roots().ca_certificates(cas);
            if let Some((certificate, key)) = settings.identity {
                tls = tls.identity(Identity::from_pem(certificate, key));
            }
            endpoint = endpoint.tls_config(tls)?;
        }

        let mut client = TraceServiceClient::new(endpoint.connect_lazy());
        if settings.uses_gzip {
            client = client.send_compressed(CompressionEncoding::Gzip);
        }
        let metadata = MetadataMap::from_headers(settings.headers);
        Ok(Self { client, metadata, timeout: settings.timeout })
    }

    pub(super) async fn export(
        &mut self,
        message: ExportTraceServiceRequest,
    ) -> Result<(), ExportError> {
        let mut request = Request::from_parts(self.metadata.clone(), Extensions::new(), message);
        request.set_timeout(self.timeout);

        self.client.export(request).await.map(drop).map_err(|status| export_error(&status))
    }
}

fn export_error(status: &Status) -> ExportError {
    // Without `RetryInfo`, exhausted resources mean that the request is too large.
    let retry_info = status.get_details_retry_info();
    let is_throttled = status.code() == Code::ResourceExhausted && retry_info.is_some();
    ExportError {
        message: status.to_string(),
        is_retryable: is_throttled || RETRYABLE_CODES.contains(&status.code()),
        retry_after: retry_info.and_then(|info| info.retry_delay),
    }
}

#[cfg(test)]
mod tests {
    use tonic_types::ErrorDetails;

    use super::*;

    #[test]
    fn status_decides_whether_and_when_an_export_is_repeated() {
        let delay = Some(Duration::from_secs(30));
        let with_delay =
            |code| Status::with_error_details(code, "", ErrorDetails::with_retry_info(delay));
        for (status, expected) in [
            (Status::unavailable("the queue is full"), (true, None)),
            (with_delay(Code::Unavailable), (true, delay)),
            (with_delay(Code::ResourceExhausted), (true, delay)),
            (Status::resource_exhausted("the message is too large"), (false, None)),
            (Status::invalid_argument("bad data"), (false, None)),
        ] {
            let error = export_error(&status);
            assert_eq!((error.is_retryable, error.retry_after), expected, "{status}");
        }
    }
}

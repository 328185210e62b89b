//! Sends traces with OTLP/gRPC.

use std::time::Duration;

use http::{Uri, uri::Scheme};
use opentelemetry_proto::tonic::collector::trace::v1::{
    ExportTraceServiceRequest, trace_service_client::TraceServiceClient,
};
use tonic::{
    Code, Extensions, Request,
    codec::CompressionEncoding,
    metadata::MetadataMap,
    transport::{Certificate, Channel, ClientTlsConfig, Endpoint, Identity},
};

use super::{CONNECT_TIMEOUT, ExportError, ExportSettings};

/// The codes after which OTLP allows a retry, and `Unknown`, with which tonic reports a broken
/// connection.
const RETRYABLE_CODES: [Code; 8] = [
    Code::Aborted,
    Code::Cancelled,
    Code::DataLoss,
    Code::DeadlineExceeded,
    Code::OutOfRange,
    Code::ResourceExhausted,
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

        self.client.export(request).await.map(drop).map_err(|status| ExportError {
            message: status.to_string(),
            is_retryable: RETRYABLE_CODES.contains(&status.code()),
        })
    }
}

//! Sends traces with OTLP/HTTP, in the binary protobuf encoding.

use std::{
    io::Write as _,
    sync::Arc,
    time::{Duration, SystemTime},
};

use anyhow::Context as _;
use bytes::Bytes;
use flate2::{Compression, write::GzEncoder};
use http::{
    HeaderMap, Request, Uri,
    header::{CONTENT_ENCODING, CONTENT_TYPE, RETRY_AFTER},
    response::Parts,
    uri::Scheme,
};
use http_body_util::{BodyExt as _, Full, Limited};
use hyper_rustls::HttpsConnector;
use hyper_util::{
    client::legacy::{Client, connect::HttpConnector},
    rt::TokioExecutor,
};
use opentelemetry_proto::tonic::collector::trace::v1::ExportTraceServiceRequest;
use prost::Message as _;
use tokio::time::timeout;
use tokio_rustls::rustls::{
    ClientConfig, RootCertStore,
    crypto::ring,
    pki_types::{CertificateDer, PrivateKeyDer, pem::PemObject as _},
};

use super::{CONNECT_TIMEOUT, ExportError, ExportSettings};

/// The statuses after which OTLP allows a retry.
const RETRYABLE_STATUSES: [u16; 4] = [429, 502, 503, 504];
/// The most bytes that are read from a response.
const RESPONSE_BYTES_MAX: usize = 64 << 10;

#[derive(Debug)]
pub(super) struct HttpTransport {
    client: Client<HttpsConnector<HttpConnector>, Full<Bytes>>,
    pub(super) url: Uri,
    settings: ExportSettings,
}

impl HttpTransport {
    pub(super) fn new(url: Uri, settings: ExportSettings) -> anyhow::Result<Self> {
        let mut tcp = HttpConnector::new();
        tcp.enforce_http(false);
        tcp.set_connect_timeout(Some(CONNECT_TIMEOUT));

        let connector = HttpsConnector::from((tcp, tls_config(&url, &settings)?));
        Ok(Self { client: Client::builder(TokioExecutor::new()).build(connector), url, settings })
    }

    pub(super) async fn export(
        &self,
        message: &ExportTraceServiceRequest,
    ) -> Result<(), ExportError> {
        let posted = timeout(self.settings.timeout, self.post(message)).await;
        match posted.context("the collector did not answer").and_then(|result| result) {
            Ok(head) if head.status.is_success() => Ok(()),
            Ok(head) => Err(ExportError {
                message: format!("the collector answered {}", head.status),
                is_retryable: RETRYABLE_STATUSES.contains(&head.status.as_u16()),
                retry_after: retry_after(&head.headers),
            }),
            Err(error) => Err(ExportError {
                message: format!("{error:#}"),
                is_retryable: true,
                retry_after: None,
            }),
        }
    }

    async fn post(&self, message: &ExportTraceServiceRequest) -> anyhow::Result<Parts> {
        let mut request = Request::post(&self.url).header(CONTENT_TYPE, "application/x-protobuf");
        let mut body = message.encode_to_vec();
        if self.settings.uses_gzip {
            let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
            encoder.write_all(&body)?;
            body = encoder.finish()?;
            request = request.header(CONTENT_ENCODING, "gzip");
        }
        let mut request = request.body(Full::from(body))?;
        request.headers_mut().extend(self.settings.headers.clone());

        let (head, body) = self.client.request(request).await?.into_parts();
        // The connection is reused only after its response has been read.
        let _ = Limited::new(body, RESPONSE_BYTES_MAX).collect().await;
        Ok(head)
    }
}

/// Reads `Retry-After`, which has a number of seconds or a date.
fn retry_after(headers: &HeaderMap) -> Option<Duration> {
    let value = headers.get(RETRY_AFTER)?.to_str().ok()?.trim();
    let until_date =
        || httpdate::parse_http_date(value).ok()?.duration_since(SystemTime::now()).ok();
    value.parse().ok().map(Duration::from_secs).or_else(until_date)
}

fn tls_config(url: &Uri, settings: &ExportSettings) -> anyhow::Result<ClientConfig> {
    let mut roots = RootCertStore::empty();
    // Loading the system's CAs is slow.
    if url.scheme() == Some(&Scheme::HTTPS) {
        roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
    }
    let private = CertificateDer::pem_slice_iter(settings.ca.as_deref().unwrap_or_default());
    roots.add_parsable_certificates(private.flatten());

    #[expect(deprecated, reason = "`ring` builds without cmake")]
    let builder = ClientConfig::builder_with_provider(Arc::new(ring::default_provider()));
    let builder = builder.with_safe_default_protocol_versions()?.with_root_certificates(roots);
    let Some((certificate, key)) = &settings.identity else {
        return Ok(builder.with_no_client_auth());
    };
    let chain = CertificateDer::pem_slice_iter(certificate).collect::<Result<_, _>>()?;
    Ok(builder.with_client_auth_cert(chain, PrivateKeyDer::from_pem_slice(key)?)?)
}

#[cfg(test)]
mod tests {
    use std::{
        io::Read as _,
        sync::atomic::{AtomicUsize, Ordering},
        time::Instant,
    };

    use axum::{Router, http::StatusCode, routing::post};
    use opentelemetry_proto::tonic::trace::v1::ResourceSpans;
    use tokio::{net::TcpListener, sync::mpsc};

    use super::{super::OtlpClient, *};

    #[tokio::test]
    async fn compressed_export_arrives_and_only_an_unavailable_collector_is_retried() {
        let (sender, mut received) = mpsc::unbounded_channel();
        // Each route refuses its first two requests with its status.
        let answer = move |status: StatusCode| {
            let (sender, requests) = (sender.clone(), Arc::new(AtomicUsize::new(0)));
            post(async move |headers: HeaderMap, body: Bytes| {
                sender.send((headers, body)).expect("the test is listening");
                match requests.fetch_add(1, Ordering::Relaxed) {
                    0 => (status, [(RETRY_AFTER, "0")]),
                    1 => (status, [(RETRY_AFTER, "2")]),
                    _ => (StatusCode::OK, [(RETRY_AFTER, "0")]),
                }
            })
        };
        let routes = Router::new()
            .route("/up/v1/traces", answer(StatusCode::OK))
            .route("/invalid/v1/traces", answer(StatusCode::BAD_REQUEST))
            .route("/down/v1/traces", answer(StatusCode::SERVICE_UNAVAILABLE));
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port is free");
        let address = listener.local_addr().expect("the listener has an address");
        tokio::spawn(async { axum::serve(listener, routes).await });

        let spans = vec![ResourceSpans { schema_url: "sample".to_owned(), ..Default::default() }];
        for (path, attempts) in [("up", 1), ("invalid", 1), ("down", 3)] {
            let env = |name: &str| match name.strip_prefix("OTEL_EXPORTER_OTLP_")? {
                "ENDPOINT" => Some(format!("http://{address}/{path}")),
                "PROTOCOL" => Some("http/protobuf".to_owned()),
                "COMPRESSION" => Some("gzip".to_owned()),
                "HEADERS" => Some("x-tenant=acme".to_owned()),
                _ => None,
            };
            let client = OtlpClient::from_env(None, &env).expect("the settings are valid");
            let mut client = client.expect("an endpoint is set");
            let started = Instant::now();
            client.export(spans.clone()).await;
            assert_eq!(received.len(), attempts, "{path}");
            assert!(attempts == 1 || started.elapsed() >= Duration::from_secs(2));

            while let Ok((headers, body)) = received.try_recv() {
                assert_eq!(headers["x-tenant"], "acme");
                assert_eq!(headers[CONTENT_TYPE], "application/x-protobuf");
                let mut plain = Vec::new();
                flate2::read::GzDecoder::new(&*body).read_to_end(&mut plain).expect("it is gzip");
                let request = ExportTraceServiceRequest::decode(&*plain).expect("it is protobuf");
                assert_eq!(request.resource_spans, spans);
            }
        }
    }

    #[test]
    fn retry_after_has_seconds_or_a_date() {
        let read = |value: &str| {
            let value = value.parse().expect("the header is valid");
            retry_after(&HeaderMap::from_iter([(RETRY_AFTER, value)]))
        };
        let tomorrow = httpdate::fmt_http_date(SystemTime::now() + Duration::from_secs(86_400));
        assert!(read(&tomorrow) > Some(Duration::from_secs(80_000)));
        assert_eq!((read("7"), read("soon")), (Some(Duration::from_secs(7)), None));
    }
}

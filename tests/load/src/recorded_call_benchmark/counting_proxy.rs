//! Counts the requests that pass through to an S3 server, independently of the product's metrics.

use std::{
    collections::{BTreeMap, HashSet},
    net::SocketAddr,
    sync::{Arc, Mutex},
};

use axum::{
    Router,
    body::{Body, to_bytes},
    extract::{Request, State},
    http::{Method, StatusCode, Uri, header},
    response::{IntoResponse as _, Response},
};
use tests::servers::s3_server::BUCKET;
use tokio::net::TcpListener;

use crate::{desk_client::http_client, load_test_phones::lock};

/// What the clients have done to the bucket.
#[derive(Default)]
pub(super) struct StoreCounts {
    /// PUT requests, including the parts of a multipart upload.
    pub(super) writes: u64,
    /// The same by the kind of object, or as `failed`.
    pub(super) writes_by_kind: BTreeMap<&'static str, u64>,
    /// GET and HEAD requests for an object.
    pub(super) reads: u64,
    /// GET requests for the bucket.
    pub(super) lists: u64,
    /// Deleted objects. One request can delete many.
    pub(super) deletions: u64,
    pub(super) requests: u64,
    pub(super) bytes_written: u64,
    pub(super) bytes_read: u64,
}

pub(super) struct CountingProxy {
    server_url: String,
    client: reqwest::Client,
    counts: Mutex<StoreCounts>,
    /// The keys of the objects in the bucket.
    keys: Mutex<HashSet<String>>,
}

impl CountingProxy {
    /// Starts a proxy on loopback, and returns it with its address.
    pub(super) async fn start(server_url: String) -> anyhow::Result<(Arc<Self>, SocketAddr)> {
        let (counts, keys) = Default::default();
        let proxy = Arc::new(Self { server_url, client: http_client()?, counts, keys });
        let forward = async |State(proxy): State<Arc<Self>>, request: Request| {
            let response = proxy.forward(request).await;
            response.unwrap_or_else(|error| {
                (StatusCode::BAD_GATEWAY, error.to_string()).into_response()
            })
        };

        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let address = listener.local_addr()?;
        let router = Router::new().fallback(forward).with_state(Arc::clone(&proxy));
        tokio::spawn(axum::serve(listener, router).into_future());
        Ok((proxy, address))
    }

    /// Returns the counts since the last call.
    pub(super) fn take_counts(&self) -> StoreCounts {
        std::mem::take(&mut *lock(&self.counts))
    }

    pub(super) fn stored_chunks(&self) -> usize {
        lock(&self.keys).iter().filter(|key| key.starts_with("chunks/")).count()
    }

    async fn forward(&self, request: Request) -> anyhow::Result<Response> {
        let (head, body) = request.into_parts();
        let body = to_bytes(body, usize::MAX).await?;

        // The signature covers the Host header, so all headers stay as they are.
        let forwarded =
            self.client.request(head.method.clone(), format!("{}{}", self.server_url, head.uri));
        let response = forwarded.headers(head.headers).body(body.clone()).send().await?;
        let (status, mut headers) = (response.status(), response.headers().clone());
        let content = response.bytes().await?;
        self.count(&head.method, &head.uri, &body, status, content.len());

        headers.remove(header::TRANSFER_ENCODING);
        let mut response = Response::new(Body::from(content));
        (*response.status_mut(), *response.headers_mut()) = (status, headers);
        Ok(response)
    }

    fn count(
        &self,
        method: &Method,
        uri: &Uri,
        body: &[u8],
        status: StatusCode,
        response_bytes: usize,
    ) {
        let path = uri.path().trim_start_matches('/');
        let key = path.strip_prefix(BUCKET).unwrap_or(path).trim_start_matches('/');
        let (mut counts, mut keys) = (lock(&self.counts), lock(&self.keys));
        counts.requests += 1;

        match *method {
            Method::PUT => {
                counts.writes += 1;
                counts.bytes_written += body.len() as u64;

                let kind = if status.is_success() { kind_of(key) } else { "failed" };
                *counts.writes_by_kind.entry(kind).or_default() += 1;
                keys.extend(status.is_success().then(|| key.to_owned()));
            }
            Method::GET | Method::HEAD if key.is_empty() => counts.lists += 1,
            Method::GET | Method::HEAD => {
                counts.reads += 1;
                counts.bytes_read += response_bytes as u64;
            }
            Method::DELETE => counts.deletions += u64::from(keys.remove(key)),
            // The body of a `DeleteObjects` request lists the keys.
            Method::POST if key.is_empty() => {
                for element in String::from_utf8_lossy(body).split("<Key>").skip(1) {
                    let key = element.split('<').next().unwrap_or_default();
                    counts.deletions += u64::from(keys.remove(key));
                }
            }
            _ => {}
        }
    }
}

fn kind_of(key: &str) -> &'static str {
    let extension = key.rsplit_once('.').map(|(_, extension)| extension);
    match (key.starts_with("chunks/"), extension) {
        (true, Some("key")) => "slice_keys",
        (true, _) if key.contains("/shared/") => "shared_objects",
        (true, _) => "single_chunks",
        (false, Some("enc")) => "files",
        (false, _) => "manifests",
    }
}

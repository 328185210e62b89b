//! Fetches the files of multimedia messages (MMS) from the provider's own server.

use std::{sync::Arc, time::Duration};

use futures::future::join_all;
use http_body_util::{BodyExt as _, Limited};
use hyper::header::{CONTENT_TYPE, LOCATION};
use proto::v1::{ConversationAttachment, SmsHttpSettings, SmsInbound};
use tokio::time::timeout;
use url::Url;

use super::http_sender::with_credentials;
use crate::outbound_http::{OutboundHttpClient, OutboundHttpRequest, OutboundRequestContext};

/// Carriers allow less than 5 MB in a whole message.
const FILE_BYTES_MAX: usize = 5 << 20;
/// The time for all files of a message, which waits meanwhile.
const TIMEOUT: Duration = Duration::from_secs(8);
const REDIRECTS_MAX: usize = 3;

/// Fetches media under a tenant's egress rules.
#[derive(Clone)]
pub(super) struct MediaFetcher {
    pub(super) client: Arc<OutboundHttpClient>,
    pub(super) context: OutboundRequestContext,
}

/// Returns a message's files, and a notice for each that is missing.
pub(super) async fn fetch_all(
    fetcher: Option<&MediaFetcher>,
    message: &SmsInbound,
) -> (Vec<ConversationAttachment>, Vec<String>) {
    let http = message.provider.as_ref().and_then(|provider| provider.http.as_ref());
    let fetches = message.media_urls.iter().map(|url| async move {
        let (fetcher, http) = fetcher.zip(http).ok_or("the provider could not be asked")?;
        let fetched = timeout(TIMEOUT, Box::pin(fetcher.fetch(http, url))).await;
        fetched.map_err(|_| "the provider did not respond in time")?
    });

    let mut files = Vec::new();
    let mut notices = Vec::new();
    for (number, fetched) in (1..).zip(join_all(fetches).await) {
        match fetched {
            Ok((content_type, data)) => {
                let name = format!("media-{number}.{}", extension(&content_type));
                files.push(ConversationAttachment {
                    name,
                    content_type,
                    data,
                    ..Default::default()
                });
            }
            Err(reason) => notices.push(format!(
                "File {number} of this multimedia message is missing, because {reason}. The \
                 provider's log may have it."
            )),
        }
    }
    (files, notices)
}

impl MediaFetcher {
    /// Returns the media type and the content. The provider may redirect to its storage, which gets no
    /// credentials.
    async fn fetch(&self, http: &SmsHttpSettings, url: &str) -> Result<(String, Vec<u8>), String> {
        let provider = config::expand_url(&http.url, |_| Some(String::new())).map(|it| it.origin());
        let url = Url::parse(url).ok().filter(|url| provider.is_ok_and(|it| it == url.origin()));
        let mut url = url.ok_or("it is not on the provider's server")?;
        let first = OutboundHttpRequest::get(url.clone());
        let mut request = with_credentials(first, http, &self.context).map_err(|it| it.detail)?;

        for _ in 0..=REDIRECTS_MAX {
            let response = self.client.send_once(&request, &self.context).await;
            let (head, body) = response.map_err(|error| error.detail)?.into_parts();
            let header = |name| head.headers.get(name).and_then(|it| it.to_str().ok());
            if let Some(location) = header(LOCATION).filter(|_| head.status.is_redirection()) {
                url = url.join(location).map_err(|_| "the provider's redirect is invalid")?;
                request = OutboundHttpRequest::get(url.clone());
                continue;
            }
            if !head.status.is_success() {
                return Err(format!("the provider returned HTTP status {}", head.status.as_u16()));
            }

            let content_type = header(CONTENT_TYPE).unwrap_or("application/octet-stream");
            let content_type = content_type.split(';').next().unwrap_or_default().to_lowercase();
            let body = Limited::new(body, FILE_BYTES_MAX).collect().await;
            let body = body.map_err(|_| "it is larger than 5 MB, or its download failed")?;
            return Ok((content_type, body.to_bytes().to_vec()));
        }
        Err("the provider redirected too often".to_owned())
    }
}

fn extension(content_type: &str) -> &str {
    match content_type.split_once('/').unwrap_or_default() {
        ("image", format @ ("gif" | "heic" | "jpeg" | "png" | "webp")) => format,
        ("audio" | "video", format @ ("amr" | "mp4" | "ogg")) => format,
        ("video", "3gpp") => "3gp",
        ("application", "pdf") => "pdf",
        ("text", "vcard" | "x-vcard") => "vcf",
        ("text", _) => "txt",
        _ => "bin",
    }
}

//! Lists and deletes the versions of S3 objects, for which `object_store` has no API.

use std::collections::BTreeMap;

use anyhow::{Context as _, bail};
use jiff::Timestamp;
use object_store::{
    ClientOptions,
    aws::{AmazonS3, AwsAuthorizer},
    client::{HttpClient, HttpConnector as _, HttpRequest, HttpRequestBody, HttpResponse},
    path::Path,
    signer::{Method, Signer as _},
};
use quick_xml::{Reader, escape::unescape, events::Event};

/// The version ID of an object that was written while versioning was off.
const NULL_VERSION: &str = "null";
/// S3 refuses the requests of a client whose clock is off by more than this.
const CLOCK_SKEW_MS_MAX: i64 = 15 * 60_000;

/// The texts of an XML element's children by name.
type Fields = BTreeMap<String, String>;

/// A client for the versions in one bucket.
#[derive(Debug)]
pub(crate) struct S3Versions {
    store: AmazonS3,
    http: HttpClient,
    region: String,
    is_requester_pays: bool,
}

/// A version of an object, or a delete marker.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Version {
    pub(crate) key: String,
    id: String,
    pub(crate) is_latest: bool,
    pub(crate) is_delete_marker: bool,
}

/// S3 Object Lock has prevented a deletion.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ObjectLock {
    /// The end of the retention period. It is `None` for a legal hold, or if the store does not tell.
    pub until: Option<Timestamp>,
}

/// The result of deleting a version.
pub(crate) enum VersionDeletion {
    Deleted,
    Locked(ObjectLock),
    /// The client lacks the permission `s3:DeleteObjectVersion`.
    Denied,
}

impl Version {
    pub(crate) fn is_unversioned(&self) -> bool {
        self.id == NULL_VERSION && !self.is_delete_marker
    }
}

impl ObjectLock {
    /// Returns the lock that is worth trying first: the one that is known to end sooner.
    #[must_use]
    pub fn earliest(one: Option<Self>, other: Option<Self>) -> Option<Self> {
        one.into_iter().chain(other).min_by_key(|lock| lock.until)
    }
}

impl std::fmt::Display for ObjectLock {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self.until {
            Some(until) => write!(f, "S3 Object Lock until {until:.0}"),
            None => f.write_str("S3 Object Lock"),
        }
    }
}

impl S3Versions {
    pub(crate) fn new(
        store: AmazonS3,
        options: &ClientOptions,
        region: String,
        is_requester_pays: bool,
    ) -> anyhow::Result<Self> {
        let http = crate::TracedConnector.connect(options)?;
        Ok(Self { store, http, region, is_requester_pays })
    }

    /// Returns the versions whose key starts with `prefix`, and stops soon after `limit`. Returns
    /// `None` if the store lacks `ListObjectVersions` or does not permit it.
    pub(crate) async fn list(
        &self,
        prefix: &str,
        limit: usize,
    ) -> anyhow::Result<Option<Vec<Version>>> {
        let mut versions = Vec::new();
        let mut previous = Fields::new();
        loop {
            let mut query = vec![("versions", ""), ("prefix", prefix)];
            for (name, field) in
                [("key-marker", "NextKeyMarker"), ("version-id-marker", "NextVersionIdMarker")]
            {
                query.extend(previous.get(field).map(|marker| (name, marker.as_str())));
            }
            let response = self.send(Method::GET, "", &query).await?;
            let status = response.status().as_u16();
            let page = XmlDocument::read(response).await?;

            match (status, page.root.as_str(), page.field("Code")) {
                (200, "ListVersionsResult", _) => {}
                // A store that ignores the parameter `versions` lists the objects instead.
                (200, "ListBucketResult", _) | (403, _, "AccessDenied") | (405 | 501, _, _) => {
                    return Ok(None);
                }
                (_, _, "NotImplemented") => return Ok(None),
                _ => bail!("ListObjectVersions failed with status {status}: {}", page.error()),
            }
            let count = versions.len();
            versions.extend(page.versions());
            let is_truncated = page.field("IsTruncated") == "true";
            if !is_truncated || versions.len() >= limit {
                return Ok(Some(versions));
            }
            if versions.len() == count && page.fields == previous {
                bail!("ListObjectVersions repeats an empty page");
            }
            previous = page.fields;
        }
    }

    /// Deletes a version for good, unless it is locked. It never bypasses governance mode.
    pub(crate) async fn delete(&self, version: &Version) -> anyhow::Result<VersionDeletion> {
        let query = [("versionId", version.id.as_str())];
        let response = self.send(Method::DELETE, &version.key, &query).await?;
        let status = response.status();
        if status.is_success() || status.as_u16() == 404 {
            return Ok(VersionDeletion::Deleted);
        }
        let refusal = XmlDocument::read(response).await?;

        // A lock and a missing permission have the same status. The version's headers tell them apart,
        // but only to a client that may read its retention, so the message counts too.
        if status.is_client_error() && !version.is_delete_marker {
            let head = self.send(Method::HEAD, &version.key, &query).await?;
            let header = |name| head.headers().get(name).and_then(|value| value.to_str().ok());
            if header("x-amz-object-lock-legal-hold") == Some("ON") {
                return Ok(VersionDeletion::Locked(ObjectLock { until: None }));
            }
            let until = header("x-amz-object-lock-retain-until-date");
            let until = until.and_then(|date| date.parse::<Timestamp>().ok());
            let message = refusal.field("Message").to_ascii_lowercase();
            let names_a_lock = message.contains("object lock") || message.contains("worm");
            let recently_ms = unix_ms() - CLOCK_SKEW_MS_MAX;
            if names_a_lock || until.is_some_and(|until| until.as_millisecond() > recently_ms) {
                return Ok(VersionDeletion::Locked(ObjectLock { until }));
            }
        }
        match refusal.field("Code") {
            "AccessDenied" => Ok(VersionDeletion::Denied),
            _ => bail!(
                "deleting a version failed with status {}: {}",
                status.as_u16(),
                refusal.error()
            ),
        }
    }

    async fn send(
        &self,
        method: Method,
        key: &str,
        query: &[(&str, &str)],
    ) -> anyhow::Result<HttpResponse> {
        // Only a presigned URL reveals the endpoint. Its signature is replaced by one in the headers,
        // because bucket policies may forbid presigned requests.
        let mut url =
            self.store.signed_url(method.clone(), &Path::parse(key)?, Default::default()).await?;
        url.query_pairs_mut().clear().extend_pairs(query);

        let mut request = HttpRequest::new(HttpRequestBody::empty());
        *request.method_mut() = method;
        *request.uri_mut() = url.as_str().parse()?;
        let credential = self.store.credentials().get_credential().await?;
        AwsAuthorizer::new(&credential, "s3", &self.region)
            .with_request_payer(self.is_requester_pays)
            .try_authorize(&mut request, None)?;
        Ok(self.http.execute(request).await?)
    }
}

fn unix_ms() -> i64 {
    std::time::SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_millis() as i64
}

/// The parts of a `ListVersionsResult` or an `Error` that are needed.
#[derive(Default)]
struct XmlDocument {
    root: String,
    fields: Fields,
    /// The `Version` and `DeleteMarker` elements. The flag is true for the latter.
    entries: Vec<(bool, Fields)>,
}

impl XmlDocument {
    /// Reads a response. An error page that is not XML, such as a proxy's, reads as empty.
    async fn read(response: HttpResponse) -> anyhow::Result<Self> {
        let is_success = response.status().is_success();
        let body = response.into_body().bytes().await?;
        match Self::parse(&String::from_utf8_lossy(&body)) {
            Err(_) if !is_success => Ok(Self::default()),
            parsed => parsed.context("the store's response is not valid XML"),
        }
    }

    fn parse(xml: &str) -> anyhow::Result<Self> {
        let mut reader = Reader::from_str(xml);
        let mut document = Self::default();
        let mut entry = None;
        loop {
            match reader.read_event()? {
                Event::Start(element) => match element.name().0 {
                    name if document.root.is_empty() => name.clone_into(&mut document.root),
                    name @ ("Version" | "DeleteMarker") => {
                        entry = Some((name == "DeleteMarker", Fields::new()));
                    }
                    name => {
                        let text = unescape(&reader.read_text(element.name())?)?.into_owned();
                        let fields = entry.as_mut().map_or(&mut document.fields, |it| &mut it.1);
                        fields.insert(name.to_owned(), text);
                    }
                },
                Event::End(_) if entry.is_some() => document.entries.extend(entry.take()),
                Event::End(_) => return Ok(document),
                Event::Eof => bail!("it ends early"),
                _ => {}
            }
        }
    }

    fn field(&self, name: &str) -> &str {
        self.fields.get(name).map_or("", String::as_str)
    }

    fn error(&self) -> String {
        format!("{} {}", self.field("Code"), self.field("Message"))
    }

    fn versions(&self) -> impl Iterator<Item = Version> {
        self.entries.iter().filter_map(|(is_delete_marker, fields)| {
            let id = fields.get("VersionId").filter(|id| !id.is_empty());
            Some(Version {
                key: fields.get("Key")?.clone(),
                id: id.map_or(NULL_VERSION, String::as_str).to_owned(),
                is_latest: fields.get("IsLatest").is_none_or(|latest| latest == "true"),
                is_delete_marker: *is_delete_marker,
            })
        })
    }
}

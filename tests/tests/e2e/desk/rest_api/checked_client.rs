//! A REST client that checks every response against the OpenAPI document.

use std::{
    cell::{Cell, RefCell},
    collections::BTreeSet,
    net::SocketAddr,
};

use anyhow::{Context as _, ensure};
use serde_json::Value;
use tests::{condition_polling::wait_for, http_client};

use super::schema_validator::{resolve, validate};

/// The headers of successful responses that the document must mention.
const API_HEADERS: [&str; 5] =
    ["config-version", "etag", "idempotency-key-ignored", "idempotent-replayed", "link"];

/// A response that matches the OpenAPI document.
#[derive(Debug)]
pub(super) struct Reply {
    pub(super) status: u16,
    pub(super) head: String,
    pub(super) text: String,
    /// Null if the body is not JSON.
    pub(super) json: Value,
}

pub(super) struct CheckedClient {
    pub(super) desk: SocketAddr,
    pub(super) document: Value,
    /// The header lines that authenticate the requests.
    credentials: RefCell<String>,
    /// The IDs of the operations that have succeeded.
    succeeded: RefCell<BTreeSet<String>>,
    /// The number of idempotency keys so far, if requests are [retried](Self::retry_changes).
    keys: Cell<Option<u64>>,
}

impl CheckedClient {
    pub(super) fn new(desk: SocketAddr) -> anyhow::Result<Self> {
        let (_, document) = http_client::send(desk, "GET /api/v1/openapi.json", "Accept: */*", "")?;
        let document = serde_json::from_slice(&document)?;
        Ok(Self {
            desk,
            document,
            credentials: RefCell::default(),
            succeeded: RefCell::default(),
            keys: Cell::default(),
        })
    }

    /// Gives every later `POST` and `PATCH` an idempotency key, and checks its retries.
    pub(super) fn retry_changes(&self) {
        self.keys.set(Some(0));
    }

    pub(super) fn use_token(&self, token: &str) {
        self.credentials.replace(format!("Authorization: Bearer {token}"));
    }

    pub(super) fn log_in(&self, name: &str, password: &str) -> anyhow::Result<()> {
        let login = serde_json::json!({ "name": name, "password": password }).to_string();
        let (head, body) = http_client::post(self.desk, "/api/Desk/LogIn", "", &login)?;
        let cookie = head.lines().find_map(|it| it.strip_prefix("set-cookie: ")?.split(';').next());
        let cookie = cookie.context(body)?;
        self.credentials.replace(format!("Cookie: {cookie}\r\nOrigin: http://{}", self.desk));
        Ok(())
    }

    /// Sends a request such as `POST /agents/anna/not-ready {"reason": "lunch"}`. A body that starts
    /// with `---` is YAML.
    pub(super) fn send(&self, request: &str) -> anyhow::Result<Reply> {
        let is_change = request.starts_with("POST ") || request.starts_with("PATCH ");
        let Some(count) = self.keys.get().filter(|_| is_change) else {
            return self.send_once(request, "");
        };
        self.keys.set(Some(count + 1));
        let key = format!("\r\nIdempotency-Key: {count}");
        let first = self.send_once(request, &key)?;
        if !first.head.contains("idempotent-replayed: false") {
            ensure!(first.status >= 400 || request.contains("dry_run"), "{request}: {first:?}");
        } else if first.status < 429 {
            let mut retry = self.send_once(request, &key)?;
            if request.starts_with("POST /erasures") && retry.json["number"] == "" {
                retry.json["number"] = first.json["number"].clone();
            }
            let is_same = (retry.status, &retry.json) == (first.status, &first.json);
            let is_replay = retry.head.contains("idempotent-replayed: true");
            ensure!(is_same && is_replay, "{request}: {first:?} was followed by {retry:?}");

            let other = self.send_once(request, &format!("{key}\r\nIf-Match: *"))?;
            ensure!(other.json["code"] == "idempotency_key_reused", "{request}: {other:?}");
        }
        Ok(first)
    }

    /// Sends a request with further header lines, each of which follows a line break.
    fn send_once(&self, request: &str, more_headers: &str) -> anyhow::Result<Reply> {
        let mut words = request.splitn(3, ' ');
        let [method, url, body] = [(); 3].map(|()| words.next().unwrap_or_default());
        let format = if body.starts_with("---") { "yaml" } else { "json" };
        let headers = format!(
            "{}\r\nContent-Type: application/{format}{more_headers}",
            self.credentials.borrow()
        );
        let (head, bytes) =
            http_client::send(self.desk, &format!("{method} /api/v1{url}"), &headers, body)?;
        let status = head.split(' ').nth(1).unwrap_or_default().parse()?;
        let json = serde_json::from_slice(&bytes).unwrap_or_default();
        let reply =
            Reply { status, head, text: String::from_utf8_lossy(&bytes).into_owned(), json };
        self.check_exchange(method, url, body, &reply)
            .with_context(|| format!("{request}: {reply:?}"))?;
        Ok(reply)
    }

    /// Sends a request that must have this status, and returns the JSON.
    pub(super) fn expect(&self, status: u16, request: &str) -> anyhow::Result<Value> {
        let reply = self.send(request)?;
        ensure!(reply.status == status, "{request}: expected status {status}: {reply:?}");
        Ok(reply.json)
    }

    /// Sends a request that must succeed and have `expected` at a JSON pointer.
    pub(super) fn check(
        &self,
        request: &str,
        pointer: &str,
        expected: impl Into<Value>,
    ) -> anyhow::Result<Value> {
        let (json, expected) = (self.expect(200, request)?, expected.into());
        ensure!(json.pointer(pointer) == Some(&expected), "{request}: {pointer} in {json}");
        Ok(json)
    }

    /// Repeats `check` until it passes.
    pub(super) fn wait(
        &self,
        request: &str,
        pointer: &str,
        expected: impl Into<Value>,
    ) -> anyhow::Result<Value> {
        let expected = expected.into();
        let attempt = || self.check(request, pointer, expected.clone());
        wait_for(request, || attempt().ok()).or_else(|_| attempt())
    }

    /// Returns the method, the path after `/api/v1` and the definition of each operation.
    pub(super) fn operations(&self) -> Vec<(String, &str, &Value)> {
        let mut all = Vec::new();
        for (path, methods) in self.document["paths"].as_object().into_iter().flatten() {
            for (method, operation) in methods.as_object().into_iter().flatten() {
                all.push((method.to_uppercase(), path.trim_start_matches("/api/v1"), operation));
            }
        }
        all
    }

    /// Returns the IDs of the operations that have never succeeded.
    pub(super) fn untested(&self) -> Vec<&str> {
        let ids = self.operations().into_iter().filter_map(|(.., it)| it["operationId"].as_str());
        ids.filter(|id| !self.succeeded.borrow().contains(*id)).collect()
    }

    fn check_exchange(
        &self,
        method: &str,
        url: &str,
        body: &str,
        reply: &Reply,
    ) -> anyhow::Result<()> {
        let segments: Vec<&str> = url.split('?').next().unwrap_or_default().split('/').collect();
        let is_match = |template: &str| {
            let fits =
                |(pattern, segment): (&str, &&str)| pattern == *segment || pattern.starts_with('{');
            template.split('/').count() == segments.len()
                && template.split('/').zip(&segments).all(fits)
        };
        let found = self.operations().into_iter().find(|it| it.0 == method && is_match(it.1));
        let (.., operation) = found.context("the operation is not documented")?;
        let response = resolve(&self.document, &operation["responses"][reply.status.to_string()]);
        let content_type = reply
            .head
            .lines()
            .find_map(|line| line.strip_prefix("content-type: ")?.split(';').next());
        let content = content_type.and_then(|content_type| response["content"].get(content_type));
        let content = content.context("the status or the content type is not documented")?;
        if content_type == Some("application/json") {
            validate(&self.document, &content["schema"], &reply.json)?;
        }
        if reply.status < 300 {
            self.check_request(operation, body).context("the request is not documented")?;
            let documented = response["headers"].to_string().to_lowercase();
            for name in API_HEADERS.iter().filter(|it| reply.head.contains(&format!("\n{it}: "))) {
                ensure!(documented.contains(&format!("\"{name}\":")), "{name} is not documented");
            }
            self.succeeded
                .borrow_mut()
                .extend(operation["operationId"].as_str().map(str::to_owned));
        }
        Ok(())
    }

    /// Checks that the document allows a JSON body that the desk has accepted.
    fn check_request(&self, operation: &Value, body: &str) -> anyhow::Result<()> {
        let schema = &operation["requestBody"]["content"]["application/json"]["schema"];
        match serde_json::from_str(body) {
            Ok(json) if schema.is_object() => validate(&self.document, schema, &json),
            _ => Ok(()),
        }
    }
}

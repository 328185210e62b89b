//! Calls a desk server's API as the web application does.

use std::{net::SocketAddr, time::Duration};

use anyhow::{Context as _, ensure};
use reqwest::{Client, RequestBuilder, Response, header};
use serde_json::{Value, json};

/// The web application's timeout for a request.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(25);
/// A login can also wait five minutes for its turn.
const LOGIN_TIMEOUT: Duration = Duration::from_secs(325);
const SETUP_ATTEMPTS_MAX: u32 = 8;
/// Idle connections are kept as a reverse proxy keeps them.
const IDLE_CONNECTIONS_MAX: usize = 256;

/// The connections to one desk server, which all users share. Clones share them too.
#[derive(Clone)]
pub(super) struct DeskClient {
    pub(super) address: SocketAddr,
    http: Client,
}

/// How a browser proves its identity.
#[derive(Clone)]
pub(super) enum Credentials {
    None,
    Cookie(String),
    /// The token of a wallboard link.
    Bearer(String),
}

/// Returns an HTTP client that ignores the proxy settings of the environment.
pub(super) fn http_client() -> anyhow::Result<Client> {
    // This fails harmlessly if a crypto provider is already installed.
    let _ = mtls::crypto_provider().install_default();
    let builder = Client::builder().no_proxy().pool_max_idle_per_host(IDLE_CONNECTIONS_MAX);
    Ok(builder.timeout(REQUEST_TIMEOUT).build()?)
}

impl DeskClient {
    pub(super) fn new(address: SocketAddr) -> anyhow::Result<Self> {
        Ok(Self { address, http: http_client()? })
    }

    /// Calls a method such as `Desk/GetSession`, and returns its reply.
    pub(super) async fn rpc(
        &self,
        credentials: &Credentials,
        method: &str,
        request: &Value,
    ) -> anyhow::Result<Value> {
        Ok(serde_json::from_slice(&self.rpc_bytes(credentials, method, request).await?)?)
    }

    /// Like `rpc`, but leaves the reply unparsed.
    pub(super) async fn rpc_bytes(
        &self,
        credentials: &Credentials,
        method: &str,
        request: &Value,
    ) -> anyhow::Result<Vec<u8>> {
        let response = self.post(credentials, method, request).send().await?;
        Ok(successful(response).await.context(method.to_owned())?.bytes().await?.into())
    }

    pub(super) async fn try_log_in(&self, name: &str, password: &str) -> reqwest::Result<Response> {
        let request = json!({ "name": name, "password": password });
        self.post(&Credentials::None, "Desk/LogIn", &request).timeout(LOGIN_TIMEOUT).send().await
    }

    pub(super) async fn log_in(&self, name: &str, password: &str) -> anyhow::Result<Credentials> {
        let response = self.try_log_in(name, password).await?;
        let response =
            successful(response).await.with_context(|| format!("{name} cannot log in"))?;
        let cookie = response.headers().get(header::SET_COOKIE).context("no session cookie")?;
        let cookie = cookie.to_str()?.split(';').next().unwrap_or_default().to_owned();

        // The connection is reused only if the body has been read.
        response.bytes().await?;
        Ok(Credentials::Cookie(cookie))
    }

    /// Requests a file from its start as an audio element does, and returns its length.
    pub(super) async fn stream(&self, user: &Credentials, path: &str) -> anyhow::Result<usize> {
        let get = self.http.get(format!("http://{}{path}", self.address));
        let response = self.authorize(get, user).header(header::RANGE, "bytes=0-").send().await?;
        Ok(successful(response).await.context(path.to_owned())?.bytes().await?.len())
    }

    fn post(&self, credentials: &Credentials, method: &str, request: &Value) -> RequestBuilder {
        let post = self.http.post(format!("http://{}/api/{method}", self.address));
        self.authorize(post, credentials).json(request)
    }

    fn authorize(&self, request: RequestBuilder, credentials: &Credentials) -> RequestBuilder {
        let request = request.header(header::ORIGIN, format!("http://{}", self.address));
        match credentials {
            Credentials::None => request,
            Credentials::Cookie(cookie) => request.header(header::COOKIE, cookie),
            Credentials::Bearer(token) => request.bearer_auth(token),
        }
    }
}

/// Repeats a step of a benchmark's set-up, so that one timeout of a busy cluster does not end the run.
pub(super) async fn with_retries<T>(
    step: impl AsyncFn() -> anyhow::Result<T>,
) -> anyhow::Result<T> {
    for _ in 1..SETUP_ATTEMPTS_MAX {
        match step().await {
            Ok(done) => return Ok(done),
            Err(_) => tokio::time::sleep(Duration::from_secs(1)).await,
        }
    }
    step().await
}

async fn successful(response: Response) -> anyhow::Result<Response> {
    let status = response.status();
    ensure!(status.is_success(), "{status}: {}", response.text().await.unwrap_or_default());
    Ok(response)
}

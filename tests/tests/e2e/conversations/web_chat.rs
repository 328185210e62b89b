//! Tests web chat under a flood and under load. `desk::desk_web_app::chat_widget` tests the widget and
//! its requests.

mod flood;
mod flows;
mod load;
mod presence;

use std::{
    net::{Ipv4Addr, SocketAddr},
    sync::{Arc, Mutex, PoisonError},
};

use anyhow::{Context as _, ensure};
use nix::sys::resource::{Resource, getrlimit, setrlimit};
use serde_json::{Value, json};
use tests::{fixtures::conversation_fixture::PASSWORD, http_client};
use tokio::{
    io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader},
    net::TcpStream,
};

/// With this flag, the desk takes each client's address from `X-Forwarded-For`.
const BEHIND_PROXY: &str = "--origin=http://desk.example";

const INBOX: &str = "
--- { kind: Queue, name: web-support, channel: chat, ring_seconds: 120 }
--- { kind: Inbox, name: website, type: chat, origins: ['https://shop.example'], route: { queue: web-support } }
";

type Connection = BufReader<TcpStream>;

/// Sends requests as a reverse proxy does, on connections that its clients share.
#[derive(Clone)]
struct Proxy {
    desk: SocketAddr,
    idle: Arc<Mutex<Vec<Connection>>>,
}

/// A visitor or an agent.
#[derive(Clone)]
struct Client {
    proxy: Proxy,
    /// An address from the range for benchmarks. It appears only in a header.
    address: Ipv4Addr,
    token: String,
}

impl Proxy {
    fn new(desk: SocketAddr) -> anyhow::Result<Self> {
        let (_, files_max) = getrlimit(Resource::RLIMIT_NOFILE)?;
        setrlimit(Resource::RLIMIT_NOFILE, files_max, files_max)?;
        Ok(Self { desk, idle: Arc::default() })
    }

    fn client(&self, number: u16) -> Client {
        let [high, low] = number.to_be_bytes();
        let address = Ipv4Addr::new(198, 18, high, low);
        Client { proxy: self.clone(), address, token: String::new() }
    }

    /// Logs an agent in to the desk, from the address of the visitor with number 0.
    fn log_in(&self, name: &str) -> anyhow::Result<Client> {
        let login = json!({ "name": name, "password": PASSWORD }).to_string();
        let headers = "Origin: http://desk.example\r\nContent-Type: application/json";
        let (head, _) = http_client::send(self.desk, "POST /api/Desk/LogIn", headers, &login)?;
        let cookie = head.lines().find_map(|it| it.strip_prefix("set-cookie: ")?.split(';').next());
        let (_, token) = cookie.and_then(|it| it.split_once('=')).context(head.clone())?;
        Ok(Client { token: token.to_owned(), ..self.client(0) })
    }

    /// Returns the status and the JSON of the response.
    async fn send(&self, request: &str) -> anyhow::Result<(u16, Value)> {
        loop {
            let idle = self.idle.lock().unwrap_or_else(PoisonError::into_inner).pop();
            let is_reused = idle.is_some();
            let mut connection = match idle {
                Some(connection) => connection,
                None => BufReader::new(TcpStream::connect(self.desk).await?),
            };
            match exchange(&mut connection, request).await {
                Ok(response) => {
                    self.idle.lock().unwrap_or_else(PoisonError::into_inner).push(connection);
                    return Ok(response);
                }
                // The desk has closed an idle connection.
                Err(_) if is_reused => {}
                Err(error) => return Err(error),
            }
        }
    }
}

async fn exchange(connection: &mut Connection, request: &str) -> anyhow::Result<(u16, Value)> {
    connection.write_all(request.as_bytes()).await?;
    let mut head = String::new();
    while !head.ends_with("\r\n\r\n") {
        ensure!(connection.read_line(&mut head).await? > 0, "the connection was closed");
    }
    let length = head.lines().find_map(|line| line.strip_prefix("content-length: "));
    let mut body = vec![0; length.context("the response has no length")?.parse()?];
    connection.read_exact(&mut body).await?;
    Ok((head.split(' ').nth(1).unwrap_or_default().parse()?, serde_json::from_slice(&body)?))
}

impl Client {
    async fn post(&self, path: &str, body: &Value) -> anyhow::Result<(u16, Value)> {
        let (Self { proxy, address, token }, body) = (self, body.to_string());
        let request = format!(
            "POST {path} HTTP/1.1\r\nHost: desk.example\r\nX-Forwarded-For: {address}\r\n\
             Authorization: Bearer {token}\r\nContent-Type: application/json\r\n\
             Content-Length: {}\r\n\r\n{body}",
            body.len()
        );
        proxy.send(&request).await
    }

    /// Sends a visitor's request, and fails unless the status is 200.
    async fn chat(&self, operation: &str, body: &Value) -> anyhow::Result<Value> {
        self.expect_success(&format!("/chat/main/website/{operation}"), body).await
    }

    /// Calls an RPC of the `Conversations` service as an agent, and fails unless the status is 200.
    async fn rpc(&self, method: &str, body: &Value) -> anyhow::Result<Value> {
        self.expect_success(&format!("/api/Conversations/{method}"), body).await
    }

    async fn expect_success(&self, path: &str, body: &Value) -> anyhow::Result<Value> {
        let (status, json) = self.post(path, body).await?;
        ensure!(status == 200, "{path}: {status} {json}");
        Ok(json)
    }

    /// Opens a visitor's session, sends the first message, and returns the conversation's ID.
    async fn start_chat(&mut self) -> anyhow::Result<u64> {
        self.start_chat_in("").await
    }

    async fn start_chat_in(&mut self, language: &str) -> anyhow::Result<u64> {
        self.token = text(&self.chat("session", &json!({})).await?["token"]);
        let message = json!({ "id": "first", "text": "Hello", "language": language });
        let receipt = self.chat("conversations", &message).await?;
        self.token = text(&receipt["token"]);
        Ok(text(&receipt["conversation"]).parse()?)
    }

    /// Waits for what a visitor has not seen yet, and advances the cursor.
    async fn next_update(&self, cursor: &mut Value) -> anyhow::Result<Value> {
        let update = self.chat("updates", cursor).await?;
        *cursor = json!({ "after": update["after"], "revision": update["revision"] });
        Ok(update)
    }
}

/// Returns a string or a number as text. The JSON has an ID as a string only if it is large.
fn text(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

fn items(list: &Value) -> &[Value] {
    list.as_array().map(Vec::as_slice).unwrap_or_default()
}

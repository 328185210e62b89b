//! Tests the desk server against fake nodes: sessions, rejected requests, and live updates during
//! node failover.

mod live_tabs;
mod login_queue;
mod recording_audio;
mod rest_api;

use std::{net::SocketAddr, pin::Pin, time::Duration};

use desk::DeskConfig;
use futures::{Stream, StreamExt as _, stream};
use mtls::ClusterTls;
use proto::v1::{
    BeginLogInReply, BeginLogInRequest, CallCard, DeskAgent, DeskUpdate, Disposition,
    EndLogInRequest, EndSessionRequest, GetCallCardRequest, GetDispositionRequest,
    GetSessionRequest, ListLogInsRequest, ListWallboardsRequest, LogInList, LogInRequest,
    PhoneLogin, ProviderInfo, ResetSsoReply, ResetSsoRequest, Session, SessionsEnded,
    SetNoticeReply, SetNoticeRequest, SetWallboardRequest, WallboardList, WatchDeskRequest,
    desk_server::{Desk, DeskServer},
};
use serde_json::{Value, json};
use telemetry::LogFormat;
use test_loopback::unused_address;
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
    runtime::{Builder, Runtime},
    sync::oneshot,
    time::{interval, timeout},
};
use tokio_stream::wrappers::IntervalStream;
use tokio_tungstenite::{
    WebSocketStream, client_async,
    tungstenite::{Message, client::IntoClientRequest as _},
};
use tonic::{Request, Response, Status, transport::Server};

const TIMEOUT: Duration = Duration::from_secs(20);
const TOKEN: &str = "a-token";

/// A fake cluster node. Its live updates contain one agent named after the node, so that tests can
/// tell which node sent them.
struct FakeNode(&'static str);

impl FakeNode {
    fn session() -> Session {
        Session {
            token: TOKEN.into(),
            name: "anna".into(),
            role: "agent".into(),
            phone: Some(PhoneLogin::default()),
            ..Session::default()
        }
    }
}

fn check_session<T>(request: &Request<T>) -> Result<(), Status> {
    let received =
        request.metadata().get("cordboard-session").and_then(|token| token.to_str().ok());
    if received == Some(TOKEN) { Ok(()) } else { Err(Status::unauthenticated("no such session")) }
}

#[tonic::async_trait]
impl Desk for FakeNode {
    type WatchDeskStream = Pin<Box<dyn Stream<Item = Result<DeskUpdate, Status>> + Send>>;

    async fn log_in(&self, request: Request<LogInRequest>) -> Result<Response<Session>, Status> {
        match request.get_ref().password.as_str() {
            "secret" => Ok(Response::new(Self::session())),
            "which node" => Ok(Response::new(Session { title: self.0.into(), ..Self::session() })),
            "slow" => {
                login_queue::SLOW_LOGINS_STARTED.add_permits(1);
                std::future::pending().await
            }
            "throttled" => Err(Status::resource_exhausted("too many failed logins")),
            _ => Err(Status::unauthenticated("the name or the password is wrong")),
        }
    }

    async fn list_log_ins(
        &self,
        _: Request<ListLogInsRequest>,
    ) -> Result<Response<LogInList>, Status> {
        let providers = vec![ProviderInfo { title: "Acme".into() }];
        Ok(Response::new(LogInList { providers, ..LogInList::default() }))
    }

    async fn create_embed_session(
        &self,
        _: Request<proto::v1::CreateEmbedSessionRequest>,
    ) -> Result<Response<Session>, Status> {
        Err(Status::unimplemented("the fake node lists no origins"))
    }

    async fn begin_log_in(
        &self,
        request: Request<BeginLogInRequest>,
    ) -> Result<Response<BeginLogInReply>, Status> {
        let url = format!("https://login.example/?back={}", request.get_ref().back);
        Ok(Response::new(BeginLogInReply { url, state: "a-state".into() }))
    }

    async fn end_log_in(&self, _: Request<EndLogInRequest>) -> Result<Response<Session>, Status> {
        Ok(Response::new(Self::session()))
    }

    async fn get_session(
        &self,
        request: Request<GetSessionRequest>,
    ) -> Result<Response<Session>, Status> {
        check_session(&request)?;
        Ok(Response::new(Session { token: String::new(), ..Self::session() }))
    }

    async fn end_session(
        &self,
        request: Request<EndSessionRequest>,
    ) -> Result<Response<SessionsEnded>, Status> {
        check_session(&request)?;
        Ok(Response::new(SessionsEnded {}))
    }

    async fn get_call_card(
        &self,
        _: Request<GetCallCardRequest>,
    ) -> Result<Response<CallCard>, Status> {
        Err(Status::unimplemented("nobody calls"))
    }

    async fn get_display_names(
        &self,
        _: Request<proto::v1::GetDisplayNamesRequest>,
    ) -> Result<Response<proto::v1::DisplayNameList>, Status> {
        Err(Status::unimplemented("the fake node has no documents"))
    }

    async fn get_disposition(
        &self,
        _: Request<GetDispositionRequest>,
    ) -> Result<Response<Disposition>, Status> {
        Err(Status::unimplemented("nobody calls"))
    }

    async fn change_password(
        &self,
        _: Request<proto::v1::ChangePasswordRequest>,
    ) -> Result<Response<Session>, Status> {
        Err(Status::unimplemented("the fake node has no login passwords"))
    }

    async fn set_password(
        &self,
        _: Request<proto::v1::SetPasswordRequest>,
    ) -> Result<Response<proto::v1::SetPasswordReply>, Status> {
        Err(Status::unimplemented("the fake node has no login passwords"))
    }

    async fn get_password_status(
        &self,
        _: Request<proto::v1::GetPasswordStatusRequest>,
    ) -> Result<Response<proto::v1::PasswordStatus>, Status> {
        Err(Status::unimplemented("the fake node has no login passwords"))
    }

    async fn await_password(
        &self,
        _: Request<proto::v1::AwaitPasswordRequest>,
    ) -> Result<Response<proto::v1::AwaitPasswordReply>, Status> {
        Err(Status::unimplemented("the fake node has no login passwords"))
    }

    async fn list_recent_calls(
        &self,
        _: Request<proto::v1::ListRecentCallsRequest>,
    ) -> Result<Response<proto::v1::RecentCallList>, Status> {
        Err(Status::unimplemented("nobody calls"))
    }

    async fn reset_sso(
        &self,
        _: Request<ResetSsoRequest>,
    ) -> Result<Response<ResetSsoReply>, Status> {
        Err(Status::unimplemented("nobody leads"))
    }

    async fn set_notice(
        &self,
        _: Request<SetNoticeRequest>,
    ) -> Result<Response<SetNoticeReply>, Status> {
        Err(Status::unimplemented("nobody leads"))
    }

    async fn list_screens(
        &self,
        _: Request<ListWallboardsRequest>,
    ) -> Result<Response<WallboardList>, Status> {
        Err(Status::unimplemented("nobody leads"))
    }

    async fn set_screen(
        &self,
        _: Request<SetWallboardRequest>,
    ) -> Result<Response<WallboardList>, Status> {
        Err(Status::unimplemented("nobody leads"))
    }

    async fn watch_desk(
        &self,
        request: Request<WatchDeskRequest>,
    ) -> Result<Response<Self::WatchDeskStream>, Status> {
        check_session(&request)?;
        let agents = vec![DeskAgent { name: self.0.into(), ..DeskAgent::default() }];
        let first = stream::iter([Ok(DeskUpdate {
            whole: true,
            at_ms: 1 << 60,
            agents,
            ..DeskUpdate::default()
        })]);
        let others = IntervalStream::new(interval(Duration::from_secs(1)))
            .map(|_| Ok(DeskUpdate::default()));
        Ok(Response::new(Box::pin(first.chain(others))))
    }
}

/// A fake node on its own runtime, so that dropping it closes its connections.
struct RunningFakeNode(Option<Runtime>);

impl Drop for RunningFakeNode {
    fn drop(&mut self) {
        self.0.take().into_iter().for_each(Runtime::shutdown_background);
    }
}

fn start_node(name: &'static str, at: SocketAddr) -> RunningFakeNode {
    let runtime = Builder::new_multi_thread()
        .worker_threads(1)
        .enable_all()
        .build()
        .expect("the tokio runtime starts");
    let server = Server::builder().add_service(DeskServer::new(FakeNode(name)));
    runtime
        .spawn(async move { server.serve(at).await.expect("the fake node serves without errors") });
    RunningFakeNode(Some(runtime))
}

async fn connect(at: SocketAddr) -> TcpStream {
    let tries = async {
        loop {
            match TcpStream::connect(at).await {
                Ok(stream) => return stream,
                Err(_) => tokio::time::sleep(Duration::from_millis(10)).await,
            }
        }
    };
    timeout(TIMEOUT, tries).await.expect("the server accepts a connection in time")
}

/// Returns the configuration of a desk web server that uses these nodes.
fn config(nodes: &[SocketAddr]) -> DeskConfig {
    DeskConfig {
        id: "d1".into(),
        nodes: nodes.iter().map(ToString::to_string).collect(),
        web: unused_address(),
        origin: None,
        tls_certificate: None,
        tls_key: None,
        phones: Vec::new(),
        turn_urls: Vec::new(),
        turn_secret_file: None,
        chat_visitors_per_address: 25,
        visitor: None,
        http: None,
        drain_ms: 0,
        otlp: None,
        log_format: LogFormat::default(),
        threads: 1,
        trust: ClusterTls::off(),
    }
}

/// Starts a desk web server and returns its address.
async fn start_desk(nodes: &[SocketAddr]) -> SocketAddr {
    start_desk_with(config(nodes)).await
}

async fn start_desk_with(config: DeskConfig) -> SocketAddr {
    let web = config.web;
    tokio::spawn(async move {
        desk::run(config, |_, _| axum::http::Response::default(), std::future::pending())
            .await
            .expect("the web server runs without errors")
    });
    drop(connect(web).await);
    web
}

/// Sends an API request and returns the response's headers and body.
async fn post(desk: SocketAddr, method: &str, body: &Value, headers: &str) -> (String, Value) {
    let mut stream = connect(desk).await;
    let body = body.to_string();
    let head = format!(
        "POST /api/{method} HTTP/1.1\r\nhost: {desk}\r\nconnection: close\r\ncontent-length: {}",
        body.len()
    );
    stream
        .write_all(format!("{head}\r\n{headers}\r\n\r\n{body}").as_bytes())
        .await
        .expect("the send succeeds");
    let mut response = String::new();
    stream.read_to_string(&mut response).await.expect("the text is valid UTF-8");
    let (head, body) =
        response.split_once("\r\n\r\n").expect("the HTTP response has headers and a body");
    (head.to_lowercase(), serde_json::from_str(body).expect("the text is valid JSON"))
}

/// Sends a GET request and returns the raw response.
async fn get(at: SocketAddr, path: &str) -> String {
    let mut stream = connect(at).await;
    let head = format!("GET {path} HTTP/1.1\r\nhost: {at}\r\nconnection: close\r\n\r\n");
    stream.write_all(head.as_bytes()).await.expect("the send succeeds");
    let mut response = String::new();
    stream.read_to_string(&mut response).await.expect("the text is valid UTF-8");
    response
}

/// Returns the HTTP headers that the web application's own pages send with each API request.
fn same_origin_headers(desk: SocketAddr, cookie: &str) -> String {
    format!("origin: http://{desk}\r\ncontent-type: application/json\r\ncookie: {cookie}")
}

async fn watch(desk: SocketAddr, cookie: &str) -> WebSocketStream<TcpStream> {
    watch_path(desk, "/live", cookie).await
}

async fn watch_path(desk: SocketAddr, path: &str, cookie: &str) -> WebSocketStream<TcpStream> {
    let mut request =
        format!("ws://{desk}{path}").into_client_request().expect("the WebSocket URL is valid");
    request.headers_mut().insert(
        "origin",
        format!("http://{desk}").parse().expect("the origin is a valid header value"),
    );
    request
        .headers_mut()
        .insert("cookie", cookie.parse().expect("the cookie is a valid header value"));
    client_async(request, connect(desk).await).await.expect("the WebSocket handshake succeeds").0
}

/// Waits for the next WebSocket update that contains the complete state, including the agents.
async fn next_full_update(page: &mut WebSocketStream<TcpStream>) -> Value {
    let next = async {
        loop {
            if let Message::Text(text) = page
                .next()
                .await
                .expect("the WebSocket stays open")
                .expect("the WebSocket message is valid")
            {
                let update: Value = serde_json::from_str(&text).expect("the text is valid JSON");
                if update["whole"] == true {
                    return update;
                }
            }
        }
    };
    timeout(TIMEOUT, next).await.expect("an update arrives before the timeout")
}

#[tokio::test]
async fn session_token_appears_only_in_the_cookie() {
    let at = unused_address();
    let _node = start_node("n1", at);
    let desk = start_desk(&[at]).await;
    let (head, refused) = post(
        desk,
        "Desk/LogIn",
        &json!({ "name": "anna", "password": "x" }),
        &same_origin_headers(desk, ""),
    )
    .await;
    assert!(head.contains(" 401 ") && refused["code"] == "Unauthenticated", "{head} {refused}");
    let (head, session) = post(
        desk,
        "Desk/LogIn",
        &json!({ "name": "anna", "password": "secret" }),
        &same_origin_headers(desk, ""),
    )
    .await;
    assert!(
        head.contains("set-cookie: cordboard=a-token; path=/;")
            && head.contains("httponly; samesite=strict"),
        "{head}"
    );
    assert_eq!((&session["name"], &session["token"]), (&json!("anna"), &json!("")));
    let cookie = format!("cordboard={TOKEN}");
    let (head, _) =
        post(desk, "Desk/GetSession", &json!({}), &same_origin_headers(desk, &cookie)).await;
    assert!(
        head.contains(" 200 ") && !head.contains("set-cookie"),
        "the existing session cookie is not replaced: {head}"
    );
    let (head, _) =
        post(desk, "Desk/EndSession", &json!({}), &same_origin_headers(desk, &cookie)).await;
    assert!(head.contains("set-cookie: cordboard=; path=/; max-age=0"), "{head}");
}

#[tokio::test]
async fn only_a_valid_session_gets_turn_credentials() {
    let at = unused_address();
    let _node = start_node("n1", at);
    let secret = tempfile::NamedTempFile::new().expect("a temporary file is created");
    std::fs::write(&secret, "shared-turn-secret").expect("the write succeeds");
    let desk = start_desk_with(DeskConfig {
        turn_urls: vec!["turns:turn.example:443".into()],
        turn_secret_file: Some(secret.path().into()),
        ..config(&[at])
    })
    .await;
    drop(connect(at).await);
    let get_session = async |token: &str| {
        let headers = same_origin_headers(desk, &format!("cordboard={token}"));
        post(desk, "Desk/GetSession", &json!({}), &headers).await.1
    };
    let session = get_session(TOKEN).await;
    let server = &session["phone"]["ice_servers"][0];
    assert_eq!(server["urls"], json!(["turns:turn.example:443"]));
    assert!(server["username"].as_str().is_some_and(|name| name.ends_with(":anna")), "{server}");
    let refused = get_session("stolen").await;
    assert_eq!((&refused["code"], &refused["phone"]), (&json!("Unauthenticated"), &Value::Null));
    for public in [session.to_string(), get(desk, "/").await, get(desk, "/settings").await] {
        assert!(!public.contains("shared-turn-secret"), "{public}");
    }
}

#[tokio::test]
async fn sso_login_completes_only_in_the_originating_browser() {
    let at = unused_address();
    let _node = start_node("n1", at);
    let desk = start_desk(&[at]).await;
    let (_, list) = post(desk, "Desk/ListLogIns", &json!({}), &same_origin_headers(desk, "")).await;
    assert_eq!(list["providers"][0]["title"], "Acme");
    let elsewhere = json!({ "back": "https://evil.example" });
    let (head, begun) =
        post(desk, "Desk/BeginLogIn", &elsewhere, &same_origin_headers(desk, "")).await;
    assert_eq!(
        begun,
        json!({ "url": format!("https://login.example/?back=http://{desk}/log-in"), "state": "" })
    );
    let cookie = "set-cookie: cordboard-log-in=a-state; path=/api/desk/endlogin; max-age=600; httponly; samesite=strict";
    assert!(head.contains(cookie), "{head}");

    let back = json!({ "state": "a-state", "code": "a-code" });
    for cookie in ["", "cordboard-log-in=another", "cordboard=a-state"] {
        let (head, refused) =
            post(desk, "Desk/EndLogIn", &back, &same_origin_headers(desk, cookie)).await;
        assert!(
            head.contains(" 409 ") && refused["code"] == "FailedPrecondition",
            "{cookie}: {head} {refused}"
        );
    }
    let (head, session) =
        post(desk, "Desk/EndLogIn", &back, &same_origin_headers(desk, "cordboard-log-in=a-state"))
            .await;
    assert_eq!((&session["name"], &session["token"]), (&json!("anna"), &json!("")));
    assert!(
        head.contains("set-cookie: cordboard=a-token;")
            && head.contains("cordboard-log-in=; path="),
        "{head}"
    );
}

#[tokio::test]
async fn cross_origin_and_internal_requests_are_rejected() {
    let at = unused_address();
    let _node = start_node("n1", at);
    let desk = start_desk(&[at]).await;
    let cookie = format!("cordboard={TOKEN}");
    let send =
        async |method: &str, headers: String| post(desk, method, &json!({}), &headers).await.0;
    assert!(send("Desk/GetSession", same_origin_headers(desk, "")).await.contains(" 401 "));
    assert!(
        send("Desk/GetSession", same_origin_headers(unused_address(), &cookie))
            .await
            .contains(" 403 "),
        "a cross-origin request is forbidden"
    );
    let form = same_origin_headers(desk, &cookie).replace("application/json", "text/plain");
    assert!(send("Desk/GetSession", form).await.contains(" 400 "));
    for internal_method in [
        "Peer/Exchange",
        "Shard/Submit",
        "Sounds/Store",
        "Cluster/GetCluster",
        "Desk/WatchDesk/x",
        "Nothing",
    ] {
        assert!(
            send(internal_method, same_origin_headers(desk, &cookie)).await.contains(" 404 "),
            "{internal_method}"
        );
    }
}

#[tokio::test]
async fn oversized_or_unauthorized_upload_is_rejected_unread() {
    let desk = start_desk(&[unused_address()]).await;
    let file = |from, cookie| {
        same_origin_headers(from, cookie).replace("application/json", "application/octet-stream")
    };
    let cookie = format!("cordboard={TOKEN}");
    let cases = [
        (file(desk, &cookie), " 400 ", "is larger than 200 MB"),
        (file(desk, ""), " 401 ", "log in first"),
        (file(unused_address(), &cookie), " 403 ", "the Origin header"),
        (
            file(desk, &cookie).replace("application/octet-stream", "multipart/form-data"),
            " 400 ",
            "requires a POST",
        ),
    ];
    for (headers, code, expected) in cases {
        let (mut stream, bytes) = (connect(desk).await, proto::SOUND_FILE_BYTES_MAX + 1);
        let head =
            format!("POST /api/Sounds/Keep HTTP/1.1\r\nhost: {desk}\r\ncontent-length: {bytes}");
        stream
            .write_all(format!("{head}\r\n{headers}\r\n\r\n").as_bytes())
            .await
            .expect("the send succeeds");
        let mut response = String::new();
        timeout(TIMEOUT, stream.read_to_string(&mut response))
            .await
            .expect("the server responds without waiting for the body")
            .expect("the text is valid UTF-8");
        assert!(response.contains(code) && response.contains(expected), "{response}");
    }
}

#[tokio::test]
async fn draining_desk_reports_not_ready_but_keeps_serving() {
    let (at, health) = (unused_address(), unused_address());
    let _node = start_node("n1", at);
    let config = DeskConfig { http: Some(health), drain_ms: u64::from(u32::MAX), ..config(&[at]) };
    let web = config.web;
    let (end, stop) = oneshot::channel::<()>();
    tokio::spawn(async move {
        desk::run(config, |_, _| axum::http::Response::default(), async { drop(stop.await) })
            .await
            .expect("the web server runs without errors")
    });
    drop(connect(web).await);
    end.send(()).expect("the web server is waiting for the stop signal");
    let becomes_unready = async {
        while !get(health, "/ready").await.contains("shutting down") {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    timeout(TIMEOUT, becomes_unready).await.expect("/ready reports the shutdown in time");
    let (head, _) = post(
        web,
        "Desk/LogIn",
        &json!({ "name": "anna", "password": "secret" }),
        &same_origin_headers(web, ""),
    )
    .await;
    assert!(head.contains(" 200 "), "{head}");
}

#[tokio::test]
async fn live_updates_fail_over_and_resend_the_full_state() {
    let (first, second) = (unused_address(), unused_address());
    let one = start_node("n1", first);
    let desk = start_desk(&[first, second]).await;
    let mut page = watch(desk, &format!("cordboard={TOKEN}")).await;
    let update = next_full_update(&mut page).await;
    assert_eq!(
        (&update["agents"][0]["name"], &update["at_ms"]),
        (&json!("n1"), &json!("1152921504606846976"))
    );
    let _two = start_node("n2", second);
    drop(connect(second).await);
    drop(one);
    assert_eq!(next_full_update(&mut page).await["agents"][0]["name"], "n2");
    let mut unauthenticated = watch(desk, "cordboard=stolen").await;
    let closed = timeout(TIMEOUT, unauthenticated.next())
        .await
        .expect("the server responds in time")
        .expect("the server sends a frame before disconnecting")
        .expect("the WebSocket message is valid");
    assert!(matches!(closed, Message::Close(Some(frame)) if u16::from(frame.code) == 4401));
}

#[tokio::test]
async fn browser_is_told_to_keep_using_https() {
    let behind_proxy =
        DeskConfig { origin: Some("https://desk.example".into()), ..config(&[unused_address()]) };
    let has_hsts =
        async |desk| get(desk, "/").await.contains("strict-transport-security: max-age=31536000");
    assert!(has_hsts(start_desk_with(behind_proxy).await).await);
    assert!(!has_hsts(start_desk(&[unused_address()]).await).await);
}

#[tokio::test]
async fn desk_serves_https_with_hsts() -> Result<(), Box<dyn std::error::Error>> {
    use std::{fs, sync::Arc};
    use tokio_rustls::{
        TlsConnector,
        rustls::{ClientConfig, RootCertStore},
    };
    let made = rcgen::generate_simple_self_signed(vec!["localhost".to_owned()])?;
    let folder = tempfile::tempdir()?;
    let [pem, key] = ["pem", "key"].map(|name| folder.path().join(name));
    fs::write(&pem, made.cert.pem())?;
    fs::write(&key, made.signing_key.serialize_pem())?;
    let plain = config(&[unused_address()]);
    let desk =
        start_desk_with(DeskConfig { tls_certificate: Some(pem), tls_key: Some(key), ..plain })
            .await;

    let mut roots = RootCertStore::empty();
    roots.add(made.cert.der().clone())?;
    let client = ClientConfig::builder_with_provider(Arc::new(mtls::crypto_provider()))
        .with_safe_default_protocol_versions()?
        .with_root_certificates(roots)
        .with_no_client_auth();
    let mut tls = TlsConnector::from(Arc::new(client))
        .connect("localhost".try_into()?, connect(desk).await)
        .await?;
    tls.write_all(b"GET / HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n").await?;
    let mut response = Vec::new();
    let _ = tls.read_to_end(&mut response).await;
    assert!(
        String::from_utf8_lossy(&response).contains("strict-transport-security: max-age=31536000")
    );
    Ok(())
}

//! Tests sessions from a real outbox to an HTTP provider on loopback. The end-to-end tests cover SMPP.

use std::time::Duration;

use axum::{
    Router,
    http::{HeaderMap, StatusCode},
    routing::post,
};
use history_db::testing::TestDatabase;
use proto::v1::{
    HttpContext, ListSmsRequest, SmppSettings, SmsEnqueue, SmsHttpField, SmsHttpSettings,
    SmsMessage, SmsOperation, SmsPoll, SmsProvider, SmsProviderConfig,
    sms_operation::Kind as Operation,
};
use tokio::time::{sleep, timeout};

use super::*;
use crate::test_servers::{direct_transport, listen, serve};

struct Fixture {
    runner: SmsRunner,
    database: Database,
    provider: SmsProvider,
    deny: Vec<String>,
}

impl Fixture {
    fn new(database: &TestDatabase, provider: SmsProvider, deny: Vec<String>) -> Self {
        let provider = SmsProvider {
            name: "carrier".into(),
            sender: "Acme".into(),
            segments_per_second_max: 100,
            concurrency_max: 1,
            timeout_seconds: 30,
            ..provider
        };
        let runner = SmsRunner::new(&direct_transport(), None);
        Self { runner, database: database.open(), provider, deny }
    }

    async fn run(&self, operation: Operation) -> Option<Kind> {
        let secrets = [("key".to_owned(), "secret".to_owned())].into();
        let task = SmsTask {
            operation: Some(SmsOperation { kind: Some(operation), ..SmsOperation::default() }),
            context: Some(HttpContext { secrets, deny: self.deny.clone(), ..Default::default() }),
            country: None,
        };
        Box::pin(self.runner.run(&self.database, None, task)).await.expect("the task runs").kind
    }

    async fn send(&self, id: u64, text: &str) {
        let (number, provider) = ("+4915112340001".to_owned(), "carrier".to_owned());
        let message = SmsMessage {
            id,
            number,
            provider,
            text: text.into(),
            segments: 1,
            ..Default::default()
        };
        let request = SmsEnqueue { message: Some(message), ..SmsEnqueue::default() };
        self.run(Operation::Enqueue(request)).await;
    }

    /// Polls until `is_done` accepts the provider's error and the messages' states, newest first.
    async fn poll_until(&self, is_done: impl Fn(&str, &[&str]) -> bool) {
        let document = Some(self.provider.clone());
        let providers = vec![SmsProviderConfig { document, revision: 1, error: String::new() }];
        let poll = SmsPoll { providers, templates: Vec::new() };
        let wait = async {
            loop {
                let status = self.run(Operation::Poll(poll.clone())).await;
                let list = self.run(Operation::List(ListSmsRequest::default())).await;
                let (Some(Kind::Status(status)), Some(Kind::Messages(list))) = (status, list)
                else {
                    panic!("a result has the wrong kind");
                };
                let states: Vec<_> = list.messages.iter().map(|it| it.state.as_str()).collect();
                if is_done(status.providers.first().map_or("", |it| &it.error), &states) {
                    return;
                }
                sleep(Duration::from_millis(50)).await;
            }
        };
        timeout(Duration::from_secs(60), wait).await.expect("the condition is met in time");
    }
}

#[tokio::test]
async fn http_request_is_repeated_only_after_a_rate_limit() {
    let requests = Arc::new(Mutex::new(Vec::<String>::new()));
    let seen = Arc::clone(&requests);
    let handler = move |headers: HeaderMap, body: String| async move {
        assert_eq!(headers["authorization"], "Basic bWU6c2VjcmV0");
        let mut seen = seen.lock().expect("no handler has panicked");
        let status = match body.as_str() {
            "Body=busy" if !seen.contains(&body) => StatusCode::TOO_MANY_REQUESTS,
            "Body=bad" => StatusCode::BAD_REQUEST,
            "Body=crash" => StatusCode::BAD_GATEWAY,
            "Body=moved" => StatusCode::SEE_OTHER,
            _ => StatusCode::CREATED,
        };
        seen.push(body);
        (status, [("retry-after", "0")], r#"{"sid": "SM1"}"#)
    };
    let server = serve(Router::new().route("/4915112340001", post(handler))).await;
    let field = SmsHttpField { name: "Body".into(), value: "{text}".into(), secret: String::new() };
    let http = SmsHttpSettings {
        url: format!("http://{server}/{{to_digits}}"),
        form: vec![field],
        user: "me".into(),
        secret: "key".into(),
        id_path: "sid".into(),
        ..SmsHttpSettings::default()
    };
    let database = TestDatabase::sqlite();
    let provider = SmsProvider { http: Some(http), ..SmsProvider::default() };
    let fixture = Fixture::new(&database, provider, Vec::new());
    for (id, text) in (1..).zip(["a&b=ü", "busy", "bad", "crash", "moved"]) {
        fixture.send(id, text).await;
    }
    fixture
        .poll_until(|_, states| states == ["unknown", "unknown", "failed", "sent", "sent"])
        .await;
    fixture.runner.stop().await;
    let mut bodies = requests.lock().expect("no handler has panicked").clone();
    bodies.sort();
    let expected = ["a%26b%3D%C3%BC", "bad", "busy", "busy", "crash", "moved"];
    assert_eq!(bodies, expected.map(|text| format!("Body={text}")));
}

#[tokio::test]
async fn denied_address_gets_no_connection_and_its_messages_stay_queued() {
    let (listener, address) = listen().await;
    let smpp = SmppSettings {
        host: address.ip().to_string(),
        port: address.port().into(),
        secret: "key".into(),
        ..SmppSettings::default()
    };
    let http = SmsHttpSettings { url: format!("http://{address}/"), ..SmsHttpSettings::default() };
    for (smpp, http) in [(Some(smpp), None), (None, Some(http))] {
        let (database, deny) = (TestDatabase::sqlite(), vec![address.ip().to_string()]);
        let provider = SmsProvider { smpp, http, ..SmsProvider::default() };
        let fixture = Fixture::new(&database, provider, deny);
        fixture.send(1, "Hi").await;
        fixture.poll_until(|error, states| error.contains("egress") && states == ["queued"]).await;
        fixture.runner.stop().await;
    }
    assert!(timeout(Duration::ZERO, listener.accept()).await.is_err());
}

//! Tests that every time in a request has the same syntax, and that days are the tenant's.

use std::{
    net::{SocketAddr, TcpListener},
    time::SystemTime,
};

use anyhow::{Context as _, ensure};
use mtls::{AccessRole, CertificateFiles, ClusterTls, ExpectedServerIdentity};
use prost::Message as _;
use prost_types::{DescriptorProto, FileDescriptorSet, field_descriptor_proto::Type};
use proto::v1::{AddStatisticsRequest, Counts, IntervalRecord, admin_client::AdminClient};
use serde_json::{Value, json};
use tests::{
    condition_polling::wait_for,
    http_client,
    processes::dev_cluster::{DevCluster, DevClusterOptions},
};
use tonic::transport::Endpoint;

/// Kathmandu is 5:45 hours ahead of UTC, so its days and half hours differ from those of UTC.
const CONFIG: &str = "\
--- { kind: Centre, name: main, country: DE, zone: Asia/Kathmandu }
--- { kind: Queue, name: it }
--- { kind: Schedule, name: it, hours: [Mon-Sun 0:00-24:00] }
--- { kind: Flow, name: it, steps: [{ queue: it }] }
--- { kind: Webhook, name: it, url: 'http://CRM/', secret: signing, events: [call.ended] }
--- { kind: Campaign, name: it, mode: preview, queue: it, caller_id: '+4930555000', hours: [Mon 9:00-10:00] }
--- { kind: Agent, name: root, role: admin, password: root-secret }
";
/// The services whose times come from the cluster's own processes, and not from users.
const INTERNAL_SERVICES: [&str; 6] =
    ["Backup", "DependencyReports", "NodeErasure", "Peer", "Query", "Shard"];
const WEEKDAYS: [&str; 7] = ["thu", "fri", "sat", "sun", "mon", "tue", "wed"];
const MINUTE_MS: u64 = 60_000;
const DAY_MS: u64 = 24 * 60 * MINUTE_MS;
const OFFSET_MS: u64 = 345 * MINUTE_MS;

struct Session {
    desk: SocketAddr,
    cookie: String,
}

impl Session {
    fn call(&self, method: &str, request: &Value) -> anyhow::Result<String> {
        let path = format!("/api/{method}");
        wait_for("the desk's rate limit admits the request", || {
            let reply = http_client::post(self.desk, &path, &self.cookie, &request.to_string());
            reply.ok().filter(|(head, _)| !head.contains(" 429 ")).map(|(_, body)| body)
        })
    }

    fn get(&self, path: &str) -> anyhow::Result<Value> {
        let (line, cookie) = (format!("GET /api/v1{path}"), format!("Cookie: {}", self.cookie));
        let (head, body) = http_client::send(self.desk, &line, &cookie, "")?;
        ensure!(head.contains(" 200 "), "{path}: {head} {}", String::from_utf8_lossy(&body));
        Ok(serde_json::from_slice(&body)?)
    }
}

#[test]
fn every_request_reads_times_with_one_syntax_in_the_tenants_zone() -> anyhow::Result<()> {
    let crm = TcpListener::bind("127.0.0.1:0")?;
    let config = CONFIG.replace("CRM", &crm.local_addr()?.to_string());
    let mut cluster = DevCluster::start(DevClusterOptions::one_node(&config))?;
    let desk = cluster.desk()?;
    let login = json!({ "name": "root", "password": "root-secret" }).to_string();
    let cookie = wait_for("the login succeeds", || {
        let (head, _) = http_client::post(desk, "/api/Desk/LogIn", "", &login).ok()?;
        let cookie = head.lines().find_map(|it| it.strip_prefix("set-cookie: "))?;
        cookie.split(';').next().map(str::to_owned)
    })?;
    let session = Session { desk, cookie };
    let token = cluster.query(&["token", "create", "crm", "--role", "admin"])?;
    let token = token["token"].as_str().context("the token is missing")?;

    check_all_time_fields(&session, &Session { desk, cookie: format!("cordboard={token}") })?;
    check_days_and_intervals(&mut cluster, &session)
}

/// Sends each time field of each RPC an invalid text, which only the shared parser rejects in these
/// words, and a valid one.
fn check_all_time_fields(user: &Session, api_token: &Session) -> anyhow::Result<()> {
    let files = FileDescriptorSet::decode(proto::DESCRIPTORS)?.file;
    let messages: Vec<&DescriptorProto> = files.iter().flat_map(|it| &it.message_type).collect();
    let services = files.iter().flat_map(|file| &file.service);
    let mut checked = 0;
    // `Tenants` has only REST routes, and the tests of `cordctl` cover its one time.
    for service in
        services.filter(|it| !INTERNAL_SERVICES.contains(&it.name()) && it.name() != "Tenants")
    {
        for rpc in &service.method {
            let method = format!("{}/{}", service.name(), rpc.name());
            let session = if method == "Recordings/CreateRecordingLink" { api_token } else { user };
            let input = rpc.input_type().rsplit('.').next().unwrap_or_default();
            let message = messages.iter().find(|it| it.name() == input).context(method.clone())?;
            for field in time_fields(message)? {
                let mut request = valid_request(&method);
                request[field] = "soon".into();
                let reply = session.call(&method, &request)?;
                let expected = match field {
                    "date" | "first_day" => "is not a valid day; use 2026-05-04, today",
                    _ => "is not a valid time; use a day (2026-05-04, today, yesterday, monday)",
                };
                ensure!(reply.contains(expected), "{method} {request}: {reply}");

                request[field] = "yesterday".into();
                let reply = session.call(&method, &request)?;
                ensure!(!reply.contains("is not a valid"), "{method} {request}: {reply}");
                checked += 1;
            }
        }
    }
    ensure!(checked >= 60, "only {checked} time fields were found");
    Ok(())
}

/// Returns the text fields that hold a time. Fails if a time can be given only in milliseconds, or
/// a period not as a `date`.
fn time_fields(message: &DescriptorProto) -> anyhow::Result<Vec<&str>> {
    let is_time = |name: &&str| {
        let last_word = name.rsplit('_').next().unwrap_or_default();
        let is_word = ["at", "date", "day", "from", "since", "until"].contains(&last_word);
        // The `from` of a message is its sender.
        // A follow-up needs an open conversation, so `conversations::support_day` tests its time.
        is_word
            && !["forwarded_from", "follow_up_at"].contains(name)
            && message.name() != "PostInboxMessageRequest"
    };
    let of_type = |kind: Type| {
        message.field.iter().filter(move |field| field.r#type() == kind).map(|field| field.name())
    };
    let texts: Vec<&str> = of_type(Type::String).filter(is_time).collect();
    let integers = of_type(Type::Uint64).filter_map(|name| name.strip_suffix("_ms"));
    for name in integers.filter(is_time) {
        ensure!(texts.contains(&name), "{} needs the string field {name}", message.name());
    }
    let is_period = texts.contains(&"from") && texts.contains(&"until");
    ensure!(!is_period || texts.contains(&"date"), "{} needs the field date", message.name());
    Ok(texts)
}

/// Returns the fields that a request needs before the node reads its times.
fn valid_request(method: &str) -> Value {
    match method {
        "Admin/GetStats" => json!({ "subject": "queue" }),
        "Admin/GetTallies" => json!({ "of": "result" }),
        "Admin/SwitchQueue" | "Admin/SwitchSchedule" | "Webhooks/ReplayWebhook" => {
            json!({ "name": "it" })
        }
        "Flows/TestFlow" => json!({ "flow": "it" }),
        "Retention/CreateLegalHold" => json!({ "reason": "A lawsuit", "agent": "root" }),
        "Tokens/CreateScopedToken" => json!({ "scopes": ["calls"] }),
        "Transcripts/SearchTranscripts" => json!({ "query": "refund" }),
        "Forecasts/GetForecast"
        | "Forecasts/PublishForecast"
        | "Forecasts/SetForecastOverride"
        | "Forecasts/SimulateStaffing" => json!({ "queue": "it" }),
        _ if method.starts_with("Campaigns/") => json!({ "name": "it" }),
        _ => json!({}),
    }
}

/// The REST API and cordctl must agree on where a day and a half hour begin.
fn check_days_and_intervals(cluster: &mut DevCluster, session: &Session) -> anyhow::Result<()> {
    // Two days ago, the quarter hours from 23:45 before that day to 00:45 had 1, 2, 4 and 8 calls.
    let now_ms = u64::try_from(SystemTime::UNIX_EPOCH.elapsed()?.as_millis())?;
    let day = (now_ms + OFFSET_MS) / DAY_MS - 2;
    let (midnight_ms, weekday) = (day * DAY_MS - OFFSET_MS, WEEKDAYS[usize::try_from(day % 7)?]);
    let intervals = (0..4).map(|index| {
        let from_ms = midnight_ms + index * 15 * MINUTE_MS - 15 * MINUTE_MS;
        IntervalRecord {
            subject: "queue".into(),
            name: "it".into(),
            from_ms,
            until_ms: from_ms + 15 * MINUTE_MS,
            counts: Some(Counts { offered: 1 << index, ..Counts::default() }),
            ..IntervalRecord::default()
        }
    });
    add_statistics(cluster, intervals.collect())?;

    let offered = |report: &Value| -> Vec<u64> {
        let rows = report["rows"].as_array().into_iter().flatten();
        rows.filter_map(|row| row["offered"].as_u64()).collect()
    };
    for (query, flags, expected) in [
        ("date=DAY", "--date DAY", &[14][..]),
        ("from=-1w&until=DAY", "--from -1w --until DAY", &[1][..]),
        ("date=DAY&interval_minutes=30", "--date DAY --interval 30m", &[6, 8][..]),
    ] {
        let [query, flags] = [query, flags].map(|text| text.replace("DAY", weekday));
        // The node stores the imported intervals shortly after it has committed them.
        wait_for(&format!("{query} counts {expected:?} calls"), || {
            let report = session.get(&format!("/statistics/queues?{query}")).ok()?;
            (offered(&report) == expected).then_some(())
        })?;
        let command: Vec<&str> = ["stats", "queue"].into_iter().chain(flags.split(' ')).collect();
        let report = cluster.query(&command)?;
        ensure!(offered(&report) == expected, "{flags}: {report}");
    }

    // Midnight can pass between the two requests.
    wait_for("both reports start at the tenant's midnight by default", || {
        let statistics = session.get("/statistics/queues").ok()?;
        let contacts = session.get("/reports/contacts").ok()?;
        let from = contacts["from"].as_str()?;
        (from.contains("T18:15:00") && statistics["rows"][0]["from"] == from).then_some(())
    })
}

fn add_statistics(cluster: &mut DevCluster, intervals: Vec<IntervalRecord>) -> anyhow::Result<()> {
    let files = CertificateFiles::in_folder(&cluster.dir().join("tls"), "dev", AccessRole::Admin);
    let endpoint = Endpoint::from_shared(format!("http://{}", cluster.process("n1")?.grpc))?;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(async {
        let tls = ClusterTls::load(files)?;
        let channel = tls.connect(&endpoint, ExpectedServerIdentity::AnyNode).await?;
        let request = AddStatisticsRequest { import_id: 1, chunk: 0, intervals };
        AdminClient::new(channel).add_statistics(request).await?;
        Ok(())
    })
}

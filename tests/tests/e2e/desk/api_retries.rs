//! Tests `Idempotency-Key`, `If-Match` and `PATCH`. `rest_api` also retries every `POST` operation.

mod conditional_requests;
mod crashes;

use std::{fs, net::SocketAddr, path::Path, sync::Arc};

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use tests::{
    condition_polling::wait_for,
    http_client,
    port_reservation::ReservedPortRange,
    processes::dev_cluster::{DevCluster, DevClusterOptions},
    servers::mock_crm::MockCrm,
};

/// `CRM` stands for the address of an HTTP server, and `TRUNK` for a reserved port.
const CONFIG: &str = "\
--- { kind: Centre, name: main, country: DE, number: '+4930555000' }
--- { kind: Trunk, name: carrier, addresses: [127.0.0.1/32], prefixes: ['+'], hosts: [{ host: 127.0.0.1, port: TRUNK }] }
--- { kind: Queue, name: visits, callback: true }
--- { kind: Queue, name: support }
--- { kind: Team, name: north }
--- { kind: Team, name: south }
--- { kind: Agent, name: anna, team: north, password: anna-secret, start: not-ready }
--- { kind: Agent, name: lead, role: supervisor, leads: [north], password: lead-secret }
--- { kind: Agent, name: root, role: admin, password: root-secret }
--- { kind: SmsProvider, name: texts, sender: Acme, http: { url: 'http://CRM/?to={to}&text={text}' } }
--- { kind: Tenant, name: acme }
--- { kind: Queue, name: support, tenant: acme }
";
const CLOSE: &str = r#"POST /queues/support/close {"until": "2099-01-01T00:00:00Z"}"#;

/// A REST client with one credential.
#[derive(Clone)]
struct Client {
    desk: SocketAddr,
    /// The header lines that authenticate the requests.
    credentials: String,
}

#[derive(Debug)]
struct Reply {
    status: u16,
    head: String,
    json: Value,
}

impl Client {
    fn with_token(cluster: &mut DevCluster, tenant: &str, name: &str) -> anyhow::Result<Self> {
        let create = ["token", "create", name, "--role", "admin", "--rate-limit", "1000000"];
        let created =
            cluster.query_until(&[&["--tenant", tenant], &create[..]].concat(), |_| true)?;
        let token = created["token"].as_str().context("there is no token")?;
        Ok(Self { desk: cluster.desk()?, credentials: format!("Authorization: Bearer {token}") })
    }

    fn log_in(desk: SocketAddr, name: &str) -> anyhow::Result<Self> {
        let login = json!({ "name": name, "password": format!("{name}-secret") }).to_string();
        let (head, body) = http_client::post(desk, "/api/Desk/LogIn", "", &login)?;
        let cookie = head.lines().find_map(|it| it.strip_prefix("set-cookie: ")?.split(';').next());
        let credentials = format!("Cookie: {}\r\nOrigin: http://{desk}", cookie.context(body)?);
        Ok(Self { desk, credentials })
    }

    /// Sends a request such as `POST /agents/anna/ready {}`, with further header lines.
    fn send(&self, request: &str, headers: &[&str]) -> anyhow::Result<Reply> {
        let mut words = request.splitn(3, ' ');
        let [method, url, body] = [(); 3].map(|()| words.next().unwrap_or_default());
        let mut lines = [&[self.credentials.as_str()], headers].concat();
        if !headers.iter().any(|line| line.starts_with("Content-Type")) {
            lines.push("Content-Type: application/json");
        }
        let line = format!("{method} /api/v1{url}");
        let (head, body) = http_client::send(self.desk, &line, &lines.join("\r\n"), body)?;
        let status = head.split(' ').nth(1).unwrap_or_default().parse()?;
        Ok(Reply { status, head, json: serde_json::from_slice(&body).unwrap_or_default() })
    }

    fn expect(&self, status: u16, request: &str, headers: &[&str]) -> anyhow::Result<Reply> {
        let reply = self.send(request, headers)?;
        ensure!(reply.status == status, "{request} {headers:?}: expected {status}: {reply:?}");
        Ok(reply)
    }

    /// Repeats a request with a key as the manual advises, until it has a final response.
    fn send_with_key(&self, key: &str, request: &str) -> anyhow::Result<Reply> {
        let header = format!("Idempotency-Key: {key}");
        wait_for(request, || self.send(request, &[&header]).ok().filter(Reply::is_final))
    }

    /// Sends a request with a key, and checks the [outcome](Reply::outcome).
    fn check(&self, key: &str, request: &str, outcome: &str) -> anyhow::Result<Reply> {
        let reply = self.send_with_key(key, request)?;
        ensure!(reply.outcome() == outcome, "{key}: {request}: expected {outcome}: {reply:?}");
        Ok(reply)
    }
}

impl Reply {
    fn header(&self, name: &str) -> Option<&str> {
        self.head.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(": "))
    }

    fn is_final(&self) -> bool {
        self.status != 500 && self.header("retry-after").is_none()
    }

    /// Returns the status, and then `first`, `replayed`, `ignored` or the error's code.
    fn outcome(&self) -> String {
        let key = match self.header("idempotent-replayed") {
            Some("true") => "replayed",
            Some(_) => "first",
            None if self.header("idempotency-key-ignored").is_some() => "ignored",
            None => self.json["code"].as_str().unwrap_or_default(),
        };
        format!("{} {key}", self.status)
    }
}

fn start(nodes: u64, crm: &MockCrm) -> anyhow::Result<(DevCluster, Client)> {
    let config = CONFIG.replace("CRM", &crm.address.to_string());
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let config = config.replace("TRUNK", &ports.next_port()?.to_string());
    let options = DevClusterOptions { nodes, ..DevClusterOptions::with_config(&config) };
    let mut cluster = DevCluster::start_on(ports, options)?;
    let api = Client::with_token(&mut cluster, "main", "crm")?;
    Ok((cluster, api))
}

#[test]
fn retry_gets_the_first_response_only_if_it_is_the_same_request() -> anyhow::Result<()> {
    let crm = MockCrm::start()?;
    let (mut cluster, api) = start(1, &crm)?;

    let first = api.check("close", CLOSE, "200 first")?;
    api.expect(200, "POST /queues/support/open", &[])?;
    ensure!(api.check("\"close\"", &CLOSE.replace(": ", ":"), "200 replayed")?.json == first.json);
    ensure!(api.expect(200, "GET /queues", &[])?.json["queues"][0]["open"] == true);
    api.check("close", &CLOSE.replace("2099", "2098"), "422 idempotency_key_reused")?;
    api.check("close", "POST /queues/support/open", "422 idempotency_key_reused")?;
    api.check("", CLOSE, "200 ignored")?;

    // An error is a response too, but a malformed request and a dry run leave the key unused.
    api.check("login", "POST /agents/nina/login", "404 first")?;
    api.expect(201, "PUT /config/agents/nina {}", &[])?;
    api.check("login", "POST /agents/nina/login", "404 replayed")?;
    let skill = r#"{"kind": "Skill", "name": "german"}"#;
    api.check("skill", "POST /config {", "400 invalid_argument")?;
    api.check("skill", &format!("POST /config?dry_run=true {skill}"), "200 ignored")?;
    api.check("skill", &format!("POST /config {skill}"), "200 first")?;

    scope_keys(&mut cluster, &api)?;
    keep_secrets(&cluster, &api)?;
    rewind_database(&mut cluster, &api, &crm)
}

/// Keys belong to one client, and a retry needs the permissions of the first request.
fn scope_keys(cluster: &mut DevCluster, api: &Client) -> anyhow::Result<()> {
    Client::with_token(cluster, "acme", "crm")?.check("close", CLOSE, "200 first")?;
    let other = Client::with_token(cluster, "main", "other")?;
    other.check("close", CLOSE, "200 first")?;
    cluster.query(&["token", "revoke", "other"])?;
    other.check("close", CLOSE, "401 unauthenticated")?;
    Client::with_token(cluster, "main", "other")?.check(
        "close",
        CLOSE,
        "410 response_unavailable",
    )?;

    let (lead, pause) = (Client::log_in(api.desk, "lead")?, "POST /agents/anna/not-ready");
    lead.check("pause", pause, "200 first")?;
    api.expect(200, r#"PATCH /config/agents/lead {"leads": ["south"]}"#, &[])?;
    let refused = || lead.send_with_key("pause", pause).ok().filter(|reply| reply.status != 200);
    let refused = wait_for("the supervisor has lost the team", refused)?;
    ensure!([401, 410].contains(&refused.status), "{refused:?}");
    Ok(())
}

/// No file has a token's value or a large response, and an erasure removes the stored responses.
fn keep_secrets(cluster: &DevCluster, api: &Client) -> anyhow::Result<()> {
    let root = Client::log_in(api.desk, "root")?;
    let create = r#"POST /tokens {"name": "board", "role": "viewer"}"#;
    let token = root.check("token", create, "200 first")?.json["token"].take();
    ensure!(root.check("token", create, "200 replayed")?.json["token"] == token);
    let token = token.as_str().context("there is no token")?;
    ensure!(is_in_files(cluster.dir(), "board")? && !is_in_files(cluster.dir(), token)?);

    let skill = |n| json!({ "kind": "Skill", "name": format!("{n:040}") });
    let many = format!("POST /config {}", (0..300).map(skill).collect::<Value>());
    let large = api.check("many", &many, "200 first")?.json;
    ensure!(api.check("many", &many, "200 replayed")?.json == large);

    let sms = r#"POST /sms/messages {"to": "+4915112340001", "text": "erased"}"#;
    api.check("sms", sms, "200 first")?;
    let callback = r#"POST /calls {"queue": "visits", "to": "+4930555123"}"#;
    let call = api.check("callback", callback, "200 first")?.json;
    let id = call["call_id"].as_str().context("there is no call ID")?;
    let patch = format!(r#"PATCH /calls/{id} {{"variables": {{"ticket": "T-9"}}}}"#);
    api.expect(200, &patch, &["Content-Type: application/merge-patch+json"])?;
    let erase = r#"POST /erasures {"number": "+4915112340001"}"#;
    let mut report = api.check("erase", erase, "200 first")?.json;
    ensure!(std::mem::replace(&mut report["number"], json!("")) == "+4915112340001");
    ensure!(api.check("erase", erase, "200 replayed")?.json == report);
    ensure!(api.check("callback", callback, "200 replayed")?.json == call);
    api.check("sms", sms, "410 response_unavailable")?;
    api.check("many", &many, "410 response_unavailable").map(drop)
}

fn is_in_files(folder: &Path, text: &str) -> anyhow::Result<bool> {
    for entry in fs::read_dir(folder)? {
        let path = entry?.path();
        let is_found = if path.is_dir() {
            is_in_files(&path, text)?
        } else {
            // A file may have just been removed.
            let bytes =
                if path.is_file() { fs::read(&path).unwrap_or_default() } else { Vec::new() };
            String::from_utf8_lossy(&bytes).contains(text)
        };
        if is_found {
            return Ok(true);
        }
    }
    Ok(false)
}

/// A restored database has lost a message, but its retry still gets the first response.
fn rewind_database(cluster: &mut DevCluster, api: &Client, crm: &MockCrm) -> anyhow::Result<()> {
    let files = ["history.db", "history.db-wal"].map(|name| cluster.dir().join(name));
    cluster.stop()?;
    let backup = files.each_ref().map(|file| fs::read(file).unwrap_or_default());
    ensure!(!backup[0].is_empty(), "there is no database");
    cluster.run()?;

    let sms = r#"POST /sms/messages {"to": "+4915112340002", "text": "rewound"}"#;
    let first = api.check("rewound", sms, "200 first")?.json;
    let sent = || crm.requests().iter().filter(|request| request.contains("rewound")).count();
    wait_for("the message is sent", || (sent() > 0).then_some(()))?;
    cluster.stop()?;
    files.iter().zip(backup).try_for_each(|(file, bytes)| fs::write(file, bytes))?;
    cluster.run()?;

    ensure!(api.check("rewound", sms, "200 replayed")?.json == first);
    let list = || api.expect(200, "GET /sms/messages?number=+4915112340002", &[]).ok();
    let list = wait_for("the database answers", list)?.json;
    ensure!(list["messages"] == json!([]) && sent() == 1, "{list}");
    Ok(())
}

#[test]
fn key_is_reported_as_ignored_until_the_upgrade_is_finished() -> anyhow::Result<()> {
    let disks = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/version-14/disks.tar.gz");
    let options = DevClusterOptions::with_config("kind: Queue\nname: support\n");
    let mut cluster = DevCluster::start_with_disks(&disks, options)?;
    let api = Client::with_token(&mut cluster, "main", "retries")?;
    api.check("close", CLOSE, "200 ignored")?;
    api.check("close", CLOSE, "200 ignored")?;

    let patch = r#"PATCH /config/queues/support {"ring_seconds": 33}"#;
    api.expect(412, patch, &["If-Match: \"0\""])?;
    api.expect(200, patch, &["If-Match: *"])?;

    cluster.query_until(&["upgrade", "finish"], |_| true)?;
    api.check("close", CLOSE, "200 first")?;
    api.check("close", CLOSE, "200 replayed").map(drop)
}

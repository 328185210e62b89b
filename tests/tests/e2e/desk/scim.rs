//! Tests SCIM provisioning through the desk. The crate `scim` tests the protocol's details.

mod provisioning_cost;

use std::{fs, net::SocketAddr, process::Command, sync::Arc};

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use tests::{
    audio::{rtp_peer::RtpPeer, test_tones::G711Law},
    condition_polling::wait_for,
    http_client,
    phones::{
        sip_test_phone::{CallAnswerPolicy, SipTestPhone, TestCallState},
        test_caller::TestCaller,
    },
    port_reservation::ReservedPortRange,
    processes::dev_cluster::{DevCluster, DevClusterOptions, binary},
};

/// An identity provider's connection to one tenant.
pub(crate) struct ScimClient {
    pub(crate) desk: SocketAddr,
    pub(crate) token: String,
}

impl ScimClient {
    /// Creates a token with the scope `scim` and no practical rate limit.
    pub(crate) fn connect(cluster: &mut DevCluster, tenant: &str) -> anyhow::Result<Self> {
        let name = ["--tenant", tenant, "token", "create", "okta"];
        let access = ["--role", "admin", "--scope", "scim", "--rate-limit", "1000000"];
        let created = cluster.query(&[&name[..], &access[..]].concat())?;
        let token = created["token"].as_str().context("cordctl printed no token")?.to_owned();
        Ok(Self { desk: cluster.desk()?, token })
    }

    /// Sends a request such as `GET /Users`, and returns the head and the body of the response.
    pub(crate) fn send(&self, line: &str, body: &Value) -> anyhow::Result<(String, Value)> {
        let line = line.replacen(' ', " /scim/v2", 1);
        let headers =
            format!("Authorization: Bearer {}\r\nContent-Type: application/scim+json", self.token);
        let body = if body.is_null() { String::new() } else { body.to_string() };
        let (head, body) = http_client::send(self.desk, &line, &headers, &body)?;
        Ok((head, serde_json::from_slice(&body).unwrap_or_default()))
    }

    /// Sends a request that must succeed, and returns the body of the response.
    pub(crate) fn request(&self, line: &str, body: &Value) -> anyhow::Result<Value> {
        let (head, body) = self.send(line, body)?;
        ensure!(
            head.split(' ').nth(1).is_some_and(|it| it.starts_with('2')),
            "{line}: {head} {body}"
        );
        Ok(body)
    }

    /// Creates a resource at `/Users` or `/Groups`, and returns its ID.
    pub(crate) fn create(&self, endpoint: &str, resource: &Value) -> anyhow::Result<String> {
        let created = self.request(&format!("POST {endpoint}"), resource)?;
        Ok(created["id"].as_str().context("the resource has no id")?.to_owned())
    }

    pub(crate) fn add_member(&self, group: &str, user: &str) -> anyhow::Result<()> {
        let add = json!({ "op": "add", "path": "members", "value": [{ "value": user }] });
        self.request(&format!("PATCH /Groups/{group}"), &json!({ "Operations": [add] })).map(drop)
    }
}

#[test]
#[ignore = "takes half a minute; `make nightly` runs it"]
fn scim2_tester_passes_and_http_errors_are_scim_errors() -> anyhow::Result<()> {
    let mut cluster = DevCluster::start(DevClusterOptions::one_node("kind: Queue\nname: sales\n"))?;
    let client = ScimClient::connect(&mut cluster, "main")?;
    let output = Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/python.sh"))
        .args(["scim", "conformance.py", &format!("http://{}/scim/v2", client.desk)])
        .env("SCIM_TOKEN", &client.token)
        .output()?;
    let report = String::from_utf8_lossy(&output.stdout);
    ensure!(output.status.success(), "{report}{}", String::from_utf8_lossy(&output.stderr));
    eprint!("{report}");

    let (head, user) = client.send("POST /Users", &json!({ "userName": "anna@example.com" }))?;
    let location = format!("location: {}", user["meta"]["location"].as_str().unwrap_or("none"));
    ensure!(head.contains(" 201 ") && head.contains(&location), "{head} {user}");
    ensure!(head.contains("content-type: application/scim+json"), "{head}");

    // A complete list of 10,000 members exceeds the limit of other requests.
    let mut members = vec![json!({ "value": "0".repeat(36), "display": "x".repeat(40) }); 10_000];
    members.push(json!({ "value": user["id"] }));
    let group = client.create("/Groups", &json!({ "displayName": "Sales" }))?;
    let whole = json!({ "displayName": "Sales", "members": members });
    ensure!(
        client.request(&format!("PUT /Groups/{group}"), &whole)?["members"][0]["value"]
            == user["id"]
    );

    let create = ["token", "create", "crm", "--role", "admin", "--scope", "calls"];
    let other_scope = cluster.query(&create)?["token"].as_str().unwrap_or_default().to_owned();
    for (token, status) in
        [(String::new(), "401"), (format!("{}x", client.token), "401"), (other_scope, "403")]
    {
        let (head, error) =
            ScimClient { desk: client.desk, token }.send("GET /Users", &Value::Null)?;
        ensure!(error["status"] == status && head.contains(status), "{head} {error}");
    }
    let bearer = format!("Authorization: Bearer {}", client.token);
    let (head, _) = http_client::send(client.desk, "GET /api/v1/config/agents", &bearer, "")?;
    ensure!(head.contains(" 403 "), "a SCIM token can read the configuration: {head}");
    Ok(())
}

#[test]
fn deleted_user_finishes_the_call_and_provisioning_outlasts_a_failover() -> anyhow::Result<()> {
    let config = "
--- { kind: Queue, name: support }
--- { kind: Team, name: support, queues: [support] }
--- { kind: Agent, name: tom, email: tom@example.com, password: tom-secret, start: ready }
--- { kind: Number, name: '5000', route: { queue: support } }
--- { kind: Caller, name: key-account, numbers: ['+4930999'], agent: tom }
";
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let (caller, rtp) = (TestCaller::open(&ports)?, RtpPeer::new(ports.socket()?)?);
    let phone =
        SipTestPhone::new(ports.socket()?, rtp.address, &[G711Law::Mu], CallAnswerPolicy::Answer)?;
    let mut cluster = DevCluster::start_on(ports, DevClusterOptions::with_config(config))?;
    let client = ScimClient::connect(&mut cluster, "main")?;
    let log_in = || {
        let login = json!({ "name": "Tom@example.com", "password": "tom-secret" }).to_string();
        let (head, _) = http_client::post(client.desk, "/api/Desk/LogIn", "", &login).ok()?;
        Some(head.contains(" 200 "))
    };

    // The group gives the existing agent the team that serves the queue.
    let tom = client.create("/Users", &json!({ "userName": "tom@example.com" }))?;
    let group = client.create("/Groups", &json!({ "displayName": "Support" }))?;
    client.add_member(&group, &tom)?;
    phone.register(cluster.sip(1), "tom", "tom-secret")?;
    let (call, _) = caller.call(cluster.sip(1), "5000")?;
    cluster.wait_for_agent("tom", "talking")?;
    ensure!(log_in() == Some(true));

    let leader = cluster.leader(0)?;
    cluster.kill(&leader)?;
    let members = wait_for("a new leader answers", || {
        Some(client.request(&format!("GET /Groups/{group}"), &Value::Null).ok()?["members"].take())
    })?;
    ensure!(members[0]["value"] == tom, "{members}");

    client.request(&format!("DELETE /Users/{tom}"), &Value::Null)?;
    let agent =
        cluster.query_until(&["agent", "show", "tom"], |tom| tom["contacts"] == json!([]))?;
    ensure!(agent["state"] == "talking" && agent["deactivated"] == true, "{agent}");
    ensure!(caller.phone.get_call(&call).is_some_and(|call| call.state == TestCallState::Up));
    caller.phone.hang_up(&call);
    cluster.wait_for_agent("tom", "logged-out")?;
    cluster.apply(config)?;
    ensure!(log_in() == Some(false));
    cluster.query_until(&["contact", "list", "--agent", "tom"], |calls| calls[0].is_object())?;

    let audit = cluster.query(&["audit"])?.to_string();
    for text in ["token:okta", "linked Agent tom", "joined, team support", "deleted Agent tom"] {
        ensure!(audit.contains(text), "the audit log lacks {text}: {audit}");
    }
    Ok(())
}

#[test]
fn reactivation_revives_no_password() -> anyhow::Result<()> {
    let config = "
--- { kind: Agent, name: tom, password: tom-secret }
--- { kind: Agent, name: una }
";
    let mut cluster = DevCluster::start(DevClusterOptions::one_node(config))?;
    let client = ScimClient::connect(&mut cluster, "main")?;
    let log_in = |name: &str| {
        let login = json!({ "name": name, "password": format!("{name}-secret") });
        let (head, _) = http_client::post(client.desk, "/api/Desk/LogIn", "", &login.to_string())?;
        anyhow::Ok(head.split(' ').nth(1).unwrap_or_default().to_owned())
    };
    let set_login_password = || {
        let file = cluster.dir().join("password");
        fs::write(&file, "una-secret")?;
        let mut command = Command::new(binary("cordctl")?);
        command.arg("--dev").arg(cluster.dir()).args(["agent", "set-password", "una"]);
        let output = command.stdin(fs::File::open(file)?).output()?;
        ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        Ok(())
    };
    set_login_password()?;

    for name in ["tom", "una"] {
        let user = client.create("/Users", &json!({ "userName": name }))?;
        ensure!(log_in(name)? == "200", "{name}");
        for active in [false, true] {
            let resource = json!({ "userName": name, "active": active });
            client.request(&format!("PUT /Users/{user}"), &resource)?;
        }
        // An old file does not bring the password back either.
        cluster.apply(config)?;
        cluster.query_until(&["agent", "show", name], |it| it["deactivated"] != true)?;
        ensure!(log_in(name)? == "401", "{name}");
    }

    set_login_password()?;
    ensure!(log_in("una")? == "200");
    Ok(())
}

#[test]
fn namesake_of_a_deleted_agent_gets_another_name() -> anyhow::Result<()> {
    let mut cluster = DevCluster::start(DevClusterOptions::one_node("{kind: Agent, name: tom}"))?;
    let client = ScimClient::connect(&mut cluster, "main")?;

    for (deleted, created) in [("tom", "tom-2"), ("tom-2", "tom-3")] {
        cluster.query(&["delete", "agent", deleted])?;
        client.create("/Users", &json!({ "userName": "tom@example.com" }))?;
        let agents = cluster.query(&["get", "agents"])?.to_string();
        ensure!(agents.contains(&format!("\"{created}\"")), "{agents}");
    }
    Ok(())
}

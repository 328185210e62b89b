//! Fills a tenant or a business unit with marked data, and lets outsiders try every method on it.

use std::{collections::BTreeSet, net::SocketAddr, sync::Arc};

use anyhow::{Context as _, ensure};
use prost::Message as _;
use prost_types::FileDescriptorSet;
use serde_json::{Value, json};
use tests::{
    http_client,
    phones::test_caller::TestCaller,
    port_reservation::ReservedPortRange,
    processes::dev_cluster::{DevCluster, DevClusterOptions},
    servers::mock_crm::MockCrm,
};

use super::{MARKERS, log_in_as, requests, scim_routes};

const ROLES: [&str; 6] = ["agent", "viewer", "supervisor", "auditor", "operator", "admin"];
const MAIN: &str = "\
kind: Queue\nname: zebra-queue\n---\nkind: Queue\nname: zebra-other\n\
alerts: { ready_agents: { warning: 1 }, mail_to: zebra@example.com }\n---\n\
kind: Agent\nname: zebra-agent\ntitle: zebra title\nqueues: [zebra-queue]\n---\n\
kind: Agent\nname: zebra-colleague\nrole: supervisor\n---\nkind: Skill\nname: zebra-skill\n---\n\
kind: Schedule\nname: zebra-hours\nzone: UTC\nhours: [Mon-Fri 9:00-18:00]\n---\n\
kind: Report\nname: zebra-report\nmail_to: zebra@example.com\n---\n\
kind: Webhook\nname: zebra-hook\nurl: http://127.0.0.1:1/zebra\nsecret: zebra-key\nevents: call.offered\n---\n\
kind: EvaluationForm\nname: zebra-form\nsections: [{ name: zebra, questions: [{ name: zebra }] }]\n---\n\
kind: Campaign\nname: zebra-campaign\nqueue: zebra-queue\ncaller_id: '+4930555000'\nhours: [Mon 9:00-18:00]\n---\n\
kind: Prompt\nname: zebra-prompt\ntext: zebra\n---\n\
kind: Trunk\nname: zebra-trunk\naddresses: [127.0.0.0/8]\n---\n\
kind: Flow\nname: zebra-flow\nsteps: [{ recording: start }, { queue: zebra-queue }]\n---\n\
kind: Number\nname: '5000'\nroute: { flow: zebra-flow }\n---\n\
kind: Tenant\nname: acme\n";

/// More documents of the tenant `main`. `PROVIDER` stands for the address of an HTTP server.
const SMS: &str = "\
--- { kind: SmsProvider, name: zebra-sms, sender: zebra, http: { url: 'http://PROVIDER/{to}/{text}' } }
--- { kind: SmsTemplate, name: zebra-text, text: zebra }
--- { kind: Queue, name: zebra-chats, channel: chat }
--- { kind: Inbox, name: zebra-inbox, type: api, route: { queue: zebra-chats } }
--- { kind: SavedReply, name: zebra-reply, text: zebra }
";

/// The gRPC services that the desk web server exposes as an HTTP API. It must refuse all others.
const SERVICES: &[&str] = &[
    "Admin",
    "Agents",
    "Alerts",
    "Assist",
    "AssistReports",
    "Switches",
    "AuditLog",
    "Calls",
    "Campaigns",
    "Conversations",
    "Desk",
    "Erasure",
    "FlowDrafts",
    "Flows",
    "Forecasts",
    "History",
    "Messages",
    "Preferences",
    "Quality",
    "Recordings",
    "Retention",
    "Shifts",
    "Sms",
    "Sounds",
    "Staffing",
    "Tokens",
    "Transcripts",
    "Users",
    "Webhooks",
];
/// The gRPC methods that the desk web server does not expose in its JSON API, because they take a
/// stream of requests.
const STREAMS: [&str; 4] = ["Admin/WatchStatus", "Messages/Record", "Sounds/Keep", "Sounds/Store"];

/// Returns `Service/Method` for every RPC in the protobuf descriptors.
fn methods() -> anyhow::Result<BTreeSet<String>> {
    let files = FileDescriptorSet::decode(proto::DESCRIPTORS)?.file;
    let services =
        files.iter().filter(|file| file.package() == "cordboard.v1").flat_map(|file| &file.service);
    let names = services.flat_map(|service| {
        service.method.iter().map(|it| format!("{}/{}", service.name(), it.name()))
    });
    Ok(names.collect())
}

/// Creates an admin token in a tenant, and returns it as a session cookie. The desk passes the
/// cookie's value to the nodes exactly as it passes a bearer token.
fn create_token(cluster: &DevCluster, tenant: &str, name: &str) -> anyhow::Result<String> {
    let created =
        cluster.query(&["--tenant", tenant, "token", "create", name, "--role", "admin"])?;
    Ok(format!("cordboard={}", created["token"].as_str().context("cordctl printed no token")?))
}

/// A cluster with the owner's data.
struct Owner {
    cluster: DevCluster,
    desk: SocketAddr,
    cases: Vec<(&'static str, Value)>,
    ended_call: String,
    conversation: String,
    /// The ID of a recording, in decimal.
    recording: String,
    token: String,
    _peers: (TestCaller, MockCrm),
}

impl Owner {
    /// Starts the cluster. `place` edits the owner's documents, and `outsiders` are further ones.
    fn start(place: fn(&str) -> String, outsiders: &str) -> anyhow::Result<Self> {
        let ports = Arc::new(ReservedPortRange::reserve()?);
        let caller = TestCaller::open(&ports)?;
        let options = DevClusterOptions::one_node(&(place(MAIN) + outsiders));
        let mut cluster = DevCluster::start_on(ports, options)?;
        caller.phone.hang_up(&caller.call(cluster.sip(1), "5000")?.0);
        let ended = cluster
            .query_until(&["call", "list", "--ended"], |calls| calls[0]["call"].is_string())?;
        cluster
            .query_until(&["contact", "list"], |contacts| contacts[0]["queue"] == "zebra-queue")?;
        caller.call(cluster.sip(1), "5000")?;
        let live =
            cluster.query_until(&["call", "list"], |calls| calls[0]["state"] == "waiting")?;
        let calls =
            [&ended, &live].map(|calls| calls[0]["call"].as_str().unwrap_or_default().to_owned());
        let list_recordings = ["recording", "list", "--call", &calls[0]];
        let recordings = cluster.query_until(&list_recordings, |all| all[0]["state"] == "ready")?;
        let recording = u64::from_str_radix(recordings[0]["id"].as_str().unwrap_or_default(), 16)?;
        let recording = recording.to_string();

        let mut cases = requests::cases(&calls, &recording);
        let provider = MockCrm::start()?;
        cluster.apply(&place(SMS).replace("PROVIDER", &provider.address.to_string()))?;
        let sms = cluster.query(&["sms", "send", "+4915112340001", "--template", "zebra-text"])?;
        let sms = u64::from_str_radix(sms["id"].as_str().unwrap_or_default(), 16)?;
        cases.push(("Sms/GetSms", json!({ "id": sms.to_string() })));
        cases.push(("Sms/ReviewSms", json!({ "id": sms.to_string(), "decision": "opt-out" })));
        let post = ["conversation", "post", "zebra-inbox", "--customer", "zebra", "zebra"];
        let conversation = cluster.query(&post)?["conversation_id"].take();
        let conversation = conversation.as_str().context("the receipt has no ID")?;
        cases.extend(requests::conversation_cases(conversation, &calls[1])?);
        cases.extend(requests::planning_cases());

        let draft = json!({ "kind": "Flow", "name": "zebra-flow", "title": "zebra", "steps": [] });
        crate::ivr::flow_drafts::save_draft(&mut cluster, &[draft], &Value::Null)?;
        let assign =
            ["agent", "assign", "zebra-colleague", "--add-queue", "zebra-queue", "--for", "1h"];
        cluster.query(&assign)?;

        create_token(&cluster, "main", "zebra-token")?;
        let owner = Self {
            desk: cluster.desk()?,
            token: create_token(&cluster, "main", "zebra-campaigns")?,
            cluster,
            cases,
            ended_call: calls[0].clone(),
            conversation: conversation.to_owned(),
            recording,
            _peers: (caller, provider),
        };
        let entry = json!({ "number": "+49305551000", "reason": "zebra" });
        owner.ask("Campaigns/AddDoNotCall", &json!({ "entries": [entry] }))?;
        Ok(owner)
    }

    fn ask(&self, method: &str, request: &Value) -> anyhow::Result<String> {
        let path = format!("/api/{method}");
        let (head, body) = http_client::post(self.desk, &path, &self.token, &request.to_string())?;
        ensure!(head.contains(" 200 "), "{method}: {head} {body}");
        Ok(body)
    }

    /// Returns everything that an outsider must not change.
    fn state(&self) -> anyhow::Result<Value> {
        let list = |arguments: &[&str]| {
            let all = self.cluster.query(&[&["--tenant", "main"], arguments].concat())?;
            let all = all.as_array().context("the output is not a list")?.iter();
            anyhow::Ok(
                all.filter(|it| it.to_string().contains(MARKERS[0])).cloned().collect::<Value>(),
            )
        };
        let config = self.cluster.cordctl(&["--tenant", "main", "get"])?;
        ensure!(config.status.success(), "{config:?}");
        Ok(json!([
            String::from_utf8(config.stdout)?,
            self.cluster.query(&["agent", "show", "zebra-agent"])?["state"],
            list(&["token", "list"])?,
            list(&["flow", "draft", "list"])?,
            list(&["agent", "assignments"])?,
            self.cluster.query(&["recording", "list", "--call", &self.ended_call])?,
            self.cluster.query(&["--tenant", "main", "recording", "key", "list"])?,
            self.ask("Campaigns/ListDoNotCall", &json!({}))?.contains(MARKERS[0]),
            self.cluster.queued_callers("zebra-queue")?,
            self.cluster.query(&["conversation", "show", &self.conversation])?,
        ]))
    }

    /// Sends every request as an outsider, and returns those that have got through, with the reason.
    /// `session` returns a new cookie.
    fn try_every_method(
        &self,
        session: impl Fn() -> anyhow::Result<String>,
    ) -> anyhow::Result<Vec<(String, String)>> {
        let (mut cookie, mut breaches) = (String::new(), Vec::new());
        for (index, method) in methods()?.into_iter().enumerate() {
            // A session's rate limit would answer the later requests before any access check.
            if index % 80 == 0 {
                cookie = session()?;
            }
            let path = format!("/api/{method}");
            if !SERVICES.iter().any(|service| method.starts_with(&format!("{service}/")))
                || STREAMS.contains(&&*method)
                || method == "Sms/ReceiveSmsCallback"
            {
                let (head, _) = http_client::post(self.desk, &path, &cookie, "{}")?;
                ensure!(
                    head.contains(" 404 ") || head.contains(" 400 "),
                    "{method} is exposed: {head}"
                );
                continue;
            }

            let requests = self.cases.iter().filter(|(name, _)| *name == method);
            let requests: Vec<String> = requests.map(|(_, it)| it.to_string()).collect();
            ensure!(!requests.is_empty(), "add a case for {method} to this test");
            for request in requests {
                let (head, body) = http_client::post(self.desk, &path, &cookie, &request)?;
                let response = format!("{}\n{body}", head.lines().next().unwrap_or_default());
                ensure!(
                    !head.contains(" 401 ") || method.contains("LogIn"),
                    "logged out: {response}"
                );
                ensure!(!MARKERS.iter().any(|it| head.contains(it)), "{method} {request}: {head}");
                let breach = self.breach(&method, &request, &response);
                breaches.extend(
                    breach.map(|it| (method.clone(), format!("{it}: {request}: {response}"))),
                );
            }
        }
        Ok(breaches)
    }

    fn breach(&self, method: &str, request: &str, response: &str) -> Option<&'static str> {
        let has_succeeded = is_success(response);
        // An error message may echo a name from the request, which is not a leak.
        let sent = request.split(|letter: char| !letter.is_ascii_alphabetic() && letter != '-');
        let sent = sent.filter(|word| word.contains(MARKERS[0]) && !has_succeeded);
        let redacted = sent.fold(response.to_owned(), |redacted, name| redacted.replace(name, ""));
        // A request for several recordings succeeds, and names those that it refuses.
        let has_used_recording =
            request.contains(&self.recording) && !response.contains("has no such recording");
        let is_monitoring = method.contains("Monitor") || method.contains("Follow");

        let breaches = [
            (has_succeeded && request.contains("zebra-hook"), "uses the webhook"),
            (has_succeeded && request.contains("zebra-campaign"), "uses the campaign"),
            (has_succeeded && has_used_recording, "uses the recording"),
            (
                is_monitoring && !response.contains(" 403 ") && !response.contains(" 404 "),
                "monitors",
            ),
            (MARKERS.iter().any(|marker| redacted.contains(marker)), "reads marked data"),
        ];
        breaches.into_iter().find(|it| it.0).map(|it| it.1)
    }

    fn can_fetch_prompt(&self, cookie: &str) -> anyhow::Result<bool> {
        let prompts =
            self.cluster.query_until(&["prompt", "list"], |all| all[0]["sound"].is_string())?;
        let fetch = json!({ "sound": prompts[0]["sound"] }).to_string();
        Ok(http_client::post(self.desk, "/api/Sounds/Fetch", cookie, &fetch)?
            .1
            .contains("\"data\""))
    }
}

/// Returns whether an HTTP API response is successful. The `Apply` and `Delete` methods report
/// errors in the body of a 200 response.
fn is_success(response: &str) -> bool {
    response.lines().next().is_some_and(|status| status.contains(" 200 "))
        && !response.contains("\"errors\":[{")
}

/// Returns a queue `own` and a user for each role, all with this field.
fn outsiders(field: &str) -> String {
    let user = |role| {
        format!("--- {{ kind: Agent, name: {role}, password: a-secret, role: {role}, {field} }}\n")
    };
    format!("--- {{ kind: Queue, name: own, {field} }}\n{}", ROLES.map(user).concat())
}

#[test]
fn no_role_reads_or_changes_another_tenant_by_any_method() -> anyhow::Result<()> {
    let mut owner = Owner::start(str::to_owned, &outsiders("tenant: acme"))?;
    let token = create_token(&owner.cluster, "acme", "crm")?;
    scim_routes::check(&mut owner.cluster)?;
    let before = owner.state()?;

    for role in ROLES.into_iter().chain(["token"]) {
        let session = || match role {
            "token" => Ok(token.clone()),
            role => log_in_as(owner.desk, &format!("{role}@acme")),
        };
        ensure!(!owner.can_fetch_prompt(&session()?)?, "{role} fetches another tenant's prompt");
        let breaches = owner.try_every_method(session)?;
        ensure!(breaches.is_empty(), "{role} reaches another tenant: {breaches:#?}");
    }
    ensure!(owner.state()? == before, "another tenant changed the state of the tenant main");
    let own = owner.cluster.query(&["--tenant", "acme", "token", "list"])?;
    ensure!(own[1]["name"] == "own" && own[1]["created_by"] == "operator", "{own}");
    ensure!(!owner.ask("Campaigns/ListDoNotCall", &json!({}))?.contains("+49305551001"));
    let of_main = owner.cluster.query(&["--tenant", "main", "token", "list"])?;
    ensure!(of_main[3].is_null(), "{of_main}");
    Ok(())
}

/// The names and titles in the directory of transfer targets.
const TRANSFER_TARGETS: [&str; 7] = [
    "zebra-queue",
    "zebra-other",
    "zebra-chats",
    "zebra-agent",
    "zebra-colleague",
    "zebra title",
    "zebra-unit (no team)",
];

/// Puts every document that can have a unit into the unit `zebra-unit`.
fn in_unit(documents: &str) -> String {
    let kinds = config::DocumentKind::user_kinds().filter(|kind| kind.can_join_unit());
    kinds.fold(documents.to_owned(), |text, kind| {
        let kind = format!("kind: {}", kind.name);
        let text = text.replace(&format!("{kind}\n"), &format!("{kind}\nunit: zebra-unit\n"));
        text.replace(&format!("{kind},"), &format!("{kind}, unit: zebra-unit,"))
    })
}

#[test]
fn no_role_reads_or_changes_another_unit_by_any_method() -> anyhow::Result<()> {
    let place = |documents: &str| {
        // An SMS provider belongs to the whole tenant.
        let documents = documents.replace("zebra-sms, sender: zebra", "shared, sender: shared");
        in_unit(&documents)
            .replace("name: zebra-report\n", "name: zebra-report\nonly: zebra-queue\n")
    };
    let units = "--- { kind: Unit, name: zebra-unit }\n--- { kind: Unit, name: own }\n";
    let owner = Owner::start(place, &(outsiders("unit: own") + units))?;
    let token =
        owner.cluster.query(&["token", "create", "crm", "--role", "admin", "--unit", "own"])?;
    let token = format!("cordboard={}", token["token"].as_str().context("there is no token")?);
    let before = owner.state()?;

    let mut breaches = Vec::new();
    for role in ROLES.into_iter().chain(["token"]) {
        let session = || match role {
            "token" => Ok(token.clone()),
            role => log_in_as(owner.desk, role),
        };
        ensure!(!owner.can_fetch_prompt(&session()?)?, "{role} fetches another unit's prompt");
        let found = owner.try_every_method(session)?;
        // The targets of a transfer are the same in every unit.
        let lists_targets = |method: &str| match method {
            "Desk/GetSession" => true,
            "Admin/ListAgents" | "Desk/WatchDesk" => role == "agent",
            _ => false,
        };
        let found = found.into_iter().filter(|(method, why)| {
            let rest = TRANSFER_TARGETS.iter().fold(why.clone(), |rest, it| rest.replace(it, ""));
            !lists_targets(method) || MARKERS.iter().any(|marker| rest.contains(marker))
        });
        breaches.extend(found.map(|(method, why)| format!("{role} {method} {why:.2000}")));
    }
    ensure!(breaches.is_empty(), "{}", breaches.join("\n"));
    let after = owner.state()?;
    ensure!(after == before, "another unit changed the state:\n{before}\n{after}");
    Ok(())
}

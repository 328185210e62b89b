//! Tests SMS with the documents from `docs/guides/channels/sms.md`, against a third-party SMSC and an HTTP provider.

mod database_outages;
mod faulty_dependencies;
mod inboxes;
mod installation;
mod opt_outs;

use std::{fs, net::SocketAddr, time::Duration};

use anyhow::{Context as _, ensure};
use history_db::testing::TestDatabase;
use serde_json::{Value, json};
use tests::{
    condition_polling::{hold_for, wait_for},
    http_client,
    phones::test_caller::TestCaller,
    processes::{
        dev_cluster::{DevCluster, DevClusterOptions},
        doc_command_runner::{read_page, section},
    },
    servers::sms_carrier::SmsCarrier,
};

/// `RECEIVER` stands for the address of the webhook receiver.
const CONFIG: &str = "\
--- { kind: Centre, name: main, country: DE }
--- { kind: Trunk, name: carrier, addresses: [127.0.0.1/32] }
--- { kind: Agent, name: anna, password: a-secret }
--- { kind: Agent, name: boris, password: a-secret }
--- { kind: SmsTemplate, name: receipt, text: 'Your order is {order}.' }
--- { kind: Flow, name: orders, steps: [{ ask: one-moment, keep: order, digits: 2, wait: 60s }, { sms: receipt }] }
--- { kind: Number, name: '5000', route: { flow: orders } }
--- { kind: Campaign, name: reminders, mode: sms, sms_template: reminder, hours: [Mon-Sun 0:00-24:00] }
--- { kind: Webhook, name: crm, url: 'http://RECEIVER/webhook', secret: signing, events: [sms.received, sms.updated] }
";
const SECRETS: [(&str, &str); 5] = [
    ("twilio-auth-token", "0123456789abcdef0123456789abcdef"),
    ("smpp-password", "hush"),
    ("api-password", "hush"),
    ("callback-key", CALLBACK_KEY),
    ("signing", "whsec_bWFpbm1haW5tYWlubWFpbm1haW5tYWlu"),
];
const CALLBACK_KEY: &str = "0123456789abcdef";
/// The number that `TestCaller` calls from.
const CALLER: &str = "+493012345";
const ADA: &str = "+4915112340001";
const BOB: &str = "+4915112340011";
// The last digits of these numbers select the behaviour of the SMSC.
const UNDELIVERABLE: &str = "+4915112340002";
const THROTTLED: &str = "+4915112340003";
const UNANSWERED: &str = "+4915112340004";
const REFUSED: &str = "+4915112340005";

struct Centre {
    cluster: DevCluster,
    carrier: SmsCarrier,
    desk: SocketAddr,
    /// The header that authenticates an admin.
    admin: String,
}

impl Centre {
    fn start(options: DevClusterOptions) -> anyhow::Result<Self> {
        let (carrier, mut cluster) = (SmsCarrier::start()?, DevCluster::start(options)?);
        for (name, value) in SECRETS {
            set_secret(&cluster, name, value)?;
        }
        let desk = cluster.desk()?;
        let config = CONFIG.replace("RECEIVER", &carrier.http.to_string());
        let config = format!("{config}---\n{}", examples(&provider_guide()?, &carrier, desk)?);
        // An embedded worker may not have reached its database yet.
        wait_for("the configuration is applied", || cluster.apply(&config).ok())
            .or_else(|_| cluster.apply(&config))?;
        let create = ["token", "create", "test", "--role", "admin", "--rate-limit", "1000000"];
        let token = cluster.query(&create)?;
        let admin =
            format!("Authorization: Bearer {}", token["token"].as_str().context("no token")?);
        Ok(Self { desk, cluster, carrier, admin })
    }

    /// Sends a REST request with this authentication header, and returns the status and the JSON.
    fn request(
        &self,
        user: &str,
        method: &str,
        path: &str,
        body: &str,
    ) -> anyhow::Result<(u16, Value)> {
        let headers = format!("{user}\r\nContent-Type: application/json");
        let (head, body) =
            http_client::send(self.desk, &format!("{method} /api/v1{path}"), &headers, body)?;
        Ok((head.split(' ').nth(1).unwrap_or_default().parse()?, serde_json::from_slice(&body)?))
    }

    /// Queues a message, and returns its path in the REST API.
    fn send_as(&self, user: &str, request: &Value) -> anyhow::Result<String> {
        let (_, message) = self.request(user, "POST", "/sms/messages", &request.to_string())?;
        Ok(format!(
            "/sms/messages/{}",
            message["id"].as_str().with_context(|| message.to_string())?
        ))
    }

    fn send(&self, to: &str, text: &str) -> anyhow::Result<String> {
        self.send_as(&self.admin, &json!({ "to": to, "text": text }))
    }

    /// Repeats a GET request until the response has `expected` at a JSON pointer.
    fn wait(&self, path: &str, pointer: &str, expected: &str) -> anyhow::Result<Value> {
        let get = || self.request(&self.admin, "GET", path, "").map(|(_, json)| json);
        wait_for(&format!("{pointer} of {path} is {expected:?}"), || {
            get().ok().filter(|json| json.pointer(pointer).is_some_and(|found| found == expected))
        })
        .with_context(|| format!("{:?}", get()))
    }

    /// Returns the headers of a user's browser session.
    fn log_in(&self, name: &str) -> anyhow::Result<String> {
        let login = json!({ "name": name, "password": "a-secret" }).to_string();
        let (head, body) = http_client::post(self.desk, "/api/Desk/LogIn", "", &login)?;
        let cookie = head.lines().find_map(|it| it.strip_prefix("set-cookie: ")?.split(';').next());
        Ok(format!("Cookie: {}\r\nOrigin: http://{}", cookie.context(body)?, self.desk))
    }

    /// Posts a form as the HTTP provider does, and checks the status.
    fn callback(&self, key: &str, form: &str, status: u16) -> anyhow::Result<()> {
        let line = format!("POST /sms/callback/main/web?key={key}");
        let headers = "Content-Type: application/x-www-form-urlencoded";
        let (head, _) = http_client::send(self.desk, &line, headers, form)?;
        ensure!(head.contains(&format!(" {status} ")), "{form}: {head}");
        Ok(())
    }
}

/// The part of the SMS guide that connects the providers.
fn provider_guide() -> anyhow::Result<String> {
    let page = read_page("guides/channels/sms.md")?;
    Ok(page.replace(section(&page, "Two-way SMS")?, ""))
}

/// Returns the documents in a part of the manual, with loopback addresses.
fn examples(page: &str, carrier: &SmsCarrier, desk: SocketAddr) -> anyhow::Result<String> {
    let examples = page.split("```yaml\n").skip(1).filter_map(|rest| rest.split("```").next());
    let documents = examples
        .collect::<Vec<_>>()
        .join("---\n")
        .replace("https://sms.example.com", &format!("http://{}", carrier.http))
        .replace("https://api.twilio.com", &format!("http://{}", carrier.http))
        .replace("https://desk.example.com", &format!("http://{desk}"))
        .replace("smsc.example.net, port: 2775", &format!("127.0.0.1, port: {}", carrier.smpp_port))
        .replace("receiver_port: 2776", &format!("receiver_port: {}", carrier.receiver_port));
    let is_local = !documents.contains("example.") && !documents.contains("https:");
    ensure!(is_local, "an example names another host: {documents}");
    Ok(documents)
}

fn one_node() -> DevClusterOptions {
    DevClusterOptions::one_node("{ kind: Queue, name: support }")
}

fn set_secret(cluster: &DevCluster, name: &str, value: &str) -> anyhow::Result<()> {
    let file = cluster.dir().join("secret");
    fs::write(&file, value)?;
    cluster.query(&["secret", "set", name, "--from-file", &file.to_string_lossy()]).map(drop)
}

fn column<'a>(rows: impl IntoIterator<Item = &'a Value>, name: &str) -> Vec<&'a str> {
    rows.into_iter().filter_map(|row| row[name].as_str()).collect()
}

#[test]
fn messages_receipts_and_replies_pass_through_smpp_and_http() -> anyhow::Result<()> {
    let centre = Centre::start(one_node())?;
    send_over_smpp(&centre)?;
    opt_out(&centre)?;
    send_over_http(&centre)?;
    send_as_an_agent(&centre)
}

fn send_over_smpp(centre: &Centre) -> anyhow::Result<()> {
    let Centre { cluster, carrier, .. } = centre;
    let (gsm, unicode) = ("Grüße @ 5 € [x] ".repeat(10), "Привет 😀 ".repeat(8));
    let (long, throttled) =
        (centre.send("0151 12340001", &gsm)?, centre.send(THROTTLED, &unicode)?);
    let (undelivered, refused) = (centre.send(UNDELIVERABLE, "Hi")?, centre.send(REFUSED, "Hi")?);
    cluster.query(&["sms", "send", BOB, "--template", "reminder", "--set", "name=Bob"])?;

    centre.wait(&long, "/state", "delivered")?;
    let segments = carrier.submits(ADA)?;
    ensure!(segments.len() == 2 && column(&segments, "text").concat() == gsm, "{segments:?}");
    for (segment, number) in segments.iter().zip(1..) {
        let header = json!([0, 3, segments[0]["header"][2], 2, number]);
        ensure!(segment["header"] == header && segment["coding"] == 0, "{segment}");
        ensure!(
            segment["from"] == "4930555000" && segment["fields"]["esm_class"] == 0x40,
            "{segment}"
        );
    }
    centre.wait(&undelivered, "/error", "the provider reported UNDELIV with error 011")?;
    centre.wait(&refused, "/error", "the SMSC returned ESME_RINVDSTADR (0x0b): invalid number")?;
    cluster.query_until(&["sms", "list", "--number", BOB], |it| it[0]["state"] == "delivered")?;
    let text = "Hello Bob, see you tomorrow. Reply STOP to opt out.";
    let submits = carrier.submits(BOB)?;
    ensure!(column(&submits, "text") == [text]);
    let fields = json!({
        "service_type": "", "source_addr_ton": 1, "source_addr_npi": 1, "dest_addr_ton": 1,
        "dest_addr_npi": 1, "esm_class": 0, "protocol_id": 0, "priority_flag": 0,
        "schedule_delivery_time": "", "validity_period": "", "registered_delivery": 1,
        "replace_if_present_flag": 0, "sm_default_msg_id": 0,
    });
    ensure!(submits[0]["fields"] == fields, "{submits:?}");

    // Each segment is throttled once, and accepted once.
    centre.wait(&throttled, "/state", "delivered")?;
    let segments = carrier.submits(THROTTLED)?;
    let accepted = column(segments.iter().filter(|it| it["throttled"] == false), "text");
    ensure!(segments.len() == 4 && accepted.concat() == unicode, "{segments:?}");
    ensure!(segments.iter().all(|segment| segment["coding"] == 8), "{segments:?}");
    carrier.wait_for_event("sms.updated", "state", "undelivered").map(drop)
}

fn opt_out(centre: &Centre) -> anyhow::Result<()> {
    centre.carrier.reply(BOB, &["Stop."])?;
    let refused = centre.cluster.query(&["sms", "send", BOB, "Hi"]).err().context("it was sent")?;
    ensure!(refused.to_string().contains("on the do-not-call list"), "{refused}");
    centre.wait("/do-not-call", "/entries/0/number", BOB)?;
    centre.carrier.wait_for_event("sms.received", "state", "opt-out").map(drop)
}

fn send_over_http(centre: &Centre) -> anyhow::Result<()> {
    let request =
        json!({ "to": ADA, "text": "Да & 😀", "provider": "web", "idempotency_key": "1" });
    let message = centre.send_as(&centre.admin, &request)?;
    ensure!(centre.send_as(&centre.admin, &request)? == message);
    centre.wait(&message, "/state", "sent")?;
    let requests = centre.carrier.log("requests")?;
    let basic = "Basic YWNtZTpodXNo";
    let expected =
        json!({ "To": ADA, "From": "+4930555001", "Body": "Да & 😀", "authorization": basic });
    ensure!(requests == [expected], "{requests:?}");
    centre.callback("fedcba9876543210", "Sid=SM1&Status=failed", 403)?;
    centre.callback(CALLBACK_KEY, "Sid=SM1&Status=delivered", 200)?;
    centre.wait(&message, "/state", "delivered")?;

    centre.callback(CALLBACK_KEY, "Sid=SM2&Body=Danke", 400)?;
    for _ in 0..2 {
        centre.callback(CALLBACK_KEY, "Sid=SM2&From=%2B4915112340001&Body=Danke", 200)?;
    }
    let replies =
        centre.cluster.query(&["sms", "list", "--number", ADA, "--direction", "inbound"])?;
    ensure!(replies[0]["text"] == "Danke" && replies[1].is_null(), "{replies}");
    Ok(())
}

fn send_as_an_agent(centre: &Centre) -> anyhow::Result<()> {
    let (anna, boris) = (centre.log_in("anna")?, centre.log_in("boris")?);
    let variables = json!([{ "name": "order", "value": "7" }]);
    let request = json!({ "to": ADA, "template": "receipt", "variables": variables });
    let message = centre.send_as(&anna, &request)?;
    centre.wait(&message, "/state", "delivered")?;
    centre.carrier.reply(ADA, &["Thank you, ", "спасибо 😀"])?;
    let reply = "Thank you, спасибо 😀";
    ensure!(centre.carrier.wait_for_event("sms.received", "text", reply)?["number"] == ADA);
    for (agent, texts, status) in
        [(&anna, &[reply, "Your order is 7."][..], 200), (&boris, &[], 404)]
    {
        let (_, list) = centre.request(agent, "GET", "/sms/messages?number=015112340001", "")?;
        let messages = list["messages"].as_array().with_context(|| list.to_string())?;
        ensure!(column(messages, "text") == texts, "{list}");
        ensure!(centre.request(agent, "GET", &message, "")?.0 == status);
    }
    Ok(())
}

#[test]
#[ignore = "starts another cluster; run by `make nightly`"]
fn flow_and_campaign_send_templates_and_keep_their_replies() -> anyhow::Result<()> {
    let centre = Centre::start(one_node())?;
    let Centre { cluster, carrier, .. } = &centre;
    let caller = TestCaller::open(&cluster.ports)?;
    let (call, _) = caller.call(cluster.sip(1), "5000")?;
    caller.send_dtmf(&call, "42")?;
    ensure!(carrier.wait_for_submit(CALLER)?["text"] == "Your order is 42.");
    caller.phone.hang_up(&call);
    carrier.reply(CALLER, &["Where is it?"])?;
    let event = carrier.wait_for_event("sms.received", "text", "Where is it?")?;
    let contact = format!("/contacts/{}", event["call_id"].as_str().context("no call ID")?);
    let contact = centre.wait(&contact, "/sms_messages/1/text", "Where is it?")?;
    ensure!(contact["sms_messages"][0]["template"] == "receipt", "{contact}");

    let numbers: Vec<String> = (0..30).map(|index| format!("+49151123410{index:02}1")).collect();
    let rows: Vec<String> = numbers.iter().map(|number| format!("{number},Ada")).collect();
    let file = cluster.dir().join("list.csv");
    fs::write(&file, format!("phone,name\n{}\n{BOB},Bob\n", rows.join("\n")))?;
    cluster.query(&["campaign", "import", "reminders", &file.to_string_lossy(), "--yes"])?;
    carrier.reply(BOB, &["unsubscribe"])?;
    cluster.query(&["campaign", "start", "reminders"])?;
    centre.wait("/campaigns/reminders", "/state", "finished")?;
    for number in &numbers {
        let submits = carrier.submits(number)?;
        let text = "Hello Ada, see you tomorrow. Reply STOP to opt out.";
        ensure!(column(&submits, "text") == [text], "{number}: {submits:?}");
    }
    ensure!(carrier.submits(BOB)?.is_empty(), "a contact who opted out got a message");
    // At the default of ten segments per second, 30 messages take 2.9 seconds.
    let submits = carrier.log("submits")?;
    let times: Vec<u64> = submits.iter().skip(1).filter_map(|it| it["at_ms"].as_u64()).collect();
    ensure!(times[29] - times[0] >= 2_500, "the rate limit was exceeded: {times:?}");
    let report = centre.wait("/campaigns/reminders/report", "/outcomes/0/name", "sent")?;
    ensure!(report["attempts"] == 30, "{report}");
    carrier.reply(&numbers[0], &["See you"])?;
    ensure!(carrier.wait_for_event("sms.received", "text", "See you")?["campaign"] == "reminders");
    Ok(())
}

#[test]
#[ignore = "waits for the lease of a killed worker to expire; run by `make nightly`"]
fn message_of_a_killed_worker_is_unknown_and_never_resent() -> anyhow::Result<()> {
    let mut centre = Centre::start(one_node())?;
    let interrupted = centre.send(UNANSWERED, "Only once")?;
    centre.carrier.wait_for_submit(UNANSWERED)?;
    centre.cluster.kill("w1")?;
    centre.cluster.restart("w1")?;
    centre.wait(&interrupted, "/state", "unknown")?;
    centre.carrier.wait_for_event("sms.updated", "state", "unknown")?;
    centre.wait(&centre.send(ADA, "Next")?, "/state", "delivered")?;
    hold_for("the interrupted message is not resent", Duration::from_secs(5), || {
        centre.carrier.submits(UNANSWERED).is_ok_and(|submits| submits.len() == 1)
    })?;
    let unknown = centre.cluster.query(&["sms", "list", "--state", "unknown"])?;
    ensure!(unknown[0]["text"] == "Only once" && unknown[1].is_null(), "{unknown}");

    // While the SMSC refuses the bind, messages wait.
    set_secret(&centre.cluster, "smpp-password", "wrong")?;
    centre.cluster.query_until(&["sms", "providers"], |providers| {
        providers[0]["error"].as_str().is_some_and(|error| error.contains("ESME_RINVPASWD"))
    })?;
    let waiting = centre.send(BOB, "Later")?;
    centre.cluster.query_until(&["sms", "providers"], |providers| providers[0]["queued"] == 1)?;
    set_secret(&centre.cluster, "smpp-password", "hush")?;
    centre.wait(&waiting, "/state", "delivered").map(drop)
}

#[test]
#[ignore = "starts PostgreSQL and another cluster; run by `make nightly`"]
fn stopping_node_waits_for_the_messages_of_its_embedded_worker() -> anyhow::Result<()> {
    let database = TestDatabase::postgres();
    let mut centre = Centre::start(DevClusterOptions {
        dev_flags: vec![format!("--database={}", database.url())],
        node_flags: vec![format!("--database={}", database.url())],
        ..one_node()
    })?;
    centre.cluster.kill("w1")?;
    // The killed worker may have held the session, whose lease must then expire.
    centre.wait(&centre.send(ADA, "First")?, "/state", "delivered")?;
    centre.send(UNANSWERED, "Slow")?;
    centre.carrier.wait_for_submit(UNANSWERED)?;

    let api = centre.cluster.process("n1")?.grpc;
    let Centre { cluster, carrier, .. } = &mut centre;
    std::thread::scope(|scope| {
        let stopping = scope.spawn(|| cluster.terminate("n1"));
        wait_for("the node closes its port", || std::net::TcpStream::connect(api).err())?;
        hold_for("the process waits for the SMSC", Duration::from_secs(2), || {
            !stopping.is_finished()
        })?;
        carrier.release()?;
        stopping.join().ok().context("the thread panicked")?
    })?;
    let sessions = centre.carrier.log("sessions")?;
    ensure!(sessions.last().is_some_and(|last| last == "unbind"), "{sessions:?}");
    centre.cluster.restart("n1")?;
    // The receipt can arrive after the unbind.
    centre
        .cluster
        .query_until(&["sms", "list", "--number", UNANSWERED], |messages| {
            messages[0]["state"] == "sent" || messages[0]["state"] == "delivered"
        })
        .map(drop)
}

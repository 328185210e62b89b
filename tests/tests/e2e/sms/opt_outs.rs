//! Tests the Twilio example, separate SMPP binds, automatic replies and opt-outs during an outage.

use nix::{
    sys::signal::{Signal, kill},
    unistd::Pid,
};
use tests::processes::doc_command_runner::read_page;

use super::*;

const CAROL: &str = "+12025550121";
const DAVE: &str = "+12025550122";
const ERIN: &str = "+12025550123";
const FRANK: &str = "+12025550124";
const TWILIO_CONFIRMATION: &str =
    "Acme: You are unsubscribed and will get no more messages. Reply START to subscribe again.";

impl Centre {
    pub(super) fn send_through(&self, provider: &str, to: &str) -> anyhow::Result<String> {
        self.send_as(&self.admin, &json!({ "to": to, "text": "Grüße & 😀", "provider": provider }))
    }

    fn twilio_url(&self) -> String {
        format!("http://{}/sms/callback/main/twilio", self.desk)
    }

    /// Delivers a reply as Twilio does, and checks the response.
    pub(super) fn twilio_reply(&self, fields: &Value) -> anyhow::Result<()> {
        let reply = json!({ "url": self.twilio_url(), "fields": fields });
        let response = self.carrier.twilio_reply(&reply)?;
        let expected = json!({ "status": 200, "type": "text/xml", "body": "<Response/>" });
        ensure!(response == expected, "{fields}: {response}");
        Ok(())
    }

    pub(super) fn is_listed(&self, number: &str) -> anyhow::Result<bool> {
        let path = format!("/do-not-call?number={}", number.replace('+', "%2B"));
        let (status, list) = self.request(&self.admin, "GET", &path, "")?;
        ensure!(status == 200, "{list}");
        Ok(list["entries"][0]["number"] == number)
    }

    /// Returns the texts of the outbound messages to a number, newest first, whatever their state.
    fn texts_to(&self, number: &str) -> anyhow::Result<Vec<String>> {
        let list = ["sms", "list", "--direction", "outbound", "--number", number];
        let messages = self.cluster.query(&list)?;
        let texts = column(messages.as_array().context("no list")?, "text");
        Ok(texts.into_iter().map(str::to_owned).collect())
    }
}

#[test]
fn twilio_example_and_separate_binds_honour_opt_outs() -> anyhow::Result<()> {
    let mut centre = Centre::start(one_node())?;
    send_through_twilio(&centre)?;
    refuse_unsigned_callbacks(&centre)?;
    reply_through_twilio(&centre)?;
    use_separate_binds(&centre)?;
    reply_through_smpp(&centre)?;
    opt_out_while_the_worker_is_down(&mut centre)
}

fn send_through_twilio(centre: &Centre) -> anyhow::Result<()> {
    centre.wait(&centre.send_through("twilio", CAROL)?, "/state", "delivered")?;
    let expected = json!({
        "To": CAROL, "From": "+12025550100", "Body": "Grüße & 😀", "StatusCallback": centre.twilio_url(),
    });
    ensure!(centre.carrier.log("twilio")? == [expected]);

    let refused = "the provider returned HTTP status 400 Bad Request with error";
    let reported = "the provider reported";
    for (digits, state, error) in [
        ("10", "blocked", format!("{refused} 21610: the recipient has opted out")),
        ("11", "failed", format!("{refused} 21211: invalid number")),
        ("14", "failed", format!("{refused} 21614: invalid number")),
        ("06", "undelivered", format!("{reported} undelivered with error 30006: invalid number")),
        (
            "07",
            "blocked",
            format!("{reported} failed with error 21610: the recipient has opted out"),
        ),
    ] {
        let number = format!("+120255501{digits}");
        let message = centre.wait(&centre.send_through("twilio", &number)?, "/state", state)?;
        ensure!(message["error"] == error, "{message}");
        ensure!(centre.is_listed(&number)? == (state == "blocked"), "{number}");
    }
    Ok(())
}

fn refuse_unsigned_callbacks(centre: &Centre) -> anyhow::Result<()> {
    let fields = json!({ "From": CAROL, "Body": "STOP" });
    let reply = json!({ "url": centre.twilio_url(), "fields": fields, "token": "another token" });
    ensure!(centre.carrier.twilio_reply(&reply)?["status"] == 403);

    // The auth token is not accepted as a key either.
    let line = format!("POST /sms/callback/main/twilio?key={}", SECRETS[0].1);
    let headers = "Content-Type: application/x-www-form-urlencoded";
    let (head, _) = http_client::send(centre.desk, &line, headers, "From=12025550121&Body=STOP")?;
    ensure!(head.contains(" 403 ") && !centre.is_listed(CAROL)?, "{head}");
    Ok(())
}

fn reply_through_twilio(centre: &Centre) -> anyhow::Result<()> {
    // Twilio has answered each of these itself.
    for (fields, is_listed) in [
        (json!({ "From": DAVE, "Body": "Stop" }), true),
        (json!({ "From": DAVE, "Body": "Yes", "OptOutType": "START" }), false),
        (json!({ "From": DAVE, "Body": "Stop" }), true),
        (json!({ "From": DAVE, "Body": "START" }), false),
        (json!({ "From": DAVE, "Body": "Ayuda", "OptOutType": "HELP" }), false),
        (json!({ "From": DAVE, "Body": "Salir", "OptOutType": "STOP" }), true),
    ] {
        centre.twilio_reply(&fields)?;
        ensure!(centre.is_listed(DAVE)? == is_listed, "{fields}");
    }
    ensure!(centre.texts_to(DAVE)?.is_empty());

    centre.twilio_reply(&json!({ "From": CAROL, "Body": "Wrong number" }))?;
    centre.carrier.wait_for_event("sms.received", "intent", "possible-opt-out")?;
    let pending = centre.cluster.query(&["sms", "list", "--review", "pending"])?;
    let id = pending[0]["id"].as_str().with_context(|| pending.to_string())?;
    let (path, decision) = (format!("/sms/messages/{id}/review"), r#"{"decision": "opt-out"}"#);
    ensure!(centre.request(&centre.log_in("anna")?, "POST", &path, decision)?.0 == 403);
    ensure!(centre.request(&centre.admin, "POST", &path, r#"{"decision": "no"}"#)?.0 == 400);
    ensure!(centre.cluster.query(&["sms", "review", id, "dismiss"])?["review"] == "dismissed");
    ensure!(!centre.is_listed(CAROL)?);

    let (_, message) = centre.request(&centre.admin, "POST", &path, decision)?;
    ensure!(message["review"] == "opted-out" && centre.is_listed(CAROL)?, "{message}");
    wait_for("Twilio gets the confirmation", || {
        let messages = centre.carrier.log("twilio").ok()?;
        messages.into_iter().find(|it| it["To"] == CAROL && it["Body"] == TWILIO_CONFIRMATION)
    })
    .map(drop)
}

fn use_separate_binds(centre: &Centre) -> anyhow::Result<()> {
    centre.wait(&centre.send_through("two-binds", ADA)?, "/state", "delivered")?;

    centre.carrier.refuse_receiver()?;
    centre.cluster.query_until(&["sms", "providers"], |providers| {
        let errors = column(providers.as_array().into_iter().flatten(), "error");
        errors.iter().any(|error| error.starts_with("receiver bind: "))
    })?;
    let waiting = centre.send_through("two-binds", ADA)?;
    centre.carrier.accept_receiver(ADA, "Stop texting me")?;
    centre.wait(&waiting, "/state", "blocked")?;
    ensure!(centre.carrier.submits(ADA)?.len() == 1);
    Ok(())
}

fn reply_through_smpp(centre: &Centre) -> anyhow::Result<()> {
    let Centre { cluster, carrier, desk, .. } = centre;
    centre.wait(&centre.send_through("carrier", "+4915112340021")?, "/state", "delivered")?;
    let binds = || Some(carrier.log("sessions").ok()?.iter().filter(|it| *it == "bind").count());
    let binds_before = binds();
    cluster.apply(&examples(&read_page("guides/campaigns/sms-opt-outs.md")?, carrier, *desk)?)?;
    wait_for("the provider binds again", || (binds() > binds_before).then_some(()))?;
    centre.wait(&centre.send_through("carrier", "+4915112340021")?, "/state", "delivered")?;

    for reply in ["Arret", "STOP", "Help", "start"] {
        carrier.reply(BOB, &[reply])?;
    }
    let submits = wait_for("three replies are sent", || {
        carrier.submits(BOB).ok().filter(|submits| submits.len() >= 3)
    })?;
    let mut texts = column(&submits, "text");
    texts.sort_unstable();
    let expected = [
        "Acme: For help, call +49 30 555000. Reply STOP to opt out.",
        "Acme: You are subscribed again. Reply STOP to opt out.",
        "Acme: You are unsubscribed and will get no more messages.",
    ];
    ensure!(texts == expected && centre.texts_to(BOB)?.len() == 3, "{texts:?}");
    ensure!(!centre.is_listed(BOB)?);
    Ok(())
}

fn opt_out_while_the_worker_is_down(centre: &mut Centre) -> anyhow::Result<()> {
    // This message waits in the outbox until its provider can bind again.
    centre.carrier.refuse_receiver()?;
    centre.cluster.query_until(&["sms", "providers"], |providers| {
        column(providers.as_array().into_iter().flatten(), "state").contains(&"failing")
    })?;
    let waiting = centre.send_through("two-binds", ERIN)?;

    // A killed worker would keep its leases, for which the test would have to wait.
    kill(Pid::from_raw(centre.cluster.pid("w1")?), Signal::SIGTERM)?;
    wait_for("the worker exits", || centre.cluster.pid("w1").err())?;
    centre.carrier.accept_receiver(BOB, "Thanks")?;
    for (from, text) in [(ERIN, "Please stop"), (FRANK, "Unsubscribe me"), (DAVE, "Not interested")]
    {
        centre.twilio_reply(&json!({ "From": from, "Body": text }))?;
    }
    // The report is incomplete, because the database is down.
    let erasure = centre.cluster.cordctl(&["forget", FRANK, "--yes", "-o", "json"])?;
    let report: Value = serde_json::from_slice(&erasure.stdout)?;
    let mut stores = report["stores"].as_array().into_iter().flatten();
    ensure!(stores.any(|it| it["store"] == "SMS buffer" && it["found"] == 1), "{report}");

    centre.cluster.restart("w1")?;
    centre.wait(&waiting, "/state", "blocked")?;
    ensure!(centre.carrier.submits(ERIN)?.is_empty());
    ensure!(centre.is_listed(ERIN)? && centre.texts_to(ERIN)?[0] == TWILIO_CONFIRMATION);
    let erased = centre.cluster.query(&["sms", "list", "--number", FRANK])?;
    ensure!(centre.is_listed(FRANK)? && erased == json!([]), "{erased}");
    centre.wait("/sms/messages?review=pending", "/messages/0/text", "Not interested").map(drop)
}

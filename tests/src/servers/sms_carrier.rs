//! Runs `tests/browser/sms-carrier.mjs`, which has an SMSC, HTTP providers and a webhook receiver.

use std::{
    io::{BufRead as _, BufReader},
    net::SocketAddr,
    path::Path,
    process::{Child, Command, Stdio},
};

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};

use crate::{condition_polling::wait_for, http_client};

/// The carrier's process, which is killed on drop.
#[derive(Debug)]
pub struct SmsCarrier {
    child: Child,
    /// The SMSC's port on 127.0.0.1.
    pub smpp_port: u16,
    /// The port on which the account `pair` binds as a receiver.
    pub receiver_port: u16,
    /// The address of the HTTP provider and the webhook receiver.
    pub http: SocketAddr,
}

impl SmsCarrier {
    /// Starts the carrier on free loopback ports.
    pub fn start() -> anyhow::Result<Self> {
        let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("browser/sms-carrier.mjs");
        let mut command = Command::new("node");
        let mut child = command.arg(script).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
        let mut line = String::new();
        BufReader::new(child.stdout.take().context("no output")?).read_line(&mut line)?;
        let ports: Vec<u16> = line.split_whitespace().filter_map(|it| it.parse().ok()).collect();
        let [smpp_port, receiver_port, http] = ports[..] else {
            anyhow::bail!("the carrier did not start");
        };
        Ok(Self { child, smpp_port, receiver_port, http: ([127, 0, 0, 1], http).into() })
    }

    /// Returns the `sessions`, `submits`, `requests`, `twilio` messages or `webhooks` so far.
    pub fn log(&self, name: &str) -> anyhow::Result<Vec<Value>> {
        Ok(serde_json::from_value(self.post("/log", &Value::Null)?[name].take())?)
    }

    /// Returns the segments that were submitted for a number, including those that were refused.
    pub fn submits(&self, number: &str) -> anyhow::Result<Vec<Value>> {
        let mut submits = self.log("submits")?;
        submits.retain(|submit| submit["to"] == number.trim_start_matches('+'));
        Ok(submits)
    }

    /// Waits until a segment is submitted for a number, and returns it.
    pub fn wait_for_submit(&self, number: &str) -> anyhow::Result<Value> {
        wait_for(&format!("the SMSC gets a message for {number}"), || {
            self.submits(number).ok()?.pop()
        })
    }

    /// Waits for a webhook event whose `data` has this value in a field, and returns the data.
    pub fn wait_for_event(
        &self,
        event_type: &str,
        field: &str,
        value: &str,
    ) -> anyhow::Result<Value> {
        wait_for(&format!("the event {event_type} with {field} {value:?}"), || {
            let mut events = self.log("webhooks").ok()?.into_iter();
            let event = events.find(|it| it["type"] == event_type && it["data"][field] == value);
            event.map(|mut event| event["data"].take())
        })
    }

    /// Delivers a reply over SMPP with one segment for each part, and checks that it is acknowledged.
    pub fn reply(&self, number: &str, parts: &[&str]) -> anyhow::Result<()> {
        let reply = json!({ "from": number.trim_start_matches('+'), "parts": parts });
        let statuses = self.post("/deliver", &reply)?;
        ensure!(statuses == json!(vec![0; parts.len()]), "the reply was refused: {statuses}");
        Ok(())
    }

    /// Delivers a message to another number than the provider's `sender`.
    pub fn reply_to(&self, number: &str, to: &str, text: &str) -> anyhow::Result<()> {
        let [from, to] = [number, to].map(|it| it.trim_start_matches('+'));
        let statuses =
            self.post("/deliver", &json!({ "from": from, "to": to, "parts": [text] }))?;
        ensure!(statuses == json!([0]), "the message was refused: {statuses}");
        Ok(())
    }

    /// Delivers only one of a reply's segments, and checks that it is acknowledged.
    pub fn reply_part(&self, number: &str, parts: &[&str], index: usize) -> anyhow::Result<()> {
        let reply =
            json!({ "from": number.trim_start_matches('+'), "parts": parts, "only": index });
        let statuses = self.post("/deliver", &reply)?;
        ensure!(statuses == json!([0]), "the segment was refused: {statuses}");
        Ok(())
    }

    /// Has the Twilio mock post `fields` to `url`, signed with the account's auth token or `token`.
    /// Returns the response's `status`, `type` and `body`.
    pub fn twilio_reply(&self, reply: &Value) -> anyhow::Result<Value> {
        self.post("/twilio-reply", reply)
    }

    /// Ends the receiver bind of the account `pair`, and refuses new ones.
    pub fn refuse_receiver(&self) -> anyhow::Result<()> {
        self.post("/refuse-receiver", &Value::Null).map(drop)
    }

    /// Accepts the receiver bind again, and delivers a held reply shortly after it.
    pub fn accept_receiver(&self, number: &str, text: &str) -> anyhow::Result<()> {
        let reply = json!({ "from": number.trim_start_matches('+'), "parts": [text] });
        self.post("/accept-receiver", &reply).map(drop)
    }

    /// Sends the responses that the SMSC has withheld.
    pub fn release(&self) -> anyhow::Result<()> {
        self.post("/release", &Value::Null).map(drop)
    }

    fn post(&self, path: &str, body: &Value) -> anyhow::Result<Value> {
        Ok(serde_json::from_str(&http_client::post(self.http, path, "", &body.to_string())?.1)?)
    }
}

impl Drop for SmsCarrier {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

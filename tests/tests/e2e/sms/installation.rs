//! A centre with SMS inboxes whose worker reaches PostgreSQL over a link that can fail.

use std::{
    process::Command,
    time::{Duration, Instant},
};

use anyhow::{Context as _, ensure};
use history_db::testing::TestDatabase;
use serde_json::Value;
use tests::{
    condition_polling::wait_for_command_with_timeout,
    fixtures::conversation_fixture::{ConversationClient, texts},
    processes::dev_cluster::DevClusterOptions,
    servers::faulty_link::FaultyLink,
};

use super::{ADA, CALLBACK_KEY, Centre, inboxes::conversation_of};

/// The provider `twilio` has no inbox.
const INBOXES: &str = "\
--- { kind: Queue, name: texts, channel: sms }
--- { kind: Inbox, name: web-number, type: sms, provider: web, route: { queue: texts } }
--- { kind: Inbox, name: smpp-number, type: sms, provider: carrier, route: { queue: texts } }
";
/// Twilio gives up after this time, whatever its retry policy is.
const PROVIDER_PATIENCE: Duration = Duration::from_secs(15);
/// It allows for the locks and the leases that a faulty worker keeps.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(90);

pub(super) struct Installation {
    pub(super) centre: Centre,
    pub(super) api: ConversationClient,
    pub(super) database_link: FaultyLink,
    pub(super) database: TestDatabase,
    /// The acknowledged messages of `ADA`.
    pub(super) written: Vec<String>,
}

impl Installation {
    pub(super) fn start(mut options: DevClusterOptions) -> anyhow::Result<Self> {
        let database = TestDatabase::postgres();
        let server = database.url().split(['@', '/']).nth(3).context("the URL has no host")?;
        let database_link = FaultyLink::start(server.parse()?)?;
        let port = database_link.address.port();
        options
            .dev_flags
            .push(format!("--database=postgres://cordboard@localhost:{port}/cordboard"));

        let centre = Centre::start(options)?;
        centre.cluster.apply(INBOXES)?;
        let api = ConversationClient { desk: centre.desk, credentials: centre.admin.clone() };
        Ok(Self { centre, api, database_link, database, written: Vec::new() })
    }

    /// Delivers a message as an HTTP provider does, which repeats it only briefly.
    pub(super) fn deliver(&self, from: &str, text: &str) -> anyhow::Result<()> {
        let from = from.trim_start_matches('+');
        let form = format!("Sid={from}{text}&From=%2B{from}&Body={text}").replace(' ', "+");
        let began = Instant::now();
        wait_for_command_with_timeout(
            &format!("{text:?} is acknowledged"),
            PROVIDER_PATIENCE,
            || self.centre.callback(CALLBACK_KEY, &form, 200).ok(),
        )?;
        ensure!(began.elapsed() < PROVIDER_PATIENCE, "{text:?} took {:?}", began.elapsed());
        Ok(())
    }

    /// Delivers the next messages of `ADA`.
    pub(super) fn write(&mut self, count: usize) -> anyhow::Result<()> {
        for _ in 0..count {
            let text = format!("Message {}", self.written.len());
            self.deliver(ADA, &text)?;
            self.written.push(text);
        }
        Ok(())
    }

    /// Waits until the conversation of `ADA` has each of her messages once and in order.
    pub(super) fn wait_for_written(&self) -> anyhow::Result<Value> {
        let shown = wait_for_recovery("the messages are in their conversation", || {
            let shown = self.api.conversation(&conversation_of(&self.api, ADA)?).ok()?;
            (texts(&shown).len() >= self.written.len()).then_some(shown)
        })?;
        ensure!(texts(&shown) == self.written, "{:?}", texts(&shown));
        Ok(shown)
    }

    pub(super) fn wait_until_spool_has(&self, count: u64) -> anyhow::Result<()> {
        wait_for_recovery(&format!("{count} SMS wait"), || {
            let status = self.centre.cluster.query(&["status"]).ok()?;
            (status["sms_waiting"].as_u64().unwrap_or(0) == count
                && status["sms_spool_left_ms"].is_u64() == (count > 0))
                .then_some(())
        })
    }
}

pub(super) fn wait_for_recovery<T>(
    description: &str,
    poll: impl FnMut() -> Option<T>,
) -> anyhow::Result<T> {
    wait_for_command_with_timeout(description, RECOVERY_TIMEOUT, poll)
}

/// Converts a time of the REST API to Unix milliseconds.
pub(super) fn time_ms(time: &Value) -> anyhow::Result<u64> {
    let time = time.as_str().context("the time is missing")?;
    let output = Command::new("date").args(["--date", time, "+%s%3N"]).output()?;
    Ok(String::from_utf8(output.stdout)?.trim().parse()?)
}

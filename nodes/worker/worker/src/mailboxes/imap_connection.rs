//! A read-only IMAP connection to one folder (RFC 3501).
//!
//! The library only parses responses. Its client would let a server make it allocate 512 MB, and
//! would quote e-mails in its errors.

use std::{mem::take, time::Duration};

use async_imap::imap_proto::{AttributeValue, Capability, MailboxDatum, Response, ResponseCode};
use base64::{Engine as _, engine::general_purpose::STANDARD};
use mail::imap_syntax::{folder_name, parse_internal_date, quoted};
use proto::v1::{MailProtocol, MailTlsMode};
use tokio::{
    io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader},
    time::{Instant, timeout, timeout_at},
};

use super::{Mailbox, mail_servers::Credentials};
use crate::outbound_http::EgressStream;

/// How long the server has for a command.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(30);
/// How long it has in addition for each megabyte of an e-mail.
const MEGABYTE_TIMEOUT: Duration = Duration::from_secs(10);
/// The maximum size of a response without its e-mail. It holds the UIDs of 500,000 e-mails.
const RESPONSE_BYTES_MAX: usize = 4 << 20;
/// The parser recurses into lists, and no response that we ask for has more of them.
const LISTS_MAX: usize = 16;
/// How often IDLE is renewed. This also detects a dead connection or a missed notification.
const IDLE_RENEWAL: Duration = Duration::from_secs(60);
/// How often a server without IDLE is polled.
const POLL_INTERVAL: Duration = Duration::from_secs(5);
/// The tag of all commands, of which only one is in progress at a time.
const TAG: &str = "c ";

pub(super) struct ImapConnection {
    stream: BufReader<EgressStream>,
    /// The folder's `UIDVALIDITY`.
    pub(super) uid_validity: u32,
    /// The highest UID that the folder is known to have assigned.
    pub(super) highest_uid: u32,
    supports_idle: bool,
    is_idling: bool,
    /// When the folder must be searched for new mail again.
    search_at: Instant,
    /// The results of the current command.
    found: Vec<u32>,
    fetched: Option<FetchedEmail>,
    /// The UID that the current command fetches, and how many of its bytes.
    requested: (u32, usize),
}

/// The start of an e-mail, or all of it.
pub(super) struct FetchedEmail {
    pub(super) bytes: Vec<u8>,
    /// Its `INTERNALDATE` in Unix milliseconds.
    pub(super) arrived_ms: Option<u64>,
    /// True if it has the flag `\Answered`.
    pub(super) is_answered: bool,
}

/// A response that the client must act on.
enum Event {
    /// The server waits for the rest of a command.
    Continue,
    /// The command has ended. The error is the server's reason.
    Done(Result<(), String>),
    Untagged,
}

impl ImapConnection {
    /// Connects, logs in and opens the folder.
    pub(super) async fn open(mailbox: &Mailbox<'_>) -> Result<Self, String> {
        let server = mailbox.server(MailProtocol::Imap);
        let credentials = mailbox.credentials(&server).await?;
        let mut connection = Self::new(mailbox.connect(&server).await?);
        let greeting = timeout(COMMAND_TIMEOUT, connection.read_event()).await;
        greeting
            .map_err(|_| "the IMAP server sent no greeting; check its port and tls".to_owned())??;

        if server.tls() == MailTlsMode::Starttls {
            connection.run("STARTTLS", "STARTTLS").await?;
            // Dropping the buffer discards whatever arrived before the encryption.
            let plain = connection.stream.into_inner();
            let encrypted = plain.start_tls(&mailbox.shared.transport, &server.host).await;
            connection = Self::new(encrypted.map_err(|error| error.detail)?);
        }
        if let Some(credentials) = credentials {
            connection.log_in(&server.user, credentials).await?;
        }
        connection.run("CAPABILITY", "CAPABILITY").await?;

        let folder = &mailbox.settings.folder;
        let examine = format!("EXAMINE {}", folder_name(folder));
        connection.run(&examine, &format!("the folder {folder}")).await?;
        if connection.highest_uid == 0 {
            // An old server sends no UIDNEXT.
            connection.search("ALL").await?;
            connection.search_at = Instant::now();
        }
        Ok(connection)
    }

    fn new(stream: EgressStream) -> Self {
        Self {
            stream: BufReader::new(stream),
            uid_validity: 0,
            highest_uid: 0,
            supports_idle: false,
            is_idling: false,
            search_at: Instant::now(),
            found: Vec::new(),
            fetched: None,
            requested: (0, 0),
        }
    }

    async fn log_in(&mut self, user: &str, credentials: Credentials) -> Result<(), String> {
        let what = "the login";
        match credentials {
            Credentials::Password(password) => {
                let outcome = match quoted(user).zip(quoted(&password)) {
                    Some((user, password)) => {
                        self.run(&format!("LOGIN {user} {password}"), what).await
                    }
                    None => {
                        self.authenticate("PLAIN", &format!("\0{user}\0{password}"), what).await
                    }
                };
                // A server may quote the command that it refuses.
                outcome.map_err(|error| error.replace(&format!("\"{password}\""), "PASSWORD"))
            }
            Credentials::Token(token, slot) => {
                let response = format!("user={user}\x01auth=Bearer {token}\x01\x01");
                self.authenticate("XOAUTH2", &response, what)
                    .await
                    .inspect_err(|_| slot.discard(&token))
            }
        }
    }

    async fn authenticate(
        &mut self,
        mechanism: &str,
        response: &str,
        what: &str,
    ) -> Result<(), String> {
        self.exchange(&format!("{TAG}AUTHENTICATE {mechanism}"), what).await?;
        // A server reports a failure as a second challenge, and refuses after an empty response.
        if self.exchange(&STANDARD.encode(response), what).await? {
            self.exchange("", what).await?;
        }
        Ok(())
    }

    /// Waits until the folder may have new mail, and returns false if the deadline comes first.
    pub(super) async fn wait_for_mail(&mut self, deadline: Instant) -> Result<bool, String> {
        if self.supports_idle && !self.is_idling && Instant::now() < self.search_at {
            match self.exchange(&format!("{TAG}IDLE"), "IDLE").await {
                Ok(true) => self.is_idling = true,
                // A lost connection also fails the next command.
                Ok(false) | Err(_) => {
                    (self.supports_idle, self.search_at) = (false, Instant::now())
                }
            }
        }
        while Instant::now() < self.search_at {
            // Filling the buffer loses nothing if it is cancelled, unlike reading a response.
            if timeout_at(deadline.min(self.search_at), self.stream.fill_buf()).await.is_err() {
                return Ok(self.search_at <= deadline);
            }
            let event =
                timeout(COMMAND_TIMEOUT, self.read_event()).await.map_err(|_| timed_out())??;
            if matches!(event, Event::Done(_)) {
                (self.is_idling, self.search_at) = (false, Instant::now());
            } else if Instant::now() >= deadline {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Returns the UIDs that match the criteria, in ascending order.
    pub(super) async fn search(&mut self, criteria: &str) -> Result<Vec<u32>, String> {
        // Some servers show new mail only after a NOOP.
        self.run("NOOP", "NOOP").await?;
        self.search_at =
            Instant::now() + if self.supports_idle { IDLE_RENEWAL } else { POLL_INTERVAL };
        self.found.clear();
        self.run(&format!("UID SEARCH {criteria}"), "a search").await?;

        let mut found = take(&mut self.found);
        found.sort_unstable();
        found.dedup();
        self.highest_uid = self.highest_uid.max(found.last().copied().unwrap_or_default());
        Ok(found)
    }

    /// Returns up to `bytes_max` bytes of an e-mail, or `None` if it has been deleted.
    pub(super) async fn fetch(
        &mut self,
        uid: u32,
        bytes_max: usize,
    ) -> Result<Option<FetchedEmail>, String> {
        (self.requested, self.fetched) = ((uid, bytes_max), None);
        let command =
            format!("UID FETCH {uid} (UID FLAGS INTERNALDATE BODY.PEEK[]<0.{bytes_max}>)");
        let outcome = self.run(&command, "to deliver an e-mail").await;
        self.requested = (0, 0);
        outcome?;

        // A response that cannot be parsed must not pass for a deleted e-mail.
        let fetched = self.fetched.take();
        if fetched.is_none() && self.search(&format!("UID {uid}")).await?.contains(&uid) {
            return Err("the IMAP server lists an e-mail, but does not deliver it".to_owned());
        }
        Ok(fetched)
    }

    /// Makes the next wait for mail return at once.
    pub(super) fn search_soon(&mut self) {
        self.search_at = Instant::now();
    }

    /// Runs a command. `what` completes the sentence "the IMAP server refused".
    async fn run(&mut self, command: &str, what: &str) -> Result<(), String> {
        if take(&mut self.is_idling) {
            self.exchange("DONE", "to end IDLE").await?;
        }
        match self.exchange(&format!("{TAG}{command}"), what).await? {
            true => Err("the IMAP server sent an unexpected continuation request".to_owned()),
            false => Ok(()),
        }
    }

    /// Sends a line, and returns true if the server asks for another.
    async fn exchange(&mut self, line: &str, what: &str) -> Result<bool, String> {
        let megabytes = u32::try_from(self.requested.1 >> 20).unwrap_or_default();
        let exchange = async {
            let line = format!("{line}\r\n");
            self.stream.write_all(line.as_bytes()).await.map_err(|error| lost(&error))?;
            self.stream.flush().await.map_err(|error| lost(&error))?;
            loop {
                match self.read_event().await? {
                    Event::Continue => return Ok(true),
                    Event::Done(Ok(())) => return Ok(false),
                    Event::Done(Err(reason)) => {
                        return Err(format!("the IMAP server refused {what}: {reason}"));
                    }
                    Event::Untagged => {}
                }
            }
        };
        timeout(COMMAND_TIMEOUT + MEGABYTE_TIMEOUT * megabytes, exchange)
            .await
            .map_err(|_| timed_out())?
    }

    async fn read_event(&mut self) -> Result<Event, String> {
        let (response, lists) = self.read_response().await?;
        let start = String::from_utf8_lossy(&response[..response.len().min(200)]);
        let text = start.lines().next().unwrap_or_default();
        if text.starts_with('+') {
            return Ok(Event::Continue);
        }
        if let Some(status) = text.strip_prefix(TAG) {
            let is_ok = status.get(..2).is_some_and(|word| word.eq_ignore_ascii_case("OK"));
            return Ok(Event::Done(if is_ok { Ok(()) } else { Err(status.to_owned()) }));
        }
        if let Some(reason) = text.strip_prefix("* BYE") {
            return Err(format!("the IMAP server closed the connection:{reason}"));
        }
        if !text.starts_with("* ") {
            return Err("the server does not speak IMAP; check its port and tls".to_owned());
        }

        match (lists <= LISTS_MAX).then(|| Response::parse(&response)) {
            Some(Ok((_, parsed))) => self.record(parsed)?,
            // Missing a result would skip mail. Other responses do not matter.
            _ if text.starts_with("* SEARCH") => {
                return Err("the IMAP server sent an invalid search result".to_owned());
            }
            _ => {}
        }
        Ok(Event::Untagged)
    }

    /// Returns one response with its literals, and the number of its opening parentheses.
    async fn read_response(&mut self) -> Result<(Vec<u8>, usize), String> {
        let bytes_max = RESPONSE_BYTES_MAX + self.requested.1;
        let too_large = || "the IMAP server sent a response that is too large".to_owned();
        let (mut response, mut lists) = (Vec::new(), 0);
        loop {
            let start = response.len();
            let mut limited = (&mut self.stream).take((bytes_max - start) as u64);
            limited.read_until(b'\n', &mut response).await.map_err(|error| lost(&error))?;
            let line = &response[start..];
            if !line.ends_with(b"\n") {
                let closed = || "the IMAP server closed the connection".to_owned();
                return Err(if response.len() == bytes_max { too_large() } else { closed() });
            }
            lists += line.iter().filter(|byte| **byte == b'(').count();

            let Some(size) = literal_size(line) else { return Ok((response, lists)) };
            if size > bytes_max - response.len() {
                return Err(too_large());
            }
            // If the connection ends within the literal, the next line is missing too.
            response.reserve(size + 2);
            let mut literal = (&mut self.stream).take(size as u64);
            literal.read_to_end(&mut response).await.map_err(|error| lost(&error))?;
        }
    }

    fn record(&mut self, response: Response<'_>) -> Result<(), String> {
        match response {
            Response::Capabilities(list) => {
                let is_idle = |it: &Capability<'_>| matches!(it, Capability::Atom(name) if name.eq_ignore_ascii_case("IDLE"));
                self.supports_idle = list.iter().any(is_idle);
            }
            Response::Data { outcome, .. } => match outcome.code {
                Some(ResponseCode::UidValidity(value)) => {
                    if self.uid_validity != 0 && self.uid_validity != value {
                        return Err("the folder's UIDVALIDITY has changed".to_owned());
                    }
                    self.uid_validity = value;
                }
                Some(ResponseCode::UidNext(next)) => self.highest_uid = next.saturating_sub(1),
                _ => {}
            },
            Response::MailboxData(MailboxDatum::Exists(_)) => self.search_soon(),
            Response::MailboxData(MailboxDatum::Search(uids)) => {
                if self.found.len() > RESPONSE_BYTES_MAX {
                    return Err("the IMAP server sent too many search results".to_owned());
                }
                self.found.extend(uids);
            }
            Response::Fetch(_, attributes)
                if attributes.contains(&AttributeValue::Uid(self.requested.0)) =>
            {
                let mut bytes = None;
                let mut arrived_ms = None;
                let mut is_answered = false;
                for attribute in attributes {
                    match attribute {
                        AttributeValue::BodySection { data, .. } => bytes = data,
                        AttributeValue::Flags(flags) => {
                            is_answered =
                                flags.iter().any(|it| it.eq_ignore_ascii_case("\\Answered"));
                        }
                        AttributeValue::InternalDate(date) => {
                            arrived_ms = parse_internal_date(&date)
                        }
                        _ => {}
                    }
                }
                if let Some(bytes) = bytes {
                    self.fetched =
                        Some(FetchedEmail { bytes: bytes.into_owned(), arrived_ms, is_answered });
                }
            }
            _ => {}
        }
        Ok(())
    }
}

/// Returns the size of the literal that a line announces at its end, as in `{1234}`.
fn literal_size(line: &[u8]) -> Option<usize> {
    let before = line.trim_ascii_end().strip_suffix(b"}")?;
    let start = before.iter().rposition(|byte| *byte == b'{')?;
    str::from_utf8(&before[start + 1..]).ok()?.parse().ok()
}

fn lost(error: &std::io::Error) -> String {
    format!("the connection to the IMAP server was lost: {error}")
}

fn timed_out() -> String {
    "the IMAP server did not answer in time".to_owned()
}

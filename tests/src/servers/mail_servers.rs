//! Private instances of Dovecot and Postfix. `tests/servers/mail_servers.py` describes their users.

use std::{
    fs,
    io::{BufRead as _, BufReader, Write as _},
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    sync::{Mutex, PoisonError},
};

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::{
    condition_polling::wait_for,
    port_reservation::ReservedPortRange,
    processes::{cli_runner::combined_output, cluster_client::ClusterClient},
};

/// The password of every user, and the secret and refresh token of the OAuth client.
pub const SECRET: &str = "a-secret";

/// The running servers, which stop when this is dropped.
#[derive(Debug)]
pub struct MailServers {
    script: Mutex<Child>,
    /// The ports `imap`, `imaps`, `smtp`, `submission`, `submissions` and `token`.
    pub ports: Value,
    folder: TempDir,
}

impl MailServers {
    /// Starts the servers.
    pub fn start(ports: &ReservedPortRange) -> anyhow::Result<Self> {
        Self::start_with_idle(ports, true)
    }

    /// Starts the servers. Without IDLE, clients must poll.
    pub fn start_with_idle(ports: &ReservedPortRange, has_idle: bool) -> anyhow::Result<Self> {
        Self::start_as("127.0.0.1", ports, has_idle)
    }

    /// Starts the servers with a certificate for the host name or address that their clients use.
    pub fn start_as(host: &str, ports: &ReservedPortRange, has_idle: bool) -> anyhow::Result<Self> {
        let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("servers/mail_servers.py");
        let script = Command::new("python3")
            .arg(script)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()?;
        let mut servers =
            Self { script: Mutex::new(script), ports: Value::Null, folder: TempDir::new()? };

        let generated = rcgen::generate_simple_self_signed(vec![host.to_owned()])?;
        fs::write(servers.ca_file(), generated.cert.pem())?;
        let pem = generated.signing_key.serialize_pem() + &generated.cert.pem();
        servers.ports = servers.call(&json!(["start", ports.next_range(5)?, pem, has_idle]))?;
        Ok(servers)
    }

    /// Returns the file of the servers' self-signed certificate.
    #[must_use]
    pub fn ca_file(&self) -> PathBuf {
        self.folder.path().join("ca.pem")
    }

    /// Returns the Inbox `support` and its queue `mail`. Each further setting ends with a comma.
    #[must_use]
    pub fn inbox(&self, logins: &str, settings: &str) -> String {
        format!(
            "kind: Queue\nname: mail\nchannel: email\n---\n\
             kind: Inbox\nname: support\ntype: email\nroute: {{ queue: mail }}\n\
             email: {{ address: support@example.com, {settings} {logins} }}\n"
        )
    }

    /// Returns the settings of both servers, without encryption and with the secret `mailbox`.
    #[must_use]
    pub fn password_logins(&self) -> String {
        let (imap, smtp) = (&self.ports["imap"], &self.ports["submission"]);
        let login = "host: 127.0.0.1, tls: none, secret: mailbox";
        format!("imap: {{ {login}, port: {imap} }}, smtp: {{ {login}, port: {smtp} }}")
    }

    /// Sends an e-mail from this address to the inbox. `message` has the further headers and the body.
    pub fn send(&self, from: &str, message: &str) -> anyhow::Result<()> {
        let message = format!("From: {from}\nTo: support@example.com\n{message}\n");
        self.call(&json!(["send", from, message])).map(drop)
    }

    /// Returns a user's e-mails, each with its headers in lower case, `text` and `attachments`.
    pub fn received(&self, user: &str) -> anyhow::Result<Vec<Value>> {
        Ok(serde_json::from_value(self.call(&json!(["received", user]))?)?)
    }

    /// Waits until a user has received this many e-mails, and returns that one.
    pub fn wait_for_email(&self, user: &str, count: usize) -> anyhow::Result<Value> {
        let what = format!("{user} has {count} e-mails");
        wait_for(&what, || self.received(user).ok()?.into_iter().nth(count - 1)).with_context(
            || {
                self.call(&json!(["logs"]))
                    .ok()
                    .and_then(|logs| Some(logs.as_str()?.to_owned()))
                    .unwrap_or_default()
            },
        )
    }

    /// Calls a method of the script, given as an array of its name and its arguments.
    pub fn call(&self, request: &Value) -> anyhow::Result<Value> {
        let mut script = self.script.lock().unwrap_or_else(PoisonError::into_inner);
        writeln!(script.stdin.as_mut().context("the script has no input")?, "{request}")?;
        let mut line = String::new();
        BufReader::new(script.stdout.as_mut().context("the script has no output")?)
            .read_line(&mut line)?;
        serde_json::from_str(&line)
            .with_context(|| format!("the mail servers failed at {}", request[0]))
    }
}

impl Drop for MailServers {
    fn drop(&mut self) {
        // Waiting closes the script's input, which makes it stop the servers.
        let _ = self.script.get_mut().unwrap_or_else(PoisonError::into_inner).wait();
    }
}

/// Sets the secret `mailbox`.
pub fn set_secret(cluster: &ClusterClient, value: &str) -> anyhow::Result<()> {
    let file = tempfile::NamedTempFile::new()?;
    fs::write(&file, value)?;
    let output = cluster.cordctl(&[
        "secret",
        "set",
        "mailbox",
        "--from-file",
        &file.path().to_string_lossy(),
    ])?;
    ensure!(output.status.success(), "{}", combined_output(&output));
    Ok(())
}

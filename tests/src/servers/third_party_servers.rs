//! Runs the third-party test servers in `tests/servers`. Each server stops when its handle is
//! dropped.

use std::{
    fs,
    io::{BufRead as _, BufReader},
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
};

use anyhow::Context as _;
use serde_json::Value;
use tempfile::TempDir;

/// A running Python test server.
#[derive(Debug)]
pub struct PythonTestServer {
    child: Child,
    /// The port or URL on which the server listens, taken from its first line of output.
    pub address: String,
}

impl PythonTestServer {
    /// Starts a server script and waits until it listens. The first run installs its dependencies.
    pub fn start(script: &str, arguments: &[&str]) -> anyhow::Result<Self> {
        let python = Path::new(env!("CARGO_MANIFEST_DIR")).join("python.sh");
        let mut command = Command::new(python);
        command
            .args(["servers", script])
            .args(arguments)
            .stdin(Stdio::null())
            .stdout(Stdio::piped());
        // The child process is stored in `Self` immediately, so that `Drop` kills it if reading its
        // address fails.
        let mut server = Self { child: command.spawn()?, address: String::new() };
        let mut line = String::new();
        BufReader::new(
            server.child.stdout.as_mut().context("the server's standard output is not piped")?,
        )
        .read_line(&mut line)?;
        server.address = line
            .trim()
            .strip_prefix("listens ")
            .context("the server did not print its listen address")?
            .to_owned();
        Ok(server)
    }
}

impl Drop for PythonTestServer {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// An SMTP server that requires TLS and a password or XOAUTH2, and stores the e-mails that it accepts.
#[derive(Debug)]
pub struct SmtpTestServer {
    server: PythonTestServer,
    folder: TempDir,
}

impl SmtpTestServer {
    /// Starts the server with a self-signed certificate.
    pub fn start() -> anyhow::Result<Self> {
        let folder = tempfile::tempdir()?;
        let generated = rcgen::generate_simple_self_signed(vec!["127.0.0.1".to_owned()])?;
        let [roots, server, password] =
            ["roots.pem", "server.pem", "password"].map(|name| folder.path().join(name));
        fs::write(roots, generated.cert.pem())?;
        fs::write(&server, generated.cert.pem() + &generated.signing_key.serialize_pem())?;
        fs::write(password, "a-secret\n")?;
        let (email_folder, certificate) =
            (folder.path().display().to_string(), server.display().to_string());
        let flags =
            ["--folder", &email_folder, "--certificate", &certificate, "--password", "a-secret"];
        Ok(Self { server: PythonTestServer::start("smtp.py", &flags)?, folder })
    }

    /// Returns the flags that make a node send e-mail through this server with a password.
    #[must_use]
    pub fn node_flags(&self) -> Vec<String> {
        self.flags_with(vec![format!("--mail-password-file={}", self.path("password"))])
    }

    /// Returns the flags that make a node send e-mail through this server with XOAUTH2. It uses a
    /// refresh token as for Gmail, or else client credentials as for Microsoft 365.
    pub fn oauth_flags(&self, uses_refresh_token: bool) -> anyhow::Result<Vec<String>> {
        let (token_url, secret) =
            (fs::read_to_string(self.path("token-url"))?, self.path("password"));
        let mut login = vec![
            format!("--smtp-oauth-token-url={token_url}"),
            "--smtp-oauth-client-id=cordboard".to_owned(),
            format!("--smtp-oauth-client-secret-file={secret}"),
        ];
        login.extend(
            uses_refresh_token.then(|| format!("--smtp-oauth-refresh-token-file={secret}")),
        );
        Ok(self.flags_with(login))
    }

    fn flags_with(&self, mut login: Vec<String>) -> Vec<String> {
        login.extend([
            format!("--mail-server=127.0.0.1:{}", self.server.address),
            "--mail-from=cordboard@example.com".to_owned(),
            format!("--mail-roots={}", self.path("roots.pem")),
            "--mail-user=cordboard".to_owned(),
        ]);
        login
    }

    fn path(&self, name: &str) -> String {
        self.folder.path().join(name).display().to_string()
    }

    /// Returns the accepted e-mails in order of arrival.
    #[must_use]
    pub fn received(&self) -> Vec<Value> {
        let read = |number: usize| fs::read(self.folder.path().join(format!("{number}.json"))).ok();
        (1..).map_while(read).filter_map(|text| serde_json::from_slice(&text).ok()).collect()
    }

    /// Returns the folder in which the accepted e-mails are saved as `1.json`, `2.json` and so on.
    #[must_use]
    pub fn folder(&self) -> String {
        self.folder.path().display().to_string()
    }

    /// Returns the path of an e-mail's attachment.
    #[must_use]
    pub fn attachment(&self, email: &Value) -> PathBuf {
        self.folder.path().join(email["file"].as_str().unwrap_or_default())
    }
}

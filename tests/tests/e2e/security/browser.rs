//! A browser's requests to the desk, and an authenticator app.

use std::{fs, net::SocketAddr, process::Command};

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use tests::{
    condition_polling::wait_for,
    http_client,
    processes::dev_cluster::{DevCluster, binary},
};

/// RFC 6238, written without the product's library.
const AUTHENTICATOR: &str = "
import base64, hmac, sys, time
step = int(time.time()) // 30 + int(sys.argv[2])
mac = hmac.digest(base64.b32decode(sys.argv[1]), step.to_bytes(8, 'big'), 'sha1')
print('%06d' % ((int.from_bytes(mac[mac[-1] & 15:][:4], 'big') & 0x7fffffff) % 10**6))
";

#[derive(Clone)]
pub(super) struct Browser {
    pub(super) desk: SocketAddr,
    pub(super) cookie: String,
}

impl Browser {
    pub(super) const fn new(desk: SocketAddr) -> Self {
        Self { desk, cookie: String::new() }
    }

    /// Logs in with a password, as soon as the node knows it.
    pub(super) fn logged_in(desk: SocketAddr, name: &str, password: &str) -> anyhow::Result<Self> {
        let mut browser = Self::new(desk);
        wait_for(&format!("{name} logs in"), || {
            browser.log_in(name, password).ok().filter(|reply| reply["name"].is_string())
        })?;
        Ok(browser)
    }

    pub(super) fn log_in(&mut self, name: &str, password: &str) -> anyhow::Result<Value> {
        self.call("Desk/LogIn", &json!({ "name": name, "password": password }))
    }

    /// Returns the response, which has a `code` if it is an error.
    pub(super) fn call(&mut self, method: &str, request: &Value) -> anyhow::Result<Value> {
        let path = format!("/api/{method}");
        let (head, body) = wait_for("the desk's rate limit admits the request", || {
            let response = http_client::post(self.desk, &path, &self.cookie, &request.to_string());
            Some(response)
                .filter(|it| !it.as_ref().is_ok_and(|(_, body)| body.contains("too many requests")))
        })??;
        let cookie = head.lines().find_map(|it| it.strip_prefix("set-cookie: ")?.split(';').next());
        if let Some(cookie) = cookie.filter(|cookie| !cookie.ends_with('=')) {
            cookie.clone_into(&mut self.cookie);
        }
        Ok(serde_json::from_str(&body)?)
    }

    pub(super) fn has_session(&mut self) -> anyhow::Result<bool> {
        Ok(self.call("Desk/GetSession", &json!({}))?["name"].is_string())
    }

    pub(super) fn wait_for_logout(&mut self) -> anyhow::Result<()> {
        wait_for("the session ends", || self.has_session().ok().filter(|has| !has).map(drop))
    }

    /// Returns the errors and the warnings of a change as text.
    pub(super) fn apply(&mut self, text: &str) -> anyhow::Result<(String, String)> {
        let reply =
            self.call("Admin/Apply", &json!({ "files": [{ "name": "form", "text": text }] }))?;
        ensure!(reply["code"].is_null(), "{reply}");
        let texts =
            |list: &Value| list.as_array().into_iter().flatten().map(Value::to_string).collect();
        Ok((texts(&reply["errors"]), texts(&reply["warnings"])))
    }
}

/// Returns the code that an authenticator app shows after this many steps of 30 seconds.
pub(super) fn totp_code(seed: &str, steps_ahead: u32) -> anyhow::Result<String> {
    let output = Command::new("python3")
        .args(["-c", AUTHENTICATOR, seed, &steps_ahead.to_string()])
        .output()?;
    ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    Ok(String::from_utf8(output.stdout)?.trim().to_owned())
}

/// Sets up an authenticator app, logs in with it, and returns its seed.
pub(super) fn enrol(browser: &mut Browser, name: &str, password: &str) -> anyhow::Result<String> {
    let challenge = wait_for(&format!("{name} is asked to set up an app"), || {
        let challenge = browser.log_in(name, password).ok()?["challenge"].take();
        challenge["new_seed"].as_str().is_some_and(|seed| !seed.is_empty()).then_some(challenge)
    })?;
    let seed = challenge["new_seed"].as_str().context("there is no seed")?;
    let login = json!({ "name": name, "password": password, "new_totp_seed": seed, "totp_code": totp_code(seed, 0)? });
    let session = browser.call("Desk/LogIn", &login)?;
    ensure!(session["name"] == name, "{session}");
    Ok(seed.to_owned())
}

/// Runs `cordctl` with a password or a secret on its standard input, and returns its error if any.
pub(super) fn cordctl_with_input(
    cluster: &DevCluster,
    arguments: &[&str],
    input: &str,
) -> anyhow::Result<()> {
    let file = tempfile::NamedTempFile::new()?;
    fs::write(&file, input)?;
    let mut command = Command::new(binary("cordctl")?);
    command.arg("--dev").arg(cluster.dir()).args(arguments);
    let output = command.stdin(file.reopen()?).output()?;
    ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    Ok(())
}

/// Fails unless a result is an error that contains this text.
pub(super) fn ensure_refused<T>(result: anyhow::Result<T>, text: &str) -> anyhow::Result<()> {
    let error = result.err().with_context(|| format!("the request did not fail with {text:?}"))?;
    ensure!(format!("{error:#}").contains(text), "{error:#}");
    Ok(())
}

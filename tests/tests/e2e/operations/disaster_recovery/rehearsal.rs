//! Follows `docs/guides/sres/backup.md` with the backups of a site that was in touch with the outside.

use std::{
    collections::BTreeSet,
    net::{TcpListener, UdpSocket},
};

use anyhow::ensure;
use tests::{condition_polling::wait_for, processes::cli_runner::combined_output};

use super::{CLUSTER, DATABASE, QUIET_TIME, STORE, Site};
use crate::operations::operator_runbooks::DocumentationPage;

const CONFIG: &str = "\
--- { kind: Trunk, name: account, prefixes: ['+1'], options_seconds: 5, hosts: [{ host: 127.0.0.1, port: REGISTRAR }], \
      registration: { aor: 'sip:1@127.0.0.1' }, login: { user: account, realm: carrier, password: secret } }
--- { kind: Webhook, name: crm, url: 'http://127.0.0.1:RECEIVER/', secret: signing, events: [call.ended] }
--- { kind: Queue, name: mail, channel: email }
--- { kind: Inbox, name: support, type: email, route: { queue: mail }, email: { address: support@example.com, \
      imap: { host: 127.0.0.1, port: MAILBOX, tls: none, secret: smpp-password }, \
      smtp: { host: 127.0.0.1, port: MAILBOX, tls: none, secret: smpp-password } } }
";
const SET_SECRETS: &str = "
cordctl --tenant main secret set smpp-password --from-file vault/smpp-password &&
echo whsec_bWFpbm1haW5tYWlubWFpbm1haW5tYWlu | cordctl --tenant main secret set signing";
const LIST_OBJECTS: &str = r#"cd "$SITE/recordings" && find . -type f ! -name '*#*'; cd "$OLDPWD""#;

/// Servers that never answer, so the cluster keeps trying them.
struct Outside {
    registrar: UdpSocket,
    receiver: TcpListener,
    mailbox: TcpListener,
}

#[test]
#[ignore = "starts PostgreSQL and two clusters; `make nightly` runs it"]
fn rehearsal_takes_calls_but_contacts_nobody_and_deletes_nothing() -> anyhow::Result<()> {
    let (mut site, outside) = (Site::start()?, Outside::open()?);
    site.output_of(SET_SECRETS)?;
    site.fixture.cluster.apply(&outside.config()?)?;
    let mut reached = BTreeSet::new();
    wait_for("the real cluster contacts every server", || {
        reached.extend(outside.take_contacts());
        (reached.len() == 3).then_some(())
    })?;
    for heading in ["Back up the keys", CLUSTER, DATABASE, STORE] {
        site.back_up(heading)?;
    }
    site.destroy()?;
    outside.take_contacts();
    let contacted = site.fixture.contacted()?;

    DocumentationPage::read("guides/sres/backup.md")?.run(&mut site.shell, "Start a rehearsal")?;
    site.output_of(SET_SECRETS)?;
    for heading in [
        "2. Take calls again",
        "3. Restore the store and the master key",
        "4. Restore the database",
    ] {
        site.follow(heading)?;
    }
    let objects = site.output_of(LIST_OBJECTS)?;
    site.follow("5. Start the workers")?;
    site.fixture.check_recordings()?;

    site.fixture.cordctl(&["database", "resume"])?;
    site.fixture.route_inbound_calls(Some(1));
    site.fixture.expect_no_outbound_traffic(QUIET_TIME)?;
    site.fixture.route_inbound_calls(None);
    site.fixture.wait("the rehearsal's own recordings are published", || {
        let list = site.fixture.cordctl(&["recording", "list", "--all"])?;
        ensure!(list[0]["state"] == "ready", "{}", list[0]);
        Ok(())
    })?;
    let recordings = site.fixture.cordctl(&["recording", "list", "--all"])?;
    let id = recordings[0]["id"].as_str().unwrap_or_default();
    for command in [
        ["recording", "delete", id, "--yes"].as_slice(),
        &["recording", "release", id],
        &["recording", "key", "rotate"],
        &["forget", "+4915112340001", "--yes"],
        &["sms", "send", "+4915112340001", "Hello"],
        &["backup", "save", &site.shell.dir().join("second.backup").to_string_lossy()],
    ] {
        let output = site.fixture.cluster.cordctl(&[&["--tenant", "main"], command].concat())?;
        let text = combined_output(&output);
        ensure!(!output.status.success() && text.contains("is a rehearsal"), "{command:?}: {text}");
    }

    let found = site.fixture.cordctl(&["forget", "+4915112340001", "--dry-run"])?.to_string();
    ensure!(found.contains("conversations") && !found.contains("rehearsal"), "{found}");
    let checks = combined_output(&site.fixture.cluster.cordctl(&["doctor"])?);
    ensure!(checks.contains("is a rehearsal") && !checks.contains("inbound only"), "{checks}");

    ensure!(site.fixture.contacted()? == contacted, "somebody was called or texted");
    let reached = outside.take_contacts();
    ensure!(reached.is_empty(), "the rehearsal has contacted {reached:?}");
    let left = site.output_of(LIST_OBJECTS)?;
    let deleted: Vec<_> = objects.lines().filter(|name| !left.contains(name)).collect();
    ensure!(objects.lines().count() > 1 && deleted.is_empty(), "these are gone: {deleted:?}");
    Ok(())
}

impl Site {
    fn output_of(&mut self, script: &str) -> anyhow::Result<String> {
        let (code, output) = self.shell.run(script)?;
        ensure!(code == 0, "{script}: {output}");
        Ok(output)
    }
}

impl Outside {
    fn open() -> anyhow::Result<Self> {
        let registrar = UdpSocket::bind("127.0.0.1:0")?;
        let (receiver, mailbox) =
            (TcpListener::bind("127.0.0.1:0")?, TcpListener::bind("127.0.0.1:0")?);
        registrar.set_nonblocking(true)?;
        receiver.set_nonblocking(true)?;
        mailbox.set_nonblocking(true)?;
        Ok(Self { registrar, receiver, mailbox })
    }

    fn config(&self) -> anyhow::Result<String> {
        Ok(CONFIG
            .replace("REGISTRAR", &self.registrar.local_addr()?.port().to_string())
            .replace("RECEIVER", &self.receiver.local_addr()?.port().to_string())
            .replace("MAILBOX", &self.mailbox.local_addr()?.port().to_string()))
    }

    /// Returns the servers that were contacted since the previous call.
    fn take_contacts(&self) -> BTreeSet<&'static str> {
        let mut reached = BTreeSet::new();
        while self.registrar.recv(&mut [0; 2_048]).is_ok() {
            reached.insert("the registrar");
        }
        for (name, server) in [("the webhook", &self.receiver), ("the mailbox", &self.mailbox)] {
            while server.accept().is_ok() {
                reached.insert(name);
            }
        }
        reached
    }
}

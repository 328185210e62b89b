//! Tests chat, SMS and e-mail in the web application. The browser steps are in
//! `tests/browser/conversations.mjs`, `tests/browser/support-desk.mjs` and `tests/browser/blended-demo.mjs`.

use std::{fs, sync::Arc};

use anyhow::{bail, ensure};
use serde_json::{Value, json};
use tests::{
    audio::{rtp_peer::RtpPeer, test_tones::G711Law},
    condition_polling::wait_for,
    fixtures::conversation_fixture::ConversationFixture,
    phones::sip_test_phone::{CallAnswerPolicy, SipTestPhone},
    port_reservation::ReservedPortRange,
    processes::dev_cluster::{DevCluster, DevClusterOptions},
    servers::mail_servers::{self, MailServers},
};

use super::run_browser_script;

const CONFIG: &str = "\
--- { kind: Centre, name: main, dispositions: [Solved, Complaint] }
--- { kind: Queue, name: support, title: Support }
--- { kind: Queue, name: web, title: Web chat, channel: chat, ring_seconds: 120, wrap_up_seconds: 120, require_disposition: true, script: Ask for the order number. }
--- { kind: Queue, name: experts, title: Experts, channel: chat }
--- { kind: Queue, name: mail, title: Mail, channel: email, wrap_up_seconds: 0 }
--- { kind: Inbox, name: website, type: chat, origins: ['https://shop.example.com'], route: { queue: web } }
--- { kind: Inbox, name: messenger, type: api, route: { queue: web } }
--- { kind: Inbox, name: tickets, type: api, route: { queue: mail } }
--- { kind: SavedReply, name: greeting, shortcut: hi, text: Hello from Acme. }
--- { kind: Agent, name: anna, title: Anna Lindqvist, password: anna-secret, queues: [web, mail], channels: { chat: 3 } }
--- { kind: Agent, name: petra, title: Petra Voss, password: petra-secret, role: supervisor }
--- { kind: Agent, name: admin, password: admin-secret, role: admin }
";

/// The secret with which the shop signs its visitor's identity.
const SECRET: &str = "the-shop-signs-identities-with-this-secret";
const VISITOR_EMAIL: &str = "erika@example.com";
const VISITOR_PHONE: &str = "+442079460123";

#[test]
fn agent_and_supervisor_handle_conversations() -> anyhow::Result<()> {
    let mut cluster = DevCluster::start(DevClusterOptions::one_node(CONFIG))?;
    run_browser_script(&mut cluster, "conversations", "", |_, _| Ok(()))
}

#[test]
#[ignore = "takes half a minute; `make nightly` runs it"]
fn support_team_writes_first_and_clears_a_backlog() -> anyhow::Result<()> {
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let (servers, crm_port) = (MailServers::start(&ports)?, ports.next_range(1)?);
    let config = format!(
        "--- {{ kind: Centre, name: main, embed_origins: ['http://localhost:{crm_port}'] }}
--- {{ kind: Queue, name: mail, channel: email, wrap_up_seconds: 0 }}
--- {{ kind: Queue, name: complaints, channel: email, ring_seconds: 120 }}
--- {{ kind: Inbox, name: messenger, type: api, route: {{ queue: mail }} }}
--- {{ kind: Agent, name: anna, password: anna-secret, queues: [mail], start: not-ready }}
--- {{ kind: Agent, name: boris, password: boris-secret, queues: [complaints] }}
--- {{ kind: Agent, name: petra, password: petra-secret, role: admin }}"
    );
    let cluster = DevCluster::start_on(ports, DevClusterOptions::one_node(&config))?;
    let ConversationFixture { mut cluster, api } = ConversationFixture::connect(cluster)?;
    mail_servers::set_secret(&cluster, mail_servers::SECRET)?;
    let inbox = servers.inbox(&servers.password_logins(), "");
    cluster.apply(&inbox.replacen("channel: email", "channel: email\nwrap_up_seconds: 0", 1))?;

    let wait_for_state = |subject: &str, state: &str| {
        let path = format!("/conversations?state={state}&text={subject}");
        wait_for(&path, || api.get(&path).ok().filter(|it| it["conversations"][0].is_object()))
    };
    run_browser_script(&mut cluster, "support-desk", &crm_port.to_string(), |_, request| {
        let request: Value = serde_json::from_str(request)?;
        let text = |index: usize| request[index].as_str().unwrap_or_default();
        match text(0) {
            "send" => {
                servers.send(text(1), text(2))?;
                wait_for_state("Teapot", "queued").map(drop)
            }
            "closed" => wait_for_state(text(1), "closed").map(drop),
            _ => {
                let count = serde_json::from_value(request[2].clone())?;
                let email = servers.wait_for_email(text(1), count)?;
                let mut headers = request[3].as_object().into_iter().flatten();
                ensure!(headers.all(|(name, value)| email[name] == *value), "{request}: {email}");
                Ok(())
            }
        }
    })
}

#[test]
#[ignore = "takes half a minute; `make nightly` runs it"]
fn demo_visitor_is_served_through_a_failover_and_then_forgotten() -> anyhow::Result<()> {
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let rtp = RtpPeer::new(ports.socket()?)?;
    let policy = CallAnswerPolicy::Reject(603);
    let phone = SipTestPhone::new(ports.socket()?, rtp.address, &[G711Law::Mu], policy)?;
    let options =
        DevClusterOptions { demo: true, gateways: 1, ..DevClusterOptions::with_config("") };
    let ConversationFixture { mut cluster, api } =
        ConversationFixture::connect(DevCluster::start_on(ports, options)?)?;
    sign_visitors(&mut cluster)?;
    // The simulated chat would come at some point of the story, and nobody would accept it.
    cluster.query(&["delete", "inbox", "shop-messenger"])?;

    let count = |path: &str, list: &str| -> Option<usize> {
        let found: Value = api.get(path).ok()?;
        found[list].as_array().map(Vec::len)
    };
    let traces = || {
        let conversations =
            count(&format!("/conversations?customer={VISITOR_EMAIL}"), "conversations")?;
        let caller = VISITOR_PHONE.replace('+', "%2B");
        Some((conversations, count(&format!("/contacts?caller={caller}"), "contacts")?))
    };
    let mut leader = String::new();
    run_browser_script(&mut cluster, "blended-demo", SECRET, |cluster, request| match request {
        "the visitor sends an e-mail" => {
            let email = json!({
                "from": VISITOR_EMAIL, "email": VISITOR_EMAIL, "name": "Erika Muster",
                "id": "m1", "subject": "My kettle", "text": "It does not boil.",
            });
            api.post("/inboxes/shop-mailbox/messages", &email).map(drop)
        }
        "the leader is killed" => {
            leader = cluster.leader(1)?;
            cluster.kill(&leader)
        }
        "the visitor calls" => {
            phone.call(cluster.sip(1), "5006", VISITOR_PHONE);
            Ok(())
        }
        "the visitor is forgotten" => {
            wait_for("the history has the chat, the e-mail and the call", || {
                traces().filter(|found| *found == (2, 1))
            })?;
            // An erasure is complete only when every node has removed the call from its disk.
            cluster.restart(&leader)?;
            cluster.query_until(&["forget", "--email", VISITOR_EMAIL, "--yes"], |_| true)?;
            ensure!(traces() == Some((0, 0)), "{:?}", traces());
            Ok(())
        }
        other => bail!("unknown request from the browser script: {other}"),
    })
}

/// Makes the demo's chat inbox accept signed identities.
fn sign_visitors(cluster: &mut DevCluster) -> anyhow::Result<()> {
    let file = cluster.dir().join("identity.key");
    fs::write(&file, SECRET)?;
    cluster.query(&["secret", "set", "identity", "--from-file", &file.to_string_lossy()])?;
    let desk = cluster.desk()?;
    cluster.apply(&format!(
        "kind: Inbox\nname: website\ntype: chat\norigins: ['http://{desk}']\n\
         route: {{ queue: web-support }}\nchat: {{ identity_secret: identity }}\n"
    ))
}

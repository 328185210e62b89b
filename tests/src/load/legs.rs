//! What a browser's talking leg costs beside a phone's with SRTP. Three gateways have as many talks with plain callers at the same time:
//! with Chromiums, with softphones over SRTP, and with plain softphones, half of whose cost is the callers' part of the others'. The
//! binaries are those beside this program.

use std::{fs, net::SocketAddr, thread::sleep, time::Duration};

use anyhow::Context as _;
use serde_json::{Value, json};

use super::{
    Plan,
    figures::{ratio, round},
    proc::exactly,
};
use crate::{
    browser::{self, Browser},
    cluster::{self, Cluster},
    patience::wait_for,
    rtp::Rtp,
    softphone::{self, Softphone, Way},
    tone::{self, Law},
    ua::{Phone, Rule, State},
};

/// At each gateway: two cores carry few browsers.
const TALKS: u32 = 3;
const LOOK: Duration = Duration::from_secs(5);

pub(super) fn run(plan: &Plan) -> anyhow::Result<Value> {
    let pairs = (0..plan.pairs).map(|_| pair()).collect::<anyhow::Result<Vec<_>>>()?;
    let mean = |of: fn(&(f64, f64)) -> f64| round(pairs.iter().map(of).sum::<f64>() / pairs.len() as f64);
    Ok(json!({
        "srtp_cpu_ms_per_s": mean(|pair| pair.0),
        "browser_cpu_ms_per_s": mean(|pair| pair.1),
        "browser_over_srtp": ratio(&pairs),
    }))
}

/// CPU-milliseconds for a second of a phone's leg and of a browser's. Each pair has calls of its own: how their packets fall together
/// stays the same while they last, and counts.
fn pair() -> anyhow::Result<(f64, f64)> {
    let agent = |n| {
        format!(
            "---\nkind: Queue\nname: q{n}\n---\nkind: Number\nname: '50{n}'\nroute: {{ queue: q{n} }}\n---\n\
             kind: Agent\nname: a{n}\npassword: secret\nqueues: [q{n}]\nstart: ready\n"
        )
    };
    let mut cluster = Cluster::start(cluster::Plan::of(&(0..3 * TALKS).map(agent).collect::<String>()))?;
    let ports = cluster.ports.clone();
    let made = rcgen::generate_simple_self_signed(vec!["127.0.0.1".to_owned()])?;
    let (certificate, key) = (cluster.dir().join("tls.pem"), cluster.dir().join("tls.key"));
    fs::write(&certificate, made.cert.pem())?;
    fs::write(&key, made.signing_key.serialize_pem())?;
    let [tls, ws] = [ports.one()?, ports.one()?].map(|port| SocketAddr::from(([127, 0, 0, 1], port)));
    let flags = [
        format!("--tls-listen={tls}"),
        format!("--tls-certificate={}", certificate.display()),
        format!("--tls-key={}", key.display()),
    ];
    let (plain, secure) = (cluster.gateway("g7", &[])?, cluster.gateway("g8", &flags)?);
    let web = cluster.gateway("g9", &[format!("--ws-listen={ws}")])?;

    let (mut callers, mut phones, mut browsers) = (Vec::new(), Vec::new(), Vec::new());
    let mut call = |gateway: SocketAddr, n: u32, hears: u32| {
        let sound = Rtp::on(ports.socket()?)?;
        let caller = Phone::on(ports.socket()?, sound.address, &[Law::Mu], Rule::Refuse(603))?;
        let call = caller.call(gateway, &format!("50{n}"), "1234");
        let up = caller.wait(&call, "the caller is answered", |call| call.state == State::Up)?;
        sound.say(up.media.context("media")?, Law::Mu, tone::second_of(400, 8_000.0, Law::Mu));
        callers.push((caller, sound, hears));
        anyhow::Ok(())
    };
    for n in (0..3 * TALKS).step_by(3) {
        let mut browser = Browser::start(&ports, &[ws], &format!("a{n}"), "secret")?;
        call(web.sip, n, browser::TONE_HZ)?;
        browser.wait_for("ringing")?;
        browser.tell("answer")?;
        browser.wait_for("up")?;
        browser.hears(400)?;
        browsers.push(browser);
        for (n, way, door, gateway) in
            [(n + 1, Way::Udp, plain.sip, &plain), (n + 2, Way::Tls(certificate.clone()), tls, &secure)]
        {
            let mut phone = Softphone::start_by(&way, &ports, door, &format!("a{n}"), "secret")?;
            call(gateway.sip, n, softphone::TONE_HZ)?;
            phone.wait_for("CALL_INCOMING")?;
            phone.press("accept")?;
            phones.push(phone);
        }
    }
    let all_talk = || {
        callers.iter().try_for_each(|(_, sound, hears)| {
            sound.forget();
            let level = || Some(tone::amplitude(&sound.samples(Law::Mu, 4_000)?, f64::from(*hears)));
            wait_for("a caller hears the agent", || level().filter(|level| *level > 1_000.0).map(drop))
        })
    };
    all_talk()?;
    let used =
        || anyhow::Ok([exactly(plain.pid(), "media")?, exactly(secure.pid(), "media")?, exactly(web.pid(), "media")?]);
    let before = used()?;
    sleep(LOOK);
    let after = used()?;
    all_talk()?;
    let [plain, secure, web] = [0, 1, 2].map(|at| (after[at] - before[at]) * 1e3 / (LOOK * TALKS).as_secs_f64());
    Ok((secure - plain / 2.0, web - plain / 2.0))
}

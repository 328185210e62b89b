//! Faults of the sockets, of DNS and of the way to the nodes and to other gateways.

use std::{
    io::{BufRead as _, BufReader, Write as _},
    net::{IpAddr, TcpStream, UdpSocket},
    process::Command,
    sync::{Arc, Mutex},
    thread,
    time::Duration,
};

use anyhow::{Context as _, ensure};
use md5::{Digest as _, Md5};
use nix::sys::signal::Signal;
use tests::{
    condition_polling::{DEFAULT_TIMEOUT, hold_for, wait_for},
    fixtures::call_fixture::CallFixture,
    phones::sip_test_phone::TestCallState,
    servers::stoppable_servers::StoppableServer,
};

use super::{COMPARISON_TIME, Installation};

#[test]
fn gateway_without_rtp_ports_keeps_some_for_an_emergency() -> anyhow::Result<()> {
    let mut it = Installation::start()?;
    // These callers and their agent take 17 of the 20 ports.
    let calls: Vec<_> =
        (0..16).map(|_| it.calls.boris.phone.call(it.calls.sip(), "5002", "1234")).collect();
    it.check_left_to_peer("no free RTP port")?;
    it.check_call(1, "112")?;

    calls.iter().for_each(|call| it.calls.boris.phone.hang_up(call));
    it.wait_until_both_serve()
}

#[test]
fn drain_keeps_the_calls_for_which_the_other_gateway_has_no_ports() -> anyhow::Result<()> {
    let mut it = Installation::start()?;
    let mut arguments = it.gateways[0].arguments.iter_mut().skip_while(|it| *it != "--drain-ms");
    *arguments.nth(1).expect("a development gateway has a short drain") = "60000".to_owned();
    it.restart(1, &[])?;
    it.wait_until_both_serve()?;

    let (call, agent_call) = it.calls.connect_to_anna()?;
    // With their agent and the first call, these callers need 31 ports, and each gateway has 20.
    // More calls come back to g1 than it has free ports.
    let phone = &it.calls.boris.phone;
    let dial = |index: u16| phone.call(it.calls.cluster.sip(1 + index % 2), "5002", "1234");
    let calls: Vec<_> = (0..28).map(dial).collect();
    for call in &calls {
        phone.wait(call, "the call is answered", |call| call.state == TestCallState::Up)?;
    }

    it.gateways[0].signal(Signal::SIGTERM)?;
    wait_for("g2 runs out of ports", || {
        let missing = it.calls.cluster.metric("g2", "cordboard_gateway_media_ports_missing_total");
        (missing.ok()? > 0.0).then_some(())
    })?;
    let phone = &it.calls.boris.phone;
    hold_for("no call is hung up", Duration::from_secs(4), || {
        phone.calls().iter().all(|call| call.state == TestCallState::Up)
    })?;
    it.calls.customer.rtp.clear();
    it.calls.anna.rtp.clear();
    it.calls.check_two_way_audio(&call, &it.calls.anna, &agent_call)
}

#[test]
fn gateway_without_file_descriptors_stays_alive_and_takes_an_emergency_call() -> anyhow::Result<()>
{
    let mut it = Installation::start()?;
    let pid = format!("--pid={}", it.calls.cluster.pid("g1")?);
    ensure!(Command::new("prlimit").args([&pid, "--nofile=200"]).status()?.success());
    let connections =
        (0..200).map(|_| TcpStream::connect(it.calls.sip())).collect::<Result<Vec<_>, _>>()?;
    it.check_left_to_peer("no file descriptor left")?;
    it.check_call(1, "112")?;

    drop(connections);
    it.wait_until_both_serve()
}

#[test]
#[ignore = "takes half a minute; `make nightly` runs it"]
fn gateway_without_nodes_turns_carriers_away_only_while_another_has_them() -> anyhow::Result<()> {
    let mut it = Installation::start()?;
    let (call, agent_call) = it.calls.connect_to_anna()?;
    it.machines.lose_traffic_to("g1", it.calls.cluster.process("n1")?.grpc.port())?;
    it.check_left_to_peer("has no leader")?;
    it.calls.customer.phone.wait_reinvited(1)?;
    it.calls.hang_up(&call, &it.calls.anna, &agent_call)?;

    it.gateways[1].signal(Signal::SIGSTOP)?;
    wait_for("a hung gateway does not count", || (it.options_status(1)? == 200).then_some(()))?;
    it.gateways[1].signal(Signal::SIGCONT)?;
    it.machines.lose_traffic_to("g1", 0)?;
    it.wait_until_both_serve()?;

    it.calls.cluster.pause("n1")?;
    hold_for("both answer OPTIONS", COMPARISON_TIME, || {
        [1, 2].map(|gateway| it.options_status(gateway)) == [Some(200); 2]
    })?;
    let call = it.calls.dial("5000");
    it.calls.cluster.resume("n1")?;
    it.calls
        .customer
        .phone
        .wait(&call, "the call is answered", |it| it.state == TestCallState::Up)
        .map(drop)
}

#[test]
fn phone_on_a_connection_is_registered_again_after_its_gateway_was_paused() -> anyhow::Result<()> {
    let it = Installation::start()?;
    let connection = TcpStream::connect(it.calls.sip())?;
    register(&connection, "dora", "dora-secret")?;
    let wait_for_contact = |is_wanted: bool| {
        it.calls.cluster.query_until(&["agent", "show", "dora"], |agent| {
            agent.to_string().contains("phone.invalid") == is_wanted
        })
    };
    wait_for_contact(true)?;

    it.gateways[0].signal(Signal::SIGSTOP)?;
    wait_for_contact(false)?;
    it.gateways[0].signal(Signal::SIGCONT)?;
    wait_for_contact(true)?;
    drop(connection);
    wait_for_contact(false).map(drop)
}

#[test]
#[ignore = "waits for a ring timeout; `make nightly` runs it"]
fn caller_reaches_another_agent_if_a_phones_gateway_cannot_be_reached() -> anyhow::Result<()> {
    let it = Installation::start()?;
    let CallFixture { cluster, customer, boris, .. } = &it.calls;
    cluster.apply("{ kind: Number, name: '5003', route: { queue: back } }")?;
    let connection = TcpStream::connect(cluster.sip(2))?;
    register(&connection, "dora", "dora-secret")?;
    cluster.query(&["agent", "login", "dora"])?;
    cluster.query(&["agent", "ready", "dora"])?;
    cluster.query(&["agent", "not-ready", "boris"])?;

    it.machines.lose_traffic_to("g1", cluster.sip(2).port())?;
    let call = it.calls.dial("5003");
    customer.wait_for_music(&[])?;
    cluster.query_until(&["agent", "show", "dora"], |it| it.to_string().contains("reserved"))?;
    cluster.query(&["agent", "ready", "boris"])?;
    it.calls.check_two_way_audio(&call, boris, &boris.wait_for_new_call(0)?.id)?;

    connection.set_nonblocking(true)?;
    ensure!(connection.peek(&mut [0]).is_err(), "the INVITE has reached the phone at g2");
    Ok(())
}

/// Registers a contact that, like a browser's, is reachable only over this connection.
pub(super) fn register(
    mut connection: &TcpStream,
    user: &str,
    password: &str,
) -> anyhow::Result<()> {
    connection.set_read_timeout(Some(DEFAULT_TIMEOUT))?;
    let uri = format!("sip:{}", connection.peer_addr()?);
    let mut exchange = |cseq: u32, authorization: &str| {
        write!(
            connection,
            "REGISTER {uri} SIP/2.0\r\nVia: SIP/2.0/TCP phone.invalid;branch=z9hG4bK{cseq}\r\nMax-Forwards: 70\r\n\
             From: <sip:dora@127.0.0.1>;tag=1\r\nTo: <sip:dora@127.0.0.1>\r\nCall-ID: dora\r\nCSeq: {cseq} REGISTER\r\n\
             Contact: <sip:dora@phone.invalid;transport=tcp>\r\n{authorization}Content-Length: 0\r\n\r\n"
        )?;
        let lines = BufReader::new(connection).lines().map_while(Result::ok);
        anyhow::Ok(lines.take_while(|line| !line.is_empty()).collect::<String>())
    };

    let challenge = exchange(1, "")?;
    let field = |name: &str| challenge.split(name).nth(1)?.split('"').nth(1);
    let (realm, nonce) = field("realm=").zip(field("nonce=")).with_context(|| challenge.clone())?;
    let hash = |text: String| format!("{:032x}", u128::from_be_bytes(Md5::digest(text).into()));
    let [ha1, ha2] = [format!("{user}:{realm}:{password}"), format!("REGISTER:{uri}")].map(hash);
    let response = hash(format!("{ha1}:{nonce}:00000001:1:auth:{ha2}"));
    let authorization = format!(
        "Authorization: Digest username=\"{user}\",realm=\"{realm}\",nonce=\"{nonce}\",uri=\"{uri}\",\
         qop=auth,nc=00000001,cnonce=\"1\",response=\"{response}\"\r\n"
    );
    let response = exchange(2, &authorization)?;
    ensure!(response.starts_with("SIP/2.0 200"), "{response}");
    Ok(())
}

/// A DNS server that gives every name one address after a second, or does not answer.
struct SlowNameServer {
    ip: IpAddr,
    answer: Arc<Mutex<Option<[u8; 4]>>>,
}

impl SlowNameServer {
    fn start(answer: Option<[u8; 4]>) -> anyhow::Result<Self> {
        let ip = IpAddr::from([127, 53, fastrand::u8(..), fastrand::u8(1..255)]);
        let socket = UdpSocket::bind((ip, 53))?;
        let answer = Arc::new(Mutex::new(answer));
        let current = Arc::downgrade(&answer);
        thread::spawn(move || -> Option<()> {
            loop {
                let mut query = [0; 512];
                let (_, client) = socket.recv_from(&mut query).ok()?;
                let Some(address) = *current.upgrade()?.lock().ok()? else { continue };
                // RFC 1035 section 4.1: the header, the question, and an A record with a TTL of 1 s.
                let question_end = 12 + query[12..].iter().position(|it| *it == 0)? + 5;
                let header = [query[0], query[1], 0x81, 0x80, 0, 1, 0, 1, 0, 0, 0, 0];
                let record = [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 1, 0, 4];
                thread::sleep(Duration::from_secs(1));
                socket
                    .send_to(
                        &[&header, &query[12..question_end], &record, &address].concat(),
                        client,
                    )
                    .ok()?;
            }
        });
        Ok(Self { ip, answer })
    }

    fn set_answer(&self, answer: Option<[u8; 4]>) {
        *self.answer.lock().expect("the server does not panic") = answer;
    }
}

#[test]
#[ignore = "needs root for port 53, and two minutes; `make nightly` runs it"]
fn own_dns_fault_sends_calls_elsewhere_but_an_outage_of_the_carrier_does_not() -> anyhow::Result<()>
{
    let mut it = Installation::start()?;
    let right = Some([127, 0, 0, 1]);
    let servers = [SlowNameServer::start(None)?, SlowNameServer::start(right)?];
    for (gateway, server) in (1..).zip(&servers) {
        it.machines.set_name_server(&format!("g{gateway}"), server.ip)?;
        it.restart(gateway, &[])?;
    }
    let carrier = StoppableServer::sip()?;
    let port = carrier.address.port();
    it.calls.cluster.apply(&format!(
        "{{ kind: Trunk, name: carrier, addresses: [127.0.0.1/32], options_seconds: 5, \
         hosts: [{{ host: sbc.carrier.test, port: {port} }}] }}"
    ))?;
    it.check_left_to_peer("DNS has returned no address")?;
    servers[0].set_answer(right);
    it.wait_until_both_serve()?;

    // A gateway keeps the last addresses that it knows.
    servers[0].set_answer(None);
    it.check_both_keep_serving(2 * COMPARISON_TIME)?;

    let _wrong_host = UdpSocket::bind(("127.0.0.2", port))?;
    servers[0].set_answer(Some([127, 0, 0, 2]));
    it.check_left_to_peer("does not respond")?;
    servers[0].set_answer(right);
    it.wait_until_both_serve()?;

    carrier.respond_with(StoppableServer::STOPPED);
    it.check_both_keep_serving(2 * COMPARISON_TIME)
}

//! Provides a SIP phone for tests, which can place and receive many calls on one UDP socket. It
//! records the requests and responses of each call for use in assertions. It shares no code with
//! the `sip` crate that it is used to test.

mod digest_auth;
mod sip_outbox;
mod sip_parsing;
mod sip_registrar;
mod sip_user_agent;

use std::{
    net::{SocketAddr, UdpSocket},
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
    thread::JoinHandle,
    time::{Duration, Instant},
};

use anyhow::Context as _;

use crate::{
    audio::test_tones::G711Law,
    condition_polling::{DEFAULT_TIMEOUT, wait_with_timeout},
};
use sip_registrar::DigestRegistrar;
use sip_user_agent::SipUserAgent;

/// The way the phone responds to an incoming call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CallAnswerPolicy {
    /// The test phone responds with 180 Ringing and then 200 OK.
    Answer,
    /// The test phone responds with 180 Ringing and waits for [`SipTestPhone::answer`], unless
    /// the INVITE requests auto-answer.
    Ring,
    /// Rejects the call with this status code.
    Reject(u16),
    /// Redirects the call with 302.
    Redirect(SipRedirectTarget),
}

/// The target of a 302 redirect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SipRedirectTarget {
    /// A SIP user at this address.
    User(&'static str, SocketAddr),
    /// A telephone number.
    Number(&'static str),
}

impl SipRedirectTarget {
    fn uri(self) -> String {
        match self {
            Self::User(user, at) => format!("sip:{user}@{at}"),
            Self::Number(number) => format!("tel:{number}"),
        }
    }
}

/// The state of a test phone's call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TestCallState {
    /// The outgoing INVITE has no final response yet.
    Calling,
    /// The phone has not yet sent a final response to the incoming INVITE.
    Ringing,
    /// The call was answered with 200.
    Up,
    /// The call has ended.
    Ended(CallEndReason),
}

/// The reason why a call ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CallEndReason {
    /// This phone sent BYE.
    LocalBye,
    /// The remote party sent BYE.
    RemoteBye,
    /// One side rejected the call with this status code.
    Refused(u16),
    /// One side cancelled the call.
    Cancelled,
}

/// A snapshot of one call for test assertions.
#[derive(Clone, Debug)]
pub struct TestPhoneCall {
    /// The SIP Call-ID.
    pub id: String,
    /// The call's sequence number on this phone: 1 for the first call placed or received, 2 for the
    /// second, and so on.
    pub order: u64,
    /// Whether this phone placed the call.
    pub outgoing: bool,
    /// The user part of this phone's SIP URI in the call: the caller ID of an outgoing call, or the
    /// called agent of an incoming one.
    pub local_user: String,
    /// The user part of the remote party's SIP URI: the dialled number of an outgoing call, or the
    /// caller ID of an incoming one.
    pub remote_user: String,
    /// The current state of the call.
    pub state: TestCallState,
    /// The remote party's RTP address.
    pub media: Option<SocketAddr>,
    /// The remote party's latest SDP.
    pub sdp: String,
    /// The SIP responses received in this call, in order, as (method of the request, status code).
    /// Retransmissions are left out.
    pub responses: Vec<(String, u16)>,
    /// The methods of the requests received in this dialog, without retransmissions.
    pub requests: Vec<String>,
    /// The bodies of the NOTIFY requests received.
    pub notifications: Vec<String>,
    /// The bodies of the INFO requests received.
    pub infos: Vec<String>,
    /// The Refer-To headers of the REFER requests received.
    pub referrals: Vec<String>,
    /// Number of this phone's SIP INFO requests in this call that received 200 OK.
    pub acknowledged_infos: u32,
    /// The raw SIP message of the last final response that this phone received in the call. For an
    /// incoming call, it is the INVITE.
    pub text: String,
    /// The current destination of in-dialog requests.
    pub target: SocketAddr,
    /// Time of the last re-INVITE that moved the call to another address.
    pub moved_at: Option<Instant>,
    /// Time from sending this phone's BYE until the response arrived.
    pub bye_latency: Option<Duration>,
}

impl TestPhoneCall {
    /// Returns the first value of a header in `text`.
    #[must_use]
    pub fn header(&self, name: &str) -> Option<&str> {
        let head = self.text.lines().take_while(|line| !line.is_empty());
        let mut fields = head.filter_map(|line| line.split_once(':'));
        fields.find(|(field, _)| field.eq_ignore_ascii_case(name)).map(|(_, value)| value.trim())
    }

    /// Returns the status of the latest final response to this method.
    #[must_use]
    pub fn response_to(&self, method: &str) -> Option<u16> {
        self.responses
            .iter()
            .rev()
            .find(|(request, status)| request == method && *status >= 200)
            .map(|(_, status)| *status)
    }
}

/// A SIP test phone. Dropping it sends no BYE, which simulates a phone that loses power.
#[derive(Debug)]
pub struct SipTestPhone {
    /// The phone's SIP address.
    pub address: SocketAddr,
    socket: Arc<UdpSocket>,
    agent: Arc<Mutex<SipUserAgent>>,
    done: Arc<AtomicBool>,
    thread: Option<JoinHandle<()>>,
}

impl SipTestPhone {
    /// Starts a test phone. Its SDP gives `media` as the RTP address and offers the given G.711
    /// codecs in order of preference.
    pub fn new(
        socket: UdpSocket,
        media: SocketAddr,
        laws: &[G711Law],
        policy: CallAnswerPolicy,
    ) -> anyhow::Result<Self> {
        let address = socket.local_addr()?;
        socket.set_read_timeout(Some(Duration::from_millis(20)))?;
        let socket = Arc::new(socket);
        let agent = Arc::new(Mutex::new(SipUserAgent::new(address, media, laws.to_vec(), policy)));
        let done = Arc::<AtomicBool>::default();
        let (thread_socket, shared, end) =
            (Arc::clone(&socket), Arc::clone(&agent), Arc::clone(&done));
        let thread = std::thread::spawn(move || run(&thread_socket, &shared, &end));
        Ok(Self { address, socket, agent, done, thread: Some(thread) })
    }

    /// Sets the policy for future incoming calls.
    pub fn set_policy(&self, policy: CallAnswerPolicy) {
        self.agent().policy = policy;
    }

    /// Sets whether the phone's future SDP includes telephone-event (RFC 4733).
    pub fn set_telephone_events(&self, enabled: bool) {
        self.agent().telephone_events = enabled;
    }

    /// Makes the phone follow two more rules of RFC 3261 section 12. A dialog keeps its route set, and
    /// then sends its requests to the proxy that it began with. A re-INVITE for an unknown dialog gets
    /// 481 instead of ringing.
    pub fn use_strict_dialogs(&self) {
        self.agent().has_strict_dialogs = true;
    }

    /// Calls a number and returns the Call-ID.
    pub fn call(&self, gateway: SocketAddr, number: &str, caller: &str) -> String {
        self.call_with_headers(gateway, number, caller, "")
    }

    /// Calls a number with more header lines, each of which ends in CRLF, and returns the Call-ID.
    pub fn call_with_headers(
        &self,
        gateway: SocketAddr,
        number: &str,
        caller: &str,
        headers: &str,
    ) -> String {
        let mut agent = self.agent();
        let id = agent.call(gateway, number, caller, headers);
        agent.outbox.flush(&self.socket);
        id
    }

    /// Subscribes to the busy lamp field (BLF, RFC 4235) of the user `colleague` and returns the
    /// subscription's Call-ID. The resulting NOTIFY bodies appear in
    /// [`TestPhoneCall::notifications`].
    pub fn subscribe_blf(&self, gateway: SocketAddr, colleague: &str, user: &str) -> String {
        let mut agent = self.agent();
        let id = agent.subscribe_blf(gateway, colleague, user);
        agent.outbox.flush(&self.socket);
        id
    }

    /// Picks up the ringing call that a BLF notification describes, using an INVITE with Replaces
    /// (RFC 3891).
    pub fn pick_up(&self, gateway: SocketAddr, notification: &str, user: &str) -> String {
        let part = |name: &str| {
            let value = notification.split(&format!(" {name}=\"")).nth(1).unwrap_or_default();
            value.split('"').next().unwrap_or_default()
        };
        let (call, local, remote) = (part("call-id"), part("local-tag"), part("remote-tag"));
        let replaces = format!("Replaces: {call};to-tag={local};from-tag={remote}\r\n");
        let mut agent = self.agent();
        let id = agent.call(gateway, "lamp", user, &replaces);
        agent.outbox.flush(&self.socket);
        id
    }

    /// Answers a ringing call.
    pub fn answer(&self, id: &str) {
        self.with_agent(|agent| agent.answer(id));
    }

    /// Rejects a ringing call with this status code.
    pub fn reject(&self, id: &str, status: u16) {
        self.with_agent(|agent| agent.reject(id, status, CallEndReason::Refused(status), ""));
    }

    /// Ends a call with BYE.
    pub fn hang_up(&self, id: &str) {
        self.with_agent(|agent| agent.hang_up(id, ""));
    }

    /// Hangs up with this value in the Reason header.
    pub fn hang_up_with_reason(&self, id: &str, reason: &str) {
        self.with_agent(|agent| agent.hang_up(id, &format!("Reason: {reason}\r\n")));
    }

    /// Cancels an outgoing call that has not been answered.
    pub fn cancel(&self, id: &str) {
        self.with_agent(|agent| agent.cancel(id));
    }

    /// Sends a re-INVITE in the call `id`, with `media` as the RTP address and `direction` as the
    /// SDP direction attribute. Use `sendonly` to put the call on hold.
    pub fn reinvite(&self, id: &str, direction: &str, media: SocketAddr) {
        self.with_agent(|agent| agent.reinvite(id, direction, media));
    }

    /// Sends a REFER in the call `id`, asking the other side to transfer the call to the URI `to`.
    pub fn refer(&self, id: &str, to: &str) {
        let count = format!("Refer-To: <{to}>\r\n");
        self.with_agent(|agent| agent.send_request_with(id, "REFER", &count, "", ""));
    }

    /// Places a call whose From header has this URI, and returns the Call-ID.
    #[must_use]
    pub fn call_from(&self, gateway: SocketAddr, number: &str, uri: &str) -> String {
        let mut id = String::new();
        self.with_agent(|agent| id = agent.call_from(gateway, number, uri));
        id
    }

    /// Reports the status of the call that a REFER has asked for.
    pub fn notify_refer(&self, id: &str, status: u16) {
        let headers = "Event: refer\r\nSubscription-State: terminated;reason=noresource\r\n";
        let body = format!("SIP/2.0 {status} So\r\n");
        self.with_agent(|it| it.send_request_with(id, "NOTIFY", headers, &body, "message/sipfrag"));
    }

    /// Sets the status code for responses to REFER, which is 202 by default.
    pub fn set_refer_status(&self, status: u16) {
        self.agent().refer_status = status;
    }

    /// Rejects each new INVITE with 403 unless its text passes this check, as a strict carrier does.
    pub fn accept_only(&self, is_acceptable: fn(&str) -> bool) {
        self.agent().is_acceptable = is_acceptable;
    }

    /// Adds header lines to the responses that accept a registration.
    pub fn set_registration_headers(&self, lines: &str) {
        lines.clone_into(&mut self.agent().registration_headers);
    }

    /// Registers as this user and stores the password for later digest challenges. Fails if the
    /// registration is not accepted.
    pub fn register(&self, gateway: SocketAddr, user: &str, password: &str) -> anyhow::Result<()> {
        let id = self.send_register(gateway, user, password);
        self.wait(&id, "the phone is registered", |call| {
            call.response_to("REGISTER") == Some(200)
        })?;
        self.remove_call(&id);
        Ok(())
    }

    /// Sends a REGISTER without waiting for its response, and returns its Call-ID.
    pub fn send_register(&self, gateway: SocketAddr, user: &str, password: &str) -> String {
        let mut agent = self.agent();
        let id = agent.register(gateway, user, password);
        agent.outbox.flush(&self.socket);
        id
    }

    /// Returns the status of a request after the phone has answered the digest challenge.
    pub fn status_with_credentials(&self, id: &str) -> anyhow::Result<u16> {
        wait_with_timeout("the gateway responds", DEFAULT_TIMEOUT, || {
            let call = self.get_call(id)?;
            let mut statuses = call.responses.iter().map(|(_, status)| *status);
            // A phone keeps the text of a challenge only when it has no credentials left to try.
            let refusal = call.text.starts_with("SIP/2.0 401").then_some(401);
            refusal.or_else(|| statuses.rfind(|status| ![100, 401].contains(status)))
        })
    }

    /// Performs an attended transfer that connects the remote parties of two calls (RFC 3515 with
    /// RFC 3891).
    pub fn attended_transfer(&self, id: &str, other: &str) {
        let to = self.agent().replaces_uri(other);
        self.refer(id, &to);
    }

    /// Sets the status code for responses to OPTIONS, which is 200 by default.
    pub fn set_options_status(&self, status: u16) {
        self.agent().options_status = status;
    }

    /// Waits until `count` more OPTIONS requests have arrived.
    pub fn wait_options(&self, count: u32) -> anyhow::Result<()> {
        let before = self.agent().options_received;
        wait_with_timeout("the phone receives OPTIONS requests", DEFAULT_TIMEOUT, || {
            (self.agent().options_received >= before + count).then_some(())
        })
    }

    /// Requires digest authentication for incoming INVITE and REGISTER requests.
    pub fn require_auth(&self, realm: &str, user: &str, password: &str) {
        self.agent().registrar = Some(DigestRegistrar::new(realm, user, password));
    }

    /// Returns the state of this test phone when it acts as a SIP registrar: the contacts that are
    /// registered with it, and the number of failed authentication attempts.
    #[must_use]
    pub fn registrar_state(&self) -> (Vec<String>, u32) {
        self.agent()
            .registrar
            .as_ref()
            .map(|auth| (auth.contacts.clone(), auth.failed_attempts))
            .unwrap_or_default()
    }

    /// Sends an arbitrary request within the dialog.
    pub fn send_request(&self, id: &str, method: &str, body: &str, content_type: &str) {
        self.with_agent(|agent| agent.send_request(id, method, body, content_type));
    }

    /// Returns all calls in start order.
    #[must_use]
    pub fn calls(&self) -> Vec<TestPhoneCall> {
        self.agent().calls()
    }

    /// Returns the call with this Call-ID.
    #[must_use]
    pub fn get_call(&self, id: &str) -> Option<TestPhoneCall> {
        self.agent().get_call(id)
    }

    /// Counts the calls that match a predicate, which is cheaper than [`SipTestPhone::calls`].
    #[must_use]
    pub fn count(&self, predicate: impl Fn(&TestPhoneCall) -> bool) -> usize {
        self.agent().count(predicate)
    }

    /// Waits until the call satisfies the predicate. A timeout error includes the call's last
    /// state.
    pub fn wait(
        &self,
        id: &str,
        description: &str,
        predicate: impl Fn(&TestPhoneCall) -> bool,
    ) -> anyhow::Result<TestPhoneCall> {
        self.wait_with_timeout(id, description, DEFAULT_TIMEOUT, predicate)
    }

    /// Waits until the call satisfies the predicate, like [`SipTestPhone::wait`], but with a custom
    /// timeout.
    pub fn wait_with_timeout(
        &self,
        id: &str,
        description: &str,
        timeout: Duration,
        predicate: impl Fn(&TestPhoneCall) -> bool,
    ) -> anyhow::Result<TestPhoneCall> {
        wait_with_timeout(description, timeout, || self.get_call(id).filter(&predicate))
            .with_context(|| format!("{:#?}", self.get_call(id)))
    }

    /// Waits until any call satisfies the predicate.
    pub fn wait_any(
        &self,
        description: &str,
        predicate: impl Fn(&TestPhoneCall) -> bool,
    ) -> anyhow::Result<TestPhoneCall> {
        wait_with_timeout(description, DEFAULT_TIMEOUT, || {
            self.calls().into_iter().find(&predicate)
        })
        .with_context(|| {
            let seen: Vec<_> = self
                .calls()
                .into_iter()
                .map(|c| (c.local_user, c.remote_user, c.state, c.responses, c.requests))
                .collect();
            format!("{seen:?}")
        })
    }

    /// Makes future calls of the SIP user `user` advertise `media` as their RTP address, instead of
    /// the phone's default address.
    pub fn set_user_media(&self, user: &str, media: SocketAddr) {
        self.with_agent(|agent| agent.set_user_media(user, media));
    }

    /// Returns a function for looking up where to send a SIP user's audio. Given a user name on
    /// this phone, it returns the remote RTP address of that user's latest call.
    pub fn remote_media_lookup(&self) -> impl Fn(&str) -> Option<SocketAddr> + Send + 'static {
        let agent = Arc::clone(&self.agent);
        move |user| lock(&agent).remote_media_of(user)
    }

    /// Forgets a call that the test has finished with, so that [`SipTestPhone::calls`] and
    /// [`SipTestPhone::count`] exclude it.
    pub fn remove_call(&self, id: &str) {
        self.with_agent(|agent| agent.remove_call(id));
    }

    /// Waits until `calls` connected calls have received a re-INVITE. A gateway sends one when it
    /// takes over a call after a failover or a restart.
    pub fn wait_reinvited(&self, calls: usize) -> anyhow::Result<()> {
        let reinvited = |call: &TestPhoneCall| {
            call.state == TestCallState::Up
                && call.requests.iter().any(|request| request == "INVITE")
        };
        wait_with_timeout("all calls receive a re-INVITE", DEFAULT_TIMEOUT * 2, || {
            (self.count(reinvited) == calls).then_some(())
        })
        .with_context(|| format!("calls that received a re-INVITE: {}", self.count(reinvited)))
    }

    fn with_agent(&self, act: impl FnOnce(&mut SipUserAgent)) {
        let mut agent = self.agent();
        act(&mut agent);
        agent.outbox.flush(&self.socket);
    }

    fn agent(&self) -> MutexGuard<'_, SipUserAgent> {
        lock(&self.agent)
    }
}

impl Drop for SipTestPhone {
    fn drop(&mut self) {
        self.done.store(true, Ordering::Relaxed);
        if let Some(thread) = self.thread.take() {
            let _ = thread.join();
        }
    }
}

fn run(socket: &UdpSocket, agent: &Mutex<SipUserAgent>, done: &AtomicBool) {
    let mut buffer = vec![0; 65_536];
    while !done.load(Ordering::Relaxed) {
        // Receive errors are ignored, because sending to a killed gateway causes an ICMP port
        // unreachable error on this socket.
        let datagram = socket.recv_from(&mut buffer).ok();
        let mut agent = lock(agent);
        if let Some((length, from)) = datagram {
            agent.handle_message(&String::from_utf8_lossy(&buffer[..length]), from);
        }
        agent.outbox.retransmit_due(Instant::now());
        agent.outbox.flush(socket);
    }
}

fn lock(agent: &Mutex<SipUserAgent>) -> MutexGuard<'_, SipUserAgent> {
    agent.lock().unwrap_or_else(PoisonError::into_inner)
}

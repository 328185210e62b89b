//! Plays both the caller and the agent's phone of each call, with or without audio. All phones share
//! one UDP socket, and the caller ID identifies a call on both of its legs.

use std::{
    collections::HashMap,
    net::SocketAddr,
    pin::pin,
    sync::{
        Arc, Mutex,
        atomic::{AtomicU32, Ordering::Relaxed},
    },
    time::{Duration, Instant},
};

use anyhow::{Context as _, bail, ensure};
use nix::sys::socket::{setsockopt, sockopt::RcvBuf};
use tokio::{
    net::UdpSocket,
    sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel},
    time::{sleep, timeout},
};

use super::{
    conversation_audio::{CallAudio, ConversationSender},
    load_test_phones::{in_dialog_request, lock},
    measurements::Samples,
    minimal_sip_parser::{body, build_response, header, media, sdp, status, user},
};

/// The document that exempts the phones' address from the gateway's rate limit for unknown senders.
pub(super) const TRUNK_YAML: &str = "kind: Trunk\nname: load\naddresses: [127.0.0.1]\n";
/// The first retransmission interval, and the time until a transaction fails (RFC 3261 section 17).
const T1: Duration = Duration::from_millis(500);
const TRANSACTION_TIMEOUT: Duration = Duration::from_secs(32);
const QUEUE_TIMEOUT: Duration = Duration::from_secs(600);
const CALLER_FIRST: u32 = 1_000_000;
const RECEIVE_BUFFER_BYTES: usize = 8 << 20;
/// The end of the Call-ID of a caller's leg.
const CALL_ID_SUFFIX: &str = "@load";

/// The phones of all callers and agents.
pub(super) struct CentrePhones {
    socket: UdpSocket,
    local: SocketAddr,
    audio: ConversationSender,
    next_caller: AtomicU32,
    /// The inbox of each call, by caller ID.
    calls: Mutex<HashMap<u32, UnboundedSender<String>>>,
    /// The time from a caller's INVITE until an agent's phone rings, including any wait in the queue.
    pub(super) invite_to_ring: Samples,
    /// The time from the agent's 200 OK until the caller's.
    pub(super) answer_to_connect: Samples,
}

/// Where a call goes, and how the phones behave.
pub(super) struct CallPlan {
    pub(super) gateway: SocketAddr,
    pub(super) number: String,
    pub(super) ring_time: Duration,
    pub(super) has_audio: bool,
}

/// Both legs of a call.
pub(super) struct PhoneCall {
    phones: Arc<CentrePhones>,
    caller: u32,
    gateway: SocketAddr,
    inbox: UnboundedReceiver<String>,
    invite: String,
    /// The latest response of the agent's phone, which it repeats if the INVITE is retransmitted.
    agent_response: String,
    /// Empty until the call is answered.
    bye: String,
    audio: Option<CallAudio>,
}

impl CentrePhones {
    /// Listens on the port in the agents' `contact`, for as long as the current runtime exists.
    pub(super) async fn start(port: u16, audio: ConversationSender) -> anyhow::Result<Arc<Self>> {
        let socket = UdpSocket::bind(("127.0.0.1", port)).await?;
        setsockopt(&socket, RcvBuf, &RECEIVE_BUFFER_BYTES)?;
        let phones = Arc::new(Self {
            local: socket.local_addr()?,
            socket,
            audio,
            next_caller: AtomicU32::new(CALLER_FIRST),
            calls: Mutex::default(),
            invite_to_ring: Samples::default(),
            answer_to_connect: Samples::default(),
        });
        tokio::spawn(Arc::clone(&phones).receive());
        Ok(phones)
    }

    /// Places a call, and returns it when an agent has answered.
    pub(super) async fn connect(self: &Arc<Self>, plan: &CallPlan) -> anyhow::Result<PhoneCall> {
        let caller = self.next_caller.fetch_add(1, Relaxed);
        let (sender, inbox) = unbounded_channel();
        lock(&self.calls).insert(caller, sender);

        let (local, gateway, number) = (self.local, plan.gateway, &plan.number);
        let invite = format!(
            "INVITE sip:{number}@{gateway} SIP/2.0\r\nVia: SIP/2.0/UDP {local};branch=z9hG4bKi{caller}\r\n\
             Max-Forwards: 70\r\nFrom: <sip:{caller}@{local}>;tag=c{caller}\r\nTo: <sip:{number}@{gateway}>\r\n\
             Call-ID: {caller}{CALL_ID_SUFFIX}\r\nCSeq: 1 INVITE\r\nContact: <sip:{caller}@{local}>\r\n{}",
            body(&self.sdp())
        );
        let mut call = PhoneCall {
            phones: Arc::clone(self),
            caller,
            gateway,
            inbox,
            invite,
            agent_response: String::new(),
            bye: String::new(),
            audio: None,
        };
        if let Err(error) = call.set_up(plan).await {
            // An abandoned call would otherwise ring one agent after the other.
            call.send(&call.same_transaction("CANCEL", header(&call.invite, "To"))).await;
            return Err(error);
        }
        Ok(call)
    }

    /// Answers the requests that need no state, and passes each message to its call.
    async fn receive(self: Arc<Self>) {
        let mut buffer = vec![0; 65_536];
        loop {
            let Ok((length, from)) = self.socket.recv_from(&mut buffer).await else { continue };
            let text = String::from_utf8_lossy(&buffer[..length]).into_owned();
            let inbox = ["From", "To"].into_iter().find_map(|name| {
                let caller = user(header(&text, name)).parse().ok()?;
                lock(&self.calls).get(&caller).cloned()
            });

            let is_invite = text.starts_with("INVITE ");
            let response = if status(&text).is_some() || text.starts_with("ACK ") {
                None
            } else if is_invite && header(&text, "To").contains(";tag=") {
                let contact = format!("sip:phone@{}", self.local);
                Some(build_response(&text, "200 OK", "", &contact, &self.sdp()))
            } else if is_invite {
                inbox.is_none().then(|| build_response(&text, "486 Busy Here", "busy", "", ""))
            } else {
                Some(build_response(&text, "200 OK", "", "", ""))
            };
            if let Some(response) = response {
                let _ = self.socket.send_to(response.as_bytes(), from).await;
            }

            if let Some(inbox) = inbox {
                let _ = inbox.send(text);
            }
        }
    }

    fn sdp(&self) -> String {
        sdp(self.audio.port())
    }
}

impl PhoneCall {
    /// Talks until `end` completes, and then hangs up. Fails if the cluster ends the call first.
    pub(super) async fn talk_until(mut self, end: impl Future) -> anyhow::Result<()> {
        self.wait_for(end).await?;

        let bye = self.bye.clone();
        self.send(&bye).await;
        let is_bye_response =
            |text: &str| status(text) >= Some(200) && header(text, "CSeq").ends_with("BYE");
        // The BYE to the agent's phone is expected now.
        let is_over = |text: &str| is_bye_response(text) || text.starts_with("BYE ");
        let last = self.retransmit_until(&bye, is_over).await?;
        ensure!(status(&last).is_none_or(|code| code == 200), "the gateway refused a BYE");
        Ok(())
    }

    async fn set_up(&mut self, plan: &CallPlan) -> anyhow::Result<()> {
        let (invite, dialled_at) = (self.invite.clone(), Instant::now());
        self.send(&invite).await;
        let mut offer = self.retransmit_until(&invite, |_| true).await?;
        while !offer.starts_with("INVITE ") {
            self.handle(&offer).await?;
            let next = timeout(QUEUE_TIMEOUT, self.inbox.recv()).await;
            offer = next.ok().flatten().context("no agent's phone rang")?;
        }
        self.phones.invite_to_ring.record(dialled_at.elapsed());

        let contact = format!("sip:{}@{}", user(&offer), self.phones.local);
        self.agent_response = build_response(&offer, "180 Ringing", "agent", &contact, "");
        self.send(&self.agent_response).await;
        self.wait_for(sleep(plan.ring_time)).await?;

        let answer = build_response(&offer, "200 OK", "agent", &contact, &self.phones.sdp());
        let answered_at = Instant::now();
        self.agent_response.clone_from(&answer);
        self.send(&answer).await;
        let connected = self.retransmit_until(&answer, is_answer).await?;
        self.phones.answer_to_connect.record(answered_at.elapsed());
        self.handle(&connected).await?;

        self.bye = in_dialog_request(&connected, "BYE", 2, self.phones.local);
        if plan.has_audio {
            let legs = media(&connected).zip(media(&offer)).context("a leg has no SDP")?;
            self.audio = Some(self.phones.audio.start_call(self.caller, legs.into()));
        }
        Ok(())
    }

    /// Handles messages until `event` completes.
    async fn wait_for(&mut self, event: impl Future) -> anyhow::Result<()> {
        let mut event = pin!(event);
        loop {
            let text = tokio::select! {
                _ = &mut event => return Ok(()),
                Some(text) = self.inbox.recv() => text,
            };
            self.handle(&text).await?;
        }
    }

    /// Repeats a message that has been sent once, until the expected one arrives.
    async fn retransmit_until(
        &mut self,
        message: &str,
        is_expected: impl Fn(&str) -> bool,
    ) -> anyhow::Result<String> {
        let (began, mut interval) = (Instant::now(), T1);
        while began.elapsed() < TRANSACTION_TIMEOUT {
            match timeout(interval, self.inbox.recv()).await {
                Ok(Some(text)) if is_expected(&text) => return Ok(text),
                Ok(Some(text)) => self.handle(&text).await?,
                Ok(None) | Err(_) => {
                    self.send(message).await;
                    interval = (interval * 2).min(T1 * 8);
                }
            }
        }
        bail!("the gateway did not respond")
    }

    /// Handles a message that can arrive at any time, and fails if it ends the call.
    async fn handle(&self, text: &str) -> anyhow::Result<()> {
        if text.starts_with("BYE ") || text.starts_with("CANCEL ") {
            bail!("the gateway ended the call");
        } else if let Some(code @ 300..) = status(text) {
            self.send(&self.same_transaction("ACK", header(text, "To"))).await;
            bail!("the gateway refused the call with {code}");
        } else if is_answer(text) {
            self.send(&in_dialog_request(text, "ACK", 1, self.phones.local)).await;
        } else if text.starts_with("INVITE ") && !header(text, "To").contains(";tag=") {
            self.send(&self.agent_response).await;
        }
        Ok(())
    }

    /// Builds a CANCEL, or the ACK of a failure, which share the INVITE's branch.
    fn same_transaction(&self, method: &str, to: &str) -> String {
        let target = self.invite.split(' ').nth(1).unwrap_or_default();
        let [via, from, id] = ["Via", "From", "Call-ID"].map(|name| header(&self.invite, name));
        format!(
            "{method} {target} SIP/2.0\r\nVia: {via}\r\nMax-Forwards: 70\r\nFrom: {from}\r\nTo: {to}\r\n\
             Call-ID: {id}\r\nCSeq: 1 {method}\r\n{}",
            body("")
        )
    }

    async fn send(&self, message: &str) {
        let _ = self.phones.socket.send_to(message.as_bytes(), self.gateway).await;
    }
}

impl Drop for PhoneCall {
    fn drop(&mut self) {
        lock(&self.phones.calls).remove(&self.caller);
    }
}

/// Returns whether a message is the 200 OK for the caller's INVITE.
fn is_answer(text: &str) -> bool {
    status(text) == Some(200) && header(text, "CSeq").ends_with("INVITE")
}

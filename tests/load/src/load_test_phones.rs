//! Simulates SIP callers and agents for load tests and records the timing of their messages. They
//! must use little CPU, because they share the machine with the cluster under test. Each group of
//! callers or agents therefore uses one socket and one thread.

use std::{
    collections::{BTreeMap, HashMap},
    net::{SocketAddr, UdpSocket},
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
    time::{Duration, Instant},
};

use tests::{audio::ivr_media::IvrMediaSocket, background_thread::BackgroundThread};

use super::minimal_sip_parser::{body, build_response, header, media, sdp, status, uri, user};

/// The retransmission interval, T1 in RFC 3261.
const RETRANSMIT_INTERVAL: Duration = Duration::from_millis(500);
const RETRANSMITS_MAX: u32 = 7;
/// The caller ID of the first simulated caller. The other callers are numbered upwards from it.
const CALLER_FIRST: u64 = 100_000;

/// The behaviour of a group of simulated callers.
#[derive(Clone)]
pub(super) struct CallerLoadProfile {
    pub(super) to: SocketAddr,
    /// The number that the callers dial.
    pub(super) number: &'static str,
    pub(super) count: u32,
    pub(super) rate: u32,
    /// Time after which a caller hangs up. If unset, callers wait for the remote party to hang up.
    pub(super) talk_time: Option<Duration>,
    /// The RTP port that the callers advertise.
    pub(super) rtp_port: u16,
    /// An optional DTMF key press, as (delay, RTP socket). Each caller sends the digit 1 on the
    /// socket, that long after the call is answered.
    pub(super) dtmf: Option<(Duration, IvrMediaSocket)>,
}

/// Statistics collected by the simulated callers.
#[derive(Clone, Debug, Default)]
pub(super) struct SimulatedCallerStats {
    pub(super) began: u32,
    /// Number of calls that entered the queue, as shown by a 180 Ringing or 200 OK response.
    pub(super) queued: u32,
    pub(super) answered: u32,
    pub(super) ended: u32,
    /// Number of calls that were rejected or timed out.
    pub(super) failed: u32,
    pub(super) retransmissions: u32,
    /// Times from INVITE to 200 in microseconds.
    pub(super) setup_us: Vec<u64>,
}

/// A running group of simulated callers.
pub(super) struct SimulatedCallerGroup {
    stats: Arc<Mutex<SimulatedCallerStats>>,
    _thread: BackgroundThread,
}

impl SimulatedCallerGroup {
    pub(super) fn start(socket: UdpSocket, callers: CallerLoadProfile) -> anyhow::Result<Self> {
        socket.set_read_timeout(Some(Duration::from_millis(1)))?;
        let local = socket.local_addr()?;
        let stats = Arc::<Mutex<SimulatedCallerStats>>::default();
        let shared = Arc::clone(&stats);
        let running = BackgroundThread::start(move |done| {
            let mut caller_loop = CallerEventLoop {
                socket,
                local,
                callers,
                stats: shared,
                calls: HashMap::new(),
                timers: BTreeMap::new(),
                timer_sequence: 0,
            };
            caller_loop.run(done);
        });
        Ok(Self { stats, _thread: running })
    }

    pub(super) fn stats(&self) -> SimulatedCallerStats {
        lock(&self.stats).clone()
    }
}

/// The state of one simulated caller's call.
struct OutgoingCall {
    invite: String,
    sent: Instant,
    attempts: u32,
    state: OutgoingCallPhase,
    hang_up_at: Option<Instant>,
    bye: String,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum OutgoingCallPhase {
    Inviting,
    Queued,
    Up,
    HangingUp,
    Ended,
}

/// The event loop for all callers on one socket.
struct CallerEventLoop {
    socket: UdpSocket,
    local: SocketAddr,
    callers: CallerLoadProfile,
    stats: Arc<Mutex<SimulatedCallerStats>>,
    calls: HashMap<String, OutgoingCall>,
    /// Pending timers, each with the Call-ID that it belongs to.
    timers: BTreeMap<(Instant, u64), String>,
    timer_sequence: u64,
}

impl CallerEventLoop {
    fn run(&mut self, done: &AtomicBool) {
        let (start, mut buffer, mut begun) = (Instant::now(), vec![0; 65_536], 0);
        while !done.load(Ordering::Relaxed) {
            if let Ok((length, _)) = self.socket.recv_from(&mut buffer) {
                let text = String::from_utf8_lossy(&buffer[..length]).into_owned();
                self.handle_message(&text);
            }
            let now = Instant::now();
            while begun < self.callers.count
                && start
                    + Duration::from_micros(
                        u64::from(begun) * 1_000_000 / u64::from(self.callers.rate),
                    )
                    <= now
            {
                self.place_call(begun);
                begun += 1;
            }
            while let Some(first) = self.timers.first_entry().filter(|first| first.key().0 <= now) {
                let id = first.remove();
                self.handle_timer(&id);
            }
        }
    }

    fn place_call(&mut self, number: u32) {
        let (local, to, dialled) = (self.local, self.callers.to, self.callers.number);
        let id = format!("{number}-{}@load", local.port());
        let caller = CALLER_FIRST + u64::from(number);
        let invite = format!(
            "INVITE sip:{dialled}@{to} SIP/2.0\r\nVia: SIP/2.0/UDP {local};branch=z9hG4bKi{number}\r\nMax-Forwards: 70\r\n\
             From: <sip:{caller}@{local}>;tag=c{number}\r\nTo: <sip:{dialled}@{to}>\r\nCall-ID: {id}\r\nCSeq: 1 INVITE\r\n\
             Contact: <sip:{caller}@{local}>\r\n{}",
            body(&sdp(self.callers.rtp_port))
        );
        let _ = self.socket.send_to(invite.as_bytes(), to);
        let call = OutgoingCall {
            invite,
            sent: Instant::now(),
            attempts: 0,
            state: OutgoingCallPhase::Inviting,
            hang_up_at: None,
            bye: String::new(),
        };
        self.calls.insert(id.clone(), call);
        self.set_timer(RETRANSMIT_INTERVAL, id);
        lock(&self.stats).began += 1;
    }

    fn set_timer(&mut self, wait: Duration, id: String) {
        self.timer_sequence += 1;
        self.timers.insert((Instant::now() + wait, self.timer_sequence), id);
    }

    /// Handles a call's timer by retransmitting or hanging up.
    fn handle_timer(&mut self, id: &str) {
        let Some(call) = self.calls.get_mut(id) else { return };
        let request = match call.state {
            OutgoingCallPhase::Inviting => &call.invite,
            OutgoingCallPhase::Up if call.hang_up_at.is_some_and(|at| at <= Instant::now()) => {
                call.state = OutgoingCallPhase::HangingUp;
                call.attempts = 0;
                &call.bye
            }
            OutgoingCallPhase::HangingUp => &call.bye,
            OutgoingCallPhase::Queued | OutgoingCallPhase::Up | OutgoingCallPhase::Ended => return,
        };
        let _ = self.socket.send_to(request.as_bytes(), self.callers.to);
        call.attempts += 1;
        let (repeats, is_inviting) = (call.attempts, call.state == OutgoingCallPhase::Inviting);
        if is_inviting || repeats > 1 {
            lock(&self.stats).retransmissions += 1;
        }
        if repeats > RETRANSMITS_MAX {
            call.state = OutgoingCallPhase::Ended;
            lock(&self.stats).failed += 1;
        } else {
            self.set_timer(RETRANSMIT_INTERVAL * repeats, id.to_owned());
        }
    }

    fn handle_message(&mut self, text: &str) {
        let id = header(text, "Call-ID").to_owned();
        let Some(call) = self.calls.get_mut(&id) else { return };
        let Some(status) = status(text) else {
            if text.starts_with("BYE ") {
                let _ = self.socket.send_to(
                    build_response(text, "200 OK", "", "", "").as_bytes(),
                    self.callers.to,
                );
                if call.state != OutgoingCallPhase::Ended {
                    call.state = OutgoingCallPhase::Ended;
                    lock(&self.stats).ended += 1;
                }
            } else if text.starts_with("OPTIONS ") {
                let _ = self.socket.send_to(
                    build_response(text, "200 OK", "", "", "").as_bytes(),
                    self.callers.to,
                );
            }
            return;
        };
        let invite = header(text, "CSeq").ends_with("INVITE");
        match (call.state, invite, status) {
            (OutgoingCallPhase::Inviting, true, 180) => {
                call.state = OutgoingCallPhase::Queued;
                lock(&self.stats).queued += 1;
            }
            (OutgoingCallPhase::Inviting | OutgoingCallPhase::Queued, true, 200) => {
                let took = call.sent.elapsed();
                let mut stats = lock(&self.stats);
                stats.queued += u32::from(call.state == OutgoingCallPhase::Inviting);
                stats.answered += 1;
                stats.setup_us.push(took.as_micros() as u64);
                drop(stats);
                call.state = OutgoingCallPhase::Up;
                call.bye = in_dialog_request(text, "BYE", 2, self.local);
                let _ = self.socket.send_to(
                    in_dialog_request(text, "ACK", 1, self.local).as_bytes(),
                    self.callers.to,
                );
                if let (Some((after, ivr_media)), Some(media)) = (&self.callers.dtmf, media(text)) {
                    ivr_media.send_digit(media, 1, *after);
                }
                if let Some(talk) = self.callers.talk_time {
                    call.hang_up_at = Some(Instant::now() + talk);
                    self.set_timer(talk, id);
                }
            }
            // The gateway retransmitted its 200 OK, so the caller's ACK was lost and is sent again.
            (OutgoingCallPhase::Up, true, 200) => {
                let _ = self.socket.send_to(
                    in_dialog_request(text, "ACK", 1, self.local).as_bytes(),
                    self.callers.to,
                );
            }
            (OutgoingCallPhase::Inviting | OutgoingCallPhase::Queued, true, 300..) => {
                call.state = OutgoingCallPhase::Ended;
                let (to, dialled) = (self.callers.to, self.callers.number);
                let via = call.invite.lines().find(|line| line.starts_with("Via:")).unwrap_or("");
                let ack = format!(
                    "ACK sip:{dialled}@{to} SIP/2.0\r\n{via}\r\nMax-Forwards: 70\r\nFrom: {}\r\nTo: {}\r\nCall-ID: {id}\r\n\
                     CSeq: 1 ACK\r\n{}",
                    header(text, "From"),
                    header(text, "To"),
                    body("")
                );
                let _ = self.socket.send_to(ack.as_bytes(), to);
                lock(&self.stats).failed += 1;
            }
            (OutgoingCallPhase::HangingUp, false, 200..) => {
                call.state = OutgoingCallPhase::Ended;
                let mut stats = lock(&self.stats);
                stats.ended += 1;
                stats.failed += u32::from(status != 200);
            }
            _ => {}
        }
    }
}

/// Statistics collected by the simulated agents.
#[derive(Clone, Debug, Default)]
pub(super) struct SimulatedAgentStats {
    /// The callers, identified by their sequence numbers, in the order in which their calls reached
    /// an agent.
    pub(super) order: Vec<u64>,
    /// How long each agent waited for the next call, in microseconds. Each sample runs from the 200
    /// OK for the agent's BYE to the next INVITE.
    pub(super) freed_us: Vec<u64>,
    /// Times in microseconds from sending an agent's BYE to that agent's next INVITE.
    pub(super) bye_us: Vec<u64>,
    pub(super) retransmissions: u32,
}

/// A running group of agents who answer immediately, talk for 3.5 to 6.5 seconds and hang up.
pub(super) struct SimulatedAgentGroup {
    stats: Arc<Mutex<SimulatedAgentStats>>,
    _thread: BackgroundThread,
}

impl SimulatedAgentGroup {
    pub(super) fn start(socket: UdpSocket, gateway: SocketAddr) -> anyhow::Result<Self> {
        socket.set_read_timeout(Some(Duration::from_millis(1)))?;
        let local = socket.local_addr()?;
        let stats = Arc::<Mutex<SimulatedAgentStats>>::default();
        let shared = Arc::clone(&stats);
        let running = BackgroundThread::start(move |done| {
            let mut agent_loop = AgentEventLoop {
                socket,
                local,
                gateway,
                stats: shared,
                calls: HashMap::new(),
                agents: HashMap::new(),
                timers: BTreeMap::new(),
                rng_state: 0x9e37_79b9_7f4a_7c15,
            };
            agent_loop.run(done);
        });
        Ok(Self { stats, _thread: running })
    }

    pub(super) fn stats(&self) -> SimulatedAgentStats {
        lock(&self.stats).clone()
    }

    /// Clears the latency samples but keeps `order`, the record of which callers were served first.
    pub(super) fn clear_latencies(&self) {
        let mut stats = lock(&self.stats);
        stats.freed_us.clear();
        stats.bye_us.clear();
    }
}

struct SimulatedAgentCall {
    agent: String,
    answer: String,
    bye: String,
    bye_sent: Option<Instant>,
}

/// The event loop for all agents on one socket.
struct AgentEventLoop {
    socket: UdpSocket,
    local: SocketAddr,
    gateway: SocketAddr,
    stats: Arc<Mutex<SimulatedAgentStats>>,
    calls: HashMap<String, SimulatedAgentCall>,
    /// For each agent, when they last sent a BYE and when the response to that BYE arrived.
    agents: HashMap<String, (Instant, Instant)>,
    timers: BTreeMap<(Instant, String), ()>,
    rng_state: u64,
}

impl AgentEventLoop {
    fn run(&mut self, done: &AtomicBool) {
        let mut buffer = vec![0; 65_536];
        while !done.load(Ordering::Relaxed) {
            if let Ok((length, _)) = self.socket.recv_from(&mut buffer) {
                let text = String::from_utf8_lossy(&buffer[..length]).into_owned();
                self.handle_message(Instant::now(), &text);
            }
            let now = Instant::now();
            while let Some(first) = self.timers.first_entry().filter(|first| first.key().0 <= now) {
                let ((_, id), ()) = first.remove_entry();
                self.hang_up(id);
            }
        }
    }

    fn handle_message(&mut self, now: Instant, text: &str) {
        let id = header(text, "Call-ID").to_owned();
        if text.starts_with("INVITE ") {
            self.handle_invite(now, id, text);
        } else if text.starts_with("ACK ") {
            if self.calls.contains_key(&id) && !self.timers.keys().any(|(_, other)| *other == id) {
                let talk = Duration::from_micros(3_500_000 + self.next_random() % 3_000_000);
                self.timers.insert((now + talk, id), ());
            }
        } else if text.starts_with("BYE ") || text.starts_with("CANCEL ") {
            let _ = self
                .socket
                .send_to(build_response(text, "200 OK", "", "", "").as_bytes(), self.gateway);
            self.calls.remove(&id);
        } else if text.starts_with("OPTIONS ") {
            let _ = self
                .socket
                .send_to(build_response(text, "200 OK", "", "", "").as_bytes(), self.gateway);
        } else if status(text).is_some_and(|status| status >= 200)
            && header(text, "CSeq").ends_with("BYE")
            && let Some(SimulatedAgentCall { agent, bye_sent: Some(sent), .. }) =
                self.calls.remove(&id)
        {
            self.agents.insert(agent, (sent, now));
        }
    }

    fn handle_invite(&mut self, now: Instant, id: String, text: &str) {
        if let Some(call) = self.calls.get(&id) {
            let _ = self.socket.send_to(call.answer.as_bytes(), self.gateway);
            lock(&self.stats).retransmissions += 1;
            return;
        }
        let agent = user(text.lines().next().unwrap_or("")).to_owned();
        let mut stats = lock(&self.stats);
        stats.order.push(
            user(header(text, "From")).parse::<u64>().map_or(0, |caller| caller - CALLER_FIRST),
        );
        if let Some((sent, freed)) = self.agents.remove(&agent) {
            stats.freed_us.push((now - freed).as_micros() as u64);
            stats.bye_us.push((now - sent).as_micros() as u64);
        }
        drop(stats);
        let (tag, contact) =
            (format!("a{}", self.next_random()), format!("sip:{agent}@{}", self.local));
        let ringing = build_response(text, "180 Ringing", &tag, &contact, "");
        let answered = build_response(text, "200 OK", &tag, &contact, &sdp(9));
        let _ = self.socket.send_to(ringing.as_bytes(), self.gateway);
        let _ = self.socket.send_to(answered.as_bytes(), self.gateway);
        // The agent's BYE swaps the INVITE's From and To headers and adds the agent's tag to From.
        let branch = self.next_random();
        let bye = format!(
            "BYE {} SIP/2.0\r\nVia: SIP/2.0/UDP {};branch=z9hG4bKb{branch}\r\nMax-Forwards: 70\r\n\
             From: {};tag={tag}\r\nTo: {}\r\nCall-ID: {id}\r\nCSeq: 1 BYE\r\n{}",
            uri(header(text, "Contact")),
            self.local,
            header(text, "To"),
            header(text, "From"),
            body("")
        );
        self.calls.insert(id, SimulatedAgentCall { agent, answer: answered, bye, bye_sent: None });
    }

    fn hang_up(&mut self, id: String) {
        let Some(call) = self.calls.get_mut(&id) else { return };
        if call.bye_sent.is_some() {
            lock(&self.stats).retransmissions += 1;
        }
        call.bye_sent.get_or_insert_with(Instant::now);
        let _ = self.socket.send_to(call.bye.as_bytes(), self.gateway);
        self.timers.insert((Instant::now() + RETRANSMIT_INTERVAL, id), ());
    }

    /// Returns the next xorshift number, so that talk times are the same in every run.
    fn next_random(&mut self) -> u64 {
        self.rng_state ^= self.rng_state << 13;
        self.rng_state ^= self.rng_state >> 7;
        self.rng_state ^= self.rng_state << 17;
        self.rng_state
    }
}

/// Builds an in-dialog SIP request, such as ACK or BYE. `answered` is the text of the 200 OK that
/// established the dialog.
pub(super) fn in_dialog_request(
    answered: &str,
    method: &str,
    cseq: u32,
    local: SocketAddr,
) -> String {
    let id = header(answered, "Call-ID");
    let number = id.split('@').next().unwrap_or("");
    format!(
        "{method} {} SIP/2.0\r\nVia: SIP/2.0/UDP {local};branch=z9hG4bK{method}{number}\r\nMax-Forwards: 70\r\nFrom: {}\r\n\
         To: {}\r\nCall-ID: {id}\r\nCSeq: {cseq} {method}\r\n{}",
        uri(header(answered, "Contact")),
        header(answered, "From"),
        header(answered, "To"),
        body("")
    )
}

pub(super) fn lock<T>(shared: &Mutex<T>) -> MutexGuard<'_, T> {
    shared.lock().unwrap_or_else(PoisonError::into_inner)
}

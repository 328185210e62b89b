//! Simulates all demo phones on one thread and one UDP socket, with `sip::Endpoint` as the user
//! agent of callers, agents and the carrier.

use std::{
    collections::{BTreeMap, HashMap},
    io::ErrorKind,
    net::{IpAddr, Ipv4Addr, SocketAddr, UdpSocket},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
        mpsc::Receiver,
    },
    time::{Duration, Instant, SystemTime, UNIX_EPOCH},
};

use anyhow::Context as _;
use sip::{
    DidAndAuthLookup, DigestHa1, Endpoint, EndpointConfig, EndpointEffect, InviteParams,
    LegEndCause, LegId, LocalMedia, RegisterOutcome, RemoteMedia, TimestampMs, Transport,
    TransportFlow,
};

use super::{
    AGENTS, NUMBERS, demo_appointments, demo_call_timings, demo_carrier,
    rtp_tone_stream::{FRAME_MS, PartyTone, RtpToneStream},
    speaking_caller::SpeakingCaller,
};

/// The tenant ID given to the simulated agents' call legs. All phones share one SIP endpoint, so
/// the demo uses these three IDs only to tell their legs apart.
const AGENTS_TENANT: u32 = 1;
const CALLERS_TENANT: u32 = 2;
const CARRIER_TENANT: u32 = 3;
/// The Call-Info parameter that asks a phone to answer by itself.
const AUTO_ANSWER: &[u8] = b";answer-after=0";
/// Time without any response to an INVITE after which the next gateway is tried.
const GATEWAY_TIMEOUT_MS: u64 = 2_000;
/// Maximum time that the demo phones' thread blocks on its SIP socket.
const POLL_MS_MAX: u64 = 500;
/// Maximum number of SIP messages read between timer checks.
const BURST_MAX: usize = 64;
const DATAGRAM_BYTES_MAX: usize = 65_535;

/// The simulated phones of all callers and agents.
pub(crate) struct DemoPhones {
    socket: UdpSocket,
    endpoint: Endpoint,
    clock: MonotonicClock,
    gateways: Vec<SocketAddr>,
    /// Index of the gateway that new calls go to.
    gateway: usize,
    next_call_ms: u64,
    next_frame_ms: u64,
    legs: BTreeMap<LegId, DemoCallLeg>,
    /// Each simulated agent's most recent call leg, by agent name. If a new call arrives for the
    /// agent, the previous leg is hung up.
    agent_legs: HashMap<String, LegId>,
    is_campaign_running: Arc<AtomicBool>,
    /// The callers who are about to call the booking line.
    speaking_callers: Receiver<SpeakingCaller>,
}

/// One call leg of a simulated phone.
#[derive(Debug)]
struct DemoCallLeg {
    stream: RtpToneStream,
    /// Index of the gateway that a caller dialled, or `None` for an incoming call.
    gateway: Option<usize>,
    next_action: NextPhoneAction,
    /// Time at which `next_action` is due, in Unix milliseconds.
    due_ms: u64,
}

/// The action that a simulated person takes at `due_ms`.
#[derive(Debug)]
pub(super) enum NextPhoneAction {
    /// The agent or contact answers the ringing phone, and hangs up after `talk_ms`.
    Answer { talk_ms: u64 },
    /// The carrier rejects the call with this SIP status and reason phrase.
    Reject(u16, &'static str),
    /// The agent or contact hangs up after the conversation.
    HangUp,
    /// The waiting caller abandons the call.
    Abandon,
    /// The connected caller hangs up at `until_ms`, or earlier if the agent falls silent.
    Talk { until_ms: u64 },
}

/// A monotonic clock in Unix milliseconds.
#[derive(Debug, Clone, Copy)]
struct MonotonicClock {
    start: Instant,
    start_ms: u64,
}

impl MonotonicClock {
    fn new() -> Self {
        let start_ms = SystemTime::now()
            .duration_since(UNIX_EPOCH)
            .map_or(0, |since| since.as_millis() as u64);
        Self { start: Instant::now(), start_ms }
    }

    fn now_ms(self) -> u64 {
        self.start_ms + self.start.elapsed().as_millis() as u64
    }
}

/// The access policy of the demo phones' SIP endpoint, which accepts calls from loopback addresses
/// to the demo agents and to the carrier.
struct DemoSipAccessPolicy;

impl DidAndAuthLookup for DemoSipAccessPolicy {
    fn tenant_of_number(&self, number: &str) -> Option<u32> {
        let agent = AGENTS.contains(&number).then_some(AGENTS_TENANT);
        agent.or_else(|| demo_carrier::is_external(number).then_some(CARRIER_TENANT))
    }

    fn trunk_allows(&self, ip: IpAddr) -> bool {
        ip.is_loopback()
    }

    fn credential(&self, _agent: &str) -> Option<DigestHa1> {
        None
    }
}

impl DemoPhones {
    /// Creates phones on `socket` that call the first of `gateways` and fail over to the next.
    pub(crate) fn new(
        socket: UdpSocket,
        gateways: Vec<SocketAddr>,
        is_campaign_running: Arc<AtomicBool>,
        speaking_callers: Receiver<SpeakingCaller>,
    ) -> anyhow::Result<Self> {
        let port = socket.local_addr()?.port();
        let mut secret = [0; 32];
        getrandom::fill(&mut secret).context("cannot generate a random secret")?;
        let mut config =
            EndpointConfig::new(secret, "demo", &Ipv4Addr::LOCALHOST.to_string(), port);
        config.user_agent = "Cordboard demo phone".to_owned();
        config.provisional_timeout_ms = GATEWAY_TIMEOUT_MS;
        let clock = MonotonicClock::new();
        let now_ms = clock.now_ms();
        Ok(Self {
            socket,
            endpoint: Endpoint::new(config),
            clock,
            gateways,
            gateway: 0,
            next_call_ms: now_ms + demo_call_timings::arrival_gap_ms(),
            next_frame_ms: now_ms,
            legs: BTreeMap::new(),
            agent_legs: HashMap::new(),
            is_campaign_running,
            speaking_callers,
        })
    }

    /// Runs the simulation until the socket fails.
    pub(crate) fn run(mut self) -> anyhow::Result<()> {
        let mut buffer = vec![0; DATAGRAM_BYTES_MAX];
        loop {
            let now_ms = self.clock.now_ms();
            self.run_timers(now_ms);
            self.process_effects(now_ms, false);
            self.receive_sip(&mut buffer)?;
        }
    }

    fn run_timers(&mut self, now_ms: u64) {
        if self.endpoint.next_timeout().is_some_and(|due| due.0 <= now_ms) {
            self.endpoint.timeout(TimestampMs(now_ms));
        }
        if self.next_frame_ms <= now_ms {
            self.next_frame_ms = (self.next_frame_ms + FRAME_MS).max(now_ms);
            self.exchange_audio(now_ms);
        }
        if self.next_call_ms <= now_ms {
            self.next_call_ms = now_ms + demo_call_timings::arrival_gap_ms();
            if !self.is_campaign_running.load(Ordering::Relaxed)
                || fastrand::u8(..demo_call_timings::CAMPAIGN_ARRIVAL_DIVISOR) == 0
            {
                self.place_call(now_ms, None);
            }
        }
        if let Ok(speaker) = self.speaking_callers.try_recv() {
            self.place_call(now_ms, Some(speaker));
        }
        let due: Vec<_> = self
            .legs
            .iter()
            .filter(|(_, demo_leg)| demo_leg.due_ms <= now_ms)
            .map(|(leg, _)| *leg)
            .collect();
        for leg in due {
            self.perform_action(now_ms, leg);
        }
    }

    fn exchange_audio(&mut self, now_ms: u64) {
        for demo_leg in self.legs.values_mut() {
            if !demo_leg.stream.tick() {
                continue;
            }
            match demo_leg.next_action {
                NextPhoneAction::Abandon => {
                    let until_ms = now_ms + demo_call_timings::caller_ends_after_ms();
                    demo_leg.next_action = NextPhoneAction::Talk { until_ms };
                    demo_leg.due_ms = until_ms.min(now_ms + demo_call_timings::SILENCE_MS);
                }
                NextPhoneAction::Talk { until_ms } => {
                    demo_leg.due_ms = until_ms.min(now_ms + demo_call_timings::SILENCE_MS)
                }
                NextPhoneAction::Answer { .. }
                | NextPhoneAction::Reject(..)
                | NextPhoneAction::HangUp => {}
            }
        }
    }

    /// Starts a call from a new caller. A `speaker` calls the booking line, and others call a queue.
    fn place_call(&mut self, now_ms: u64, speaker: Option<SpeakingCaller>) {
        let callers = self.legs.keys().filter(|leg| leg.tenant == CALLERS_TENANT).count();
        let Some(gateway) = self.gateways.get(self.gateway).copied() else { return };
        if speaker.is_none() && callers >= demo_call_timings::CALLERS_MAX {
            return;
        }
        let Some((mut stream, media)) = open_stream(PartyTone::Caller) else { return };
        let leg = LegId { tenant: CALLERS_TENANT, call: fastrand::u64(..), leg: 1 };
        let (number, patience_ms) = if speaker.is_some() {
            (demo_appointments::NUMBER, demo_call_timings::BOOKING_MS_MAX)
        } else {
            (NUMBERS[fastrand::usize(..NUMBERS.len())], demo_call_timings::abandon_after_ms())
        };
        stream.speaker = speaker;
        let invite = InviteParams {
            caller: demo_call_timings::caller_id(),
            caller_name: "Demo caller".to_owned(),
            number: number.to_owned(),
            ..InviteParams::to(&format!("sip:{number}@{gateway}"), media)
        };
        let due_ms = now_ms + patience_ms;
        self.legs.insert(
            leg,
            DemoCallLeg {
                stream,
                gateway: Some(self.gateway),
                next_action: NextPhoneAction::Abandon,
                due_ms,
            },
        );
        self.endpoint.invite(TimestampMs(now_ms), leg, invite);
    }

    /// Performs the action that is due on a simulated phone's call leg: answering or hanging up.
    fn perform_action(&mut self, now_ms: u64, leg: LegId) {
        let Some(demo_leg) = self.legs.get_mut(&leg) else { return };
        // Move this leg's timer far into the future. Otherwise the action would be due again, and
        // be repeated, while the other side is still responding to it.
        demo_leg.due_ms = now_ms + demo_call_timings::TALK_MS_MAX;
        let (status, reason) = match demo_leg.next_action {
            NextPhoneAction::Reject(status, reason) => (status, reason),
            _ => (200, "goodbye"),
        };
        if let NextPhoneAction::Answer { talk_ms } = demo_leg.next_action {
            demo_leg.next_action = NextPhoneAction::HangUp;
            demo_leg.due_ms = now_ms + talk_ms;
            if let Ok(port) = demo_leg.stream.port() {
                // Answering fails only if the leg has just ended, which `EndpointEffect::Ended`
                // reports separately.
                let _ = self.endpoint.answer(TimestampMs(now_ms), leg, local_media(port));
            }
        } else if self.endpoint.end(TimestampMs(now_ms), leg, status, reason).is_err() {
            self.remove_leg(leg);
        }
    }

    /// `is_auto_answer` is true if the message that caused the effects asks for auto-answer.
    fn process_effects(&mut self, now_ms: u64, is_auto_answer: bool) {
        while let Some(effect) = self.endpoint.poll() {
            match effect {
                // Ignore UDP send errors, because the SIP transaction layer retransmits.
                EndpointEffect::Send { flow, bytes } => {
                    drop(self.socket.send_to(&bytes, flow.remote))
                }
                EndpointEffect::Offered { leg, number, caller, media, .. } => {
                    self.on_invite(now_ms, leg, number, &caller, is_auto_answer);
                    if let Some(media) = media {
                        self.connect(leg, media);
                    }
                }
                EndpointEffect::Answered { leg, media, .. }
                | EndpointEffect::MediaChanged { leg, media } => self.connect(leg, media),
                EndpointEffect::Ended { leg, cause, .. } => self.on_ended(now_ms, leg, cause),
                EndpointEffect::Register { id, .. } => {
                    self.endpoint.answer_register(
                        TimestampMs(now_ms),
                        id,
                        RegisterOutcome::Refused,
                    );
                }
                EndpointEffect::Stray { flow, bytes, .. } => {
                    self.endpoint.reject_stray(TimestampMs(now_ms), flow, &bytes)
                }
                // The demo phones decline transfers.
                EndpointEffect::Referred { leg, .. } => {
                    let _ = self.endpoint.answer_refer(TimestampMs(now_ms), leg, 603);
                }
                EndpointEffect::Ringing { .. }
                | EndpointEffect::Confirmed { .. }
                | EndpointEffect::Digit { .. }
                | EndpointEffect::Redirected { .. }
                | EndpointEffect::ReferProgressed { .. }
                | EndpointEffect::Bound { .. }
                | EndpointEffect::Pinged { .. }
                | EndpointEffect::FlowLost { .. }
                | EndpointEffect::ExpectServer { .. }
                | EndpointEffect::ByeFinished { .. }
                | EndpointEffect::PresenceSubscribed { .. }
                | EndpointEffect::PresenceUnsubscribed { .. }
                | EndpointEffect::MwiPhoneChanged { .. }
                | EndpointEffect::EarlyMedia { .. } => {}
                // The demo phones do no DNS lookups, so every host name resolves to no addresses.
                EndpointEffect::Resolve { leg, .. } => {
                    self.endpoint.resolved(TimestampMs(now_ms), leg, &[])
                }
            }
        }
    }

    fn on_invite(
        &mut self,
        now_ms: u64,
        leg: LegId,
        number: String,
        caller: &str,
        is_auto_answer: bool,
    ) {
        let (tone, (next_action, delay_ms)) = if leg.tenant == CARRIER_TENANT {
            (PartyTone::Caller, demo_carrier::reaction(&number))
        } else {
            // Hang up the agent's previous call if it is still active. The cluster never rings a
            // busy agent, so that call must be left over from a gateway that failed.
            if let Some(old) = self.agent_legs.insert(number, leg) {
                let _ = self.endpoint.end(TimestampMs(now_ms), old, 200, "another call");
            }
            let (ring_ms, talk_ms) = match is_auto_answer {
                true => (0, demo_call_timings::AGENT_WAIT_MS_MAX),
                false => (demo_call_timings::ring_ms(), demo_call_timings::agent_talk_ms(caller)),
            };
            (PartyTone::Agent, (NextPhoneAction::Answer { talk_ms }, ring_ms))
        };
        let Some((stream, _)) = open_stream(tone) else {
            let _ = self.endpoint.end(TimestampMs(now_ms), leg, 500, "no port");
            return;
        };
        let due_ms = now_ms + delay_ms;
        self.legs.insert(leg, DemoCallLeg { stream, gateway: None, next_action, due_ms });
        let _ = self.endpoint.alert(TimestampMs(now_ms), leg);
    }

    fn connect(&mut self, leg: LegId, media: RemoteMedia) {
        let Some(demo_leg) = self.legs.get_mut(&leg) else { return };
        let codec = match media.codec {
            sip::Codec::Pcma => media::Codec::Pcma,
            // The demo phones negotiate only G.711, so any codec other than PCMA must be PCMU. The
            // others are listed only to make the match exhaustive.
            sip::Codec::Pcmu | sip::Codec::G722 | sip::Codec::Opus | sip::Codec::G729 => {
                media::Codec::Pcmu
            }
        };
        demo_leg.stream.connect(media.direction.receives().then_some((media.address, codec)));
    }

    fn on_ended(&mut self, now_ms: u64, leg: LegId, cause: LegEndCause) {
        let dialled = self.legs.get(&leg).and_then(|demo_leg| demo_leg.gateway);
        if cause == LegEndCause::Unreachable && dialled == Some(self.gateway) {
            self.fail_over(now_ms);
        }
        self.remove_leg(leg);
    }

    /// Switches to the next gateway and hangs up the calls on the failed one.
    fn fail_over(&mut self, now_ms: u64) {
        let dead = self.gateway;
        self.gateway = (dead + 1) % self.gateways.len().max(1);
        for demo_leg in self.legs.values_mut().filter(|demo_leg| demo_leg.gateway == Some(dead)) {
            demo_leg.due_ms = now_ms;
        }
        self.next_call_ms = now_ms;
    }

    fn remove_leg(&mut self, leg: LegId) {
        self.legs.remove(&leg);
        self.agent_legs.retain(|_, busy| *busy != leg);
    }

    /// Reads SIP messages, blocking until the next timer is due.
    fn receive_sip(&mut self, buffer: &mut [u8]) -> anyhow::Result<()> {
        for read in 0..BURST_MAX {
            let now_ms = self.clock.now_ms();
            let wait_ms = if read == 0 {
                self.next_due_ms(now_ms).saturating_sub(now_ms).clamp(1, POLL_MS_MAX)
            } else {
                1
            };
            self.socket.set_read_timeout(Some(Duration::from_millis(wait_ms)))?;
            match self.socket.recv_from(buffer) {
                Ok((length, remote)) => {
                    let flow = TransportFlow { transport: Transport::Udp, remote, connection: 0 };
                    let now_ms = self.clock.now_ms();
                    self.endpoint.receive(
                        TimestampMs(now_ms),
                        flow,
                        &buffer[..length],
                        &DemoSipAccessPolicy,
                    );
                    let mut parts = buffer[..length].windows(AUTO_ANSWER.len());
                    self.process_effects(now_ms, parts.any(|part| part == AUTO_ANSWER));
                }
                Err(error)
                    if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::TimedOut) =>
                {
                    break;
                }
                // Ignore ICMP errors from a dead gateway and interruptions by signals.
                Err(error)
                    if matches!(
                        error.kind(),
                        ErrorKind::ConnectionRefused | ErrorKind::Interrupted
                    ) => {}
                Err(error) => {
                    return Err(error).context("cannot read from the demo phones' UDP socket");
                }
            }
        }
        Ok(())
    }

    fn next_due_ms(&self, now_ms: u64) -> u64 {
        let leg_deadlines = self.legs.values().map(|demo_leg| demo_leg.due_ms);
        let frame = (!self.legs.is_empty()).then_some(self.next_frame_ms);
        let timer = self.endpoint.next_timeout().map(|due| due.0);
        leg_deadlines.chain(frame).chain(timer).chain([self.next_call_ms]).min().unwrap_or(now_ms)
    }
}

fn open_stream(tone: PartyTone) -> Option<(RtpToneStream, LocalMedia)> {
    let stream = RtpToneStream::open(tone).ok()?;
    let media = local_media(stream.port().ok()?);
    Some((stream, media))
}

fn local_media(port: u16) -> LocalMedia {
    LocalMedia { address: IpAddr::V4(Ipv4Addr::LOCALHOST), port, crypto: None }
}

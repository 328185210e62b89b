//! Keeps an SMPP 3.4 transceiver, transmitter or receiver bound to an SMSC.
//!
//! A `deliver_sm` is acknowledged only after the database has committed it, so the SMSC repeats
//! whatever a crash interrupts. After a bind, the link is ready only when the replies that the SMSC has
//! held are stored, because they may be opt-outs.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use futures::{SinkExt as _, StreamExt as _};
use history_db::sms::{Delivery, SessionState};
use smpp::{
    BindType, Command, CommandId, CommandStatus, Incoming, Pdu, describe_status,
    pdus::{DataSmResp, DeliverSmResp, SubmitSm},
};
use tokio::{
    sync::{mpsc, oneshot, watch},
    task::JoinSet,
    time::{Instant, MissedTickBehavior, interval, sleep_until, timeout},
};
use tokio_util::codec::{Framed, LengthDelimitedCodec};

use super::session::SessionConfig;
use crate::outbound_http::{EgressStream, connect_raw};

/// How long a closing link may take to acknowledge deliveries and to unbind.
pub(super) const CLOSE_TIMEOUT: Duration = Duration::from_secs(5);
const ENQUIRE_LINK_INTERVAL: Duration = Duration::from_secs(30);
/// How often timeouts are checked.
const TICK_INTERVAL: Duration = Duration::from_millis(250);
/// The wait before a new connection doubles from the first value to the second.
const RECONNECT_DELAYS: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(30));
/// The SMSC's backlog counts as delivered when no reply has arrived for this long.
const BACKLOG_QUIET: Duration = Duration::from_secs(1);
/// A steady flow of replies delays sending for at most this long after a bind.
const BACKLOG_WAIT_MAX: Duration = Duration::from_secs(30);
/// The maximum number of deliveries that wait for the database. The SMSC must repeat further ones.
const DELIVERIES_MAX: usize = 500;

/// A segment to submit. The link drops `reply` if it cannot tell whether the SMSC accepted it.
pub(super) struct Submission {
    pub(super) pdu: SubmitSm,
    pub(super) reply: oneshot::Sender<SubmitReply>,
}

/// A certain result of a submission.
pub(super) enum SubmitReply {
    /// The SMSC accepted the segment under this ID.
    Accepted(String),
    Refused(CommandStatus),
    /// The segment was not written to any connection.
    NotConnected,
}

/// The sequence number of a delivery, with the response that acknowledges it.
type Acknowledgement = (u32, Pdu);

/// A bound connection.
struct Link {
    config: Arc<SessionConfig>,
    frames: Framed<EgressStream, LengthDelimitedCodec>,
    last_sequence: u32,
    /// The deadlines and reply channels of the submissions that await a response.
    pending: BTreeMap<u32, (Instant, oneshot::Sender<SubmitReply>)>,
    /// When the next `enquire_link` is due, or when the response to the last one is overdue.
    keepalive_at: Instant,
    awaits_keepalive: bool,
    /// When the last reply was received, or else when the link was bound.
    last_reply_at: Instant,
    received: Vec<(Acknowledgement, Delivery)>,
    /// The one transaction in progress, which tells whether each delivery is stored.
    storing: JoinSet<Vec<(Acknowledgement, bool)>>,
}

/// Connects and reconnects until `submissions` closes.
pub(super) async fn run(
    config: Arc<SessionConfig>,
    bind_type: BindType,
    mut submissions: mpsc::Receiver<Submission>,
    state: watch::Sender<SessionState>,
) {
    let tenant = config.receiver.scope.tenant.display_name();
    let provider = config.provider.name.as_str();
    let mut delay = RECONNECT_DELAYS.0;
    loop {
        let started = Instant::now();
        let error = match Box::pin(Link::bind(&config, bind_type)).await {
            Ok(mut link) => {
                tracing::info!(tenant, provider, ?bind_type, "bound to the SMSC");
                state.send_replace(SessionState::Connecting);
                match Box::pin(link.serve(&mut submissions, &state)).await {
                    Ok(()) => return,
                    Err(error) => error,
                }
            }
            Err(error) => error,
        };
        let error = match bind_type {
            BindType::Transceiver => error,
            BindType::Transmitter => format!("transmitter bind: {error}"),
            BindType::Receiver => format!("receiver bind: {error}"),
        };
        let failing = SessionState::Failing(error.clone());
        if state.send_replace(failing.clone()) != failing {
            tracing::warn!(tenant, provider, error, "not bound to the SMSC; retrying");
        }
        if started.elapsed() > RECONNECT_DELAYS.1 {
            delay = RECONNECT_DELAYS.0;
        }
        let retry_at = Instant::now() + delay;
        delay = (delay * 2).min(RECONNECT_DELAYS.1);
        loop {
            tokio::select! {
                () = sleep_until(retry_at) => break,
                submission = submissions.recv() => match submission {
                    Some(submission) => _ = submission.reply.send(SubmitReply::NotConnected),
                    None => return,
                },
            }
        }
    }
}

impl Link {
    async fn bind(config: &Arc<SessionConfig>, bind_type: BindType) -> Result<Self, String> {
        let smpp = config.provider.smpp.clone().unwrap_or_default();
        let request = smpp::bind_pdu(&smpp, config.secret(&smpp.secret), bind_type)?;
        let has_own_port = bind_type == BindType::Receiver && smpp.receiver_port != 0;
        let address =
            (smpp.host.as_str(), if has_own_port { smpp.receiver_port } else { smpp.port });
        let stream = connect_raw(&config.transport, &config.context, address, smpp.tls).await;
        config.set_unreachable(stream.is_err());

        let mut link = Self {
            config: Arc::clone(config),
            frames: Framed::new(stream.map_err(|error| error.detail)?, smpp::framing()),
            last_sequence: 0,
            pending: BTreeMap::new(),
            keepalive_at: Instant::now() + ENQUIRE_LINK_INTERVAL,
            awaits_keepalive: false,
            last_reply_at: Instant::now(),
            received: Vec::new(),
            storing: JoinSet::new(),
        };
        let sequence = link.request(request).await?;
        let response = timeout(config.timeout(), link.response_to(sequence)).await;
        match response.map_err(|_| "the SMSC did not respond to the bind request".to_owned())?? {
            CommandStatus::EsmeRok => Ok(link),
            status => Err(format!("the SMSC refused the bind with {}", describe_status(status))),
        }
    }

    /// Serves the connection. Returns an error if it fails, and `Ok` when `submissions` has closed.
    async fn serve(
        &mut self,
        submissions: &mut mpsc::Receiver<Submission>,
        state: &watch::Sender<SessionState>,
    ) -> Result<(), String> {
        let bound_at = Instant::now();
        self.last_reply_at = bound_at;
        let mut ticks = interval(TICK_INTERVAL);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            self.start_storing();
            tokio::select! {
                incoming = read(&mut self.frames) => self.handle(incoming?).await?,
                Some(stored) = self.storing.join_next() => {
                    self.acknowledge(stored.unwrap_or_default()).await?;
                }
                submission = submissions.recv() => {
                    let Some(Submission { pdu, reply }) = submission else { break };
                    let sequence = self.request(pdu.into()).await?;
                    self.pending.insert(sequence, (Instant::now() + self.config.timeout(), reply));
                }
                _ = ticks.tick() => {
                    self.check_timeouts().await?;
                    if !self.has_backlog() || bound_at.elapsed() >= BACKLOG_WAIT_MAX {
                        state.send_replace(SessionState::Ready);
                    }
                }
            }
        }
        // The connection is closed anyway, so errors no longer matter.
        if let Some(Ok(stored)) = self.storing.join_next().await {
            let _ = self.acknowledge(stored).await;
        }
        if let Ok(sequence) = self.request(Pdu::Unbind).await {
            let _ = self.response_to(sequence).await;
        }
        Ok(())
    }

    /// Returns true while replies are arriving, or deliveries are not stored yet.
    fn has_backlog(&self) -> bool {
        self.last_reply_at.elapsed() < BACKLOG_QUIET
            || !self.received.is_empty()
            || !self.storing.is_empty()
    }

    async fn handle(&mut self, incoming: Incoming) -> Result<(), String> {
        let Incoming { id, status, sequence, .. } = incoming;
        let ok = CommandStatus::EsmeRok;
        match id {
            CommandId::SubmitSmResp | CommandId::GenericNack => {
                let Some((_, reply)) = self.pending.remove(&sequence) else { return Ok(()) };
                let _ = reply.send(match incoming.pdu {
                    _ if status != ok || id == CommandId::GenericNack => {
                        SubmitReply::Refused(status)
                    }
                    Some(Pdu::SubmitSmResp(it)) => {
                        SubmitReply::Accepted(it.message_id().as_str().to_owned())
                    }
                    _ => SubmitReply::Accepted(String::new()),
                });
                Ok(())
            }
            CommandId::DeliverSm | CommandId::DataSm => {
                let response: Pdu = match id {
                    CommandId::DataSm => DataSmResp::default().into(),
                    _ => DeliverSmResp::default().into(),
                };
                let SessionConfig { provider, country, .. } = &*self.config;
                match smpp::delivery(&incoming, provider, country.as_ref()) {
                    Err(_) => self.write(CommandStatus::EsmeRxPAppn, sequence, response).await,
                    Ok(None) => self.write(ok, sequence, response).await,
                    Ok(Some(_)) if self.received.len() >= DELIVERIES_MAX => {
                        self.write(CommandStatus::EsmeRxTAppn, sequence, response).await
                    }
                    Ok(Some(delivery)) => {
                        if !matches!(delivery, Delivery::Receipt(_)) {
                            self.last_reply_at = Instant::now();
                        }
                        self.received.push(((sequence, response), delivery));
                        Ok(())
                    }
                }
            }
            CommandId::EnquireLink => self.write(ok, sequence, Pdu::EnquireLinkResp).await,
            CommandId::EnquireLinkResp => {
                self.keepalive_at = Instant::now() + ENQUIRE_LINK_INTERVAL;
                self.awaits_keepalive = false;
                Ok(())
            }
            CommandId::Unbind => {
                self.write(ok, sequence, Pdu::UnbindResp).await?;
                Err("the SMSC ended the session".to_owned())
            }
            CommandId::AlertNotification => Ok(()),
            _ if smpp::is_response(id) => Ok(()),
            _ => self.write(CommandStatus::EsmeRinvcmdid, sequence, Pdu::GenericNack).await,
        }
    }

    /// Starts a transaction for the received deliveries, unless one is in progress.
    fn start_storing(&mut self) {
        if self.received.is_empty() || !self.storing.is_empty() {
            return;
        }
        let (acknowledgements, deliveries): (Vec<_>, Vec<_>) = self.received.drain(..).unzip();
        let config = Arc::clone(&self.config);
        self.storing.spawn(async move {
            let results = Box::pin(config.receiver.receive(deliveries)).await;
            acknowledgements.into_iter().zip(results.iter().map(Result::is_ok)).collect()
        });
    }

    async fn acknowledge(&mut self, outcomes: Vec<(Acknowledgement, bool)>) -> Result<(), String> {
        for ((sequence, response), is_stored) in outcomes {
            let status =
                if is_stored { CommandStatus::EsmeRok } else { CommandStatus::EsmeRxTAppn };
            self.write(status, sequence, response).await?;
        }
        Ok(())
    }

    async fn check_timeouts(&mut self) -> Result<(), String> {
        let (now, pending) = (Instant::now(), self.pending.len());
        self.pending.retain(|_, (deadline, _)| *deadline > now);
        if self.awaits_keepalive && now >= self.keepalive_at {
            return Err("the SMSC stopped responding".to_owned());
        }
        // A missing response may mean that the connection is dead, so it is tested at once.
        if !self.awaits_keepalive && (now >= self.keepalive_at || self.pending.len() < pending) {
            (self.keepalive_at, self.awaits_keepalive) = (now + self.config.timeout(), true);
            self.request(Pdu::EnquireLink).await?;
        }
        Ok(())
    }

    /// Waits for the status of a response. The SMSC repeats the requests that this skips.
    async fn response_to(&mut self, sequence: u32) -> Result<CommandStatus, String> {
        loop {
            let incoming = read(&mut self.frames).await?;
            if smpp::is_response(incoming.id) && incoming.sequence == sequence {
                return Ok(incoming.status);
            }
        }
    }

    /// Sends a request, and returns its sequence number.
    async fn request(&mut self, pdu: Pdu) -> Result<u32, String> {
        let sequence = self.last_sequence % 0x7fff_ffff + 1;
        self.last_sequence = sequence;
        self.write(CommandStatus::EsmeRok, sequence, pdu).await.map(|()| sequence)
    }

    async fn write(
        &mut self,
        status: CommandStatus,
        sequence: u32,
        pdu: Pdu,
    ) -> Result<(), String> {
        let frame = smpp::encode(&Command::new(status, sequence, pdu));
        match timeout(self.config.timeout(), self.frames.send(frame)).await {
            Ok(result) => result.map_err(|error| format!("the connection failed: {error}")),
            Err(_) => Err("the SMSC stopped reading".to_owned()),
        }
    }
}

async fn read(frames: &mut Framed<EgressStream, LengthDelimitedCodec>) -> Result<Incoming, String> {
    match frames.next().await {
        Some(Ok(frame)) => {
            smpp::decode(frame).ok_or_else(|| "the SMSC sent an invalid PDU".to_owned())
        }
        Some(Err(error)) => Err(format!("the connection failed: {error}; check `port` and `tls`")),
        None => Err("the SMSC closed the connection".to_owned()),
    }
}

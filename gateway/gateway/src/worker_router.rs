//! Maps calls to SIP workers and delivers messages to the workers from other threads.

use std::{sync::Arc, time::Instant};

use bytes::Bytes;
use media::{MediaEvent, MediaLegId, machine_detection::DetectionResult};
use proto::v1::{EndRecording, Order, RecognitionResult};
use tokio::sync::{OwnedSemaphorePermit, mpsc};

use crate::{
    shard_messages::{CallLocation, CommandOutcome, CommandReplyTag},
    voice_bot_result::VoiceBotResult,
};

/// A message in a SIP worker's inbox.
#[derive(Debug)]
pub(crate) enum SipWorkerMessage {
    /// A complete SIP message and its arrival time.
    Sip { flow: sip::TransportFlow, bytes: Bytes, arrived: Instant },
    /// A TCP connection has failed, or ICMP has reported a UDP destination as unreachable.
    FlowFailed(sip::TransportFlow),
    /// The cluster's reply to a command that this worker submitted.
    Outcome { ticket: CommandReplyTag, outcome: CommandOutcome },
    /// An update from the Raft leader of a tenant's shard. `permit` is held until the worker has
    /// handled the update, which limits the number of queued updates.
    Leader { tenant: u32, update: ShardLeaderUpdate, permit: OwnedSemaphorePermit },
    /// An event from the media plane.
    Media(MediaEvent),
    /// The gateway has received a new version of the cluster configuration.
    DirectoryChanged,
    /// The first attempt to load the prompts has ended.
    PromptsLoaded,
    /// The DNS result for a leg's next hop.
    Resolved { leg: sip::LegId, addresses: Vec<std::net::SocketAddr> },
    /// The new state to send in a NOTIFY for a busy lamp field (BLF) or message waiting (MWI)
    /// subscription.
    BlfState { id: sip::LegId, state: Option<sip::PresenceState> },
    /// Starts sending unsolicited message waiting (MWI) notifications to a registered phone. If
    /// `phone` is `None`, the notifications stop.
    MwiTarget { id: sip::LegId, phone: Option<Box<sip::RegisteredPhone>> },
    /// The result of a voicemail recording.
    RecordingEnded { tenant: u32, end: EndRecording },
    /// The fetch of a voicemail for this leg has finished, successfully or not.
    VoicemailFetched(media::MediaLegId),
    /// The result of a leg's voice bot session.
    BotEnded { key: MediaLegId, number: u32, result: VoiceBotResult },
    /// The start of a caller's speech if `result` is `None`, or else what the caller said.
    SpeechReported { key: MediaLegId, number: u32, result: Option<Box<RecognitionResult>> },
    /// The result of the speech recognition with this number has become late, or no longer is.
    SetWaitingTone { key: MediaLegId, number: u32, is_on: bool },
    /// A result of answering machine detection.
    MachineDetected { key: MediaLegId, result: DetectionResult },
    /// A SIP message that matched no call on this gateway, and the result of asking the cluster
    /// which gateway owns its call.
    CallOwnerLocated { stray: StraySipMessage, location: CallLocation },
    /// Stop accepting new calls.
    Drain,
    /// Hang up all call legs of this SIP worker.
    EndAll,
    /// Exit the worker's event loop.
    Stop,
}

/// A SIP message for a call leg that this gateway does not hold.
#[derive(Debug)]
pub(crate) struct StraySipMessage {
    /// The tenant ID decoded from the message's dialog tag, if this cluster generated that tag. It
    /// is `None` if the message reveals only the call ID.
    pub(crate) tenant: Option<u32>,
    pub(crate) call: u64,
    pub(crate) flow: sip::TransportFlow,
    pub(crate) bytes: Bytes,
}

/// An update from a shard leader to a SIP worker.
#[derive(Debug)]
pub(crate) enum ShardLeaderUpdate {
    /// The leader is about to send the desired state of every call leg on this gateway.
    SyncStarted,
    /// The desired states of call legs that the receiving SIP worker handles, as decided by the
    /// tenant's Raft leader.
    Orders(Vec<Order>),
    /// The leader has sent the desired state of every call leg on this gateway.
    SyncCompleted,
    /// The shard had lost this gateway, and has removed the registrations of its connections.
    WasLost,
    /// The cluster has started (true) or stopped (false) draining this gateway.
    Draining(bool),
    /// The SIP addresses of all gateways as `host:port`.
    Gateways(Arc<[String]>),
}

/// The senders to all SIP workers, indexed by worker.
#[derive(Clone)]
pub(crate) struct SipWorkerRouter {
    workers: Arc<[SipWorkerSender]>,
}

/// The sending side of one SIP worker's inbox.
#[derive(Clone)]
pub(crate) struct SipWorkerSender {
    /// Queue for messages from the gateway's own tasks. It can be unbounded, because the senders of
    /// all frequent messages already limit how many they have outstanding.
    internal: mpsc::UnboundedSender<SipWorkerMessage>,
    /// Queue for SIP traffic from the network. It is bounded, so that a flood cannot exhaust
    /// memory.
    network: mpsc::Sender<SipWorkerMessage>,
}

/// The receiving side of a SIP worker's queues.
pub(crate) struct SipWorkerInbox {
    pub(crate) internal: mpsc::UnboundedReceiver<SipWorkerMessage>,
    pub(crate) network: mpsc::Receiver<SipWorkerMessage>,
}

impl SipWorkerRouter {
    /// Creates the router and one inbox per worker.
    pub(crate) fn new(workers: usize, network_max: usize) -> (Self, Vec<SipWorkerInbox>) {
        let (senders, inboxes): (Vec<_>, Vec<_>) = (0..workers.max(1))
            .map(|_| {
                let (message, internal_in) = mpsc::unbounded_channel();
                let (network, network_in) = mpsc::channel(network_max.max(1));
                (
                    SipWorkerSender { internal: message, network },
                    SipWorkerInbox { internal: internal_in, network: network_in },
                )
            })
            .unzip();
        (Self { workers: senders.into() }, inboxes)
    }

    pub(crate) fn worker_count(&self) -> usize {
        self.workers.len()
    }

    /// Returns the index of the worker that owns all legs of a call.
    pub(crate) fn worker_of(&self, call: u64) -> usize {
        let workers = self.workers.len() as u64;
        usize::try_from(sip::leg_tag::ClusterSecretKeys::partition(call, workers)).unwrap_or(0)
    }

    pub(crate) fn send(&self, worker: usize, message: SipWorkerMessage) {
        if let Some(sender) = self.workers.get(worker) {
            // Ignore the error if the worker has already stopped.
            let _ = sender.internal.send(message);
        }
    }

    pub(crate) fn broadcast(&self, message: impl Fn() -> SipWorkerMessage) {
        for worker in 0..self.workers.len() {
            self.send(worker, message());
        }
    }

    /// Queues a network message. Returns false and drops it if the worker's queue is full.
    pub(crate) fn try_send_network(&self, worker: usize, message: SipWorkerMessage) -> bool {
        self.workers.get(worker).is_some_and(|sender| sender.network.try_send(message).is_ok())
    }

    /// Queues a network message for every worker. Returns the number of workers whose queue was
    /// full.
    pub(crate) fn try_broadcast_network(&self, message: impl Fn() -> SipWorkerMessage) -> u64 {
        self.workers
            .iter()
            .map(|sender| u64::from(sender.network.try_send(message()).is_err()))
            .sum()
    }

    /// Queues a SIP message from a TCP connection, waiting for space so that the peer gets
    /// backpressure.
    pub(crate) async fn send_sip(&self, worker: usize, flow: sip::TransportFlow, bytes: Bytes) {
        if let Some(sender) = self.workers.get(worker) {
            let arrived = Instant::now();
            let _ = sender.network.send(SipWorkerMessage::Sip { flow, bytes, arrived }).await;
        }
    }
}

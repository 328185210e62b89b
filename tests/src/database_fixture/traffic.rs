//! The people outside the cluster: campaign contacts, inbound callers and a client of the REST API.

use std::{
    collections::BTreeSet,
    net::SocketAddr,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
    thread::{self, JoinHandle},
    time::Duration,
};

use anyhow::{Context as _, ensure};
use serde_json::json;

use super::{CONTACTS, Source};
use crate::{
    call_fixture::CallParticipant,
    campaign_fixture::answer_or_hang_up,
    condition_polling::wait_with_timeout,
    dev_cluster::DevCluster,
    http_client,
    port_reservation::ReservedPortRange,
    sip_test_phone::{CallAnswerPolicy, TestCallState, TestPhoneCall},
};

/// The pause of each thread between its steps.
const STEP_INTERVAL: Duration = Duration::from_millis(400);
/// How long an inbound caller talks to the agent.
const TALK_TIME: Duration = Duration::from_millis(600);
/// How long an inbound caller waits for the agent. It covers the election of a Raft leader.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);
/// While more recordings than this wait for the worker, inbound callers pause between their calls.
const BACKLOG_MAX: usize = 3;
const BACKLOG_PAUSE: Duration = Duration::from_secs(4);

#[derive(Debug)]
pub(super) struct Phones {
    /// The phones of all campaign contacts.
    pub(super) carrier: CallParticipant,
    pub(super) agents: CallParticipant,
    callers: CallParticipant,
}

/// A client of the REST API with an admin's token.
#[derive(Clone, Debug)]
pub(super) struct RestClient {
    desk: SocketAddr,
    token: String,
}

#[derive(Clone, Debug)]
pub(super) struct InboundCall {
    pub(super) caller: String,
    pub(super) is_answered: bool,
}

/// The threads that generate the load. They stop on drop.
#[derive(Debug)]
pub(super) struct Traffic {
    shared: Arc<SharedState>,
    threads: Vec<JoinHandle<()>>,
}

#[derive(Debug)]
struct SharedState {
    phones: Phones,
    /// The SIP address for inbound calls. It is locked for the whole of each call.
    gateway: Mutex<Option<SocketAddr>>,
    inbound_calls: Mutex<Vec<InboundCall>>,
    /// The recipients of the text messages that the REST API has accepted.
    accepted_messages: Mutex<Vec<String>>,
    is_stopping: AtomicBool,
}

impl Phones {
    pub(super) fn open(ports: &ReservedPortRange) -> anyhow::Result<Self> {
        let open = |hz| CallParticipant::new(ports, hz, CallAnswerPolicy::Answer);
        Ok(Self { carrier: open(500)?, agents: open(700)?, callers: open(900)? })
    }
}

impl RestClient {
    pub(super) fn create(cluster: &mut DevCluster) -> anyhow::Result<Self> {
        let create = [
            "--tenant",
            "main",
            "token",
            "create",
            "test",
            "--role",
            "admin",
            "--rate-limit",
            "1000000",
        ];
        let token = cluster.query(&create)?["token"].as_str().context("no token")?.to_owned();
        Ok(Self { desk: cluster.desk()?, token })
    }

    /// Sends a request, and returns the status and the body of the response.
    pub(super) fn request(
        &self,
        method: &str,
        path: &str,
        body: &str,
    ) -> anyhow::Result<(u16, Vec<u8>)> {
        let headers =
            format!("Authorization: Bearer {}\r\nContent-Type: application/json", self.token);
        let (head, body) =
            http_client::send(self.desk, &format!("{method} /api/v1{path}"), &headers, body)?;
        Ok((head.split(' ').nth(1).unwrap_or_default().parse()?, body))
    }

    /// Returns true if recordings pile up, as they do on a busy machine.
    fn has_recording_backlog(&self) -> bool {
        let (_, list) = self.request("GET", "/recordings", "").unwrap_or_default();
        String::from_utf8_lossy(&list).matches("\"processing\"").count() > BACKLOG_MAX
    }

    /// Queues the one text message for a number. Repeating the request is safe.
    pub(super) fn send_message(&self, number: &str) -> anyhow::Result<()> {
        let request =
            json!({ "to": number, "text": "Your parcel is here.", "idempotency_key": number });
        let (status, body) = self.request("POST", "/sms/messages", &request.to_string())?;
        ensure!((200..300).contains(&status), "{status}: {}", String::from_utf8_lossy(&body));
        Ok(())
    }
}

impl Traffic {
    pub(super) fn start(phones: Phones, rest: RestClient, gateway: SocketAddr) -> Self {
        let shared = Arc::new(SharedState {
            phones,
            gateway: Mutex::new(Some(gateway)),
            inbound_calls: Mutex::default(),
            accepted_messages: Mutex::default(),
            is_stopping: AtomicBool::default(),
        });
        let (mut answered, recordings) = (BTreeSet::new(), rest.clone());
        let threads = vec![
            repeat(&shared, move |shared, _| {
                answer_or_hang_up(&shared.phones.carrier.phone, &mut answered)
            }),
            repeat(&shared, move |shared, index| {
                shared.place_inbound_call(index);
                if recordings.has_recording_backlog() {
                    thread::sleep(BACKLOG_PAUSE);
                }
            }),
            repeat(&shared, move |shared, index| {
                let number = Source::Api.number(index);
                if rest.send_message(&number).is_ok() {
                    lock(&shared.accepted_messages).push(number);
                }
                thread::sleep(STEP_INTERVAL);
            }),
        ];
        Self { shared, threads }
    }

    pub(super) fn route_inbound_calls(&self, gateway: Option<SocketAddr>) {
        *lock(&self.shared.gateway) = gateway;
    }

    /// Returns the number of each call that the carrier has received.
    pub(super) fn dialled(&self) -> impl Iterator<Item = String> {
        self.shared.phones.carrier.phone.calls().into_iter().map(|call| call.local_user)
    }

    /// Returns the inbound calls that have ended, oldest first.
    pub(super) fn inbound_calls(&self) -> Vec<InboundCall> {
        lock(&self.shared.inbound_calls).clone()
    }

    pub(super) fn accepted_messages(&self) -> Vec<String> {
        lock(&self.shared.accepted_messages).clone()
    }

    /// Forgets the inbound calls and the accepted text messages so far.
    pub(super) fn clear(&self) {
        lock(&self.shared.inbound_calls).clear();
        lock(&self.shared.accepted_messages).clear();
    }
}

impl Drop for Traffic {
    fn drop(&mut self) {
        self.shared.is_stopping.store(true, Ordering::Relaxed);
        for thread in self.threads.drain(..) {
            let _ = thread.join();
        }
    }
}

impl SharedState {
    fn place_inbound_call(&self, index: usize) {
        let gateway = lock(&self.gateway);
        let Some(address) = *gateway else { return };
        let Phones { callers, agents, .. } = &self.phones;
        let caller = Source::Flow.number(index);
        let call = callers.phone.call(address, "5000", &caller);

        let is_connected =
            |it: &TestPhoneCall| it.state == TestCallState::Up && it.remote_user == caller;
        let answered = wait_with_timeout("the agent answers", ANSWER_TIMEOUT, || {
            (agents.phone.count(is_connected) > 0 && callers.send_tone(&call).is_ok()).then_some(())
        });
        thread::sleep(TALK_TIME);
        callers.phone.hang_up(&call);
        callers.rtp.stop_playing();
        callers.rtp.clear();
        lock(&self.inbound_calls).push(InboundCall { caller, is_answered: answered.is_ok() });
    }
}

/// Starts a thread that calls `step` with increasing indexes until the traffic stops.
fn repeat(
    shared: &Arc<SharedState>,
    mut step: impl FnMut(&SharedState, usize) + Send + 'static,
) -> JoinHandle<()> {
    let shared = Arc::clone(shared);
    thread::spawn(move || {
        for index in (0..CONTACTS).take_while(|_| !shared.is_stopping.load(Ordering::Relaxed)) {
            step(&shared, index);
            thread::sleep(STEP_INTERVAL);
        }
    })
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

//! The outside world of both tenants: a CRM, a webhook receiver and a speech-to-text engine.

use std::{
    collections::BTreeMap,
    net::SocketAddr,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use axum::{Router, body::Bytes, extract::State, http::Uri};
use tokio::{
    net::TcpListener,
    sync::{Semaphore, oneshot, watch},
    time::sleep,
};

/// How long the quiet tenant's CRM takes.
const CRM_TIME: Duration = Duration::from_millis(20);
/// The engine transcribes this many utterances in parallel, and queues the others.
const ENGINE_SLOTS: usize = 12;
const ENGINE_TIME: Duration = Duration::from_millis(100);

/// One HTTP server, whose paths select the behaviour.
pub(super) struct MockServices {
    pub(super) address: SocketAddr,
    /// While this is true, requests for `/hang` get no response.
    pub(super) is_hanging: watch::Sender<bool>,
    /// The number of requests for `/hang` and `/busy` so far.
    pub(super) abuser_requests: AtomicU64,
    engine: Semaphore,
    /// The probes that wait for a request for `/done`, by the caller ID that it will contain.
    expected: Mutex<BTreeMap<String, oneshot::Sender<()>>>,
}

impl MockServices {
    pub(super) async fn start() -> anyhow::Result<Arc<Self>> {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let services = Arc::new(Self {
            address: listener.local_addr()?,
            is_hanging: watch::Sender::new(false),
            abuser_requests: AtomicU64::new(0),
            engine: Semaphore::new(ENGINE_SLOTS),
            expected: Mutex::default(),
        });

        let router = Router::new().fallback(respond).with_state(Arc::clone(&services));
        tokio::spawn(axum::serve(listener, router).into_future());
        Ok(services)
    }

    /// Returns a receiver that completes when a request for `/done` mentions this caller.
    pub(super) fn expect(&self, caller: &str) -> oneshot::Receiver<()> {
        let (sender, receiver) = oneshot::channel();
        self.expected().insert(caller.to_owned(), sender);
        receiver
    }

    fn expected(&self) -> MutexGuard<'_, BTreeMap<String, oneshot::Sender<()>>> {
        self.expected.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

async fn respond(State(services): State<Arc<MockServices>>, uri: Uri, body: Bytes) -> &'static str {
    match uri.path().split('/').nth(1).unwrap_or_default() {
        "crm" => sleep(CRM_TIME).await,
        "done" => {
            let request = format!("{uri} {}", String::from_utf8_lossy(&body));
            let mut expected = services.expected();
            let caller = expected.keys().find(|caller| request.contains(*caller)).cloned();
            if let Some(probe) = caller.and_then(|caller| expected.remove(&caller)) {
                let _ = probe.send(());
            }
        }
        "v1" => {
            let _slot = services.engine.acquire().await;
            sleep(ENGINE_TIME).await;
        }
        path => {
            services.abuser_requests.fetch_add(1, Ordering::Relaxed);
            if path == "hang" {
                let _ = services.is_hanging.subscribe().wait_for(|is_hanging| !is_hanging).await;
            }
        }
    }
    r#"{"tier":"gold","text":"billing"}"#
}

//! Resolves the host names of the cluster's processes, so that a DNS fault does not partition it.
//!
//! Connection attempts time out within a second, whereas a resolver waits five seconds for a dead
//! name server. A lookup therefore outlives its attempt, and its answer is kept for later ones. That
//! answer is used only while DNS is slow or failing, as in RFC 8767.

use std::{
    collections::BTreeMap,
    io,
    net::{IpAddr, SocketAddr, ToSocketAddrs as _},
    sync::{Mutex, PoisonError},
    task::{Context, Poll},
    time::{Duration, Instant},
};

use futures::future::BoxFuture;
use hyper_util::client::legacy::connect::dns::Name;
use tokio::{sync::watch, time::timeout};

use crate::channel_pool::CHANNELS_MAX;

/// How long a connection waits for DNS before it uses the previous answer.
const FRESH_ANSWER_WAIT: Duration = Duration::from_millis(50);
/// The time after which an unanswered lookup is repeated. It bounds the number of waiting threads.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);
/// The texts of `EAI_AGAIN` in glibc and musl. The standard library does not expose the code.
const TEMPORARY_FAILURES: [&str; 2] = ["Temporary failure", "Try again"];

static HOSTS: Mutex<BTreeMap<String, watch::Sender<Host>>> = Mutex::new(BTreeMap::new());

#[derive(Default)]
struct Host {
    addresses: Vec<IpAddr>,
    last_error: String,
    pending_since: Option<Instant>,
}

impl Host {
    fn record(&mut self, answer: io::Result<Vec<IpAddr>>) {
        self.pending_since = None;
        match answer {
            Ok(addresses) => self.addresses = addresses,
            Err(error) => {
                self.last_error = error.to_string();
                let is_temporary = error.raw_os_error().is_some()
                    || TEMPORARY_FAILURES.iter().any(|text| self.last_error.contains(text));
                // The address of a deleted name may soon belong to another machine.
                if !is_temporary {
                    self.addresses.clear();
                }
            }
        }
    }
}

/// Lets hyper's connector use [`resolve`].
#[derive(Clone)]
pub(crate) struct HostResolver;

impl tower::Service<Name> for HostResolver {
    type Response = std::vec::IntoIter<SocketAddr>;
    type Error = io::Error;
    type Future = BoxFuture<'static, io::Result<Self::Response>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, name: Name) -> Self::Future {
        Box::pin(async move { Ok(resolve(name.as_str(), 0).await?.into_iter()) })
    }
}

/// Returns the socket addresses of a host name or an IP address.
pub(crate) async fn resolve(name: &str, port: u16) -> io::Result<Vec<SocketAddr>> {
    if let Ok(address) = name.parse() {
        return Ok(vec![SocketAddr::new(address, port)]);
    }

    let mut host = start_lookup(name)?;
    let has_previous_answer = !host.borrow().addresses.is_empty();
    let wait = if has_previous_answer { FRESH_ANSWER_WAIT } else { Duration::MAX };
    let _ = timeout(wait, host.changed()).await;

    let host = host.borrow();
    if host.addresses.is_empty() {
        return Err(io::Error::other(host.last_error.clone()));
    }
    Ok(host.addresses.iter().map(|address| SocketAddr::new(*address, port)).collect())
}

/// Starts a lookup unless a recent one is pending. The receiver changes with the next answer.
fn start_lookup(name: &str) -> io::Result<watch::Receiver<Host>> {
    let mut hosts = HOSTS.lock().unwrap_or_else(PoisonError::into_inner);
    if hosts.len() >= CHANNELS_MAX && !hosts.contains_key(name) {
        hosts.clear();
    }
    let host = hosts.entry(name.to_owned()).or_default().clone();
    let receiver = host.subscribe();
    if host.borrow().pending_since.is_some_and(|since| since.elapsed() < RETRY_INTERVAL) {
        return Ok(receiver);
    }

    // Only an answer wakes the receivers.
    host.send_if_modified(|host| {
        host.pending_since = Some(Instant::now());
        false
    });

    // In the runtime's blocking pool, hung lookups would hold up disk reads and the shutdown.
    let name = name.to_owned();
    std::thread::Builder::new().name("dns".to_owned()).spawn(move || {
        let answer = (name, 0).to_socket_addrs().map(|found| found.map(|it| it.ip()).collect());
        host.send_modify(|host| host.record(answer));
    })?;
    Ok(receiver)
}

//! A TCP proxy that puts a PostgreSQL server at a distance, and counts the round trips to it.

use std::{
    io::{Read as _, Write as _},
    net::{Ipv4Addr, Shutdown, SocketAddr, TcpListener, TcpStream},
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering::SeqCst},
    },
    thread,
    time::Duration,
};

/// Forwards connections from a loopback port until it is dropped.
#[derive(Debug)]
pub struct LatencyProxy {
    address: SocketAddr,
    round_trips: Arc<AtomicU64>,
    is_stopped: Arc<AtomicBool>,
}

impl LatencyProxy {
    /// Starts a proxy that adds `latency` to each round trip.
    #[must_use]
    pub fn start(server: SocketAddr, latency: Duration) -> Self {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).expect("a port is free");
        let address = listener.local_addr().expect("the listener has an address");
        let proxy = Self { address, round_trips: Arc::default(), is_stopped: Arc::default() };

        let (round_trips, is_stopped) = (proxy.round_trips.clone(), proxy.is_stopped.clone());
        thread::spawn(move || {
            for client in listener.incoming().flatten().take_while(|_| !is_stopped.load(SeqCst)) {
                let server = TcpStream::connect(server).expect("the server is running");
                // A round trip starts with the first bytes that the client sends after an answer.
                let is_answered = Arc::new(AtomicBool::new(true));
                let (was_answered, round_trips) = (is_answered.clone(), round_trips.clone());
                forward(&server, &client, move || is_answered.store(true, SeqCst));
                forward(&client, &server, move || {
                    if was_answered.swap(false, SeqCst) {
                        round_trips.fetch_add(1, SeqCst);
                        thread::sleep(latency);
                    }
                });
            }
        });
        proxy
    }

    /// Returns the address to connect to.
    #[must_use]
    pub const fn address(&self) -> SocketAddr {
        self.address
    }

    /// Returns the number of round trips so far, on all connections.
    #[must_use]
    pub fn round_trips(&self) -> u64 {
        self.round_trips.load(SeqCst)
    }
}

impl Drop for LatencyProxy {
    fn drop(&mut self) {
        self.is_stopped.store(true, SeqCst);
        // The connection wakes the listener's thread.
        let _ = TcpStream::connect(self.address);
    }
}

/// Copies bytes in a thread of its own until either side closes its connection.
fn forward(from: &TcpStream, to: &TcpStream, before_write: impl Fn() + Send + 'static) {
    let [mut from, mut to] = [from, to].map(|it| it.try_clone().expect("a socket can be cloned"));
    to.set_nodelay(true).expect("the socket is open");
    thread::spawn(move || {
        let mut buffer = vec![0; 1 << 18];
        while let Ok(length @ 1..) = from.read(&mut buffer) {
            before_write();
            if to.write_all(&buffer[..length]).is_err() {
                break;
            }
        }
        let _ = to.shutdown(Shutdown::Both);
    });
}

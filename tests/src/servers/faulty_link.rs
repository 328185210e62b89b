//! A TCP proxy on loopback that makes the path to a server hung, slow or one-way.

use std::{
    io::{Read as _, Write as _},
    net::{Shutdown, SocketAddr, TcpListener, TcpStream},
    sync::{Arc, Mutex, MutexGuard, PoisonError, Weak},
    thread,
    time::{Duration, Instant},
};

const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// What happens to the data. Like TCP, the link delivers what it has held back once it works again.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LinkState {
    /// Everything passes.
    Working,
    /// Nothing passes, and no connection is closed.
    Hung,
    /// The server gets the requests, but its responses do not pass.
    OneWay,
    /// Each response takes this much longer.
    Slow(Duration),
    /// The connections that were open at this time are silent, as after a failover behind one address.
    Forgotten(Instant),
}

/// Forwards connections until it is dropped.
#[derive(Debug)]
pub struct FaultyLink {
    /// The address to connect to.
    pub address: SocketAddr,
    state: Arc<Mutex<LinkState>>,
}

impl FaultyLink {
    /// Starts a working link to a server.
    pub fn start(server: SocketAddr) -> anyhow::Result<Self> {
        let listener = TcpListener::bind("127.0.0.1:0")?;
        let state = Arc::new(Mutex::new(LinkState::Working));
        let link = Self { address: listener.local_addr()?, state };

        let state = Arc::downgrade(&link.state);
        thread::spawn(move || {
            for client in listener.incoming().flatten().take_while(|_| state.strong_count() > 0) {
                let Ok(server) = TcpStream::connect(server) else { continue };
                let _ = forward(&client, &server, state.clone(), false);
                let _ = forward(&server, &client, state.clone(), true);
            }
        });
        Ok(link)
    }

    /// Changes what happens on all connections.
    pub fn set(&self, state: LinkState) {
        *lock(&self.state) = state;
    }
}

impl Drop for FaultyLink {
    fn drop(&mut self) {
        // Dropping the state tells the threads to exit, and a connection wakes the listener's.
        self.state = Arc::new(Mutex::new(LinkState::Working));
        let _ = TcpStream::connect(self.address);
    }
}

fn forward(
    from: &TcpStream,
    to: &TcpStream,
    state: Weak<Mutex<LinkState>>,
    is_response: bool,
) -> std::io::Result<()> {
    let mut from = from.try_clone()?;
    let mut to = to.try_clone()?;
    to.set_nodelay(true)?;
    let opened_at = Instant::now();
    let is_held = move |read_at: Instant| match state.upgrade().map(|it| *lock(&it)) {
        None | Some(LinkState::Working) => false,
        Some(LinkState::Hung) => true,
        Some(LinkState::OneWay) => is_response,
        Some(LinkState::Slow(delay)) => is_response && read_at.elapsed() < delay,
        Some(LinkState::Forgotten(at)) => opened_at < at,
    };

    thread::spawn(move || {
        let mut buffer = vec![0; 1 << 16];
        loop {
            let length = from.read(&mut buffer).unwrap_or(0);
            let read_at = Instant::now();
            while is_held(read_at) {
                thread::sleep(POLL_INTERVAL);
            }
            if length == 0 || to.write_all(&buffer[..length]).is_err() {
                return to.shutdown(Shutdown::Both);
            }
        }
    });
    Ok(())
}

fn lock(state: &Mutex<LinkState>) -> MutexGuard<'_, LinkState> {
    state.lock().unwrap_or_else(PoisonError::into_inner)
}

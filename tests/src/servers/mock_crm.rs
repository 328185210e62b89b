//! A mock CRM for the HTTP lookups of IVR flows. It records each request and responds with
//! `{"tier":"gold"}`.

use std::{
    io::{BufRead as _, BufReader, Write as _},
    net::{SocketAddr, TcpListener, TcpStream},
    sync::{Arc, Mutex, PoisonError, Weak},
    time::Duration,
};

const RESPONSE: &str =
    "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 15\r\n\r\n{\"tier\":\"gold\"}";

/// A mock CRM server, which stops on drop.
#[derive(Debug)]
pub struct MockCrm {
    /// The server's listen address.
    pub address: SocketAddr,
    requests: Arc<Mutex<Vec<String>>>,
}

impl MockCrm {
    /// Starts the server on a free loopback port.
    pub fn start() -> anyhow::Result<Self> {
        Self::start_with_delay(Duration::ZERO)
    }

    /// Starts a slow server, which waits for `delay` before each response.
    pub fn start_with_delay(delay: Duration) -> anyhow::Result<Self> {
        let listener = TcpListener::bind("127.0.0.1:0")?;
        let crm = Self { address: listener.local_addr()?, requests: Arc::default() };
        let requests = Arc::downgrade(&crm.requests);
        std::thread::spawn(move || serve(&listener, &requests, delay));
        Ok(crm)
    }

    /// Returns the request line and headers of each request so far.
    #[must_use]
    pub fn requests(&self) -> Vec<String> {
        self.requests.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}

fn serve(listener: &TcpListener, requests: &Weak<Mutex<Vec<String>>>, delay: Duration) {
    for mut stream in listener.incoming().flatten() {
        let Some(requests) = requests.upgrade() else { return };
        let lines = BufReader::new(&stream)
            .lines()
            .map_while(Result::ok)
            .take_while(|line| !line.is_empty());
        let head = lines.collect::<Vec<_>>().join("\n");
        if !head.is_empty() {
            requests.lock().unwrap_or_else(PoisonError::into_inner).push(head);
            std::thread::sleep(delay);
            let _ = stream.write_all(RESPONSE.as_bytes());
        }
    }
}

impl Drop for MockCrm {
    fn drop(&mut self) {
        // Dropping the shared `requests` list tells the server thread to exit. Connecting once
        // wakes the thread from its blocking `accept`.
        self.requests = Arc::default();
        let _ = TcpStream::connect(self.address);
    }
}

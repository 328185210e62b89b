//! An HTTP service and a SIP carrier that a test can stop and start again at the same address.

use std::{
    io::{BufRead as _, BufReader, Read as _, Write as _},
    net::{SocketAddr, TcpListener, TcpStream, UdpSocket},
    sync::{
        Arc, Weak,
        atomic::{AtomicU16, AtomicUsize, Ordering},
    },
    time::Duration,
};

use crate::condition_polling::DEFAULT_TIMEOUT;

/// How often a carrier's thread checks whether its server has been dropped.
const DROP_CHECK_INTERVAL: Duration = Duration::from_millis(200);

/// A server that gives every request the same status, initially 200.
#[derive(Debug)]
pub struct StoppableServer {
    /// The address on which the server listens.
    pub address: SocketAddr,
    status: Arc<AtomicU16>,
    requests: Arc<AtomicUsize>,
}

impl StoppableServer {
    /// The status with which a server does not respond. An HTTP server closes the connection.
    pub const STOPPED: u16 = 0;

    /// Starts an HTTP server. `body` builds the body of all responses from the server's address.
    pub fn http(body: impl FnOnce(SocketAddr) -> Vec<u8>) -> anyhow::Result<Self> {
        let listener = TcpListener::bind("127.0.0.1:0")?;
        let server = Self::at(listener.local_addr()?);
        let (status, body) = (Arc::downgrade(&server.status), body(server.address));
        let requests = Arc::clone(&server.requests);
        std::thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                let Some(status) = status.upgrade() else { return };
                let _ = answer_http(&stream, status.load(Ordering::Relaxed), &body);
                requests.fetch_add(1, Ordering::Relaxed);
            }
        });
        Ok(server)
    }

    /// Starts a SIP server on UDP, which suits OPTIONS requests.
    pub fn sip() -> anyhow::Result<Self> {
        let socket = UdpSocket::bind("127.0.0.1:0")?;
        socket.set_read_timeout(Some(DROP_CHECK_INTERVAL))?;
        let server = Self::at(socket.local_addr()?);
        let status = Arc::downgrade(&server.status);
        std::thread::spawn(move || serve_sip(&socket, &status));
        Ok(server)
    }

    fn at(address: SocketAddr) -> Self {
        Self { address, status: Arc::new(AtomicU16::new(200)), requests: Arc::default() }
    }

    /// Returns the number of HTTP requests that have been answered or dropped.
    #[must_use]
    pub fn requests(&self) -> usize {
        self.requests.load(Ordering::Relaxed)
    }

    /// Sets the status of the following responses.
    pub fn respond_with(&self, status: u16) {
        self.status.store(status, Ordering::Relaxed);
    }
}

impl Drop for StoppableServer {
    fn drop(&mut self) {
        // Dropping the status tells the thread to exit, and a connection wakes an HTTP server's thread.
        self.status = Arc::default();
        let _ = TcpStream::connect(self.address);
    }
}

fn answer_http(mut stream: &TcpStream, status: u16, body: &[u8]) -> std::io::Result<()> {
    if status == StoppableServer::STOPPED {
        return Ok(());
    }

    stream.set_read_timeout(Some(DEFAULT_TIMEOUT))?;
    let mut request = BufReader::new(stream);
    let head = request.by_ref().lines().map_while(Result::ok).take_while(|line| !line.is_empty());
    let lengths: Vec<u64> = head
        .filter_map(|line| line.to_lowercase().strip_prefix("content-length: ")?.parse().ok())
        .collect();
    std::io::copy(&mut request.take(lengths.iter().sum()), &mut std::io::sink())?;

    let length = body.len();
    write!(
        stream,
        "HTTP/1.1 {status} Test\r\nConnection: close\r\nContent-Length: {length}\r\n\r\n"
    )?;
    stream.write_all(body)
}

fn serve_sip(socket: &UdpSocket, status: &Weak<AtomicU16>) {
    let mut buffer = [0; 4_096];
    loop {
        let received = socket.recv_from(&mut buffer);
        let Some(status) = status.upgrade().map(|it| it.load(Ordering::Relaxed)) else { return };
        let Some((length, source)) = received.ok().filter(|_| status != StoppableServer::STOPPED)
        else {
            continue;
        };

        let request = String::from_utf8_lossy(&buffer[..length]);
        let is_copied = |line: &&str| {
            ["Via:", "From:", "To:", "Call-ID:", "CSeq:"].iter().any(|name| line.starts_with(name))
        };
        let headers = request.lines().filter(is_copied).collect::<Vec<_>>().join("\r\n");
        let response = format!("SIP/2.0 {status} Test\r\n{headers}\r\nContent-Length: 0\r\n\r\n");
        let _ = socket.send_to(response.as_bytes(), source);
    }
}

//! A minimal HTTP client for health probes, metrics scrapes and calls to the API of the desk web
//! application.

use std::{
    io::{BufRead as _, BufReader, Read as _, Write as _},
    net::{SocketAddr, TcpStream},
    time::Duration,
};

use anyhow::ensure;

use crate::condition_polling::DEFAULT_TIMEOUT;

const STREAM_PAUSE: Duration = Duration::from_millis(200);
const STREAM_BYTES_MAX: usize = 1 << 20;

/// Sends a GET request and returns the head and body of the response. Fails if the server does not
/// respond within `timeout`.
pub fn get(address: SocketAddr, path: &str, timeout: Duration) -> anyhow::Result<(String, String)> {
    exchange(address, &format!("GET {path} HTTP/1.0\r\nHost: {address}\r\n\r\n"), timeout)
}

/// Posts JSON with this `Cookie` header and a matching `Origin` header, as a browser would, and
/// returns the head and body of the response.
pub fn post(
    address: SocketAddr,
    path: &str,
    cookie: &str,
    json: &str,
) -> anyhow::Result<(String, String)> {
    let request = format!(
        "POST {path} HTTP/1.0\r\nHost: {address}\r\nOrigin: http://{address}\r\nCookie: {cookie}\r\n\
         Content-Type: application/json\r\nContent-Length: {}\r\n\r\n{json}",
        json.len()
    );
    exchange(address, &request, crate::condition_polling::DEFAULT_TIMEOUT)
}

/// Sends a request such as `DELETE /path` with these header lines, and returns the head and the
/// bytes of the response.
pub fn send(
    address: SocketAddr,
    line: &str,
    headers: &str,
    body: &str,
) -> anyhow::Result<(String, Vec<u8>)> {
    send_with_timeout(address, line, headers, body, DEFAULT_TIMEOUT)
}

/// Works like [`send`], for a request that may take longer.
pub fn send_with_timeout(
    address: SocketAddr,
    line: &str,
    headers: &str,
    body: &str,
    timeout: Duration,
) -> anyhow::Result<(String, Vec<u8>)> {
    let mut stream = TcpStream::connect_timeout(&address, timeout)?;
    stream.set_read_timeout(Some(timeout))?;
    let length = body.len();
    let request = format!(
        "{line} HTTP/1.0\r\nHost: {address}\r\n{headers}\r\nContent-Length: {length}\r\n\r\n{body}"
    );
    stream.write_all(request.as_bytes())?;
    let (mut stream, mut body) = (BufReader::new(stream), Vec::new());
    let head = read_head(&mut stream)?;
    stream.read_to_end(&mut body)?;
    Ok((head, body))
}

fn read_head(stream: &mut BufReader<TcpStream>) -> anyhow::Result<String> {
    let mut head = String::new();
    while !head.ends_with("\r\n\r\n") {
        ensure!(stream.read_line(&mut head)? > 0, "not an HTTP response: {head:?}");
    }
    Ok(head.trim_end().to_owned())
}

fn exchange(
    address: SocketAddr,
    request: &str,
    timeout: Duration,
) -> anyhow::Result<(String, String)> {
    let mut stream = TcpStream::connect_timeout(&address, timeout)?;
    stream.set_read_timeout(Some(timeout))?;
    stream.write_all(request.as_bytes())?;
    let (mut stream, mut body) = (BufReader::new(stream), String::new());
    let head = read_head(&mut stream)?;
    if head.contains("application/x-ndjson") {
        // A streaming NDJSON response may never end. Wait for its first line, then read until no
        // more data arrives for `STREAM_PAUSE`.
        stream.read_line(&mut body)?;
        stream.get_ref().set_read_timeout(Some(STREAM_PAUSE))?;
        while body.len() < STREAM_BYTES_MAX
            && stream.read_line(&mut body).is_ok_and(|length| length > 0)
        {}
    } else {
        stream.read_to_string(&mut body)?;
    }
    Ok((head, body))
}

/// Returns whether the process with this HTTP address answers its `/ready` probe with 200.
pub fn is_ready(process: SocketAddr) -> anyhow::Result<bool> {
    Ok(get(process, "/ready", DEFAULT_TIMEOUT)?.0.contains(" 200 "))
}

/// Returns the value of the Prometheus metric `name`, summed over all label values.
pub fn metric(process: SocketAddr, name: &str) -> anyhow::Result<f64> {
    let (_, text) = get(process, "/metrics", DEFAULT_TIMEOUT)?;
    let values = text.lines().filter_map(|line| {
        let (key, value) = line.rsplit_once(' ')?;
        (key.split('{').next() == Some(name)).then(|| value.parse::<f64>().ok()).flatten()
    });
    Ok(values.sum())
}

/// Opens the WebSocket on which a browser tab with this session cookie receives live updates.
pub fn open_live_socket(desk: SocketAddr, cookie: &str) -> anyhow::Result<TcpStream> {
    let mut socket = TcpStream::connect(desk)?;
    socket.set_read_timeout(Some(DEFAULT_TIMEOUT))?;
    write!(
        socket,
        "GET /live?v=2 HTTP/1.1\r\nHost: {desk}\r\nOrigin: http://{desk}\r\nCookie: {cookie}\r\n\
         Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n\
         Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n"
    )?;

    let mut status = String::new();
    BufReader::new(&socket).read_line(&mut status)?;
    ensure!(status.contains(" 101 "), "the desk did not open the WebSocket: {status}");
    Ok(socket)
}

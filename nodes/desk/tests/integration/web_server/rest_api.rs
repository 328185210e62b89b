//! Tests the REST API against a fake node: status codes, CSRF protection and CSV exports.

use std::sync::atomic::{AtomicBool, AtomicU32, Ordering::Relaxed};

use proto::v1::{
    AgentReport, ContactRecord, ContactReport, GetAgentReportRequest, GetContactReportRequest,
    GetContactRequest, GetPerformanceReportRequest, ListAgentActivityRequest,
    ListAgentActivityResponse, ListMissedRecordingsRequest, ListMissedRecordingsResponse,
    PerformanceReport, SearchContactsRequest, SearchContactsResponse,
    history_server::{History, HistoryServer},
};
use tokio_stream::wrappers::TcpListenerStream;

use super::*;

const BEARER: &str = "authorization: Bearer a-token";

/// A history of three contacts, one on each page. The first request for the second page hits the
/// rate limit. With the filter `queue=broken`, the last page fails.
#[derive(Default)]
struct FakeHistory {
    was_limited: AtomicBool,
    agent_reports: AtomicU32,
}

fn rate_limited(seconds: u32) -> Status {
    let mut status = Status::resource_exhausted("the token has made too many requests");
    status.metadata_mut().insert("retry-after", seconds.into());
    status
}

#[tonic::async_trait]
impl History for FakeHistory {
    async fn search_contacts(
        &self,
        request: Request<SearchContactsRequest>,
    ) -> Result<Response<SearchContactsResponse>, Status> {
        check_session(&request)?;
        let SearchContactsRequest { page_token, queue, .. } = request.into_inner();
        let (contact_id, next) = match page_token.as_str() {
            "" => (1, "2"),
            "2" if !self.was_limited.swap(true, Relaxed) => return Err(rate_limited(0)),
            "2" => (2, "3"),
            _ if queue == "broken" => return Err(Status::internal("the database failed")),
            _ => (3, ""),
        };
        let contacts = vec![ContactRecord { contact_id, ..ContactRecord::default() }];
        Ok(Response::new(SearchContactsResponse { contacts, next_page_token: next.into() }))
    }

    async fn get_contact(
        &self,
        _: Request<GetContactRequest>,
    ) -> Result<Response<ContactRecord>, Status> {
        Err(Status::permission_denied("the role does not allow this"))
    }

    async fn list_agent_activity(
        &self,
        _: Request<ListAgentActivityRequest>,
    ) -> Result<Response<ListAgentActivityResponse>, Status> {
        Err(rate_limited(7))
    }

    async fn get_contact_report(
        &self,
        _: Request<GetContactReportRequest>,
    ) -> Result<Response<ContactReport>, Status> {
        Err(Status::unavailable("the database is down"))
    }

    async fn get_performance_report(
        &self,
        _: Request<GetPerformanceReportRequest>,
    ) -> Result<Response<PerformanceReport>, Status> {
        Err(Status::unavailable("the database is down"))
    }

    async fn list_contact_changes(
        &self,
        _: Request<proto::v1::ListContactChangesRequest>,
    ) -> Result<Response<proto::v1::ListContactChangesResponse>, Status> {
        let mut status = Status::out_of_range("the database has gone back in time");
        status.metadata_mut().insert(api_types::GONE_METADATA, 1.into());
        Err(status)
    }

    async fn list_missed_recordings(
        &self,
        _: Request<ListMissedRecordingsRequest>,
    ) -> Result<Response<ListMissedRecordingsResponse>, Status> {
        Err(Status::unavailable("the database is down"))
    }

    async fn get_agent_report(
        &self,
        _: Request<GetAgentReportRequest>,
    ) -> Result<Response<AgentReport>, Status> {
        let number = self.agent_reports.fetch_add(1, Relaxed) + 1;
        Err(Status::deadline_exceeded(format!("report {number} took too long")))
    }
}

async fn start() -> SocketAddr {
    start_desk(&[start_node().await]).await
}

async fn start_node() -> SocketAddr {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port is free");
    let node = listener.local_addr().expect("the socket has a local address");
    let server = Server::builder()
        .add_service(tonic_health::server::health_reporter().1)
        .add_service(HistoryServer::new(FakeHistory::default()))
        .add_service(DeskServer::new(FakeNode("n1")));
    tokio::spawn(server.serve_with_incoming(TcpListenerStream::new(listener)));
    node
}

/// Sends a request such as `GET /queues`, and returns the raw response in lower case.
pub(super) async fn send(desk: SocketAddr, line: &str, headers: &str, body: &str) -> String {
    let line = line.replacen(' ', " /api/v1", 1);
    let length =
        if body.is_empty() { String::new() } else { format!("content-length: {}\r\n", body.len()) };
    let request = format!(
        "{line} HTTP/1.1\r\nhost: {desk}\r\nconnection: close\r\n{length}{headers}\r\n\r\n{body}"
    );
    let (mut stream, mut response) = (connect(desk).await, String::new());
    stream.write_all(request.as_bytes()).await.expect("the send succeeds");
    let read = timeout(TIMEOUT, stream.read_to_string(&mut response)).await;
    read.expect("the desk responds in time").expect("the response is UTF-8");
    response.to_lowercase()
}

#[tokio::test]
async fn failures_have_the_right_status_and_headers() {
    let desk = start().await;
    let cookie = format!("cookie: cordboard={TOKEN}");
    let (foreign, own) = (
        same_origin_headers(unused_address(), &cookie[8..]),
        same_origin_headers(desk, &cookie[8..]),
    );
    let too_long = format!("{BEARER}\r\ncontent-length: {}", (256 << 10) + 1);
    let not_bearer = format!("{cookie}\r\nauthorization: Basic YTpi");
    let cases = [
        ("GET /openapi.json", "x: y", "", 200, "\"openapi\":\"3.1.0\""),
        ("GET /contacts", "authorization: bearer a-token", "", 200, "\"contact_id\":\"1\""),
        ("GET /contacts?queue=a", BEARER, "", 200, "link: </api/v1/contacts?queue=a&page_token=2>"),
        ("HEAD /contacts", BEARER, "", 200, "cache-control: no-store"),
        ("GET /contacts?colour=red", BEARER, "", 400, "\"code\":\"invalid_argument\""),
        ("GET /contacts", "x: y", "", 401, "www-authenticate: bearer realm=\"cordboard\"\r"),
        ("GET /contacts", "authorization: Bearer wrong", "", 401, "error=\"invalid_token\""),
        ("GET /contacts/0000000000000001", BEARER, "", 403, "the role does not allow this"),
        ("GET /contacts/", BEARER, "", 404, "openapi.json lists them all"),
        ("GET /config/queue", BEARER, "", 404, "(allowed: numbers, queues, "),
        ("POST /config/queues/a", BEARER, "", 405, "allow: delete, get, head, patch, put\r"),
        ("GET /contact-changes?cursor=1", BEARER, "", 410, "\"code\":\"gone\""),
        ("POST /config", too_long.as_str(), "", 413, "larger than 256 kib"),
        ("POST /config", BEARER, "kind: Queue", 415, "must be application/yaml or"),
        ("POST /agents/a/not-ready", BEARER, "{}", 415, "must be application/json"),
        ("GET /reports/agent-activity", BEARER, "", 429, "retry-after: 7\r"),
        ("GET /queues", BEARER, "", 501, "upgrade every node"),
        ("GET /reports/contacts", BEARER, "", 503, "retry-after: 1\r"),
        // A session cookie works only from the desk's own pages. The fake node has no agents, so
        // status 501 shows that a request has reached it.
        ("GET /contacts", cookie.as_str(), "", 200, "\"contacts\""),
        ("GET /contacts", foreign.as_str(), "", 403, "origin header"),
        ("POST /agents/a/logout", cookie.as_str(), "", 403, "origin header"),
        ("POST /agents/a/logout", not_bearer.as_str(), "", 403, "origin header"),
        ("POST /agents/a/logout", foreign.as_str(), "", 403, "origin header"),
        ("POST /agents/a/logout", own.as_str(), "", 501, "upgrade every node"),
    ];
    for (line, headers, body, status, expected) in cases {
        let response = send(desk, line, headers, body).await;
        let has_status = response.starts_with(&format!("http/1.1 {status} "));
        assert!(has_status && response.contains(expected), "{line}\n{headers}\n{response}");
    }

    let headers = format!("{BEARER}\r\ncontent-type: application/json");
    let (head, session) = post(desk, "Desk/GetSession", &json!({}), &headers).await;
    assert_eq!(session["name"], "anna", "a bearer token needs no Origin header: {head}");
    let login = json!({ "name": "anna", "password": "secret" });
    assert!(post(desk, "Desk/LogIn", &login, &headers).await.0.contains(" 403 "));
}

#[tokio::test]
async fn a_report_avoids_a_hung_node_and_is_not_repeated_after_its_time_limit() {
    let hung = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port is free");
    let hung = (hung.local_addr().expect("the socket has a local address"), hung);
    let node = start_node().await;
    let desk = start_desk(&[hung.0, node, node, node]).await;

    let response = send(desk, "GET /reports/agents", BEARER, "").await;
    assert!(response.starts_with("http/1.1 503 "), "{response}");
    assert!(response.contains("report 1 took too long"), "{response}");

    let headers = format!("{BEARER}\r\ncontent-type: application/json");
    let (_, error) = post(desk, "History/GetAgentReport", &json!({}), &headers).await;
    assert!(error.to_string().contains("report 2 took too long"), "{error}");
}

#[tokio::test]
async fn csv_export_has_all_pages_or_ends_abnormally() {
    const LAST_CHUNK: &str = "\r\n0\r\n\r\n";
    let desk = start().await;
    let first_cells = |response: &str| -> Vec<String> {
        let (_, body) = response.split_once("\r\n\r\n").unwrap_or_default();
        body.lines().filter_map(|line| Some(line.split_once(',')?.0.to_owned())).collect()
    };
    let accept = format!("{BEARER}\r\naccept: application/json;q=0.5, text/csv");
    let whole = send(desk, "GET /contacts", &accept, "").await;
    assert!(whole.contains("content-type: text/csv") && whole.ends_with(LAST_CHUNK), "{whole}");
    assert_eq!(first_cells(&whole), ["contact_id", "1", "2", "3"]);

    let page = send(desk, "GET /contacts?format=csv&page_size=1", BEARER, "").await;
    assert_eq!(first_cells(&page), ["contact_id", "1"]);
    assert!(page.contains("&page_token=2>; rel=\"next\""), "{page}");

    let broken = send(desk, "GET /contacts?format=csv&queue=broken", BEARER, "").await;
    assert!(broken.contains("chunked") && !broken.ends_with(LAST_CHUNK), "{broken}");
}

#[tokio::test]
async fn a_node_that_is_down_does_not_hide_the_error_of_another() {
    let node = start_node().await;
    for nodes in [[node, unused_address()], [unused_address(), node]] {
        let response = send(start_desk(&nodes).await, "GET /reports/contacts", BEARER, "").await;
        assert!(response.starts_with("http/1.1 503 "), "{response}");
        assert!(response.contains("the database is down"), "{response}");
    }
}

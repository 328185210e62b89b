//! Simulates browser tabs of the web application. Each uses the WebSocket, the views, the requests
//! and the reconnect delays of the real page, but renders nothing.

use std::{
    collections::BTreeSet,
    sync::{
        Arc, Mutex,
        atomic::{AtomicU64, AtomicUsize, Ordering::Relaxed},
    },
    time::{Duration, Instant},
};

use anyhow::{Context as _, bail};
use futures::{SinkExt as _, StreamExt as _};
use serde::Deserialize;
use serde_json::{Value, json};
use tests::condition_polling::unix_ms;
use tokio::{
    net::TcpStream,
    time::{sleep, timeout},
};
use tokio_tungstenite::{
    WebSocketStream, client_async_with_config,
    tungstenite::{Message, client::IntoClientRequest as _, protocol::WebSocketConfig},
};

use super::centre_config::RING_TIME;
use crate::{
    desk_client::{Credentials, DeskClient},
    load_test_phones::lock,
    measurements::{ErrorCounts, Samples},
};

/// The page replaces a socket that is silent for this long.
const SOCKET_TIMEOUT: Duration = Duration::from_secs(12);
const RETRY_DELAY_FIRST_MS: u64 = 1_000;
const RETRY_DELAY_MAX_MS: u64 = 5_000;
const SESSION_RENEWAL: Duration = Duration::from_secs(600);
const SCHEDULE_POLL: Duration = Duration::from_secs(60);
const WALLBOARD_PAGE_TIME: Duration = Duration::from_secs(15);
const WALLBOARD_QUEUES_PER_PAGE: usize = 6;
const WALLBOARD_AGENTS_PER_PAGE: usize = 14;
/// The WebSocket close code for a session that has ended or is refused.
const CLOSE_SESSION_ENDED: u16 = 4_401;
const READ_BUFFER_BYTES: usize = 4_096;
const DAY_MS: u64 = 86_400_000;

/// What a tab shows.
pub(super) enum Page {
    Agent { name: String },
    Supervisor,
    Wallboard { queues: Vec<String> },
}

/// The desk servers, and what all tabs have measured.
#[derive(Default)]
pub(super) struct Crowd {
    /// The servers to which a load balancer would send new connections.
    pub(super) desks: Mutex<Vec<DeskClient>>,
    /// The number of tabs that have received all their data on their current socket.
    pub(super) live: AtomicUsize,
    /// The number of unanswered requests that agents' pages have made while loading.
    pub(super) loading_requests: AtomicUsize,
    pub(super) disconnects: AtomicU64,
    /// How often an agent's tab showed that the agent was logged out, or a session was refused.
    pub(super) logged_out: AtomicU64,
    /// The WebSocket payload bytes for agents, supervisors and wallboards.
    pub(super) bytes: [AtomicU64; 3],
    pub(super) first_message: Samples,
    /// The time from the shard leader's timestamp of an offer until the tab has it.
    pub(super) offer_to_tab: Samples,
    /// The age of the data in supervisors' and wallboards' messages.
    pub(super) view_age: Samples,
    pub(super) requests: Samples,
    /// The failed requests and connections.
    pub(super) errors: ErrorCounts,
}

/// One open tab.
pub(super) struct Tab {
    crowd: Arc<Crowd>,
    number: usize,
    page: Page,
    credentials: Credentials,
    random: fastrand::Rng,
    is_live: bool,
    /// The period over which the server wants its tabs to reconnect.
    reconnect_ms: u64,
    /// The agent's state and calls. The state is empty until the page has loaded.
    state: String,
    calls: BTreeSet<String>,
    renewed_at: Instant,
    /// When a supervisor's page last polled, or a wallboard last turned its page.
    refreshed_at: Instant,
    wallboard_page: usize,
    /// The number of agents that a wallboard pages through.
    wallboard_agents: usize,
    /// An agent's page asks once how many colleagues there are, to decide whether to list them.
    has_counted_colleagues: bool,
}

#[derive(Deserialize)]
struct LiveMessage {
    at_ms: u64,
    reconnect_ms: u64,
    updates: Vec<OwnRows>,
    views: Vec<View>,
}

#[derive(Deserialize)]
struct View {
    id: String,
    total: usize,
}

#[derive(Deserialize)]
struct OwnRows {
    agents: Vec<AgentRow>,
}

#[derive(Deserialize)]
struct AgentRow {
    state: String,
    since_ms: u64,
    calls: BTreeSet<String>,
}

impl Crowd {
    /// Returns the desk server for a tab, as a load balancer would choose it.
    pub(super) fn desk(&self, tab: usize) -> DeskClient {
        let desks = lock(&self.desks);
        desks[tab % desks.len()].clone()
    }
}

impl Tab {
    /// Opens a tab, which stays open for as long as the current runtime exists.
    pub(super) fn open(crowd: &Arc<Crowd>, number: usize, page: Page, credentials: Credentials) {
        let mut random = fastrand::Rng::with_seed(number as u64);
        // The tabs of a real centre were opened at different times, so their timers are spread.
        let mut earlier = |period: Duration| {
            Instant::now().checked_sub(period.mul_f64(random.f64())).unwrap_or_else(Instant::now)
        };
        let is_wallboard = matches!(page, Page::Wallboard { .. });
        let renewed_at = earlier(SESSION_RENEWAL);
        let refreshed_at = earlier(if is_wallboard { WALLBOARD_PAGE_TIME } else { SCHEDULE_POLL });
        let tab = Self {
            crowd: Arc::clone(crowd),
            number,
            page,
            credentials,
            random,
            is_live: false,
            reconnect_ms: 0,
            state: String::new(),
            calls: BTreeSet::new(),
            renewed_at,
            refreshed_at,
            wallboard_page: 0,
            wallboard_agents: 0,
            has_counted_colleagues: false,
        };
        tokio::spawn(tab.run());
    }

    async fn run(mut self) {
        let mut failures = 0;
        loop {
            let Err(error) = self.stay_connected().await;

            if std::mem::take(&mut self.is_live) {
                self.crowd.live.fetch_sub(1, Relaxed);
                self.crowd.disconnects.fetch_add(1, Relaxed);
                failures = 0;
                sleep(Duration::from_millis(self.random.u64(..=self.reconnect_ms))).await;
                continue;
            }

            self.crowd.errors.count(&error);
            let delay_max_ms = RETRY_DELAY_MAX_MS.min(RETRY_DELAY_FIRST_MS << failures.min(8));
            let delay_max_ms = delay_max_ms.max(self.reconnect_ms);
            failures += 1;

            // A browser does not say why a WebSocket was refused, so the page checks its session.
            self.request("Desk/GetSession", json!({}));
            sleep(Duration::from_millis(self.random.u64(..=delay_max_ms))).await;
        }
    }

    /// Receives updates until the connection fails.
    async fn stay_connected(&mut self) -> anyhow::Result<std::convert::Infallible> {
        let mut socket =
            timeout(SOCKET_TIMEOUT, self.connect()).await.context("no handshake")??;
        let mut is_first = true;
        loop {
            let message =
                timeout(SOCKET_TIMEOUT, socket.next()).await.context("a silent socket")?;
            let text = match message.context("the desk server closed the socket")?? {
                Message::Text(text) => text,
                Message::Close(Some(frame)) if u16::from(frame.code) == CLOSE_SESSION_ENDED => {
                    self.crowd.logged_out.fetch_add(1, Relaxed);
                    bail!("the session has ended")
                }
                Message::Close(frame) => bail!("the desk server closed the socket: {frame:?}"),
                // The library answers pings.
                _ => continue,
            };
            let had_views = !self.has_counted_colleagues;
            self.receive(&text, is_first)?;

            // Messages arrive at least every five seconds, which is precise enough for the timers.
            let has_turned_page = self.run_timers();
            let has_opened_views = is_first && had_views;
            let has_closed_view = had_views && self.has_counted_colleagues;
            if has_opened_views || has_turned_page || has_closed_view {
                socket.send(Message::text(json!({ "views": self.views() }).to_string())).await?;
            }
            is_first = false;
        }
    }

    async fn connect(&self) -> anyhow::Result<WebSocketStream<TcpStream>> {
        let desk = self.crowd.desk(self.number).address;
        let mut request = format!("ws://{desk}/live?v=2").into_client_request()?;
        let headers = request.headers_mut();
        headers.insert("origin", format!("http://{desk}").parse()?);
        match &self.credentials {
            Credentials::Cookie(cookie) => headers.insert("cookie", cookie.parse()?),
            Credentials::Bearer(token) => {
                headers.insert("sec-websocket-protocol", format!("cordboard, {token}").parse()?)
            }
            Credentials::None => None,
        };

        let config = WebSocketConfig::default().read_buffer_size(READ_BUFFER_BYTES);
        let stream = TcpStream::connect(desk).await?;
        Ok(Box::pin(client_async_with_config(request, stream, Some(config))).await?.0)
    }

    fn receive(&mut self, text: &str, is_first: bool) -> anyhow::Result<()> {
        let kind = match self.page {
            Page::Agent { .. } => 0,
            Page::Supervisor => 1,
            Page::Wallboard { .. } => 2,
        };
        self.crowd.bytes[kind].fetch_add(text.len() as u64, Relaxed);

        // Most of an agent's messages have only queue rows. Parsing them would take CPU from the cluster.
        let is_agent = kind == 0;
        if self.has_counted_colleagues && !is_first && !text.contains("\"agents\":[{") {
            return Ok(());
        }
        let message: LiveMessage = serde_json::from_str(text).context("an unknown message")?;
        self.reconnect_ms = message.reconnect_ms;

        let mut has_data = !message.views.is_empty();
        if is_agent {
            self.has_counted_colleagues |= has_data;
            if is_first {
                self.crowd.first_message.record_bytes(text.len());
            }
            for row in message.updates.into_iter().flat_map(|update| update.agents) {
                has_data = true;
                self.show_agent(row);
            }
        } else if has_data {
            self.crowd.view_age.record_since_unix_ms(message.at_ms);
            if let Some(view) = message.views.iter().find(|view| view.id == "wallboard-agents") {
                self.wallboard_agents = view.total;
            }
        }

        if has_data && !std::mem::replace(&mut self.is_live, true) {
            self.crowd.live.fetch_add(1, Relaxed);
        }
        Ok(())
    }

    /// Measures offers, and makes the requests that the agent's page makes when its row changes.
    fn show_agent(&mut self, row: AgentRow) {
        let is_loading = self.state.is_empty();
        let is_new_state = row.state != self.state;
        if row.state == "logged-out" && is_new_state {
            self.crowd.logged_out.fetch_add(1, Relaxed);
        }

        for call in row.calls.difference(&self.calls) {
            if self.is_live {
                // An offer that arrives after the answer still counts, from when the phone began to ring.
                let rang_ms =
                    if row.state == "reserved" { 0 } else { RING_TIME.as_millis() as u64 };
                self.crowd.offer_to_tab.record_since_unix_ms(row.since_ms.saturating_sub(rang_ms));
            }
            self.request("Desk/GetCallCard", json!({ "call": call }));
        }

        if is_loading || row.calls.len() < self.calls.len() || is_new_state && row.calls.is_empty()
        {
            self.request("Desk/ListRecentCalls", json!({}));
        }
        if is_loading {
            self.request("Desk/GetDisposition", json!({}));
        }
        if let Some(call) = row.calls.first().filter(|_| is_new_state && row.state == "talking") {
            self.request("Desk/GetDisposition", json!({ "call": call }));
        }
        if let Page::Agent { name } = &self.page
            && (is_loading || is_new_state && row.state == "ready")
        {
            let from_ms = unix_ms() / DAY_MS * DAY_MS;
            let today = json!({ "subject": "agent", "name": name, "from_ms": from_ms });
            self.request("Admin/GetStats", today);
        }

        (self.state, self.calls) = (row.state, row.calls);
    }

    /// Makes the periodic requests, and returns whether a wallboard has turned its page.
    fn run_timers(&mut self) -> bool {
        if self.renewed_at.elapsed() >= SESSION_RENEWAL {
            self.renewed_at = Instant::now();
            self.request("Desk/GetSession", json!({}));
        }

        match self.page {
            Page::Supervisor if self.refreshed_at.elapsed() >= SCHEDULE_POLL => {
                self.refreshed_at += SCHEDULE_POLL;
                self.request("Admin/ListSchedules", json!({}));
                false
            }
            Page::Wallboard { .. } if self.refreshed_at.elapsed() >= WALLBOARD_PAGE_TIME => {
                self.refreshed_at += WALLBOARD_PAGE_TIME;
                self.wallboard_page += 1;
                true
            }
            Page::Agent { .. } | Page::Supervisor | Page::Wallboard { .. } => false,
        }
    }

    fn views(&self) -> Value {
        let by_state = json!({ "column": "VIEW_COLUMN_STATE" });
        let by_duration = json!({ "column": "VIEW_COLUMN_DURATION" });
        let longest_first = json!({ "column": "VIEW_COLUMN_DURATION", "descending": true });
        let counts = json!({ "id": "agent-counts", "table": "VIEW_TABLE_AGENTS" });
        match &self.page {
            Page::Agent { .. } if self.has_counted_colleagues => json!([]),
            Page::Agent { .. } => json!([counts]),
            Page::Supervisor => json!([
                counts,
                { "id": "agents", "table": "VIEW_TABLE_AGENTS", "order_by": [by_state], "limit": 25 },
                { "id": "calls", "table": "VIEW_TABLE_CALLS", "order_by": [longest_first], "limit": 25 },
                { "id": "queues", "table": "VIEW_TABLE_QUEUES", "limit": 10_000 },
                { "id": "voicemails", "table": "VIEW_TABLE_VOICEMAILS", "order_by": [by_duration], "limit": 25 },
            ]),
            Page::Wallboard { queues } => {
                let offset = |rows: usize, per_page: usize| {
                    self.wallboard_page % rows.div_ceil(per_page).max(1) * per_page
                };
                json!([
                    { "id": "wallboard-queues", "table": "VIEW_TABLE_QUEUES", "keys": queues,
                      "offset": offset(queues.len(), WALLBOARD_QUEUES_PER_PAGE),
                      "limit": WALLBOARD_QUEUES_PER_PAGE },
                    { "id": "wallboard-agents", "table": "VIEW_TABLE_AGENTS", "queues": queues,
                      "logged_in": true, "order_by": [by_state, longest_first],
                      "offset": offset(self.wallboard_agents, WALLBOARD_AGENTS_PER_PAGE),
                      "limit": WALLBOARD_AGENTS_PER_PAGE },
                ])
            }
        }
    }

    /// Sends a request without waiting for its reply.
    fn request(&self, method: &'static str, request: Value) {
        let (crowd, credentials) = (Arc::clone(&self.crowd), self.credentials.clone());
        let desk = crowd.desk(self.number);
        let loading = usize::from(matches!(self.page, Page::Agent { .. }) && self.state.is_empty());
        crowd.loading_requests.fetch_add(loading, Relaxed);

        tokio::spawn(async move {
            let began = Instant::now();
            match desk.rpc(&credentials, method, &request).await {
                Ok(_) => crowd.requests.record(began.elapsed()),
                Err(error) => crowd.errors.count(&error),
            }
            crowd.loading_requests.fetch_sub(loading, Relaxed);
        });
    }
}

//! Tests `/live?v=2` against fake nodes with and without `Live.WatchTabs`.

use futures::SinkExt as _;
use prost::Message as _;
use proto::v1::{
    ClosedTab, TabBatch, TabDelivery, TabRequest,
    live_server::{Live, LiveServer},
    tab_request::Action,
};
use tokio::sync::mpsc;
use tokio_stream::wrappers::UnboundedReceiverStream;
use tonic::{Code, Streaming};

use super::*;

type Page = WebSocketStream<TcpStream>;

/// A node that hands each stream to the test.
struct FakeLive(mpsc::UnboundedSender<NodeStream>);

struct NodeStream {
    requests: Streaming<TabRequest>,
    batches: mpsc::UnboundedSender<Result<TabBatch, Status>>,
}

#[tonic::async_trait]
impl Live for FakeLive {
    type WatchTabsStream = UnboundedReceiverStream<Result<TabBatch, Status>>;

    async fn watch_tabs(
        &self,
        request: Request<Streaming<TabRequest>>,
    ) -> Result<Response<Self::WatchTabsStream>, Status> {
        let (batches, queued) = mpsc::unbounded_channel();
        let stream = NodeStream { requests: request.into_inner(), batches };
        stream.send(TabBatch::default());
        self.0.send(stream).map_err(|_| Status::unavailable("the test has ended"))?;
        Ok(Response::new(queued.into()))
    }
}

impl NodeStream {
    fn send(&self, batch: TabBatch) {
        self.batches.send(Ok(batch)).expect("the desk reads its stream");
    }

    fn send_agent(&self, tabs: &[u64], name: &str, can_wait: bool) {
        let agents = vec![DeskAgent { name: name.into(), ..DeskAgent::default() }];
        let update = DeskUpdate { agents, ..DeskUpdate::default() }.encode_to_vec();
        let delivery = TabDelivery { tabs: tabs.to_vec(), update, view: Vec::new(), can_wait };
        self.send(TabBatch { at_ms: 1_000, deliveries: vec![delivery], ..TabBatch::default() });
    }

    async fn request(&mut self) -> (u64, Action) {
        let request = timeout(TIMEOUT, self.requests.message()).await.expect("a request arrives");
        let request = request.ok().flatten().expect("the stream stays open");
        (request.tab, request.action.expect("a request has an action"))
    }

    /// Returns the next tab that the desk opens.
    async fn accept(&mut self) -> u64 {
        let (tab, action) = self.request().await;
        assert_eq!(action, Action::Open(TOKEN.into()));
        self.send(TabBatch { accepted: vec![tab], ..TabBatch::default() });
        tab
    }
}

/// Starts a node of this release, and returns the streams that desks open to it.
fn start_live_node(at: SocketAddr) -> mpsc::UnboundedReceiver<NodeStream> {
    let (sender, streams) = mpsc::unbounded_channel();
    tokio::spawn(Server::builder().add_service(LiveServer::new(FakeLive(sender))).serve(at));
    streams
}

async fn next_stream(streams: &mut mpsc::UnboundedReceiver<NodeStream>) -> NodeStream {
    timeout(TIMEOUT, streams.recv()).await.ok().flatten().expect("the desk opens a stream")
}

async fn open_page(desk: SocketAddr) -> Page {
    watch_path(desk, "/live?v=2", &format!("cordboard={TOKEN}")).await
}

async fn next_message(page: &mut Page) -> Message {
    let message = timeout(TIMEOUT, page.next()).await.expect("a message arrives");
    message.and_then(Result::ok).expect("the WebSocket stays open")
}

/// Waits for a message that has a value at this JSON pointer, and returns the message.
async fn next_with(page: &mut Page, pointer: &str) -> Value {
    for _ in 0..20 {
        let Message::Text(text) = next_message(page).await else { continue };
        let message: Value = serde_json::from_str(&text).expect("the text is valid JSON");
        if message.pointer(pointer).is_some() {
            return message;
        }
    }
    panic!("no message has {pointer}");
}

async fn next_agents(page: &mut Page) -> Vec<String> {
    let message = next_with(page, "/updates/0").await;
    let updates = message["updates"].as_array().into_iter().flatten();
    updates.filter_map(|update| Some(update["agents"][0]["name"].as_str()?.to_owned())).collect()
}

async fn close_code(page: &mut Page) -> u16 {
    match next_message(page).await {
        Message::Close(Some(frame)) => frame.code.into(),
        other => panic!("expected a close frame, but got {other:?}"),
    }
}

async fn set_view(page: &mut Page, limit: u32) {
    let views = json!({ "views": [{ "id": "all", "table": "VIEW_TABLE_AGENTS", "limit": limit }] });
    page.send(Message::text(views.to_string())).await.expect("the WebSocket is open");
}

#[tokio::test]
async fn tabs_share_one_stream_and_receive_only_their_deliveries() {
    let at = unused_address();
    let mut streams = start_live_node(at);
    let desk = start_desk(&[at]).await;
    let mut first = open_page(desk).await;
    let mut node = next_stream(&mut streams).await;
    let first_tab = node.accept().await;
    let mut second = open_page(desk).await;
    let second_tab = node.accept().await;

    node.send_agent(&[first_tab, second_tab], "both", true);
    node.send_agent(&[first_tab], "first", false);
    assert_eq!(next_agents(&mut first).await, ["both", "first"]);
    let held = next_with(&mut second, "/updates/0").await;
    assert_eq!((&held["updates"][1], &held["reconnect_ms"]), (&Value::Null, &json!(300)));
    assert!(held["at_ms"].as_u64() > Some(1_000), "the time includes the wait: {held}");

    let closed =
        ClosedTab { tab: first_tab, code: Code::Unauthenticated.into(), ..ClosedTab::default() };
    node.send(TabBatch { closed: vec![closed], ..TabBatch::default() });
    assert_eq!(close_code(&mut first).await, 4401);
    assert_eq!(node.request().await, (first_tab, Action::Close(true)));

    set_view(&mut second, 201).await;
    assert_eq!(close_code(&mut second).await, 4400);
    assert_eq!(node.request().await, (second_tab, Action::Close(true)));
    assert!(streams.is_empty());
}

#[tokio::test]
async fn a_tab_and_its_views_are_reopened_after_a_node_fails() {
    let at = unused_address();
    let mut streams = start_live_node(at);
    let mut page = open_page(start_desk(&[unused_address(), at]).await).await;
    set_view(&mut page, 25).await;

    for name in ["before", "after"] {
        let mut node = next_stream(&mut streams).await;
        let tab = node.accept().await;
        let (_, action) = node.request().await;
        assert!(
            matches!(&action, Action::SetViews(list) if list.views[0].limit == 25),
            "{action:?}"
        );
        node.send_agent(&[tab], name, false);
        assert_eq!(next_agents(&mut page).await, [name]);
    }
}

#[tokio::test]
async fn a_slow_tab_starts_again_and_delays_no_other() {
    let at = unused_address();
    let mut streams = start_live_node(at);
    let desk = start_desk(&[at]).await;
    let _slow = open_page(desk).await;
    let mut node = next_stream(&mut streams).await;
    let slow_tab = node.accept().await;
    let mut fast = open_page(desk).await;
    let fast_tab = node.accept().await;

    // This exceeds the kernel's buffers and the tab's queue together.
    let long_name = "x".repeat(1 << 20);
    for _ in 0..24 {
        node.send_agent(&[slow_tab, fast_tab], &long_name, false);
        assert!(next_agents(&mut fast).await == [long_name.as_str()], "the fragments are joined");
    }

    assert_eq!(node.request().await, (slow_tab, Action::Close(true)));
    assert!(node.accept().await > fast_tab);
}

#[tokio::test]
async fn tabs_get_views_from_older_nodes_until_one_is_upgraded() {
    let (old, new) = (unused_address(), unused_address());
    let _old_node = start_node("colleague", old);
    let mut page = open_page(start_desk(&[old, new]).await).await;

    let first = next_with(&mut page, "/updates/0").await;
    assert_eq!(
        (&first["updates"][0]["whole"], &first["updates"][0]["agents"]),
        (&json!(true), &json!([]))
    );
    set_view(&mut page, 25).await;
    let view = &next_with(&mut page, "/views/0").await["views"][0];
    assert_eq!((&view["keys"], &view["query"]["limit"]), (&json!(["colleague"]), &json!(25)));

    let mut streams = start_live_node(new);
    let mut node = next_stream(&mut streams).await;
    let tab = node.accept().await;
    node.send_agent(&[tab], "anna", false);
    next_with(&mut page, "/updates/0/agents/0").await;
}

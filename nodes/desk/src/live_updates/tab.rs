//! Serves one tab that receives only what it shows. `docs/guides/integrators/http-api.md` describes its messages.

use std::{pin::pin, sync::Arc, time::Duration};

use live_views::validate_views;
use prost::Message as _;
use proto::v1::ViewList;
use tokio::{
    sync::watch,
    time::{Instant, sleep, sleep_until},
};
use tonic::{Code, Status};

use super::{
    Client,
    browser_socket::{BrowserSocket, Disconnected},
    is_temporary, older_nodes,
    outbox::Outbox,
    shared_stream::Upstream,
    wait_before_retry,
};
use crate::{metrics::GaugeGuard, protobuf_json};

/// The longest time for which heartbeats and other data that can wait are held back. This leaves an
/// idle tab with one message in that time.
const HOLD_TIME: Duration = Duration::from_secs(2);
/// The shortest time between two lists of views from one browser.
const VIEW_CHANGE_INTERVAL: Duration = Duration::from_millis(100);
/// After losing this server, browsers spread their reconnections over this much time per open tab,
/// within the following bounds.
const RECONNECT_MS_PER_TAB: u64 = 2;
const RECONNECT_MS_MIN: u64 = 300;
const RECONNECT_MS_MAX: u64 = 15_000;

/// Serves a tab until it disconnects or is refused.
pub(super) async fn serve(client: &Arc<Client>, socket: &mut BrowserSocket) {
    let outbox = Arc::new(Outbox::default());
    let (views, views_receiver) = watch::channel(ViewList::default());
    let refusal = watch::Sender::new(None);

    // The two halves run side by side, so that neither interrupts a message of the other.
    let node_side = async {
        refusal.send_replace(Some(follow_nodes(client, &outbox, views_receiver).await));
        std::future::pending().await
    };
    let ended = tokio::select! {
        ended = talk_to_browser(client, socket, &outbox, &views, refusal.subscribe()) => ended,
        never = node_side => never,
    };
    if let Ok(status) = ended {
        socket.refuse(&status).await;
    }
}

/// Sends the outbox and reads the browser's views. Returns why the tab is refused.
async fn talk_to_browser(
    client: &Client,
    socket: &mut BrowserSocket,
    outbox: &Outbox,
    views: &watch::Sender<ViewList>,
    mut refusal: watch::Receiver<Option<Status>>,
) -> Result<Status, Disconnected> {
    let metrics = &client.desk.metrics;
    let mut hold = pin!(sleep(HOLD_TIME));
    let mut next_read = Instant::now();
    loop {
        // A browser that sends lists faster than they are read fills only its own TCP buffer.
        let read = async {
            if Instant::now() < next_read {
                sleep_until(next_read).await;
            }
            socket.receive().await
        };
        tokio::select! {
            () = outbox.flush_requested() => {}
            () = &mut hold => {}
            _ = refusal.changed() => return refusal.borrow().clone().ok_or(Disconnected),
            text = read => {
                next_read = Instant::now() + VIEW_CHANGE_INTERVAL;
                match parse_views(client, &text?) {
                    Ok(list) => drop(views.send_replace(list)),
                    Err(status) => return Ok(status),
                }
                continue;
            }
        }

        hold.as_mut().reset(Instant::now() + HOLD_TIME);
        let spread_ms = metrics.open_tabs.get().unsigned_abs() * RECONNECT_MS_PER_TAB;
        let message = outbox.take_message(spread_ms.clamp(RECONNECT_MS_MIN, RECONNECT_MS_MAX));
        if let Some(message) = message {
            metrics.updates.inc();
            metrics.update_bytes.inc_by(message.len() as u64);
            socket.send_fragmented(message).await?;
        }
    }
}

fn parse_views(client: &Client, json: &str) -> Result<ViewList, Status> {
    let invalid = |error: String| Status::invalid_argument(format!("invalid views: {error}"));
    let kind = client.desk.live.view_list_type.clone();
    let message = protobuf_json::to_protobuf(kind, json.as_bytes());
    let message = message.map_err(|error| invalid(error.to_string()))?;
    let list = ViewList::decode(message).map_err(|error| invalid(error.to_string()))?;
    validate_views(&list.views).map_err(invalid)?;
    Ok(list)
}

/// Fills the outbox from whichever node is available. Returns why a node has refused the tab.
async fn follow_nodes(
    client: &Arc<Client>,
    outbox: &Arc<Outbox>,
    mut views: watch::Receiver<ViewList>,
) -> Status {
    let desk = &client.desk;
    let mut upstreams = desk.live.shared_stream.subscribe(desk);
    loop {
        let upstream = upstreams.borrow_and_update().clone();
        let follow = async {
            let status = match &upstream {
                Upstream::Connecting => {
                    let _waiting = GaugeGuard::new(&desk.metrics.waiting_tabs);
                    std::future::pending().await
                }
                Upstream::Open(stream) => stream.follow(client, outbox, &mut views).await,
                Upstream::Unsupported => {
                    Box::pin(older_nodes::follow(client, outbox, &mut views)).await
                }
            };
            match status.code() {
                Code::DataLoss => desk.metrics.tab_resyncs.inc(),
                code if is_temporary(code) => desk.metrics.streams_lost.inc(),
                _ => return Some(status),
            };
            wait_before_retry().await;
            None
        };
        let refusal = tokio::select! {
            biased;
            _ = upstreams.changed() => None,
            refusal = follow => refusal,
        };
        if let Some(refusal) = refusal {
            return refusal;
        }
    }
}

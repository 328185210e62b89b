//! Forwards a `Desk.WatchDesk` stream to one client, such as a page of an earlier release that is
//! still open. Each update is one JSON text message.

use tokio_tungstenite::tungstenite::Message;
use tonic::Status;

use super::{
    Client,
    browser_socket::{BrowserSocket, Disconnected},
    is_temporary, stream_ended, wait_before_retry,
};
use crate::{metrics::GaugeGuard, node_client::GrpcResponse};

/// Serves a client until it disconnects or its session ends. With `calls`, the updates include all
/// calls that the user may see.
pub(super) async fn serve(client: &Client, socket: &mut BrowserSocket, calls: bool) {
    let metrics = &client.desk.metrics;
    let _unshared = GaugeGuard::new(&metrics.unshared_tabs);
    loop {
        let ended = match client.watch_desk(calls).await {
            Ok(response) => forward(client, socket, response).await,
            Err(status) => Ok(status),
        };
        match ended {
            Err(Disconnected) => return,
            Ok(status) if !is_temporary(status.code()) => return socket.refuse(&status).await,
            Ok(_) => metrics.streams_lost.inc(),
        };
        // The browser needs no notification, because it detects the pause in updates and warns the
        // user itself.
        wait_before_retry().await;
    }
}

/// Forwards updates, and returns why the node's stream has ended.
async fn forward(
    client: &Client,
    socket: &mut BrowserSocket,
    mut response: GrpcResponse,
) -> Result<Status, Disconnected> {
    let desk = &client.desk;
    let mut next = response.first.take();
    loop {
        if let Some(update) = next.take() {
            let text = desk.json_cache.get_or_convert(&desk.live.update_type, &update);
            let text = text.ok_or(Disconnected)?;
            desk.metrics.updates.inc();
            desk.metrics.update_bytes.inc_by(text.len() as u64);
            socket.send(Message::text(text)).await?;
        }

        tokio::select! {
            update = response.rest.message() => match update {
                Ok(Some(update)) => next = Some(update),
                Ok(None) => return Ok(stream_ended()),
                Err(status) => return Ok(status),
            },
            message = socket.receive() => drop(message?),
        }
    }
}

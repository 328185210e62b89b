//! Measures how soon a call's events reach a webhook receiver and a SQL client.

use std::{net::SocketAddr, sync::Arc, time::Duration};

use axum::{Router, body::Bytes, extract::State, http::StatusCode, routing::post};
use serde::Deserialize;
use tokio::net::TcpListener;

use crate::measurements::Samples;

/// The pause between two queries, which is part of the measured lag.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

#[derive(Deserialize)]
struct WebhookEvent {
    timestamp: String,
}

/// Starts a receiver that records the time from each event's `timestamp` until its arrival.
pub(super) async fn receive_webhooks(latency: Arc<Samples>) -> anyhow::Result<SocketAddr> {
    let receive = async |State(latency): State<Arc<Samples>>, body: Bytes| {
        let event = serde_json::from_slice::<WebhookEvent>(&body).ok();
        match event.and_then(|event| event.timestamp.parse::<jiff::Timestamp>().ok()) {
            Some(at) => {
                latency.record_since_unix_ms(at.as_millisecond().unsigned_abs());
                StatusCode::NO_CONTENT
            }
            None => StatusCode::BAD_REQUEST,
        }
    };

    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let address = listener.local_addr()?;
    let router = Router::new().route("/", post(receive)).with_state(latency);
    tokio::spawn(axum::serve(listener, router).into_future());
    Ok(address)
}

/// Records the time from the end of each call until its row is visible. It returns only on failure.
pub(super) async fn poll_contacts(
    database: tokio_postgres::Client,
    lag: Arc<Samples>,
) -> anyhow::Result<()> {
    let sql = "SELECT contact_id, CAST(extract(epoch FROM ended_at) * 1000 AS BIGINT) \
               FROM contacts WHERE contact_id > $1";
    let statement = database.prepare(sql).await?;

    let mut last_id = 0_i64;
    loop {
        for row in database.query(&statement, &[&last_id]).await? {
            last_id = last_id.max(row.try_get(0)?);
            lag.record_since_unix_ms(row.try_get::<_, i64>(1)?.unsigned_abs());
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

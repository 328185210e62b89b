//! Measures how soon a call's events reach a webhook receiver and a SQL client.

use std::{net::SocketAddr, sync::Arc, time::Duration};

use axum::{Router, body::Bytes, extract::State, http::StatusCode, routing::post};
use serde::Deserialize;
use tokio::net::TcpListener;

use crate::{measurements::Samples, postgres_server::SqlSession};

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
    mut database: SqlSession,
    lag: Arc<Samples>,
) -> anyhow::Result<()> {
    let earlier_calls = "SELECT COALESCE(MAX(contact_id), 0) FROM contacts";
    let [mut last_id] = database.numbers(earlier_calls).await?;
    loop {
        let sql = format!(
            "SELECT contact_id, CAST(extract(epoch FROM ended_at) * 1000 AS BIGINT) \
             FROM contacts WHERE contact_id > {last_id}"
        );
        for [id, ended_ms] in database.query(&sql).await? {
            last_id = last_id.max(id.parse()?);
            lag.record_since_unix_ms(ended_ms.parse()?);
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

//! The demo's booking line: the template "Book an appointment", and the appointment calendar that
//! answers its HTTP lookup as docs/guides/ivr/ivr-templates.md describes.

use std::{
    collections::{HashMap, hash_map::Entry},
    net::Ipv4Addr,
    sync::{Arc, Mutex, PoisonError},
};

use anyhow::Context as _;
use axum::{
    Router,
    extract::{DefaultBodyLimit, State},
    http::StatusCode,
    routing::post,
};
use serde::Deserialize;
use tokio::net::TcpListener;

/// The phone number of the booking line.
pub(crate) const NUMBER: &str = "5005";
/// The name of the template's Flow document.
pub(crate) const FLOW: &str = "book-appointment";

const TEMPLATE: &str = include_str!("../../../../../docs/templates/book-appointment.en.yaml");
const TEMPLATE_URL: &str = "https://calendar.example.com/appointments";
const LOCAL_URL_PREFIX: &str = "http://127.0.0.1:";
const PATH: &str = "/appointments";
/// This hour is always taken, so that a person can hear what happens then.
const LUNCH_HOUR: &str = "12:";
/// The calendar is emptied when it has this many appointments, because the demo never stops.
const APPOINTMENTS_MAX: usize = 1_000;
const REQUEST_BYTES_MAX: usize = 4_096;

/// The caller ID of each appointment, by its day and time.
#[derive(Debug, Default)]
struct Calendar(HashMap<(String, String), String>);

/// The body of the HTTP lookup.
#[derive(Debug, Deserialize)]
struct BookingRequest {
    day: String,
    time: String,
    #[serde(default)]
    caller: String,
}

/// Returns the YAML documents of the booking line, whose calendar listens on `port`.
pub(crate) fn documents(port: u16) -> String {
    let number = format!(
        "kind: Number\nname: \"{NUMBER}\"\ntitle: Booking line\nroute: {{ flow: {FLOW} }}\n"
    );
    format!("{}---\n{number}", TEMPLATE.replace(TEMPLATE_URL, &url(port)))
}

/// Returns the Flow document with the calendar's port changed to `port`. Returns `None` if the port
/// is already correct or the user has set another URL.
pub(crate) fn with_port(flow: &str, port: u16) -> Option<String> {
    let (_, rest) = flow.split_once(LOCAL_URL_PREFIX)?;
    let former: u16 = rest.split_once(PATH)?.0.parse().ok()?;
    (former != port).then(|| flow.replace(&url(former), &url(port)))
}

/// Serves the calendar on loopback until the socket fails.
pub(super) async fn serve(port: u16) -> anyhow::Result<()> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, port))
        .await
        .with_context(|| format!("the demo's appointment calendar cannot listen on port {port}"))?;
    let router = Router::new()
        .route(PATH, post(handle_booking))
        .layer(DefaultBodyLimit::max(REQUEST_BYTES_MAX))
        .with_state(Arc::new(Mutex::new(Calendar::default())));
    Ok(axum::serve(listener, router).await?)
}

fn url(port: u16) -> String {
    format!("{LOCAL_URL_PREFIX}{port}{PATH}")
}

async fn handle_booking(
    State(calendar): State<Arc<Mutex<Calendar>>>,
    body: String,
) -> Result<String, (StatusCode, String)> {
    let request = serde_json::from_str(&body).map_err(|error| {
        (StatusCode::BAD_REQUEST, format!("the body must be JSON with a day and a time: {error}"))
    })?;
    let status = calendar.lock().unwrap_or_else(PoisonError::into_inner).book(request);
    Ok(serde_json::json!({ "status": status }).to_string())
}

impl Calendar {
    /// Returns `booked` or `taken`. A failover can repeat a lookup, so a caller's own appointment
    /// counts as booked.
    fn book(&mut self, request: BookingRequest) -> &'static str {
        if request.time.starts_with(LUNCH_HOUR) {
            return "taken";
        }
        if self.0.len() >= APPOINTMENTS_MAX {
            self.0.clear();
        }
        match self.0.entry((request.day, request.time)) {
            Entry::Occupied(entry) if *entry.get() != request.caller => "taken",
            entry => {
                entry.or_insert(request.caller);
                "booked"
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_is_booked_for_one_caller() {
        let mut calendar = Calendar::default();
        let mut book = |time: &str, caller: &str| {
            let (day, time, caller) = ("2027-03-02".to_owned(), time.to_owned(), caller.to_owned());
            calendar.book(BookingRequest { day, time, caller })
        };
        assert_eq!(book("14:30", "+4930555"), "booked");
        assert_eq!(book("14:30", "+4930555"), "booked", "a repeated lookup must succeed");
        assert_eq!(book("14:30", "+4930556"), "taken");
        assert_eq!(book("15:00", "+4930556"), "booked");
        assert_eq!(book("12:30", "+4930557"), "taken");
    }

    #[test]
    fn only_the_demo_calendar_url_follows_the_port() {
        let flow = documents(30_100);
        assert!(flow.contains("http://127.0.0.1:30100/appointments"), "{flow}");
        assert_eq!(with_port(&flow, 30_100), None);
        assert_eq!(with_port(&flow, 30_200), Some(documents(30_200)));
        assert_eq!(with_port(TEMPLATE, 30_200), None);
    }
}

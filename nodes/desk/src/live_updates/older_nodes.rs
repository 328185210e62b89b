//! Serves a tab from its own `Desk.WatchDesk` stream while no node has `Live.WatchTabs`.
//!
//! That stream has only what the tab's user may see, so this server makes no decision about access.
//! It computes the tab's own rows and views with the code that newer nodes use.

use std::convert::Infallible;

use bytes::Bytes;
use live_views::{
    Access, LiveState, Row, Scope, Subscriptions, TICK_INTERVAL, TabId, Viewer, Visibility,
};
use prost::Message as _;
use proto::v1::{DeskUpdate, Session, ViewList};
use tokio::{
    sync::watch,
    time::{Instant, MissedTickBehavior, interval},
};
use tonic::Status;

use super::{
    Client, invalid_data,
    outbox::{JsonPayload, Outbox},
    stream_ended,
};
use crate::metrics::GaugeGuard;

const TAB: TabId = TabId { stream: 0, tab: 0 };

/// Access to every row that the node has sent.
struct SentRows(Viewer);

impl Access for SentRows {
    fn viewer(&self) -> &Viewer {
        &self.0
    }

    fn visibility(&self, _: &Row) -> Visibility {
        Visibility::Full
    }
}

/// Fills a tab's outbox, and returns why that has ended.
pub(super) async fn follow(
    client: &Client,
    outbox: &Outbox,
    views: &mut watch::Receiver<ViewList>,
) -> Status {
    let _unshared = GaugeGuard::new(&client.desk.metrics.unshared_tabs);
    let streams = async {
        let request = client.request("/cordboard.v1.Desk/GetSession", Vec::new());
        let session = client.desk.nodes.send(&request).await?.into_single_message().await?;
        let name = Session::decode(session).map_err(invalid_data)?.name;
        client.confirm_token();
        loop {
            follow_stream(client, &name, outbox, views).await?;
        }
    };
    let Err(status): Result<Infallible, Status> = streams.await;
    status
}

/// Follows one stream. A copy of a large tenant takes megabytes, so only a tab with views keeps
/// one. When the first view opens or the last one closes, this returns, and another stream begins.
async fn follow_stream(
    client: &Client,
    name: &str,
    outbox: &Outbox,
    views: &mut watch::Receiver<ViewList>,
) -> Result<(), Status> {
    let mut response = client.watch_desk(true).await?;
    let queries = views.borrow_and_update().views.clone();
    let mut tab = LocalTab::new(name, !queries.is_empty());
    tab.subscriptions.set_views(TAB, queries);
    tab.apply(response.first.take())?;

    let started = Instant::now();
    let mut ticks = interval(TICK_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        tab.subscriptions.tick(&tab.state, started.elapsed().as_millis() as u64);
        tab.deliver(client, outbox)?;

        tokio::select! {
            update = response.rest.message() => tab.apply(update?)?,
            _ = ticks.tick(), if tab.has_views => {}
            Ok(()) = views.changed() => {
                let queries = views.borrow_and_update().views.clone();
                if queries.is_empty() == tab.has_views {
                    return Ok(());
                }
                tab.subscriptions.set_views(TAB, queries);
            }
        }
    }
}

/// One tab with its own copy of the live state.
struct LocalTab {
    viewer: Viewer,
    has_views: bool,
    state: LiveState,
    subscriptions: Subscriptions<SentRows>,
}

impl LocalTab {
    fn new(name: &str, has_views: bool) -> Self {
        let viewer = Viewer {
            name: name.to_owned(),
            queues: Vec::new(),
            owned_queues: Vec::new(),
            scope: Scope::Tenant,
        };
        let mut subscriptions = Subscriptions::default();
        subscriptions.open(TAB, SentRows(viewer.clone()));
        Self { viewer, has_views, state: LiveState::default(), subscriptions }
    }

    fn apply(&mut self, message: Option<Bytes>) -> Result<(), Status> {
        let mut update =
            DeskUpdate::decode(message.ok_or_else(stream_ended)?).map_err(invalid_data)?;
        let name = &self.viewer.name;
        if !self.has_views {
            update.agents.retain(|agent| agent.name == *name);
            let (own, others) = update
                .calls
                .into_iter()
                .partition::<Vec<_>, _>(|call| call.callback || call.hands.contains(name));
            update.calls = own;
            update.calls_gone.extend(others.into_iter().map(|call| call.call));
        }

        let own_row = update.agents.iter().rfind(|agent| agent.name == *name);
        if let Some(agent) = own_row.filter(|agent| agent.queues != self.viewer.queues) {
            self.viewer.queues.clone_from(&agent.queues);
            self.subscriptions.open(TAB, SentRows(self.viewer.clone()));
        }
        if update.whole || update.notices.is_some() {
            self.subscriptions.set_notices(TAB, update.notices.take().unwrap_or_default().notices);
        }

        let changes = self.state.apply(update);
        self.subscriptions.publish(&self.state, &changes);
        Ok(())
    }

    fn deliver(&mut self, client: &Client, outbox: &Outbox) -> Result<(), Status> {
        let mut is_urgent = false;
        for delivery in self.subscriptions.take_deliveries() {
            let (update, view) = delivery.payload.into_update_and_view();
            let payload = JsonPayload::new(&client.desk.live, update, view)?;
            outbox.push(&payload, self.state.at_ms(), Instant::now())?;
            is_urgent |= !delivery.can_wait;
        }
        if is_urgent {
            outbox.flush();
        }
        Ok(())
    }
}

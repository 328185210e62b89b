//! Streams live changes to a tenant's agents, queues and calls for display in the web application.
//!
//! The tenant's Raft leader scans for changes after it applies commands. It sends them to the nodes
//! to which browsers are connected.

use std::{
    pin::Pin,
    sync::Arc,
    time::{Duration, Instant},
};

use acd::tenant_views::{LiveUpdateChanges, LiveUpdateCursor};
use api_types::TenantName;
use config::DocumentStore;
use futures::Stream;
use proto::v1::{DeskUpdate, NotLeader, document::Kind};
use tokio::{sync::mpsc, time::sleep_until};
use tokio_stream::wrappers::ReceiverStream;
use tonic::Status;

use super::LocalReplicaQueries;
use crate::{actor::SubscribeTenantChanges, monotonic_clock::now_us};

/// Minimum time between live updates to the web application. It is short because agents wait for a
/// call to appear on screen.
const UPDATE_INTERVAL_MIN: Duration = Duration::from_millis(15);
/// A large tenant's complete scans are at least this many times their duration apart. This keeps it
/// from monopolising the shard actor.
const PAUSE_FACTOR: u32 = 10;
/// If a complete scan takes longer than this, the tenant counts as large. Its scans then skip the
/// rows that have not been written, except for one complete scan per `HEARTBEAT_INTERVAL`.
const LARGE_SCAN: Duration = Duration::from_millis(2);
/// Maximum number of agents, queues or calls that are scanned for changes in one step, so that the
/// shard actor is never blocked for long.
const ROWS_PER_SCAN: u32 = 2_000;
/// Interval at which an idle live update stream sends an empty update as a heartbeat.
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(1);

/// A stream of live updates for the desk web application: the tenant's full state first, then
/// diffs.
pub(crate) type DeskUpdateStream = Pin<Box<dyn Stream<Item = Result<DeskUpdate, Status>> + Send>>;

/// The result of scanning some of a tenant's agents, queues and calls for changes.
struct ChangeScanResult {
    applied: u64,
    tenant: TenantName,
    sent: LiveUpdateCursor,
    changes: LiveUpdateChanges,
    has_more: bool,
    /// How long the scan for changes kept the shard actor busy.
    duration: Duration,
}

impl LocalReplicaQueries {
    /// Streams a tenant's live updates for the desk web application, for as long as this node leads
    /// the tenant.
    ///
    /// # Errors
    /// Returns a leader hint if this node is not the leader.
    pub(crate) async fn watch_tenant(&self, tenant: u32) -> Result<DeskUpdateStream, NotLeader> {
        let shard = self.owners.placement().shard_of(tenant).ok_or_else(NotLeader::default)?;
        let leads = self.read_local(shard, move |core| match core.leads_tenant(tenant) {
            true => Ok(()),
            false => Err(core.leader_of_tenant(tenant)),
        });
        leads.await.ok_or_else(NotLeader::default)??;
        let (changed, change_signals) = mpsc::channel(1);
        self.owners
            .actor_for(shard)
            .try_send(SubscribeTenantChanges { tenant, changed })
            .map_err(|_| NotLeader::default())?;
        let (update, receiver) = mpsc::channel(1);
        tokio::spawn(self.clone().stream_updates(tenant, change_signals, update));
        Ok(Box::pin(ReceiverStream::new(receiver)))
    }

    async fn stream_updates(
        self,
        tenant: u32,
        mut change_signals: mpsc::Receiver<()>,
        update: mpsc::Sender<Result<DeskUpdate, Status>>,
    ) {
        let (mut sent, mut applied, mut is_full_state) = (LiveUpdateCursor::default(), None, true);
        let (mut documents, mut sent_at) = (self.document_store().await, Instant::now());
        let shard = self.owners.placement().shard_of(tenant);
        // The applied index at the latest complete scan, and the time of the next one.
        let (mut verified, mut complete_scan_at) = (None, Instant::now());
        loop {
            let is_complete = is_full_state || Instant::now() >= complete_scan_at;
            sent.skip_unwritten_rows(!is_complete);
            let before = if is_complete { verified } else { applied };
            let Some(mut scan) =
                self.scan_rows(tenant, before, sent, LiveUpdateChanges::default()).await
            else {
                return;
            };
            let (now, mut duration) = (scan.applied, scan.duration);
            while scan.has_more {
                let Some(next) = self.scan_rows(tenant, None, scan.sent, scan.changes).await else {
                    return;
                };
                scan = next;
                duration += scan.duration;
            }
            sent = scan.sent;
            if is_complete {
                verified = Some(now);
                if duration > LARGE_SCAN {
                    complete_scan_at =
                        Instant::now() + HEARTBEAT_INTERVAL.max(duration * PAUSE_FACTOR);
                }
            }
            let heartbeat_due = sent_at.elapsed() >= HEARTBEAT_INTERVAL;
            if applied != Some(now) || heartbeat_due {
                let current = self.document_store().await;
                if !is_same(&documents, &current) {
                    // The configuration has changed, and display names may have changed with it.
                    // Send the subscriber the full state again.
                    (documents, sent, applied, is_full_state) =
                        (current, LiveUpdateCursor::default(), None, true);
                    verified = None;
                    continue;
                }
            }
            applied = Some(now);
            let mut changed = scan.changes.updates;
            if is_full_state || heartbeat_due || changed != DeskUpdate::default() {
                if let Some(documents) = &documents {
                    add_display_names(
                        documents,
                        scan.tenant.as_ref(),
                        &mut changed,
                        scan.changes.callers,
                    );
                }
                let sent = DeskUpdate { whole: is_full_state, at_ms: now_us() / 1_000, ..changed };
                (is_full_state, sent_at) = (false, Instant::now());
                if update.send(Ok(sent)).await.is_err() {
                    return;
                }
            }

            // The pause does not grow with the scan's duration. That includes the time for which the
            // thread was preempted, so a busy machine would hold offers back many times as long.
            let resume_at = Instant::now() + UPDATE_INTERVAL_MIN;
            tokio::select! {
                Some(()) = change_signals.recv() => {}
                () = sleep_until((sent_at + HEARTBEAT_INTERVAL).into()) => {}
                () = update.closed() => return,
            }
            if Instant::now() < resume_at {
                sleep_until(resume_at.into()).await;
            }
            // End the stream if the tenant has moved to another shard, which may run on another
            // actor. The subscriber then reconnects.
            if self.owners.placement().shard_of(tenant) != shard {
                return;
            }
        }
    }

    /// Scans the next batch of a tenant's agents, queues or calls for changes to send to the web
    /// application.
    ///
    /// The scan is skipped if the applied Raft index still equals `before`. Returns `None` if this
    /// node does not lead the tenant's shard.
    async fn scan_rows(
        &self,
        tenant: u32,
        before: Option<u64>,
        mut sent: LiveUpdateCursor,
        mut changes: LiveUpdateChanges,
    ) -> Option<ChangeScanResult> {
        let shard = self.owners.placement().shard_of(tenant)?;
        let scan = self.read_local(shard, move |core| {
            let started = Instant::now();
            let applied = core.applied_index_of(tenant)?;
            let name = core.tenants(shard)?.name(tenant).into_owned();
            let has_more = before != Some(applied)
                && core.tenant(tenant)?.scan_desk_changes(&mut sent, ROWS_PER_SCAN, &mut changes);
            Some(ChangeScanResult {
                applied,
                tenant: name,
                sent,
                changes,
                has_more,
                duration: started.elapsed(),
            })
        });
        scan.await.flatten()
    }
}

fn is_same(one: &Option<Arc<DocumentStore>>, other: &Option<Arc<DocumentStore>>) -> bool {
    match (one, other) {
        (Some(one), Some(other)) => Arc::ptr_eq(one, other),
        (one, other) => one.is_none() && other.is_none(),
    }
}

/// Fills in the display names of the agents, queues, phone numbers and callers in a live update.
/// The names come from the configuration.
fn add_display_names(
    documents: &DocumentStore,
    tenant: TenantName<&str>,
    update: &mut DeskUpdate,
    callers: Vec<Option<(&'static str, String)>>,
) {
    let title = |kind: &str, name: &str| documents.title(kind, tenant.wire_name(), name).to_owned();
    update.agents.iter_mut().for_each(|agent| agent.title = title("Agent", &agent.name));
    update.queues.iter_mut().for_each(|queue| queue.title = title("Queue", &queue.name));
    update
        .messages
        .iter_mut()
        .for_each(|message| tenant.wire_name().clone_into(&mut message.tenant));
    for (call, known) in update.calls.iter_mut().zip(callers) {
        let is_outbound = call.direction == "outbound";
        if !is_outbound {
            call.number_title = title("Number", &call.number);
        }
        // Use the caller's display name from the configuration, if there is one. It replaces any
        // name that an IVR HTTP lookup found.
        let known = known.map(|(kind, name)| title(kind, &name)).unwrap_or_default();
        if !known.is_empty() {
            call.caller_title = known;
        }
        for party in &mut call.parties {
            party.title = match party.role.as_str() {
                "customer" if is_outbound => call.number_title.clone(),
                "customer" if call.placed_by.is_empty() => call.caller_title.clone(),
                _ if party.agent.is_empty() && !party.number.is_empty() => {
                    destination_title(documents, tenant, &party.number)
                }
                _ => title("Agent", &party.agent),
            };
        }
        call.notes.iter_mut().for_each(|note| note.title = title("Agent", &note.agent));
    }
}

/// Returns the title of the tenant's Destination that has this address, or an empty text.
fn destination_title(documents: &DocumentStore, tenant: TenantName<&str>, address: &str) -> String {
    let mut own =
        documents.of_kind_named("Destination").filter(|it| it.tenant == tenant.wire_name());
    let found = own.find(|document| match &document.kind {
        Some(Kind::Destination(it)) => it.number == address || it.sip == address,
        _ => false,
    });
    found.map(|document| document.title.clone()).unwrap_or_default()
}

//! What desks show of a tenant, told by its leader to nodes at which somebody watches. It looks when something
//! was applied to the tenant; what it tells is the difference.

use std::{
    pin::Pin,
    sync::Arc,
    time::{Duration, Instant},
};

use acd::view::{Changes, Told};
use documents::Library;
use futures::Stream;
use proto::v1::{DeskNews, NotLeader};
use tokio::{sync::mpsc, time::sleep_until};
use tokio_stream::wrappers::ReceiverStream;
use tonic::Status;

use super::Answers;
use crate::{actor::Alert, clock::now_us};

/// How often at most: somebody waits for the call on their screen.
const EVERY: Duration = Duration::from_millis(40);
/// Looks take a part of the time at most, however large a tenant is: the others are so many times as long as they.
const REST: u32 = 10;
/// Rows that are looked at in one go: nothing holds an actor up.
const ROWS_PER_LOOK: u32 = 2_000;
/// Whoever is told nothing for so long hears that all is as it was.
const BEAT: Duration = Duration::from_secs(1);

/// What is told: all of it at first, then what is another.
pub(crate) type News = Pin<Box<dyn Stream<Item = Result<DeskNews, Status>> + Send>>;

/// A look at some rows.
struct Seen {
    applied: u64,
    tenant: String,
    told: Told,
    changes: Changes,
    is_more: bool,
    /// How long it kept the actor.
    took: Duration,
}

impl Answers {
    /// News of a tenant that is led here, until it is led here no more.
    ///
    /// # Errors
    /// Who leads instead.
    pub(crate) async fn watch_tenant(&self, tenant: u32) -> Result<News, NotLeader> {
        let home = self.owners.homes().of(tenant).ok_or_else(NotLeader::default)?;
        let leads = self.peek(home, move |core| match core.leads_tenant(tenant) {
            true => Ok(()),
            false => Err(core.leader_of_tenant(tenant)),
        });
        leads.await.ok_or_else(NotLeader::default)??;
        let (changed, alerts) = mpsc::channel(1);
        self.owners.place_of(home).try_send(Alert { tenant, changed }).map_err(|_| NotLeader::default())?;
        let (news, receiver) = mpsc::channel(1);
        tokio::spawn(self.clone().tell(tenant, alerts, news));
        Ok(Box::pin(ReceiverStream::new(receiver)))
    }

    async fn tell(self, tenant: u32, mut alerts: mpsc::Receiver<()>, news: mpsc::Sender<Result<DeskNews, Status>>) {
        let (mut told, mut applied, mut whole) = (Told::default(), None, true);
        let (mut library, mut told_at) = (self.library().await, Instant::now());
        let home = self.owners.homes().of(tenant);
        loop {
            let Some(mut seen) = self.look(tenant, applied, told, Changes::default()).await else { return };
            let (now, mut took) = (seen.applied, seen.took);
            while seen.is_more {
                let Some(next) = self.look(tenant, None, seen.told, seen.changes).await else { return };
                seen = next;
                took += seen.took;
            }
            told = seen.told;
            let beat = told_at.elapsed() >= BEAT;
            if applied != Some(now) || beat {
                let present = self.library().await;
                if !is_same(&library, &present) {
                    // Titles may be others, and nobody knows of whom.
                    (library, told, applied, whole) = (present, Told::default(), None, true);
                    continue;
                }
            }
            applied = Some(now);
            let mut changed = seen.changes.news;
            if whole || beat || changed != DeskNews::default() {
                if let Some(library) = &library {
                    title(library, &seen.tenant, &mut changed, seen.changes.callers);
                }
                let told = DeskNews { whole, at_ms: now_us() / 1_000, ..changed };
                (whole, told_at) = (false, Instant::now());
                if news.send(Ok(told)).await.is_err() {
                    return;
                }
            }
            let rested = Instant::now() + EVERY.max(took * REST);
            tokio::select! {
                Some(()) = alerts.recv() => {}
                () = sleep_until((told_at + BEAT).into()) => {}
                () = news.closed() => return,
            }
            if Instant::now() < rested {
                sleep_until(rested.into()).await;
            }
            // Of a tenant that has moved another actor knows: whoever watches begins anew.
            if self.owners.homes().of(tenant) != home {
                return;
            }
        }
    }

    /// Looks at more rows, unless all that was applied by then has been seen. None: this node does not lead the tenant.
    async fn look(&self, tenant: u32, before: Option<u64>, mut told: Told, mut changes: Changes) -> Option<Seen> {
        let home = self.owners.homes().of(tenant)?;
        let seen = self.peek(home, move |core| {
            let begun = Instant::now();
            let applied = core.applied_of(tenant)?;
            let name = core.tenants(home)?.name(tenant).to_owned();
            let is_more =
                before != Some(applied) && core.tenant(tenant)?.tell_desk(&mut told, ROWS_PER_LOOK, &mut changes);
            Some(Seen { applied, tenant: name, told, changes, is_more, took: begun.elapsed() })
        });
        seen.await.flatten()
    }

    async fn library(&self) -> Option<Arc<Library>> {
        self.directory_nearby(|directory| Arc::clone(directory.library())).await
    }
}

fn is_same(one: &Option<Arc<Library>>, other: &Option<Arc<Library>>) -> bool {
    match (one, other) {
        (Some(one), Some(other)) => Arc::ptr_eq(one, other),
        (one, other) => one.is_none() && other.is_none(),
    }
}

/// What people call all these: tenants need none of it, and the directory has it.
fn title(library: &Library, tenant: &str, news: &mut DeskNews, callers: Vec<Option<(&'static str, String)>>) {
    let title = |kind: &str, name: &str| library.title(kind, tenant, name).to_owned();
    news.agents.iter_mut().for_each(|agent| agent.title = title("Agent", &agent.name));
    news.queues.iter_mut().for_each(|queue| queue.title = title("Queue", &queue.name));
    news.messages.iter_mut().for_each(|message| tenant.clone_into(&mut message.tenant));
    for (call, known) in news.calls.iter_mut().zip(callers) {
        call.number_title = title("Number", &call.number);
        // A document goes before what a look-up has found.
        let known = known.map(|(kind, name)| title(kind, &name)).unwrap_or_default();
        if !known.is_empty() {
            call.caller_title = known;
        }
    }
}

//! Connects the scheduler of background jobs with the directory's leader, which is the node that
//! has sent the latest schedule (ADR 0099).

use std::{
    collections::BTreeMap,
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use jobs::Scheduler;
use proto::v1::{JobReply, JobRequest, JobSchedule, WorkerMessage, worker_message::Kind};
use tokio::{
    sync::{mpsc, oneshot},
    time::sleep,
};

/// How long the leader has to answer. It may have to load a voicemail or write to the audit log.
const REPLY_TIMEOUT: Duration = Duration::from_secs(30);

/// A worker's scheduler and its unanswered requests.
#[derive(Default)]
pub(crate) struct JobLink {
    pub(crate) scheduler: Scheduler,
    state: Mutex<LinkState>,
}

#[derive(Default)]
struct LinkState {
    /// The stream to the leader. The reference is weak, so that it does not keep the stream open.
    leader: Option<mpsc::WeakSender<WorkerMessage>>,
    waiting: BTreeMap<u64, oneshot::Sender<JobReply>>,
    last_id: u64,
}

impl JobLink {
    /// Accepts a schedule that has arrived on the stream to `node`.
    pub(crate) fn receive_schedule(
        &self,
        schedule: JobSchedule,
        node: &mpsc::Sender<WorkerMessage>,
    ) {
        let mut state = self.state();
        let previous = state.leader.replace(node.downgrade()).and_then(|it| it.upgrade());
        // The previous leader may never answer.
        if !previous.is_some_and(|previous| previous.same_channel(node)) {
            state.waiting.clear();
        }
        self.scheduler.set_schedule(schedule);
    }

    pub(crate) fn receive_reply(&self, reply: JobReply) {
        if let Some(waiting) = self.state().waiting.remove(&reply.id) {
            // The round may have been aborted.
            let _ = waiting.send(reply);
        }
    }

    /// Sends a request to the leader. Returns `None` if there is no answer.
    pub(crate) async fn ask(&self, request: JobRequest) -> Option<JobReply> {
        let (sender, reply) = oneshot::channel();
        let (leader, id) = {
            let mut state = self.state();
            let leader = state.leader.as_ref()?.upgrade()?;
            let id = state.last_id + 1;
            state.last_id = id;
            state.waiting.insert(id, sender);
            (leader, id)
        };

        let message = WorkerMessage { kind: Some(Kind::JobRequest(JobRequest { id, ..request })) };
        let exchange = async {
            leader.send(message).await.ok()?;
            reply.await.ok()
        };
        let reply = tokio::select! {
            reply = exchange => reply,
            () = leader.closed() => None,
            () = sleep(REPLY_TIMEOUT) => None,
        };
        self.state().waiting.remove(&id);
        reply
    }

    fn state(&self) -> MutexGuard<'_, LinkState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn next_id(node: &mut mpsc::Receiver<WorkerMessage>) -> u64 {
        match node.recv().await.and_then(|message| message.kind) {
            Some(Kind::JobRequest(request)) => request.id,
            other => panic!("{other:?}"),
        }
    }

    #[tokio::test]
    async fn requests_go_to_the_latest_leader_and_end_with_its_term() {
        let link = JobLink::default();
        let ask = || link.ask(JobRequest::default());
        assert_eq!(ask().await, None);

        let (old, mut old_leader) = mpsc::channel(4);
        let (new, mut new_leader) = mpsc::channel(4);
        link.receive_schedule(JobSchedule::default(), &old);
        let failover = async {
            next_id(&mut old_leader).await;
            link.receive_schedule(JobSchedule::default(), &new);
        };
        let asked = tokio::time::timeout(REPLY_TIMEOUT / 2, ask());
        assert_eq!(tokio::join!(asked, failover).0, Ok(None), "the request does not time out");

        let answer = async {
            let id = next_id(&mut new_leader).await;
            link.receive_schedule(JobSchedule::default(), &new);
            link.receive_reply(JobReply { id, is_accepted: true, task: None });
        };
        assert!(tokio::join!(ask(), answer).0.is_some_and(|reply| reply.is_accepted));

        drop(new_leader);
        assert_eq!(ask().await, None);
        assert!(old_leader.is_empty() && link.state().waiting.is_empty());
    }
}

//! Requests that only a leader accepts: proposals, linearizable reads and leadership transfers.

use std::mem;

use bytes::Bytes;
use raft::eraftpb::{Entry, Message, MessageType};

use super::RaftGroup;
use crate::StateMachine;
use crate::raft_host_config::{ProposeError, RaftHostConfig};

impl<M: StateMachine> RaftGroup<M> {
    pub(crate) fn propose(
        &mut self,
        config: &RaftHostConfig,
        data: Vec<u8>,
    ) -> Result<(), ProposeError> {
        self.require_leader()?;
        let raft = &self.raw.raft;
        let in_flight =
            raft.raft_log.last_index() - raft.raft_log.committed + self.queued.len() as u64;
        let pending_bytes = raft.uncommitted_size() + self.queued_bytes;
        // The byte limit applies only while other proposals are pending. Otherwise an entry that is
        // larger than the limit could never be proposed.
        let is_full =
            pending_bytes > 0 && (pending_bytes + data.len()) as u64 > config.uncommitted_bytes_max;
        if raft.lead_transferee.is_some() || in_flight >= config.proposals_in_flight_max || is_full
        {
            return Err(ProposeError::Busy);
        }
        if self.queued_term != raft.term {
            self.queued.clear();
            self.queued_bytes = 0;
            self.queued_term = raft.term;
        }
        self.queued_bytes += data.len();
        self.queued.push(Entry { data: Bytes::from(data), ..Entry::default() });
        Ok(())
    }

    /// Passes all proposals queued since the last call to Raft together, so that each follower
    /// receives them in one message.
    pub(super) fn flush_queued(&mut self) {
        if self.queued.is_empty() {
            return;
        }
        let entries = mem::take(&mut self.queued);
        self.queued_bytes = 0;
        if !self.is_leader() || self.raw.raft.term != self.queued_term {
            // Leadership was lost after these proposals were queued, so they are dropped. Their
            // proposer learns of that from the `RaftRoleChange` output.
            return;
        }
        // A tenant's followers learn of a commit with the next append or heartbeat, which saves
        // four of the eight messages of an entry. The directory's followers serve reads, so they
        // are told at once.
        self.raw.skip_bcast_commit(self.shard != 0);
        let mut message = Message::default();
        message.set_msg_type(MessageType::MsgPropose);
        message.from = self.raw.raft.id;
        message.set_entries(entries.into());
        // Raft may drop proposals, which their proposers must expect in any case.
        let _ = self.raw.raft.step(message);
    }

    pub(crate) fn read(&mut self, config: &RaftHostConfig, token: u64) -> Result<(), ProposeError> {
        self.require_leader()?;
        if self.reads.open() >= config.reads_open_max {
            return Err(ProposeError::Busy);
        }
        self.reads.add(token);
        Ok(())
    }

    pub(super) fn require_leader(&self) -> Result<(), ProposeError> {
        if self.is_leader() { Ok(()) } else { Err(ProposeError::NotLeader { hint: self.leader() }) }
    }

    pub(crate) fn transfer_leadership(&mut self, to: Option<u64>) {
        if !self.is_leader() {
            return;
        }
        self.flush_queued();
        let own = self.raw.raft.id;
        let voters = &self.raw.store().conf_state().voters;
        let target = to.filter(|node| voters.contains(node)).or_else(|| {
            let others = self
                .raw
                .raft
                .prs()
                .iter()
                .filter(|(node, _)| **node != own && voters.contains(*node));
            others
                .max_by_key(|(node, p)| (p.recent_active, p.matched, u64::MAX - **node))
                .map(|(node, _)| *node)
        });
        if let Some(target) = target.filter(|target| *target != own) {
            // A commit notification reveals a lost append sooner than the next heartbeat does.
            self.raw.skip_bcast_commit(false);
            self.raw.transfer_leader(target);
        }
    }

    pub(super) fn request_read_index(&mut self) {
        // Hold the reads back until this leader has committed an entry in its own term, because the
        // raft crate silently drops them before that.
        if self.reads.has_waiting() && self.is_leader() && self.raw.raft.commit_to_current_term() {
            let context = self.reads.start_round();
            self.raw.read_index(context);
        }
    }
}

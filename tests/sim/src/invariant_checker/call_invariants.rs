//! Checks the call invariants against the Raft log: each call has one CDR, a call that a supervisor
//! hangs up ends, and each INVITE creates one call.

use std::collections::{BTreeMap, btree_map::Entry};

use proto::v1::{CallOutcome, EndCause, command::Kind, record};

use super::AppliedCommand;
use crate::invariants::{InvariantCheckResult, ensure_invariant};

/// A call fails after it has had no gateway for this long.
const ORPHAN_TIMEOUT_MS: u64 = 60_000; // This timeout must match the default in `acd::Limits`.

#[derive(Debug, Default)]
pub(super) struct CallInvariantChecker {
    /// Number of CDRs per call, which is 0 while the call is active.
    records: BTreeMap<u64, u32>,
    /// Maps each INVITE to the ID of the call that it created. The key is the caller's name, which
    /// is unique to each simulated call attempt.
    invites: BTreeMap<String, u64>,
    /// Calls that currently have no gateway, each with the state machine's time in milliseconds at
    /// which it lost its gateway.
    orphaned: BTreeMap<u64, u64>,
    /// Number of calls that were ever left without a gateway, and the number that failed because
    /// none took over in time.
    pub(super) orphan_counts: (u64, u64),
}

impl CallInvariantChecker {
    pub(super) fn step(&mut self, step: &AppliedCommand<'_>) -> InvariantCheckResult {
        if let (Some(Kind::OfferCall(offer)), true) = (step.kind, step.is_new_and_accepted) {
            let count = self.records.entry(offer.call).or_insert(0);
            // A retransmitted INVITE can restart a call that has ended, so a second CDR is
            // legitimate and the call's CDR count must be reset. Check whether this command already
            // wrote that second CDR, which happens if the restarted call is rejected at once.
            let recorded = step
                .output
                .records
                .iter()
                .any(|record| matches!(&record.kind, Some(record::Kind::Call(call)) if call.call == offer.call));
            if *count == 1
                && step
                    .tenant
                    .view_at(0)
                    .call(offer.call)
                    .is_some_and(|call| recorded || call.record.is_none())
            {
                *count = 0;
            }
            let call = *self.invites.entry(offer.caller_name.clone()).or_insert(offer.call);
            let caller = &offer.caller_name;
            ensure_invariant!(
                call == offer.call,
                Idempotency,
                "the INVITE from {caller} created two calls, {call:x} and {:x}",
                offer.call
            );
        }
        for record in &step.output.records {
            let Some(record::Kind::Call(call)) = &record.kind else { continue };
            let count = self.records.entry(call.call).or_insert(0);
            *count += 1;
            ensure_invariant!(*count == 1, OneCdrPerCall, "call {:x} has {count} CDRs", call.call);
            // A campaign call can fail at the carrier, or with its gateway while it rings.
            if ends_campaign_attempt(step, call.call) {
                continue;
            }
            // Call legs never fail by themselves in the simulation, so a failed call is a violation
            // unless the caller hung up or the call had no gateway for too long.
            let caller_hung_up = step.hung_up.contains(&(call.call, 1));
            let orphaned_ms =
                self.orphaned.remove(&call.call).map_or(0, |since_ms| step.tenant.now() - since_ms);
            self.orphan_counts.1 += u64::from(orphaned_ms >= ORPHAN_TIMEOUT_MS);
            ensure_invariant!(
                caller_hung_up
                    || orphaned_ms >= ORPHAN_TIMEOUT_MS
                    || call.outcome() != CallOutcome::Failed,
                GatewayFailover,
                "call {:x} failed because of command {:?}",
                call.call,
                step.kind
            );
            if let Some(Kind::EndLeg(end)) = step.kind.filter(|_| step.is_new_and_accepted) {
                let lost = end.call == call.call && end.cause() == EndCause::Lost;
                ensure_invariant!(
                    caller_hung_up || !lost,
                    GatewayFailover,
                    "call {:x} ended because a gateway reported leg {} as lost",
                    call.call,
                    end.leg
                );
            }
        }
        for (call, count) in &self.records {
            if *count == 0 && step.tenant.view_at(0).call(*call).is_none() {
                ensure_invariant!(false, OneCdrPerCall, "call {call:x} was removed without a CDR");
            }
        }
        self.track_orphans(step);
        if let (Some(Kind::ClearCall(clear)), true) = (step.kind, step.is_new_and_accepted) {
            let ended = self.records.get(&clear.call).is_none_or(|count| *count == 1);
            ensure_invariant!(
                ended,
                CallControl,
                "call {:x} is still active after a supervisor ended it",
                clear.call
            );
        }
        Ok(())
    }

    fn track_orphans(&mut self, step: &AppliedCommand<'_>) {
        for call in self.records.iter().filter(|(_, count)| **count == 0).map(|(call, _)| *call) {
            if step.tenant.owning_gateway(call).is_some() {
                self.orphaned.remove(&call);
            } else if let Entry::Vacant(vacant) = self.orphaned.entry(call) {
                vacant.insert(step.tenant.now());
                self.orphan_counts.0 += 1;
            }
        }
    }

    pub(super) fn finish(&self) -> InvariantCheckResult {
        for (call, count) in &self.records {
            ensure_invariant!(
                *count == 1,
                OneCdrPerCall,
                "call {call:x} has {count} CDRs at the end of the run"
            );
        }
        Ok(())
    }

    pub(super) fn count(&self) -> usize {
        self.records.len()
    }
}

/// Returns true if the command ended this call as a campaign attempt.
fn ends_campaign_attempt(step: &AppliedCommand<'_>, call: u64) -> bool {
    step.output.records.iter().any(|record| {
        matches!(&record.kind, Some(record::Kind::CampaignAttempt(it)) if it.attempt == call)
    })
}

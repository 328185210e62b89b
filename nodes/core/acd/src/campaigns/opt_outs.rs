//! Handles a customer's request not to be called again, made in an IVR flow or through an agent's
//! disposition. The shard blocks the number at once, because the database learns of the request
//! only when it has stored the record.

use std::collections::{BTreeSet, VecDeque};

use core_types::v1::{AttemptOutcome, DoNotCallRecord, RetryAction};

use super::permits::stop_dialling_number;
use super::{HasCampaigns, campaign_of};
use crate::call_store::{Call, campaign_name};
use crate::context::Context;
use crate::slab_table::CallKey;
use crate::snapshot_encoding::{Result, SnapshotValue};
use crate::state_machine_output::RecordKind;
use crate::{CallId, Name, Timestamp, caller_details};

/// How long the shard itself blocks a number.
const BLOCK_MS: u64 = 24 * 3_600_000;
/// How long after a call its disposition blocks the number in the shard. The database also handles
/// later dispositions.
const DISPOSITION_MS: u64 = 3_600_000;
/// The maximum number of blocked numbers, and of ended calls. The oldest entry is dropped first.
const ENTRIES_MAX: usize = 10_000;

#[derive(Clone, Debug, Default)]
pub(super) struct OptOuts {
    /// The blocked numbers, oldest first.
    blocked: VecDeque<BlockedNumber>,
    /// The numbers in `blocked`. The set is not saved.
    numbers: BTreeSet<Name>,
    /// The ended calls whose disposition can still cause an opt-out, oldest first.
    ended_calls: VecDeque<EndedCall>,
}

#[derive(Clone, Debug)]
struct BlockedNumber {
    number: Name,
    until: Timestamp,
}

#[derive(Clone, Debug)]
struct EndedCall {
    call: CallId,
    /// Empty unless a campaign placed the call.
    campaign: Name,
    number: Name,
    until: Timestamp,
}

impl OptOuts {
    pub(super) fn is_blocked(&self, number: &str) -> bool {
        self.numbers.contains(number)
    }

    pub(super) fn expire(&mut self, now: Timestamp) {
        while let Some(oldest) = self.blocked.front()
            && (oldest.until <= now || self.blocked.len() > ENTRIES_MAX)
        {
            self.numbers.remove(&oldest.number);
            self.blocked.pop_front();
        }
        while let Some(oldest) = self.ended_calls.front()
            && (oldest.until <= now || self.ended_calls.len() > ENTRIES_MAX)
        {
            self.ended_calls.pop_front();
        }
    }

    fn block(&mut self, number: Name, now: Timestamp) {
        if !self.numbers.insert(number.clone()) {
            self.blocked.retain(|entry| entry.number != number);
        }
        self.blocked.push_back(BlockedNumber { number, until: now + BLOCK_MS });
    }
}

/// Blocks a number, stops dialling it, and writes the record for the do-not-call list.
fn opt_out(cx: &mut Context<impl HasCampaigns>, record: DoNotCallRecord) {
    let number: Name = record.number.as_str().into();
    cx.write_record(RecordKind::DoNotCall(record));
    stop_dialling_number(cx, &number);
    cx.parts.campaigns_mut().opt_outs.block(number, cx.now);
}

/// Keeps the number of a call that ends, if the agent's disposition could cause an opt-out.
pub(crate) fn await_opt_out_disposition(cx: &mut Context<impl HasCampaigns>, key: CallKey) {
    let call = &cx.calls[key];
    let has_rule = campaign_of(cx.parts.campaigns(), call).is_some_and(|campaign| {
        campaign.settings.retries.iter().any(|rule| rule.action() == RetryAction::DoNotCall)
    });
    if call.parts.is_empty() || !has_rule && cx.centre.opt_out_dispositions.is_empty() {
        return;
    }
    let Some((campaign, number)) = campaign_and_customer(cx, call) else { return };
    let ended = EndedCall { call: call.id(), campaign, number, until: cx.now + DISPOSITION_MS };
    cx.parts.campaigns_mut().opt_outs.ended_calls.push_back(ended);
}

/// Opts the customer out if this is one of the tenant's opt-out dispositions, or if the call's
/// campaign has a `do-not-call` rule for it.
pub(crate) fn opt_out_by_disposition(
    cx: &mut Context<impl HasCampaigns>,
    id: CallId,
    agent: &str,
    disposition: &str,
) {
    let call = cx.calls.find(id).map(|key| &cx.calls[key]);
    let current = call.and_then(|call| campaign_and_customer(cx, call));
    let ended = || {
        let ended = cx.parts.campaigns().opt_outs.ended_calls.iter().rfind(|it| it.call == id)?;
        Some((ended.campaign.clone(), ended.number.clone()))
    };
    let Some((campaign, number)) = current.or_else(ended) else { return };

    let has_rule = cx.parts.campaigns().get(&campaign).is_some_and(|campaign| {
        let rule = campaign.settings.retry_rule(AttemptOutcome::Answered, disposition);
        rule.action() == RetryAction::DoNotCall && !rule.disposition.is_empty()
    });
    if has_rule || cx.centre.opt_out_dispositions.iter().any(|it| it == disposition) {
        let record = DoNotCallRecord {
            number: number.to_string(),
            source: "disposition".to_owned(),
            call: id,
            campaign: campaign.to_string(),
            agent: agent.to_owned(),
        };
        opt_out(cx, record);
    }
}

/// Returns a call's campaign, which may be empty, and its customer's number, if that is known.
fn campaign_and_customer(cx: &Context, call: &Call) -> Option<(Name, Name)> {
    match &call.campaign {
        Some(attempt) => Some((attempt.campaign.clone(), call.caller().clone())),
        None if call.is_internal() => None,
        None => {
            Some((cx.empty_name.clone(), caller_details::customer_number(&cx.centre, call)?.into()))
        }
    }
}

stored! {
    OptOuts as SavedOptOuts {
        blocked: repeated message<SavedBlockedNumber> = 1,
        ended_calls: repeated message<SavedEndedCall> = 2,
    }
    save(_row) {}
    restore(saved) {
        numbers: saved.blocked.iter().map(|entry| entry.number.as_str().into()).collect(),
    }
}

stored! {
    BlockedNumber as SavedBlockedNumber {
        number: string = 1,
        until: uint64 = 2 as time,
    }
}

stored! {
    EndedCall as SavedEndedCall {
        call: fixed64 = 1,
        campaign: string = 2,
        number: string = 3,
        until: uint64 = 4 as time,
    }
}

/// Adds the customer to the do-not-call list. It does nothing if the number is withheld.
pub(crate) fn opt_out_in_flow(cx: &mut Context<impl HasCampaigns>, key: CallKey) {
    let call = &cx.calls[key];
    let Some(number) = caller_details::customer_number(&cx.centre, call) else { return };
    let record = DoNotCallRecord {
        number,
        source: "flow".to_owned(),
        call: call.id(),
        campaign: campaign_name(call),
        agent: String::new(),
    };
    opt_out(cx, record);
}

//! Handles responses, timeouts and transport failures of outgoing requests.

use super::shared_endpoint_state::SharedEndpointState;
use super::{Endpoint, incoming_call, outgoing_call, refer_transfer};
use crate::call_leg::{LegEventOutcome, LegState, TerminationReason};
use crate::dialog_peer::DialogPeer;
use crate::message_parser::{Method, Response};
use crate::public_types::{
    EndpointEffect, LegEndCause, LegId, TimestampMs, TransportFlow, UnknownLegError,
};
use crate::raw_headers;
use crate::timer_heap::SipTimerId;
use crate::transaction::{
    ClientTransaction, ClientTransactionState, OutgoingRequestPurpose, TransactionTimerAction,
};
use crate::uri::Uri;

impl Endpoint {
    pub(super) fn on_response(
        &mut self,
        now: TimestampMs,
        flow: TransportFlow,
        response: &Response,
    ) {
        let key = self.core.client_key(&response.branch, response.method);
        let Some(tx) = self.core.client_transactions.remove(&key) else {
            return self.on_stray_response(flow, response);
        };
        if response.status != 430 {
            self.on_remote_reachable(now, tx.leg);
        }
        let Some(tx) = self.retry_if_possible(now, key, tx, response) else { return };
        match tx.purpose {
            OutgoingRequestPurpose::Invite => self.on_invite_response(now, flow, key, tx, response),
            OutgoingRequestPurpose::Reinvite => {
                self.on_reinvite_response(now, flow, key, tx, response)
            }
            OutgoingRequestPurpose::Update
            | OutgoingRequestPurpose::Bye
            | OutgoingRequestPurpose::Cancel
            | OutgoingRequestPurpose::ReferNotify
            | OutgoingRequestPurpose::PresenceNotify
            | OutgoingRequestPurpose::Prack
            | OutgoingRequestPurpose::Register(_)
            | OutgoingRequestPurpose::Options(_)
            | OutgoingRequestPurpose::Refer
            | OutgoingRequestPurpose::DtmfInfo
            | OutgoingRequestPurpose::LivenessProbe => {
                self.on_non_invite_response(now, flow, key, tx, response)
            }
        }
    }

    fn on_non_invite_response(
        &mut self,
        now: TimestampMs,
        flow: TransportFlow,
        key: u64,
        mut tx: ClientTransaction,
        response: &Response,
    ) {
        if response.status < 200 {
            // RFC 3261 17.1.2.2: after a provisional response, a non-INVITE request is still
            // retransmitted, at intervals of T2.
            if let ClientTransactionState::Trying { until, .. } = tx.state {
                tx.state = ClientTransactionState::Proceeding { until };
            }
            self.core.client_transactions.insert(key, tx);
        } else if tx.purpose == OutgoingRequestPurpose::Update {
            self.on_update_response(now, flow, key, &tx, response);
        } else {
            self.on_non_invite_final(now, key, &tx, response);
        }
    }

    /// Hangs up a call leg in the way that its state requires. An unanswered incoming call is
    /// rejected with `status`, an unanswered outgoing call gets a CANCEL, and an established call
    /// gets a BYE.
    pub fn end(
        &mut self,
        now: TimestampMs,
        leg: LegId,
        status: u16,
        reason: &str,
    ) -> Result<(), UnknownLegError> {
        if self.cancel_lookup(leg) {
            self.core.emit(EndpointEffect::Ended { leg, cause: LegEndCause::Ordered, status: 0 });
            return Ok(());
        }
        let call_leg = self.legs.get_mut(&leg).ok_or(UnknownLegError(leg))?;
        let termination = TerminationReason { status, reason: reason.to_owned() };
        let core = &mut self.core;
        let outcome = match &mut call_leg.state {
            LegState::Incoming(_) => incoming_call::end(core, now, call_leg, &termination),
            LegState::Outgoing(_) => outgoing_call::end(core, now, call_leg, &termination),
            // RFC 3261 15: the callee must not send BYE before the ACK, so the BYE is deferred.
            LegState::Established(established) if !established.confirmed => {
                established.termination.get_or_insert(termination);
                LegEventOutcome::Continues
            }
            LegState::Established(_) => {
                refer_transfer::finish(core, now, call_leg, status);
                core.hang_up(now, leg, &mut call_leg.dialog, status, reason);
                LegEventOutcome::Ended(LegEndCause::Ordered, 200)
            }
        };
        self.apply_outcome(leg, outcome);
        Ok(())
    }

    /// Handles a transport failure on `flow`, such as an ICMP unreachable error or a closed TCP
    /// connection. It affects only requests that have had no response yet. Established calls
    /// continue, because they can outlive a connection.
    pub fn flow_failed(&mut self, now: TimestampMs, flow: TransportFlow) {
        let is_affected = |tx: &ClientTransaction| {
            let same = tx.flow.transport == flow.transport && tx.flow.remote == flow.remote;
            let connection = tx.flow.connection == 0
                || flow.connection == 0
                || tx.flow.connection == flow.connection;
            same && connection && matches!(tx.state, ClientTransactionState::Trying { .. })
        };
        self.reregister_after_flow_failure(now, |other| {
            other.transport == flow.transport && other.remote == flow.remote
        });
        let keys: Vec<u64> = self
            .core
            .client_transactions
            .iter()
            .filter(|(_, tx)| is_affected(tx))
            .map(|(key, _)| *key)
            .collect();
        for key in keys {
            let Some(mut tx) = self.core.client_transactions.remove(&key) else { continue };
            if let Some((peer, flow)) = resend_flow(&tx, self.trunk(tx.leg).cloned()) {
                tx.flow = flow;
                self.core.expect_server(&peer, flow);
                self.core.send(flow, tx.bytes.clone());
                self.core.client_transactions.insert(key, tx);
            } else if !self.await_new_flow(now, key, tx.leg, tx.purpose) {
                self.on_undelivered(now, key, &tx, 503);
            }
        }
    }

    /// Handles the expired timer of a client transaction.
    pub(super) fn on_client_timer(&mut self, now: TimestampMs, key: u64, at: TimestampMs) {
        let timers = self.core.config.timers;
        let Some(tx) = self.core.client_transactions.get_mut(&key).filter(|tx| tx.due == at) else {
            return;
        };
        let action = tx.on_timer(now, &timers);
        let due = tx.due;
        match action {
            TransactionTimerAction::Nothing => {
                self.core.timers.arm(due, SipTimerId::Client(key));
                self.recover_if_overdue(now, key);
            }
            TransactionTimerAction::Send(flow, bytes) => {
                self.core.timers.arm(due, SipTimerId::Client(key));
                self.core.send(flow, bytes);
                self.recover_if_overdue(now, key);
            }
            TransactionTimerAction::Remove => {
                self.core.client_transactions.remove(&key);
            }
            TransactionTimerAction::TimedOut if self.core.extend_timeout_if_fenced(now, key) => {}
            TransactionTimerAction::TimedOut => {
                if let Some(tx) = self.core.client_transactions.remove(&key) {
                    self.on_client_timeout(now, key, tx);
                }
            }
        }
    }

    fn on_client_timeout(&mut self, now: TimestampMs, key: u64, mut tx: ClientTransaction) {
        let abandoned = tx.invite_parts.as_ref().is_some_and(|invite_parts| invite_parts.abandoned);
        if tx.purpose != OutgoingRequestPurpose::Invite || abandoned {
            return self.on_undelivered(now, key, &tx, 408);
        }
        // The outgoing INVITE has timed out, so the call leg ends unanswered. Its transaction
        // remains for a while, so that a late 2xx gets a BYE.
        let rang = matches!(tx.state, ClientTransactionState::Proceeding { .. });
        if rang {
            outgoing_call::cancel(
                &mut self.core,
                now,
                &mut tx,
                &TerminationReason { status: 408, reason: "no answer".to_owned() },
            );
        }
        let id = tx.leg;
        self.core.client_transactions.insert(key, tx);
        self.core.abandon_invite(now, key);
        if self.try_fallback_route(now, id, key) {
            return;
        }
        let cause = if rang { LegEndCause::NoAnswer } else { LegEndCause::Unreachable };
        let outcome = self.outgoing_call_outcome(id, key, cause, 408);
        self.apply_outcome(id, outcome);
    }

    /// Handles a request that received no response at all.
    fn on_undelivered(&mut self, now: TimestampMs, key: u64, tx: &ClientTransaction, status: u16) {
        if tx.purpose == OutgoingRequestPurpose::Invite && self.try_fallback_route(now, tx.leg, key)
        {
            return;
        }

        let outcome = match tx.purpose {
            OutgoingRequestPurpose::Invite => {
                self.outgoing_call_outcome(tx.leg, key, LegEndCause::Unreachable, status)
            }
            OutgoingRequestPurpose::Reinvite | OutgoingRequestPurpose::Update => {
                self.on_in_dialog_failure(now, tx.leg, key, status)
            }
            OutgoingRequestPurpose::Bye => {
                self.on_bye_result(key, tx.leg, false);
                LegEventOutcome::Continues
            }
            OutgoingRequestPurpose::Cancel
            | OutgoingRequestPurpose::ReferNotify
            | OutgoingRequestPurpose::Prack => LegEventOutcome::Continues,
            OutgoingRequestPurpose::PresenceNotify => {
                self.on_notify_response(now, tx.leg, status);
                LegEventOutcome::Continues
            }
            OutgoingRequestPurpose::Register(id) => {
                self.on_register_unanswered(now, key, id, status);
                LegEventOutcome::Continues
            }
            OutgoingRequestPurpose::Options(id) => {
                self.on_ping_result(id, 0);
                LegEventOutcome::Continues
            }
            OutgoingRequestPurpose::Refer => {
                self.on_refer_response(tx.leg, 408);
                LegEventOutcome::Continues
            }
            OutgoingRequestPurpose::DtmfInfo => {
                self.discard_info_digits(tx.leg);
                LegEventOutcome::Continues
            }
            OutgoingRequestPurpose::LivenessProbe => {
                self.on_liveness_result(now, tx.leg, 408);
                LegEventOutcome::Continues
            }
        };
        self.apply_outcome(tx.leg, outcome);
    }

    fn outgoing_call_outcome(
        &self,
        id: LegId,
        key: u64,
        cause: LegEndCause,
        status: u16,
    ) -> LegEventOutcome {
        match self.legs.get(&id).map(|leg| &leg.state) {
            Some(LegState::Outgoing(outgoing)) if outgoing.key == key => LegEventOutcome::Ended(
                if outgoing.termination.is_some() { LegEndCause::Ordered } else { cause },
                status,
            ),
            _ => LegEventOutcome::Continues,
        }
    }
}

/// Returns where to resend an in-dialog request, once, after its connection has failed. Returns
/// `None` if the gateway cannot open a new connection to the remote party without a DNS lookup.
fn resend_flow(
    tx: &ClientTransaction,
    trunk: Option<std::sync::Arc<str>>,
) -> Option<(DialogPeer, TransportFlow)> {
    let outside = matches!(
        tx.purpose,
        OutgoingRequestPurpose::Invite
            | OutgoingRequestPurpose::Cancel
            | OutgoingRequestPurpose::Register(_)
            | OutgoingRequestPurpose::Options(_)
    );
    if outside || tx.flow.connection == 0 {
        return None;
    }
    let route =
        raw_headers::fields(&tx.bytes).find(|(name, _)| *name == b"Route").map(|(_, value)| value);
    let route = route.map(|value| &value[..raw_headers::list_end(value)]);
    let target = tx.bytes.split(|&b| b == b' ').nth(1)?;
    let hop = route.map_or_else(|| Uri::parse(target), Uri::from_header_value)?;
    let peer = DialogPeer::new(hop, route.is_some(), tx.flow, trunk).filter(|it| !it.is_named())?;
    let flow = *peer.flows(&[], &[]).first()?;
    (flow.transport == tx.flow.transport).then_some((peer, flow))
}

impl SharedEndpointState {
    /// Moves a rejected INVITE transaction to Completed and starts timer D.
    pub(super) fn enter_completed(
        &mut self,
        now: TimestampMs,
        key: u64,
        mut tx: ClientTransaction,
    ) {
        if tx.flow.transport.is_reliable() {
            return;
        }
        tx.state = ClientTransactionState::Completed;
        tx.due = now.plus(self.config.timers.transaction_timeout_ms());
        self.timers.arm(tx.due, SipTimerId::Client(key));
        self.client_transactions.insert(key, tx);
    }

    /// Moves an INVITE client transaction to the Proceeding state (RFC 3261 17.1.1.2), which stops
    /// retransmissions. `until` is the deadline for the final response.
    pub(super) fn enter_proceeding(
        &mut self,
        key: u64,
        tx: &mut ClientTransaction,
        until: TimestampMs,
    ) {
        if let ClientTransactionState::Trying { .. } = tx.state {
            self.proceed_until(key, tx, until);
        }
    }

    pub(super) fn proceed_until(
        &mut self,
        key: u64,
        tx: &mut ClientTransaction,
        until: TimestampMs,
    ) {
        tx.state = ClientTransactionState::Proceeding { until };
        tx.due = until;
        self.timers.arm(until, SipTimerId::Client(key));
    }

    /// Moves an answered INVITE transaction to Accepted and starts timer M.
    pub(super) fn enter_accepted(&mut self, now: TimestampMs, key: u64, mut tx: ClientTransaction) {
        tx.state = ClientTransactionState::Accepted;
        tx.due = now.plus(self.config.timers.transaction_timeout_ms());
        self.timers.arm(tx.due, SipTimerId::Client(key));
        self.client_transactions.insert(key, tx);
    }

    /// Abandons an INVITE: retransmissions stop, and a late response gets a CANCEL or BYE.
    pub(super) fn abandon_invite(&mut self, now: TimestampMs, key: u64) {
        let until = now.plus(self.config.timers.transaction_timeout_ms());
        let Some(tx) = self.client_transactions.get_mut(&key) else { return };
        if let Some(invite_parts) = tx.invite_parts.as_mut() {
            invite_parts.abandoned = true;
        }
        if matches!(
            tx.state,
            ClientTransactionState::Trying { .. } | ClientTransactionState::Proceeding { .. }
        ) {
            tx.state = ClientTransactionState::Proceeding { until };
            tx.due = until;
            self.timers.arm(until, SipTimerId::Client(key));
        }
    }

    pub(super) fn method_key(&self, branch: &str, method: Method) -> u64 {
        self.client_key(branch.as_bytes(), method)
    }
}

//! Checks two invariants against the Raft log: each disposition is recorded for the right call, and
//! the log contains no secret DTMF digit.

use proto::v1::{
    Document, ResolveDigits, command::Kind, document, flow_step::Kind as ActionKind, record,
    resolve_digits,
};

use super::AppliedCommand;
use crate::{
    invariants::{InvariantCheckResult, ensure_invariant},
    simulation_scenario::ivr_flow_generator::{CARD_MENU, number},
};

#[derive(Debug, Default)]
pub(super) struct DispositionAndSecretChecker {
    is_secret: bool,
    pub(super) dispositions: u64,
}

impl DispositionAndSecretChecker {
    pub(super) fn step(&mut self, step: &AppliedCommand<'_>) -> InvariantCheckResult {
        let at_card = |call: u64| {
            let info = step.tenant.view_at(0).call(call).and_then(|call| call.info);
            info.is_some_and(|info| {
                info.state == "in-flow" && info.queue.is_empty() && info.number == number(CARD_MENU)
            })
        };
        match step.kind {
            Some(Kind::Configure(configure)) => {
                self.is_secret = configure.documents.iter().any(has_secret)
            }
            Some(Kind::PressDigits(press))
                if self.is_secret && step.tenant.cluster_version() >= 14 =>
            {
                let is_plain = press.digits.contains(|digit: char| digit.is_ascii_digit());
                ensure_invariant!(
                    !is_plain,
                    NoSecretsInLog,
                    "the Raft log contains the secret DTMF digits {} of call {:x}",
                    press.digits,
                    press.call
                );
            }
            Some(Kind::ResolveDigits(ResolveDigits {
                call,
                result: Some(resolve_digits::Result::Digit(_)),
            })) => {
                ensure_invariant!(
                    !at_card(*call),
                    NoSecretsInLog,
                    "the Raft log reveals a digit of the card number of call {call:x}"
                );
            }
            _ => {}
        }
        let mut recorded = 0;
        for record in &step.output.records {
            if let Some(record::Kind::Result(result)) = &record.kind {
                let (call, note) = (acd::tenant_views::id_to_hex(result.call), &result.note);
                ensure_invariant!(
                    call == *note,
                    DispositionTarget,
                    "the disposition for call {note} was recorded for call {call}"
                );
                recorded += 1;
            }
        }
        let accepted = u64::from(
            step.is_new_and_accepted && matches!(step.kind, Some(Kind::SetDisposition(_))),
        );
        ensure_invariant!(
            recorded == accepted,
            DispositionTarget,
            "{accepted} dispositions were accepted, but {recorded} were recorded"
        );
        self.dispositions += recorded;
        Ok(())
    }
}

pub(super) fn has_secret(document: &Document) -> bool {
    let Some(document::Kind::Flow(flow)) = &document.kind else { return false };
    flow.steps.iter().any(|step| matches!(&step.kind, Some(ActionKind::Ask(ask)) if ask.secret))
}

//! Keeps secret DTMF digits, such as PINs, out of the Raft log, snapshots and backups.
//!
//! When a digit arrives, it is not yet known whether it is part of a secret. The Raft leader
//! therefore keeps every digit from a caller in memory and writes only a placeholder to the log. A
//! placeholder is a Unicode private-use character that encodes the digit's position in the call.
//!
//! If a digit turns out not to be secret, the leader reveals it in a later log entry. The leader
//! also substitutes the real digits into the gateway instructions and HTTP lookups that it sends.
//! After a leader change, the new leader reports the digits as lost.
//!
//! This module runs only on the leader. `ivr/secret_dtmf_input.rs` and
//! `call_control/masked_dtmf.rs` contain the parts that run on every replica.

use std::collections::BTreeMap;

use cluster_version::Feature;
use core_types::v1::order::LegInstruction;
use core_types::v1::{
    ExternalServiceRequest, Order, PressDigits, ResolveDigits, RevealedDigit, SecretMatches,
    resolve_digits,
};

use crate::call_control::{self, DtmfUnmaskRequest};
use crate::call_store::CallState;
use crate::conditions::matches_pattern;
use crate::dtmf_rules::{FIRST_PLACEHOLDER, has_placeholders, position};
use crate::tenant_state_machine::Tenant;
use crate::{CallId, ivr};

/// The number of placeholder characters in Unicode's private use area B, which limits how many DTMF
/// digits one call can send.
const PLACEHOLDERS_MAX: u32 = 0xFFFE;

/// The real DTMF digits of one tenant's live calls. Only the Raft leader holds them, and they must
/// never be written to disk.
#[derive(Default)]
pub struct SecretDtmfStore {
    calls: BTreeMap<CallId, CallerDtmfDigits>,
    /// Caches whether any IVR flow collects secret digits, as (configuration version, result), so
    /// that the flows are scanned only once per version.
    has_secrets: Option<(u64, bool)>,
    /// True once this Raft leader has finished its initial check for calls whose secret digits were
    /// held by the previous leader. It reports those digits as lost.
    is_reconciled: bool,
}

/// The DTMF digits that one caller has pressed, starting at position `first` in the call.
struct CallerDtmfDigits {
    first: u32,
    digits: Vec<char>,
}

impl std::fmt::Debug for SecretDtmfStore {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "DigitVault({} calls)", self.calls.len())
    }
}

impl SecretDtmfStore {
    /// Replaces a caller's DTMF digits with placeholders, if any IVR question of the tenant asks
    /// for secret digits. `*` and `#` stay as they are.
    pub fn mask(&mut self, tenant: &Tenant, press: &mut PressDigits) {
        if !self.applies_to(tenant) {
            return;
        }
        let Ok((key, leg)) = tenant.cx.calls.resolve_leg(press.call, press.leg, 0) else {
            // The leg is unknown, so the command will be rejected. Clear the digits anyway, because
            // rejected commands are also stored in the Raft log.
            return press.digits.clear();
        };
        let call = &tenant.cx.calls[key];
        let is_agent = call.calling_agent.is_some() && matches!(call.state, CallState::Talking(_));
        if leg != call.caller_leg || is_agent {
            return;
        }
        let first = call.attributes.as_deref().map_or(0, |attributes| attributes.references);
        let entry =
            self.calls.entry(call.id()).or_insert(CallerDtmfDigits { first, digits: Vec::new() });
        let mask = |digit: char| {
            if !digit.is_ascii_digit() {
                return Some(digit);
            }
            let position = Some(entry.first + entry.digits.len() as u32)
                .filter(|next| *next < PLACEHOLDERS_MAX)?;
            entry.digits.push(digit);
            char::from_u32(FIRST_PLACEHOLDER + position)
        };
        press.digits = press.digits.chars().filter_map(mask).collect();
    }

    fn applies_to(&mut self, tenant: &Tenant) -> bool {
        if !Feature::SecretDigits.is_enabled(tenant.cx.cluster_version) {
            return false;
        }
        if self.has_secrets.is_none_or(|(version, _)| version != tenant.cx.config_version) {
            self.has_secrets =
                Some((tenant.cx.config_version, ivr::has_secret_question(&tenant.cx)));
        }
        self.has_secrets.is_some_and(|(_, has_secrets)| has_secrets)
    }

    /// Returns the Raft commands to propose for calls that are waiting on masked DTMF digits. A
    /// command either reveals a digit, reports which patterns a secret matches, or reports that the
    /// digits are lost.
    ///
    /// Do not call this again until the returned commands have been applied or have failed.
    pub fn resolve(&mut self, tenant: &Tenant) -> Vec<ResolveDigits> {
        let lost = || resolve_digits::Result::Lost(true);
        if !self.is_reconciled {
            let calls = tenant.cx.calls.iter().map(|(_, call)| call);
            let calls = calls.filter(|call| {
                call.masked_texts().any(|text| self.reveal(call.id(), text).is_none())
            });
            let commands: Vec<_> =
                calls.map(|call| ResolveDigits { call: call.id(), result: Some(lost()) }).collect();
            if !commands.is_empty() {
                return commands;
            }
            self.is_reconciled = true;
        }
        let command = |(call, request)| {
            let result = self.answer(call, request).unwrap_or_else(lost);
            ResolveDigits { call, result: Some(result) }
        };
        call_control::digit_requests(&tenant.cx).map(command).collect()
    }

    fn answer(&self, call: CallId, request: DtmfUnmaskRequest) -> Option<resolve_digits::Result> {
        Some(match request {
            DtmfUnmaskRequest::Digit { placeholder, only } => {
                let placeholder = placeholder.to_string();
                let digit = self.reveal(call, &placeholder)?;
                let digit = if only.is_none_or(|keys| keys.contains(&digit)) {
                    digit
                } else {
                    String::new()
                };
                resolve_digits::Result::Digit(RevealedDigit { reference: placeholder, digit })
            }
            DtmfUnmaskRequest::Matches { placeholders, mut patterns } => {
                let value = self.reveal(call, &placeholders)?;
                patterns.retain(|pattern| matches_pattern(&value, pattern));
                resolve_digits::Result::Matches(SecretMatches {
                    references: placeholders,
                    patterns,
                })
            }
        })
    }

    /// Restores the real DTMF digits in the announcement and voice bot parameters of an instruction
    /// for a gateway. Values whose digits are lost are left out.
    pub fn unmask_order(&self, tenant: &Tenant, order: &mut Order) {
        let Some(LegInstruction::Hear(hear)) = &mut order.want else { return };
        let call = tenant
            .cx
            .calls
            .moved_leg(order.call, order.leg)
            .map_or(order.call, |(key, _)| tenant.cx.calls[key].id());
        if let Some(announcement) = &mut hear.announcement {
            announcement.parts.retain_mut(|part| self.unmask(call, part));
        }
        if let Some(bot) = &mut hear.robot {
            bot.parameters.retain_mut(|parameter| self.unmask(call, &mut parameter.value));
        }
    }

    /// Restores the real DTMF digits in an HTTP lookup request. Returns false if the request needs
    /// a value whose digits are lost, and so must not be sent.
    pub fn unmask_request(&self, request: &mut ExternalServiceRequest) -> bool {
        let Some(lookup) = &mut request.look_up else { return true };
        let needs = |name: &str| {
            lookup.look_up.as_ref().is_some_and(|look_up| ivr::lookup_uses_variable(look_up, name))
        };
        let mut is_complete = true;
        lookup.kept.retain_mut(|variable| {
            let is_known = self.unmask(request.call, &mut variable.value);
            is_complete &= is_known || !needs(&variable.name);
            is_known
        });
        is_complete
    }

    /// Forgets the digits of the calls that have ended.
    pub fn prune(&mut self, tenant: &Tenant) {
        self.calls.retain(|call, _| tenant.cx.calls.find(*call).is_some());
    }

    fn unmask(&self, call: CallId, text: &mut String) -> bool {
        !has_placeholders(text)
            || self.reveal(call, text).map(|revealed| *text = revealed).is_some()
    }

    /// Returns the text with each placeholder replaced by its DTMF digit, or `None` if this leader
    /// does not have one of the digits.
    fn reveal(&self, call: CallId, text: &str) -> Option<String> {
        let reveal = |character: char| {
            let Some(position) = position(character) else { return Some(character) };
            let entry = self.calls.get(&call)?;
            entry.digits.get(position.checked_sub(entry.first)? as usize).copied()
        };
        text.chars().map(reveal).collect()
    }
}

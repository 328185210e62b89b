//! A bounded table of refused calls, in which a flood replaces its own entries.
//!
//! Identical refusals share one entry, and the entries of one tenant and cause form a group. A full
//! group drops its oldest entry. A full table drops the oldest entry in the largest group of the
//! tenant that has the most.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, VecDeque},
    net::IpAddr,
};

use proto::{REFUSAL_RETENTION_MS, RefusalCause, v1::RefusedCall};

use super::{OTHER_NUMBERS, RefusalReason};

/// Maximum number of entries with one tenant and cause. It also bounds the search for an entry.
pub(super) const GROUP_ENTRIES_MAX: usize = 100;
/// Maximum number of entries in a group for one address that is not a trunk. Its calls to further
/// numbers are counted together.
pub(super) const NUMBERS_PER_SOURCE_MAX: usize = 20;

/// One refused call. It has no caller ID, so that the table holds nothing to erase.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Refusal<'a> {
    /// The tenant's number, or 0 if the call belongs to no tenant.
    pub(crate) tenant: u32,
    /// The trunk's name, or empty if the source is not a trunk.
    pub(crate) trunk: &'a str,
    pub(crate) source: IpAddr,
    pub(crate) number: &'a str,
    /// The SIP status, or 0 if the call had been answered.
    pub(crate) status: u16,
    pub(crate) reason: RefusalReason,
    /// True if the shard writes a call detail record for the call.
    pub(crate) has_cdr: bool,
}

/// The refused calls of all tenants.
#[derive(Debug)]
pub(super) struct RefusalTable {
    entries_max: usize,
    len: usize,
    /// No tenant and no group is empty.
    tenants: BTreeMap<u32, BTreeMap<RefusalCause, Group>>,
}

/// The entries of one tenant and cause, in the order of their latest calls.
type Group = VecDeque<Entry>;

/// Identical refusals of a group.
#[derive(Debug)]
struct Entry {
    trunk: String,
    source: IpAddr,
    number: String,
    status: u16,
    reason: &'static str,
    has_cdr: bool,
    count: u64,
    /// The number of calls that have already been reported in the process log.
    logged: u64,
    first_ms: u64,
    last_ms: u64,
}

/// Numbers of refused calls by trunk and reason, for the process log.
pub(super) type RefusalSummary = BTreeMap<(String, &'static str), u64>;

impl RefusalTable {
    pub(super) const fn new(entries_max: usize) -> Self {
        Self { entries_max, len: 0, tenants: BTreeMap::new() }
    }

    /// Counts a refused call.
    pub(super) fn add(&mut self, now_ms: u64, mut refusal: Refusal<'_>) {
        let groups = self.tenants.entry(refusal.tenant).or_default();
        let group = groups.entry(refusal.reason.cause).or_default();

        let mut position = group.iter().rposition(|entry| entry.matches(&refusal));
        if position.is_none() && refusal.trunk.is_empty() {
            let of_source = group.iter().filter(|entry| entry.source == refusal.source).count();
            if of_source >= NUMBERS_PER_SOURCE_MAX {
                refusal.number = OTHER_NUMBERS;
                position = group.iter().rposition(|entry| entry.matches(&refusal));
            }
        }

        if let Some(mut entry) = position.and_then(|position| group.remove(position)) {
            entry.count += 1;
            entry.last_ms = now_ms;
            group.push_back(entry);
            return;
        }

        group.push_back(Entry::new(now_ms, &refusal));
        if group.len() > GROUP_ENTRIES_MAX {
            group.pop_front();
        } else if self.len == self.entries_max {
            self.evict();
        } else {
            self.len += 1;
        }
    }

    /// Drops the entries whose latest call is older than the retention period.
    pub(super) fn expire(&mut self, now_ms: u64) {
        let oldest_ms = now_ms.saturating_sub(REFUSAL_RETENTION_MS);
        for group in self.tenants.values_mut().flat_map(BTreeMap::values_mut) {
            group.retain(|entry| entry.last_ms >= oldest_ms);
        }

        self.drop_empty_groups();
        self.len = self.tenants.values().flat_map(BTreeMap::values).map(Group::len).sum();
    }

    /// Returns all entries in their API form.
    pub(super) fn rows(&self) -> Vec<RefusedCall> {
        let mut rows = Vec::with_capacity(self.len);
        for (tenant, groups) in &self.tenants {
            for (cause, group) in groups {
                rows.extend(group.iter().map(|entry| entry.row(*tenant, *cause)));
            }
        }

        debug_assert_eq!(rows.len(), self.len);
        rows
    }

    /// Adds the calls that were refused since this method was last called to `summary`.
    pub(super) fn take_unlogged(&mut self, summary: &mut RefusalSummary) {
        let entries = self.tenants.values_mut().flat_map(BTreeMap::values_mut).flatten();
        for entry in entries.filter(|entry| entry.count > entry.logged) {
            let times = summary.entry((entry.trunk.clone(), entry.reason)).or_default();
            *times += entry.count - entry.logged;
            entry.logged = entry.count;
        }
    }

    /// Drops one entry. Among equal shares, the one with the oldest entry loses it, so that a full
    /// table still takes new entries.
    fn evict(&mut self) {
        let age = |group: &Group| Reverse(group.front().map(|entry| entry.last_ms));
        let tenant = self.tenants.values_mut().max_by_key(|groups| {
            (groups.values().map(Group::len).sum::<usize>(), groups.values().map(age).max())
        });
        let groups = tenant.into_iter().flat_map(BTreeMap::values_mut);
        let Some(group) = groups.max_by_key(|group| (group.len(), age(group))) else { return };

        group.pop_front();
        if group.is_empty() {
            self.drop_empty_groups();
        }
    }

    fn drop_empty_groups(&mut self) {
        self.tenants.retain(|_, groups| {
            groups.retain(|_, group| !group.is_empty());
            !groups.is_empty()
        });
    }
}

impl Entry {
    fn new(now_ms: u64, refusal: &Refusal<'_>) -> Self {
        Self {
            trunk: refusal.trunk.to_owned(),
            source: refusal.source,
            number: refusal.number.to_owned(),
            status: refusal.status,
            reason: refusal.reason.text,
            has_cdr: refusal.has_cdr,
            count: 1,
            logged: 0,
            first_ms: now_ms,
            last_ms: now_ms,
        }
    }

    fn matches(&self, refusal: &Refusal<'_>) -> bool {
        self.source == refusal.source
            && self.number == refusal.number
            && self.status == refusal.status
            && self.has_cdr == refusal.has_cdr
            && self.reason == refusal.reason.text
            && self.trunk == refusal.trunk
    }

    fn row(&self, tenant: u32, cause: RefusalCause) -> RefusedCall {
        RefusedCall {
            number: self.number.clone(),
            source: self.source.to_string(),
            trunk: self.trunk.clone(),
            reason: self.reason.to_owned(),
            sip_status: self.status.into(),
            times: self.count,
            first_ms: self.first_ms,
            last_ms: self.last_ms,
            cause: cause.name().to_owned(),
            tenant_number: tenant,
            has_cdr: self.has_cdr,
            ..RefusedCall::default()
        }
    }
}

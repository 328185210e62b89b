//! Keeps the CDRs of the most recently ended calls of all tenants in memory.
//!
//! Agents' pages search the cache several times for each call, and the thread that applies the Raft
//! log waits for its lock. A search therefore compares a small signature before it reads a call.

use std::{
    collections::{BTreeMap, BTreeSet},
    hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher, Hash},
};

use proto::v1::{CallRecord, Record, record::Kind};

use super::call_search::{agents_of, numbers_of, strip_punctuation};

/// Maximum number of cached calls.
pub(super) const ENDED_CALLS_MAX: usize = 10_000;

/// The cached calls. Replaying the Raft log overwrites entries instead of adding duplicates.
#[derive(Default)]
pub(super) struct EndedCallCache {
    /// The calls by tenant, end time and call ID.
    calls: BTreeMap<(String, u64, u64), (CallSignature, Box<CallRecord>)>,
    /// The keys of `calls`, ordered by end time across tenants, so that the oldest call can be
    /// evicted.
    oldest: BTreeSet<(u64, u64, String)>,
}

/// A Bloom filter of agents' names, and of each three consecutive characters of phone numbers. A
/// call can match a search only if its signature has all bits of the search's.
#[derive(Clone, Copy)]
pub(super) struct CallSignature(u128);

impl CallSignature {
    /// The signature of a search that any call may match.
    pub(super) const ANY: Self = Self(0);

    /// Returns the signature of some agents, and of some numbers without punctuation.
    pub(super) fn new<'a>(
        agents: impl IntoIterator<Item = &'a str>,
        numbers: impl IntoIterator<Item = &'a str>,
    ) -> Self {
        fn bit(item: impl Hash) -> u128 {
            1 << (BuildHasherDefault::<DefaultHasher>::default().hash_one(item) % 128)
        }

        // A name is one item and a number is many, so a name sets several bits.
        let names = agents.into_iter().filter(|agent| !agent.is_empty());
        let agent_bits = names.flat_map(|agent| [0, 1, 2].map(|seed: u8| bit((seed, agent))));
        let trigrams = numbers.into_iter().flat_map(|number| number.as_bytes().windows(3));
        Self(agent_bits.chain(trigrams.map(bit)).fold(0, |all, bit| all | bit))
    }

    fn of_call(call: &CallRecord) -> Self {
        let numbers: Vec<String> = numbers_of(call).map(strip_punctuation).collect();
        Self::new(agents_of(call), numbers.iter().map(String::as_str))
    }

    const fn contains(self, other: Self) -> bool {
        self.0 & other.0 == other.0
    }
}

impl EndedCallCache {
    pub(super) fn insert(&mut self, record: &Record) {
        let Record { kind: Some(Kind::Call(call)), tenant, .. } = record else { return };

        // Call lists do not show the timeline, which can be most of a CDR.
        let summary = Box::new(CallRecord { segments: Vec::new(), ..call.clone() });
        let key = (tenant.clone(), call.ended_ms, call.call);
        self.calls.insert(key, (CallSignature::of_call(call), summary));
        self.oldest.insert((call.ended_ms, call.call, tenant.clone()));

        while self.oldest.len() > ENDED_CALLS_MAX {
            let Some((ended_ms, call, tenant)) = self.oldest.pop_first() else { return };
            self.calls.remove(&(tenant, ended_ms, call));
        }
    }

    /// Returns a tenant's calls that have the signature `wanted` and match, newest first.
    pub(super) fn find(
        &self,
        tenant: &str,
        wanted: CallSignature,
        limit: usize,
        matches: impl Fn(&CallRecord) -> bool,
    ) -> Vec<CallRecord> {
        let keys = (tenant.to_owned(), 0, 0)..=(tenant.to_owned(), u64::MAX, u64::MAX);
        let entries = self.calls.range(keys).rev().map(|(_, entry)| entry);
        let candidates = entries.filter(|(signature, _)| signature.contains(wanted));
        let calls = candidates.map(|(_, call)| &**call).filter(|call| matches(call));
        calls.take(limit).cloned().collect()
    }

    /// Returns the end time of the oldest call of any tenant.
    pub(super) fn oldest_ms(&self) -> Option<u64> {
        self.oldest.first().map(|(ended_ms, ..)| *ended_ms)
    }

    /// Forgets a deleted tenant.
    pub(super) fn remove_tenant(&mut self, tenant: &str) {
        self.calls.retain(|key, _| key.0 != tenant);
        self.oldest.retain(|key| key.2 != tenant);
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use proto::v1::ListCallsRequest;

    use super::*;
    use crate::EndedCallFilter;

    /// Returns calls whose agents and numbers are in each field that a search compares.
    fn cache_with(calls: u64) -> EndedCallCache {
        let mut cache = EndedCallCache::default();
        for id in 0..calls {
            let agent = format!("agent{id}");
            let number = format!("+49 (30) 555-{:04}", id * 7);
            let mut call = CallRecord { call: id, ended_ms: id, ..CallRecord::default() };
            match id % 3 {
                0 => (call.agent, call.caller) = (agent, number),
                1 => (call.made_by, call.number) = (agent, number),
                _ => {
                    call.parts.resize_with(1, Default::default);
                    (call.parts[0].agent, call.caller_normal) = (agent, number);
                }
            }
            cache.insert(&Record { kind: Some(Kind::Call(call)), ..Record::default() });
        }
        cache
    }

    #[test]
    fn a_search_misses_no_call_and_reads_few_others() {
        let cache = cache_with(1_000);
        let read = Cell::new(0);
        let search = |agent: &str, caller: &str| {
            let request = ListCallsRequest {
                agent: agent.into(),
                caller: caller.into(),
                ..Default::default()
            };
            let filter = EndedCallFilter::new(request);
            let counted = |call: &CallRecord| {
                read.set(read.get() + 1);
                filter.matches(call)
            };
            let found = cache.find("", filter.signature(), usize::MAX, counted);
            let all = cache.find("", CallSignature::ANY, usize::MAX, |it| filter.matches(it));
            assert_eq!(found, all, "{agent} {caller}");
            found.len()
        };

        for id in 0..100 {
            assert_eq!(search(&format!("agent{id}"), ""), 1);
            assert_eq!(search("", &format!("030 5550-{:03}", id * 7)), 1);
        }
        assert!(read.get() < 200 * 1_000 / 50, "{} calls were read", read.get());

        for caller in ["", "7", "07", "000", "5-5", "+49"] {
            assert!(search("", caller) > 0, "{caller}");
        }
    }
}

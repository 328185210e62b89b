//! Searches the stored records for ended calls, newest first and one bounded page per request.

use std::time::Instant;

use cluster::{OutboxRecordKey, RaftStoreError};
use prost::Message as _;
use proto::v1::{CallRecord, ListCallsRequest, Record, SearchCursor, record::Kind};

use super::{CallSignature, RecordStore, TIMESTAMP_SKEW_MS};

/// The criteria of a search for ended calls.
pub struct EndedCallFilter {
    request: ListCallsRequest,
    /// The phone number to match, without punctuation or leading zeros.
    digits: String,
}

/// One page of results from a search for ended calls.
#[derive(Debug, Default)]
pub struct CallSearchPage {
    /// The matching calls, newest first.
    pub calls: Vec<CallRecord>,
    /// The cursor for the next page, or `None` if the search is complete.
    pub next_cursor: Option<SearchCursor>,
    /// The time of the oldest stored record in Unix milliseconds, or 0 if there is none.
    pub since_ms: u64,
}

impl EndedCallFilter {
    /// Creates the filter for a request.
    #[must_use]
    pub fn new(request: ListCallsRequest) -> Self {
        let number = strip_punctuation(&request.caller);
        let digits =
            Some(number.trim_start_matches('0')).filter(|rest| !rest.is_empty()).unwrap_or(&number);
        Self { digits: digits.to_owned(), request }
    }

    /// Returns whether a call meets all criteria.
    #[must_use]
    pub fn matches(&self, call: &CallRecord) -> bool {
        let ListCallsRequest { queue, agent, from_ms, until_ms, .. } = &self.request;
        (queue.is_empty() || call.queue == *queue)
            && (agent.is_empty() || agents_of(call).any(|handler| handler == agent))
            && call.ended_ms >= *from_ms
            && (*until_ms == 0 || call.ended_ms < *until_ms)
            && numbers_of(call).any(|number| self.matches_number(number))
    }

    pub(super) fn signature(&self) -> CallSignature {
        CallSignature::new([self.request.agent.as_str()], [self.digits.as_str()])
    }

    fn matches_number(&self, number: &str) -> bool {
        // Strip punctuation from the number only if it contains any, which saves an allocation for
        // most numbers.
        let has_punctuation = || number.bytes().skip(1).any(|byte| !byte.is_ascii_alphanumeric());
        number.contains(&self.digits)
            || has_punctuation() && strip_punctuation(number).contains(&self.digits)
    }
}

/// Returns the agents by whom a search finds a call.
pub(super) fn agents_of(call: &CallRecord) -> impl Iterator<Item = &str> {
    let handlers = call.parts.iter().map(|part| &part.agent);
    [&call.agent, &call.made_by].into_iter().chain(handlers).map(String::as_str)
}

/// Returns the phone numbers by which a search finds a call.
pub(super) fn numbers_of(call: &CallRecord) -> impl Iterator<Item = &str> {
    let called = (!call.made_by.is_empty()).then_some(&call.number);
    [&call.caller, &call.caller_normal].into_iter().chain(called).map(String::as_str)
}

pub(super) fn strip_punctuation(number: &str) -> String {
    number.chars().filter(char::is_ascii_alphanumeric).collect()
}

impl RecordStore {
    /// Returns one page of a tenant's ended calls that match `filter`, newest first. This performs
    /// blocking I/O.
    ///
    /// The search stops when `limit` calls are found or `deadline` passes. Both are checked only
    /// after each Raft log entry, so a page may have more than `limit` calls.
    ///
    /// # Errors
    ///
    /// Fails if the records database cannot be read.
    pub fn search(
        &self,
        shards: &[u32],
        tenant: &str,
        filter: &EndedCallFilter,
        (limit, deadline): (usize, Instant),
    ) -> Result<CallSearchPage, RaftStoreError> {
        self.flush();
        let mut found =
            CallSearchPage { since_ms: self.oldest_ms(shards)?, ..CallSearchPage::default() };
        let cursor = filter.request.search.unwrap_or_default();
        for &shard in shards.iter().skip_while(|shard| cursor.shard != 0 && **shard != cursor.shard)
        {
            let end = if shard == cursor.shard {
                cursor.index
            } else {
                self.search_end_index(shard, filter.request.until_ms)?
            };
            for entry in self.outbox.entries_before(shard, end) {
                let (index, records) = entry?;
                let mut is_early = false;
                for record in records.iter().rev().filter_map(|bytes| Record::decode(&**bytes).ok())
                {
                    is_early =
                        record.at_ms.saturating_add(TIMESTAMP_SKEW_MS) < filter.request.from_ms;
                    if let Some(Kind::Call(call)) = record.kind
                        && record.tenant == tenant
                        && filter.matches(&call)
                    {
                        found.calls.push(call);
                    }
                }
                if is_early {
                    break;
                }
                if found.calls.len() >= limit || Instant::now() >= deadline {
                    return Ok(CallSearchPage {
                        next_cursor: Some(SearchCursor { shard, index }),
                        ..found
                    });
                }
            }
        }
        Ok(found)
    }

    /// Returns the Raft log index from which a backward search starts. Every call that ended by
    /// `until_ms` has a lower index. An `until_ms` of 0 means no time limit.
    fn search_end_index(&self, shard: u32, until_ms: u64) -> Result<u64, RaftStoreError> {
        if until_ms == 0 {
            return Ok(u64::MAX);
        }

        // A record that is later than the last one precedes a repair of the time, so earlier ones may follow.
        let last = self.outbox.read_last(shard, 1)?.pop();
        let last_ms =
            last.and_then(|(_, bytes)| Record::decode(&*bytes).ok()).map_or(0, |it| it.at_ms);
        let too_late = until_ms.saturating_add(TIMESTAMP_SKEW_MS)..=last_ms;
        Ok(self
            .last_early_key(shard, |at_ms| !too_late.contains(&at_ms))?
            .map_or(0, |key| key.index + 1))
    }

    fn oldest_ms(&self, shards: &[u32]) -> Result<u64, RaftStoreError> {
        let mut first = Vec::new();
        for &shard in shards {
            first.extend(self.read(OutboxRecordKey { shard, index: 0, position: 0 }, 1)?);
        }
        let times =
            first.iter().filter_map(|(_, bytes)| Some(Record::decode(&**bytes).ok()?.at_ms));
        Ok(times.min().unwrap_or_default())
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use cluster::{CdrOutbox, CdrOutboxLimits};

    use super::*;
    use crate::record_store::ended_call_cache::ENDED_CALLS_MAX;

    #[test]
    fn paged_search_finds_each_call_exactly_once() {
        let dir = tempfile::tempdir().expect("the temporary directory is created");
        let outbox = CdrOutbox::open(&dir.path().join("outbox"), CdrOutboxLimits::default())
            .expect("the records database opens");
        let records = RecordStore::start(outbox, &[1, 2], |error| panic!("{error}"), || ())
            .expect("the record store starts");
        // Store one call per second for two tenants that moved from shard 1 to shard 2.
        for call in 1..=ENDED_CALLS_MAX as u64 + 2_000 {
            let (at_ms, caller) = (call * 1_000, format!("+49305550{:04}", call % 5_001));
            let kind = Some(Kind::Call(CallRecord {
                call,
                caller,
                ended_ms: at_ms,
                ..CallRecord::default()
            }));
            let tenant = if call % 2 == 0 { "acme" } else { "" }.to_owned();
            records.put(
                if call < 1_000 { 1 } else { 2 },
                call,
                vec![Record { at_ms, tenant, kind, imported: false }],
            );
        }
        for (limit, time) in
            [(100, Duration::from_secs(60)), (1, Duration::from_secs(60)), (100, Duration::ZERO)]
        {
            let all = |mut request: ListCallsRequest| {
                let mut calls = Vec::new();
                for _ in 0..20_000 {
                    let (filter, bounds) =
                        (EndedCallFilter::new(request.clone()), (limit, Instant::now() + time));
                    let found = records
                        .search(&[2, 1], "acme", &filter, bounds)
                        .expect("the read succeeds");
                    assert_eq!(found.since_ms, 1_000);
                    calls.extend(found.calls.iter().map(|call| call.call));
                    request.search = found.next_cursor;
                    if request.search.is_none() {
                        return calls;
                    }
                }
                panic!("the paged search did not finish");
            };
            assert_eq!(
                all(ListCallsRequest { caller: "030 5550-0002".into(), ..Default::default() }),
                [10_004, 2]
            );
            let span =
                ListCallsRequest { from_ms: 996_000, until_ms: 1_004_000, ..Default::default() };
            assert_eq!(all(span), [1_002, 1_000, 998, 996]);
        }

        // Most of this shard's records are from before a repair of the time.
        for index in 1..=100 {
            let at_ms = index * 3_600_000 + if (5..90).contains(&index) { 1 << 40 } else { 0 };
            records.put(3, index, vec![Record { at_ms, ..Record::default() }]);
        }
        records.flush();
        assert_eq!(records.search_end_index(3, 95 * 3_600_000).expect("the read succeeds"), 96);
    }

    #[test]
    fn outbound_call_matches_its_agent_and_dialled_number() {
        let out = CallRecord {
            number: "089 12-34".into(),
            made_by: "anna".into(),
            ..CallRecord::default()
        };
        let filter = EndedCallFilter::new(ListCallsRequest {
            caller: "891234".into(),
            agent: "anna".into(),
            ..Default::default()
        });
        assert!(filter.matches(&out));
        assert!(!filter.matches(&CallRecord {
            made_by: String::new(),
            agent: "anna".into(),
            ..out
        }));
    }
}

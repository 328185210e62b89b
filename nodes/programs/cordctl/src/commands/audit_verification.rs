//! Implements `cordctl audit --verify`. It recomputes the hash chain locally, so that neither a node nor
//! the database has to be trusted. The nodes' latest records anchor the end of the database's copy.

use std::collections::BTreeMap;

use mtls::audit_hash::AuditHashInput;
use proto::v1::{
    AuditLine, ListStoredAuditRecordsRequest, StoredAuditRecord, audit_log_client::AuditLogClient,
};
use serde::Serialize;

use crate::{
    cli_error::CliError, cluster_connection::ClusterConnection, local_time_parsing::now_ms,
    output_rendering::OutputRenderer, record_views::hex,
};

/// The most entries that a message names.
const NUMBERS_MAX: usize = 10;
/// A record that the database lacks for longer than this is not merely on its way.
const EXPORT_MS_MAX: u64 = 60_000;

/// The result of `cordctl audit --verify`.
#[derive(Serialize)]
struct AuditChainVerification {
    whole: bool,
    records: usize,
    first: u64,
    last: u64,
    /// Hash of the last audit log entry. A copy stored elsewhere can later prove that the log has
    /// not been rewritten.
    hash: String,
    /// Sequence numbers of the audit log entries whose hash does not match their content or the
    /// previous entry.
    wrong: Vec<u64>,
    database: Option<StoredRange>,
    warnings: Vec<String>,
}

#[derive(Default, Clone, Copy, Serialize)]
struct StoredRange {
    records: u64,
    first: u64,
    last: u64,
}

/// Checks the database's records, oldest first.
#[derive(Default)]
struct StoredChain<'a> {
    /// The nodes' records that have not been seen in the database, by hash.
    unseen: BTreeMap<&'a [u8], &'a AuditLine>,
    /// Gaps up to this entry are known.
    after: u64,
    range: StoredRange,
    first_at_ms: u64,
    previous: AuditLine,
    altered: Vec<u64>,
    after_gaps: Vec<u64>,
    branches: Vec<u64>,
}

pub(super) async fn run(
    lines: &[AuditLine],
    after: u64,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let broken = |left| CliError::Incomplete { what: "audit".to_owned(), left };
    let mut verification = verify_chain(lines);
    if !verification.whole {
        let wrong = list(&verification.wrong);
        return Err(broken(format!(
            "the audit log has been altered or corrupted: the hash chain is broken at entry {wrong}"
        )));
    }

    let unseen = lines.iter().map(|line| (line.hash.as_slice(), line)).collect();
    let mut chain = StoredChain { unseen, after, ..StoredChain::default() };
    if let Some(expired_before_ms) = read_database(&mut chain, cluster).await? {
        let warnings = chain.finish(expired_before_ms).map_err(broken)?;
        warnings.iter().for_each(|warning| eprintln!("warning: {warning}"));
        verification.warnings = warnings;
        verification.database = Some(chain.range);
    }

    let AuditChainVerification { records, first, last, hash, database, .. } = &verification;
    output.show(&verification, |page| {
        page.line(match records {
            0 => "the audit log is empty".to_owned(),
            _ => format!("the audit log is intact: {records} entries ({first} to {last}); hash of the last entry: {hash}"),
        });
        if let Some(StoredRange { records: records @ 1.., first, last }) = database {
            page.line(format!("its copy in the history database is intact: {records} entries ({first} to {last})"));
        }
    })
}

/// Returns the time before which records may have expired, or `None` if there is no copy to read.
async fn read_database(
    chain: &mut StoredChain<'_>,
    cluster: &mut ClusterConnection,
) -> Result<Option<u64>, CliError> {
    let mut page_token = String::new();
    loop {
        let request = ListStoredAuditRecordsRequest { page_token };
        let page =
            match cluster.send("audit", request, AuditLogClient::list_stored_audit_records).await {
                Err(error) if error.is_unimplemented() => return Ok(None),
                page => page?,
            };
        page.records.into_iter().for_each(|record| chain.add(record));
        if page.next_page_token.is_empty() {
            return Ok(page.is_available.then_some(page.expired_before_ms));
        }
        page_token = page.next_page_token;
    }
}

impl StoredChain<'_> {
    fn add(&mut self, StoredAuditRecord { line, has_predecessor }: StoredAuditRecord) {
        let line = line.unwrap_or_default();
        if line.hash != hash(&line) {
            self.altered.push(line.number);
        }
        if self.range.records == 0 {
            self.range.first = line.number;
            self.first_at_ms = line.at_ms;
        } else if line.before != self.previous.hash && line.number > self.after.saturating_add(1) {
            let is_start = line.number == 1 && line.before.is_empty();
            let list =
                if has_predecessor || is_start { &mut self.branches } else { &mut self.after_gaps };
            list.push(line.number);
        }
        self.unseen.remove(line.hash.as_slice());
        (self.range.records, self.range.last) = (self.range.records + 1, line.number);
        self.previous = line;
    }

    /// Returns what cannot be told from tampering but has harmless causes too, or else the damage.
    fn finish(&self, expired_before_ms: u64) -> Result<Vec<String>, String> {
        let damage = |what: String| {
            Err(format!(
                "the audit log in the history database has been altered or corrupted: {what}"
            ))
        };
        if !self.altered.is_empty() {
            return damage(format!("the hash is wrong for entry {}", list(&self.altered)));
        }
        if !self.after_gaps.is_empty() {
            return damage(format!(
                "entries are missing before entry {}; to accept a known gap, use --after",
                list(&self.after_gaps)
            ));
        }
        let is_due =
            |line: &&&AuditLine| line.at_ms >= expired_before_ms && line.number > self.after;
        let mut missing: Vec<&AuditLine> = self.unseen.values().filter(is_due).copied().collect();
        missing.sort_by_key(|line| line.number);
        let is_covered = |line: &&&AuditLine| {
            (self.range.first..=self.range.last).contains(&line.number)
                && line.at_ms <= self.previous.at_ms
        };
        let replaced: Vec<u64> =
            missing.iter().filter(is_covered).map(|line| line.number).collect();
        if !replaced.is_empty() {
            return damage(format!("the nodes have other contents for entry {}", list(&replaced)));
        }

        let is_late =
            |it: &&&AuditLine| it.number > self.range.last && it.at_ms + EXPORT_MS_MAX < now_ms();
        if let Some(AuditLine { number, .. }) = missing.iter().find(is_late) {
            return Err(format!(
                "the history database lacks the audit log from entry {number}: its export is behind, or entries were deleted"
            ));
        }

        let mut warnings = Vec::new();
        // Retention keeps the newest expired record.
        if self.range.first > self.after.saturating_add(1) && self.first_at_ms >= expired_before_ms
        {
            let first = self.range.first;
            warnings.push(format!("the database's copy begins at entry {first}: it was added later, or earlier entries were deleted"));
        }
        if !self.branches.is_empty() {
            let branches = list(&self.branches);
            warnings.push(format!("the chain branches at entry {branches}: a backup was restored, or entries were inserted"));
        }
        Ok(warnings)
    }
}

fn list(numbers: &[u64]) -> String {
    numbers.iter().take(NUMBERS_MAX).map(u64::to_string).collect::<Vec<_>>().join(", ")
}

fn verify_chain(lines: &[AuditLine]) -> AuditChainVerification {
    let mut wrong = Vec::new();
    for (index, line) in lines.iter().enumerate() {
        let is_linked = match index.checked_sub(1).and_then(|before| lines.get(before)) {
            Some(before) => line.before == before.hash && line.number == before.number + 1,
            // The first listed entry has no predecessor whose hash could be compared. Check only
            // that its previous-entry hash is empty if and only if it is entry 1 of the audit log.
            None => line.before.is_empty() == (line.number == 1),
        };
        if !is_linked || line.hash != hash(line) {
            wrong.push(line.number);
        }
    }
    AuditChainVerification {
        whole: wrong.is_empty(),
        records: lines.len(),
        first: lines.first().map_or(0, |line| line.number),
        last: lines.last().map_or(0, |line| line.number),
        hash: lines.last().map(|line| hex(&line.hash)).unwrap_or_default(),
        wrong,
        database: None,
        warnings: Vec::new(),
    }
}

fn hash(line: &AuditLine) -> [u8; 32] {
    let AuditLine { number, at_ms, of, before, .. } = line;
    let texts = [&line.who, &line.role, &line.method, &line.subject, &line.outcome, &line.from]
        .map(String::as_str);
    AuditHashInput {
        previous_hash: before,
        number: *number,
        at_ms: *at_ms,
        request_number: *of,
        texts,
    }
    .hash()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn chain() -> Vec<AuditLine> {
        let mut lines: Vec<AuditLine> = Vec::new();
        for number in 1..=5 {
            let before = lines.last().map(|line| line.hash.clone()).unwrap_or_default();
            let mut line = AuditLine {
                number,
                at_ms: number,
                who: "anna".into(),
                before,
                ..AuditLine::default()
            };
            line.hash = hash(&line).to_vec();
            lines.push(line);
        }
        lines
    }

    #[test]
    fn intact_chain_and_its_suffix_verify() {
        let lines = chain();
        assert!(
            verify_chain(&lines).whole
                && verify_chain(&lines[2..]).whole
                && verify_chain(&[]).whole
        );
        assert_eq!(verify_chain(&lines[2..]).hash, hex(&lines[4].hash));
    }

    #[test]
    fn modified_added_or_removed_entries_are_detected() {
        let mut changed = chain();
        changed[2].who = "bert".into();
        assert_eq!(verify_chain(&changed).wrong, [3]);
        // Recomputing the hash of the tampered entry does not hide the change, because the next
        // entry still holds the original hash.
        changed[2].hash = hash(&changed[2]).to_vec();
        assert_eq!(verify_chain(&changed).wrong, [4]);
        let mut shorter = chain();
        shorter.remove(2);
        assert_eq!(verify_chain(&shorter).wrong, [4]);
        let mut wrong_start = chain();
        wrong_start[0].before = vec![1; 32];
        assert!(!verify_chain(&wrong_start).whole);
    }
}

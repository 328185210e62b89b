//! Lists the whole audit log with its hashes, oldest first, for `cordctl audit --verify`.

use api_types::v1::{
    AuditLine, HistoryPagePosition, HistoryQueryTask, StoredAuditRecord, StoredAuditRecordList,
};

use super::cut_page;
use crate::{Database, Error, Value, columns::signed};

sql_row! {
    impl AuditLine {
        number: u64,
        at_ms: u64 as Time = "at",
        who: String as OrDefault,
        role: String as OrDefault,
        method: String as OrDefault,
        subject: String as OrDefault,
        outcome: String as OrDefault,
        of: u64 as OrDefault = "request_number",
        from: String as OrDefault = "client_address",
        ..Self::default()
    }

    struct Row {
        line: AuditLine,
        hash: String,
        previous_hash: String as OrDefault,
        has_predecessor: bool = "EXISTS (SELECT 1 FROM stored_audit_log p WHERE p.hash = a.previous_hash)",
    }
}

pub(super) async fn run(
    db: &Database,
    task: &HistoryQueryTask,
) -> Result<(StoredAuditRecordList, Option<HistoryPagePosition>), Error> {
    let after = task.after.as_ref().map_or((0, -1), |it| (it.started_ms, signed(it.contact_id)));
    let sql = format!(
        "SELECT @columns FROM stored_audit_log a WHERE a.at >= $1 AND (a.at > $1 OR a.number > $2)
            ORDER BY a.at, a.number LIMIT {}",
        u64::from(task.page_size) + 1
    );
    let mut rows: Vec<Row> = db.fetch_all(&sql, &[Value::Time(after.0), after.1.into()]).await?;

    let next = cut_page(&mut rows, task).map(|last| HistoryPagePosition {
        started_ms: last.line.at_ms,
        contact_id: last.line.number,
        ..HistoryPagePosition::default()
    });
    let records = rows.into_iter().map(|row| StoredAuditRecord {
        line: Some(AuditLine {
            hash: bytes(&row.hash),
            before: bytes(&row.previous_hash),
            ..row.line
        }),
        has_predecessor: row.has_predecessor,
    });
    Ok((StoredAuditRecordList { records: records.collect(), ..Default::default() }, next))
}

/// Decodes a hash. A damaged one becomes another hash, which the client reports.
fn bytes(hex: &str) -> Vec<u8> {
    let byte = |pair: &[u8]| u8::from_str_radix(str::from_utf8(pair).ok()?, 16).ok();
    hex.as_bytes().chunks(2).filter_map(byte).collect()
}

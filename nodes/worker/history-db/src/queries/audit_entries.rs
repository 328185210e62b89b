//! Lists a tenant's audit log entries, newest first.
//!
//! An audit record names its tenant at the start of its subject, which the hash chain covers. A change
//! has two records, and the request's is listed only if the outcome's is missing.

use api_types::{
    TenantName,
    v1::{
        AuditEntry, AuditEntryList, HistoryPagePosition, HistoryQueryTask, ListAuditEntriesRequest,
    },
};

use super::{cut_page, tenant_of};
use crate::{Database, Error, columns::signed, statement::Statement};

/// How many records after a request are searched for its outcome. The directory links the two only
/// while both are among its latest 10,000 records.
const OUTCOME_DISTANCE_MAX: u32 = 10_000;

sql_row! {
    impl AuditEntry {
        number: u64,
        at_ms: u64 as Time = "at",
        user: String as OrDefault = "who",
        role: String as OrDefault,
        method: String as OrDefault,
        subject: String as OrDefault,
        outcome: String as OrDefault,
        client_address: String as OrDefault,
        ..Self::default()
    }
}

pub(super) async fn run(
    db: &Database,
    task: &HistoryQueryTask,
    filter: &ListAuditEntriesRequest,
) -> Result<(AuditEntryList, Option<HistoryPagePosition>), Error> {
    let mut statement = Statement::new(db, tenant_of(task));
    let after = task.after.as_ref().map(|it| (it.started_ms, signed(it.contact_id).into()));
    let bounds = statement.page_bounds(("a.at", "a.number"), task.from_ms, task.until_ms, after);
    let conditions = conditions(&mut statement, tenant_of(task), filter);
    // The subquery stops at the first match, which is nearly always one of the next few rows.
    let sql = format!(
        "SELECT @columns FROM stored_audit_log a WHERE {bounds} AND {conditions}
        AND (COALESCE(a.outcome, '') <> '' OR NOT EXISTS (
            SELECT 1 FROM (SELECT b.cluster, b.request_number FROM stored_audit_log b
                WHERE b.at >= a.at ORDER BY b.at LIMIT {OUTCOME_DISTANCE_MAX}) later
            WHERE later.request_number = a.number AND later.cluster = a.cluster))
        ORDER BY a.at DESC, a.number DESC LIMIT {}",
        u64::from(task.page_size) + 1
    );

    let mut entries: Vec<AuditEntry> = statement.fetch_all(&sql).await?;
    let next = cut_page(&mut entries, task).map(|last| HistoryPagePosition {
        started_ms: last.at_ms,
        contact_id: last.number,
        ..HistoryPagePosition::default()
    });
    Ok((AuditEntryList { entries, ..AuditEntryList::default() }, next))
}

fn conditions(
    statement: &mut Statement<'_>,
    tenant: TenantName<&str>,
    filter: &ListAuditEntriesRequest,
) -> String {
    // Prefixes are compared with SUBSTR, because SQLite's LIKE ignores case.
    let subject = "COALESCE(a.subject, '')";
    let length = "tenant ,".len() + tenant.display_name().chars().count();
    let prefix = "'tenant ' || CAST($1 AS TEXT)";
    let mut owner = format!("SUBSTR({subject}, 1, {length}) IN ({prefix} || ',', {prefix} || ':')");
    if tenant.is_default() {
        owner += &format!(" OR SUBSTR({subject}, 1, 7) <> 'tenant '");
    }
    let mut all = vec![owner];

    if !filter.user.is_empty() {
        all.push(format!("a.who = {}", statement.bind(filter.user.as_str())));
    }
    if !filter.methods.is_empty() {
        let starts_with = |method: &String| {
            let length = method.chars().count();
            format!("SUBSTR(a.method, 1, {length}) = {}", statement.bind(method.as_str()))
        };
        all.push(filter.methods.iter().map(starts_with).collect::<Vec<_>>().join(" OR "));
    }
    if !filter.search.is_empty() {
        let escaped = filter.search.replace('!', "!!").replace('%', "!%").replace('_', "!_");
        let pattern = statement.bind(format!("%{escaped}%"));
        let contains = |column| format!("LOWER(a.{column}) LIKE LOWER({pattern}) ESCAPE '!'");
        all.push(["who", "subject", "outcome"].map(contains).join(" OR "));
    }
    if filter.failed_only {
        all.push("SUBSTR(COALESCE(a.outcome, ''), 1, 4) <> 'done'".to_owned());
    }
    format!("({})", all.join(") AND ("))
}

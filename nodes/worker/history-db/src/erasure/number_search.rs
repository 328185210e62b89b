//! Finds the calls whose rows contain a phone number.
//!
//! A table is read through its [`NumberIndex`], or else scanned in pages. Either way, a `LIKE`
//! pattern of the number's last digits selects candidates, and [`PersonNumber`] decides.

use std::collections::BTreeMap;

use api_types::TenantName;
use api_types::{
    erasure::{ERASED_CALLS_MAX, PersonNumber, merge_calls},
    v1::{ErasedCall, ErasedHistory, FoundCalls, NumberSearch, RecordingSpan},
};
use serde_json::Value as Json;

use crate::{
    Database, Error, Value, columns,
    number_index::{NumberIndex, loose_pattern},
    recordings::{preview_erasure, recordings_of_call},
    row::{Decode, ResultSet, Time},
};

/// The number of rows that one statement examines.
const PAGE_ROWS: u32 = if cfg!(test) { 3 } else { 20_000 };

/// PostgreSQL requires every parameter to be used.
const ALL_USED: &str = "$1 <> '' AND $2 <> '' AND $3 <> ''";

/// How to search one table. In its SQL, `$1` is the tenant, `$2` matches the number's last digits
/// with anything between them, and `$3` matches them only without separators.
struct TableSearch {
    table: &'static str,
    /// An indexed column by which the table is paged.
    key: &'static str,
    /// The condition on the index's columns before `key`.
    key_prefix: &'static str,
    /// The select list of [`CallKey`] and of the row that `examine` reads.
    columns: &'static str,
    /// `tenant || ''` keeps the planner from preferring a tenant's index to the page's range.
    candidates: &'static str,
    /// Selects what must be erased because of the candidates.
    examine: fn(&PersonNumber, ResultSet) -> Result<Vec<ErasedCall>, Error>,
}

sql_row! {
    /// The call that a candidate belongs to. An event about an agent has none.
    struct CallKey {
        call_id: Option<String>,
        at: Option<u64> as Time,
    }

    struct CallNumbers {
        caller: String as OrDefault,
        caller_e164: String as OrDefault,
        number: String as OrDefault,
        direction: String as OrDefault,
    }

    struct ContactFields {
        numbers: CallNumbers,
        agent: String as OrDefault,
        variables: String as OrDefault,
    }

    struct RecordingFields { numbers: CallNumbers, agents: Vec<String> as JsonText }

    struct SegmentFields {
        target: String as OrDefault,
        agent: String as OrDefault,
        /// True if the segment is a callback, as `callback_number` decides it.
        is_callback: bool as OrDefault,
    }

    struct MessageFields {
        number: String as OrDefault,
        text: String as OrDefault,
        variables: String as OrDefault,
    }

    struct Timeline { spans: Vec<RecordingSpan> }

    struct TextField { text: String }
}

const TABLES: [TableSearch; 10] = [
    TableSearch {
        table: "stored_contacts",
        key: "contact_id",
        key_prefix: "TRUE",
        columns: "call_id, started_at AS at, caller, caller_e164, number, direction, agent,
            variables",
        candidates: "tenant || '' = $1 AND (caller LIKE $2 OR caller_e164 LIKE $3
            OR number LIKE $2 OR agent LIKE $2 OR variables LIKE $2)",
        examine: |person, rows| examine(person, rows, examine_contact),
    },
    TableSearch {
        table: "stored_segments",
        key: "contact_id",
        key_prefix: "TRUE",
        columns: "call_id, (SELECT started_at FROM stored_contacts c
            WHERE c.contact_id = stored_segments.contact_id) AS at,
                target, agent,
            kind = 'ring' AND result = 'answered' AND agent IS NULL AND EXISTS (
                SELECT 1 FROM stored_contacts c CROSS JOIN stored_segments q
                WHERE c.contact_id = stored_segments.contact_id AND c.callback
                    AND q.contact_id = c.contact_id AND q.kind = 'queue'
                    AND q.started_at <= stored_segments.started_at
                    AND stored_segments.started_at < q.ended_at) AS is_callback",
        candidates: "tenant || '' = $1 AND (target LIKE $2 OR agent LIKE $2)",
        examine: |person, rows| examine(person, rows, examine_segment),
    },
    TableSearch {
        table: "stored_dispositions",
        key: "set_at",
        key_prefix: "tenant = $1",
        columns: "call_id, set_at AS at, note AS text",
        candidates: "note LIKE $2",
        examine: |person, rows| examine(person, rows, examine_note),
    },
    TableSearch {
        table: "stored_evaluation_notes",
        key: "note_id",
        key_prefix: "TRUE",
        columns: "(SELECT call_id FROM stored_evaluations e
                WHERE e.evaluation_id = stored_evaluation_notes.evaluation_id) AS call_id,
                (SELECT call_started_at FROM stored_evaluations e
                WHERE e.evaluation_id = stored_evaluation_notes.evaluation_id) AS at,
                note AS text",
        candidates: "tenant = $1 AND note LIKE $2",
        examine: |person, rows| examine(person, rows, examine_note),
    },
    // A recording can outlive its contact.
    TableSearch {
        table: "stored_recordings",
        key: "recording_id",
        key_prefix: "tenant = $1",
        columns: "call_id, call_started_at AS at, caller, caller_e164, number, direction, agents",
        candidates: "(caller LIKE $2 OR caller_e164 LIKE $3 OR number LIKE $2 OR agents LIKE $2)",
        examine: |person, rows| examine(person, rows, examine_recording),
    },
    TableSearch {
        table: "recording_timelines",
        key: "recording_id",
        key_prefix: "tenant = $1",
        columns: "(SELECT call_id FROM stored_recordings r
                WHERE r.tenant = $1 AND r.recording_id = recording_timelines.recording_id)
                AS call_id,
                (SELECT call_started_at FROM stored_recordings r
                WHERE r.tenant = $1 AND r.recording_id = recording_timelines.recording_id) AS at,
                spans",
        candidates: "spans LIKE $3",
        examine: |person, rows| examine(person, rows, examine_timeline),
    },
    TableSearch {
        table: "recording_participants",
        key: "recording_id",
        key_prefix: "tenant = $1",
        columns: "(SELECT call_id FROM stored_recordings r
                WHERE r.tenant = $1 AND r.recording_id = recording_participants.recording_id)
                AS call_id,
                (SELECT call_started_at FROM stored_recordings r
                WHERE r.tenant = $1 AND r.recording_id = recording_participants.recording_id) AS at,
                name AS text",
        candidates: "kind || '' = 'callback' AND name LIKE $2",
        examine: |person, rows| examine(person, rows, examine_caller),
    },
    // A voicemail can outlive its contact too.
    TableSearch {
        table: "stored_transcripts",
        key: "voicemail_id",
        key_prefix: "tenant = $1 AND voicemail_id IS NOT NULL",
        columns: "call_id, started_at AS at, caller AS text",
        candidates: "caller LIKE $2",
        examine: |person, rows| examine(person, rows, examine_caller),
    },
    // A text message is erased under its own ID, because it may belong to another person's call.
    TableSearch {
        table: "sms_messages",
        key: "position",
        key_prefix: "tenant = $1",
        columns: "message_id AS call_id, created_at AS at, number, text, variables",
        candidates: "(number LIKE $3 OR text LIKE $2 OR variables LIKE $2)",
        examine: |person, rows| examine(person, rows, examine_message),
    },
    // An event can outlive its contact. Payloads have so many digits that `$2` would select all. The
    // table has only a week's events, and no index of numbers.
    TableSearch {
        table: "webhook_deliveries",
        key: "delivery_id",
        key_prefix: "TRUE",
        columns: "call_id, occurred_at AS at, body AS text",
        candidates: "body LIKE $3
            AND webhook_id + 0 IN (SELECT webhook_id FROM webhooks WHERE tenant = $1)",
        examine: |person, rows| examine(person, rows, examine_webhook_event),
    },
];

/// The table that exists from schema version 2.
const SCRIPT_ANSWERS: TableSearch = TableSearch {
    table: "stored_script_answers",
    key: "set_at",
    key_prefix: "tenant = $1",
    columns: "call_id, set_at AS at, value AS text",
    candidates: "value LIKE $2",
    examine: |person, rows| examine(person, rows, examine_note),
};

pub(super) async fn find(db: &Database, search: &NumberSearch) -> Result<ErasedHistory, Error> {
    let person = PersonNumber::new(search);
    let tenant = TenantName::new(&search.tenant);
    // This comes first, because a reindex that ends later adds rows behind the search.
    let is_reindex_pending = db.pending_reindexes(tenant).await? > 0;

    let (mut by_call, mut truncated) = (BTreeMap::<u64, Vec<ErasedCall>>::new(), false);
    let script_answers = db.has_journal_tables().await?.then_some(&SCRIPT_ANSWERS);
    let index = NumberIndex::new(db, &person).await?;
    'tables: for table in TABLES.iter().chain(script_answers) {
        let indexed = index.candidates(table.table, 4).await?;
        let mut after = None;
        loop {
            let (rows, last) = match &indexed {
                Some(rows) => (table.among(db, tenant, &person, rows).await?, None),
                None => table.page(db, tenant, &person, after).await?,
            };
            for found in (table.examine)(&person, rows)? {
                truncated = by_call.len() >= ERASED_CALLS_MAX && !by_call.contains_key(&found.call);
                if truncated {
                    break 'tables;
                } else if found.from_ms <= search.until_ms {
                    by_call.entry(found.call).or_default().push(found);
                }
            }
            after = last;
            if after.is_none() {
                break;
            }
        }
    }
    let mut calls = Vec::new();
    for (call, found) in by_call {
        let sql = "SELECT started_at FROM stored_contacts WHERE tenant = $1 AND call_id = $2";
        let contacts: Vec<Time> =
            db.fetch_all(sql, &[tenant.into(), columns::call_id(call).into()]).await?;
        let recordings = recordings_of_call(db, tenant, call).await?;
        for found in found {
            let arrivals = contacts.iter().map(|Time(ms)| *ms);
            let arrivals = arrivals.chain(recordings.iter().map(|it| it.call_started_ms));
            let next = arrivals.filter(|ms| *ms > found.from_ms).min();
            calls.push(found.bounded(search.until_ms, next));
        }
    }

    let calls = merge_calls(calls);
    let recordings = preview_erasure(db, tenant, &calls).await?;
    Ok(ErasedHistory {
        found: Some(FoundCalls { calls, truncated }),
        quarantined_recordings: db.count_quarantined(tenant).await?,
        campaign_contacts: crate::campaigns::count_contacts(db, tenant, search).await?,
        is_reindex_pending,
        ..recordings
    })
}

/// Returns the parameters `$1` to `$3`.
fn search_params(tenant: TenantName<&str>, person: &PersonNumber) -> Vec<Value> {
    let exact = format!("%{}%", person.suffix());
    vec![tenant.into(), loose_pattern(person).into(), exact.into()]
}

impl TableSearch {
    /// Returns the candidates among the rows of a subquery of the [`NumberIndex`].
    async fn among(
        &self,
        db: &Database,
        tenant: TenantName<&str>,
        person: &PersonNumber,
        rows: &str,
    ) -> Result<ResultSet, Error> {
        let Self { table, key_prefix, columns, candidates, .. } = self;
        let mut params = search_params(tenant, person);
        params.push(person.suffix().into());
        let sql = format!(
            "SELECT {columns} FROM {rows} {table} WHERE {ALL_USED} AND {key_prefix} AND {candidates}"
        );
        db.result_set(&sql, &params).await
    }

    /// Returns the candidates in the page after a key, and the page's last key unless it is the
    /// last page.
    async fn page(
        &self,
        db: &Database,
        tenant: TenantName<&str>,
        person: &PersonNumber,
        after: Option<Value>,
    ) -> Result<(ResultSet, Option<Value>), Error> {
        let Self { table, key, key_prefix, columns, candidates, .. } = self;
        let mut params = search_params(tenant, person);
        let mut range = format!("{ALL_USED} AND {key_prefix}");
        if let Some(after) = after {
            params.push(after);
            range += &format!(" AND {key} > $4");
        }
        let sql = format!(
            "SELECT {key} FROM {table} WHERE {range} ORDER BY {key} LIMIT 1 OFFSET {PAGE_ROWS}"
        );
        let last: Option<Value> = db.fetch_optional(&sql, &params).await?;
        if let Some(last) = &last {
            params.push(last.clone());
            range += &format!(" AND {key} <= ${}", params.len());
        }
        let sql = format!("SELECT {columns} FROM {table} WHERE {range} AND {candidates}");
        Ok((db.result_set(&sql, &params).await?, last))
    }
}

/// Decodes a table's candidates, and lets `select` say what must be erased because of each.
fn examine<T: Decode>(
    person: &PersonNumber,
    rows: ResultSet,
    select: fn(&PersonNumber, &T, ErasedCall) -> ErasedCall,
) -> Result<Vec<ErasedCall>, Error> {
    let keys: Vec<CallKey> = rows.clone().decode()?;
    let found = keys.into_iter().zip(rows.decode()?).filter_map(|(key, row)| {
        let call = u64::from_str_radix(&key.call_id?, 16).ok()?;
        select(person, &row, ErasedCall::new(call, key.at?)).completed()
    });
    Ok(found.collect())
}

fn examine_numbers(person: &PersonNumber, row: &CallNumbers, found: ErasedCall) -> ErasedCall {
    ErasedCall {
        caller: person.is_caller(&row.caller, &row.caller_e164),
        number: row.direction != "inbound" && person.is(&row.number),
        ..found
    }
}

fn examine_contact(person: &PersonNumber, row: &ContactFields, found: ErasedCall) -> ErasedCall {
    ErasedCall {
        connected_party: person.is_party(&row.agent),
        variables: has_value_with(person, &parse_json(&row.variables)),
        ..examine_numbers(person, &row.numbers, found)
    }
}

fn examine_segment(person: &PersonNumber, row: &SegmentFields, found: ErasedCall) -> ErasedCall {
    ErasedCall {
        caller: row.is_callback && person.is(&row.target),
        targets: person.is_party(&row.target),
        connected_party: person.is_party(&row.agent),
        ..found
    }
}

fn examine_recording(
    person: &PersonNumber,
    row: &RecordingFields,
    found: ErasedCall,
) -> ErasedCall {
    ErasedCall {
        connected_party: row.agents.iter().any(|agent| person.is_party(agent)),
        ..examine_numbers(person, &row.numbers, found)
    }
}

fn examine_timeline(person: &PersonNumber, row: &Timeline, found: ErasedCall) -> ErasedCall {
    ErasedCall { targets: row.spans.iter().any(|span| person.is_party(&span.party)), ..found }
}

fn examine_caller(person: &PersonNumber, row: &TextField, found: ErasedCall) -> ErasedCall {
    ErasedCall { caller: person.is(&row.text), ..found }
}

fn examine_message(person: &PersonNumber, row: &MessageFields, found: ErasedCall) -> ErasedCall {
    ErasedCall {
        caller: person.is(&row.number),
        variables: person.occurs_in(&row.text)
            || has_value_with(person, &parse_json(&row.variables)),
        ..found
    }
}

fn examine_note(person: &PersonNumber, row: &TextField, found: ErasedCall) -> ErasedCall {
    if person.occurs_in(&row.text) { found.with_notes() } else { found }
}

fn examine_webhook_event(person: &PersonNumber, row: &TextField, found: ErasedCall) -> ErasedCall {
    let body = parse_json(&row.text);
    let text = |field: &str| body["data"][field].as_str().unwrap_or_default();
    let is_in_notes =
        person.occurs_in(text("note")) || has_value_with(person, &body["data"]["answers"]);
    let found = if is_in_notes { found.with_notes() } else { found };
    ErasedCall {
        caller: person.is_caller(text("caller"), text("caller_e164")),
        number: text("direction") != "inbound" && person.is(text("number")),
        connected_party: person.is_party(text("agent")),
        variables: has_value_with(person, &body["data"]["variables"]),
        ..found
    }
}

fn parse_json(text: &str) -> Json {
    serde_json::from_str(text).unwrap_or_default()
}

fn has_value_with(person: &PersonNumber, variables: &Json) -> bool {
    let values = variables.as_object().into_iter().flat_map(|variables| variables.values());
    values.filter_map(Json::as_str).any(|value| person.occurs_in(value))
}

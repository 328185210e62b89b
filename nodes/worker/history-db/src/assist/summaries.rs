//! Stores the summaries that are suggested to agents, and what the agents make of them.

use api_types::{
    TenantName,
    v1::{
        AssistSource, AssistTask, ContactSummary, NewSummary, SummaryKey, SummaryReview,
        SummaryState, SummaryStatement, journal_total::Kind,
    },
};
use serde_json::{Value as Json, json};

use crate::{
    Database, Error, Transaction, Value, columns,
    statement::{Statement, hex_id_list, with_key},
    visibility::is_recording_visible,
};

/// The values of the column `source`.
pub(super) const RECORDING: &str = "recording";
pub(super) const CONVERSATION: &str = "conversation";

/// The values of the column `state`.
const STATES: [(SummaryState, &str); 4] = [
    (SummaryState::Suggested, "suggested"),
    (SummaryState::Accepted, "accepted"),
    (SummaryState::Edited, "edited"),
    (SummaryState::Dismissed, "dismissed"),
];

const BY_KEY: &str = "SELECT @columns FROM stored_summaries
    WHERE tenant = $1 AND source_id = $2 AND source = $3 AND call_id = $4 AND agent = $5";

/// The reason, the outcome and the follow-up.
type Statements = [Option<SummaryStatement>; 3];

sql_row! {
    struct SummaryRow {
        summary_id: u64 as Hex,
        created_ms: u64,
        agent: String,
        state: String as OrDefault,
        suggested_disposition: String as OrDefault,
        statements: String,
    }
}

pub(super) async fn read(
    db: &Database,
    tenant: TenantName<&str>,
    key: &SummaryKey,
) -> Result<Option<ContactSummary>, Error> {
    let row: Option<SummaryRow> = db.fetch_optional(BY_KEY, &key_params(tenant, key)).await?;
    Ok(row.map(SummaryRow::into_summary))
}

/// Stores a suggestion. It replaces only one that has no text, because the model had failed.
pub(super) async fn store(
    db: &Database,
    tenant: TenantName<&str>,
    new: &NewSummary,
) -> Result<Option<ContactSummary>, Error> {
    let (Some(key), Some(summary)) = (&new.key, &new.summary) else { return Ok(None) };
    let (source, source_id) = source_of(key);
    let exists = match source {
        RECORDING => {
            "SELECT 1 FROM stored_recordings WHERE tenant = $1 AND recording_id = $2 AND NOT is_discarded"
        }
        _ => "SELECT 1 FROM stored_conversations WHERE tenant || '' = $1 AND conversation_id = $2",
    };
    let mut tx = db.begin_for(tenant).await?;
    if tx.fetch_optional::<i64>(exists, &with_key(tenant, source_id, [])).await?.is_none() {
        return tx.rollback().await.map(|()| None);
    }

    let statements = [summary.reason.clone(), summary.outcome.clone(), summary.follow_up.clone()];
    let row = vec![
        ("tenant", tenant.into()),
        ("summary_id", columns::call_id(summary.id).into()),
        ("source", source.into()),
        ("source_id", columns::call_id(source_id).into()),
        ("call_id", columns::call_id(key.contact).into()),
        ("agent", key.agent.as_str().into()),
        ("team", columns::name(&new.team)),
        ("queue", columns::name(&new.queue)),
        ("created_ms", columns::duration(summary.created_at_ms)),
        ("state", columns::name(state_name(summary.state()))),
        ("suggested_disposition", columns::name(&summary.suggested_disposition)),
        ("statements", format_statements(&statements)),
    ];
    let replace = "ON CONFLICT (tenant, source_id, source, call_id, agent) DO UPDATE SET
        state = excluded.state, statements = excluded.statements,
        suggested_disposition = COALESCE(stored_summaries.suggested_disposition, excluded.suggested_disposition)
        WHERE stored_summaries.state IS NULL";
    tx.insert("stored_summaries", vec![row], replace).await?;
    let stored: Option<SummaryRow> = tx.fetch_optional(BY_KEY, &key_params(tenant, key)).await?;
    tx.commit().await.map(|()| stored.map(SummaryRow::into_summary))
}

/// Applies an agent's review. A summary that has once been changed stays `edited`.
pub(super) async fn review(
    db: &Database,
    tenant: TenantName<&str>,
    review: &SummaryReview,
) -> Result<Option<ContactSummary>, Error> {
    let Some(request) = &review.request else { return Ok(None) };
    let own = "tenant = $1 AND summary_id = $2 AND agent = $3 AND state IS NOT NULL";
    let params = with_key(tenant, request.id, [review.agent.as_str().into()]);
    let mut tx = db.begin_for(tenant).await?;
    let sql = format!("SELECT @columns FROM stored_summaries WHERE {own}");
    let Some(row) = tx.fetch_optional::<SummaryRow>(&sql, &params).await? else {
        return tx.rollback().await.map(|()| None);
    };

    let old = parse_statements(&row.statements);
    let texts = [&request.reason, &request.outcome, &request.follow_up];
    let new: Statements = std::array::from_fn(|index| {
        let citations = old[index].as_ref().map(|it| it.citations.clone()).unwrap_or_default();
        Some(SummaryStatement { text: texts[index].clone(), citations })
            .filter(|it| !it.text.is_empty())
    });
    let summary = row.into_summary();
    let state = match summary.state() {
        _ if new.iter().all(Option::is_none) => SummaryState::Dismissed,
        SummaryState::Suggested | SummaryState::Accepted if new == old => SummaryState::Accepted,
        _ => SummaryState::Edited,
    };

    let sql = format!("UPDATE stored_summaries SET state = $4, statements = $5 WHERE {own}");
    tx.execute(&sql, &[params, vec![state_name(state).into(), format_statements(&new)]].concat())
        .await?;
    tx.count(tenant, Kind::SummaryReviews, "", 1);
    tx.commit().await?;
    let [reason, outcome, follow_up] = new;
    Ok(Some(ContactSummary { state: state.into(), reason, outcome, follow_up, ..summary }))
}

/// Lists the confirmed summaries. The node has checked the access to a conversation.
pub(super) async fn list(
    db: &Database,
    task: &AssistTask,
    source: &AssistSource,
) -> Result<Vec<ContactSummary>, Error> {
    let mut statement = Statement::new(db, TenantName::new(&task.tenant));
    let mut condition = match source.conversation_id {
        0 => format!(
            "source = '{RECORDING}' AND call_id = {}",
            statement.bind(columns::call_id(source.call_id))
        ),
        id => format!(
            "source = '{CONVERSATION}' AND source_id = {}",
            statement.bind(columns::call_id(id))
        ),
    };
    if let Some(visibility) = &task.visibility {
        condition += &format!(" AND {}", is_recording_visible(&mut statement, visibility, "s"));
    }
    if let Some(agent) = super::only_as_agent(task) {
        condition += &format!(" AND agent = {}", statement.bind(agent.as_str()));
    }

    let sql = format!(
        "SELECT @columns FROM (SELECT a.*, source_id AS recording_id FROM stored_summaries a) s
        WHERE tenant = $1 AND {condition} AND state IN ('accepted', 'edited') ORDER BY created_ms, summary_id"
    );
    let rows: Vec<SummaryRow> = statement.fetch_all(&sql).await?;
    Ok(rows.into_iter().map(SummaryRow::into_summary).collect())
}

pub(super) async fn delete(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    source: &str,
    ids: &[u64],
) -> Result<(), Error> {
    let sql = format!(
        "DELETE FROM stored_summaries WHERE tenant = $1 AND source_id IN {} AND source = $2",
        hex_id_list(ids)
    );
    tx.execute(&sql, &[tenant.into(), source.into()]).await.map(drop)
}

impl SummaryRow {
    fn into_summary(self) -> ContactSummary {
        let [reason, outcome, follow_up] = parse_statements(&self.statements);
        let state = STATES.iter().find(|(_, name)| *name == self.state);
        ContactSummary {
            id: self.summary_id,
            agent: self.agent,
            state: state.map_or(0, |(state, _)| (*state).into()),
            reason,
            outcome,
            follow_up,
            suggested_disposition: self.suggested_disposition,
            created_at_ms: self.created_ms,
        }
    }
}

fn state_name(state: SummaryState) -> &'static str {
    STATES.iter().find(|(known, _)| *known == state).map_or("", |(_, name)| name)
}

const fn source_of(key: &SummaryKey) -> (&'static str, u64) {
    if key.conversation == 0 {
        (RECORDING, key.recording)
    } else {
        (CONVERSATION, key.conversation)
    }
}

fn key_params(tenant: TenantName<&str>, key: &SummaryKey) -> Vec<Value> {
    let (source, id) = source_of(key);
    with_key(
        tenant,
        id,
        [source.into(), columns::call_id(key.contact).into(), key.agent.as_str().into()],
    )
}

fn format_statements(statements: &Statements) -> Value {
    let fields = |it: &SummaryStatement| json!([columns::stored_text(&it.text), it.citations]);
    Json::from_iter(statements.iter().map(|it| it.as_ref().map(fields))).to_string().into()
}

fn parse_statements(text: &str) -> Statements {
    let statements: [Option<(String, Vec<u32>)>; 3] =
        serde_json::from_str(text).unwrap_or_default();
    statements.map(|it| it.map(|(text, citations)| SummaryStatement { text, citations }))
}

//! Searches transcripts, newest first.
//!
//! A full-text index returns its matches in no useful order, so all of them must be read and sorted.
//! A search therefore goes back in time in windows that double in length, until its page is full. A
//! common word fills the page from the first day, and a rare word has few matches in any window.

use std::collections::{BTreeMap, BTreeSet};

use api_types::{
    erasure::is_external_party,
    v1::{
        HistoryPagePosition, SearchTranscriptsRequest, SearchTranscriptsResponse, Transcript,
        TranscriptQueryTask,
    },
};
use speech_text::SearchQuery;

use super::{
    is_in_period, is_visible, tenant_of,
    text_conditions::TextConditions,
    tokens::{self, TokenQuery, Tokenizer},
    transcript_rows,
};
use crate::{
    Database, Dialect, Error, Value,
    columns::{self, signed, unsigned},
    row::Time,
    statement::{Statement, distinct_values},
    value::DAY_MS,
};

/// The length of the longest window, each of whose days is a token of the query.
const WINDOW_DAYS_MAX: u64 = 64;
/// The most agents and queues of a supervisor that become tokens. With more, so many transcripts
/// are visible that checking each candidate is faster.
const VISIBLE_TOKENS_MAX: usize = 200;
/// The most recordings of a supervisor's teams whose agents are looked up for one window. With
/// more, checking each candidate soon fills a page.
const TEAM_RECORDINGS_MAX: usize = 2_000;
/// The most segments of each transcript in a result.
const SEGMENTS_MAX: usize = 5;
/// The number of transcripts whose segments are in memory at once.
const TRANSCRIPTS_PER_READ: usize = 25;

/// One validated search.
struct Search<'a> {
    db: &'a Database,
    task: &'a TranscriptQueryTask,
    request: &'a SearchTranscriptsRequest,
    /// The query in each language of the tenant's transcripts. Empty if the search has only filters.
    queries: BTreeMap<String, SearchQuery>,
}

sql_row! { struct Hit { transcript_id: i64, started_ms: u64 as Time = "started_at" } }

pub(super) async fn run(
    db: &Database,
    task: &TranscriptQueryTask,
    request: &SearchTranscriptsRequest,
) -> Result<(SearchTranscriptsResponse, Option<HistoryPagePosition>), Error> {
    let queries = parse_in_all_languages(db, task, &request.query).await?;
    let search = Search { db, task, request, queries };
    let mut found = search.find().await?;
    let has_more = found.len() > task.page_size as usize;
    found.truncate(task.page_size as usize);
    let next = found.last().filter(|_| has_more).map(|last| HistoryPagePosition {
        started_ms: last.started_ms,
        contact_id: unsigned(last.transcript_id),
        ..HistoryPagePosition::default()
    });
    let mut transcripts = Vec::with_capacity(found.len());
    for chunk in found.chunks(TRANSCRIPTS_PER_READ) {
        let ids: Vec<i64> = chunk.iter().map(|hit| hit.transcript_id).collect();
        let read = transcript_rows::read(db, &ids).await?;
        transcripts.extend(read.into_iter().map(|transcript| search.excerpt(transcript)));
    }
    let page = SearchTranscriptsResponse { transcripts, next_page_token: String::new() };
    Ok((page, next))
}

/// Parses a query once for each language, because each transcript is stemmed in its own.
async fn parse_in_all_languages(
    db: &Database,
    task: &TranscriptQueryTask,
    query: &str,
) -> Result<BTreeMap<String, SearchQuery>, Error> {
    if query.trim().is_empty() {
        return Ok(BTreeMap::new());
    }
    let default = SearchQuery::parse(query, &task.language)
        .map_err(|error| Error::InvalidRequest(format!("query: {error}")))?;
    let mut queries = BTreeMap::from([(task.language.clone(), default)]);
    let languages = distinct_values("transcript_index", "language", "tenant = $1");
    let sql = format!("{languages} SELECT value FROM each_value WHERE value IS NOT NULL");
    for language in db.fetch_all::<String>(&sql, &[tenant_of(task).into()]).await? {
        queries.extend(SearchQuery::parse(query, &language).map(|it| (language, it)));
    }
    Ok(queries)
}

impl Search<'_> {
    /// Returns the page's transcripts, and one more if there is one.
    async fn find(&self) -> Result<Vec<Hit>, Error> {
        let wanted = self.task.page_size as usize + 1;
        let mut before_ms = if self.task.until_ms == 0 { u64::MAX } else { self.task.until_ms };
        if let Some(after) = &self.task.after {
            before_ms = before_ms.min(after.started_ms.saturating_add(1));
        }
        let (mut found, mut days) = (Vec::new(), 1);
        while found.len() < wanted
            && let Some(last_day) = self.last_day_before(before_ms).await?
        {
            let first_day = last_day.saturating_sub(days - 1);
            found.extend(self.find_in_days(first_day, last_day, wanted - found.len()).await?);
            (before_ms, days) = (first_day * DAY_MS, WINDOW_DAYS_MAX.min(days * 2));
        }
        Ok(found)
    }

    /// Returns the last day of the period that has a transcript before a time.
    async fn last_day_before(&self, before_ms: u64) -> Result<Option<u64>, Error> {
        let sql = "SELECT started_at FROM stored_transcripts
            WHERE tenant = $1 AND started_at >= $2 AND started_at < $3
            ORDER BY started_at DESC LIMIT 1";
        let tenant = tenant_of(self.task).into();
        let params = [tenant, Value::Time(self.task.from_ms), Value::Time(before_ms)];
        Ok(self.db.fetch_optional(sql, &params).await?.map(|Time(ms)| ms / DAY_MS))
    }

    async fn find_in_days(
        &self,
        first_day: u64,
        last_day: u64,
        limit: usize,
    ) -> Result<Vec<Hit>, Error> {
        let mut statement = Statement::new(self.db, tenant_of(self.task));
        let days = (first_day..=last_day).map(|day| TokenQuery::Token(tokens::day(day)));
        let mut required = vec![TokenQuery::Any(days.collect())];
        let dialect = self.db.dialect();
        let tenant = tenant_of(self.task);
        let text = TextConditions::new(dialect, tenant, self.speakers(), &self.queries);
        required.extend(text.tokens());
        required.extend(self.filter_tokens(self.visible_tokens(first_day, last_day).await?));
        let required = TokenQuery::All(required);
        // `OFFSET 0` keeps the other conditions out of this subquery. The planner then has only the
        // full-text index to choose, and checks the sorted candidates until the page is full.
        let candidates = match dialect {
            Dialect::Sqlite => format!(
                "SELECT i.transcript_id, i.started_at FROM transcript_tokens
                CROSS JOIN transcript_index i WHERE transcript_tokens MATCH {}
                    AND i.transcript_id = transcript_tokens.rowid
                ORDER BY 2 DESC, 1 DESC LIMIT -1 OFFSET 0",
                statement.bind(required.text(Dialect::Sqlite))
            ),
            Dialect::Postgres => {
                // GIN evaluates a whole `tsquery` for every row that has any of its rarest tokens.
                // It intersects separate conditions several times faster.
                let condition = |part: &TokenQuery| {
                    let tokens = statement.bind(part.text(Dialect::Postgres));
                    format!("tokens @@ CAST({tokens} AS tsquery)")
                };
                let conditions: Vec<_> = required.conjuncts().into_iter().map(condition).collect();
                format!(
                    "SELECT transcript_id, started_at FROM transcript_index
                    WHERE {} ORDER BY 2 DESC, 1 DESC OFFSET 0",
                    conditions.join(" AND ")
                )
            }
        };
        let mut bounds =
            is_in_period(&mut statement, (self.task.from_ms, self.task.until_ms), "c.started_at");
        if let Some(after) = &self.task.after {
            let started = statement.bind(Value::Time(after.started_ms));
            let id = statement.bind(signed(after.contact_id));
            bounds = format!("{bounds} AND (c.started_at, c.transcript_id) < ({started}, {id})");
        }
        let is_visible = is_visible(&mut statement, self.task.visibility.as_ref());
        let has_text = text.sql(&mut statement);
        // `tenant || ''` keeps the planner from preferring a tenant's index to the primary key.
        let sql = format!(
            "SELECT c.@columns FROM ({candidates}) c WHERE {bounds}
                AND EXISTS (SELECT 1 FROM transcript_index x CROSS JOIN stored_transcripts t
                    WHERE x.transcript_id = c.transcript_id AND t.transcript_id = c.transcript_id
                        AND t.tenant || '' = $1 AND {has_text} AND {is_visible} LIMIT 1 OFFSET 0)
            ORDER BY c.started_at DESC, c.transcript_id DESC LIMIT {limit}"
        );
        statement.fetch_all(&sql).await
    }

    fn speakers(&self) -> &'static [&'static str] {
        match self.request.speaker.as_str() {
            "customer" => &["customer"],
            "agent" => &["agent"],
            _ => &["customer", "agent"],
        }
    }

    /// Returns a condition that every visible transcript of these days fulfils, if there is a short
    /// one. It serves only for speed. Transcripts from before schema version 2 have no tokens for
    /// their teams, so the agents of the teams' recordings stand for the teams.
    async fn visible_tokens(
        &self,
        first_day: u64,
        last_day: u64,
    ) -> Result<Option<TokenQuery>, Error> {
        let Some(visible) = &self.task.visibility else { return Ok(None) };
        let mut statement = Statement::new(self.db, tenant_of(self.task));
        let index = statement.indexed_by("recording_participants_by_name");
        let teams = statement.bind_list(&visible.teams);
        let from = statement.bind(Value::Time(first_day * DAY_MS));
        let until = statement.bind(Value::Time((last_day + 1) * DAY_MS));
        let sql = format!(
            "SELECT (SELECT r.agent FROM stored_recordings r
                WHERE r.tenant = $1 AND r.recording_id = p.recording_id)
            FROM recording_participants p {index} WHERE p.kind = 'team' AND p.name IN {teams}
                AND p.tenant = $1 AND p.started_at >= {from} AND p.started_at < {until}
            LIMIT {TEAM_RECORDINGS_MAX}"
        );
        let rows: Vec<Option<String>> = statement.fetch_all(&sql).await?;

        let mut agents: BTreeSet<&str> =
            rows.iter().map(|agent| agent.as_deref().unwrap_or_default()).collect();
        agents.extend(visible.agents.iter().map(String::as_str));
        // The index has no token for a name that looks like a phone number.
        let has_tokens = agents.iter().all(|agent| !agent.is_empty() && !is_external_party(agent));
        let is_short = (1..=VISIBLE_TOKENS_MAX).contains(&(agents.len() + visible.queues.len()));
        if rows.len() == TEAM_RECORDINGS_MAX || !has_tokens || !is_short {
            return Ok(None);
        }
        let tokenizer = Tokenizer::new(tenant_of(self.task));
        let agents = agents.into_iter().map(|agent| tokenizer.attribute("agent", agent));
        let kind = if visible.unit_queues.is_empty() { "unanswered" } else { "queue" };
        let queues = visible.queues.iter().map(|queue| tokenizer.attribute(kind, queue));
        Ok(Some(TokenQuery::Any(agents.chain(queues).map(TokenQuery::Token).collect())))
    }

    /// Returns the conditions of the filters, followed by that of the visibility.
    fn filter_tokens(&self, visible: Option<TokenQuery>) -> Vec<TokenQuery> {
        let request = self.request;
        let tokenizer = Tokenizer::new(tenant_of(self.task));
        let token = |kind: &str, name: &str| TokenQuery::Token(tokenizer.attribute(kind, name));
        let call = (request.call_id != 0).then(|| columns::call_id(request.call_id));
        let filters = [
            ("source", request.source.as_str()),
            ("source", if self.task.without_voicemail { "recording" } else { "" }),
            ("category", request.category.as_str()),
            ("agent", request.agent.as_str()),
            ("queue", request.queue.as_str()),
            ("call", call.as_deref().unwrap_or_default()),
        ];
        let set = filters.into_iter().filter(|(_, name)| !name.is_empty());
        let mut required: Vec<_> = set.map(|(kind, name)| token(kind, name)).collect();
        required.extend(visible);
        // The tokens of days are the same for all tenants, so at least one other must be required.
        if required.is_empty() && self.queries.is_empty() {
            let sources = ["recording", "voicemail"].map(|source| token("source", source));
            required.push(TokenQuery::Any(sources.into()));
        }
        required
    }

    /// Keeps only the first segments that match, with the words that do.
    fn excerpt(&self, mut transcript: Transcript) -> Transcript {
        let query = self.queries.get(&transcript.language);
        let segments = std::mem::take(&mut transcript.segments).into_iter();
        let matching = segments
            .filter(|segment| self.speakers().contains(&segment.speaker.as_str()))
            .filter_map(|mut segment| {
                let Some(query) = query else { return Some(segment) };
                segment.highlights = query.highlights(&segment.text, &transcript.language);
                (!segment.highlights.is_empty()).then_some(segment)
            });
        let segments = matching.take(SEGMENTS_MAX).collect();
        Transcript { segments, ..transcript }
    }
}

//! Finds recordings, newest first.
//!
//! One filter selects the index ranges to read, and the others are checked for each entry. Each
//! range yields at most a page of keys, and only the rows of the merged page are returned.

use api_types::{
    TenantName,
    v1::{
        CallRecording, HistoryVisibility, RecordingGap, RecordingPage, RecordingSearch,
        RecordingSpan, RecordingState,
    },
};

use super::{protection, quarantine::IS_QUARANTINED, scoped_holds::ANY_IN_FORCE};
use crate::{
    Database, Error,
    columns::{self, unsigned},
    statement::Statement,
    visibility::{has_recording_participant, is_recording_visible, visible_participants},
};

const PAGE_SIZE_DEFAULT: u32 = 100;
const PAGE_SIZE_MAX: u32 = 1_000;
/// The most teams, agents and queues of a supervisor that get a range each. With more, so many
/// recordings are visible that reading all of them in order is faster.
const VISIBLE_RANGES_MAX: usize = 100;

/// One filter of a search.
struct Filter {
    /// The condition on the recording `r`.
    condition: String,
    /// The ranges that together hold exactly the matching recordings, unless there are too many.
    ranges: Option<Vec<IndexRange>>,
}

/// A range of an index in which recordings are sorted by their start.
enum IndexRange {
    /// An index of `stored_recordings r`, and the condition that selects the range.
    Recordings { index: &'static str, condition: String },
    /// The rows of `recording_participants` with a kind and a name, which is a placeholder.
    Participant { kind: &'static str, name: String },
}

sql_row! {
    impl CallRecording {
        id: u64 as Hex = "recording_id",
        call_id: u64 as Hex,
        tenant: String,
        state: i32 as RecordingState,
        started_at_ms: u64 as Time = "started_at",
        duration_ms: u64 as OrDefault,
        direction: String as OrDefault,
        caller: String as OrDefault,
        number: String as OrDefault,
        queues: Vec<String> as JsonText,
        agents: Vec<String> as JsonText,
        size_bytes: u64 as OrDefault<Wrapping>,
        sha256: String as OrDefault,
        format: String as OrDefault = "(SELECT CASE WHEN n.name LIKE '%.wav.enc' THEN 'wav' ELSE 'ogg' END
            FROM recording_files n WHERE n.tenant = r.tenant AND n.recording_id = r.recording_id)",
        gaps: Vec<RecordingGap> as OrDefault,
        legal_hold: String as OrDefault,
        error: String as OrDefault = "COALESCE(r.job_error, r.file_error)",
        ..Self::default()
    }

    /// A recording with the columns of [`Database::newer_columns`].
    struct FoundRecording {
        recording: CallRecording,
        stopped_ms: Option<i64> = COMPUTED,
        paused_ms: Option<i64> = COMPUTED,
        one_way_ms: Option<u64> = COMPUTED,
        tenant_has_scoped_holds: bool = COMPUTED,
    }

    struct RecordingDetails {
        found: FoundRecording,
        spans: Vec<RecordingSpan> as OrDefault = "t.spans",
        speech: Vec<RecordingSpan> as OrDefault = "f.speech",
    }
}

column_type! { i32 as RecordingState, parse("text", |name| Some(parse_state(name).into())) }

impl Database {
    /// Returns a page of the recordings that match a search and that the user may see.
    #[async_macros::boxed]
    pub async fn search_recordings(
        &self,
        tenant: TenantName<&str>,
        visibility: Option<&HistoryVisibility>,
        search: &RecordingSearch,
    ) -> Result<RecordingPage, Error> {
        if search.quarantined && !self.has_quarantine_schema().await? {
            return Ok(RecordingPage::default());
        }
        let page_size = match search.page_size {
            0 => PAGE_SIZE_DEFAULT,
            size => size.min(PAGE_SIZE_MAX),
        } as usize;
        let mut statement = Statement::new(self, tenant);
        let scoped_holds = match search.only_with_legal_hold {
            true => self.scoped_hold_condition(tenant).await?,
            false => None,
        };
        let mut filters = filters(&mut statement, visibility, search, scoped_holds);
        let indexed = filters.iter().position(|filter| filter.ranges.is_some());
        let ranges = indexed.and_then(|at| filters.remove(at).ranges).unwrap_or_else(|| {
            vec![IndexRange::Recordings { index: "recordings_by_time", condition: "TRUE".into() }]
        });
        if ranges.is_empty() {
            return Ok(RecordingPage::default());
        }

        let others: String = filters.iter().map(|it| format!(" AND {}", it.condition)).collect();
        let period = period(&mut statement, search);
        let select = |(number, range): (usize, &IndexRange)| {
            let (sorted, source) = range.source(&statement, !others.is_empty());
            // A recording in quarantine has no participants.
            let hides = !search.quarantined && matches!(range, IndexRange::Recordings { .. });
            let hidden = if hides { " AND r.state <> 'quarantined'" } else { "" };
            format!(
                "SELECT * FROM (SELECT {sorted}.started_at, {sorted}.recording_id FROM {source}
                    {others}{hidden} AND {} ORDER BY 1 DESC, 2 DESC LIMIT {}) range{number}",
                period.replace('@', sorted),
                page_size + 1
            )
        };
        let selects: Vec<String> = ranges.iter().enumerate().map(select).collect();
        let sql = format!(
            "SELECT r.@columns, {} FROM ({}
             ORDER BY 1 DESC, 2 DESC LIMIT {}) page CROSS JOIN stored_recordings r
             WHERE r.tenant = $1 AND r.recording_id = page.recording_id
             ORDER BY page.started_at DESC, page.recording_id DESC",
            self.newer_columns().await?,
            selects.join(" UNION "),
            page_size + 1
        );

        // Every contact's page asks for the recordings of its call.
        let mut found: Vec<FoundRecording> = match search.call {
            0 => statement.fetch_all(&sql).await?,
            _ => statement.fetch_by_key(&sql).await?,
        };
        let has_more = found.len() > page_size;
        found.truncate(page_size);
        Ok(RecordingPage { recordings: self.complete(tenant, found).await?, has_more })
    }

    /// Returns a recording with its timeline, if the user may see it.
    #[async_macros::boxed]
    pub async fn recording(
        &self,
        tenant: TenantName<&str>,
        visibility: Option<&HistoryVisibility>,
        recording: u64,
    ) -> Result<Option<CallRecording>, Error> {
        let mut statement = Statement::new(self, tenant);
        let sql = format!(
            "SELECT r.@columns, {} FROM stored_recordings r
            LEFT JOIN recording_timelines t ON t.tenant = r.tenant AND t.recording_id = r.recording_id
            LEFT JOIN recording_files f ON f.tenant = r.tenant AND f.recording_id = r.recording_id
            WHERE {}",
            self.newer_columns().await?,
            key_condition(&mut statement, visibility, recording)
        );
        let rows: Vec<RecordingDetails> = statement.fetch_by_key(&sql).await?;
        let with_timeline = |RecordingDetails { mut found, spans, speech }| {
            found.recording.timeline = [spans, speech].concat();
            found.recording.timeline.sort_by_key(|span| span.from_ms);
            found
        };
        Ok(self.complete(tenant, rows.into_iter().map(with_timeline).collect()).await?.pop())
    }

    /// Returns the part of a [`FoundRecording`]'s select list that needs schema version 2.
    async fn newer_columns(&self) -> Result<String, Error> {
        Ok(match self.has_journal_tables().await? {
            true => format!(
                "CASE WHEN r.has_end_record THEN r.stopped_ms END AS stopped_ms,
                CASE WHEN r.has_end_record THEN r.paused_ms END AS paused_ms, r.one_way_ms,
                EXISTS ({ANY_IN_FORCE}) AS tenant_has_scoped_holds"
            ),
            false => "CAST(NULL AS BIGINT) AS stopped_ms, CAST(NULL AS BIGINT) AS paused_ms,
                CAST(NULL AS BIGINT) AS one_way_ms, FALSE AS tenant_has_scoped_holds"
                .to_owned(),
        })
    }

    /// Adds the durations and all legal holds to recordings.
    async fn complete(
        &self,
        tenant: TenantName<&str>,
        found: Vec<FoundRecording>,
    ) -> Result<Vec<CallRecording>, Error> {
        let may_be_held = found.iter().filter(|row| row.tenant_has_scoped_holds);
        let ids: Vec<u64> = may_be_held.map(|row| row.recording.id).collect();
        let mut scoped = self.scoped_holds_of(tenant, &ids).await?;

        let complete = |row: FoundRecording| {
            let mut recording = CallRecording {
                stopped_ms: row.stopped_ms.map(unsigned),
                paused_ms: row.paused_ms.map(unsigned),
                one_way_ms: row.one_way_ms,
                ..row.recording
            };
            let mut holds = protection::own_holds(&recording.legal_hold);
            holds.extend(scoped.remove(&recording.id).unwrap_or_default());
            protection::set_holds(&mut recording, holds);
            recording
        };
        Ok(found.into_iter().map(complete).collect())
    }
}

impl IndexRange {
    /// Returns the name of the table that gives the order, and the FROM and WHERE clauses.
    /// `needs_row` is true if further conditions refer to the recording `r`.
    fn source(&self, statement: &Statement<'_>, needs_row: bool) -> (&'static str, String) {
        match self {
            Self::Recordings { index, condition } => {
                let index = statement.indexed_by(index);
                ("r", format!("stored_recordings r {index} WHERE r.tenant = $1 AND {condition}"))
            }
            Self::Participant { kind, name } => {
                let index = statement.indexed_by("recording_participants_by_name");
                let join = match needs_row {
                    true => {
                        "CROSS JOIN stored_recordings r
                        WHERE r.tenant = $1 AND r.recording_id = p.recording_id AND"
                    }
                    false => "WHERE",
                };
                let range = format!("p.tenant = $1 AND p.kind = '{kind}' AND p.name = {name}");
                ("p", format!("recording_participants p {index} {join} {range}"))
            }
        }
    }
}

/// Returns the condition that `r` is the recording with this ID, and that the user may see it.
pub(super) fn key_condition(
    statement: &mut Statement<'_>,
    visibility: Option<&HistoryVisibility>,
    recording: u64,
) -> String {
    let id = statement.bind(columns::call_id(recording));
    let visible =
        visibility.map_or_else(|| "TRUE".into(), |it| is_recording_visible(statement, it, "r"));
    format!("r.tenant = $1 AND r.recording_id = {id} AND {visible}")
}

/// Returns the filters, starting with the one that usually matches the fewest recordings.
fn filters(
    statement: &mut Statement<'_>,
    visibility: Option<&HistoryVisibility>,
    search: &RecordingSearch,
    scoped_holds: Option<String>,
) -> Vec<Filter> {
    let call = (search.call != 0).then(|| columns::call_id(search.call));
    let direction = Some(&search.direction).filter(|direction| !direction.is_empty()).cloned();
    let direction = one_of(statement, "recordings_by_direction", "direction", direction.as_slice());
    // Internal calls are rarely recorded, whereas the other directions can be the majority.
    let (rare_direction, common_direction) =
        if search.direction == "internal" { (direction, None) } else { (None, direction) };
    let filters = [
        search.quarantined.then(|| partial("recordings_in_quarantine", IS_QUARANTINED)),
        one_of(statement, "recordings_by_call", "call_id", call.as_slice()),
        one_of(statement, "recordings_by_caller", "caller_key", &search.callers),
        search.only_with_legal_hold.then(|| on_hold(scoped_holds)),
        took_part(statement, "agent", &search.agent),
        search.only_with_gaps.then(|| partial("recordings_with_gaps", "r.gap_ms > 0")),
        search.only_with_stops.then(|| partial("recordings_with_stops", "r.stopped_ms > 0")),
        search
            .only_with_one_way_audio
            .then(|| partial("recordings_with_one_way_audio", "r.one_way_ms > 0")),
        search.only_with_pauses.then(|| partial("recordings_with_pauses", "r.paused_ms > 0")),
        rare_direction,
        one_of(statement, "recordings_by_number", "number_key", &search.numbers),
        took_part(statement, "queue", &search.queue),
        visibility.map(|visibility| visible(statement, visibility)),
        common_direction,
    ];
    filters.into_iter().flatten().collect()
}

/// Matches the recordings that have one of the values in an indexed column.
fn one_of(
    statement: &mut Statement<'_>,
    index: &'static str,
    column: &str,
    values: &[String],
) -> Option<Filter> {
    let values: Vec<String> = values.iter().map(|value| statement.bind(value.as_str())).collect();
    let range =
        |value| IndexRange::Recordings { index, condition: format!("r.{column} = {value}") };
    (!values.is_empty()).then(|| Filter {
        condition: format!("r.{column} IN ({})", values.join(", ")),
        ranges: Some(values.iter().map(range).collect()),
    })
}

/// Matches the recordings that a partial index holds.
fn partial(index: &'static str, condition: &str) -> Filter {
    let range = IndexRange::Recordings { index, condition: condition.to_owned() };
    Filter { condition: condition.to_owned(), ranges: Some(vec![range]) }
}

/// Matches the recordings with a legal hold. No index holds those that meet `scoped_holds`.
fn on_hold(scoped_holds: Option<String>) -> Filter {
    const OWN: &str = "r.legal_hold IS NOT NULL";
    match scoped_holds {
        Some(scoped) => Filter { condition: format!("({OWN} OR {scoped})"), ranges: None },
        None => partial("recordings_on_hold", OWN),
    }
}

fn took_part(statement: &mut Statement<'_>, kind: &'static str, name: &str) -> Option<Filter> {
    let name = (!name.is_empty()).then(|| statement.bind(name))?;
    Some(Filter {
        condition: has_recording_participant(
            "r",
            &format!("v.kind || '' = '{kind}' AND v.name = {name}"),
        ),
        ranges: Some(vec![IndexRange::Participant { kind, name }]),
    })
}

fn visible(statement: &mut Statement<'_>, visibility: &HistoryVisibility) -> Filter {
    let condition = is_recording_visible(statement, visibility, "r");
    let kinds = visible_participants(visibility);
    let is_few = kinds.iter().map(|(_, names)| names.len()).sum::<usize>() <= VISIBLE_RANGES_MAX;
    let names = kinds.into_iter().flat_map(|(kind, names)| names.iter().map(move |it| (kind, it)));
    let range = |(kind, name): (&'static str, &String)| IndexRange::Participant {
        kind,
        name: statement.bind(name.as_str()),
    };
    Filter { condition, ranges: is_few.then(|| names.map(range).collect()) }
}

/// Returns the bounds of the sort key, with `@` in place of the table's name.
fn period(statement: &mut Statement<'_>, search: &RecordingSearch) -> String {
    let is_continued = search.after_started_at_ms != 0 || search.after_id != 0;
    let after = is_continued
        .then(|| (search.after_started_at_ms, columns::call_id(search.after_id).into()));
    statement.page_bounds(
        ("@.started_at", "@.recording_id"),
        search.from_ms,
        search.until_ms,
        after,
    )
}

fn parse_state(name: &str) -> RecordingState {
    match name {
        "recording" => RecordingState::Recording,
        "processing" => RecordingState::Processing,
        "quarantined" => RecordingState::Quarantined,
        "ready" => RecordingState::Ready,
        _ => RecordingState::Unspecified,
    }
}

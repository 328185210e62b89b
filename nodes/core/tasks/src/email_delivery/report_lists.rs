//! Reads the lists that a Report document can send instead of figures, with the queries and the
//! columns of the web application's tabs. They cover the whole tenant, so no unit's report has one.

use std::collections::BTreeSet;

use api_types::{
    TenantName,
    worker_tasks::{WorkerTask as _, history},
};
use config::ReportPeriod;
use node::monotonic_clock::now_us;
use prost::Message;
use proto::v1::{
    AgentReport, AgentReportRow, CallQualityReport, CategoryReport, CountRow, CountsRequest,
    GetAgentReportRequest, GetCallQualityReportRequest, GetCategoryReportRequest,
    GetUnmatchedSpeechReportRequest, HistoryQueryTask, PlainQuery, ReportEmailColumn,
    ReportEmailLine, ReportEmailList, ReportListKind, UnmatchedSpeechReport,
};

use super::report_rows::{ROWS_MAX, ReportReader};

const PAGE_SIZE: u32 = 1_000;

impl ReportReader<'_> {
    /// Returns the report's list, or `None` if the report sends figures.
    pub(super) async fn list(
        &self,
        period: &ReportPeriod,
    ) -> Result<Option<ReportEmailList>, String> {
        Ok(Some(match self.report.list() {
            ReportListKind::Unspecified | ReportListKind::None => return Ok(None),
            ReportListKind::AgentActivity => self.agent_activity(period).await?,
            ReportListKind::Dispositions => {
                let rows = self.counts("result", period).await?.into_iter();
                list(&["disposition"], &["count"], rows.map(|it| line([it.name], [Some(it.count)])))
            }
            ReportListKind::Breaks => {
                let rows = self.counts("break", period).await?.into_iter();
                let lines = rows.map(|it| line([it.name], [it.count, it.ms].map(Some)));
                list(&["reason"], &["count", "total_time"], lines)
            }
            ReportListKind::IvrSteps => {
                let lines = self.counts("step", period).await?.into_iter().map(|it| {
                    let keys: Vec<String> =
                        it.keys.iter().map(|it| format!("{}: {}", it.key, it.count)).collect();
                    line(
                        [self.step(&it.name, it.step), keys.join(", ")],
                        [it.count, it.gave_up].map(Some),
                    )
                });
                list(&["step", "keys"], &["count", "abandoned"], lines)
            }
            ReportListKind::Categories => self.categories(period).await?,
            ReportListKind::UnmatchedSpeech => {
                let request =
                    GetUnmatchedSpeechReportRequest { limit: PAGE_SIZE, ..Default::default() };
                let report: UnmatchedSpeechReport =
                    self.query("Transcripts/GetUnmatchedSpeechReport", &request, period).await?;
                let lines = report.rows.into_iter().map(|it| {
                    line(
                        [it.text, it.declined_intent, self.step(&it.flow, it.step)],
                        [Some(it.count)],
                    )
                });
                list(&["said", "declined", "step"], &["count"], lines)
            }
            ReportListKind::CallQuality => self.call_quality(period).await?,
        }))
    }

    async fn agent_activity(&self, period: &ReportPeriod) -> Result<ReportEmailList, String> {
        let request = GetAgentReportRequest {
            agent: self.report.for_agent.clone(),
            team: self.report.for_team.clone(),
            channel: self.report.channel,
            ..Default::default()
        };
        let AgentReport { mut rows, .. } =
            self.query("History/GetAgentReport", &request, period).await?;
        rows.sort_by_cached_key(|row| self.title("Agent", &row.agent).to_lowercase());
        let reasons: BTreeSet<&String> =
            rows.iter().flat_map(|row| &row.breaks).map(|it| &it.reason).collect();
        let dispositions = rows.iter().flat_map(|row| &row.dispositions);
        let dispositions: BTreeSet<&String> = dispositions.map(|it| &it.disposition).collect();

        let values = |row: &AgentReportRow| -> Vec<u64> {
            // An agent is not ready after each login, but has not taken a break.
            let taken = row.breaks.iter().filter(|it| it.reason != "logged-in");
            let breaks = taken.map(|it| it.count).sum();
            let times = reasons.iter().map(|reason| {
                row.breaks
                    .iter()
                    .filter(|it| it.reason == **reason)
                    .map(|it| it.duration_ms)
                    .sum::<u64>()
            });
            let counts = dispositions.iter().map(|name| {
                row.dispositions
                    .iter()
                    .filter(|it| it.disposition == **name)
                    .map(|it| it.count)
                    .sum::<u64>()
            });
            [row.sessions, row.logged_in_ms, breaks, row.break_ms]
                .into_iter()
                .chain(times)
                .chain(counts)
                .collect()
        };
        let mut total = values(&AgentReportRow::default());
        let mut lines = Vec::new();
        for row in &rows {
            let values = values(row);
            total
                .iter_mut()
                .zip(&values)
                .for_each(|(sum, value)| *sum = sum.saturating_add(*value));
            lines.push(line([self.title("Agent", &row.agent)], values.into_iter().map(Some)));
        }
        lines.push(line([], total.into_iter().map(Some)));

        let mut list = list(&["agent"], &["logins", "signed_in", "breaks", "break_time"], lines);
        list.columns.extend(reasons.iter().map(|reason| column("break", reason)));
        list.columns.extend(dispositions.iter().map(|name| column("disposition", name)));
        Ok(list)
    }

    async fn categories(&self, period: &ReportPeriod) -> Result<ReportEmailList, String> {
        let request = GetCategoryReportRequest {
            queue: self.report.for_queue.clone(),
            agent: self.report.for_agent.clone(),
            ..Default::default()
        };
        let CategoryReport { rows, total } =
            self.query("Transcripts/GetCategoryReport", &request, period).await?;
        let lines = rows.into_iter().chain(total).map(|row| {
            let metrics = row.metrics.unwrap_or_default();
            let per_call =
                |count: u32| (u64::from(count) * 100 + row.calls / 2).checked_div(row.calls);
            let values = [
                Some(row.calls),
                scaled(row.share, 1_000.0),
                scaled(metrics.agent_talk_share, 1_000.0),
                api_types::call_statistics::permille(metrics.silence_ms, metrics.conversation_ms),
                per_call(metrics.agent_interruptions),
                per_call(metrics.customer_interruptions),
            ];
            line((!row.category.is_empty()).then(|| self.title("Category", &row.category)), values)
        });
        let columns = [
            "count",
            "share",
            "talk_share",
            "silence",
            "agent_interruptions",
            "customer_interruptions",
        ];
        Ok(list(&["category"], &columns, lines))
    }

    /// Returns the ranking of the agents, and then that of the trunks unless one agent is wanted.
    async fn call_quality(&self, period: &ReportPeriod) -> Result<ReportEmailList, String> {
        let agent = &self.report.for_agent;
        let mut lines = Vec::new();
        for group in ["agent"].into_iter().chain(agent.is_empty().then_some("trunk")) {
            let request = GetCallQualityReportRequest {
                group_by: group.into(),
                agent: agent.clone(),
                ..Default::default()
            };
            let report: CallQualityReport =
                self.query("History/GetCallQualityReport", &request, period).await?;
            lines.extend(report.rows.into_iter().map(|row| {
                let labels = match group {
                    "agent" => [self.title("Agent", &row.name), String::new()],
                    _ => [String::new(), row.name],
                };
                let counts = [row.legs, row.poor, row.dropped, row.failed].map(Some);
                let losses = [row.received_loss, row.received_late, row.sent_loss]
                    .map(|it| scaled(it, 10_000.0));
                let times = [Some(row.no_audio_ms), Some(row.round_trip_ms).filter(|ms| *ms > 0)];
                line(
                    labels,
                    [scaled(row.mos, 100.0)].into_iter().chain(counts).chain(losses).chain(times),
                )
            }));
        }
        let columns = [
            "mos",
            "legs",
            "poor",
            "dropped",
            "not_connected",
            "lost_in",
            "late_in",
            "lost_out",
            "no_audio",
            "round_trip",
        ];
        Ok(list(&["agent", "trunk"], &columns, lines))
    }

    async fn counts(&self, of: &str, period: &ReportPeriod) -> Result<Vec<CountRow>, String> {
        let ReportPeriod { from_ms, until_ms, .. } = *period;
        let request = CountsRequest { of: of.to_owned(), from_ms, until_ms, ..Default::default() };
        let reply = self.shards.counts(TenantName::new(self.tenant).display_name(), request).await;
        reply.map(|reply| reply.tallies).map_err(|status| status.message().to_owned())
    }

    /// Runs a plain query, and returns all of its pages as one response.
    async fn query<R: Message + Default>(
        &self,
        method: &str,
        request: &impl Message,
        period: &ReportPeriod,
    ) -> Result<R, String> {
        let query = PlainQuery { method: method.to_owned(), request: request.encode_to_vec() };
        let mut task = HistoryQueryTask {
            tenant: TenantName::new(self.tenant).display_name().to_owned(),
            from_ms: period.from_ms,
            until_ms: period.until_ms,
            now_ms: now_us() / 1_000,
            page_size: PAGE_SIZE,
            channel: self.report.channel,
            ..HistoryQueryTask::default()
        };
        let mut response = R::default();
        for _ in 0..ROWS_MAX / PAGE_SIZE as usize {
            let page =
                self.dispatcher.run(history::Plain(query.clone()).with_context(task.clone()));
            let (page, next) = page.await.map_err(|error| error.to_string())?;
            response.merge(&page[..]).map_err(|error| error.to_string())?;
            if next.is_none() {
                return Ok(response);
            }
            task.after = next;
        }
        Err(format!("the list has more than {ROWS_MAX} rows; limit it to a team or an agent"))
    }

    fn title(&self, kind: &str, name: &str) -> String {
        let title = self.documents.title(kind, self.tenant, name);
        if title.is_empty() { name } else { title }.to_owned()
    }

    fn step(&self, flow: &str, step: u32) -> String {
        format!("{}, {step}", self.title("Flow", flow))
    }
}

fn list(
    headings: &[&str],
    columns: &[&str],
    lines: impl IntoIterator<Item = ReportEmailLine>,
) -> ReportEmailList {
    ReportEmailList {
        headings: headings.iter().map(ToString::to_string).collect(),
        columns: columns.iter().map(|key| column(key, "")).collect(),
        lines: lines.into_iter().collect(),
    }
}

fn column(key: &str, name: &str) -> ReportEmailColumn {
    ReportEmailColumn { key: key.to_owned(), name: name.to_owned() }
}

fn line(
    labels: impl IntoIterator<Item = String>,
    values: impl IntoIterator<Item = Option<u64>>,
) -> ReportEmailLine {
    let values =
        values.into_iter().map(|value| value.and_then(|it| it.try_into().ok()).unwrap_or(-1));
    ReportEmailLine { labels: labels.into_iter().collect(), values: values.collect() }
}

fn scaled(value: Option<f64>, factor: f64) -> Option<u64> {
    value.map(|value| (value * factor).round() as u64)
}

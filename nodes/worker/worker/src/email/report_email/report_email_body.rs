//! Composes the e-mail of a scheduled report: a short table in plain text and HTML, and a CSV
//! attachment with all columns. User-supplied text is always escaped.

use api_types::report_columns::ColumnFormat;
use lettre::{
    Address, Message,
    message::{Attachment, MultiPart, header::ContentType},
};
use proto::v1::{ReportEmailTask, ReportGrouping};
use sha2::{Digest as _, Sha256};

use super::{
    super::voicemail_email::common_headers,
    report_csv,
    report_table::{ReportTable, title_of},
    report_translations::ReportTranslations,
};

/// Maximum number of rows in the e-mail body.
const ROWS_MAX: usize = 50;

/// The content of a report e-mail, which is the same for all recipients.
pub(super) struct ReportEmail {
    subject: String,
    text: String,
    html: String,
    csv: Vec<u8>,
    file: String,
    id: String,
}

impl ReportEmail {
    /// Composes the e-mail for a report in the tenant's language and time zone.
    pub(super) fn compose(task: &ReportEmailTask) -> Result<Self, String> {
        let name = task.report.as_ref().map_or("", |report| report.name.as_str());
        let ReportEmailTask { cluster, tenant, first_day: first, last_day: last, .. } = task;
        let texts = ReportTranslations::of(&task.language);
        let title = if task.title.is_empty() { name } else { &task.title };
        let days = day_range(first, last);
        let zone = if task.zone.is_empty() { "UTC" } else { &task.zone };

        let table = ReportTable::of(task, texts);
        let lines = lines(&table, texts);
        let notes = notes(task, &table, texts);
        let mut heading = vec![title.to_owned(), format!("{days} ({zone})")];
        heading.extend(filter(task, texts));

        // Derive the Message-ID from a hash, so that every delivery attempt uses the same ID and
        // mail clients can detect duplicates.
        let id = Sha256::digest(format!("{cluster}/{tenant}/{name}"));
        let id: String = id[..8].iter().map(|byte| format!("{byte:02x}")).collect();
        Ok(Self {
            subject: format!("{title}: {days}"),
            text: as_text(&heading, &lines, table.headings.len(), &notes),
            html: as_html(&heading, &lines, table.headings.len(), &notes),
            csv: report_csv::write(&table, texts).map_err(|error| error.to_string())?,
            file: format!("{name}-{}.csv", task.first_day),
            id: format!("{id}.{}", task.day),
        })
    }

    /// Builds the e-mail for one recipient.
    pub(super) fn for_recipient(&self, from: &Address, to: &str) -> Result<Message, String> {
        let kind =
            ContentType::parse("text/csv; charset=utf-8").map_err(|error| error.to_string())?;
        let parts = MultiPart::mixed()
            .multipart(MultiPart::alternative_plain_html(self.text.clone(), self.html.clone()))
            .singlepart(Attachment::new(self.file.clone()).body(self.csv.clone(), kind));
        let id = format!("<{}@{}>", self.id, from.domain());
        common_headers(from, to, self.subject.clone(), id)?
            .multipart(parts)
            .map_err(|error| error.to_string())
    }
}

fn day_range(first: &str, last: &str) -> String {
    if first == last { first.to_owned() } else { format!("{first} – {last}") }
}

/// Lists the names to which a report is limited, unless its rows show them.
fn filter(task: &ReportEmailTask, texts: ReportTranslations) -> Option<String> {
    let report = task.report.as_ref()?;
    if task.list.is_some() {
        let names = [&report.for_queue, &report.for_team, &report.for_agent];
        let names: Vec<&str> =
            names.into_iter().map(String::as_str).filter(|it| !it.is_empty()).collect();
        return (!names.is_empty()).then(|| names.join(", "));
    }
    let titles: Vec<&str> = report.only.iter().map(|name| title_of(task, name)).collect();
    (report.group_by() > ReportGrouping::Name && !titles.is_empty())
        .then(|| format!("{}: {}", texts.subject(report.of()), titles.join(", ")))
}

/// Returns the table's cells: the header, the rows and then the total.
fn lines(table: &ReportTable, texts: ReportTranslations) -> Vec<Vec<String>> {
    if table.rows.is_empty() {
        return Vec::new();
    }
    let columns = table.columns.iter().enumerate().filter(|(_, column)| column.is_shown);
    let titles = columns.clone().map(|(_, column)| column.title.clone());
    let mut lines = vec![table.headings.iter().cloned().chain(titles).collect()];
    for row in table.rows.iter().take(ROWS_MAX).chain(&table.total) {
        let cells = columns.clone().map(|(index, column)| {
            let [current, earlier] = [&row.current, &row.earlier]
                .map(|values| cell(column.format, values[index], texts));
            if table.is_compared { format!("{current} ({earlier})") } else { current }
        });
        lines.push(row.labels.iter().cloned().chain(cells).collect());
    }
    lines
}

fn notes(task: &ReportEmailTask, table: &ReportTable, texts: ReportTranslations) -> Vec<String> {
    let text = |key| texts.email(key);
    let more = table.rows.len().saturating_sub(ROWS_MAX);
    let compared = match &task.compared_days[..] {
        [first, last] => day_range(first, last),
        _ => String::new(),
    };
    let notes = [
        (table.rows.is_empty(), text("no_data").to_owned()),
        (table.is_compared, text("compared").replace("{days}", &compared)),
        (more > 0, text("more").replace("{count}", &more.to_string())),
        (!table.is_complete, text("missing").to_owned()),
        (true, text("attached").to_owned()),
    ];
    notes.into_iter().filter(|(applies, _)| *applies).map(|(_, note)| note).collect()
}

/// Formats a statistic in the same way as the reports in the web application.
fn cell(format: ColumnFormat, value: Option<u64>, texts: ReportTranslations) -> String {
    let Some(value) = value else { return "–".to_owned() };
    let seconds = (value + 500) / 1_000;
    match format {
        ColumnFormat::Count => value.to_string(),
        ColumnFormat::Ratio => {
            format!("{}{}", (value + 5) / 10, texts.email("percent"))
        }
        ColumnFormat::Score => report_csv::decimal(value, 2, texts),
        ColumnFormat::Time if seconds < 3_600 => format!("{}:{:02}", seconds / 60, seconds % 60),
        ColumnFormat::Time => {
            format!("{}:{:02}:{:02}", seconds / 3_600, seconds / 60 % 60, seconds % 60)
        }
    }
}

/// Writes the text, in which the first `labels` cells of each line are aligned to the left.
fn as_text(heading: &[String], lines: &[Vec<String>], labels: usize, notes: &[String]) -> String {
    let columns = lines.first().map_or(0, Vec::len);
    let width =
        |column: usize| lines.iter().map(|line| line[column].chars().count()).max().unwrap_or(0);
    let widths: Vec<usize> = (0..columns).map(width).collect();
    let line = |cells: &Vec<String>| {
        let cells = cells.iter().zip(&widths).enumerate().map(|(at, (cell, &width))| match at {
            0 => format!("{cell:<width$}"),
            _ if at < labels => format!("  {cell:<width$}"),
            _ => format!("  {cell:>width$}"),
        });
        cells.collect::<String>()
    };
    let table: Vec<String> = lines.iter().map(line).collect();
    let parts = [heading.join("\r\n"), table.join("\r\n"), notes.join("\r\n")];
    let parts: Vec<String> = parts.into_iter().filter(|part| !part.is_empty()).collect();
    parts.join("\r\n\r\n") + "\r\n"
}

fn as_html(heading: &[String], lines: &[Vec<String>], labels: usize, notes: &[String]) -> String {
    let rows = lines.iter().enumerate().map(|(row, cells)| {
        let tag = if row == 0 { "th" } else { "td" };
        let cells = cells.iter().enumerate().map(|(column, cell)| {
            let side = if column < labels { "left" } else { "right" };
            format!(
                "<{tag} style=\"text-align:{side};padding:4px 12px 4px 0\">{}</{tag}>",
                escaped(cell)
            )
        });
        format!("<tr>{}</tr>\r\n", cells.collect::<String>())
    });
    let paragraph = |lines: &[String]| {
        let lines: Vec<String> = lines.iter().map(|line| escaped(line)).collect();
        format!("<p>{}</p>\r\n", lines.join("<br>"))
    };
    let rows: String = rows.collect();
    let table = if rows.is_empty() { rows } else { format!("<table>\r\n{rows}</table>\r\n") };
    format!("<!doctype html>\r\n{}{table}{}", paragraph(heading), paragraph(notes))
}

fn escaped(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}

#[cfg(test)]
mod tests {
    use config::ReportSchedule;
    use proto::v1::{
        CallerCounts, Counts, IntervalRecord, Report, ReportEmailRow, ReportFigures,
        ReportFrequency, StatsReply,
    };

    use super::*;

    fn composed(
        title: &str,
        language: &str,
        every: ReportFrequency,
        rows: &[(&str, u64)],
    ) -> (ReportEmail, String) {
        let report = Report { name: "daily".into(), every: every.into(), ..Report::default() };
        let row = |(name, answered): &(&str, u64)| IntervalRecord {
            name: (*name).to_owned(),
            counts: Some(Counts {
                offered: answered + 1,
                answered: *answered,
                wait_ms: 12_900 * answered,
                within_threshold: *answered,
                ..Counts::default()
            }),
            ..IntervalRecord::default()
        };
        let reply = StatsReply {
            rows: rows.iter().map(row).collect(),
            complete: true,
            ..StatsReply::default()
        };
        let period = ReportSchedule::new(&report, "")
            .due_on(20_811)
            .expect("the report is due on this Thursday");
        let [first_day, last_day] = period.days;
        let task = ReportEmailTask {
            cluster: "c".into(),
            title: title.into(),
            language: language.into(),
            day: period.day,
            first_day,
            last_day,
            report: Some(report),
            stats: Some(reply),
            ..ReportEmailTask::default()
        };
        let email = ReportEmail::compose(&task).expect("the write succeeds");
        let from = "cordboard@example.com".parse().expect("the sender address is valid");
        let mail = email
            .for_recipient(&from, "lead@example.com")
            .expect("the e-mail is built")
            .formatted();
        (email, String::from_utf8(mail).expect("the text is ASCII"))
    }

    #[test]
    fn email_shows_statistics_and_period() {
        let (email, mail) =
            composed("Yesterday", "en", ReportFrequency::Day, &[("support", 99), ("sales", 0)]);
        assert_eq!(
            email.text,
            "Yesterday\r\n2026-12-23 (UTC)\r\n\r\n\
             Queues   Offered  Answered  Abandon rate  Service level   ASA\r\n\
             sales          1         0            0%             0%     –\r\n\
             support      100        99            0%            99%  0:13\r\n\
             All          101        99            0%            98%  0:13\r\n\r\n\
             The attached file contains the full report.\r\n"
        );
        for part in [
            "Subject: Yesterday: 2026-12-23\r\n",
            "filename=\"daily-2026-12-23.csv\"",
            "Auto-Submitted: ",
        ] {
            assert!(mail.contains(part), "{part}\n{mail}");
        }
        assert!(
            email
                .html
                .contains("<td style=\"text-align:left;padding:4px 12px 4px 0\">support</td>")
        );
        let (again, _) = composed("Yesterday", "en", ReportFrequency::Day, &[]);
        assert_eq!(email.id, again.id, "every delivery attempt has the same Message-ID");
        assert!(again.text.contains("There is no data for this period."), "{}", again.text);
    }

    #[test]
    fn weekly_report_shows_date_range_and_truncates_rows() {
        let names: Vec<String> = (0..60).map(|number| format!("q{number:02}")).collect();
        let rows: Vec<(&str, u64)> = names.iter().map(|name| (name.as_str(), 1)).collect();
        let (email, _) = composed("", "de", ReportFrequency::Week, &rows);
        assert_eq!(email.subject, "daily: 2026-12-17 – 2026-12-23");
        assert!(
            email.text.contains("10 weitere Zeilen") && !email.text.contains("q50"),
            "{}",
            email.text
        );
        assert_eq!(String::from_utf8_lossy(&email.csv).lines().count(), 62);
    }

    #[test]
    fn email_names_its_filter_and_its_comparison() {
        let figures = |resolved, marks_sum| {
            let callers = CallerCounts { first_contacts: 4, resolved, ..CallerCounts::default() };
            let counts = Counts { marks: 2, marks_sum, ..Counts::default() };
            Some(ReportFigures { counts: Some(counts), callers: Some(callers), goal_sum: 0 })
        };
        let row = ReportEmailRow {
            current: figures(3, 9),
            earlier: figures(2, 8),
            ..ReportEmailRow::default()
        };
        let report = Report {
            only: vec!["a".into(), "b".into()],
            columns: vec!["fcr".into(), "csat".into()],
            group_by: ReportGrouping::None.into(),
            ..Report::default()
        };
        let task = ReportEmailTask {
            report: Some(report),
            language: "en".into(),
            rows: vec![row.clone(), row],
            compared_days: vec!["2026-11-01".into(), "2026-11-30".into()],
            ..ReportEmailTask::default()
        };
        let email = ReportEmail::compose(&task).expect("the write succeeds");
        for part in ["Queues: a, b\r\n", "75% (50%)  4.50 (4.00)", "2026-11-01 – 2026-11-30."] {
            assert!(email.text.contains(part), "{part}\n{}", email.text);
        }
        assert_eq!(
            String::from_utf8_lossy(&email.csv),
            "\u{feff}Queues,FCR,CSAT,FCR (comparison),CSAT (comparison)\r\nAll,0.750,4.50,0.500,4.00\r\n"
        );
    }

    #[test]
    fn user_text_is_escaped_in_html() {
        let (email, mail) = composed("<b>&", "en", ReportFrequency::Day, &[("<script>", 1)]);
        assert!(
            email.html.contains("&lt;b&gt;&amp;") && email.html.contains("&lt;script&gt;"),
            "{}",
            email.html
        );
        assert!(!email.html.contains("<script>") && mail.contains("Subject: <b>&: 2026-12-23\r\n"));
    }
}

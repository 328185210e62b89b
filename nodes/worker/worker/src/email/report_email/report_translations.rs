//! The texts of scheduled reports in each language. They come from the translation catalogue in
//! `nodes/shared/translations`, which also supplies the statistics labels of the web application.

use proto::v1::ReportSubject;

use crate::email::translations::Texts;

/// The texts of a scheduled report in one language.
#[derive(Clone, Copy)]
pub(super) struct ReportTranslations {
    labels: Texts,
    emails: Texts,
}

impl ReportTranslations {
    /// Returns the texts for a language tag.
    pub(super) fn of(language: &str) -> Self {
        Self { labels: Texts::of_reports(language), emails: Texts::of_emails(language) }
    }

    /// Returns the heading for what a report counts, such as "Queues".
    pub(super) fn subject(self, of: ReportSubject) -> &'static str {
        self.labels.get(&["subjects", of.max(ReportSubject::Queue).word()])
    }

    pub(super) fn column(self, name: &str) -> &'static str {
        self.labels.get(&["columns", name])
    }

    /// Returns the title of a column in a list.
    pub(super) fn list(self, key: &str) -> &'static str {
        self.labels.get(&["lists", key])
    }

    /// Translates a break reason that Cordboard sets itself. The centre's own stay as they are.
    pub(super) fn break_reason(self, reason: &str) -> &str {
        self.labels.find(&["break_reasons", reason]).unwrap_or(reason)
    }

    pub(super) fn all(self) -> &'static str {
        self.labels.get(&["all"])
    }

    pub(super) fn seconds(self) -> &'static str {
        self.labels.get(&["seconds"])
    }

    /// Returns one of the texts that only e-mails use.
    pub(super) fn email(self, key: &str) -> &'static str {
        self.labels.get(&["email", key])
    }

    /// Returns the character between the cells of a CSV file.
    pub(super) fn csv_separator(self) -> u8 {
        self.emails.get(&["separators", "csv"]).bytes().next().unwrap_or(b',')
    }

    pub(super) fn decimal_separator(self) -> &'static str {
        self.emails.get(&["separators", "decimal"])
    }

    /// Names the weekday of an hour of the week, such as `1 09:00`. A date stays as it is.
    pub(super) fn interval(self, label: &str) -> String {
        let hour = label.split_once(' ').and_then(|(day, time)| {
            let index = day.parse::<usize>().ok()?.checked_sub(1)?;
            Some(format!("{} {time}", self.email("weekdays").split(' ').nth(index)?))
        });
        hour.unwrap_or_else(|| label.to_owned())
    }
}

#[cfg(test)]
mod tests {
    use api_types::report_columns::COLUMNS;

    use super::*;

    #[test]
    fn english_has_every_text_that_reports_use() {
        let subjects = ["queue", "number", "agent", "team", "region"];
        let email = [
            "percent",
            "no_data",
            "more",
            "attached",
            "missing",
            "interval",
            "channel",
            "comparison",
            "compared",
            "weekdays",
            "voice",
            "chat",
            "sms",
            "email",
        ];
        let paths = (subjects.into_iter().map(|key| ["subjects", key]))
            .chain(COLUMNS.iter().map(|column| ["columns", column.name]))
            .chain(email.map(|key| ["email", key]));
        for path in paths {
            assert_ne!(Texts::of_reports("en").get(&path), "", "{path:?}");
        }
        assert_eq!(
            ["en", "de", "fr", "ru", "tlh"].map(|language| ReportTranslations::of(language).all()),
            ["All", "Alle", "Tous", "Все", "All"]
        );
    }

    #[test]
    fn desk_takes_its_titles_from_the_catalogue() {
        let page = include_str!("../../../../../desk/pages/reports/metric-labels.ts");
        let imports = ["en", "de", "ru"]
            .map(|code| format!("import {code} from '../../../shared/translations/{code}.json'"));
        let exports = [
            "const catalogue = inUserLanguage([en, de, ru, es]);",
            "export const subjectTitles: Record<Subject, string> = catalogue.subjects;",
            "export const metricTitles: Record<MetricName, string> = catalogue.columns;",
            "export const totalTitle = catalogue.all;",
            "export const secondsUnit = catalogue.seconds;",
        ];
        for start in imports.iter().map(String::as_str).chain(exports) {
            assert!(page.lines().any(|line| line.starts_with(start)), "{start}");
        }
    }
}

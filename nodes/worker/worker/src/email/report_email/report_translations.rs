//! The texts of scheduled reports in each language. They come from the translation catalogue in
//! `nodes/shared/translations`, which also supplies the statistics labels of the web application.

use std::sync::LazyLock;

use proto::v1::ReportSubject;
use serde_json::Value;
use speech::Language;

/// The parsed catalogue files. A test checks that each of them is valid and complete.
static CATALOGUES: LazyLock<[Value; 4]> = LazyLock::new(|| {
    [
        include_str!("../../../../../shared/translations/en.json"),
        include_str!("../../../../../shared/translations/de.json"),
        include_str!("../../../../../shared/translations/fr.json"),
        include_str!("../../../../../shared/translations/ru.json"),
    ]
    .map(|json| serde_json::from_str(json).unwrap_or_default())
});

/// The texts of a scheduled report in one language.
#[derive(Clone, Copy)]
pub(super) struct ReportTranslations(&'static Value);

impl ReportTranslations {
    /// Returns the heading for what a report counts, such as "Queues".
    pub(super) fn subject(self, of: ReportSubject) -> &'static str {
        text(&self.0["subjects"][of.max(ReportSubject::Queue).word()])
    }

    pub(super) fn column(self, name: &str) -> &'static str {
        text(&self.0["columns"][name])
    }

    /// Returns the title of a column in a list.
    pub(super) fn list(self, key: &str) -> &'static str {
        text(&self.0["lists"][key])
    }

    /// Translates a break reason that Cordboard sets itself. The centre's own stay as they are.
    pub(super) fn break_reason(self, reason: &str) -> &str {
        self.0["break_reasons"][reason].as_str().unwrap_or(reason)
    }

    pub(super) fn all(self) -> &'static str {
        text(&self.0["all"])
    }

    pub(super) fn seconds(self) -> &'static str {
        text(&self.0["seconds"])
    }

    /// Returns one of the texts that only e-mails use.
    pub(super) fn email(self, key: &str) -> &'static str {
        text(&self.0["email"][key])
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

pub(super) fn texts_for(language: Language) -> ReportTranslations {
    let [english, german, french, russian] = &*CATALOGUES;
    ReportTranslations(match language {
        Language::English => english,
        Language::German => german,
        Language::French => french,
        Language::Russian => russian,
    })
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use api_types::report_columns::COLUMNS;

    use super::*;

    /// Returns the dotted key of every non-empty text in a translation file, such as
    /// `.columns.asa`.
    fn keys(prefix: &str, value: &Value) -> BTreeSet<String> {
        match value {
            Value::Object(entries) => entries
                .iter()
                .flat_map(|(key, value)| keys(&format!("{prefix}.{key}"), value))
                .collect(),
            Value::String(text) if !text.is_empty() => BTreeSet::from([prefix.to_owned()]),
            _ => BTreeSet::new(),
        }
    }

    #[test]
    fn every_language_has_exactly_the_keys_that_reports_use() {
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
        let expected: BTreeSet<String> = [".all".to_owned(), ".seconds".to_owned()]
            .into_iter()
            .chain(subjects.map(|key| format!(".subjects.{key}")))
            .chain(COLUMNS.iter().map(|column| format!(".columns.{}", column.name)))
            .chain(keys(".lists", &CATALOGUES[0]["lists"]))
            .chain(keys(".break_reasons", &CATALOGUES[0]["break_reasons"]))
            .chain(email.map(|key| format!(".email.{key}")))
            .collect();
        for catalogue in CATALOGUES.iter() {
            assert_eq!(keys("", catalogue), expected);
        }
        assert_eq!(
            Language::ALL.map(|language| texts_for(language).all()),
            ["All", "Alle", "Tous", "Все"]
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

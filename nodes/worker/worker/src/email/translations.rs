//! The texts of e-mails, from the JSON files in `nodes/shared/translations`. The build script finds
//! the files.

use std::sync::LazyLock;

use serde_json::Value;

/// The language tag and the contents of each file in one folder.
type Catalogue = Vec<(&'static str, Value)>;

/// The labels of reports, which the web application also uses.
static REPORTS: LazyLock<Catalogue> =
    LazyLock::new(|| parse(include!(concat!(env!("OUT_DIR"), "/report_texts.rs"))));
static EMAILS: LazyLock<Catalogue> =
    LazyLock::new(|| parse(include!(concat!(env!("OUT_DIR"), "/email_texts.rs"))));

/// The texts for one language tag. Each text comes from the first file that has it: that of the
/// whole tag (`es-MX`), that of its language (`es`), or the English one.
#[derive(Clone, Copy)]
pub(super) struct Texts([Option<&'static Value>; 3]);

impl Texts {
    pub(super) fn of_emails(tag: &str) -> Self {
        Self::of(&EMAILS, tag)
    }

    pub(super) fn of_reports(tag: &str) -> Self {
        Self::of(&REPORTS, tag)
    }

    /// Returns the text at a path of JSON keys, or an empty string if there is none.
    pub(super) fn get(self, path: &[&str]) -> &'static str {
        self.find(path).unwrap_or_default()
    }

    pub(super) fn find(self, path: &[&str]) -> Option<&'static str> {
        let mut files = self.0.into_iter().flatten();
        files.find_map(|file| path.iter().fold(file, |value, key| &value[*key]).as_str())
    }

    fn of(catalogue: &'static Catalogue, tag: &str) -> Self {
        let language = tag.split(['-', '_']).next().unwrap_or_default();
        Self([tag, language, "en"].map(|wanted| {
            let file = catalogue.iter().find(|(tag, _)| tag.eq_ignore_ascii_case(wanted));
            file.map(|(_, texts)| texts)
        }))
    }
}

/// Replaces placeholders such as `{name}`. A placeholder inside an inserted value stays as it is.
pub(super) fn fill(template: &str, values: &[(&str, &str)]) -> String {
    let mut parts = template.split('{');
    let mut text = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let filled = part.split_once('}').and_then(|(placeholder, rest)| {
            let (_, value) = values.iter().find(|(name, _)| *name == placeholder)?;
            Some(format!("{value}{rest}"))
        });
        text += &filled.unwrap_or_else(|| format!("{{{part}"));
    }
    text
}

/// Parses the files. A test checks that each of them is valid and complete.
fn parse(files: &[(&'static str, &str)]) -> Catalogue {
    files.iter().map(|(tag, json)| (*tag, serde_json::from_str(json).unwrap_or_default())).collect()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    /// Returns the key of every non-empty text with its placeholders, such as `.email.more {count}`.
    fn keys(prefix: &str, value: &Value) -> BTreeSet<String> {
        match value {
            Value::Object(entries) => entries
                .iter()
                .flat_map(|(key, value)| keys(&format!("{prefix}.{key}"), value))
                .collect(),
            Value::String(text) if !text.is_empty() => {
                let placeholders = text.split('{').filter_map(|part| part.split_once('}'));
                let placeholders = placeholders.map(|(name, _)| format!("{prefix} {{{name}}}"));
                placeholders.chain([prefix.to_owned()]).collect()
            }
            _ => BTreeSet::new(),
        }
    }

    #[test]
    fn every_language_has_the_keys_and_placeholders_of_english() {
        for catalogue in [&*REPORTS, &*EMAILS] {
            let english = keys("", &catalogue[0].1);
            for (tag, texts) in catalogue {
                let own = keys("", texts);
                if tag.contains('-') {
                    assert!(!own.is_empty() && own.is_subset(&english), "{tag}: {own:?}");
                } else {
                    assert_eq!(own, english, "{tag}");
                }
            }
        }
    }

    #[test]
    fn text_falls_back_to_the_language_and_then_to_english() {
        let texts = |tag| {
            [["voicemail", "duration"], ["separators", "csv"]]
                .map(|path| Texts::of_emails(tag).get(&path))
        };
        assert_eq!(texts("es"), ["Duración", ";"]);
        assert_eq!(texts("es-mx"), ["Duración", ","]);
        assert_eq!(texts("de-AT"), ["Dauer", ";"]);
        assert_eq!(texts("tlh"), ["Duration", ","]);
        assert_eq!(texts(""), ["Duration", ","]);
    }

    #[test]
    fn inserted_value_is_not_a_template() {
        assert_eq!(fill("{b} and {a} {c} {", &[("a", "{b}"), ("b", "{a}")]), "{a} and {b} {c} {");
    }
}

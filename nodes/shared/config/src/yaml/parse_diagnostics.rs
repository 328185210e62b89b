//! Collects the errors that are found while parsing YAML, and formats user input for them.

use std::{
    borrow::Cow,
    fmt::{self, Display},
    sync::Arc,
};

use api_types::v1::DocumentError;

use crate::limits::{self, ERRORS_COLLECTED_MAX};

const QUOTED_CHARS_MAX: usize = 60;

/// Collects the errors found while parsing YAML configuration. It also records the line number of
/// each field in the current document, so that later errors can point to it.
pub(crate) struct ParseDiagnostics<'a> {
    pub(crate) file: Arc<str>,
    pub(crate) document: String,
    pub(crate) errors: &'a mut Vec<DocumentError>,
    pub(crate) lines: Vec<(Cow<'static, str>, u32)>,
    /// Whether the current document uses the new name of a renamed YAML key, such as `voicemail`
    /// instead of `message`. It is then also printed with the new names.
    pub(crate) standard_keys: bool,
    /// Whether a document that omits its password keeps the stored one. See `stored_passwords`.
    pub(crate) keeps_passwords: bool,
}

impl ParseDiagnostics<'_> {
    /// Returns the line of a field in the current document, or 0 if the field is absent.
    pub(crate) fn line_of(&self, field: &str) -> u32 {
        self.lines.iter().find(|(path, _)| path == field).map_or(0, |(_, line)| *line)
    }

    /// Records an error that quotes the user's `input`, such as `"7x" is not a duration`.
    pub(crate) fn report_input(
        &mut self,
        line: u32,
        field: &str,
        input: &str,
        problem: impl Display,
        allowed: impl Display,
    ) {
        self.report(line, field, format_args!("{} {problem}", QuotedInput(input)), allowed);
    }

    /// Records that the user's `input` is none of the `allowed` values.
    pub(crate) fn report_unknown_value(
        &mut self,
        line: u32,
        field: &str,
        input: &str,
        allowed: impl Display,
    ) {
        self.report(line, field, format_args!("unknown value {}", QuotedInput(input)), allowed);
    }

    /// Records an error at a field.
    pub(crate) fn report(
        &mut self,
        line: u32,
        field: &str,
        message: impl Display,
        allowed: impl Display,
    ) {
        if self.errors.len() >= ERRORS_COLLECTED_MAX {
            return;
        }
        self.errors.push(DocumentError {
            file: self.file.to_string(),
            line,
            field: field.to_owned(),
            message: message.to_string(),
            allowed: allowed.to_string(),
            document: self.document.clone(),
        });
    }
}

/// User input formatted for an error message: quoted, shortened and with control characters
/// escaped.
pub(crate) struct QuotedInput<'a>(pub(crate) &'a str);

impl Display for QuotedInput<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let short: String = self.0.chars().take(QUOTED_CHARS_MAX).collect();
        write!(f, "{short:?}{}", if short.len() < self.0.len() { "..." } else { "" })
    }
}

/// Formats a YAML key as a path segment.
pub(crate) fn path_segment(key: &str) -> String {
    YamlPathSegment(key).to_string()
}

/// A YAML key formatted as a path segment. It is quoted unless it is a valid name.
pub(super) struct YamlPathSegment<'a>(pub(super) &'a str);

impl Display for YamlPathSegment<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if limits::is_name(self.0) {
            f.write_str(self.0)
        } else {
            write!(f, "{}", QuotedInput(self.0))
        }
    }
}

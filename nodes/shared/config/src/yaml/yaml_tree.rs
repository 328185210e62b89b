//! Parses YAML text into a tree with line numbers, continuing after errors. This module is
//! independent of document kinds.
//!
//! It uses serde-saphyr's event parser instead of serde, because serde stops at a document's first
//! error. Anchors, aliases and tags are rejected, so no input can expand beyond its own size.

use std::collections::VecDeque;

use serde_saphyr::granit_parser::{self, ErrorKind, Event, Parser, ScalarStyle, ScanError};
use unicode_normalization::{UnicodeNormalization as _, is_nfc};

use crate::limits::{DEPTH_MAX, ERRORS_COLLECTED_MAX};

/// A YAML value and the line on which it begins.
#[derive(Debug)]
pub(crate) struct YamlNode {
    pub(crate) line: u32,
    pub(crate) value: YamlValue,
}

/// The content of a YAML node.
#[derive(Debug)]
pub(crate) enum YamlValue {
    /// An empty value, `~` or `null`.
    Null,
    /// A scalar as written, so that `5000`, `"5000"` and `007` keep their characters.
    Text(String),
    /// A YAML sequence.
    List(Vec<YamlNode>),
    /// A mapping in file order, including duplicate keys.
    Map(Vec<YamlEntry>),
    /// A placeholder for a value whose error was already reported. Readers skip it, so that it
    /// causes no follow-up errors.
    Invalid,
}

/// One key and value of a YAML mapping.
#[derive(Debug)]
pub(crate) struct YamlEntry {
    pub(crate) key: String,
    pub(crate) line: u32,
    pub(crate) node: YamlNode,
}

/// An error in the YAML syntax, or the use of an unsupported YAML feature.
#[derive(Debug)]
pub(crate) struct YamlError {
    pub(crate) line: u32,
    pub(crate) message: String,
    pub(crate) allowed: &'static str,
}

/// Parses YAML text lazily, yielding one document or syntax error at a time to limit memory use.
/// After a syntax error, parsing resumes at the next document.
///
/// If the top level is a list, such as a JSON array, each item is treated as a separate document.
///
/// `nodes_left` limits the total number of YAML nodes across all files. Parsing stops with an error
/// when it runs out.
pub(crate) fn parse_yaml<'a>(
    text: &'a str,
    nodes_left: &'a mut usize,
) -> impl Iterator<Item = Result<YamlNode, YamlError>> + 'a {
    let options = granit_parser::options! {
        disallow_directives: true,
        emit_unresolved_aliases: true,
        flow_nesting_limit: DEPTH_MAX,
        block_nesting_limit: DEPTH_MAX,
    };
    let mut parser = Parser::new_from_str_with_options(text, options);
    let mut builder = YamlTreeBuilder::default();
    let mut more = true;
    let mut lines = (1..).zip(text.lines()).peekable();
    std::iter::from_fn(move || {
        while builder.ready.is_empty() && more {
            more = match parser.next_event() {
                None => false,
                Some(Ok((event, span))) => {
                    let line = line_of(span.start.line());
                    if let Some(left) = nodes_left.checked_sub(usize::from(event.is_node())) {
                        *nodes_left = left;
                        builder.handle_event(event, line);
                        true
                    } else {
                        let message = "too many keys and values in one apply".to_owned();
                        builder.abort_document(YamlError {
                            line,
                            message,
                            allowed: "smaller sets of files, applied one after another",
                        });
                        false
                    }
                }
                Some(Err(error)) => {
                    let line = line_of(error.marker().line());
                    while lines.next_if(|(number, _)| *number < line).is_some() {}
                    let tabbed = if is_tab_error(&error) {
                        lines.clone().find(|(_, text)| is_indented_with_tab(text))
                    } else {
                        None
                    };
                    builder.abort_document(match tabbed {
                        Some((line, _)) => {
                            let message =
                                "not valid YAML: the line is indented with a tab".to_owned();
                            YamlError { line, message, allowed: "spaces" }
                        }
                        None => YamlError {
                            line,
                            message: format!("not valid YAML: {}", error.info()),
                            allowed: "",
                        },
                    });
                    builder.error_count < ERRORS_COLLECTED_MAX
                        && parser.proceed_next_document().unwrap_or(false)
                }
            };
        }
        builder.ready.pop_front()
    })
}

/// Normalizes text to Unicode NFC, so that a letter such as ü has a single encoding.
fn to_nfc(text: String) -> String {
    if text.is_ascii() || is_nfc(&text) { text } else { text.nfc().collect() }
}

/// Returns whether a YAML syntax error was caused by a tab character. The tab may be on a later
/// line than the one that the error reports.
fn is_tab_error(error: &ScanError) -> bool {
    use ErrorKind::{TabInBlockIndentation, TabInIndentation, TabInPlainScalar, TabNotAllowed};
    matches!(
        error.kind(),
        TabNotAllowed | TabInBlockIndentation | TabInIndentation | TabInPlainScalar
    )
}

fn is_indented_with_tab(line: &str) -> bool {
    line.chars().take_while(|letter| letter.is_whitespace()).any(|letter| letter == '\t')
}

fn line_of(line: usize) -> u32 {
    u32::try_from(line).unwrap_or(u32::MAX)
}

/// Builds a tree for each YAML document from the parser's event stream. It tracks the lists and
/// mappings that are still open, and queues completed trees and errors until they are read.
#[derive(Default)]
struct YamlTreeBuilder {
    ready: VecDeque<Result<YamlNode, YamlError>>,
    /// The number of YAML syntax errors so far, which is limited to [`ERRORS_COLLECTED_MAX`].
    error_count: usize,
    open: Vec<OpenYamlCollection>,
    /// Whether the parser is inside a top-level list of documents.
    in_document_list: bool,
}

enum OpenYamlCollection {
    List { line: u32, items: Vec<YamlNode> },
    Map { line: u32, entries: Vec<YamlEntry>, key: Option<(String, u32)> },
}

impl YamlTreeBuilder {
    fn handle_event(&mut self, event: Event<'_>, line: u32) {
        match event {
            Event::Scalar { value: text, style, anchor_id, tag, .. } => {
                self.reject_anchor_and_tag(anchor_id, tag.is_some(), line);
                let null = matches!(style, ScalarStyle::Plain { .. })
                    && matches!(&*text, "" | "~" | "null");
                let value =
                    if null { YamlValue::Null } else { YamlValue::Text(to_nfc(text.into_owned())) };
                self.attach(YamlNode { line, value });
            }
            Event::Alias { .. } | Event::UnresolvedAlias { .. } => {
                self.push_error(
                    line,
                    "YAML aliases (*name) are not supported",
                    "the value written out in full",
                );
                self.attach(YamlNode { line, value: YamlValue::Invalid });
            }
            Event::SequenceStart { anchor_id, tag, .. } => {
                self.reject_anchor_and_tag(anchor_id, tag.is_some(), line);
                if self.open.is_empty() && !self.in_document_list {
                    self.in_document_list = true;
                } else {
                    self.open.push(OpenYamlCollection::List { line, items: Vec::new() });
                }
            }
            Event::MappingStart { anchor_id, tag, .. } => {
                self.reject_anchor_and_tag(anchor_id, tag.is_some(), line);
                self.open.push(OpenYamlCollection::Map { line, entries: Vec::new(), key: None });
            }
            Event::SequenceEnd { .. } | Event::MappingEnd { .. } => match self.open.pop() {
                Some(OpenYamlCollection::List { line, items }) => {
                    self.attach(YamlNode { line, value: YamlValue::List(items) })
                }
                Some(OpenYamlCollection::Map { line, entries, .. }) => {
                    self.attach(YamlNode { line, value: YamlValue::Map(entries) })
                }
                None => self.in_document_list = false,
            },
            _ => {}
        }
    }

    fn attach(&mut self, node: YamlNode) {
        match self.open.last_mut() {
            // A document that contains only comments is skipped.
            None if matches!(node.value, YamlValue::Null) => {}
            None => self.ready.push_back(Ok(node)),
            Some(OpenYamlCollection::List { items, .. }) => items.push(node),
            Some(OpenYamlCollection::Map { entries, key, .. }) => match key.take() {
                Some((key, line)) => entries.push(YamlEntry { key, line, node }),
                None => match node.value {
                    YamlValue::Text(text) => *key = Some((text, node.line)),
                    YamlValue::Null
                    | YamlValue::List(_)
                    | YamlValue::Map(_)
                    | YamlValue::Invalid => {
                        *key = Some((String::new(), node.line));
                    }
                },
            },
        }
    }

    fn reject_anchor_and_tag(&mut self, anchor: usize, tagged: bool, line: u32) {
        if anchor != 0 {
            self.push_error(line, "YAML anchors (&name) are not supported", "a plain value");
        }
        if tagged {
            self.push_error(line, "YAML tags (!name) are not supported", "a plain value");
        }
    }

    fn push_error(&mut self, line: u32, message: &str, allowed: &'static str) {
        if self.error_count < ERRORS_COLLECTED_MAX {
            self.error_count += 1;
            self.ready.push_back(Err(YamlError { line, message: message.to_owned(), allowed }));
        }
    }

    fn abort_document(&mut self, yaml_error: YamlError) {
        self.error_count += 1;
        self.ready.push_back(Err(yaml_error));
        self.open.clear();
        self.in_document_list = false;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the line and first key of each document, or its error message.
    fn summarize(text: &str) -> Vec<String> {
        let mut left = 1_000;
        let first_key = |node: YamlNode| match node.value {
            YamlValue::Map(entries) => format!("{}: {}", node.line, entries[0].key),
            other => format!("{}: {other:?}", node.line),
        };
        parse_yaml(text, &mut left)
            .map(|part| part.map_or_else(|yaml_error| yaml_error.message, first_key))
            .collect()
    }

    #[test]
    fn top_level_list_items_are_separate_documents() {
        assert_eq!(
            summarize("[\n  {\"a\": [1]},\n  {\"b\": []}\n]\n---\nc: 1\n"),
            ["2: a", "3: b", "6: c"]
        );
        assert_eq!(summarize("- a: 1\n  x: 2\n- b: [[1]]\n"), ["1: a", "3: b"]);
        assert_eq!(summarize("[]\n"), [""; 0]);
    }

    #[test]
    fn tab_indentation_is_reported_as_the_cause() {
        for text in ["a:\n\tb: 1\n", "a:\n  - b: 1\n\t  c: 2\n", "a:\n\t- b\n"] {
            assert_eq!(
                summarize(text),
                ["not valid YAML: the line is indented with a tab"],
                "{text}"
            );
        }
        assert_eq!(
            summarize("{\n\t\"a\": 1,\n\t\"b\": 2\n}\n"),
            ["1: a"],
            "tab indentation is accepted in JSON"
        );
    }
}

//! Finds the `file` field of each `kind: Prompt` document in YAML or JSON text. The field holds one
//! file name, or one for each language.

use std::ops::Range;

use serde_saphyr::granit_parser::{Event, Parser};

/// A piece of text that `cordctl apply` replaces.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum FileReference {
    /// The key `file`.
    Key,
    /// The name of an audio file.
    Name(String),
}

/// A mapping that the parser has not left yet.
#[derive(Default)]
struct OpenMapping {
    /// The key whose value is being read.
    key: Option<String>,
    is_prompt: bool,
    references: Vec<(Range<usize>, FileReference)>,
}

/// Returns the references with their byte ranges, in order. It stops at a syntax error, which the
/// cluster then reports.
pub(super) fn find(text: &str) -> Vec<(Range<usize>, FileReference)> {
    let mut found = Vec::new();
    if !text.contains("Prompt") {
        return found;
    }

    // `None` stands for a sequence within a document. A sequence of documents has no entry.
    let mut open: Vec<Option<OpenMapping>> = Vec::new();
    for (event, span) in Parser::new_from_str(text).map_while(Result::ok) {
        match event {
            Event::MappingStart { .. } => open.push(Some(OpenMapping::default())),
            Event::SequenceStart { .. } if !open.is_empty() => open.push(None),
            Event::MappingEnd { .. } | Event::SequenceEnd { .. } => {
                let closed = open.pop().flatten().filter(|it| it.is_prompt && open.is_empty());
                found.extend(closed.into_iter().flat_map(|document| document.references));
                end_value(&mut open);
            }
            Event::Alias { .. } => end_value(&mut open),
            Event::Scalar { value, .. } => {
                read_scalar(&mut open, &value, span.byte_range().unwrap_or_default());
            }
            _ => {}
        }
    }
    found
}

fn read_scalar(open: &mut [Option<OpenMapping>], value: &str, range: Range<usize>) {
    let depth = open.len();
    let Some(Some(innermost)) = open.last_mut() else { return };
    let Some(key) = innermost.key.take() else {
        innermost.key = Some(value.to_owned());
        if depth == 1 && value == "file" {
            innermost.references.push((range, FileReference::Key));
        }
        return;
    };

    let Some(Some(document)) = open.first_mut() else { return };
    let field = if depth == 1 { Some(key.as_str()) } else { document.key.as_deref() };
    match field {
        Some("kind") if depth == 1 => document.is_prompt = value == "Prompt",
        Some("file") if depth <= 2 && !range.is_empty() && !value.is_empty() => {
            document.references.push((range, FileReference::Name(value.to_owned())));
        }
        _ => {}
    }
}

fn end_value(open: &mut [Option<OpenMapping>]) {
    if let Some(Some(mapping)) = open.last_mut() {
        mapping.key = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn replaced(text: &str) -> String {
        let mut result = text.to_owned();
        for (range, reference) in find(text).into_iter().rev() {
            match reference {
                FileReference::Key => result.replace_range(range, "sound"),
                FileReference::Name(name) => result.replace_range(range, &format!("<{name}>")),
            }
        }
        result
    }

    #[test]
    fn audio_files_are_found_in_every_yaml_style() {
        for (text, expected) in [
            ("kind: Prompt\nname: ä\nfile: é.wav\n", "kind: Prompt\nname: ä\nsound: <é.wav>\n"),
            (
                "file: \"a b.wav\"  # ours\r\nkind: Prompt",
                "sound: <a b.wav>  # ours\r\nkind: Prompt",
            ),
            (
                "kind: Prompt\nfile: { en: a.wav, de: 'b, c.mp3' }\n",
                "kind: Prompt\nsound: { en: <a.wav>, de: <b, c.mp3> }\n",
            ),
            (
                "kind: Prompt\nfile:\n  en: a.wav\n  de: b.wav\nname: x",
                "kind: Prompt\nsound:\n  en: <a.wav>\n  de: <b.wav>\nname: x",
            ),
            ("--- { kind: Prompt, file: a.wav }", "--- { kind: Prompt, sound: <a.wav> }"),
            (r#"[{"kind":"Prompt","file":"a.wav"}]"#, r#"[{"kind":"Prompt",sound:<a.wav>}]"#),
            ("- kind: Prompt\n  file: a.wav\n", "- kind: Prompt\n  sound: <a.wav>\n"),
            ("kind: Prompt\nfile:\nname: x", "kind: Prompt\nsound:\nname: x"),
        ] {
            assert_eq!(replaced(text), expected);
        }
    }

    #[test]
    fn other_fields_and_documents_stay_unchanged() {
        for text in [
            "kind: Prompt\ntext: a\n---\nkind: Queue\nfile: a",
            "kind: Prompt\ntext: |\n  file: secret.wav\n",
            "kind: Prompt\nname: file\ntext: { file: a.wav }",
            "kind: Flow\nsteps: [{ kind: Prompt, file: a.wav }]",
            "kind: Prompt\nfile: [a.wav",
        ] {
            assert_eq!(replaced(text), text);
        }
    }
}

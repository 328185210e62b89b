//! Parses and prints Prompt documents and the prompt lists that IVR steps play.

use api_types::v1::{
    Document, DocumentError, FlowStep, Prompt, PromptTranslation, Speech, SpeechPart, SpokenAs,
    document, flow_step,
};
use api_types::{SENTENCE_CHARS_MAX, language_tags};
use cluster_version::Feature;

use crate::limits;
use crate::model::parsed_document::{ParsedDocument, field_error};
use crate::yaml::{
    parse_diagnostics::{ParseDiagnostics, QuotedInput},
    scalar_fields::enum_name,
    yaml_builder::{YamlMappingBuilder, YamlOutput},
    yaml_field_reader::YamlFieldReader,
    yaml_tree::{YamlNode, YamlValue},
    yaml_value_readers::{read_entries, read_name, read_one_or_more, read_single_entry, read_text},
};

/// The language code format, as shown in errors.
const LANGUAGE_ALLOWED: &str = "a BCP 47 tag with an optional region, such as en or fr-CA";
/// The syntax of the items that an IVR `say` or `ask` step can play, as shown in error messages.
const SAY_ALLOWED: &str =
    "a prompt, { text: TEXT }, or a variable with its format, such as { number: VARIABLE }";

pub(crate) fn parse_prompt(
    name: String,
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Prompt {
    let line = fields.line();
    let mut wordings = Vec::new();
    for field in ["text", "sound"] {
        let path = fields.path_of(field);
        let Some(node) = fields.take(field, diagnostics) else { continue };
        for (language, path, node) in by_language(node, path, diagnostics) {
            let Some((content, line)) = read_text(node, &path, diagnostics) else { continue };
            let wording = match field {
                "text" => PromptTranslation {
                    text: parse_tts_text(&content, &path, line, diagnostics),
                    ..PromptTranslation::default()
                },
                _ => PromptTranslation {
                    sound: parse_audio_hash(&content, &path, line, diagnostics),
                    ..PromptTranslation::default()
                },
            };
            if wordings.iter().any(|known: &PromptTranslation| known.language == language) {
                diagnostics.report(
                    line,
                    &path,
                    "the prompt has more than one text or recording for this language",
                    "either text or a recording for each language",
                );
            }
            wordings.push(PromptTranslation { language, ..wording });
        }
    }
    if wordings.is_empty() {
        diagnostics.report(
            line,
            "text",
            "required field is missing",
            "text for text-to-speech, or a recording as file",
        );
    }
    wordings.sort_by(|one, other| one.language.cmp(&other.language));
    Prompt { name, wordings }
}

/// Returns the language, the path and the value of each entry. A single value has no language.
fn by_language(
    node: YamlNode,
    path: String,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Vec<(String, String, YamlNode)> {
    if !matches!(node.value, YamlValue::Map(_)) {
        return vec![(String::new(), path, node)];
    }
    let entries = read_entries(node, &path, limits::LANGUAGES_MAX, diagnostics).into_iter();
    let entries = entries.map(|(path, entry)| {
        (parse_language(&entry.key, &path, entry.line, diagnostics), path, entry.node)
    });
    entries.collect()
}

/// Parses a text of a flow, or one for each language.
pub(crate) fn parse_texts(
    node: YamlNode,
    path: &str,
    max_chars: usize,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Vec<PromptTranslation> {
    let line = node.line;
    let errors = diagnostics.errors.len();
    let mut texts: Vec<PromptTranslation> = Vec::new();
    for (language, path, node) in by_language(node, path.to_owned(), diagnostics) {
        let Some((text, line)) = read_text(node, &path, diagnostics) else { continue };
        let text = text.split_whitespace().collect::<Vec<_>>().join(" ");
        if text.is_empty() || text.chars().count() > max_chars {
            diagnostics.report(
                line,
                &path,
                "the text is empty or too long",
                format!("1 to {max_chars} characters"),
            );
        } else if texts.iter().any(|known| known.language == language) {
            diagnostics.report(line, &path, "the language is listed twice", "each language once");
        }
        texts.push(PromptTranslation { language, text, sound: String::new() });
    }

    if texts.is_empty() && diagnostics.errors.len() == errors {
        diagnostics.report(line, path, "the text is empty", "a text, or one for each language");
    }
    texts.sort_by(|one, other| one.language.cmp(&other.language));
    texts
}

pub(crate) fn print_texts_by_language(texts: &[PromptTranslation]) -> YamlOutput {
    let entry = |it: &PromptTranslation| (it.language.clone(), YamlOutput::text(&it.text));
    match texts {
        [only] if only.language.is_empty() => YamlOutput::text(&only.text),
        _ => YamlOutput::UserMap(texts.iter().map(entry).collect()),
    }
}

/// Returns the first language that is not two letters, if the cluster version does not support it.
pub(crate) fn unsupported_language(
    document: &Document,
    cluster_version: u32,
) -> Option<(String, u32)> {
    let is_new = |language: &str| language.len() > 2;
    let sets_new = |step: &FlowStep| matches!(&step.kind, Some(flow_step::Kind::Set(set)) if is_new(&set.language));
    let field = match document.kind.as_ref()? {
        document::Kind::Prompt(it) => {
            format!("the language {}", it.wordings.iter().find(|it| is_new(&it.language))?.language)
        }
        document::Kind::Flow(it) => {
            format!("steps[{}].set.language", it.steps.iter().position(sets_new)?)
        }
        _ => return None,
    };
    (!Feature::LanguageTags.is_enabled(cluster_version))
        .then(|| (field, Feature::LanguageTags.since()))
}

/// Returns a language tag in its usual spelling.
pub(crate) fn parse_language(
    text: &str,
    path: &str,
    line: u32,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> String {
    language_tags::normalise(text).unwrap_or_else(|| {
        diagnostics.report_input(line, path, text, "is not a language code", LANGUAGE_ALLOWED);
        text.to_owned()
    })
}

fn parse_tts_text(
    content: &str,
    path: &str,
    line: u32,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> String {
    let content = content.split_whitespace().collect::<Vec<_>>().join(" ");
    if content.is_empty() || content.chars().count() > limits::PROMPT_CHARS_MAX {
        let allowed = format_args!("1 to {} characters", limits::PROMPT_CHARS_MAX).to_string();
        diagnostics.report(line, path, "the prompt's text is empty or too long", allowed);
    }
    content
}

fn parse_audio_hash(
    content: &str,
    path: &str,
    line: u32,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> String {
    if content.len() != 64 || !content.bytes().all(|digit| digit.is_ascii_hexdigit()) {
        diagnostics.report_input(
            line,
            path,
            content,
            "is not the SHA-256 hash of a recording",
            "`file: NAME.wav`, which `cordctl` uploads and replaces with the hash",
        );
    }
    content.to_ascii_lowercase()
}

/// The names of the built-in prompts, which every cluster has in several languages.
pub const BUILT_IN_PROMPTS: [&str; 29] = [
    "welcome",
    "please-hold",
    "one-moment",
    "transferring",
    "you-are-number",
    "in-line",
    "your-position",
    "wait-minutes",
    "your-wait",
    "all-busy",
    "sorry",
    "too-many",
    "closed",
    "callback-offer",
    "callback-taken",
    "press-a-key",
    "duty-accept",
    "leave-message",
    "message-menu",
    "message-kept",
    "message-deleted",
    "no-messages",
    "new-messages",
    "not-understood",
    "goodbye",
    "did-you-mean",
    "say-yes-or-no",
    "confirm-keys",
    "use-keypad",
];

pub(crate) fn is_built_in(name: &str) -> bool {
    BUILT_IN_PROMPTS.contains(&name)
}

pub(crate) fn is_prompt(sourced: &ParsedDocument) -> bool {
    matches!(sourced.document.kind, Some(document::Kind::Prompt(_)))
}

/// Reports text-to-speech text that is accidentally cut short by an unquoted `#`. For example, YAML
/// reads `text: Press # to hear this again` as "Press" followed by a comment.
pub(crate) fn truncated_text_error(
    sourced: &ParsedDocument,
    lines: &[&str],
) -> Option<DocumentError> {
    let Some(document::Kind::Prompt(prompt)) = &sourced.document.kind else { return None };
    for wording in &prompt.wordings {
        let content = wording.text.as_str();
        let is_truncated = |line: &&&str| {
            let (_, value) = line.split_once(": ").unwrap_or_default();
            let value = value.trim_start();
            !content.is_empty()
                && value
                    .strip_prefix(content)
                    .is_some_and(|rest| rest.trim_start().starts_with('#'))
        };
        let from = sourced.source.first_line.saturating_sub(1) as usize;
        let Some(line) = lines.iter().skip(from).take(SEARCHED_LINES_MAX).find(is_truncated) else {
            continue;
        };
        let (field, full_text) = line.split_once(": ").unwrap_or_default();
        let message = format!(
            "the text is cut off after {} because # starts a YAML comment",
            QuotedInput(content)
        );
        let allowed = format!(
            "quoted text, as in {}: {:?}; put comments on their own line",
            field.trim(),
            full_text.trim()
        );
        return Some(field_error(sourced, "text", message, allowed));
    }
    None
}

/// The maximum number of lines of a `Prompt` document that are checked for text that an unquoted
/// `#` has turned into a YAML comment.
const SEARCHED_LINES_MAX: usize = 100;

/// Parses the list of prompts and variables that an IVR step plays.
pub(crate) fn parse_speech(
    node: YamlNode,
    path: &str,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Speech {
    let (line, is_invalid) = (node.line, matches!(node.value, YamlValue::Invalid));
    let errors = diagnostics.errors.len();
    let mut parts = Vec::new();
    for (path, item) in read_one_or_more(node, path, limits::SPEECH_PARTS_MAX, diagnostics) {
        if let YamlValue::Map(_) = item.value {
            let Some((path, entry)) = read_single_entry(item, &path, SAY_ALLOWED, diagnostics)
            else {
                continue;
            };
            if entry.key == "text" {
                let text = parse_texts(entry.node, &path, SENTENCE_CHARS_MAX, diagnostics);
                parts.push(SpeechPart { text, ..SpeechPart::default() });
                continue;
            }

            let Some(spoken) = SpokenAs::WORDS.iter().find(|format| format.word == entry.key)
            else {
                let formats =
                    SpokenAs::WORDS.iter().map(|format| format.word).collect::<Vec<_>>().join(", ");
                diagnostics.report(
                    entry.line,
                    &path,
                    format_args!(
                        "unknown format {} for reading a variable aloud",
                        QuotedInput(&entry.key)
                    ),
                    formats,
                );
                continue;
            };
            let Some(value) = read_name(entry.node, &path, diagnostics) else { continue };
            parts.push(SpeechPart { spoken: spoken.value, value, ..SpeechPart::default() });
        } else if matches!(&item.value, YamlValue::Text(it) if it.contains(' ') && !limits::is_name(it))
        {
            let allowed = "{ text: \"A sentence.\" }, or the name of a prompt";
            diagnostics.report(item.line, &path, "a sentence must be marked as text", allowed);
        } else if let Some(prompt) = read_name(item, &path, diagnostics) {
            parts.push(SpeechPart { prompt, ..SpeechPart::default() });
        }
    }
    if parts.is_empty() && !is_invalid && diagnostics.errors.len() == errors {
        diagnostics.report(
            line,
            path,
            "the list of prompts to play is empty; add at least one prompt",
            SAY_ALLOWED,
        );
    }
    Speech { parts }
}

/// A function that reads one field from a language version of a prompt: either its text-to-speech
/// text or the hash of its recording.
type PromptContentGetter = fn(&PromptTranslation) -> &String;

pub(crate) fn print_prompt(prompt: &Prompt) -> YamlMappingBuilder {
    let mapping = YamlMappingBuilder::document("Prompt", &prompt.name);
    let content = |getter: PromptContentGetter| {
        prompt
            .wordings
            .iter()
            .filter(move |wording| !getter(wording).is_empty())
            .map(move |wording| (wording, getter(wording)))
    };
    let fields: [(&str, PromptContentGetter); 2] =
        [("text", |wording| &wording.text), ("sound", |wording| &wording.sound)];
    fields.into_iter().fold(mapping, |mapping, (field, getter)| match content(getter).next() {
        None => mapping,
        Some((wording, only)) if wording.language.is_empty() => mapping.text(field, only),
        Some(_) => mapping.map(
            field,
            content(getter)
                .map(|(wording, content)| (wording.language.clone(), YamlOutput::text(content))),
        ),
    })
}

pub(crate) fn print_speech(speech: &Speech) -> YamlOutput {
    let part = |part: &SpeechPart| match part.prompt.as_str() {
        "" if !part.text.is_empty() => {
            YamlOutput::Map(vec![("text".to_owned(), print_texts_by_language(&part.text))])
        }
        "" => YamlOutput::Map(vec![(
            enum_name(SpokenAs::WORDS, part.spoken).to_owned(),
            YamlOutput::text(&part.value),
        )]),
        prompt => YamlOutput::text(prompt),
    };
    match speech.parts.as_slice() {
        [only] if only.value.is_empty() => part(only),
        parts => YamlOutput::List(parts.iter().map(part).collect()),
    }
}

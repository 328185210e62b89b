//! Checks the draft of an IVR flow before it is saved, and plans its publication.
//!
//! A draft keeps its documents as JSON text, because unfinished work need not be valid. Each comes
//! with the live document on which it is based, which reveals changes that were made meanwhile.

use std::collections::BTreeSet;

use api_types::v1::{DocumentChange, DocumentError, DraftDocument, SourceFile};
use serde_json::Value as Json;

use super::{
    ConfigChangePlan, apply_planner,
    submitted_files::{parse_restricted, sort_diagnostics},
};
use crate::checks::config_submitter::ConfigSubmitter;
use crate::documents::yaml_printer::to_json;
use crate::limits::{self, DRAFT_BYTES_MAX, DRAFT_DOCUMENTS_MAX, NAME_ALLOWED};
use crate::model::document_store::DocumentStore;

/// The kinds of document that a draft may contain beside its flow.
const RELATED_KINDS: [&str; 4] = ["Prompt", "Schedule", "Number", "Queue"];
/// A draft's title is not validated yet, so lists show only this many characters of it.
const LISTED_TITLE_CHARS_MAX: usize = 100;

/// What the directory needs to know about the documents of a draft.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct DraftSummary {
    /// The flow's display name.
    pub title: String,
    /// The business unit that the flow names.
    pub unit: String,
    /// The recordings that the prompts name.
    pub audio_files: BTreeSet<String>,
}

/// A [`DraftDocument`] whose JSON has been parsed.
struct EditedDocument<'a> {
    kind: String,
    name: String,
    text: &'a str,
    edited: Json,
    /// It is `None` for a new document.
    base: Option<Json>,
}

/// Returns the size of a draft's documents in bytes.
#[must_use]
pub fn draft_bytes(documents: &[DraftDocument]) -> usize {
    documents.iter().map(|document| document.json.len() + document.base_json.len()).sum()
}

/// Checks that the documents can be saved as the draft of `flow`, or says why not.
pub fn check_draft(flow: &str, documents: &[DraftDocument]) -> Result<DraftSummary, String> {
    if !limits::is_name(flow) {
        return Err(format!("flow: the name is invalid; use {NAME_ALLOWED}"));
    }
    if documents.len() > DRAFT_DOCUMENTS_MAX || draft_bytes(documents) > DRAFT_BYTES_MAX {
        return Err(format!(
            "the draft is too large: it may have {DRAFT_DOCUMENTS_MAX} documents and {} KiB; \
             publish some of the changes first, or split the flow",
            DRAFT_BYTES_MAX >> 10
        ));
    }

    let (mut summary, mut seen) = (DraftSummary::default(), BTreeSet::new());
    for (index, document) in documents.iter().enumerate() {
        let problem = |why: &str| format!("documents[{index}]: {why}");
        let EditedDocument { kind, name, edited, .. } =
            EditedDocument::parse(document).map_err(problem)?;
        if kind == "Flow" && name == flow {
            let title = edited["title"].as_str().unwrap_or_default();
            summary.title = title.chars().take(LISTED_TITLE_CHARS_MAX).collect();
            let unit = edited["unit"].as_str().filter(|unit| limits::is_name(unit));
            unit.unwrap_or_default().clone_into(&mut summary.unit);
        } else if !RELATED_KINDS.contains(&kind.as_str()) {
            return Err(problem(
                "a draft can contain only its own Flow, and Prompt, Schedule, Number and Queue documents",
            ));
        }
        summary.audio_files.extend(recordings(&edited).map(str::to_ascii_lowercase));
        if !seen.insert((kind, name)) {
            return Err(problem("the document is listed twice; list each document once"));
        }
    }

    if !seen.contains(&("Flow".to_owned(), flow.to_owned())) {
        return Err(format!("documents: the Flow document {flow} is missing; add it"));
    }
    if summary.audio_files.len() > DRAFT_DOCUMENTS_MAX {
        return Err(format!(
            "the draft has more than {DRAFT_DOCUMENTS_MAX} recordings; publish some of them first"
        ));
    }
    Ok(summary)
}

/// Plans the publication of a tenant's draft. It fails if the documents are invalid, or if the plan
/// would overwrite a change that was made to a live document after the draft was based on it.
pub fn plan_draft(
    stored: &DocumentStore,
    cluster_version: u32,
    author: &ConfigSubmitter,
    documents: &[DraftDocument],
) -> Result<ConfigChangePlan, Vec<DocumentError>> {
    // A document that the draft does not change is left out, so others are free to change it.
    let changed: Vec<EditedDocument<'_>> = documents
        .iter()
        .filter_map(|document| EditedDocument::parse(document).ok())
        .filter(|document| document.base.as_ref() != Some(&document.edited))
        .collect();
    let file = |document: &EditedDocument<'_>| SourceFile {
        name: "draft".to_owned(),
        text: document.text.to_owned(),
    };
    let files: Vec<SourceFile> = changed.iter().map(file).collect();
    let tenant = author.default_tenant();
    let (parsed, errors) = parse_restricted(author, stored, cluster_version, &files);
    let plan = sort_diagnostics(apply_planner::plan(stored, parsed, errors, author), &files)?;

    let overwrites = |change: &&DocumentChange| {
        let draft = changed.iter().find(|it| it.kind == change.kind && it.name == change.name);
        let live = stored.find(&change.kind, tenant, &change.name).and_then(to_json);
        let live = live.and_then(|text| serde_json::from_str::<Json>(&text).ok());
        change.action != "unchanged" && live.as_ref() != draft.and_then(|it| it.base.as_ref())
    };
    let conflict = |change: &DocumentChange| DocumentError {
        document: format!("{} {}", change.kind, change.name),
        message: "the live document has changed since the draft was saved; publish the draft in \
                  the IVR editor, which merges both changes, or discard it"
            .to_owned(),
        ..DocumentError::default()
    };
    let conflicts: Vec<_> = plan.changes.iter().filter(overwrites).map(conflict).collect();
    if conflicts.is_empty() { Ok(plan) } else { Err(conflicts) }
}

impl<'a> EditedDocument<'a> {
    fn parse(document: &'a DraftDocument) -> Result<Self, &'static str> {
        let object = |text: &str| serde_json::from_str::<Json>(text).ok().filter(Json::is_object);
        let edited = object(&document.json).ok_or("json must be a JSON object")?;
        let base = match document.base_json.as_str() {
            "" => None,
            text => Some(object(text).ok_or("base_json must be empty or a JSON object")?),
        };
        let (Some(kind), Some(name)) = (edited["kind"].as_str(), edited["name"].as_str()) else {
            return Err("json must have the strings `kind` and `name`");
        };
        let name =
            if kind == "Number" { api_types::strip_formatting(name) } else { name.to_owned() };
        Ok(Self { kind: kind.to_owned(), name, text: &document.json, edited, base })
    }
}

/// Returns the hashes in a prompt's `sound`, which has one of them or one for each language.
fn recordings(prompt: &Json) -> impl Iterator<Item = &str> {
    let sound = &prompt["sound"];
    let by_language = sound.as_object().into_iter().flat_map(|languages| languages.values());
    let hashes = by_language.chain([sound]).filter_map(Json::as_str);
    hashes.filter(|hash| hash.len() == 64 && hash.bytes().all(|digit| digit.is_ascii_hexdigit()))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    const LIVE: &str = "\
--- { kind: Queue, name: sales }
--- { kind: Prompt, name: hello, text: Hello. }
--- { kind: Flow, name: front, steps: [{ say: hello }, { queue: sales }] }
";

    fn store(yaml: &str) -> DocumentStore {
        let files = [SourceFile { name: "live.yaml".to_owned(), text: yaml.to_owned() }];
        let plan = crate::check(&DocumentStore::default(), u32::MAX, &files);
        plan.expect("the configuration is valid").upserts.into_iter().collect()
    }

    /// Returns a document of a draft that is based on `LIVE`.
    fn edit(edited: &Json) -> DraftDocument {
        let [kind, name] = ["kind", "name"].map(|key| edited[key].as_str().unwrap_or_default());
        let base_json = store(LIVE).find(kind, "", name).and_then(to_json).unwrap_or_default();
        DraftDocument { json: edited.to_string(), base_json }
    }

    fn flow(steps: &Json) -> DraftDocument {
        edit(&json!({ "kind": "Flow", "name": "front", "title": "Front desk", "steps": steps }))
    }

    /// Returns the planned changes, or else the documents that have errors.
    fn publish(live: &str, draft: &[DraftDocument]) -> Result<Vec<String>, Vec<String>> {
        let describe = |it: DocumentChange| format!("{} {} {}", it.action, it.kind, it.name);
        match plan_draft(&store(live), u32::MAX, &ConfigSubmitter::Tenant(String::new()), draft) {
            Ok(plan) => Ok(plan.changes.into_iter().map(describe).collect()),
            Err(errors) => Err(errors.into_iter().map(|error| error.document).collect()),
        }
    }

    #[test]
    fn unfinished_draft_can_be_saved_but_not_published() {
        let hash = "a".repeat(64);
        let prompt = json!({ "kind": "Prompt", "name": "new", "text": { "en": "" }, "sound": { "de": hash } });
        let draft = [flow(&json!([{ "queue": "" }])), edit(&prompt)];
        let summary = DraftSummary {
            title: "Front desk".to_owned(),
            audio_files: [hash].into(),
            unit: String::new(),
        };
        assert_eq!(check_draft("front", &draft), Ok(summary));
        assert!(publish(LIVE, &draft).is_err());
    }

    #[test]
    fn malformed_draft_is_refused() {
        let own = || flow(&json!(["hang-up"]));
        let text = |json: &str| DraftDocument { json: json.to_owned(), ..DraftDocument::default() };
        let large = json!({ "kind": "Prompt", "name": "a", "text": "a".repeat(DRAFT_BYTES_MAX) });
        for (draft, reason) in [
            (vec![], "is missing"),
            (vec![own(), own()], "listed twice"),
            (vec![own(), text("kind: Prompt")], "must be a JSON object"),
            (vec![own(), text(r#"{"kind":"Prompt"}"#)], "`kind` and `name`"),
            (vec![own(), text(r#"{"kind":"Agent","name":"a"}"#)], "only its own Flow"),
            (vec![own(), text(r#"{"kind":"Flow","name":"other"}"#)], "only its own Flow"),
            (vec![own(), edit(&large)], "too large"),
        ] {
            let error = check_draft("front", &draft).expect_err("the draft is malformed");
            assert!(error.contains(reason), "{error}");
        }
    }

    #[test]
    fn publishing_never_overwrites_a_later_change() {
        let draft = [flow(&json!([{ "queue": "sales" }]))];
        assert_eq!(publish(LIVE, &draft), Ok(vec!["changed Flow front".to_owned()]));

        let changed = LIVE.replace("{ say: hello }", "{ wait: 2s }");
        let deleted = "{ kind: Queue, name: sales }";
        for live in [changed.as_str(), deleted] {
            assert_eq!(publish(live, &draft), Err(vec!["Flow front".to_owned()]));
        }

        let new = edit(&json!({ "kind": "Prompt", "name": "bye", "text": "Bye." }));
        let taken = format!("{LIVE}--- {{ kind: Prompt, name: bye, text: So long. }}");
        assert_eq!(publish(&taken, &[new]), Err(vec!["Prompt bye".to_owned()]));
    }

    #[test]
    fn later_change_to_an_unedited_document_is_kept() {
        let base_json = flow(&json!([])).base_json;
        let unedited = DraftDocument { json: base_json.clone(), base_json };
        let prompt = edit(&json!({ "kind": "Prompt", "name": "hello", "text": "Good day." }));
        let changed = LIVE.replace("{ queue: sales }]", "hang-up]");
        let published = publish(&changed, &[unedited, prompt]);
        assert_eq!(published, Ok(vec!["changed Prompt hello".to_owned()]));
    }

    #[test]
    fn draft_cannot_change_another_tenant() {
        let live = format!("{LIVE}--- {{ kind: Tenant, name: acme }}");
        let prompt = json!({ "kind": "Prompt", "name": "a", "tenant": "acme", "text": "Mine." });
        assert_eq!(publish(&live, &[edit(&prompt)]), Err(vec!["Prompt a".to_owned()]));
    }
}

//! Generates the schemas of configuration documents.
//!
//! Their source is `schema.json`, which also defines the configuration reference and the web
//! application's forms. `pages/config/schema.ts` declares its format. The schemas have no `default`
//! keyword, because generated clients would write those values into every document.

use std::collections::HashSet;

use anyhow::Context as _;
use api_types::v1::ComputedTargetKind;
use config::{DocumentKind, DocumentScope};
use serde_json::{Map, Value, json};

use super::schemas::{Schemas, described, pascal_case, reference, tagged_union};

const FORM_SCHEMA: &str = include_str!("../../../pages/config/schema.json");

/// The schema names of the mappings with exactly one action. A mapping gets the first name whose
/// marker is its section of extra fields or one of its actions.
const CHOICE_NAMES: [(&str, &str); 10] = [
    ("split-branch", "ConfigSplitBranch"),
    ("conditions", "ConfigConditionalRoute"),
    ("speech-intent", "ConfigSpeechIntent"),
    ("forwarding-destination", "ConfigForwardingDestination"),
    ("jump", "ConfigFlowAction"),
    ("take-callback", "ConfigQueueKeyAction"),
    ("offer-callback", "ConfigQueueRuleAction"),
    ("move-to", "ConfigQueueExitAction"),
    ("log-in", "ConfigStarCodeAction"),
    ("queue", "ConfigDestination"),
];

const FLOW_STEP: &str = "flow-step";
/// The fields of the section [`FLOW_STEP`] that do not start a kind of step, each with the kind
/// that has it, or `None` if all kinds do.
const STEP_OPTIONS: [(&str, Option<&str>); 5] = [
    ("label", None),
    ("when", None),
    ("otherwise", None),
    ("ring", Some("action")),
    ("press-a-key", Some("action")),
];

/// Defines `Document`, and the schema of each kind, such as `QueueDocument`.
pub(super) fn define(schemas: &mut Schemas<'_>) -> anyhow::Result<()> {
    let form: Value = serde_json::from_str(FORM_SCHEMA).context("schema.json is not JSON")?;
    let mut converter =
        Converter { sections: &form["sections"], schemas, converted: HashSet::new() };
    let kinds: Vec<_> =
        DocumentKind::user_kinds().map(|kind| (kind.name, converter.kind(kind))).collect();
    let text = "A configuration document, with the same keys as in YAML.";
    schemas.define("Document", described(tagged_union("kind", &kinds), text));
    Ok(())
}

struct Converter<'a, 'b> {
    sections: &'a Value,
    schemas: &'a mut Schemas<'b>,
    /// The names of the schemas that are defined, or are being converted.
    converted: HashSet<String>,
}

impl<'a> Converter<'a, '_> {
    /// Defines the schema of a document kind, and returns its name.
    fn kind(&mut self, kind: DocumentKind) -> String {
        let has_tenant = kind.scope != DocumentScope::Cluster;
        let common = self.fields("common-fields").iter();
        let common = common.filter(|field| has_tenant || key(field) != "tenant");
        let mut schema = self.object(common.chain(self.fields(&kind.name.to_lowercase())));
        let text = "The kind of the document.";
        schema["properties"]["kind"] =
            json!({ "type": "string", "const": kind.name, "description": text });

        let name = format!("{}Document", kind.name);
        let comment = api_types::proto_docs::find(kind.name).map_or("", |it| it.comment);
        self.schemas.define(&name, described(schema, &without_links(comment)));
        name
    }

    fn fields(&self, section: &str) -> &'a [Value] {
        items(&self.sections[section])
    }

    fn object(&mut self, fields: impl Iterator<Item = &'a Value>) -> Value {
        let (mut properties, mut required) = (Map::new(), Vec::new());
        for field in fields {
            let schema = described(self.value(&field["value"]), &describe(field));
            properties.insert(key(field).to_owned(), schema);
            if field["required"] == true {
                required.push(key(field));
            }
        }
        // Validators reject an unknown key, as the server does. With `additionalProperties: false`,
        // a generated client would also drop a later release's keys when it writes a document back.
        json!({
            "type": "object",
            "properties": properties,
            "required": required,
            "unevaluatedProperties": false,
        })
    }

    /// Converts a `ValueType`.
    fn value(&mut self, value: &'a Value) -> Value {
        let (min, max) = (&value["min"], &value["max"]);
        let limited = |mut schema: Value, keyword: &str| {
            if max.is_number() {
                schema[keyword] = max.clone();
            }
            schema
        };

        match text(&value["type"]) {
            "empty" => json!({ "type": "boolean", "const": true }),
            "boolean" => json!({ "type": "boolean" }),
            "integer" => json!({ "type": "integer", "minimum": min, "maximum": max }),
            "decimal" => json!({ "type": "number", "minimum": min, "maximum": max }),
            "duration" => {
                json!({ "type": ["string", "integer"], "pattern": "^([0-9]+(ms|[dhms])?)+$" })
            }
            "enum" => json!({ "type": "string", "enum": value["values"] }),
            "text" if value["format"] == "range" => json!({ "type": ["string", "integer"] }),
            "text" if value["format"] == "cell" => {
                limited(json!({ "type": ["string", "number", "boolean"] }), "maxLength")
            }
            "list" => {
                let item = self.value(&value["item"]);
                let list = limited(json!({ "type": "array", "items": item }), "maxItems");
                if value["allowsSingle"] == true { any_of([list, item]) } else { list }
            }
            "mapping" => {
                let entry = self.value(&value["value"]);
                let mut schema = json!({ "type": "object", "additionalProperties": entry });
                if value["key"]["type"] == "enum" {
                    schema["propertyNames"] = self.value(&value["key"]);
                }
                limited(schema, "maxProperties")
            }
            "section" if value["id"] == FLOW_STEP => self.named("FlowStep", Self::flow_step),
            "section" => {
                let id = text(&value["id"]);
                let name = format!("Config{}", pascal_case(id));
                self.named(&name, |this| this.object(this.fields(id).iter()))
            }
            "alternatives" => any_of(items(&value["options"]).iter().map(|it| self.value(it))),
            "choice" => self.choice(value),
            _ => limited(json!({ "type": "string" }), "maxLength"),
        }
    }

    /// Defines a schema at its first use, and returns a reference to it.
    fn named(&mut self, name: &str, convert: impl FnOnce(&mut Self) -> Value) -> Value {
        if self.converted.insert(name.to_owned()) {
            let schema = convert(self);
            self.schemas.define(name, schema);
        }
        reference(name)
    }

    /// Converts a mapping with exactly one action.
    fn choice(&mut self, choice: &'a Value) -> Value {
        let is_marked = |marker: &str| {
            choice["extra"] == marker || items(&choice["keys"]).iter().any(|it| *it == marker)
        };
        let found = CHOICE_NAMES.into_iter().find(|&(marker, _)| is_marked(marker));
        let (actions, extra) = (self.actions(choice), self.fields(text(&choice["extra"])));
        let mapping = self.named(found.map_or("ConfigAction", |(_, name)| name), |this| {
            this.action_mapping(&actions, extra)
        });
        if extra.is_empty() {
            any_of(action_words(&actions).into_iter().chain([mapping]))
        } else {
            mapping
        }
    }

    fn actions(&self, choice: &Value) -> Vec<&'a Value> {
        let fields = items(&choice["sections"]).iter().flat_map(|id| self.fields(text(id)));
        fields.filter(|field| items(&choice["keys"]).contains(&field["key"])).collect()
    }

    fn action_mapping(
        &mut self,
        actions: &[&'a Value],
        extra: impl IntoIterator<Item = &'a Value>,
    ) -> Value {
        let extra: Vec<&Value> = extra.into_iter().collect();
        let mut schema = self.object(actions.iter().chain(&extra).copied());
        if actions.iter().any(|action| key(action) == "call") {
            self.allow_computed_destinations(&mut schema["properties"], actions);
        }
        schema["minProperties"] = 1.into();
        if extra.is_empty() {
            schema["maxProperties"] = 1.into();
        }
        let keys: Vec<String> = actions.iter().map(|action| format!("`{}`", key(action))).collect();
        described(schema, &format!("Set exactly one of {}.", keys.join(", ")))
    }

    /// Lets an expression name the destination, which only the actions of an IVR flow can do.
    fn allow_computed_destinations(&mut self, properties: &mut Value, actions: &[&'a Value]) {
        let fields = self.fields("computed-destination");
        let computed = self.named("ConfigComputedDestination", |this| this.object(fields.iter()));
        let is_computable =
            |action: &&&Value| ComputedTargetKind::WORDS.iter().any(|it| it.word == key(action));
        for action in actions.iter().filter(is_computable) {
            let forms = any_of([self.value(&action["value"]), computed.clone()]);
            properties[key(action)] = described(forms, &describe(action));
        }
    }

    /// Converts an IVR step. Each kind of step gets a schema, such as `FlowAskStep`.
    fn flow_step(&mut self) -> Value {
        let fields = self.fields(FLOW_STEP);
        let options_of = |kind: &str| -> Vec<&'a Value> {
            let applies = |field: &&Value| {
                let mut options = STEP_OPTIONS.iter();
                options.any(|(option, of)| *option == key(field) && of.is_none_or(|of| of == kind))
            };
            fields.iter().filter(applies).collect()
        };
        let is_kind = |field: &&Value| STEP_OPTIONS.iter().all(|(option, _)| *option != key(field));
        let mut kinds: Vec<&Value> = fields.iter().filter(is_kind).collect();
        // Generated clients take the first kind whose key is present, and several kinds have `wait`.
        kinds.sort_by_key(|kind| key(kind) == "wait");

        let mut steps = Vec::new();
        for kind in kinds {
            // If a kind's section repeats its key, the section's fields belong to the step itself.
            let section = self.fields(text(&kind["value"]["id"]));
            let is_flat = section.iter().any(|field| key(field) == key(kind));
            let own = if is_flat { section } else { std::slice::from_ref(kind) };
            let mut options = options_of(key(kind));
            options.retain(|option| own.iter().all(|field| key(field) != key(option)));
            let mut schema = self.object(own.iter().chain(options));
            if !is_flat {
                schema["required"] = json!([key(kind)]);
            }
            let name = format!("Flow{}Step", pascal_case(key(kind)));
            steps.push(self.schemas.define(&name, described(schema, &describe(kind))));
        }

        let fallback = fields.iter().find(|field| key(field) == "otherwise");
        let actions = fallback.map(|field| self.actions(&field["value"])).unwrap_or_default();
        let schema = self.action_mapping(&actions, options_of("action"));
        steps.push(self.schemas.define("FlowActionStep", schema));
        described(any_of(action_words(&actions).into_iter().chain(steps)), "A step of an IVR flow.")
    }
}

/// Returns the schema of the actions that may be written as a single word, if there are any.
fn action_words(actions: &[&Value]) -> Option<Value> {
    let needs_no_value = |action: &Value| {
        let value = &action["value"];
        items(&value["options"]).iter().chain([value]).any(|option| option["type"] == "empty")
    };
    let words: Vec<&str> =
        actions.iter().filter(|action| needs_no_value(action)).map(|action| key(action)).collect();
    (!words.is_empty()).then(|| json!({ "type": "string", "enum": words }))
}

/// Returns the schema of a value that has one of several forms, without nesting `anyOf`.
fn any_of(forms: impl IntoIterator<Item = Value>) -> Value {
    let mut all = Vec::new();
    for form in forms {
        match form.get("anyOf") {
            Some(inner) => all.extend_from_slice(items(inner)),
            None => all.push(form),
        }
    }
    if all.len() == 1 { all.swap_remove(0) } else { json!({ "anyOf": all }) }
}

fn describe(field: &Value) -> String {
    let (value, mut description) = (&field["value"], without_links(text(&field["help"])));
    if value["type"] == "duration" {
        let (min, max) = (&value["min"], &value["max"]);
        description += &format!(" It is a duration such as `30s`, from {min} to {max} seconds.");
    }
    if let Some(default) = field["default"].as_str() {
        description += &format!(" The default is `{default}`.");
    }
    let value_help = field["valueHelp"].as_object().into_iter().flatten();
    let lines: Vec<String> =
        value_help.map(|(value, help)| format!("- `{value}`: {}", text(help))).collect();
    format!("{description}\n\n{}", lines.join("\n")).trim().to_owned()
}

/// Replaces each Markdown link with its text, because the links lead to pages of the manual.
fn without_links(markdown: &str) -> String {
    let (mut result, mut rest) = (String::new(), markdown);
    while let Some((before, after)) = rest.split_once("](") {
        let (start, label) = before.rsplit_once('[').unwrap_or((before, ""));
        result.extend([start, label]);
        rest = after.split_once(')').map_or("", |(_, rest)| rest);
    }
    result + rest
}

fn key(field: &Value) -> &str {
    text(&field["key"])
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

//! Identifies the command-line arguments that name a queue, agent or other cluster object, for
//! shell completion and "did you mean" suggestions.

use std::collections::BTreeMap;

use clap::{Arg, ArgMatches, Command};

use crate::object_names::NamedObjectKind;

/// Argument values, keyed by clap argument ID.
pub(crate) type ArgValues = BTreeMap<String, String>;

/// The clap IDs of all arguments that can name a queue, agent or other cluster object.
const NAME_ARGUMENTS: [&str; 15] = [
    "name",
    "names",
    "id",
    "queue",
    "move_to",
    "agent",
    "supervisor",
    "skill",
    "gateway",
    "number",
    "tenant",
    "context",
    "with",
    "to",
    "what",
];

/// Returns the kind of object, such as a queue or an agent, that a command-line argument names.
/// `path` lists the subcommand names and `id` is the argument's clap ID.
fn object_kind(path: &[String], id: &str, values: &ArgValues) -> Option<NamedObjectKind> {
    let path: Vec<&str> = path.iter().map(String::as_str).collect();
    let value = |id: &str| values.get(id).map(|value| value.to_lowercase());
    Some(match (path.as_slice(), id) {
        (["queue", ..], "name") | (_, "queue" | "move_to") => NamedObjectKind::Queue,
        (["agent", ..], "name") | (_, "agent" | "supervisor") => NamedObjectKind::Agent,
        (["gateway", ..], "id") | (_, "gateway") => NamedObjectKind::Gateway,
        (["node", ..], "id" | "with") | (["shard", "lead"], "to") => NamedObjectKind::Node,
        (["call", ..], "id") => NamedObjectKind::Call,
        (["call", "list"], "number") => NamedObjectKind::NUMBER,
        (["campaign", ..], "name") => NamedObjectKind::Document("Campaign"),
        (["evaluation", ..], "form") => NamedObjectKind::Document("EvaluationForm"),
        (["schedule", ..], "name") => NamedObjectKind::Document("Schedule"),
        (["sms", ..], "template") => NamedObjectKind::Document("SmsTemplate"),
        (["sms", ..], "provider") => NamedObjectKind::Document("SmsProvider"),
        (["webhook", ..], "name") => NamedObjectKind::Document("Webhook"),
        (["tenant", ..], "name") | (_, "tenant") => NamedObjectKind::TENANT,
        (["context", ..], "name") | (_, "context") => NamedObjectKind::Context,
        (_, "skill") => NamedObjectKind::SKILL,
        (["explain"], "what") => NamedObjectKind::Field,
        (["get" | "describe" | "edit" | "patch" | "delete"], "name" | "names") => {
            NamedObjectKind::Document(document_kind(&value("kind")?)?)
        }
        (["stats"], "name") => match value("subject")?.trim_end_matches('s') {
            "queue" => NamedObjectKind::Queue,
            "agent" => NamedObjectKind::Agent,
            "number" => NamedObjectKind::NUMBER,
            subject => NamedObjectKind::Document(document_kind(subject)?),
        },
        _ => return None,
    })
}

fn document_kind(name: &str) -> Option<&'static str> {
    config::DocumentKind::user_kinds()
        .find(|kind| kind.cli_names.contains(&name))
        .map(|kind| kind.name)
}

/// Returns every name of a queue, agent or other cluster object on the command line, together with
/// its kind.
pub(crate) fn names(mut matches: &ArgMatches) -> Vec<(NamedObjectKind, String)> {
    let mut path = Vec::new();
    while let Some((name, inner)) = matches.subcommand() {
        path.push(name.to_owned());
        matches = inner;
    }
    let typed = |id: &str| -> Vec<String> {
        let raw = matches.try_get_raw(id).ok().flatten().into_iter().flatten();
        raw.map(|value| value.to_string_lossy().into_owned())
            .filter(|value| !value.is_empty())
            .collect()
    };
    let first = |id: &str| Some((id.to_owned(), typed(id).into_iter().next()?));
    let values: ArgValues = ["kind", "subject"].into_iter().filter_map(first).collect();
    let of = |id| Some((object_kind(&path, id, &values)?, typed(id)));
    NAME_ARGUMENTS
        .into_iter()
        .filter_map(of)
        .flat_map(|(named, typed)| typed.into_iter().map(move |name| (named, name)))
        .collect()
}

/// A partially typed command line, parsed for shell completion.
#[derive(Debug)]
pub(crate) struct PartialCommandLine {
    /// The kind of object that the word at the cursor names, if any.
    pub(crate) object_kind: Option<NamedObjectKind>,
    /// The part of the word at the cursor that has been typed so far.
    pub(crate) prefix: String,
    /// Values of the arguments before the cursor.
    pub(crate) values: ArgValues,
}

impl PartialCommandLine {
    /// Parses the line up to the cursor. The first word is the program name.
    pub(crate) fn parse(line: &str, root: &Command) -> Self {
        let mut words: Vec<&str> = line.split_whitespace().skip(1).collect();
        let prefix =
            if line.ends_with(char::is_whitespace) { "" } else { words.pop().unwrap_or_default() };
        let (mut at, mut path, mut values, mut positional_count) =
            (root, Vec::new(), ArgValues::new(), 0);
        let mut pending_option: Option<&Arg> = None;
        for word in words {
            if let Some(arg) = pending_option.take() {
                values.insert(arg.get_id().to_string(), word.to_owned());
            } else if let Some(flag) = word.strip_prefix('-') {
                pending_option = option_with_value(at, flag);
            } else if let Some(inner) = at.find_subcommand(word) {
                path.push(inner.get_name().to_owned());
                (at, positional_count) = (inner, 0);
            } else {
                if let Some(arg) = positional(at, positional_count) {
                    values.insert(arg.get_id().to_string(), word.to_owned());
                }
                positional_count += 1;
            }
        }
        let arg = pending_option
            .or_else(|| positional(at, positional_count).filter(|_| !prefix.starts_with('-')));
        let named = arg.and_then(|arg| object_kind(&path, arg.get_id().as_str(), &values));
        Self { object_kind: named, prefix: prefix.to_owned(), values }
    }
}

/// Looks up a command-line option of `command` by its long or short name. Returns `None` if the
/// option is unknown or takes no value.
fn option_with_value<'a>(command: &'a Command, flag: &str) -> Option<&'a Arg> {
    let has_flag = |arg: &&Arg| match flag.strip_prefix('-') {
        Some(long) => {
            arg.get_long() == Some(long)
                || arg.get_all_aliases().is_some_and(|old| old.contains(&long))
        }
        None => arg.get_short().is_some_and(|short| flag == short.to_string()),
    };
    command.get_arguments().find(has_flag).filter(|arg| arg.get_action().takes_values())
}

/// Returns the definition of the positional argument at index `at`. An index past the end maps to
/// the last argument if that argument accepts multiple values.
fn positional(command: &Command, at: usize) -> Option<&Arg> {
    let is_variadic = |arg: &&Arg| arg.get_num_args().is_some_and(|count| count.max_values() > 1);
    command
        .get_positionals()
        .nth(at)
        .or_else(|| command.get_positionals().last().filter(is_variadic))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn preceding_arguments_determine_what_is_completed() {
        let mut root = crate::cli_args::command();
        root.build();
        for (line, expected, prefix) in [
            ("cordctl queue show ", Some(NamedObjectKind::Queue), ""),
            ("cordctl queue show sup", Some(NamedObjectKind::Queue), "sup"),
            ("cordctl --dev dir agent list --queue ", Some(NamedObjectKind::Queue), ""),
            ("cordctl agent ready an", Some(NamedObjectKind::Agent), "an"),
            ("cordctl call pull deadbeef ", Some(NamedObjectKind::Agent), ""),
            ("cordctl voicemail take 12 ", Some(NamedObjectKind::Agent), ""),
            ("cordctl message take 12 ", Some(NamedObjectKind::Agent), ""),
            ("cordctl agent result an", Some(NamedObjectKind::Agent), "an"),
            ("cordctl call show ", Some(NamedObjectKind::Call), ""),
            ("cordctl get number ", Some(NamedObjectKind::NUMBER), ""),
            ("cordctl delete queues old ", Some(NamedObjectKind::Document("Queue")), ""),
            ("cordctl stats agents ", Some(NamedObjectKind::Agent), ""),
            ("cordctl stats number ", Some(NamedObjectKind::NUMBER), ""),
            ("cordctl stats team ", Some(NamedObjectKind::Document("Team")), ""),
            ("cordctl stats regions ", Some(NamedObjectKind::Document("Region")), ""),
            ("cordctl -o json --context ", Some(NamedObjectKind::Context), ""),
            ("cordctl explain queue.r", Some(NamedObjectKind::Field), "queue.r"),
            ("cordctl queue ", None, ""),
            ("cordctl queue show --li", None, "--li"),
            ("cordctl apply -f ", None, ""),
        ] {
            let read = PartialCommandLine::parse(line, &root);
            assert_eq!((read.object_kind, read.prefix.as_str()), (expected, prefix), "{line}");
        }
        let read = PartialCommandLine::parse(
            "cordctl --endpoint 127.0.0.1:7000 --tenant acme queue show ",
            &root,
        );
        assert_eq!(
            (read.values["endpoint"].as_str(), read.values["tenant"].as_str()),
            ("127.0.0.1:7000", "acme")
        );
    }
}

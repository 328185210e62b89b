//! Adds the commands' usage examples to the help text and man pages. A test checks that cordctl can
//! parse every example.

use std::sync::LazyLock;

use clap::Command;

use super::EXAMPLES;
use crate::commands::{agent_command, call_command, queue_command, status_command};

/// Maximum number of examples shown for one command.
const SHOWN_MAX: usize = 5;

/// Adds the examples before the help text of each command.
pub(super) fn add_to_help(command: Command) -> Command {
    let path = command.get_name().to_owned();
    add_examples(command, &path, |command, examples| command.before_help(examples))
}

/// Adds the examples after the help text of each command, for man pages.
pub(super) fn add_to_manual(command: Command) -> Command {
    let path = command.get_name().to_owned();
    add_examples(command, &path, |command, examples| {
        let notes =
            command.get_after_help().map(|notes| format!("\n\n{notes}")).unwrap_or_default();
        command.after_help(format!("{examples}{notes}"))
    })
}

fn add_examples(command: Command, path: &str, place: fn(Command, String) -> Command) -> Command {
    let names: Vec<String> =
        command.get_subcommands().map(|inner| inner.get_name().to_owned()).collect();
    let command = names.into_iter().fold(command, |command, name| {
        let path = format!("{path} {name}");
        command.mut_subcommand(name, |inner| add_examples(inner, &path, place))
    });
    let shown = if path.contains(' ') { for_command(path).collect() } else { overview() };
    let lines: Vec<String> = shown.iter().take(SHOWN_MAX).map(|line| format!("  {line}")).collect();
    if lines.is_empty() {
        command
    } else {
        place(command, format!("Examples:\n{}", lines.join("\n")))
    }
}

/// Returns the examples shown by `cordctl --help`: all examples of `status`, and one each of
/// `queue`, `agent` and `call`.
fn overview() -> Vec<&'static str> {
    let others = [queue_command::EXAMPLES, agent_command::EXAMPLES, call_command::EXAMPLES];
    status_command::EXAMPLES
        .lines()
        .chain(others.iter().filter_map(|text| text.lines().next()))
        .collect()
}

pub(super) fn for_command(path: &str) -> impl Iterator<Item = &'static str> {
    /// Each example with its command line. Building the help searches this once per command.
    static PARSED: LazyLock<Vec<(&str, &str)>> = LazyLock::new(|| {
        let lines = EXAMPLES.iter().flat_map(|text| text.lines());
        lines.map(|line| (line, strip_shell_syntax(line))).collect()
    });
    PARSED.iter().filter_map(move |&(line, typed)| {
        let rest = typed.strip_prefix(path)?;
        (rest.is_empty() || rest.starts_with(' ')).then_some(line)
    })
}

/// Returns the part of an example that cordctl receives, without shell syntax and comments.
fn strip_shell_syntax(line: &str) -> &str {
    let line = line.split_once("  #").map_or(line, |(line, _)| line).trim_end();
    let line = line.strip_prefix("source <(").map_or(line, |line| line.trim_end_matches(')'));
    line.split_once(" > ").map_or(line, |(line, _)| line)
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory as _;

    use super::{super::Args, *};

    /// Splits a command line at the spaces outside single quotes.
    fn arguments(line: &str) -> impl Iterator<Item = &str> {
        let mut is_quoted = false;
        line.split(move |character: char| {
            is_quoted ^= character == '\'';
            character == ' ' && !is_quoted
        })
    }

    #[test]
    fn every_example_parses() {
        for line in EXAMPLES.iter().flat_map(|text| text.lines()) {
            let typed = Args::command()
                .try_get_matches_from(arguments(strip_shell_syntax(line)))
                .and_then(|matches| Args::from_matches(&matches))
                .map_err(|error| format!("{line}: {error}"));
            typed
                .unwrap_or_else(|error| panic!("{error}"))
                .check()
                .unwrap_or_else(|error| panic!("{line}: {error}"));
        }
    }

    fn collect_commands_without_examples(command: &Command, path: &str, found: &mut Vec<String>) {
        if for_command(path).next().is_none() && !command.is_hide_set() {
            found.push(path.to_owned());
        }
        command.get_subcommands().for_each(|inner| {
            collect_commands_without_examples(inner, &format!("{path} {}", inner.get_name()), found)
        });
    }

    #[test]
    fn every_command_has_an_example() {
        let mut found = Vec::new();
        collect_commands_without_examples(&Args::command(), "cordctl", &mut found);
        assert!(found.is_empty(), "{found:?}");
    }
}

//! Generates `docs/reference/cordctl.md` from the clap definitions. `UPDATE_GOLDEN=1 cargo test -p cordctl
//! --lib manual` rewrites that file.

use std::{env, fs, path::Path};

use clap::{Arg, Command, CommandFactory as _, builder::StyledStr};

use super::{Args, usage_examples};

const PAGE: &str = "../../../docs/reference/cordctl.md";
const REGENERATE: &str = "UPDATE_GOLDEN=1 cargo test -p cordctl --lib manual";

/// Returns help text with the final full stop that clap removes.
fn sentence(help: &StyledStr) -> String {
    format!("{}.", help.to_string().trim_end_matches('.'))
}

fn code_block(language: &str, text: &str) -> String {
    format!("```{language}\n{text}\n```")
}

fn visible_subcommands(command: &Command) -> impl Iterator<Item = &Command> {
    command
        .get_subcommands()
        .filter(|subcommand| !subcommand.is_hide_set() && subcommand.get_name() != "help")
}

/// Returns the Markdown list item that describes a command-line argument or flag.
fn argument(arg: &Arg) -> String {
    let short = arg.get_short().map(|short| format!("-{short}, ")).unwrap_or_default();
    let help =
        arg.get_long_help().or(arg.get_help()).unwrap_or_else(|| panic!("{arg} has no help text"));
    let mut item = format!("- `{short}{arg}`: {}", sentence(help));
    if let [default] = arg.get_default_values()
        && arg.get_action().takes_values()
        && !arg.is_hide_default_value_set()
    {
        item.push_str(&format!(
            " The default value of `{arg}` is `{}`.",
            default.to_string_lossy()
        ));
    }
    let values = arg.get_possible_values();
    if values.iter().any(|value| value.get_help().is_some()) {
        for value in &values {
            let help = value.get_help().map(sentence).unwrap_or_default();
            item.push_str(&format!("\n  - `{}`: {help}", value.get_name()));
        }
    } else if !values.is_empty() {
        let names: Vec<String> =
            values.iter().map(|value| format!("`{}`", value.get_name())).collect();
        item.push_str(&format!(" `{arg}` accepts the values {}.", names.join(", ")));
    }
    item
}

/// Returns a Markdown list of the global options if `global` is set, or else of the command's own
/// arguments and flags.
fn arguments(command: &Command, global: bool) -> String {
    let is_built_in = |arg: &Arg| ["help", "version"].contains(&arg.get_id().as_str());
    let is_listed =
        |arg: &&Arg| arg.is_global_set() == global && !arg.is_hide_set() && !is_built_in(arg);
    let items: Vec<String> = command.get_arguments().filter(is_listed).map(argument).collect();
    items.join("\n")
}

/// Appends the Markdown reference section for a command, followed by those for its subcommands.
fn section(command: &Command, path: &str, blocks: &mut Vec<String>) {
    let about = command
        .get_long_about()
        .or(command.get_about())
        .unwrap_or_else(|| panic!("{path} has no help text"));
    blocks.push(format!("{} {path}", "#".repeat(path.split(' ').count())));
    blocks.push(sentence(about));
    if !command.is_subcommand_required_set() {
        blocks.push(code_block("text", &command.clone().render_usage().to_string()));
        blocks.push(arguments(command, false));
        blocks.extend(command.get_after_help().map(|notes| code_block("text", &notes.to_string())));
        blocks.push(code_block(
            "sh",
            &usage_examples::for_command(path).collect::<Vec<_>>().join("\n"),
        ));
    }
    for subcommand in visible_subcommands(command) {
        section(subcommand, &format!("{path} {}", subcommand.get_name()), blocks);
    }
}

fn page() -> String {
    let mut root = Args::command();
    root.build();
    let link = |command: &Command| {
        let (name, about) =
            (command.get_name(), command.get_about().map(sentence).unwrap_or_default());
        format!("- [`{name}`](#cordctl-{name}): {about}")
    };
    let mut blocks = vec![
        "# cordctl command reference".to_owned(),
        format!("This page is generated from the help text by `{REGENERATE}`."),
        "The guide [Using cordctl](cli.md) explains connection settings, output and time formats, and imports."
            .to_owned(),
        visible_subcommands(&root).map(link).collect::<Vec<_>>().join("\n"),
        "## Global options".to_owned(),
        arguments(&root, true),
    ];
    blocks.extend(root.get_after_help().map(|notes| code_block("text", &notes.to_string())));
    for command in visible_subcommands(&root) {
        section(command, &format!("cordctl {}", command.get_name()), &mut blocks);
    }
    blocks.retain(|block| !block.is_empty());
    blocks.join("\n\n") + "\n"
}

#[test]
fn command_reference_matches_the_help_text() {
    let (path, expected) = (Path::new(env!("CARGO_MANIFEST_DIR")).join(PAGE), page());
    if env::var_os("UPDATE_GOLDEN").is_some() {
        fs::write(&path, &expected).expect("the page is writable");
    }
    let actual = fs::read_to_string(&path).expect("the page exists");
    assert!(actual == expected, "docs/reference/cordctl.md is out of date; run `{REGENERATE}`");
}

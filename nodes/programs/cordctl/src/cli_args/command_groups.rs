//! Lists the top-level commands in groups, which clap cannot do by itself.

use std::fmt::Write as _;

use clap::Command;

const GROUPS: [(&str, &str); 7] = [
    ("Configuration", "get describe explain apply diff edit patch delete import history"),
    ("Live operation", "top queue agent call conversation voicemail alert schedule switch"),
    ("IVR and integrations", "flow table prompt secret token webhook"),
    ("Outbound", "campaign do-not-call sms"),
    (
        "History and planning",
        "stats contact list records report evaluation transcript forecast shift simulate",
    ),
    ("Compliance", "recording legal-hold forget audit"),
    (
        "Cluster",
        "status doctor version node shard gateway tenant database backup upgrade clock context completion",
    ),
];

/// Replaces the flat list of commands in the help text. That hides them from completions too.
pub(super) fn add_to_help(root: Command) -> Command {
    let mut list = String::new();
    for (heading, names) in GROUPS {
        // Writing to a String cannot fail.
        let _ = writeln!(list, "{heading} commands:");
        for command in names.split(' ').filter_map(|name| root.find_subcommand(name)) {
            let about = command.get_about().map(ToString::to_string).unwrap_or_default();
            let _ = writeln!(list, "  {:<14}{about}", command.get_name());
        }
        list.push('\n');
    }

    let root = root
        .mut_subcommands(|command| command.hide(true))
        .override_usage("cordctl [OPTIONS] <COMMAND>");
    root.help_template(format!(
        "{{before-help}}{{about-with-newline}}\n{{usage-heading}} {{usage}}\n\n{list}{{all-args}}{{after-help}}"
    ))
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory as _;

    use super::{super::Args, *};

    #[test]
    fn every_command_is_in_one_group() {
        let root = Args::command();
        let visible = root.get_subcommands().filter(|it| !it.is_hide_set());
        let mut commands = Vec::from_iter(visible.map(Command::get_name));
        let mut grouped = Vec::from_iter(GROUPS.iter().flat_map(|(_, names)| names.split(' ')));
        commands.sort_unstable();
        grouped.sort_unstable();
        assert_eq!(grouped, commands);
    }
}

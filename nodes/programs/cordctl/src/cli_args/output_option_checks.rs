//! Checks which commands support `--watch`, `--sort-by`, `--selector`, `--no-headers` and each output format.

use super::{Args, CliCommand};
use crate::{
    cli_error::CliError,
    commands::recording_command::{
        RecordingCommand, key_command::KeyCommand, quarantine::QuarantineCommand,
    },
    output_rendering::OutputFormat,
};

/// The kind of output that a command produces.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum CommandOutputKind {
    /// Confirmation that an action was performed.
    Action,
    /// Read-only output that is not made of table rows, such as `cordctl status`. It cannot be
    /// printed as CSV.
    Report,
    /// A single object, such as one queue, that can also be printed as a table row or as CSV.
    Object,
    /// A list of objects.
    List,
}

impl Args {
    /// Returns the kind of output that the command produces, which determines the output options it
    /// accepts. Subcommands named `list` or `show` are recognised by their name.
    fn output_kind(&self) -> CommandOutputKind {
        match (&self.command, self.subcommand_name.as_str()) {
            // `flow show` prints a tree, which has no CSV form.
            (CliCommand::Flow(_), "show") => CommandOutputKind::Report,
            (CliCommand::Forecast(_), "show" | "simulate" | "overrides")
            | (CliCommand::Shift(_), "adherence" | "deviations" | "agent-states") => {
                CommandOutputKind::List
            }
            (CliCommand::Evaluation(_), "report") => CommandOutputKind::List,
            (CliCommand::Campaign(_), "contacts" | "attempts") => CommandOutputKind::List,
            (CliCommand::Campaign(_), "get") => CommandOutputKind::Object,
            (CliCommand::Campaign(_), "report") => CommandOutputKind::Report,
            (CliCommand::Recording(_), "status" | "missed") => CommandOutputKind::List,
            (CliCommand::Agent(_), "assignments") => CommandOutputKind::List,
            (CliCommand::Conversation(_), "search") => CommandOutputKind::List,
            (CliCommand::Sms(_), "providers") => CommandOutputKind::List,
            (CliCommand::Webhook(_), "deliveries") => CommandOutputKind::List,
            (
                CliCommand::Recording(
                    RecordingCommand::Key(KeyCommand::List)
                    | RecordingCommand::Quarantine(QuarantineCommand::List { .. }),
                ),
                _,
            ) => CommandOutputKind::List,
            (CliCommand::Contact(_) | CliCommand::Transcript(_), "get") => {
                CommandOutputKind::Object
            }
            (CliCommand::Transcript(_) | CliCommand::List(_), _) => CommandOutputKind::List,
            (CliCommand::Contact(_), "report" | "performance")
            | (CliCommand::Agent(_), "activity" | "access") => CommandOutputKind::List,
            (CliCommand::Get(get), _) if get.name.is_none() => CommandOutputKind::List,
            (CliCommand::Audit(audit), _) if !audit.verify => CommandOutputKind::List,
            (_, "list") | (CliCommand::Explain(_) | CliCommand::Stats(_), _) => {
                CommandOutputKind::List
            }
            (_, "show") | (CliCommand::Get(_), _) => CommandOutputKind::Object,
            (_, "explain" | "status" | "trace")
            | (CliCommand::Status(_) | CliCommand::Audit(_), _)
            | (CliCommand::History(_), "") => CommandOutputKind::Report,
            _ => CommandOutputKind::Action,
        }
    }

    /// Rejects output options that the command does not support, before the command runs.
    pub(crate) fn check(&self) -> Result<(), CliError> {
        let kind = self.output_kind();
        let unsupported = |flag: &str, hint: &str| {
            Err(CliError::Usage(format!("this command does not support the option {flag}; {hint}")))
        };
        let is_records = matches!(self.command, CliCommand::Records(_));
        if is_records
            && matches!(self.output, OutputFormat::Csv | OutputFormat::Name | OutputFormat::Yaml)
        {
            return unsupported(
                "-o csv, -o name or -o yaml",
                "use -o table or -o json (docs/reference/cli.md shows a CSV export)",
            );
        }
        if matches!(self.output, OutputFormat::Csv | OutputFormat::Name)
            && kind < CommandOutputKind::Object
        {
            return unsupported("-o csv or -o name", "use -o table, -o json or -o yaml");
        }

        let is_static = matches!(self.command, CliCommand::Context(_) | CliCommand::Explain(_));
        if self.look.watch && (kind == CommandOutputKind::Action || is_static) {
            return unsupported(
                "--watch",
                "use it with commands such as `status`, `queue list` or `queue show`",
            );
        }
        if self.look.sort_by.is_some() && kind < CommandOutputKind::List {
            return unsupported(
                "--sort-by",
                "use it with commands such as `queue list` or `stats`",
            );
        }
        if self.look.no_headers && kind < CommandOutputKind::List {
            return unsupported("--no-headers", "use it with commands such as `queue list`");
        }
        if self.look.selector.is_some() && !self.lists_everything() {
            return unsupported(
                "--selector",
                "use the command's own filters, which `--help` lists",
            );
        }
        Ok(())
    }

    /// Returns true if the command fetches a whole list. A selector on one page would hide matches.
    fn lists_everything(&self) -> bool {
        use CliCommand::{Agent, Call, Gateway, Get, Node, Queue, Shard};

        match &self.command {
            Get(get) => get.name.is_none(),
            Agent(_) | Call(_) | Gateway(_) | Node(_) | Queue(_) | Shard(_) => {
                self.subcommand_name == "list"
            }
            _ => false,
        }
    }
}

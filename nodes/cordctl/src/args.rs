//! The command line: every command and option, in words. Does nothing.

use std::{path::PathBuf, sync::LazyLock};

use clap::{
    Args as Group, CommandFactory as _, FromArgMatches as _, Parser, Subcommand, ValueEnum, builder::PossibleValue,
};
use clap_complete::Shell;

use crate::{failure::EXIT_CODES, names::Named, output::Format, times::seconds as span};

mod agent;
mod call;
mod context;
mod examples;
mod files;
pub(crate) mod filters;
mod flow;
mod look;
mod message;
mod nodes;
mod report;
mod schedule;
mod secret;
mod sources;
mod tenants;
mod told;
mod typed;
mod versions;

pub use agent::{Agent, AgentDeed};
pub use call::{Call, CallDeed};
pub use context::Context;
pub use files::{Import, Listed};
pub use flow::{Flow, Prompt};
pub use look::Look;
pub use message::Message;
pub use nodes::{Node, Shard, Upgrade, Wait};
pub use report::Report;
pub use schedule::Schedule;
pub use secret::Secret;
pub use sources::Sources;
pub use tenants::{Snapshot, Tenant};
pub use told::{Audit, Consumer, RecordKind, Simulate, Stats, Subject};
pub(crate) use typed::{Line, Values};
pub use versions::{History, HistoryDeed, With};

/// Looks at a Cordboard cluster and changes it.
#[derive(Debug, Parser)]
#[command(name = "cordctl", version, after_help = EXIT_CODES, propagate_version = true)]
pub struct Args {
    /// How to print the answer.
    #[arg(short, long, global = true, value_enum, default_value_t = Format::Table)]
    pub output: Format,
    #[command(flatten)]
    /// Whom to ask.
    pub reach: Reach,
    #[command(flatten)]
    /// How to look at it.
    pub look: Look,
    /// What to do.
    #[command(subcommand)]
    pub command: Command,
}

/// The whole command line, with examples.
pub fn command() -> clap::Command {
    examples::shown(Args::command())
}

/// The same for manual pages.
pub fn manual() -> clap::Command {
    examples::in_manual(Args::command())
}

/// What was typed, and which names are in it. Ends the process when it cannot be meant, or asks for help.
pub fn read() -> (Args, Vec<(Named, String)>) {
    let matches = command().get_matches();
    let names = typed::names(&matches);
    (Args::from_arg_matches(&matches).unwrap_or_else(|error| error.exit()), names)
}

/// Whom to ask, and for how long.
#[derive(Debug, Clone, Default, Group)]
pub struct Reach {
    /// Nodes to ask, tried in turn until one answers [env: CORDCTL_ENDPOINT].
    #[arg(long, global = true, value_name = "HOST:PORT[,HOST:PORT...]")]
    pub endpoint: Option<String>,
    /// Ask the nodes of the development cluster in this directory (`cordboard dev --dir DIR`).
    #[arg(long, global = true, value_name = "DIR")]
    pub dev: Option<PathBuf>,
    /// Ask the cluster of this context, as `cordctl context` keeps them [default: the one in use].
    #[arg(long, global = true, value_name = "NAME", conflicts_with = "dev")]
    pub context: Option<String>,
    /// Whose certificates of nodes are believed (PEM) [env: CORDCTL_CLUSTER_CA]; --dev finds all three by itself.
    #[arg(long, global = true, value_name = "FILE", conflicts_with = "dev")]
    pub cluster_ca: Option<PathBuf>,
    /// Your own certificate, which says what you may do (PEM) [env: CORDCTL_CLUSTER_CERTIFICATE].
    #[arg(long, global = true, value_name = "FILE", conflicts_with = "dev")]
    pub cluster_certificate: Option<PathBuf>,
    /// Its private key (PEM) [env: CORDCTL_CLUSTER_KEY].
    #[arg(long, global = true, value_name = "FILE", conflicts_with = "dev")]
    pub cluster_key: Option<PathBuf>,
    /// Only agents, queues, calls and figures of this tenant [default: of all].
    #[arg(long, global = true, value_name = "NAME")]
    pub tenant: Option<String>,
    /// Seconds to wait for an answer, over all endpoints together [default: 5, for apply 30].
    #[arg(long, global = true, value_name = "SECONDS", value_parser = seconds)]
    pub timeout: Option<f64>,
}

const TIMEOUT_SECONDS_MAX: f64 = 3600.0;

fn seconds(text: &str) -> Result<f64, String> {
    match text.parse::<f64>() {
        Ok(seconds) if seconds > 0.0 && seconds <= TIMEOUT_SECONDS_MAX => Ok(seconds),
        Ok(_) | Err(_) => Err(format!("more than 0 and up to {TIMEOUT_SECONDS_MAX} seconds")),
    }
}

/// What is removed.
#[derive(Debug, Group)]
pub struct Delete {
    /// Of this kind.
    #[arg(value_enum, ignore_case = true)]
    pub kind: Kind,
    /// These.
    #[arg(required = true, value_name = "NAME")]
    pub names: Vec<String>,
    /// Do not ask. Without a terminal nobody is asked.
    #[arg(short, long)]
    pub yes: bool,
    /// Say what would go and what stands against it, but change nothing.
    #[arg(long)]
    pub dry_run: bool,
    /// Callers in line go to this queue first, with the time that they have waited.
    #[arg(long, value_name = "QUEUE")]
    pub move_to: Option<String>,
    /// Why, for `cordctl history`.
    #[arg(long, value_name = "TEXT")]
    pub note: Option<String>,
}

/// The commands.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// The whole cluster in a few figures.
    Status {
        /// Wait until the cluster serves callers, for --timeout seconds [60], and say why it does not.
        #[arg(long)]
        wait: bool,
    },
    /// The clusters that you work with, by name.
    #[command(subcommand)]
    Context(Context),
    /// The nodes that hold the shards.
    #[command(subcommand)]
    Node(Node),
    /// The shards, their leaders and replicas.
    #[command(subcommand)]
    Shard(Shard),
    /// Companies or lines of business, and the shards they live on.
    #[command(subcommand)]
    Tenant(Tenant),
    /// The whole cluster in a file, for disaster recovery.
    #[command(subcommand)]
    Snapshot(Snapshot),
    /// From one release to the next.
    #[command(subcommand)]
    Upgrade(Upgrade),
    /// The gateways that speak SIP.
    #[command(subcommand)]
    Gateway(Gateway),
    /// Queues and who waits in them.
    #[command(subcommand)]
    Queue(Queue),
    /// Agents and what they do.
    #[command(subcommand)]
    Agent(Agent),
    /// Calls, live and ended.
    #[command(subcommand)]
    Call(Call),
    /// Business time: whether it is open at an hour, why, and closing by hand.
    #[command(subcommand)]
    Schedule(Schedule),
    /// What callers hear and press: a flow as a tree, or tried without a call.
    #[command(subcommand)]
    Flow(Flow),
    /// What is said to callers, and whether its sound is made.
    #[command(subcommand)]
    Prompt(Prompt),
    /// Passwords and keys that flows need to ask other services.
    #[command(subcommand)]
    Secret(Secret),
    /// Messages that callers have left, and who sees to them.
    #[command(subcommand)]
    Message(Message),
    /// Reports by mail, and whether they have come.
    #[command(subcommand)]
    Report(Report),
    /// Apply configuration documents, all of them or none.
    Apply {
        /// Of what.
        #[command(flatten)]
        sources: Sources,
        /// Check everything and say what would change, but change nothing.
        #[arg(long)]
        dry_run: bool,
        /// Wait until the sounds of all prompts are made.
        #[arg(long, conflicts_with = "dry_run")]
        wait: bool,
        /// What goes with it.
        #[command(flatten)]
        with: With,
    },
    /// What an apply would change, field by field; the same as `apply --dry-run`.
    Diff {
        /// Of what.
        #[command(flatten)]
        sources: Sources,
    },
    /// Earlier versions of the documents: list them, compare them, bring one back.
    History(History),
    /// Agents, callers or numbers from a spreadsheet. Shows what it would do and asks; what a row leaves out stays as it is.
    Import(Import),
    /// Remove configuration documents. A call in hand is finished; who else needs one stands in the way.
    Delete(Delete),
    /// Print configuration documents; `-o yaml` and `-o json` can be applied again as they are.
    Get {
        /// Only this kind.
        #[arg(value_enum, ignore_case = true)]
        kind: Option<Kind>,
        /// Only the one with this name.
        name: Option<String>,
    },
    /// What a field of a document means and may say; why a call went where it went says `call explain`.
    Explain {
        /// A kind of document, or one of its fields, such as queue.ring_seconds.
        #[arg(value_name = "KIND[.FIELD]")]
        what: String,
    },
    /// What was counted, and the figures derived from it.
    Stats(Stats),
    /// Everything that is written down, in order, from a cursor on.
    #[command(alias = "events")]
    Records(Consumer),
    /// Who changed what.
    Audit(Audit),
    /// What recorded days would have been like under another policy or with other staff.
    Simulate(Simulate),
    /// Watch the cluster live; q quits.
    Top {
        /// Print one frame as text and end.
        #[arg(long)]
        once: bool,
    },
    /// Print a completion script.
    Completion {
        /// For which shell.
        shell: Shell,
    },
    /// Write the manual pages, for packages.
    #[command(hide = true)]
    Man {
        /// Into this folder.
        dir: PathBuf,
    },
    /// The names that may stand where this line ends; completion scripts ask for them.
    #[command(hide = true)]
    NamesAt {
        /// What was typed up to the cursor.
        #[arg(allow_hyphen_values = true)]
        line: String,
    },
}

/// What can be asked about gateways, and done to them.
#[derive(Debug, Subcommand)]
pub enum Gateway {
    /// All gateways with what they hold.
    List(filters::Gateways),
    /// Hand the calls of a gateway to the others and give it no more, until it starts anew.
    Drain {
        /// The gateway's id.
        id: String,
        /// How long to wait until it has no calls; 0s only asks.
        #[arg(long, default_value = "30s", value_parser = span)]
        deadline: u32,
        /// Let it have calls again.
        #[arg(long)]
        undo: bool,
    },
}

/// What can be asked about queues.
#[derive(Debug, Subcommand)]
pub enum Queue {
    /// All queues with their figures.
    List(filters::Queues),
    /// One queue: its figures, who waits in the order of service, its agents.
    Show {
        /// The queue's name.
        name: String,
        /// At most so many waiting calls; 0 is all.
        #[arg(long, default_value_t = 0)]
        limit: u32,
    },
    /// Close it now, whatever its schedule says; it opens by itself.
    Close {
        /// The queue's name.
        name: String,
        /// Until this hour by the clock of the centre, such as 18:00 or "tomorrow 9:00".
        #[arg(long, value_name = "HOUR", default_value = "tomorrow 0:00")]
        until: String,
    },
    /// Take that back: it is open as its schedule says.
    Open {
        /// The queue's name.
        name: String,
    },
}

/// A kind of document that people write.
#[derive(Debug, Clone, Copy)]
pub struct Kind(documents::Kind);

impl Kind {
    /// As documents spell it.
    pub fn word(self) -> &'static str {
        self.0.word
    }
}

impl ValueEnum for Kind {
    fn value_variants<'a>() -> &'a [Self] {
        static WRITTEN: LazyLock<Vec<Kind>> = LazyLock::new(|| documents::Kind::written().map(Kind).collect());
        &WRITTEN
    }

    fn to_possible_value(&self) -> Option<PossibleValue> {
        let [one, several] = self.0.asked;
        Some(PossibleValue::new(one).alias(several).help(self.0.meaning))
    }
}

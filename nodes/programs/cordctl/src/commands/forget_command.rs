//! Implements `cordctl forget`, which erases a person's data and reports what remains.

use clap::{ArgGroup, Args};
use proto::v1::{
    ErasureReply, ErasureRequest, ErasureState, RetainedRecording, StoreErasure,
    erasure_client::ErasureClient,
};

use super::confirmation_prompt;
use crate::{
    cli_error::CliError,
    cluster_connection::ClusterConnection,
    json_output::{impl_to_json, json_object},
    output_rendering::{
        OutputFormat, OutputRenderer, non_empty, number_cell, state_cell, text_cell,
    },
    terminal_text::sanitize,
};

/// Erase a person's data in every channel (GDPR right to erasure).
///
/// cordctl deletes the person's voicemails, recordings, transcripts and sticky routing entries. It
/// removes the number in any spelling, the call variables, DTMF and spoken input, and notes from the
/// person's calls in the history database and on every node. The calls remain as anonymous rows, so
/// statistics do not change. If the cluster has several tenants, select one with --tenant.
///
/// It also deletes the person's chats, SMS conversations and e-mails with their attachments. If those
/// have other verified addresses, such as a phone number that a website has signed, the data of these
/// addresses is erased too.
///
/// A recording with a legal hold, or within its minimum retention period, is kept and reported. It is
/// erased without a further command when nothing keeps it any longer.
///
/// The exit code is 1 if a store was not reached, a recording was kept, or the person has a call in
/// progress. The command is safe to repeat.
///
/// JSON output is an object with these fields:
///
/// - `tenant`, `number`, `dry_run`: The tenant, the number that was searched for, and whether this
///   was a dry run.
///
/// - `linked_numbers`: The other phone numbers that the person's conversations have.
///
/// - `complete`: False if a store is `incomplete`.
///
/// - `stores`: One object for each store, with its name in `store`, the number of calls, voicemails
///   or other items in `found`, and an explanation in `detail`.
///
/// - `stores[].state`: `erased`, `searched` (in a dry run), `incomplete` or `not-configured`.
///
/// - `deleted_recordings`: The number of call recordings that the erasure deletes.
///
/// - `kept_recordings`: One object for each recording that is kept, with its `id`, its `legal_holds`,
///   and the end of its minimum retention period in `retained_until_ms`.
///
/// - `documents`: The configuration documents that contain the number. They are not changed.
///
/// - `remaining`: The copies that cannot be erased, such as old backups.
///
/// - `warning`: Why some spellings of the number may have been missed.
#[derive(Debug, Args)]
#[command(group(ArgGroup::new("person").required(true)))]
pub(crate) struct ForgetArgs {
    /// Phone number, in international format or as it is dialled in the tenant's country.
    #[arg(group = "person")]
    number: Option<String>,
    /// E-mail address, instead of a phone number.
    #[arg(long, group = "person", value_name = "ADDRESS")]
    email: Option<String>,
    /// ID that a website has signed for the person, or their `from` in an API inbox.
    #[arg(long, group = "person", value_name = "ID")]
    customer_id: Option<String>,
    /// ID of one of the person's conversations, for an anonymous visitor.
    #[arg(long, group = "person", value_name = "ID", value_parser = parse_conversation_id)]
    conversation: Option<u64>,
    /// Show what would be erased, without changing anything.
    #[arg(long)]
    dry_run: bool,
    /// Erase without asking for confirmation. You must pass --yes in scripts.
    #[arg(short, long)]
    yes: bool,
}

pub(crate) const EXAMPLES: &str = "\
cordctl forget +4930555123 --dry-run                    # show what would be erased
cordctl forget +4930555123
cordctl forget --email ada@example.com
cordctl --tenant acme forget 030555123 --yes            # in a script
";

impl_to_json! { RetainedRecording => id: Hex, legal_holds, retained_until_ms: Nullable }

impl_to_json! { StoreErasure as it => store, state = state_name(it), found, detail: Nullable }

pub(crate) async fn run(
    args: ForgetArgs,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    if !args.yes && !args.dry_run {
        confirm(&args, cluster, output).await?;
    }
    let reply = forget(&args, args.dry_run, cluster).await?;
    match args.dry_run {
        true => render(&reply, &person(&args, &reply), true, output),
        false => report("forget", &reply, &person(&args, &reply), output),
    }
}

/// Reports an erasure of the data of `person`, and fails if it is incomplete.
pub(super) fn report(
    what: &str,
    reply: &ErasureReply,
    person: &str,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let report = render(reply, person, false, output)?;
    if reply.complete {
        return Ok(report);
    }
    crate::write_stdout(&report)?;
    Err(CliError::Incomplete {
        what: what.to_owned(),
        left: "the erasure is incomplete; the report says what remains and what to do".to_owned(),
    })
}

/// Shows what would be erased, and fails unless the user confirms it.
async fn confirm(
    args: &ForgetArgs,
    cluster: &mut ClusterConnection,
    mut output: OutputRenderer,
) -> Result<(), CliError> {
    if !confirmation_prompt::is_interactive() {
        let why = "forget: cannot ask for confirmation without a terminal; use --yes to erase the \
            data or --dry-run to see what would be erased";
        return Err(CliError::Usage(why.to_owned()));
    }
    let preview = forget(args, true, cluster).await?;
    let person = person(args, &preview);
    let question = sanitize(&format!(
        "Erase the data of {person} in the tenant {}? This cannot be undone.",
        preview.tenant
    ));
    output.format = OutputFormat::Table;
    let preview = ErasureReply { remaining: Vec::new(), ..preview };
    eprintln!("{}", render(&preview, &person, true, output)?);
    if confirmation_prompt::confirm(&question) {
        Ok(())
    } else {
        Err(CliError::Local("forget: cancelled; nothing was erased".to_owned()))
    }
}

async fn forget(
    args: &ForgetArgs,
    dry_run: bool,
    cluster: &mut ClusterConnection,
) -> Result<ErasureReply, CliError> {
    let request = ErasureRequest {
        number: args.number.clone().unwrap_or_default(),
        email: args.email.clone().unwrap_or_default(),
        customer_id: args.customer_id.clone().unwrap_or_default(),
        conversation: args.conversation.unwrap_or_default(),
        dry_run,
    };
    cluster.send_long_running("forget", request, ErasureClient::forget).await
}

fn parse_conversation_id(text: &str) -> Result<u64, &'static str> {
    let id = u64::from_str_radix(text, 16).ok().filter(|id| *id != 0);
    id.ok_or("a conversation ID has 16 hexadecimal digits; see `cordctl conversation list`")
}

/// Names the person as the user did, but a phone number as it was searched for.
fn person(args: &ForgetArgs, reply: &ErasureReply) -> String {
    match (args.email.as_ref().or(args.customer_id.as_ref()), args.conversation) {
        (Some(address), _) => address.clone(),
        (None, Some(id)) => format!("the customer of conversation {id:016x}"),
        (None, None) => reply.number.clone(),
    }
}

fn render(
    reply: &ErasureReply,
    person: &str,
    dry_run: bool,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let json = json_object! { reply =>
        tenant, number, dry_run = dry_run, complete, stores, deleted_recordings, kept_recordings,
        documents, remaining, warning: Nullable, linked_numbers,
    };
    output.show(&json, |page| {
        let tenant = &reply.tenant;
        page.line(match (dry_run, reply.complete) {
            (true, _) => {
                format!("Dry run for {person} in the tenant {tenant}: nothing was erased.")
            }
            (false, true) => format!("Erased the data of {person} in the tenant {tenant}."),
            (false, false) => format!("Partly erased the data of {person} in the tenant {tenant}."),
        });
        page.line("");
        let rows = reply.stores.iter().map(|it| {
            [
                text_cell(&it.store),
                number_cell(it.found),
                state_cell(state_name(it)),
                text_cell(&it.detail),
            ]
        });
        page.table(["STORE", "FOUND", "STATE", "DETAIL"], rows);
        let lists = [
            (
                "The erasure covers these linked numbers. If it is incomplete, repeat it for each:",
                &reply.linked_numbers,
            ),
            (
                "Edit or delete these configuration documents, which contain the number:",
                &reply.documents,
            ),
            ("What remains:", &reply.remaining),
        ];
        for (heading, items) in lists.into_iter().filter(|(_, items)| !items.is_empty()) {
            page.line("");
            page.line(heading);
            items.iter().for_each(|item| page.line(format_args!("- {item}")));
        }
        if let Some(warning) = non_empty(&reply.warning) {
            page.line("");
            page.line(format_args!("warning: {warning}"));
        }
    })
}

/// Returns the name of a store's state. An unknown state must not look like success.
fn state_name(store: &StoreErasure) -> &'static str {
    match store.state() {
        ErasureState::Searched => "searched",
        ErasureState::Erased => "erased",
        ErasureState::NotConfigured => "not-configured",
        ErasureState::Incomplete | ErasureState::Unspecified => "incomplete",
    }
}

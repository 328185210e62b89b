//! Implements `cordctl sms`, which sends, lists and reviews text messages and shows the state of providers.

mod sms_views;

use std::{
    hash::{BuildHasher as _, RandomState},
    time::Duration,
};

use clap::{ArgGroup, Args, Subcommand};
use proto::v1::{
    CallVariable, ContactPurpose, ListSmsProvidersRequest, ListSmsRequest, ReviewSmsRequest,
    SendSmsRequest, SmsMessage, sms_client::SmsClient,
};

use crate::{
    cli_error::{CliError, pluralize},
    cluster_connection::ClusterConnection,
    json_output::ToJson as _,
    output_rendering::OutputRenderer,
};

/// The extra time for a request that uses the history database.
const EXTRA_TIMEOUT: Duration = Duration::from_secs(15);

/// Send, list and review text messages. An SmsProvider document configures each provider.
#[derive(Debug, Subcommand)]
pub(crate) enum SmsCommand {
    /// Queue a text message.
    ///
    /// JSON output is an object with the fields of `cordctl sms list`.
    Send(SendArgs),
    /// List sent and received messages, newest first.
    ///
    /// JSON output is an array with one object for each message, with these fields:
    ///
    /// - `id`, `direction`, `number`, `local_number`, `text`, `segments`: The message.
    ///
    /// - `state`, `error`: The state, as for --state, and why the message was not delivered.
    ///
    /// - `intent`: What a reply asks for: `opt-out`, `possible-opt-out`, `opt-in` or `help`.
    ///
    /// - `review`, `reviewed_by`: The state of its review, as for --review, and who decided.
    ///
    /// - `provider`, `template`, `sent_by`, `call_id`, `campaign`: Where the message came from.
    ///
    /// - `created_at_ms`, `updated_at_ms`: When it was queued or received, and when its state last
    ///   changed.
    List(ListArgs),
    /// Decide whether a reply is an opt-out.
    ///
    /// `cordctl sms list --review pending` shows the replies that wait for a decision. An opt-out
    /// puts the sender on the do-not-call list.
    ///
    /// JSON output is an object with the fields of `cordctl sms list`.
    Review(ReviewArgs),
    /// List providers with their state and backlog.
    ///
    /// JSON output is an array with one object for each provider, with its `name`, `protocol`,
    /// `state` (`connecting`, `ready` or `failing`), `error` and the number of `queued` messages.
    Providers,
}

#[derive(Debug, Args)]
#[command(group(ArgGroup::new("content").required(true)))]
pub(crate) struct SendArgs {
    /// The recipient's phone number.
    recipient: String,
    /// The text to send.
    #[arg(group = "content")]
    text: Option<String>,
    /// Send this SmsTemplate instead of a text.
    #[arg(long, value_name = "NAME", group = "content")]
    template: Option<String>,
    /// A value for one of the template's placeholders. Repeat it for each.
    #[arg(long = "set", value_name = "NAME=VALUE", conflicts_with = "text", value_parser = variable)]
    variables: Vec<CallVariable>,
    /// The SmsProvider to use instead of the default provider.
    #[arg(long, value_name = "NAME")]
    provider: Option<String>,
    /// Why the message is sent. An opt-out from marketing does not block `service`. The default is the
    /// template's purpose, or else `marketing`.
    #[arg(long, value_parser = ["marketing", "service"])]
    purpose: Option<String>,
    /// Show the text and the number of segments, and send nothing.
    #[arg(long)]
    dry_run: bool,
}

#[derive(Debug, Args)]
pub(crate) struct ListArgs {
    /// Show only the messages to and from this phone number.
    #[arg(long)]
    number: Option<String>,
    /// Show only messages in this direction.
    #[arg(long, value_parser = ["outbound", "inbound"])]
    direction: Option<String>,
    /// Show only messages in this state. An `unknown` message may have been sent, and is not sent
    /// again.
    #[arg(long, value_parser = [
        "queued", "sending", "sent", "delivered", "undelivered", "failed", "blocked", "unknown",
        "received", "opt-out",
    ])]
    state: Option<String>,
    /// Show only the possible opt-outs that wait for a decision, or that have had this one.
    #[arg(long, value_parser = ["pending", "opted-out", "dismissed"])]
    review: Option<String>,
    /// Show only the messages of this campaign, and their replies.
    #[arg(long, value_name = "NAME")]
    campaign: Option<String>,
    /// Show only the messages of this call, and their replies.
    #[arg(long, value_name = "ID", value_parser = super::call_command::call_id)]
    call: Option<String>,
    /// Maximum number of messages to show.
    #[arg(long, value_name = "N", default_value_t = 50, value_parser = clap::value_parser!(u32).range(1..))]
    limit: u32,
}

#[derive(Debug, Args)]
pub(crate) struct ReviewArgs {
    /// The message's ID.
    #[arg(value_parser = message_id)]
    id: u64,
    /// The decision.
    #[arg(value_parser = ["opt-out", "dismiss"])]
    decision: String,
}

pub(crate) const EXAMPLES: &str = "\
cordctl sms send +4915112345678 --template reminder --set name=Ada
cordctl sms list --number +4915112345678
cordctl sms list --state unknown
cordctl sms list --review pending
cordctl sms review 5f3a9c0e12b47d68 opt-out
cordctl sms providers
";

pub(crate) async fn run(
    command: SmsCommand,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    cluster.extend_timeout(EXTRA_TIMEOUT);
    match command {
        SmsCommand::Send(args) => send(args, cluster, output).await,
        SmsCommand::List(args) => {
            let rows = list(args, cluster).await?;
            output.list(cluster.tenant_scope(), rows)
        }
        SmsCommand::Review(args) => review(args, cluster, output).await,
        SmsCommand::Providers => {
            let list = cluster
                .send("sms providers", ListSmsProvidersRequest {}, SmsClient::list_sms_providers)
                .await?;
            output.list(cluster.tenant_scope(), list.providers)
        }
    }
}

async fn send(
    args: SendArgs,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let purpose = ContactPurpose::WORDS.iter().find(|it| Some(it.word) == args.purpose.as_deref());
    let request = SendSmsRequest {
        to: args.recipient,
        text: args.text.unwrap_or_default(),
        template: args.template.unwrap_or_default(),
        variables: args.variables,
        provider: args.provider.unwrap_or_default(),
        call_id: 0,
        // The request is repeated on another node if one fails, which must not send a second SMS.
        idempotency_key: format!("cordctl-{:016x}", RandomState::new().hash_one(0)),
        dry_run: args.dry_run,
        purpose: purpose.map_or(0, |it| it.value),
    };
    let message = cluster.send("sms send", request, SmsClient::send_sms).await?;
    let segments = pluralize(message.segments as usize, "segment");
    let line = match args.dry_run {
        true => format!("would send {segments} to {}: {}", message.number, message.text),
        false => format!("queued message {:016x} to {} ({segments})", message.id, message.number),
    };
    output.show(&message.to_json(), |page| {
        page.line(line.clone());
    })
}

async fn review(
    ReviewArgs { id, decision }: ReviewArgs,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let request = ReviewSmsRequest { id, decision };
    let message = cluster.send("sms review", request, SmsClient::review_sms).await?;
    let line = match message.review.as_str() {
        "opted-out" => format!("put {} on the do-not-call list", message.number),
        _ => format!("dismissed message {id:016x}"),
    };
    output.show(&message.to_json(), |page| {
        page.line(line.clone());
    })
}

/// Reads pages until it has `args.limit` messages or the list ends.
async fn list(
    args: ListArgs,
    cluster: &mut ClusterConnection,
) -> Result<Vec<SmsMessage>, CliError> {
    let mut request = ListSmsRequest {
        number: args.number.unwrap_or_default(),
        direction: args.direction.unwrap_or_default(),
        state: args.state.unwrap_or_default(),
        review: args.review.unwrap_or_default(),
        campaign: args.campaign.unwrap_or_default(),
        call_id: args.call.and_then(|id| u64::from_str_radix(&id, 16).ok()).unwrap_or_default(),
        page_size: args.limit,
        page_token: String::new(),
    };
    let mut rows = Vec::new();
    loop {
        let page = cluster.send("sms list", request.clone(), SmsClient::list_sms).await?;
        let count = u32::try_from(page.messages.len()).unwrap_or(u32::MAX);
        rows.extend(page.messages);
        if page.next_page_token.is_empty() || count >= request.page_size {
            return Ok(rows);
        }
        request.page_size -= count;
        request.page_token = page.next_page_token;
    }
}

fn message_id(text: &str) -> Result<u64, String> {
    let invalid = |_| "write the 16 hexadecimal digits that `cordctl sms list` shows".to_owned();
    u64::from_str_radix(text, 16).map_err(invalid)
}

fn variable(text: &str) -> Result<CallVariable, String> {
    let (name, value) = text.split_once('=').ok_or("write NAME=VALUE, such as name=Ada")?;
    Ok(CallVariable { name: name.to_owned(), value: value.to_owned() })
}

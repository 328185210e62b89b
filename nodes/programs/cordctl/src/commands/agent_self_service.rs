//! Implements `cordctl agent answer` and `cordctl agent forward`, which do for an agent what agents
//! do for themselves in the web application.

use std::collections::BTreeMap;

use clap::{Subcommand, ValueEnum};
use proto::v1::{
    GetMobileForwardingRequest, MobileForwarding, MobileWhen, SetMobileForwardingRequest,
    UpdateDispositionRequest, UpdatedDisposition, agents_client::AgentsClient,
};

use crate::{
    cli_error::CliError,
    cluster_connection::{ClusterConnection, current_user},
    json_output::{ToJson as _, impl_to_json},
    output_rendering::{OutputRenderer, text_cell},
    time_formats::parse_seconds,
};

/// The subcommands for script answers and for forwarding to a mobile.
#[derive(Debug, Subcommand)]
pub(crate) enum SelfServiceCommand {
    /// Answer fields of the call script for an agent's current or most recent call.
    ///
    /// The call's other answers, its disposition and its note stay unchanged. JSON output is an
    /// object with the `call` ID, the agent's `disposition` and `note`, and all `answers`.
    Answer {
        /// Agent name.
        name: String,
        /// Answers, each with the name of one of the queue's `script_fields`. An empty value removes
        /// the answer.
        #[arg(value_name = "FIELD=VALUE", required = true, value_parser = answer)]
        answers: Vec<(String, String)>,
        /// ID of the call, which must be one of the agent's last ten calls.
        #[arg(long, value_name = "ID")]
        call: Option<String>,
    },
    /// Show or change the forwarding of an agent's direct calls to a mobile.
    ///
    /// The number must be one that the agent may dial. JSON output is an object with the agent's
    /// `name`, the `number`, `when`, `after_seconds` and `is_permitted`.
    Forward {
        /// Agent name.
        name: String,
        /// Phone number to forward to. Without a number or --off, the current setting is shown.
        number: Option<String>,
        /// Which calls to forward.
        #[arg(long, value_enum, default_value = "always", requires = "number")]
        when: ForwardedCalls,
        /// How long the agent's own phone rings before an unanswered call is forwarded, such as 20s.
        #[arg(long, value_name = "DURATION", value_parser = parse_seconds, requires = "number")]
        after: Option<u32>,
        /// Turn the forwarding off.
        #[arg(long, conflicts_with = "number")]
        off: bool,
    },
}

/// The values of `cordctl agent forward --when`.
#[derive(Debug, Clone, Copy, ValueEnum)]
pub(crate) enum ForwardedCalls {
    /// Every call.
    Always,
    /// The calls that the agent does not answer, for whatever reason.
    Unanswered,
    /// The calls that arrive while the agent is logged out or has no phone.
    Unreachable,
}

impl_to_json! { UpdatedDisposition => call, disposition: Nullable, note: Nullable, answers }

impl_to_json! { MobileForwarding as it =>
    name, number: Nullable, when = it.when().word().to_owned(), after_seconds, is_permitted,
}

pub(super) async fn run(
    command: SelfServiceCommand,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    match command {
        SelfServiceCommand::Answer { name, answers, call } => {
            let request = UpdateDispositionRequest {
                name,
                call: call.unwrap_or_default(),
                answers: answers.into_iter().collect(),
                ..UpdateDispositionRequest::default()
            };
            let stored =
                cluster.send("agent answer", request, AgentsClient::update_disposition).await?;
            output.show(&stored.to_json(), |page| {
                let answers: BTreeMap<_, _> = stored.answers.iter().collect();
                let rows = answers.into_iter().map(|(field, value)| [field, value].map(text_cell));
                page.table(["FIELD", "ANSWER"], rows);
            })
        }
        SelfServiceCommand::Forward { name, number, when, after, off } => {
            let what = "agent forward";
            let forwarding = if number.is_none() && !off {
                let request = GetMobileForwardingRequest { name };
                cluster.send(what, request, AgentsClient::get_mobile_forwarding).await?
            } else {
                let when = match when {
                    ForwardedCalls::Always => MobileWhen::Always,
                    ForwardedCalls::Unanswered => MobileWhen::Unanswered,
                    ForwardedCalls::Unreachable => MobileWhen::Unreachable,
                };
                let request = SetMobileForwardingRequest {
                    name,
                    number: number.unwrap_or_default(),
                    when: when.into(),
                    after_seconds: after.unwrap_or(0),
                    by: current_user(),
                };
                cluster.send(what, request, AgentsClient::set_mobile_forwarding).await?
            };
            output.show(&forwarding.to_json(), |page| page.line(describe(&forwarding)))
        }
    }
}

fn describe(forwarding: &MobileForwarding) -> String {
    let MobileForwarding { name, number, after_seconds, .. } = forwarding;
    match forwarding.when() {
        _ if number.is_empty() => format!("{name} forwards no calls to a mobile"),
        _ if !forwarding.is_permitted => {
            format!("{name} forwards no calls to {number}, because calls_out does not allow it")
        }
        MobileWhen::Unspecified | MobileWhen::Always => {
            format!("{name} forwards all direct calls to {number}")
        }
        MobileWhen::Unanswered => {
            format!("{name} forwards unanswered direct calls to {number} after {after_seconds} s")
        }
        MobileWhen::Unreachable => {
            format!("{name} forwards direct calls to {number} while offline")
        }
    }
}

fn answer(text: &str) -> Result<(String, String), String> {
    let (field, value) =
        text.split_once('=').ok_or("an answer must be FIELD=VALUE, such as order=4711")?;
    Ok((field.to_owned(), value.to_owned()))
}

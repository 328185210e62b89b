//! Implements `cordctl agent invite`, `deactivate` and `reactivate`.

use std::time::Duration;

use clap::{Args, Subcommand};
use proto::v1::{
    Invitation, InvitationDelivery, InviteUserRequest, UserStatusRequest, users_client::UsersClient,
};

use super::apply_command;
use crate::{
    cli_error::CliError,
    cluster_connection::{ClusterConnection, current_user},
    json_output::{ToJson as _, impl_to_json},
    output_rendering::OutputRenderer,
    terminal_text::sanitize,
    write_stdout,
};

/// The time that a node may wait for the mail server, in addition to the usual timeout.
const EMAIL_TIMEOUT: Duration = Duration::from_secs(20);

/// The subcommands that manage user accounts.
#[derive(Debug, Subcommand)]
pub(crate) enum AccountCommand {
    /// E-mail users a link with which they choose their login password.
    ///
    /// A link works once and expires after seven days. If no e-mail can be sent, cordctl prints the
    /// link and the reason instead. Only an admin can invite a supervisor, an auditor or an admin.
    ///
    /// JSON output is an array with one object for each user, with these fields:
    ///
    /// - `name`, `email`: The user's login name and e-mail address.
    ///
    /// - `sent`: True if the mail server has accepted the e-mail.
    ///
    /// - `link`, `error`: The link if it was not e-mailed, and the reason.
    ///
    /// - `expires_at_ms`: When the link expires.
    Invite {
        /// Agent names.
        #[arg(value_name = "NAME", required = true)]
        names: Vec<String>,
        /// Print the links instead of e-mailing them.
        #[arg(long)]
        link_only: bool,
    },
    /// Deactivate a user, but keep their name, settings and history.
    ///
    /// The user's sessions and SIP registrations end, and they can no longer log in or take calls. A
    /// call in progress continues. JSON output is the same as for `cordctl apply`.
    Deactivate(UserStatusArgs),
    /// Reactivate a deactivated user, or bring a deleted one back with their history.
    ///
    /// Without a login policy, a deactivated user can then log in with their previous password. All
    /// others need an invitation. JSON output is the same as for `cordctl apply`.
    Reactivate(UserStatusArgs),
}

/// The arguments of `deactivate` and `reactivate`.
#[derive(Debug, Args)]
pub(crate) struct UserStatusArgs {
    /// Agent name.
    name: String,
    /// Comment to record with this change in `cordctl history`.
    #[arg(long, value_name = "TEXT")]
    note: Option<String>,
}

impl_to_json! { Invitation as it =>
    name, email: Nullable, sent = it.delivery() == InvitationDelivery::Sent, link: Nullable,
    error: Nullable, expires_at_ms,
}

pub(super) async fn run(
    command: AccountCommand,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let request = |UserStatusArgs { name, note }| UserStatusRequest {
        name,
        note: note.unwrap_or_default(),
        by: current_user(),
    };
    let reply = match command {
        AccountCommand::Invite { names, link_only } => {
            return invite(names, link_only, cluster, output).await;
        }
        AccountCommand::Deactivate(args) => {
            cluster
                .send_change("agent deactivate", request(args), UsersClient::deactivate_user)
                .await?
        }
        AccountCommand::Reactivate(args) => {
            cluster
                .send_change("agent reactivate", request(args), UsersClient::reactivate_user)
                .await?
        }
    };
    apply_command::show(&reply, false, output)
}

async fn invite(
    names: Vec<String>,
    link_only: bool,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    cluster.extend_timeout(EMAIL_TIMEOUT);
    let mut invitations = Vec::new();
    for name in names {
        let what = format!("agent invite {name}");
        let request = InviteUserRequest { name, link_only };
        match cluster.send_change(&what, request, UsersClient::invite_user).await {
            Ok(invitation) => invitations.push(invitation),
            Err(error) => {
                // The links that were already created cannot be shown again.
                if !invitations.is_empty() {
                    write_stdout(&show(&invitations, output)?)?;
                }
                return Err(error);
            }
        }
    }
    show(&invitations, output)
}

fn show(invitations: &[Invitation], output: OutputRenderer) -> Result<String, CliError> {
    for Invitation { name, error, .. } in invitations.iter().filter(|it| !it.error.is_empty()) {
        eprintln!("warning: {}", sanitize(&format!("{name} got no e-mail: {error}")));
    }
    output.show(&invitations.to_vec().to_json(), |page| {
        for Invitation { name, email, link, .. } in invitations {
            page.line(match link.chars().next() {
                None => format!("{name} was invited at {email}"),
                Some('#') => format!("{name}: append to the web application's address: {link}"),
                Some(_) => format!("{name}: {link}"),
            });
        }
    })
}

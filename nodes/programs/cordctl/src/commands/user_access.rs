//! Implements `cordctl agent access`, `reset-sso` and `reset-totp`.

use std::collections::BTreeMap;

use clap::Subcommand;
use proto::v1::{
    AccessEntry, AccessKind, AccessStatus, ListAccessRequest, ResetSsoRequest, ResetTotpRequest,
    UnlinkSsoRequest, desk_client::DeskClient, users_client::UsersClient,
};

use crate::{
    cli_error::CliError,
    cluster_connection::ClusterConnection,
    json_output::impl_to_json,
    list_rendering::TableRow,
    output_rendering::{OutputRenderer, TenantScope, non_zero},
    table_columns::TableColumn,
};

/// The subcommands that review and repair access.
#[derive(Debug, Subcommand)]
pub(crate) enum AccessCommand {
    /// List who has which rights in one tenant, and when they were last active.
    ///
    /// JSON output is an array with one object for each user, deleted user, API token and wallboard
    /// link, with these fields:
    ///
    /// - `kind`, `name`, `title`: `user`, `api-token` or `wallboard-link`, its name and a user's display
    ///   name.
    ///
    /// - `status`: `active`, `deactivated`, `deleted` or `expired`.
    ///
    /// - `role`, `custom_role`, `role_units`, `supervised_teams`, `scopes`: The role, and what it is
    ///   limited to.
    ///
    /// - `login_methods`: How a user can log in: `sso`, `password`, `sip-password` and `totp`.
    ///
    /// - `is_provisioned`, `is_emergency_account`: Whether SCIM manages the user, and whether the login
    ///   policy names them.
    ///
    /// - `last_active_at_ms`: The last request, to within an hour.
    ///
    /// - `created_by`, `creator_has_left`, `expires_at_ms`: Who created a token or link, whether they
    ///   have been deactivated or deleted, and when a token expires.
    ///
    /// - `refused_action`: What the identity provider was not allowed to do with the user.
    Access,
    /// Unlink an agent's single sign-on (SSO) account and log the agent out of the web application.
    ResetSso {
        /// Agent name.
        #[arg(required_unless_present = "all")]
        name: Option<String>,
        /// Unlink all users of the tenant, as is needed if the provider has changed their subjects.
        /// Nobody is logged out.
        #[arg(long, conflicts_with = "name")]
        all: bool,
    },
    /// Remove a user's authenticator app and log them out. They set up a new one at their next login.
    ///
    /// JSON output is an object with the user's `name` and the field `done`, which is always `reset`.
    ResetTotp {
        /// Agent name.
        name: String,
    },
}

impl_to_json! { AccessEntry as it =>
    kind = kind(it), name, title: Nullable, status = status(it), role: Nullable, supervised_teams,
    scopes, login_methods, is_provisioned, is_emergency_account, last_active_at_ms: Nullable,
    created_by: Nullable, creator_has_left, expires_at_ms: Nullable, refused_action: Nullable,
    custom_role: Nullable, role_units,
}

pub(super) async fn run(
    command: AccessCommand,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let (name, message) = match command {
        AccessCommand::Access => {
            let list = cluster.send("agent access", ListAccessRequest {}, UsersClient::list_access);
            return output.list(TenantScope::One, list.await?.entries);
        }
        AccessCommand::ResetSso { name: Some(name), .. } => {
            let request = ResetSsoRequest { name: name.clone() };
            cluster.send("agent reset-sso", request, DeskClient::reset_sso).await?;
            let message = format!(
                "single sign-on (SSO) was reset for {name}; the next SSO account to log in as {name} will be linked"
            );
            (name, message)
        }
        AccessCommand::ResetSso { name: None, all } => {
            let request = UnlinkSsoRequest { name: String::new(), all };
            cluster.send("agent reset-sso", request, UsersClient::unlink_sso).await?;
            (
                String::new(),
                "single sign-on (SSO) was reset for all users; their next logins link them again"
                    .to_owned(),
            )
        }
        AccessCommand::ResetTotp { name } => {
            let request = ResetTotpRequest { name: name.clone() };
            cluster.send("agent reset-totp", request, UsersClient::reset_totp).await?;
            let message = format!(
                "{name} now has no authenticator app, and sets one up at the next login that needs it"
            );
            (name, message)
        }
    };
    output.show(&BTreeMap::from([("name", name.as_str()), ("done", "reset")]), |page| {
        page.line(&message)
    })
}

fn kind(entry: &AccessEntry) -> &'static str {
    match entry.kind() {
        AccessKind::User | AccessKind::Unspecified => "user",
        AccessKind::ApiToken => "api-token",
        AccessKind::WallboardLink => "wallboard-link",
    }
}

fn status(entry: &AccessEntry) -> &'static str {
    match entry.status() {
        AccessStatus::Active | AccessStatus::Unspecified => "active",
        AccessStatus::Deactivated => "deactivated",
        AccessStatus::Deleted => "deleted",
        AccessStatus::Expired => "expired",
    }
}

/// Says what an admin should look at.
fn note(entry: &AccessEntry) -> String {
    match entry.refused_action.as_str() {
        "" if entry.creator_has_left => format!("created by {}, who has left", entry.created_by),
        "" if entry.is_emergency_account => "emergency account".to_owned(),
        "" => String::new(),
        action => format!("SCIM may not {action} this user"),
    }
}

impl TableRow for AccessEntry {
    const COLUMNS: &'static [TableColumn<Self>] = &[
        TableColumn::text("NAME", |it| it.name.clone()),
        TableColumn::text("KIND", |it| kind(it).to_owned()),
        TableColumn::<Self>::text("TITLE", |it| it.title.clone()).wide(),
        TableColumn::state("STATUS", |it| status(it).to_owned()),
        TableColumn::text("ROLE", |it| it.role.clone()),
        TableColumn::text("LIMITED TO", |it| {
            [&it.role_units[..], &it.supervised_teams, &it.scopes].concat().join(",")
        }),
        TableColumn::text("LOGIN", |it| it.login_methods.join(",")),
        TableColumn::timestamp("LAST ACTIVE", |it| non_zero(it.last_active_at_ms)),
        TableColumn::<Self>::text("CREATED BY", |it| it.created_by.clone()).wide(),
        TableColumn::<Self>::timestamp("EXPIRES", |it| non_zero(it.expires_at_ms)).wide(),
        TableColumn::text("NOTE", note),
    ];
}

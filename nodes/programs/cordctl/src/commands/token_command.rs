//! Implements `cordctl token`, which manages the bearer tokens of the REST API.

use std::time::Duration;

use api_types::{TenantName, token_scopes};
use clap::{Subcommand, builder::PossibleValuesParser, value_parser};
use mtls::AccessRole;
use proto::v1::{
    CreateTokenRequest, GetDocumentsRequest, ListTokensRequest, RevokeTokenRequest, TokenInfo,
    admin_client::AdminClient, tokens_client::TokensClient,
};

use crate::{
    cli_error::CliError,
    cluster_connection::{ClusterConnection, current_user},
    json_output::{impl_to_json, json_object},
    list_rendering::TableRow,
    local_time_parsing::now_ms,
    output_rendering::{OutputRenderer, non_zero},
    table_columns::TableColumn,
    terminal_text::sanitize,
    time_formats::parse_duration_ms,
};

/// The extra time that a node gets for a change, because it waits for all other nodes to apply it.
const CONFIRMATION_TIMEOUT: Duration = Duration::from_secs(5);

/// Manage the API tokens with which programs call the REST API.
#[derive(Debug, Subcommand)]
pub(crate) enum TokenCommand {
    /// Create an API token and print it. The cluster stores only its hash, so it cannot be shown
    /// again.
    ///
    /// Send the token in the header `Authorization: Bearer TOKEN`. It gives access to one tenant,
    /// which is `main` unless you pass --tenant.
    ///
    /// JSON output is an object with the field `token` and the fields of `cordctl token list`.
    Create {
        /// Name of the token. The audit log shows it as `token:NAME`.
        name: String,
        /// Role that determines the token's permissions. An operator can grant only `viewer` and
        /// `operator`.
        #[arg(long, value_parser = PossibleValuesParser::new(AccessRole::USER_ROLES.map(AccessRole::as_str)))]
        role: String,
        /// Limit the token to this part of its role. Repeat the flag, or separate scopes with commas.
        /// A scope includes its `:read` form. Without a scope, the token has its whole role.
        #[arg(long = "scope", value_name = "SCOPE", value_delimiter = ',', value_parser = PossibleValuesParser::new(token_scopes::names()))]
        scopes: Vec<String>,
        /// Limit the token to this business unit. Repeat the flag, or separate units with commas.
        #[arg(long = "unit", value_name = "NAME", value_delimiter = ',')]
        units: Vec<String>,
        /// Time after which the token expires, such as 12h, 90d or 52w. By default, the token is
        /// valid until you revoke it.
        #[arg(long, value_name = "DURATION", value_parser = parse_lifetime_ms)]
        expires_in: Option<u64>,
        /// Number of requests per minute that each node accepts with this token. The default is
        /// 6000.
        #[arg(long, value_name = "REQUESTS", value_parser = value_parser!(u32).range(1..))]
        rate_limit: Option<u32>,
    },
    /// List API tokens, including expired ones. Their values are never shown.
    ///
    /// JSON output is an array with one object for each token, with these fields:
    ///
    /// - `tenant`, `name`, `role`: The token's tenant, name and role.
    ///
    /// - `scopes`: The parts of the role to which the token is limited. Empty means the whole role.
    ///
    /// - `units`: The business units to which the token is limited. Empty means the whole tenant.
    ///
    /// - `state`: `active` or `expired`.
    ///
    /// - `created_at_ms`, `created_by`: When the token was created, and by which user.
    ///
    /// - `expires_at_ms`: When the token expires, or null if it never does.
    ///
    /// - `requests_per_minute`: The token's rate limit on each node.
    List,
    /// Revoke an API token on all nodes and end its open streams.
    ///
    /// JSON output is an object with the token's `name` and the field `unconfirmed_nodes`, which
    /// lists the nodes that did not confirm the revocation.
    Revoke {
        /// Name of the token, not its value. The token is in the tenant `main` unless you pass
        /// --tenant.
        name: String,
    },
}

pub(crate) const EXAMPLES: &str = "\
cordctl token create crm --role supervisor --scope calls,history:read
cordctl token create reports --role viewer --expires-in 90d --rate-limit 600
cordctl token list
cordctl token revoke crm
";

impl_to_json! { TokenInfo as it =>
    tenant: Tenant, name, role, state = state(it), created_at_ms, created_by: Nullable,
    expires_at_ms: Nullable, requests_per_minute, scopes, units,
}

pub(crate) async fn run(
    command: TokenCommand,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    match command {
        TokenCommand::Create { name, role, scopes, units, expires_in, rate_limit } => {
            for name in units.iter().cloned() {
                // This also fails on an older node, which would ignore the units.
                let request = GetDocumentsRequest { kind: "Unit".to_owned(), name };
                cluster.send("token create --unit", request, AdminClient::get_documents).await?;
            }

            let request = CreateTokenRequest {
                name,
                role,
                scopes,
                units,
                expires_at_ms: expires_in.map_or(0, |ms| now_ms().saturating_add(ms)),
                requests_per_minute: rate_limit.unwrap_or_default(),
                by: current_user(),
                ..CreateTokenRequest::default()
            };
            cluster.extend_timeout(CONFIRMATION_TIMEOUT);
            let what = "token create";
            let created = match request.scopes.is_empty() {
                true => cluster.send_change(what, request, TokensClient::create_token).await?,
                false => {
                    cluster.send_change(what, request, TokensClient::create_scoped_token).await?
                }
            };
            let info = created.info.unwrap_or_default();
            let json = json_object! { created => token, info: Flatten = info };
            output.show(&json, |page| page.line(&created.token))
        }
        TokenCommand::List => {
            let tokens = list(cluster).await?;
            output.list(cluster.tenant_scope(), tokens)
        }
        TokenCommand::Revoke { name } => {
            let request = RevokeTokenRequest { name: name.clone(), by: current_user() };
            cluster.extend_timeout(CONFIRMATION_TIMEOUT);
            let revoked =
                cluster.send_change("token revoke", request, TokensClient::revoke_token).await?;

            for node in &revoked.unconfirmed_nodes {
                eprintln!(
                    "warning: node {} did not confirm the revocation, and may accept the token until it has caught \
                     up with the cluster; check it with `cordctl node list`",
                    sanitize(node)
                );
            }
            let json = json_object! { revoked => name = name, unconfirmed_nodes };
            output.show(&json, |page| page.line(format!("token {name} was revoked")))
        }
    }
}

async fn list(cluster: &mut ClusterConnection) -> Result<Vec<TokenInfo>, CliError> {
    let listed =
        cluster.send("token list", ListTokensRequest {}, TokensClient::list_tokens).await?;
    Ok(listed.tokens)
}

/// Prints a warning if a restore has brought back API tokens, because a backup cannot know which of
/// them were revoked later.
pub(super) async fn warn_of_restored(cluster: &mut ClusterConnection) {
    // An error in listing the tokens is ignored, because the restore has already finished.
    if list(cluster).await.is_ok_and(|tokens| !tokens.is_empty()) {
        eprintln!(
            "warning: the backup's API tokens are valid again, even if they were revoked after it was taken. Review \
             them with `cordctl token list`."
        );
    }
}

fn parse_lifetime_ms(text: &str) -> Result<u64, String> {
    // A number without a unit is refused, because it could mean days as well as seconds.
    let has_unit = text.ends_with(char::is_alphabetic);
    parse_duration_ms(text).filter(|ms| has_unit && *ms > 0).ok_or_else(|| {
        "expected a number and one of the units s, m, h, d and w, such as 90d".to_owned()
    })
}

impl TableRow for TokenInfo {
    const COLUMNS: &'static [TableColumn<Self>] = &[
        TableColumn::text("NAME", |it| it.name.clone()),
        TableColumn::text("ROLE", |it| it.role.clone()),
        TableColumn::state("STATE", |it| state(it).to_owned()),
        TableColumn::timestamp("EXPIRES", |it| non_zero(it.expires_at_ms)),
        TableColumn::count("RATE LIMIT", |it| Some(it.requests_per_minute.into())),
        TableColumn::timestamp("CREATED", |it| Some(it.created_at_ms)),
        TableColumn::text("BY", |it| it.created_by.clone()),
        TableColumn::text("SCOPES", |it| it.scopes.join(",")),
        TableColumn::text("UNITS", |it| it.units.join(",")),
    ];
    const HAS_TENANT: bool = true;

    fn tenant(&self) -> &str {
        TenantName::new(&self.tenant).display_name()
    }
}

fn state(token: &TokenInfo) -> &'static str {
    let is_expired = non_zero(token.expires_at_ms).is_some_and(|at_ms| at_ms <= now_ms());
    if is_expired { "expired" } else { "active" }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lifetime_needs_a_unit_and_a_positive_number() {
        assert_eq!(parse_lifetime_ms("90d"), Ok(90 * 86_400_000));
        for text in ["", "90", "0d", "-1d", "1y", "99999999999999999w"] {
            assert!(parse_lifetime_ms(text).is_err(), "{text}");
        }
    }
}

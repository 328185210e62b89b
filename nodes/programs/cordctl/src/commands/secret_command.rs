//! Implements `cordctl secret`, which manages passwords and API keys for IVR flows. Values are read
//! from stdin or a file, so that they never appear in process lists or shell history.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use api_types::TenantName;
use clap::Subcommand;
use proto::v1::{
    ListSecretsRequest, RemoveSecretRequest, SecretInfo, SecretValue, SetSecretRequest,
    secrets_client::SecretsClient,
};
use serde::Serialize;

use super::confirmation_prompt::is_interactive;
use crate::{
    cli_error::CliError,
    cluster_connection::{ClusterConnection, current_user},
    json_output::impl_to_json,
    list_rendering::TableRow,
    output_rendering::OutputRenderer,
    table_columns::TableColumn,
};

/// Manage the passwords and API keys used by IVR HTTP lookups, webhooks and single sign-on (SSO).
#[derive(Debug, Subcommand)]
pub(crate) enum SecretCommand {
    /// List secrets, showing when and by whom each was set. Values are never shown.
    ///
    /// JSON output is an array with one object for each secret, with these fields:
    ///
    /// - `tenant`, `name`: The secret's tenant and name.
    ///
    /// - `at_ms`, `by`: When the secret was set, and by which user.
    ///
    /// - `inherited`: True if the tenant kept this secret in the upgrade to cluster version 14,
    ///   before which all tenants shared their secrets.
    ///
    /// - `key_id`: The fingerprint of the key that encrypts the secret, or `null` if none does.
    ///
    /// - `destinations`: What the secret is used for, and where it may be sent.
    List,
    /// Create or replace a secret, reading its value from stdin or a file.
    ///
    /// JSON output is an object with the secret's `name` and the field `done`, whose value is
    /// always `set`.
    Set {
        /// Name by which configuration documents refer to the secret.
        name: String,
        /// Read the secret's value from this file instead of stdin.
        #[arg(long, value_name = "FILE")]
        from_file: Option<PathBuf>,
    },
    /// Delete a secret. IVR HTTP lookups and webhooks that use a deleted secret will fail.
    ///
    /// JSON output is an object with the secret's `name` and the field `done`, whose value is
    /// always `removed`.
    Remove {
        /// Secret name.
        name: String,
    },
}

pub(crate) const EXAMPLES: &str = "\
cordctl secret set crm --from-file crm.key
cordctl secret set crm                                  # read the value from stdin
cordctl secret list
cordctl secret remove crm
";

impl_to_json! { SecretInfo => name, at_ms, by: Nullable, tenant: Tenant, inherited, key_id: Nullable, destinations }

/// Confirmation that a secret was set or removed.
#[derive(Serialize)]
struct SecretChangeView {
    name: String,
    done: &'static str,
}

pub(crate) async fn run(
    command: SecretCommand,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let done = match command {
        SecretCommand::List => {
            let listed = list(cluster).await?;
            return output.list(cluster.tenant_scope(), listed);
        }
        SecretCommand::Set { name, from_file } => {
            let value =
                Some(SecretValue { text: read_value(from_file.as_deref())?, ..Default::default() });
            let request = SetSecretRequest { name: name.clone(), value, by: current_user() };
            cluster.send("secret set", request, SecretsClient::set).await?;
            SecretChangeView { name, done: "set" }
        }
        SecretCommand::Remove { name } => {
            let request = RemoveSecretRequest { name: name.clone(), by: current_user() };
            cluster.send_change("secret remove", request, SecretsClient::remove).await?;
            SecretChangeView { name, done: "removed" }
        }
    };
    output.show(&done, |page| page.line(format!("secret {} was {}", done.name, done.done)))
}

async fn list(cluster: &mut ClusterConnection) -> Result<Vec<SecretInfo>, CliError> {
    let listed = cluster.send("secret list", ListSecretsRequest {}, SecretsClient::list).await?;
    Ok(listed.secrets)
}

/// Prints a warning for each secret that a tenant inherited in an upgrade and has not yet replaced.
///
/// Older cluster versions share secrets between all tenants. After the upgrade, each tenant keeps
/// access to the shared secrets that its configuration uses.
pub(super) async fn warn_of_inherited(cluster: &mut ClusterConnection) {
    // An error in listing the secrets is ignored, because the cluster upgrade has already finished
    // and `cordctl secret list` shows the same information.
    for SecretInfo { name, tenant, .. } in
        list(cluster).await.into_iter().flatten().filter(|secret| secret.inherited)
    {
        let tenant = TenantName::new(&tenant).display_name();
        eprintln!(
            "warning: tenant {tenant} keeps the shared secret {name}, which its documents use. Replace it with \
             `cordctl --tenant {tenant} secret set {name}`, or revoke it with `secret remove`."
        );
    }
}

/// Reads a secret's value and removes the trailing newline that editors and `echo` add.
pub(super) fn read_value(file: Option<&Path>) -> Result<String, CliError> {
    let read = match file {
        Some(path) => fs::read_to_string(path).map_err(|error| (path.display().to_string(), error)),
        None if is_interactive() => {
            eprintln!("Type the secret's value and press Enter (your input will be visible):");
            let mut line = String::new();
            io::stdin()
                .read_line(&mut line)
                .map(|_| line)
                .map_err(|error| ("stdin".to_owned(), error))
        }
        None => io::read_to_string(io::stdin()).map_err(|error| ("stdin".to_owned(), error)),
    };
    let read = read.map_err(|(source, error)| {
        CliError::Local(format!("cannot read the secret's value from {source}: {error}"))
    })?;
    Ok(read.trim_end_matches(['\r', '\n']).to_owned())
}

impl TableRow for SecretInfo {
    const COLUMNS: &'static [TableColumn<Self>] = &[
        TableColumn::text("NAME", |it| it.name.clone()),
        TableColumn::timestamp("SET", |it| Some(it.at_ms)),
        TableColumn::text("BY", |it| it.by.clone()),
        TableColumn::<Self>::text("KEY", |it| it.key_id.clone()).wide(),
        TableColumn::<Self>::text("DESTINATIONS", |it| it.destinations.join(", ")).wide(),
    ];

    fn tenant(&self) -> &str {
        TenantName::new(&self.tenant).display_name()
    }
}

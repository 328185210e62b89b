//! Implements `cordctl campaign edit-contact` and `cordctl campaign remove-contact`.

use clap::{ArgGroup, Args};
use proto::v1::{
    RemoveCampaignContactRequest, UpdateCampaignContactRequest, campaigns_client::CampaignsClient,
};
use serde_json::json;

use super::CampaignName;
use crate::{
    cli_error::CliError, cluster_connection::ClusterConnection,
    commands::call_command::parse_variable, json_output::ToJson as _,
    output_rendering::OutputRenderer,
};

#[derive(Debug, Args)]
pub(crate) struct ContactId {
    #[command(flatten)]
    campaign: CampaignName,
    /// The contact's ID, as `cordctl campaign contacts` shows it.
    #[arg(long, value_name = "ID")]
    contact: u64,
}

#[derive(Debug, Args)]
#[command(group(ArgGroup::new("change").required(true).multiple(true)))]
pub(crate) struct EditContactArgs {
    #[command(flatten)]
    id: ContactId,
    /// A phone number. Repeat the option for up to five numbers, which replace all of the contact's
    /// numbers.
    #[arg(long = "number", value_name = "NUMBER", group = "change")]
    numbers: Vec<String>,
    /// The contact's name.
    #[arg(long = "name", value_name = "NAME", group = "change")]
    contact_name: Option<String>,
    /// The contact's time zone, such as America/Chicago. If empty, it follows from the numbers.
    #[arg(long = "contact-zone", value_name = "ZONE", group = "change")]
    contact_zone: Option<String>,
    /// Set a call variable. An empty value removes it. Repeat the option for several variables.
    #[arg(long = "set", value_name = "NAME=VALUE", group = "change", value_parser = parse_variable)]
    variables: Vec<(String, String)>,
}

pub(super) async fn edit(
    args: EditContactArgs,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let what = format!("campaign edit-contact {}", args.id.campaign.name);
    let request = UpdateCampaignContactRequest {
        name: args.id.campaign.name,
        contact_id: args.id.contact,
        numbers: args.numbers,
        contact_name: args.contact_name,
        time_zone: args.contact_zone,
        data: args.variables.into_iter().collect(),
    };
    let contact = cluster.send(&what, request, CampaignsClient::update_campaign_contact).await?;

    let line = format!("changed contact {}, whose state is {}", contact.id, contact.state);
    output.show(&contact.to_json(), |page| page.line(line))
}

pub(super) async fn remove(
    ContactId { campaign: CampaignName { name }, contact }: ContactId,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let what = format!("campaign remove-contact {name}");
    let request = RemoveCampaignContactRequest { name, contact_id: contact };
    cluster.send_change(&what, request, CampaignsClient::remove_campaign_contact).await?;
    output.show(&json!({ "removed": contact }), |page| {
        page.line(format!("removed contact {contact}"))
    })
}

//! Implements `cordctl forecast publish`.

use clap::{Args, value_parser};
use proto::v1::{PublishForecastRequest, forecasts_client::ForecastsClient};

use crate::{
    cli_error::{CliError, pluralize},
    cluster_connection::ClusterConnection,
    commands::planning_import::print_warnings,
    json_output::json_object,
    local_time_parsing::parse_day,
    output_rendering::OutputRenderer,
};

/// The queues and the days to publish.
#[derive(Debug, Args)]
pub(crate) struct PublishArgs {
    /// Queue name.
    #[arg(required_unless_present = "all", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    queue: Option<String>,
    /// Publish the forecast of every queue that you may change.
    #[arg(long, conflicts_with = "queue")]
    all: bool,
    /// First day, such as `2027-03-02`. The default is today.
    #[arg(long, value_name = "DAY", value_parser = parse_day)]
    date: Option<String>,
    /// Number of days to publish.
    #[arg(long, value_name = "N", default_value_t = 7, value_parser = value_parser!(u32).range(1..=84))]
    days: u32,
}

pub(super) async fn run(
    args: PublishArgs,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let request = PublishForecastRequest {
        queue: args.queue.unwrap_or_default(),
        date: args.date.unwrap_or_default(),
        days: args.days,
    };
    let reply =
        cluster.send("forecast publish", request, ForecastsClient::publish_forecast).await?;

    print_warnings(reply.problems.iter());
    if !reply.unchanged_today.is_empty() {
        let queues = pluralize(reply.unchanged_today.len(), "queue");
        print_warnings([&format!("today has begun, so it keeps its earlier forecast in {queues}")]);
    }
    let json = json_object! { reply => queues, first_date, last_date, problems, unchanged_today };
    output.show(&json, |page| {
        let queues = pluralize(reply.queues.len(), "queue");
        let period = format!("from {} to {}", reply.first_date, reply.last_date);
        page.line(format!("published the forecast of {queues} {period}"));
    })
}

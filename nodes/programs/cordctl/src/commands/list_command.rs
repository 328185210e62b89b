//! Implements `cordctl list`, which has a subcommand for each plain query (ADR 0151). Its flags are the
//! fields of the request, and its columns are those of a row.

mod rows;

use std::time::Duration;

use api_types::queries::{Arguments, Check, Parameter, ParameterKind, QUERIES, Query};
use clap::{
    Arg, ArgAction, ArgMatches, Args, Command, FromArgMatches, Subcommand,
    builder::PossibleValuesParser, error::ErrorKind, value_parser,
};
use proto::codec::{WireCodec, WireFormat};
use tonic::{Request, Response, Status, client::Grpc, codegen::Bytes, transport::Channel};

pub(crate) use self::rows::EXAMPLES;
use super::history_queries::{self, ChannelArgs, LimitArgs, PeriodArgs};
use crate::{
    cli_error::CliError, cluster_connection::ClusterConnection, list_rendering::TableRow,
    output_rendering::OutputRenderer,
};

/// The fields that the shared flags for the period, the channel and the number of rows set.
const SHARED_FIELDS: [&str; 6] = ["from", "until", "date", "channel", "page_size", "page_token"];
const RESPONSE_BYTES_MAX: usize = 16 << 20;

/// Print a list from the history database.
///
/// The table has a column for each field of a row. Fields that contain objects need `-o wide`, and
/// CSV has them as JSON. A filter may name a deleted agent or queue, so an unknown name finds no rows.
///
/// JSON output is an array of rows. Their fields are those of the gRPC API, and times are Unix
/// milliseconds.
#[derive(Debug, Args)]
pub(crate) struct ListArgs {
    #[command(subcommand)]
    list: ListRequest,
}

/// A query with the arguments from the command line.
#[derive(Debug)]
struct ListRequest {
    query: &'static Query,
    arguments: Arguments,
    limit: LimitArgs,
}

pub(crate) async fn run(
    args: ListArgs,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    cluster.extend_timeout(Duration::from_secs(u64::from(args.list.query.timeout_seconds) + 1));
    rows::print(args.list, cluster, output).await
}

impl ListRequest {
    /// Fetches and renders the list. `split` returns the rows and the page token of a response.
    async fn print<R: WireFormat, T: TableRow>(
        self,
        cluster: &mut ClusterConnection,
        output: OutputRenderer,
        split: fn(R) -> (Vec<T>, String),
    ) -> Result<String, CliError> {
        let Self { query, mut arguments, limit } = self;
        let what = format!("list {}", query.command);

        let fetch = async |page_size: u32, page_token: String| {
            arguments.set("page_size", u64::from(page_size));
            arguments.set("page_token", page_token);
            let request = (query.encode_request)(&arguments);
            let send = async |channel: &mut Channel, request: Request<Vec<u8>>| {
                let response = send(channel, query, request.map(Into::into)).await?;
                R::from_wire(response.into_inner()).map(Response::new)
            };
            cluster.send(&what, request, send).await.map(split)
        };
        history_queries::list(&what, limit, output, fetch).await
    }
}

async fn send(
    channel: &Channel,
    query: &Query,
    request: Request<Bytes>,
) -> Result<Response<Bytes>, Status> {
    let path = query.path().parse().map_err(|_| Status::internal("the gRPC path is invalid"))?;
    let mut client = Grpc::new(channel.clone()).max_decoding_message_size(RESPONSE_BYTES_MAX);
    client.ready().await.map_err(|error| Status::unavailable(error.to_string()))?;
    client.unary(request, path, WireCodec::default()).await
}

fn subcommand(query: &Query) -> Command {
    let mut command = Command::new(query.command).args(own_parameters(query).map(flag));
    if query.has_parameter("from") {
        command = PeriodArgs::augment_args(command);
    }
    if query.has_parameter("channel") {
        command = ChannelArgs::augment_args(command);
    }
    if query.has_parameter("page_size") {
        command = LimitArgs::augment_args(command);
    }

    // The shared flags bring their own description.
    let default_period = match query.starts_today {
        true => " Without --from or --date, the period begins today.",
        false => "",
    };
    command.about(format!("{}{default_period}", query.description)).long_about(None)
}

fn flag(parameter: &Parameter) -> Arg {
    let flag = Arg::new(parameter.name).long(parameter.flag).help(parameter.description);
    match parameter.kind {
        ParameterKind::Text if parameter.choices.is_empty() => {
            flag.value_name("NAME").required(parameter.check == Check::Queue)
        }
        ParameterKind::Text => {
            flag.value_name("VALUE").value_parser(PossibleValuesParser::new(parameter.choices))
        }
        ParameterKind::Flag => flag.action(ArgAction::SetTrue),
        ParameterKind::Number => flag.value_name("N").value_parser(value_parser!(u64)),
    }
}

fn own_parameters(query: &Query) -> impl Iterator<Item = &'static Parameter> {
    query.parameters.iter().filter(|parameter| !SHARED_FIELDS.contains(&parameter.name))
}

impl Subcommand for ListRequest {
    fn augment_subcommands(command: Command) -> Command {
        command.subcommands(QUERIES.iter().map(subcommand))
    }

    fn augment_subcommands_for_update(command: Command) -> Command {
        Self::augment_subcommands(command)
    }

    fn has_subcommand(name: &str) -> bool {
        QUERIES.iter().any(|query| query.command == name)
    }
}

impl FromArgMatches for ListRequest {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let chosen =
            |query: &'static Query| Some((query, matches.subcommand_matches(query.command)?));
        let (query, matches) = QUERIES
            .iter()
            .find_map(chosen)
            .ok_or_else(|| clap::Error::new(ErrorKind::MissingSubcommand))?;

        let mut arguments = Arguments::default();
        for &Parameter { name, kind, .. } in own_parameters(query) {
            match kind {
                ParameterKind::Text => {
                    arguments
                        .set(name, matches.get_one::<String>(name).cloned().unwrap_or_default());
                }
                ParameterKind::Flag => arguments.set(name, u64::from(matches.get_flag(name))),
                ParameterKind::Number => {
                    arguments.set(name, matches.get_one::<u64>(name).copied().unwrap_or_default());
                }
            }
        }

        if query.has_parameter("from") {
            let values = PeriodArgs::from_arg_matches(matches)?.into_fields();
            for (name, value) in ["from", "until", "date"].into_iter().zip(values) {
                arguments.set(name, value);
            }
        }
        if query.has_parameter("channel") {
            arguments.set("channel", ChannelArgs::from_arg_matches(matches)?.filter() as u64);
        }
        let limit = if query.has_parameter("page_size") {
            LimitArgs::from_arg_matches(matches)?
        } else {
            LimitArgs::ALL
        };
        Ok(Self { query, arguments, limit })
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}

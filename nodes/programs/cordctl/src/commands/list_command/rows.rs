//! Derives the columns and the JSON of each plain query's rows from their fields.

use api_types::with_query_lists;
use proto::v1;
use serde_json::Value;

use super::ListRequest;
use crate::{
    cli_error::CliError,
    cluster_connection::ClusterConnection,
    json_output::{Json, ToJson},
    list_rendering::TableRow,
    output_rendering::OutputRenderer,
    table_columns::{TableColumn, scaled},
};

/// Converts a message, or one of its fields of a kind, to JSON.
macro_rules! json {
    ($message:expr, { $($name:ident $column:literal $kind:ident $nested:tt)* }) => {
        Json::Object(vec![$((stringify!($name), json!($message.$name, $kind $nested))),*])
    };
    ($value:expr, Object $fields:tt) => { $value.as_ref().map(|it| json!(it, $fields)).to_json() };
    ($value:expr, Objects $fields:tt) => {
        Json::Array($value.iter().map(|it| json!(it, $fields)).collect())
    };
    ($value:expr, Id {}) => { crate::json_output::format_id($value).to_json() };
    ($value:expr, Signed {}) => { Json::Value($value.into()) };
    ($value:expr, Time {}) => { unless_unset($value).to_json() };
    ($value:expr, $kind:ident {}) => { $value.to_json() };
}

/// Defines the column of a field.
macro_rules! column {
    // Protobuf has no type for a ratio, so it is known by its name.
    (share $header:literal Text {}) => { column!(@ratio share $header) };
    (received_loss $header:literal Text {}) => { column!(@ratio received_loss $header) };
    (received_late $header:literal Text {}) => { column!(@ratio received_late $header) };
    (sent_loss $header:literal Text {}) => { column!(@ratio sent_loss $header) };
    (@ratio $name:ident $header:literal) => {
        TableColumn::<Self>::percentage($header, |row| scaled(row.0.$name, 1_000.0))
    };
    // These are 0 if they are unknown, and a round trip is too short to be shown in seconds.
    (sip_status $header:literal Count {}) => { column!(@known sip_status $header) };
    (q850_cause $header:literal Count {}) => { column!(@known q850_cause $header) };
    (round_trip_ms $header:literal Duration {}) => { column!(@known round_trip_ms "ROUND TRIP MS") };
    (@known $name:ident $header:literal) => {
        TableColumn::<Self>::count($header, |row| unless_unset(row.0.$name.into()))
    };
    ($name:ident $header:literal Count {}) => {
        TableColumn::<Self>::count($header, |row| Some(row.0.$name.into()))
    };
    ($name:ident $header:literal Signed {}) => {
        TableColumn::<Self>::signed($header, |row| row.0.$name.into())
    };
    ($name:ident $header:literal Duration {}) => {
        TableColumn::<Self>::duration($header, |row| Some(row.0.$name.into()))
    };
    ($name:ident $header:literal Time {}) => {
        TableColumn::<Self>::timestamp($header, |row| unless_unset(row.0.$name))
    };
    ($name:ident $header:literal $kind:ident {}) => {
        TableColumn::<Self>::text($header, |row| cell(&json!(row.0.$name, $kind {})))
    };
    ($name:ident $header:literal $kind:ident $nested:tt) => {
        TableColumn::<Self>::text($header, |row| json_cell(&json!(row.0.$name, $kind $nested)))
            .shown_as(|row| cell(&json!(row.0.$name, $kind $nested)))
            .wide()
    };
}

/// Defines a type of row for each query, and the function that prints a query's list.
macro_rules! lists {
    ($(
        $Rpc:ident $command:literal $example:literal $Response:ident $rows:ident [$($token:ident)?]
        $Row:ident { $($name:ident $header:literal $kind:ident $nested:tt)* }
    )*) => {
        pub(crate) const EXAMPLES: &str = concat!($("cordctl list ", $command, " ", $example, "\n"),*);

        pub(super) async fn print(
            request: ListRequest,
            cluster: &mut ClusterConnection,
            output: OutputRenderer,
        ) -> Result<String, CliError> {
            match request.query.command {
                $($command => {
                    let split = |page: v1::$Response| {
                        let token = None$(.or(Some(page.$token)))?.unwrap_or_default();
                        (page.$rows.into_iter().map($Rpc).collect(), token)
                    };
                    Box::pin(request.print(cluster, output, split)).await
                })*
                command => Err(CliError::Usage(format!("there is no list {command}"))),
            }
        }

        $(
            struct $Rpc(v1::$Row);

            impl ToJson for $Rpc {
                fn to_json(&self) -> Json {
                    json!(self.0, { $($name $header $kind $nested)* })
                }
            }

            impl TableRow for $Rpc {
                const COLUMNS: &'static [TableColumn<Self>] = &[$(column!($name $header $kind $nested)),*];

                fn name(&self) -> String {
                    let first = Self::COLUMNS.iter().find(|column| column.header != "TENANT");
                    first.map(|column| column.csv_cell(self)).unwrap_or_default()
                }
            }
        )*
    };
}

with_query_lists!(lists);

/// A time or a code that is 0 is not set.
fn unless_unset(number: u64) -> Option<u64> {
    (number != 0).then_some(number)
}

/// Writes a nested message as JSON, which a program can parse whatever its texts contain.
fn json_cell(value: &Json) -> String {
    serde_json::to_string(value).unwrap_or_default()
}

/// Writes a value on one line: a list with commas, and an object as `name=value` pairs.
fn cell(value: &Json) -> String {
    match value {
        Json::Value(Value::Null) => String::new(),
        Json::Value(Value::String(text)) => text.clone(),
        Json::Value(other) => other.to_string(),
        Json::Array(items) => items.iter().map(cell).collect::<Vec<_>>().join(","),
        Json::Object(fields) => {
            let pairs = fields.iter().map(|(name, value)| format!("{name}={}", cell(value)));
            pairs.collect::<Vec<_>>().join(" ")
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::output_rendering::{DisplayOptions, OutputFormat};

    fn cells<T: TableRow>(row: &T) -> Vec<String> {
        T::COLUMNS.iter().map(|it| format!("{}: {}", it.header, it.csv_cell(row))).collect()
    }

    #[test]
    fn columns_and_json_follow_from_the_fields() {
        let lunch = v1::AgentBreakTotal { reason: "lunch".into(), count: 1, duration_ms: 500 };
        let row = GetAgentReport(v1::AgentReportRow {
            agent: "anna".into(),
            sessions: 2,
            logged_in_ms: 1_500,
            breaks: vec![lunch],
            ..Default::default()
        });

        let expected = [
            "AGENT: anna",
            "SESSIONS: 2",
            "LOGGED IN: 1.5",
            "BREAK: 0.0",
            r#"BREAKS: [{"reason":"lunch","count":1,"duration_ms":500}]"#,
            "DISPOSITIONS: []",
        ];
        assert_eq!(cells(&row), expected);

        let json = serde_json::to_value(row.to_json()).expect("the row is valid JSON");
        assert_eq!(json["logged_in_ms"], 1_500);
        assert_eq!(json["breaks"][0]["reason"], "lunch");
    }

    #[test]
    fn name_is_not_the_tenant() {
        let activity =
            v1::AgentActivity { tenant: "main".into(), agent: "anna".into(), ..Default::default() };
        assert_eq!(ListAgentActivity(activity).name(), "anna");
    }

    #[test]
    fn share_is_a_percentage_and_a_nested_field_sorts() {
        let row = |share, silence_ms| {
            let metrics = Some(v1::ConversationMetrics { silence_ms, ..Default::default() });
            GetCategoryReport(v1::CategoryReportRow { share, metrics, ..Default::default() })
        };
        let unmeasured = GetCategoryReport(v1::CategoryReportRow::default());
        let rows = vec![unmeasured, row(Some(1.0), 100), row(Some(2.0 / 3.0), 20)];

        let options =
            DisplayOptions { sort_by: Some("metrics.silence_ms".into()), ..Default::default() };
        let sorted =
            OutputRenderer::new(OutputFormat::Csv, options).sorted(rows).expect("the field exists");
        let shares: Vec<String> = sorted.iter().map(|row| cells(row).remove(2)).collect();
        assert_eq!(shares, ["SHARE: 66.7", "SHARE: 100.0", "SHARE: "]);
    }

    #[test]
    fn unset_time_is_empty() {
        let ongoing = ListAgentActivity(v1::AgentActivity::default());
        assert!(cells(&ongoing).contains(&"ENDED: ".to_owned()));
    }

    #[test]
    fn negative_numbers_are_sorted_and_exported_as_numbers() {
        let column = ListForecastOverrides::COLUMNS.iter().find(|it| it.header == "CALLS PERCENT");
        let column = column.expect("the field has a column");
        let mut rows = [100, -10, 20, -20].map(|calls_percent| {
            ListForecastOverrides(v1::ForecastOverride { calls_percent, ..Default::default() })
        });

        rows.sort_by_key(|row| column.sort_key(row));
        let line = api_types::csv::join(rows.iter().map(|row| column.escaped_csv_cell(row)));
        assert_eq!(line, "-20,-10,20,100\r\n");
    }
}

//! Renders all command output as tables, JSON or YAML.
//!
//! Text from the cluster must pass through `sanitize` before it reaches a terminal, because callers
//! control their own caller ID.

use std::{
    env,
    fmt::Display,
    hash::{DefaultHasher, Hash as _, Hasher as _},
    io::IsTerminal as _,
    sync::atomic::{AtomicU64, Ordering},
};

use clap::{Args, ValueEnum};
use ratatui::text::Span;
use serde::Serialize;
use serde_json::Value;

use crate::{
    cli_error::CliError,
    selectors::Selector,
    terminal_text::{is_unsafe, sanitize},
    time_zone,
};

/// How to print an answer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum OutputFormat {
    /// Print a human-readable table. The table layout may change between releases, so do not parse
    /// tables in scripts.
    Table,
    /// Print a table that includes the columns that the default table omits.
    Wide,
    /// Print JSON, whose field names stay the same between releases.
    Json,
    /// Print YAML, with the same fields as the JSON output.
    Yaml,
    /// Print only the name or ID of each item, one per line.
    Name,
    /// Print CSV with all columns, for use in a spreadsheet.
    Csv,
}

/// Display options of the list and show commands.
#[derive(Debug, Clone, Default, Args)]
#[command(next_help_heading = "Output options")]
pub struct DisplayOptions {
    /// Poll once a second and print the output again whenever it changes, until you press Ctrl-C.
    #[arg(short, long, global = true)]
    pub watch: bool,
    /// Sort a list by a column name or JSON field name. To sort in descending order, put `-` before
    /// the field name, as in `--sort-by=-waiting`.
    #[arg(long, global = true, value_name = "FIELD", allow_hyphen_values = true)]
    pub sort_by: Option<String>,
    /// List only the items whose columns or JSON fields match, as in `-l state=ready,queues!=sales`. It
    /// works with `get`, and with `list` of queues, agents, calls, nodes, shards and gateways.
    #[arg(
        short = 'l',
        long,
        alias = "field-selector",
        global = true,
        value_name = "FIELD=VALUE,..."
    )]
    pub selector: Option<Selector>,
    /// Leave out the headings of a list's table or CSV.
    #[arg(long, global = true)]
    pub no_headers: bool,
}

/// The output settings of this cordctl process.
#[derive(Debug, Clone, Copy)]
pub struct OutputRenderer {
    /// The format selected with `--output`.
    pub format: OutputFormat,
    colour: bool,
    /// The `--watch` and `--sort-by` options.
    pub(crate) options: &'static DisplayOptions,
    /// Hash of the last output, which `--watch` uses to detect changes.
    fingerprint: &'static AtomicU64,
}

impl OutputRenderer {
    /// Creates the output settings. Colour is enabled only on a terminal and if `NO_COLOR` is
    /// unset.
    pub fn new(format: OutputFormat, options: DisplayOptions) -> Self {
        let colour = std::io::stdout().is_terminal() && env::var_os("NO_COLOR").is_none();
        Self {
            format,
            colour,
            options: Box::leak(Box::new(options)),
            fingerprint: Box::leak(Box::default()),
        }
    }

    /// Returns a hash of the last output, ignoring values that change only because time passes.
    pub(crate) fn fingerprint(self) -> u64 {
        self.fingerprint.load(Ordering::Relaxed)
    }

    /// Records a hash of `value`, which `--watch` compares between runs to detect changed output.
    /// Returns `text`, the rendered form of `value`, unchanged.
    pub(crate) fn with_fingerprint(
        self,
        value: &(impl Serialize + ?Sized),
        text: String,
    ) -> Result<String, CliError> {
        if self.options.watch {
            let mut value = serde_json::to_value(value).map_err(|error| format_error(&error))?;
            remove_volatile_fields(&mut value);
            let mut hasher = DefaultHasher::new();
            value.to_string().hash(&mut hasher);
            self.fingerprint.store(hasher.finish(), Ordering::Relaxed);
        }
        Ok(text)
    }

    /// Renders `value` for JSON and YAML, or calls `draw` for text output.
    pub fn show<T: Serialize + ?Sized>(
        self,
        value: &T,
        draw: impl FnOnce(&mut TextOutputBuffer),
    ) -> Result<String, CliError> {
        let text = match self.format {
            // `-o name` and `-o csv` need table rows, which only `show_rows` receives. Here they
            // fall back to text output.
            OutputFormat::Table | OutputFormat::Wide | OutputFormat::Name | OutputFormat::Csv => {
                let mut page = TextOutputBuffer {
                    text: String::new(),
                    colour: self.colour,
                    is_wide: self.format == OutputFormat::Wide,
                    has_headers: !self.options.no_headers,
                };
                draw(&mut page);
                page.text
            }
            OutputFormat::Json => {
                let text =
                    serde_json::to_string_pretty(value).map_err(|error| format_error(&error))?;
                escape_json(&text) + "\n"
            }
            OutputFormat::Yaml => {
                let mut value =
                    serde_json::to_value(value).map_err(|error| format_error(&error))?;
                sanitize_value(&mut value);
                serde_saphyr::to_string(&value).map_err(|error| format_error(&error))?
            }
        };
        self.with_fingerprint(value, text)
    }
}

fn format_error(error: &dyn Display) -> CliError {
    CliError::Local(format!("cannot format the output: {error}"))
}

/// Removes the JSON fields that `--watch` must not treat as changes: times, wait estimates and the
/// name of the responding node.
fn remove_volatile_fields(value: &mut Value) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(remove_volatile_fields),
        Value::Object(fields) => {
            fields.retain(|name, _| {
                !name.ends_with("_ms") && !["estimate", "answered_by"].contains(&name.as_str())
            });
            fields.values_mut().for_each(remove_volatile_fields);
        }
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => {}
    }
}

/// Serializes a value as one line of JSON, without a trailing newline.
pub(crate) fn json_line<T: Serialize>(value: &T) -> Result<String, CliError> {
    let text = serde_json::to_string(value)
        .map_err(|error| CliError::Local(format!("cannot format the record as JSON: {error}")))?;
    Ok(escape_json(&text))
}

/// The severity of a state, which determines its colour.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StateSeverity {
    /// Neutral, shown without colour.
    Plain,
    /// Healthy or successful, shown in green.
    Good,
    /// Busy or changed, shown in yellow.
    Busy,
    /// Failed or unavailable, shown in red.
    Bad,
}

impl StateSeverity {
    /// Returns the severity of a state name.
    pub fn from_state(state: &str) -> Self {
        match state {
            "up" | "ready" | "completed" | "created" | "erased" => Self::Good,
            "reserved" | "talking" | "offered" | "wrap-up" | "changed" => Self::Busy,
            "down" | "stalled" | "wrong-clock" | "none" | "abandoned" | "refused" | "failed"
            | "incomplete" => Self::Bad,
            _ => Self::Plain,
        }
    }
}

/// One cell of a table.
#[derive(Debug)]
pub struct TableCell {
    text: String,
    severity: StateSeverity,
    is_right_aligned: bool,
}

/// Creates a cell for a state name, coloured by its severity.
pub fn state_cell(text: impl Display) -> TableCell {
    let text = dash(&sanitize(&text.to_string()));
    let severity = StateSeverity::from_state(&text);
    TableCell { text, severity, is_right_aligned: false }
}

/// Creates an uncoloured text cell.
pub fn text_cell(text: impl Display) -> TableCell {
    TableCell {
        text: dash(&sanitize(&text.to_string())),
        severity: StateSeverity::Plain,
        is_right_aligned: false,
    }
}

/// Creates a right-aligned cell for a number.
pub fn number_cell(text: impl Display) -> TableCell {
    TableCell { text: text.to_string(), severity: StateSeverity::Plain, is_right_aligned: true }
}

/// The tenants that a command applies to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TenantScope {
    /// A single tenant.
    One,
    /// All tenants.
    All,
}

/// A buffer of human-readable output.
#[derive(Debug)]
pub struct TextOutputBuffer {
    text: String,
    colour: bool,
    /// True if tables include all columns (`-o wide`).
    pub(crate) is_wide: bool,
    has_headers: bool,
}

impl TextOutputBuffer {
    /// Appends one line of sanitised text.
    pub fn line(&mut self, text: impl Display) {
        self.text.push_str(sanitize(&text.to_string()).trim_end());
        self.text.push('\n');
    }

    /// Appends aligned `name: value` lines.
    pub fn pairs<'a>(&mut self, pairs: impl IntoIterator<Item = (&'a str, TableCell)>) {
        let rows = pairs.into_iter().map(|(name, cell)| {
            vec![text_cell(format!("{name}:")), TableCell { is_right_aligned: false, ..cell }]
        });
        self.rows(rows.collect());
    }

    /// Appends a table. The heading is printed even if there are no rows.
    pub fn table<const N: usize>(
        &mut self,
        headers: [&str; N],
        rows: impl IntoIterator<Item = [TableCell; N]>,
    ) {
        self.list(&headers, rows.into_iter().map(Vec::from));
    }

    /// Appends a table whose number of columns is known only at run time, unlike in
    /// [`Self::table`].
    pub fn list(&mut self, headers: &[&str], rows: impl IntoIterator<Item = Vec<TableCell>>) {
        let mut all: Vec<Vec<TableCell>> = vec![headers.iter().map(text_cell).collect()];
        all.extend(rows);
        if let [head, first, ..] = all.as_mut_slice() {
            head.iter_mut()
                .zip(first)
                .for_each(|(head, cell)| head.is_right_aligned = cell.is_right_aligned);
        }
        self.rows(all.split_off(usize::from(!self.has_headers)));
    }

    fn rows(&mut self, rows: Vec<Vec<TableCell>>) {
        let columns = rows.first().map_or(0, Vec::len);
        let width = |column: usize| {
            rows.iter().filter_map(|row| row.get(column)).map(TableCell::width).max().unwrap_or(0)
        };
        let widths: Vec<usize> = (0..columns).map(width).collect();
        for row in rows {
            let mut line = String::new();
            for (cell, width) in row.iter().zip(&widths) {
                let gap = " ".repeat(width - cell.width());
                let text = cell.render(self.colour);
                line.push_str(&if cell.is_right_aligned { gap + &text } else { text + &gap });
                line.push_str("  ");
            }
            self.text.push_str(line.trim_end());
            self.text.push('\n');
        }
    }
}

impl TableCell {
    fn width(&self) -> usize {
        Span::raw(&self.text).width()
    }

    fn render(&self, colour: bool) -> String {
        let code = match self.severity {
            StateSeverity::Plain => return self.text.clone(),
            StateSeverity::Good => 32,
            StateSeverity::Busy => 33,
            StateSeverity::Bad => 31,
        };
        if colour { format!("\x1b[{code}m{}\x1b[0m", self.text) } else { self.text.clone() }
    }
}

/// Replaces characters that are unsafe to print on a terminal with `\uXXXX` escapes in serialized
/// JSON. serde's own escaping covers only the control characters below U+0020.
fn escape_json(json: &str) -> String {
    let mut text = String::with_capacity(json.len());
    for character in json.chars() {
        if character != '\n' && is_unsafe(character) {
            text.push_str(&format!("\\u{:04x}", u32::from(character)));
        } else {
            text.push(character);
        }
    }
    text
}

fn sanitize_value(value: &mut Value) {
    match value {
        Value::String(text) => *text = sanitize(text),
        Value::Array(items) => items.iter_mut().for_each(sanitize_value),
        Value::Object(fields) => fields.values_mut().for_each(sanitize_value),
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}

fn dash(text: &str) -> String {
    if text.is_empty() { "-".to_owned() } else { text.to_owned() }
}

/// Converts protobuf's empty string for an unset field to `None`.
pub fn non_empty<T: AsRef<str>>(text: T) -> Option<T> {
    Some(text).filter(|text| !text.as_ref().is_empty())
}

/// Converts protobuf's zero for an unset number to `None`.
pub fn non_zero(number: impl Into<u64>) -> Option<u64> {
    Some(number.into()).filter(|number| *number > 0)
}

/// Formats a duration compactly, such as `0.4s`, `12s`, `3m05s`, `2h10m` or `3d04h`.
pub fn format_duration(ms: u64) -> String {
    let seconds = ms / 1000;
    match seconds {
        0..10 => format!("{seconds}.{}s", ms % 1000 / 100),
        10..60 => format!("{seconds}s"),
        60..3600 => format!("{}m{:02}s", seconds / 60, seconds % 60),
        3600..86_400 => format!("{}h{:02}m", seconds / 3600, seconds / 60 % 60),
        _ => format!("{}d{:02}h", seconds / 86_400, seconds / 3600 % 24),
    }
}

/// Formats an optional value, using `-` for `None`.
pub fn or_dash(text: Option<impl Display>) -> String {
    text.map_or_else(|| "-".to_owned(), |text| text.to_string())
}

/// Formats thousandths as a percentage, such as `83.3%`.
pub fn format_percent(permille: u64) -> String {
    format!("{}.{}%", permille / 10, permille % 10)
}

/// Formats a range of durations, such as `5.0s-7.5s`, or `4h00m+` if it has no upper bound.
pub fn format_range(from_ms: u64, until_ms: Option<u64>) -> String {
    match until_ms {
        Some(until_ms) => format!("{}-{}", format_duration(from_ms), format_duration(until_ms)),
        None => format!("{}+", format_duration(from_ms)),
    }
}

/// Formats Unix milliseconds as the time of day in the local time zone.
pub fn time_of_day(ms: u64) -> String {
    format_clock(time_zone::local().to_local_ms(ms))
}

fn format_clock(ms: u64) -> String {
    let seconds = ms / 1000;
    let (hours, minutes) = (seconds / 3600 % 24, seconds / 60 % 60);
    format!("{hours:02}:{minutes:02}:{:02}.{:03}", seconds % 60, ms % 1000)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn caller_name_cannot_inject_terminal_escapes() {
        assert_eq!(sanitize("\x1b[2Jan\u{9b}31mna\r\n\u{202e}x\u{7f}"), "[2Jan31mnax");
        assert_eq!(escape_json("\"a\u{9b}\u{202e}\""), "\"a\\u009b\\u202e\"");
    }

    #[test]
    fn columns_are_as_wide_as_their_widest_cell() {
        let mut page = TextOutputBuffer {
            text: String::new(),
            colour: false,
            is_wide: false,
            has_headers: true,
        };
        page.table(
            ["NAME", "CALLS"],
            [[text_cell("日本"), number_cell(7)], [text_cell(""), number_cell(12345)]],
        );
        assert_eq!(page.text, "NAME  CALLS\n日本      7\n-     12345\n");
    }

    #[test]
    fn durations_are_formatted_compactly() {
        let spans = [0, 950, 12_345, 185_000, 7_800_000, 273_600_000].map(format_duration);
        assert_eq!(spans, ["0.0s", "0.9s", "12s", "3m05s", "2h10m", "3d04h"]);
        assert_eq!(format_clock(1_700_000_000_123), "22:13:20.123");
    }
}

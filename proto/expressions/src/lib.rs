//! Checks and evaluates the expressions of routing conditions and IVR flows (ADR 0179).
//!
//! They are a subset of the Common Expression Language (CEL) without loops, maps or timestamps. An
//! expression therefore takes time in proportion to its length, and has the same result on every
//! replica. `tests/golden.txt` records those results, and changing one needs a new cluster version.

mod constants;
mod evaluation;
mod facts;
mod type_check;

use std::{cell::RefCell, collections::HashMap, fmt, rc::Rc};

use cel::{IdedExpr, parser::PrattParser};
use core_types::v1::{ColumnType, Table};

pub use facts::{CallField, Facts, LocalTime, MessageFacts, QueueFacts, ScheduleFacts};

/// The maximum length of an expression, in characters.
pub const CHARS_MAX: usize = 1_000;
/// The maximum nesting depth, which bounds the stack of the parser and the interpreter.
pub const DEPTH_MAX: u16 = 32;

/// The total length of the sources in one thread's cache, beyond which it starts again.
const CACHED_BYTES_MAX: usize = 1 << 20;

thread_local! {
    /// Parsed expressions by their source, and the total length of those sources.
    static CACHE: RefCell<(HashMap<String, Rc<Expression>>, usize)> = RefCell::default();
}

/// An expression that is within the subset, and whose operands have matching types.
#[derive(Clone, Debug)]
pub struct Expression {
    source: String,
    tree: IdedExpr,
    reads: Reads,
}

/// What an expression may read. Each name is a part of its source.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Reads {
    /// The call's built-in fields.
    pub call: Vec<CallField>,
    /// The names of call variables.
    pub variables: Vec<String>,
    /// The names of tables.
    pub tables: Vec<String>,
    /// The names of schedules.
    pub schedules: Vec<String>,
    /// The names of queues, except those that are computed.
    pub queues: Vec<String>,
    /// True if it reads any queue.
    pub has_queues: bool,
    /// The names of switches.
    pub switches: Vec<String>,
    /// The questions of a chat's form.
    pub questions: Vec<String>,
    /// True if it reads what a customer has written.
    pub has_message: bool,
}

/// What an expression's result is used for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// A condition, which is a boolean.
    Condition,
    /// A name or a phone number, which is text or an integer.
    Name,
    /// An integer.
    Integer,
    /// The value of a variable, which is stored as text.
    Value,
}

/// The result of an expression.
#[derive(Clone, Debug, PartialEq)]
pub enum Value {
    /// A `bool`.
    Boolean(bool),
    /// An `int`.
    Integer(i64),
    /// A `double`.
    Decimal(f64),
    /// A `string`.
    Text(String),
}

/// Why an expression is invalid, or has no result for a call. The text never contains a call's data.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Error(String);

impl Expression {
    /// Parses an expression, and checks everything that does not depend on the columns of a table.
    ///
    /// # Errors
    /// Names the first mistake.
    pub fn parse(source: &str) -> Result<Self, Error> {
        if source.chars().count() > CHARS_MAX {
            return Err(Error(format!("the expression has more than {CHARS_MAX} characters")));
        }
        let parser = PrattParser::new().max_recursion_depth(DEPTH_MAX).error_recovery_limit(1);
        let tree = parser.parse(source).map_err(|errors| match errors.errors.first() {
            Some(error) => {
                Error(format!("{}, at column {}{}", error.msg, error.pos.1, syntax_hint(source)))
            }
            None => Error("the expression is not valid CEL".to_owned()),
        })?;

        let reads = type_check::check(source, &tree, Purpose::Value, &|_| None)?;
        Ok(Self { source: source.to_owned(), tree, reads })
    }

    /// Works like [`Expression::parse`], but remembers the result, which depends only on the source.
    ///
    /// # Errors
    /// Names the first mistake.
    pub fn cached(source: &str) -> Result<Rc<Self>, Error> {
        CACHE.with_borrow_mut(|(known, bytes)| {
            if let Some(expression) = known.get(source) {
                return Ok(Rc::clone(expression));
            }
            let expression = Rc::new(Self::parse(source)?);

            *bytes += source.len();
            if *bytes > CACHED_BYTES_MAX {
                known.clear();
                *bytes = source.len();
            }
            known.insert(source.to_owned(), Rc::clone(&expression));
            Ok(expression)
        })
    }

    /// Checks that the result suits its purpose, and that the tables have the columns that are read.
    /// A table that `table_named` does not find may have any column.
    ///
    /// # Errors
    /// Names the first mistake.
    pub fn check<'a>(
        &self,
        purpose: Purpose,
        table_named: &dyn Fn(&str) -> Option<&'a Table>,
    ) -> Result<(), Error> {
        type_check::check(&self.source, &self.tree, purpose, table_named).map(drop)
    }

    /// Returns what the expression may read.
    #[must_use]
    pub fn reads(&self) -> &Reads {
        &self.reads
    }

    /// Computes the result.
    ///
    /// # Errors
    /// Fails if something that it reads is missing, or if a conversion or a calculation fails.
    pub fn evaluate(&self, facts: &dyn Facts) -> Result<Value, Error> {
        evaluation::evaluate(&self.tree, facts)
    }
}

/// Names the CEL operator for one of another language in a source that could not be parsed.
fn syntax_hint(source: &str) -> &'static str {
    let hint = |word: &str| match word.to_ascii_lowercase().as_str() {
        "=" => Some("; compare with =="),
        "and" => Some("; write && for and"),
        "or" => Some("; write || for or"),
        "not" => Some("; write ! for not"),
        _ => None,
    };
    let outside_quotes = source.split(['\'', '"']).step_by(2);
    outside_quotes.flat_map(str::split_whitespace).find_map(hint).unwrap_or_default()
}

impl Value {
    /// Reads a table's cell. Returns `None` if it is empty, or not of its column's type.
    #[must_use]
    pub fn of_cell(cell: &str, column: ColumnType) -> Option<Self> {
        let is_digits = |text: &str| !text.is_empty() && text.bytes().all(|it| it.is_ascii_digit());
        match column {
            _ if cell.is_empty() => None,
            ColumnType::Text | ColumnType::Unspecified => Some(Self::Text(cell.to_owned())),
            ColumnType::Boolean => cell.parse().ok().map(Self::Boolean),
            // A plus sign or a leading zero would be lost, and marks a phone number or a code.
            ColumnType::Integer => {
                cell.parse().ok().filter(|it: &i64| it.to_string() == cell).map(Self::Integer)
            }
            ColumnType::Decimal => {
                let unsigned = cell.strip_prefix('-').unwrap_or(cell);
                let (whole, fraction) = unsigned.split_once('.').unwrap_or((unsigned, "0"));
                let number = cell.parse().ok().filter(|it: &f64| it.is_finite());
                number.filter(|_| is_digits(whole) && is_digits(fraction)).map(Self::Decimal)
            }
        }
    }
}

impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Boolean(value) => value.fmt(f),
            Self::Integer(value) => value.fmt(f),
            Self::Decimal(value) => value.fmt(f),
            Self::Text(value) => value.fmt(f),
        }
    }
}

impl Error {
    /// Creates the error for a result that its user cannot accept.
    pub fn new(reason: impl Into<String>) -> Self {
        Self(reason.into())
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for Error {}

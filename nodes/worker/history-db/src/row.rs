//! Declares each SQL row once, and decodes results by column name (ADR 0101).
//!
//! ```text
//! sql_row! {
//!     struct Voicemail {
//!         voicemail_id: i64,
//!         caller: String as OrDefault,            // NULL means empty text
//!         left_ms: u64 as Time = "started_at",    // another column, or an expression
//!     }
//! }
//! let sql = "SELECT @columns FROM stored_transcripts WHERE tenant = $1";
//! let voicemails: Vec<Voicemail> = tx.fetch_all(sql, &[tenant.into()]).await?;
//! ```
//!
//! - `@columns` stands for the row's select list, and `t.@columns` qualifies it with a table. A
//!   statement can also write the list itself, with the fields' names as aliases.
//! - A missing column, a value of another type and an unexpected NULL are errors. Only an `Option`
//!   or the format `OrDefault` accepts NULL.
//! - A field can be another row, whose columns then belong to the outer one. An optional row is
//!   `None` if its first column is NULL, as after an outer join.
//! - A `TenantName` is bound and stored as its display name, which is `main` for the default tenant.
//!   It suits only a column that always names a tenant, because empty text reads as the default one.
//! - A statement with one column needs no declaration: `fetch_one::<u64>` reads a count.

#[macro_use]
mod macros;

pub mod formats;
#[cfg(test)]
mod tests;

use std::borrow::Cow;

pub use self::formats::Time;
use self::formats::{COMPUTED, Plain};
use crate::{Error, Row, Value};

/// A row to write, as pairs of a column and its value, so that the two cannot get out of step.
pub type NamedValues = Vec<(&'static str, Value)>;

/// One field of a declared row.
#[derive(Debug)]
pub struct Column {
    /// The field's name, which is also the name of its column in a result.
    pub(crate) name: &'static str,
    /// The table's column, or an SQL expression.
    pub(crate) source: &'static str,
    /// The field's own columns, if it is a row too.
    pub(crate) nested: &'static [Column],
}

/// A value or a row that can be read from a result. `Format` says how the database stores it.
pub trait Decode<Format = Plain>: Sized {
    /// The fields of a row. A single value has none.
    const COLUMNS: &'static [Column] = &[];

    /// Reads the next column, or the next columns of a row.
    fn decode(reader: &mut RowReader<'_>) -> Result<Self, Error>;
}

/// A value or a row that can be written.
pub(crate) trait Encode<Format = Plain> {
    /// Appends the value as `column`, or all columns of a row.
    fn encode(&self, column: &'static str, values: &mut NamedValues);
}

/// The result of a statement.
#[derive(Debug, Clone, Default)]
pub(crate) struct ResultSet {
    /// The names of the columns. PostgreSQL reports them only if there is a row.
    pub(crate) names: Vec<String>,
    pub(crate) rows: Vec<Row>,
    /// For a statement without a result, the number of changed rows.
    pub(crate) changed: u64,
}

/// Hands out the values of one row in the order of its declaration.
#[derive(Debug)]
pub struct RowReader<'a> {
    names: &'a [String],
    values: Vec<Value>,
    /// The positions in `values` of the columns that are still to be read.
    positions: &'a [usize],
}

/// Returns the columns of a row with their values, followed by `others`.
pub(crate) fn encode<T: Decode + Encode, const N: usize>(
    row: &T,
    others: [(&'static str, Value); N],
) -> NamedValues {
    let mut values = Vec::with_capacity(T::COLUMNS.len() + N);
    row.encode("", &mut values);
    values.extend(others);
    values
}

/// Returns the names of a row's columns, for a statement that aggregates them.
pub(crate) fn column_names<T: Decode>() -> impl Iterator<Item = &'static str> {
    flatten(T::COLUMNS).into_iter().map(|column| column.name)
}

/// Replaces `@columns` or `table.@columns` in a statement with the select list of a row.
pub(crate) fn expand<'a>(sql: &'a str, columns: &'static [Column]) -> Cow<'a, str> {
    let Some((before, after)) = sql.split_once("@columns") else { return sql.into() };
    let is_word = |letter: char| letter.is_ascii_alphanumeric() || letter == '_';
    let start = before.trim_end_matches(|letter| is_word(letter) || letter == '.');
    let qualifier = &before[start.len()..];

    let mut expanded = start.to_owned();
    let mut separator = "";
    for Column { name, source, .. } in flatten(columns) {
        if *source != COMPUTED {
            // An expression names its tables itself.
            let qualifier = if source.chars().all(is_word) { qualifier } else { "" };
            expanded.extend([separator, qualifier, source, " AS \"", name, "\""]);
            separator = ", ";
        }
    }
    (expanded + after).into()
}

/// Returns the row of a statement that always has one, such as an aggregate.
pub(crate) fn only<T>(mut rows: Vec<T>) -> Result<T, Error> {
    let count = rows.len();
    let row = rows.pop().filter(|_| count == 1);
    row.ok_or_else(|| Error::Statement(format!("it returned {count} rows instead of one")))
}

impl Column {
    /// Returns a field that has the name of its column.
    pub(crate) const fn named(name: &'static str) -> Self {
        Self { name, source: name, nested: &[] }
    }
}

impl ResultSet {
    /// Decodes all rows. The columns are looked up by name only once.
    pub(crate) fn decode<T: Decode>(self) -> Result<Vec<T>, Error> {
        let positions = self.positions(T::COLUMNS)?;
        let mut decoded = Vec::with_capacity(self.rows.len());
        for values in self.rows {
            let mut reader = RowReader { names: &self.names, values, positions: &positions };
            decoded.push(T::decode(&mut reader)?);
            debug_assert!(reader.positions.is_empty(), "a row reads all columns that it declares");
        }
        Ok(decoded)
    }

    /// Returns the position of each declared column in the result.
    fn positions(&self, columns: &'static [Column]) -> Result<Vec<usize>, Error> {
        let count = self.names.len();
        match columns {
            _ if self.rows.is_empty() => return Ok(Vec::new()),
            [] if count == 1 => return Ok(vec![0]),
            [] => return Err(Error::Statement(format!("it returned {count} columns, not one"))),
            _ => {}
        }

        let position = |Column { name, .. }: &Column| {
            let mut found = (0..count).filter(|position| self.names[*position] == *name);
            match (found.next(), found.next()) {
                (Some(position), None) => Ok(position),
                (None, _) => Err(Error::Statement(format!("its result has no column {name}"))),
                _ => Err(Error::Statement(format!("its result has several columns {name}"))),
            }
        };
        flatten(columns).into_iter().map(position).collect()
    }
}

impl RowReader<'_> {
    /// Takes the next value. If `convert` rejects it, the error names the column and both types, but
    /// never the value, which may be personal data.
    pub(crate) fn read<T>(
        &mut self,
        expected: &str,
        convert: fn(&mut Value) -> Option<T>,
    ) -> Result<T, Error> {
        let position = self.advance();
        convert(&mut self.values[position]).ok_or_else(|| self.mismatch(position, expected))
    }

    /// Takes the next value like [`Self::read`], if it is text that `parse` accepts.
    pub(crate) fn parse<T>(
        &mut self,
        expected: &str,
        parse: fn(&str) -> Option<T>,
    ) -> Result<T, Error> {
        let position = self.advance();
        let parsed =
            if let Value::Text(text) = &self.values[position] { parse(text) } else { None };
        parsed.ok_or_else(|| self.mismatch(position, expected))
    }

    /// Skips a value or a row if its first column is NULL, and returns whether it did.
    fn skip_null(&mut self, columns: &'static [Column]) -> bool {
        let is_null = self.values[self.positions[0]] == Value::Null;
        if is_null {
            self.positions = &self.positions[flatten(columns).len().max(1)..];
        }
        is_null
    }

    fn advance(&mut self) -> usize {
        let position = self.positions[0];
        self.positions = &self.positions[1..];
        position
    }

    fn mismatch(&self, position: usize, expected: &str) -> Error {
        let column = &self.names[position];
        let found = self.values[position].type_name();
        Error::Statement(format!(
            "the column {column} has {found} where {expected} is expected; check whether another \
             program has changed the database"
        ))
    }
}

/// Replaces each field that is a row with its own columns.
fn flatten(columns: &'static [Column]) -> Vec<&'static Column> {
    let mut flat = Vec::with_capacity(columns.len());
    for column in columns {
        match column.nested {
            [] => flat.push(column),
            nested => flat.extend(flatten(nested)),
        }
    }
    flat
}

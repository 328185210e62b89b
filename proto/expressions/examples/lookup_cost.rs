//! Compares a lookup in the largest table with one in 100 rows. Run it with `--release`.
#![allow(clippy::print_stdout, reason = "this benchmark prints its results")]

use std::{hint::black_box, time::Instant};

use core_types::v1::{ColumnType, Table, TableColumn, TableRow};
use expressions::{
    CallField, Error, Expression, Facts, LocalTime, MessageFacts, QueueFacts, ScheduleFacts, Value,
};

const LOOKUPS: u32 = 500_000;

/// A call from a number that is in the table.
struct Call<'a>(&'a Table, usize);

fn main() -> Result<(), Error> {
    let (small, large) = (table(100), table(10_000));
    let mut pairs = Vec::new();
    for _ in 0..5 {
        pairs.push((nanoseconds(&small)?, nanoseconds(&large)?));
    }
    pairs.sort_by(|one, other| (one.1 / one.0).total_cmp(&(other.1 / other.0)));
    let (small, large) = pairs[pairs.len() / 2];
    println!("100 rows: {small:.0} ns; 10,000 rows: {large:.0} ns; ratio {:.2}", large / small);
    Ok(())
}

/// Returns a table whose rows have 100 bytes each.
fn table(rows: u32) -> Table {
    let columns = vec![TableColumn { name: "queue".to_owned(), r#type: ColumnType::Text.into() }];
    let row =
        |number: u32| TableRow { key: format!("+49305{number:07}"), cells: vec!["q".repeat(87)] };
    Table { name: "customers".to_owned(), columns, rows: (0..rows).map(row).collect() }
}

fn nanoseconds(table: &Table) -> Result<f64, Error> {
    let expression = Expression::parse("tables.customers[caller].queue")?;
    let began = Instant::now();
    for _ in 0..LOOKUPS {
        black_box(expression.evaluate(&Call(table, fastrand::usize(..table.rows.len())))?);
    }
    Ok(began.elapsed().as_secs_f64() * 1e9 / f64::from(LOOKUPS))
}

impl Facts for Call<'_> {
    fn call(&self, _: CallField) -> Option<Value> {
        Some(Value::Text(self.0.rows[self.1].key.clone()))
    }

    fn table(&self, _: &str) -> Option<&Table> {
        Some(self.0)
    }

    fn variable(&self, _: &str) -> Option<&str> {
        None
    }

    fn queue(&self, _: &str) -> Option<QueueFacts> {
        None
    }

    fn schedule(&self, _: &str) -> Option<ScheduleFacts> {
        None
    }

    fn switch(&self, _: &str) -> Option<bool> {
        None
    }

    fn now(&self) -> LocalTime {
        LocalTime::default()
    }

    fn message(&self) -> Option<&MessageFacts> {
        None
    }
}

//! Reads a history database as a user would, with `sqlite3` or `psql`.

use std::process::Command;

use anyhow::{Context as _, ensure};
use history_db::testing::TestDatabase;

/// Returns whether the database is a SQLite file.
#[must_use]
pub fn is_sqlite(database: &TestDatabase) -> bool {
    !database.url().starts_with("postgres")
}

/// Runs SQL, and returns one line for each row with `|` between its columns.
pub fn query(database: &TestDatabase, sql: &str) -> anyhow::Result<Vec<String>> {
    let text = if is_sqlite(database) {
        let output = Command::new("sqlite3")
            .args(["-init", "/dev/null", "-cmd", ".timeout 10000", database.url(), sql])
            .output()
            .context("cannot start sqlite3; run tests/packages.sh")?;
        ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8(output.stdout)?
    } else {
        database.psql("cordboard", sql).map_err(anyhow::Error::msg)?
    };
    Ok(text.lines().map(str::to_owned).collect())
}

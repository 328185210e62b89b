//! Runs PostgreSQL for a benchmark, and queries it over one connection that stays open.

use std::{fs, path::Path, process::Stdio};

use anyhow::Context as _;
use history_db::testing::TestDatabase;
use tokio::{
    io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader, Lines},
    process::{Child, ChildStdout, Command},
};

/// Unlike the servers of tests, this one is durable, has room for its working set, and times its
/// statements.
const SETTINGS: &[&str] = &[
    "fsync=on",
    "shared_buffers=256MB",
    "max_wal_size=1GB",
    TestDatabase::PROFILE_SETTINGS[0],
    TestDatabase::PROFILE_SETTINGS[1],
];

/// The line that `psql` is asked to print after a query's rows.
const END_OF_ROWS: &str = "end-of-rows";

/// A running `psql`. Starting one for each query would cost the server more CPU than the query.
pub(super) struct SqlSession {
    psql: Child,
    output: Lines<BufReader<ChildStdout>>,
}

/// A PostgreSQL server, which stops on drop.
pub(super) struct PostgresServer {
    pub(super) database: TestDatabase,
    /// The ID of the process whose children are all others.
    pub(super) pid: u32,
}

impl PostgresServer {
    pub(super) fn start() -> anyhow::Result<Self> {
        let database = TestDatabase::postgres_with(SETTINGS);
        let folder =
            database.psql("postgres", "SHOW data_directory").map_err(anyhow::Error::msg)?;
        let pid_file = fs::read_to_string(Path::new(&folder).join("postmaster.pid"))?;
        let pid = pid_file.lines().next().unwrap_or_default().parse()?;
        Ok(Self { database, pid })
    }

    pub(super) fn url(&self) -> &str {
        self.database.url()
    }

    /// Opens a session. It must be called within a runtime.
    pub(super) fn connect(&self) -> anyhow::Result<SqlSession> {
        let mut command = Command::new("psql");
        command.args(["--no-psqlrc", "--quiet", "--no-align", "--tuples-only", "--no-password"]);
        command.args(["--set", "ON_ERROR_STOP=1", self.url()]);
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).kill_on_drop(true);

        let mut psql = command.spawn().context("cannot start psql; run tests/packages.sh")?;
        let output = BufReader::new(psql.stdout.take().context("psql has no output")?).lines();
        Ok(SqlSession { psql, output })
    }
}

impl SqlSession {
    /// Runs a query with `N` columns, whose values must not contain `|` or line breaks.
    pub(super) async fn query<const N: usize>(
        &mut self,
        sql: &str,
    ) -> anyhow::Result<Vec<[String; N]>> {
        let input = self.psql.stdin.as_mut().context("psql has no input")?;
        input.write_all(format!("{sql};\n\\echo {END_OF_ROWS}\n").as_bytes()).await?;

        let mut rows = Vec::new();
        loop {
            let line = self.output.next_line().await?;
            let line = line.with_context(|| format!("psql could not run {sql}"))?;
            if line == END_OF_ROWS {
                return Ok(rows);
            }
            let columns: Vec<_> = line.split('|').map(str::to_owned).collect();
            rows.push(
                columns.try_into().ok().with_context(|| format!("{line} is not {N} columns"))?,
            );
        }
    }

    /// Runs a query whose result is one row of numbers.
    pub(super) async fn numbers<const N: usize>(&mut self, sql: &str) -> anyhow::Result<[u64; N]> {
        let row =
            self.query::<N>(sql).await?.pop().with_context(|| format!("{sql} has no rows"))?;
        let mut numbers = [0; N];
        for (number, text) in numbers.iter_mut().zip(row) {
            *number = text.parse()?;
        }
        Ok(numbers)
    }
}

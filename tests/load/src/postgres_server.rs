//! Runs PostgreSQL for a benchmark, and queries it over one connection that stays open.

use std::{fs, net::SocketAddr, path::Path};

use anyhow::Context as _;
use history_db::testing::TestDatabase;
use tokio::net::TcpStream;
use tokio_postgres::{Client, Config, NoTls};

/// Unlike the servers of tests, this one is durable and has room for its working set.
const SETTINGS: &[&str] = &["fsync=on", "shared_buffers=256MB", "max_wal_size=1GB"];

/// A PostgreSQL server, which stops on drop.
pub(super) struct PostgresServer {
    database: TestDatabase,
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

    /// Opens a connection. Starting `psql` for each query would cost the server more CPU than the query.
    pub(super) async fn connect(&self) -> anyhow::Result<Client> {
        let address = self.url().split(['@', '/']).find_map(|part| part.parse::<SocketAddr>().ok());
        let stream = TcpStream::connect(address.context("the URL has no address")?).await?;
        let (client, connection) = self.url().parse::<Config>()?.connect_raw(stream, NoTls).await?;
        tokio::spawn(connection);
        Ok(client)
    }
}

//! PostgreSQL in another zone, behind PgBouncer in session mode.

use std::{fs, time::Duration};

use anyhow::Context as _;
use nix::sys::signal::{Signal, kill};
use tests::fault_injection::{packet_delay::PacketDelay, test_network::output};

use super::{Site, retry, run_line};
use crate::sandbox::SCRATCH;

pub(super) const URL: &str = "postgres://cordboard:a-secret@pooler.centre.test:6432/cordboard";
const ROUND_TRIP: Duration = Duration::from_millis(2);
const AS_POSTGRES: &str = "setpriv --reuid=postgres --regid=postgres --clear-groups";

pub(crate) struct Database {
    _delay: PacketDelay,
}

impl Database {
    pub(super) fn start(site: &mut Site) -> anyhow::Result<Self> {
        let programs = programs()?;
        let data = data_folder();
        run_line(&format!(
            "{AS_POSTGRES} {programs}/initdb -U postgres -E UTF8 --no-locale {data}"
        ))?;
        fs::write(format!("{data}/pg_hba.conf"), "host all,replication all samenet trust\n")?;

        let delay =
            PacketDelay::start_in(&site.net, SCRATCH.as_ref(), "db", ROUND_TRIP, Duration::ZERO)?;
        let settings = "-c listen_addresses=* -c unix_socket_directories=";
        site.launch("db", &format!("{AS_POSTGRES} {programs}/postgres -D {data} {settings}"))?;
        let admin = "postgres://postgres@db.centre.test/postgres";
        retry("PostgreSQL answers", || psql(admin, "CREATE ROLE cordboard LOGIN"))?;
        psql(admin, "CREATE DATABASE cordboard OWNER cordboard")?;

        fs::write(format!("{SCRATCH}/pgbouncer.users"), "\"cordboard\" \"a-secret\"\n")?;
        let configuration = format!(
            "[databases]\ncordboard = host=db.centre.test\n\
             [pgbouncer]\nlisten_addr = *\nunix_socket_dir =\npool_mode = session\n\
             default_pool_size = 80\nserver_login_retry = 1\n\
             auth_type = md5\nauth_file = {SCRATCH}/pgbouncer.users\n"
        );
        fs::write(format!("{SCRATCH}/pgbouncer.ini"), configuration)?;
        site.launch("pooler", &format!("{AS_POSTGRES} pgbouncer {SCRATCH}/pgbouncer.ini"))?;
        retry("PgBouncer answers", || psql(URL, "SELECT 1"))?;
        Ok(Self { _delay: delay })
    }

    /// Returns the rows of a query as lines, with `|` between the columns.
    pub(crate) fn query(&self, sql: &str) -> anyhow::Result<String> {
        psql(URL, sql)
    }

    /// Stops PostgreSQL without waiting for its clients. PgBouncer keeps running.
    pub(crate) fn stop(&self, site: &mut Site) -> anyhow::Result<()> {
        kill(site.machine("db").pid()?, Signal::SIGINT)?;
        site.machine("db").wait_for_exit().map(drop)
    }

    /// Takes a base backup of the running server.
    pub(crate) fn back_up(&self) -> anyhow::Result<()> {
        run_line(&format!(
            "{AS_POSTGRES} {}/pg_basebackup --host=db.centre.test --username=postgres \
             --checkpoint=fast --pgdata={}.backup",
            programs()?,
            data_folder()
        ))
        .map(drop)
    }

    /// Restarts PostgreSQL on that backup.
    pub(crate) fn restore(&self, site: &mut Site) -> anyhow::Result<()> {
        self.stop(site)?;
        let data = data_folder();
        fs::remove_dir_all(&data)?;
        fs::rename(format!("{data}.backup"), &data)?;
        site.start("db")?;
        retry("the database is back", || self.query("SELECT 1")).map(drop)
    }
}

fn programs() -> anyhow::Result<String> {
    let versions = fs::read_dir("/usr/lib/postgresql")?.flatten().map(|it| it.path());
    Ok(versions.max().context("PostgreSQL is not installed")?.join("bin").display().to_string())
}

fn data_folder() -> String {
    format!("{SCRATCH}/tmp/postgres")
}

fn psql(url: &str, sql: &str) -> anyhow::Result<String> {
    let command = ["timeout", "10", "psql", "--no-psqlrc", "-At", "-c", sql, url];
    Ok(String::from_utf8(output(&command)?.stdout)?)
}

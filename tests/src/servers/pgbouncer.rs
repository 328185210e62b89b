//! Runs PgBouncer in front of a test database.

use std::{
    fs,
    net::TcpStream,
    os::unix::fs::MetadataExt as _,
    process::{Child, Command, Stdio},
};

use anyhow::Context as _;
use tempfile::TempDir;

use crate::condition_polling::wait_for;

/// A PgBouncer, which stops on drop.
#[derive(Debug)]
pub struct PgBouncer {
    child: Child,
    port: u16,
    _folder: TempDir,
}

impl PgBouncer {
    /// Starts a pooler for the URL of a `TestDatabase`. `pool_mode` is `session` or `transaction`.
    pub fn start(database_url: &str, port: u16, pool_mode: &str) -> anyhow::Result<Self> {
        let address = database_url.split(['@', '/']).nth(3).and_then(|it| it.split_once(':'));
        let (server_host, server_port) = address.context("the URL has no host and port")?;
        let folder = tempfile::tempdir()?;
        let config = folder.path().join("pgbouncer.ini");
        let settings = format!(
            "[databases]\ncordboard = host={server_host} port={server_port} user=cordboard\n\
             [pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = {port}\nunix_socket_dir =\n\
             auth_type = any\npool_mode = {pool_mode}\ndefault_pool_size = 40\n"
        );
        fs::write(&config, settings)?;

        // PgBouncer refuses to run as root.
        let mut command = Command::new("/usr/sbin/pgbouncer");
        if fs::metadata(&config)?.uid() == 0 {
            command.args(["--user", "nobody"]);
        }
        let child = command.arg("--quiet").arg(config).stdin(Stdio::null()).spawn();
        let child = child.context("cannot start PgBouncer; run tests/packages.sh")?;

        let pooler = Self { child, port, _folder: folder };
        wait_for("PgBouncer listens", || TcpStream::connect(("127.0.0.1", port)).ok())?;
        Ok(pooler)
    }

    /// Returns the value for `--database`.
    #[must_use]
    pub fn url(&self) -> String {
        format!("postgres://cordboard@127.0.0.1:{}/cordboard?connect_timeout=30", self.port)
    }
}

impl Drop for PgBouncer {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

//! Private databases for the tests of all crates. Every function panics if it fails.
//!
//! PostgreSQL is Debian's, which `tests/packages.sh` installs. Each server runs in a temporary
//! folder, listens on a loopback address, and stops when its [`TestDatabase`] is dropped.

mod latency_proxy;
mod memory_journal;
mod memory_objects;
mod statement_profile;

use std::{
    fs::{self, File},
    net::{Ipv4Addr, SocketAddr, TcpListener},
    os::unix::{fs::MetadataExt as _, process::CommandExt as _},
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    sync::Arc,
    time::{Duration, Instant},
};

use nix::{
    sys::signal::{Signal, kill},
    unistd::Pid,
};
use tempfile::TempDir;

pub use self::{
    latency_proxy::LatencyProxy,
    memory_journal::{MemoryJournal, MemoryJournalState},
    memory_objects::{MemoryObjects, MemoryObjectsState, StoreFault},
};
use crate::Database;

/// The user and group ID of `nobody`. PostgreSQL refuses to run as root.
const NOBODY: u32 = 65534;
const START_TIMEOUT: Duration = Duration::from_secs(120);
/// Tests kill processes but not the machine, so they need no fsync.
const SERVER_SETTINGS: [&str; 6] = [
    "fsync=off",
    "shared_buffers=32MB",
    "unix_socket_directories=",
    "dynamic_shared_memory_type=mmap",
    "max_connections=100",
    "jit=off",
];

/// An empty SQLite or PostgreSQL database.
#[derive(Debug)]
pub struct TestDatabase {
    url: String,
    folder: TempDir,
    /// The PostgreSQL server's address, which stays the same when it restarts.
    address: Option<SocketAddr>,
    server: Option<Child>,
    /// Server settings that override [`SERVER_SETTINGS`].
    settings: &'static [&'static str],
    journal: MemoryJournal,
}

impl TestDatabase {
    /// Returns a SQLite database.
    #[must_use]
    pub fn sqlite() -> Self {
        let folder = TempDir::new().expect("a temporary folder can be created");
        let url = folder.path().join("history.db").display().to_string();
        Self {
            url,
            folder,
            address: None,
            server: None,
            settings: &[],
            journal: MemoryJournal::default(),
        }
    }

    /// Starts a PostgreSQL server with a database that the role `cordboard` owns. That role is no
    /// superuser, and no role needs a password.
    #[must_use]
    pub fn postgres() -> Self {
        Self::postgres_with(&[])
    }

    /// Starts a server like [`Self::postgres`], with settings such as `fsync=on`.
    #[must_use]
    pub fn postgres_with(settings: &'static [&'static str]) -> Self {
        let folder = TempDir::new().expect("a temporary folder can be created");
        run(Command::new("cp").arg("-a").arg(template()).arg(folder.path().join("data")));
        Self::start_server(folder, settings)
    }

    /// Starts a PostgreSQL standby that follows this server by asynchronous streaming replication.
    #[must_use]
    pub fn start_standby(&self) -> Self {
        self.start_copy(|data| {
            run(Command::new(programs().join("pg_basebackup"))
                .args(["--write-recovery-conf", "--checkpoint=fast", "--no-sync"])
                .args(["--dbname", &self.url_for("postgres"), "--pgdata"])
                .arg(data));
        })
    }

    /// Starts a server with this one's settings, on the data folder that `create` makes.
    pub(crate) fn start_copy(&self, create: impl FnOnce(&Path)) -> Self {
        let folder = TempDir::new().expect("a temporary folder can be created");
        create(&folder.path().join("data"));
        Self::start_server(folder, self.settings)
    }

    /// Starts PostgreSQL on `folder/data`.
    fn start_server(folder: TempDir, settings: &'static [&'static str]) -> Self {
        give_to_server(folder.path());
        // An address of this process's own keeps other tests off the port while the server is down.
        let [_, high, middle, low] = std::process::id().to_be_bytes();
        let address = TcpListener::bind((Ipv4Addr::new(127, 128 | high, middle, low), 0))
            .and_then(|listener| listener.local_addr())
            .expect("a loopback port is free");
        let url = format!("postgres://cordboard@{address}/cordboard?connect_timeout=30");
        let mut database = Self {
            url,
            folder,
            address: Some(address),
            server: None,
            settings,
            journal: MemoryJournal::default(),
        };
        database.start();
        database
    }

    /// Returns one database of each engine.
    #[must_use]
    pub fn both() -> [Self; 2] {
        [Self::sqlite(), Self::postgres()]
    }

    /// Returns the value for `--database`.
    #[must_use]
    pub fn url(&self) -> &str {
        &self.url
    }

    /// Returns the PostgreSQL server's address.
    #[cfg(test)]
    pub(crate) fn address(&self) -> SocketAddr {
        self.address.expect("the database is PostgreSQL")
    }

    /// Returns the folder that has PostgreSQL's `data` folder and its `server.log`.
    #[cfg(test)]
    pub(crate) fn folder(&self) -> &Path {
        self.folder.path()
    }

    /// Returns the PostgreSQL URL for another role. The superuser is `postgres`.
    #[must_use]
    pub fn url_for(&self, role: &str) -> String {
        self.url.replacen("//cordboard@", &format!("//{role}@"), 1)
    }

    /// Opens the database as a worker does, so a SQLite file must not be open already.
    #[must_use]
    pub fn open(&self) -> Database {
        let database = self.open_before_upgrade();
        database.set_cluster_version(cluster_version::LATEST_VERSION);
        database
    }

    /// Opens the database as a worker does before `cordctl upgrade finish`, which keeps schema 1.
    #[must_use]
    pub fn open_before_upgrade(&self) -> Database {
        let url = self.url.parse().expect("the URL is valid");
        Database::open(&url)
            .expect("the database opens")
            .with_journal(Arc::new(self.journal.clone()))
    }

    /// Opens a PostgreSQL database like [`Self::open`], through a proxy that adds `latency` to each
    /// round trip.
    #[must_use]
    pub fn open_through_proxy(&self, latency: Duration) -> (Database, LatencyProxy) {
        let (database, proxy) = self.open_distant_before_upgrade(latency);
        database.set_cluster_version(cluster_version::LATEST_VERSION);
        (database, proxy)
    }

    /// Combines [`Self::open_before_upgrade`] and [`Self::open_through_proxy`].
    #[must_use]
    pub fn open_distant_before_upgrade(&self, latency: Duration) -> (Database, LatencyProxy) {
        let server = self.address.expect("the database is PostgreSQL");
        let proxy = LatencyProxy::start(server, latency);
        let url = self.url.replacen(&server.to_string(), &proxy.address().to_string(), 1);
        let database = Database::open(&url.parse().expect("the URL is valid"));
        let database = database.expect("the database opens");
        (database.with_journal(Arc::new(self.journal.clone())), proxy)
    }

    /// Runs statements with the engine's own client, which has no time limit.
    pub fn run_script(&self, sql: &str) {
        if self.address.is_some() {
            self.psql("postgres", sql).expect("the script succeeds");
        } else {
            run(Command::new("sqlite3").args(["-bail", "-cmd", ".timeout 30000", &self.url, sql]));
        }
    }

    /// Returns the CPU time that PostgreSQL's processes have used so far. It is zero for SQLite.
    #[must_use]
    pub fn server_cpu_time(&self) -> Duration {
        let Some(server) = &self.server else { return Duration::ZERO };
        let children = live_children(server.id()).into_iter().map(|child| child.to_string());
        let mut ticks = 0;
        for pid in children.chain([server.id().to_string()]) {
            let stat = fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
            let fields = stat.rsplit_once(") ").unwrap_or_default().1.split(' ');
            // These are the user and system time of the process and of its exited children.
            ticks += fields.skip(11).take(4).filter_map(|it| it.parse::<u64>().ok()).sum::<u64>();
        }
        Duration::from_millis(ticks * 10)
    }

    /// Returns the journal that all handles of [`Self::open`] share. A restore does not change it.
    #[must_use]
    pub const fn journal(&self) -> &MemoryJournal {
        &self.journal
    }

    /// Writes a backup as the manual says, and returns its file. The database may be in use.
    #[must_use]
    pub fn back_up(&self, name: &str) -> PathBuf {
        let file = self.folder.path().join(name);
        if self.address.is_some() {
            run(Command::new(programs().join("pg_dump"))
                .args(["--format=custom", "--file"])
                .arg(&file)
                .arg(&self.url));
        } else {
            run(Command::new("sqlite3")
                .args(["-cmd", ".timeout 30000"])
                .arg(&self.url)
                .arg(format!("VACUUM INTO '{}'", file.display())));
        }
        file
    }

    /// Replaces the contents of a database that may be open with those of a backup.
    pub fn restore_in_use(&self, backup: &Path) {
        if self.address.is_some() {
            return self.restore(backup);
        }
        run(Command::new("sqlite3")
            .args(["-cmd", ".timeout 30000"])
            .arg(&self.url)
            .arg(format!(".restore '{}'", backup.display())));
    }

    /// Replaces the database with a backup. A SQLite file must not be open.
    pub fn restore(&self, backup: &Path) {
        if self.address.is_none() {
            for suffix in ["", "-wal", "-shm"] {
                // The last two files exist only after a crash.
                let _ = fs::remove_file(format!("{}{suffix}", self.url));
            }
            fs::copy(backup, &self.url).expect("the backup can be copied");
            return;
        }
        let server = self.url_for("postgres").replacen("/cordboard?", "/template1?", 1);
        run(Command::new(programs().join("psql"))
            .args(["--no-psqlrc", "--set", "ON_ERROR_STOP=1", &server])
            .args(["--command", "DROP DATABASE cordboard WITH (FORCE)"])
            .args(["--command", "CREATE DATABASE cordboard OWNER cordboard"]));
        run(Command::new(programs().join("pg_restore"))
            .args(["--single-transaction", "--dbname", &self.url])
            .arg(backup));
    }

    /// Runs SQL with `psql` as a PostgreSQL role. Returns the rows with `|` between their columns,
    /// or the error message.
    pub fn psql(&self, role: &str, sql: &str) -> Result<String, String> {
        let output = Command::new(programs().join("psql"))
            .args(["--no-psqlrc", "--quiet", "--no-align", "--tuples-only", "--no-password"])
            .args(["--command", sql, &self.url_for(role)])
            .output()
            .expect("psql starts");
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).trim().to_owned();
        if output.status.success() { Ok(text(&output.stdout)) } else { Err(text(&output.stderr)) }
    }

    /// Writes a file into PostgreSQL's data folder, such as `pg_hba.conf` or `server.key`.
    pub fn write_server_file(&self, name: &str, contents: &str) {
        let path = self.folder.path().join("data").join(name);
        fs::write(&path, contents).expect("the data folder is writable");
        run(Command::new("chmod").arg("600").arg(&path));
        give_to_server(&path);
    }

    /// Stops PostgreSQL without a checkpoint, as a crash would. It does nothing for SQLite.
    pub fn stop(&mut self) {
        if let Some(mut server) = self.server.take() {
            // The server may have exited already.
            let _ = kill(Pid::from_raw(server.id() as i32), Signal::SIGQUIT);
            let _ = server.wait();
        }
    }

    /// Sends SIGKILL to PostgreSQL and all its child processes. It does nothing for SQLite.
    pub fn kill(&mut self) {
        let Some(mut server) = self.server.take() else { return };
        // A stopped server starts and reaps no children, so their IDs stay its own.
        kill(Pid::from_raw(server.id() as i32), Signal::SIGSTOP).expect("the server is running");
        let deadline = Instant::now() + START_TIMEOUT;
        loop {
            let children = live_children(server.id());
            if children.is_empty() {
                break;
            }
            assert!(Instant::now() < deadline, "PostgreSQL's processes did not exit");
            children.into_iter().for_each(|child| _ = kill(child, Signal::SIGKILL));
            std::thread::sleep(Duration::from_millis(10));
        }
        server.kill().expect("the server is running");
        server.wait().expect("the server exits");
    }

    /// Starts PostgreSQL and waits until it accepts connections. It does nothing for SQLite.
    pub fn start(&mut self) {
        let (Some(address), None) = (self.address, &self.server) else { return };
        let (data, log) = (self.folder.path().join("data"), self.folder.path().join("server.log"));
        let mut command = server_command("postgres", self.folder.path());
        command.args(["-h", &address.ip().to_string(), "-p", &address.port().to_string()]);
        command
            .args(SERVER_SETTINGS.iter().chain(self.settings).flat_map(|setting| ["-c", *setting]));
        command.stdout(Stdio::null()).stderr(File::create(&log).expect("the log can be created"));
        let server = self.server.insert(command.spawn().expect("postgres starts"));

        // The server reports its status in the last line of its PID file.
        let (pid_line, deadline) = (format!("{}\n", server.id()), Instant::now() + START_TIMEOUT);
        let is_ready = |pid_file: String| {
            pid_file.starts_with(&pid_line) && pid_file.trim_end().ends_with("ready")
        };
        while !fs::read_to_string(data.join("postmaster.pid")).is_ok_and(is_ready) {
            assert!(
                matches!(server.try_wait(), Ok(None)) && Instant::now() < deadline,
                "PostgreSQL did not start: {}",
                fs::read_to_string(&log).unwrap_or_default()
            );
            std::thread::sleep(Duration::from_millis(10));
        }
    }
}

impl Drop for TestDatabase {
    fn drop(&mut self) {
        self.stop();
    }
}

/// Returns the children of a process that have not exited.
fn live_children(parent: u32) -> Vec<Pid> {
    let processes = fs::read_dir("/proc").into_iter().flatten().flatten();
    let children = processes.filter_map(|process| {
        let pid = process.file_name().to_str()?.parse().ok()?;
        let stat = fs::read_to_string(process.path().join("stat")).ok()?;
        let mut fields = stat.rsplit_once(") ")?.1.split(' ');
        let is_live_child = fields.next()? != "Z" && fields.next()?.parse() == Ok(parent);
        is_live_child.then(|| Pid::from_raw(pid))
    });
    children.collect()
}

/// Returns a data folder to copy. `initdb` is slow, so its result is kept in Cargo's target folder.
fn template() -> PathBuf {
    let version = programs().parent().and_then(Path::file_name).map(ToOwned::to_owned);
    let name = format!("postgresql-{}-template", version.unwrap_or_default().display());
    let test = std::env::current_exe().expect("the test has a path");
    // Each test program has its own folder below `build`, and all share the template.
    let shared = test.ancestors().find(|folder| folder.ends_with("build"));
    let template = shared.unwrap_or(&test).with_file_name(name);
    let lock =
        File::create(template.with_extension("lock")).expect("the target folder is writable");
    lock.lock().expect("the lock file can be locked");
    if template.join("global/pg_control").exists() && template.join("pg_notify").exists() {
        return template;
    }

    let folder = TempDir::new().expect("a temporary folder can be created");
    let setup = folder.path().join("setup.sql");
    let statements = "CREATE ROLE cordboard LOGIN\nALTER DATABASE postgres RENAME TO cordboard\n\
                      ALTER DATABASE cordboard OWNER TO cordboard\n";
    fs::write(&setup, statements).expect("the temporary folder is writable");
    give_to_server(folder.path());
    run(server_command("initdb", folder.path())
        .args(["--no-sync", "--auth=trust", "--username=postgres"])
        .args(["--encoding=UTF8", "--no-locale", "--wal-segsize=1"]));
    run(server_command("postgres", folder.path())
        .args(["--single", "-F", "-c", "exit_on_error=on", "template1"])
        .stdin(File::open(setup).expect("the setup script exists")));
    // Renaming the finished copy keeps an interrupted test from leaving half a template.
    let unfinished = template.with_extension("unfinished");
    run(Command::new("rm").arg("-rf").args([&unfinished, &template]));
    run(Command::new("cp").arg("-a").arg(folder.path().join("data")).arg(&unfinished));
    fs::rename(unfinished, &template).expect("the template can be renamed");
    template
}

/// Returns the folder with the programs of the newest installed PostgreSQL server.
pub(crate) fn programs() -> PathBuf {
    let versions = fs::read_dir("/usr/lib/postgresql").into_iter().flatten().flatten();
    let folders = versions.map(|version| version.path().join("bin"));
    let newest = folders.filter(|folder| folder.join("initdb").exists()).max();
    newest.expect("PostgreSQL is not installed; run tests/packages.sh")
}

/// Prepares to run a server program on `folder/data`.
fn server_command(program: &str, folder: &Path) -> Command {
    let mut command = Command::new(programs().join(program));
    command.env_clear().env("PGDATA", folder.join("data")).current_dir(folder);
    if is_root() {
        command.uid(NOBODY).gid(NOBODY);
    }
    command
}

fn give_to_server(path: &Path) {
    if is_root() {
        run(Command::new("chown").args(["-R", &format!("{NOBODY}:{NOBODY}")]).arg(path));
    }
}

fn is_root() -> bool {
    fs::metadata("/proc/self").is_ok_and(|process| process.uid() == 0)
}

pub(crate) fn run(command: &mut Command) {
    let output = command.output().unwrap_or_else(|error| panic!("{command:?} failed: {error}"));
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{command:?} failed: {errors}");
}

//! Gives the connection strings and environments of `libpq/cases.txt` to `psql` and to our
//! connector, and compares the sessions that a real PostgreSQL server grants them.

use std::{
    collections::BTreeMap,
    fmt::{Debug, Write as _},
    fs,
    path::PathBuf,
    process::Command,
    sync::{Arc, Mutex},
    time::Duration,
};

use tempfile::TempDir;
use tracing::{Event, Level, Metadata, Subscriber, field::Field, span};

use crate::{
    DatabaseUrl, Error,
    connection::{Access, Connector},
    database_url::Environment,
    testing::{TestDatabase, programs, run},
};

const TIMEOUT: Duration = Duration::from_secs(60);
const ROLES: &str = "CREATE ROLE alice LOGIN PASSWORD 'se:cret'; CREATE ROLE carol LOGIN;
    CREATE ROLE tls_only LOGIN; CREATE ROLE plain_only LOGIN;
    CREATE ROLE full_up LOGIN CONNECTION LIMIT 0";
const CLIENT_RULES: &str = "local all all trust
host all alice all scram-sha-256
hostssl all carol all cert
hostnossl all carol,tls_only all reject
hostssl all plain_only all reject
host all all all trust
";
/// Describes the session. The part before the first comma is the result in the table.
const PROBE: &str = "SELECT concat_ws(', ',
        current_user || CASE WHEN ssl THEN ' tls' ELSE ' plain' END,
        current_database(), version, client_dn, inet_server_addr(), current_setting('work_mem'),
        replace(current_setting('application_name'), 'psql', 'cordboard')) AS description
    FROM pg_stat_ssl WHERE pid = pg_backend_pid()";

sql_row! {
    struct Session {
        description: String,
    }
}

/// A server, and the files of `libpq/client_files.sh`.
struct Fixture {
    server: TestDatabase,
    files: TempDir,
}

/// Collects the warnings that are logged, one per line.
#[derive(Clone, Default)]
struct Warnings(Arc<Mutex<String>>);

#[tokio::test]
async fn connection_strings_behave_as_in_psql() {
    let warnings = Warnings::default();
    let _subscriber = tracing::subscriber::set_default(warnings.clone());
    let mut fixture = Fixture::start();

    let mut mismatches = Vec::new();
    let mut certificate = "";
    let lines = include_str!("libpq/cases.txt").lines();
    for line in lines.filter(|line| !line.is_empty() && !line.starts_with('#')) {
        if let Some(name) = line.strip_prefix("server ") {
            certificate = name;
            fixture.restart_with(name);
        } else if let Err(mismatch) = fixture.compare(line, &warnings).await {
            mismatches.push(format!("server {certificate}: {line}\n{mismatch}"));
        }
    }
    assert!(mismatches.is_empty(), "{}", mismatches.join("\n\n"));

    fixture.restart_with("v3");
    check_one_warning_for_many_connections(&fixture, &warnings).await;
    check_no_fallback_while_full(&fixture).await;
}

async fn check_one_warning_for_many_connections(fixture: &Fixture, warnings: &Warnings) {
    let connector = fixture.connector_for("plain_only");
    for _ in 0..3 {
        connector.connect(Access::Read, TIMEOUT).await.expect("the connection opens");
    }
    assert_eq!(warnings.take().lines().count(), 1);
}

/// A second attempt could find a free slot, and would then stay unencrypted.
async fn check_no_fallback_while_full(fixture: &Fixture) {
    let result = fixture.connector_for("full_up").connect(Access::Read, TIMEOUT).await;
    assert!(matches!(result, Err(Error::Unavailable(_))));

    let log = fs::read_to_string(fixture.server.folder().join("server.log"));
    assert_eq!(log.expect("the log is readable").matches("too many connections").count(), 1);
}

impl Fixture {
    fn start() -> Self {
        let server = TestDatabase::postgres_with(&["unix_socket_directories=.,@cordboard-test"]);
        server.psql("postgres", ROLES).expect("the roles are created");
        // The role exists already if the tests run as `postgres` or `cordboard`.
        let _ = server.psql("postgres", &format!("CREATE ROLE \"{}\" LOGIN", os_user()));
        server.write_server_file("pg_hba.conf", CLIENT_RULES);

        let files = TempDir::new().expect("a temporary folder can be created");
        run(Command::new("sh")
            .args(["-c", include_str!("libpq/client_files.sh"), "client_files.sh"])
            .args([server.address().ip().to_string(), server.address().port().to_string()])
            .current_dir(files.path()));
        Self { server, files }
    }

    /// Restarts the server with a certificate, or without TLS for `none`.
    fn restart_with(&mut self, certificate: &str) {
        self.server.stop();
        if certificate == "none" {
            self.server.write_server_file("postgresql.auto.conf", "");
        } else {
            let settings = "ssl = on\nssl_ca_file = 'ca.crt'\n";
            self.server.write_server_file("postgresql.auto.conf", settings);
            self.copy_to_server("ca.crt", "ca.crt");
            self.copy_to_server(&format!("{certificate}.crt"), "server.crt");
            self.copy_to_server(&format!("{certificate}.key"), "server.key");
        }
        self.server.start();
    }

    fn copy_to_server(&self, from: &str, to: &str) {
        let contents = fs::read_to_string(self.files.path().join(from)).expect("the file exists");
        self.server.write_server_file(to, &contents);
    }

    fn connector_for(&self, role: &str) -> Connector {
        let url = DatabaseUrl::parse(&self.server.url_for(role), &Environment::default());
        Connector::new(&url.expect("the URL is valid")).expect("the URL needs no files")
    }

    fn replace_placeholders(&self, text: &str) -> String {
        text.replace("{db}", "{host}:{port}/cordboard")
            .replace("{named}", ":{port}/cordboard?hostaddr={host}")
            .replace("{verify}", "sslmode=verify-full&sslrootcert={dir}/ca.crt")
            .replace("{host}", &self.server.address().ip().to_string())
            .replace("{port}", &self.server.address().port().to_string())
            .replace("{dir}", &self.files.path().to_string_lossy())
            .replace("{sockets}", &self.server.folder().join("data").to_string_lossy())
            .replace("{os_user}", &os_user())
    }

    /// Runs one case. The error describes what both clients did.
    async fn compare(&self, case: &str, warnings: &Warnings) -> Result<(), String> {
        let case = self.replace_placeholders(case);
        let mut columns = case.split(" | ");
        let expected = columns.next().expect("the case has a result");
        let text = columns.next().expect("the case has a connection string");
        let (expected, message) = expected.split_once(": ").unwrap_or((expected, ""));
        let (for_psql, for_worker) = expected.split_once(" => ").unwrap_or((expected, expected));

        let home = self.files.path().join("home/empty").display().to_string();
        let mut variables = BTreeMap::from([("HOME".to_owned(), home)]);
        for setting in columns.next().unwrap_or_default().split_whitespace() {
            let (name, value) = setting.split_once('=').expect("the variable has a value");
            variables.insert(name.to_owned(), value.to_owned());
        }

        let psql = psql_session(text, &variables);
        let worker = worker_session(text, variables).await.map_err(|error| error.to_string());
        let warned = warnings.take();

        let said = format!("{warned}{}", worker.as_ref().err().map_or("", String::as_str));
        let is_explained =
            if message.is_empty() { said.is_empty() } else { said.contains(message) };
        let is_same_session = for_psql != for_worker || psql.as_ref().ok() == worker.as_ref().ok();
        let is_silent_downgrade = summary(&psql).ends_with(" tls")
            && summary(&worker).ends_with(" plain")
            && warned.is_empty();
        if (summary(&psql), summary(&worker)) == (for_psql, for_worker)
            && is_same_session
            && is_explained
            && !is_silent_downgrade
            && !said.contains("cret")
        {
            return Ok(());
        }
        Err(format!("  psql: {psql:?}\n  worker: {worker:?}\n  warnings: {warned:?}"))
    }
}

fn summary(session: &Result<String, String>) -> &str {
    session
        .as_ref()
        .map_or("fails", |description| description.split(',').next().unwrap_or_default())
}

fn os_user() -> String {
    whoami::username().expect("the user has a name")
}

fn psql_session(text: &str, variables: &BTreeMap<String, String>) -> Result<String, String> {
    let output = Command::new(programs().join("psql"))
        .args(["--no-psqlrc", "--no-password", "--no-align", "--tuples-only"])
        .args(["--command", PROBE, "--dbname", text])
        .env_clear()
        .envs(variables)
        .output()
        .expect("psql starts");
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).trim().to_owned();
    if output.status.success() { Ok(text(&output.stdout)) } else { Err(text(&output.stderr)) }
}

async fn worker_session(text: &str, variables: BTreeMap<String, String>) -> Result<String, Error> {
    let home = variables.get("HOME").map(PathBuf::from);
    let url = DatabaseUrl::parse(text, &Environment { variables, home })?;
    let connector = Connector::new(&url)?;
    let mut connection = connector.connect(Access::Read, TIMEOUT).await?;
    let sessions: Vec<Session> = connection.fetch_all(PROBE, &[]).await?;
    Ok(sessions.into_iter().map(|session| session.description).collect())
}

impl Warnings {
    fn take(&self) -> String {
        std::mem::take(&mut *self.0.lock().expect("no thread has panicked"))
    }
}

impl Subscriber for Warnings {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        metadata.is_event() && *metadata.level() == Level::WARN
    }

    fn event(&self, event: &Event<'_>) {
        let mut text = self.0.lock().expect("no thread has panicked");
        event.record(&mut |_: &Field, value: &dyn Debug| {
            write!(text, "{value:?} ").expect("a string can grow");
        });
        text.push('\n');
    }

    fn new_span(&self, _: &span::Attributes<'_>) -> span::Id {
        span::Id::from_u64(1)
    }

    fn record(&self, _: &span::Id, _: &span::Record<'_>) {}

    fn record_follows_from(&self, _: &span::Id, _: &span::Id) {}

    fn enter(&self, _: &span::Id) {}

    fn exit(&self, _: &span::Id) {}
}

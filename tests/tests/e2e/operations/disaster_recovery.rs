//! Follows `docs/guides/sres/backup.md` word for word. The test backs up a site under load at different
//! times, destroys it, and provides stand-ins for `ssh` and systemd.

mod rehearsal;

use std::{
    fs,
    time::{Duration, Instant},
};

use anyhow::{Context as _, ensure};
use history_db::testing::TestDatabase;
use nix::sys::signal::Signal;
use tests::{
    condition_polling::wait_for_command_with_timeout,
    fixtures::database_fixture::{DatabaseFixture, SMPP_PASSWORD, Source, write_list},
    processes::{
        cli_runner::combined_output, dev_cluster::binary, doc_command_runner::DocCommandShell,
    },
};

use crate::{
    history::database_faults::{select_number, start_fixture},
    operations::operator_runbooks::DocumentationPage,
};

const PROCESSES: [&str; 6] = ["n1", "n2", "n3", "g1", "w1", "d1"];
const CLUSTER: &str = "Back up the cluster";
const DATABASE: &str = "Back up the database";
const STORE: &str = "Back up the recording store";
/// How long the test watches a suspended tenant. Its campaigns would have dialled within this time.
const QUIET_TIME: Duration = Duration::from_secs(8);

/// Shell functions that run the runbook's commands on one machine. `SITE` is the cluster's folder,
/// which takes the place of `/var/lib/cordboard`, `GATEWAY` is the HTTP address of `g1`, and
/// `start_ID` starts a process.
const MACHINES: &str = r#"
cordctl() { command cordctl --dev "$SITE" "$@"; }
ssh() {
    local id=$1; shift
    local line="$*"
    line=${line//\/var\/lib\/cordboard\/worker/$SITE}
    line=${line//\/var\/lib\/cordboard/$SITE}
    line=${line//\/mnt\/backups/$PWD/backups}
    case $line in
        "sudo systemctl enable --now cordboard-"*) start_$id ;;
        "sudo install -o cordboard "*) install ${line#sudo install -o cordboard } ;;
        "sudo cat "* | "sudo cp "*) ${line#sudo } ;;
        *) echo "the test cannot simulate: $line"; return 1 ;;
    esac
}
curl() { command curl --silent --fail --noproxy '*' --retry 60 --retry-delay 1 --retry-all-errors "${1/10.0.0.11:7001/$GATEWAY}"; }
mkdir backups vault
"#;
const NEW_CAMPAIGN: &str = "{ kind: Campaign, name: renewals-2, queue: renewals, \
    caller_id: '+4930555000', hours: [Mon-Sun 0:00-24:00] }";

/// A site and the workstation of its operator.
struct Site {
    shell: DocCommandShell,
    runbook: DocumentationPage,
    fixture: DatabaseFixture,
    database: TestDatabase,
}

#[test]
#[ignore = "starts PostgreSQL and two clusters; `make nightly` runs it"]
fn site_is_restored_when_the_cluster_backup_is_the_oldest() -> anyhow::Result<()> {
    lose_and_restore_site([CLUSTER, DATABASE, STORE])
}

#[test]
#[ignore = "starts PostgreSQL and two clusters; `make nightly` runs it"]
fn site_is_restored_when_the_cluster_backup_is_the_newest() -> anyhow::Result<()> {
    lose_and_restore_site([DATABASE, STORE, CLUSTER])
}

#[test]
#[ignore = "starts PostgreSQL and two clusters; `make nightly` runs it"]
fn recordings_that_only_the_store_has_return_without_a_command() -> anyhow::Result<()> {
    let mut site = Site::start()?;
    site.follow("Back up the keys")?;
    site.back_up(DATABASE)?;
    site.fixture.wait_for_inbound_calls(5)?;
    site.back_up(STORE)?;
    site.back_up(CLUSTER)?;
    site.destroy()?;

    for heading in [
        "1. Restore the cluster",
        "2. Take calls again",
        "3. Restore the store and the master key",
        "4. Restore the database",
    ] {
        site.follow(heading)?;
    }
    let count = || select_number(&site.database, "SELECT COUNT(*) FROM stored_recordings");
    let restored = count()?;
    site.fixture.process("w1")?.start()?;
    site.fixture.wait("an erasure knows that recordings are missing", || {
        let forget = ["--tenant", "main", "forget", "+4915112349999", "--yes"];
        let output = site.fixture.cluster.cordctl(&forget)?;
        let text = combined_output(&output);
        assert!(!output.status.success(), "it cannot be complete at any moment before: {text}");
        ensure!(text.contains("pending reindex"), "{text}");
        Ok(())
    })?;

    wait_for_command_with_timeout("the reindex begins", Duration::from_secs(120), || {
        (count().ok()? > restored).then_some(())
    })?;
    site.fixture.check_recordings()
}

/// Takes the backups in this order, with users' changes after the first and a new recording key after
/// the second.
fn lose_and_restore_site([first, second, third]: [&str; 3]) -> anyhow::Result<()> {
    let mut site = Site::start()?;
    site.follow("Back up the keys")?;
    let prepared = site.fixture.prepare_changes()?;
    site.back_up(first)?;
    site.fixture.make_changes(prepared)?;
    site.back_up(second)?;
    site.fixture.cordctl(&["recording", "key", "rotate"])?;
    site.fixture.wait_for_inbound_calls(5)?;
    site.back_up(third)?;

    // No backup has this opt-out, nor the calls and the messages that follow it.
    let index = site.fixture.upcoming_contact(Source::Renewals)? + 4;
    let opt_out = Source::Renewals.number(index);
    site.fixture.cordctl(&["do-not-call", "add", &opt_out])?;
    site.fixture.wait_for_traffic(&Source::CONTINUOUS)?;
    site.fixture.note_opt_out(Source::Renewals, index)?;
    site.destroy()?;
    site.write_outside_lists(opt_out)?;

    site.restore()?;
    site.fixture.wait_for_traffic(&[Source::Renewals, Source::Flow, Source::Api])?;
    site.fixture.check_invariants()?;
    site.check_every_command_has_run()
}

impl Site {
    fn start() -> anyhow::Result<Self> {
        let database = TestDatabase::postgres();
        let mut fixture = start_fixture(database.url(), 3)?;
        let programs =
            binary("cordboard")?.parent().context("the binary has no parent folder")?.to_owned();
        let mut shell = DocCommandShell::open_on_loopback(&programs)?;

        let gateway = fixture.cluster.http_address("g1")?;
        let folder = fixture.cluster.dir().display();
        let mut script = format!(
            "SITE='{folder}' GATEWAY={gateway} CORDBOARD_DATABASE='{}'{MACHINES}",
            database.url()
        );
        for id in PROCESSES {
            script += &format!("start_{id}() {{ {} }}\n", fixture.process(id)?.shell_command());
        }
        let (code, output) = shell.run(&script)?;
        ensure!(code == 0, "cannot define the shell functions: {output}");
        fs::write(shell.dir().join("vault/smpp-password"), SMPP_PASSWORD)?;
        Ok(Self {
            shell,
            // `make k8s` runs the sections about Kubernetes.
            runbook: DocumentationPage::read("guides/sres/backup.md")?
                .between("Recover from the loss of a site", "Back up on Kubernetes")?,
            fixture,
            database,
        })
    }

    fn follow(&mut self, heading: &str) -> anyhow::Result<()> {
        self.runbook.run(&mut self.shell, heading)
    }

    fn back_up(&mut self, heading: &str) -> anyhow::Result<()> {
        if heading != STORE {
            return self.follow(heading);
        }
        // The recording of every call so far must play after the restore.
        self.fixture.check_invariants()?;
        self.fixture.route_inbound_calls(None);
        self.fixture.play_recordings()?;

        // Pausing the writers makes the copy a snapshot of the file system.
        self.signal_store_writers(Signal::SIGSTOP)?;
        let (code, output) = self.shell.run(r#"cp -a "$SITE/recordings" backups/recordings"#)?;
        self.signal_store_writers(Signal::SIGCONT)?;
        self.fixture.route_inbound_calls(Some(1));
        ensure!(code == 0, "cannot copy the store: {output}");
        Ok(())
    }

    fn signal_store_writers(&mut self, signal: Signal) -> anyhow::Result<()> {
        ["w1", "g1"].into_iter().try_for_each(|id| self.fixture.process(id)?.signal(signal))
    }

    /// Kills every process, and deletes the nodes' disks, the spool, the store, the key and the database.
    fn destroy(&mut self) -> anyhow::Result<()> {
        self.fixture.route_inbound_calls(None);
        for id in PROCESSES {
            self.fixture.process(id)?.stop(Signal::SIGKILL)?;
        }
        self.fixture.accept_lost_records();

        let site = self.fixture.cluster.dir();
        for folder in ["n1", "n2", "n3", "g1-spool", "recordings"] {
            fs::remove_dir_all(site.join(folder))
                .with_context(|| format!("cannot delete {folder}"))?;
        }
        fs::remove_file(site.join("recording-master.key"))?;
        fs::create_dir(site.join("recordings"))?;
        let empty = "DROP SCHEMA public CASCADE; CREATE SCHEMA public AUTHORIZATION cordboard";
        self.database.psql("postgres", empty).map_err(anyhow::Error::msg)?;

        // A rehearsal refuses the very server on which the real cluster has stored its calls.
        self.database.stop();
        self.database.start();
        Ok(())
    }

    /// Writes the files that the operator gets from the carrier and from the company's own records.
    fn write_outside_lists(&self, opt_out: String) -> anyhow::Result<()> {
        let folder = self.shell.dir();
        write_list(&folder.join("opt-outs.csv"), [opt_out].into_iter())?;
        let contacted: Vec<String> = self.fixture.contacted()?.into_keys().collect();
        fs::write(folder.join("contacted.txt"), contacted.join("\n") + "\n")?;
        fs::copy(self.fixture.cluster.dir().join("renewals.csv"), folder.join("renewals.csv"))?;
        Ok(fs::write(folder.join("renewals-2.yaml"), NEW_CAMPAIGN)?)
    }

    /// Follows the steps of the restore, and prints how long they took.
    fn restore(&mut self) -> anyhow::Result<()> {
        let began = Instant::now();
        self.follow("1. Restore the cluster")?;
        self.follow("2. Take calls again")?;
        self.fixture.route_inbound_calls(Some(1));
        self.fixture.wait_for_inbound_calls(1)?;
        let until_calls = began.elapsed();
        for heading in [
            "3. Restore the store and the master key",
            "4. Restore the database",
            "5. Start the workers",
        ] {
            self.follow(heading)?;
        }
        self.fixture.check_recordings()?;
        let until_recordings = began.elapsed();

        self.fixture.expect_no_outbound_traffic(QUIET_TIME)?;
        self.follow("6. Resume campaigns and SMS")?;
        let count = |table| select_number(&self.database, &format!("SELECT COUNT(*) FROM {table}"));
        eprintln!(
            "RTO: {until_calls:.1?} until an inbound call had ended, and {until_recordings:.1?} until every recording \
             had played; the database then had {} calls, {} recordings and {} campaign contacts",
            count("stored_contacts")?,
            count("stored_recordings")?,
            count("stored_campaign_contacts")?
        );
        Ok(())
    }

    fn check_every_command_has_run(&self) -> anyhow::Result<()> {
        let missed = &self.runbook.pending;
        ensure!(missed.is_empty(), "the test does not run these commands: {missed:?}");
        Ok(())
    }
}

//! Restores an old backup of the history database, and stops the database until records are lost.

use std::{fs, path::Path};

use cluster::DiskSpace;
use history_db::testing::TestDatabase;
use tests::{
    condition_polling::wait_with_timeout,
    fault_injection::test_network::run,
    fixtures::{
        alert_fixture::TWO_MINUTES, call_fixture::CallFixture, database_fixture::write_list,
    },
    phones::sip_test_phone::TestCallState,
    processes::dev_cluster::DevClusterOptions,
};

use super::start;

/// A small file system in place of a folder, which is unmounted on drop.
struct SmallDisk(String);

impl SmallDisk {
    fn replace(folder: &Path) -> anyhow::Result<Self> {
        let disk = Self(folder.display().to_string());
        let original = format!("{}.original", disk.0);
        fs::rename(folder, &original)?;
        fs::create_dir(folder)?;
        run(&["mount", "-t", "tmpfs", "-o", "size=512m", "cordboard-faults", &disk.0])?;
        run(&["cp", "-aT", &original, &disk.0])?;
        Ok(disk)
    }

    /// Takes all space but the node's reserve.
    fn fill(&self) -> anyhow::Result<()> {
        let bytes = DiskSpace::of(Path::new(&self.0))?.spare() + (4 << 20);
        run(&["fallocate", "--length", &bytes.to_string(), &format!("{}/ballast", self.0)])
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        let _ = run(&["umount", "--lazy", &self.0]);
    }
}

fn with_database(database: &TestDatabase) -> DevClusterOptions {
    let dev_flags = vec![format!("--database={}", database.url())];
    DevClusterOptions { dev_flags, ..DevClusterOptions::one_node("") }
}

fn make_short_calls(it: &CallFixture) -> anyhow::Result<()> {
    let phone = &it.customer.phone;
    for call in [(); 20].map(|()| it.dial("5000")) {
        phone.wait(&call, "a response", |call| call.state != TestCallState::Calling)?;
        phone.hang_up(&call);
    }
    Ok(())
}

#[test]
#[ignore = "takes minutes; `make nightly` runs it"]
fn restore_that_loses_opt_outs() -> anyhow::Result<()> {
    let database = TestDatabase::sqlite();
    let (mut it, alerts) = start(with_database(&database))?;
    let backup = database.back_up("backup");
    let list = it.cluster.dir().join("opt-outs.csv");
    write_list(&list, (0..201).map(|index| format!("+4930777{index:04}")))?;
    it.cluster.query(&["do-not-call", "import", &list.to_string_lossy(), "--yes"])?;

    let silent = alerts.silent(&["CordboardDatabaseSuspended"])?;
    it.cluster.kill("w1")?;
    database.restore(&backup);
    it.cluster.restart("w1")?;
    silent.fire_within(TWO_MINUTES)
}

#[test]
#[ignore = "takes minutes; `make nightly` runs it"]
fn database_outage_that_outlasts_the_disk() -> anyhow::Result<()> {
    let mut database = TestDatabase::postgres();
    let (mut it, alerts) = start(with_database(&database))?;
    it.cluster.terminate("n1")?;
    let disk = SmallDisk::replace(&it.cluster.dir().join("n1"))?;
    it.cluster.restart("n1")?;
    it.cluster.query_until(&["status"], |status| status["gateways_up"] == 1)?;
    make_short_calls(&it)?;

    let silent =
        alerts.silent(&["CordboardHistoryBufferFilling", "CordboardHistoryRecordsDropped"])?;
    database.kill();
    disk.fill()?;
    silent.fire_during(2 * TWO_MINUTES, || make_short_calls(&it))?;

    database.start();
    wait_with_timeout("the export confirms the loss", TWO_MINUTES, || {
        it.cluster.metric("n1", "cordboard_node_history_gaps_total").ok().filter(|it| *it > 0.0)
    })
    .map(drop)
}

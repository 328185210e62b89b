//! Tests that `cordboard dev` prints `ready` only when all of its processes can be used.

use std::{fs::File, io::Write as _, thread, time::Duration};

use anyhow::ensure;
use nix::{sys::stat::Mode, unistd::mkfifo};
use tests::{
    http_client,
    processes::dev_cluster::{DevCluster, DevClusterOptions},
};

/// The injected delay of the desk's startup, which is longer than the other processes need.
const DESK_DELAY: Duration = Duration::from_secs(5);

#[test]
fn every_process_is_ready_even_if_the_desk_starts_last() -> anyhow::Result<()> {
    // The desk reads its TURN secret before it listens, so a named pipe holds it up.
    let folder = tempfile::tempdir()?;
    let secret = folder.path().join("secret");
    mkfifo(&secret, Mode::S_IRWXU)?;
    let desk_flags = vec![
        "--turn-url=turn:127.0.0.1:3478".to_owned(),
        format!("--turn-secret-file={}", secret.display()),
    ];
    thread::spawn(move || {
        let mut pipe = File::options().write(true).open(secret)?;
        thread::sleep(DESK_DELAY);
        pipe.write_all(b"secret")
    });

    let config = "kind: Queue\nname: support\n";
    let mut cluster =
        DevCluster::start(DevClusterOptions { desk_flags, ..DevClusterOptions::one_node(config) })?;
    for id in ["d1", "w1", "g1", "n1"] {
        let is_ready = http_client::is_ready(cluster.http_address(id)?);
        ensure!(matches!(is_ready, Ok(true)), "{id} is not ready: {is_ready:?}");
    }
    Ok(())
}

//! Injects the faults. Each proves that it took effect, and is repaired before the next begins.

use std::{
    fs,
    process::Command,
    sync::atomic::{AtomicBool, AtomicU32, Ordering},
    thread,
    time::{Duration, Instant},
};

use anyhow::{Context as _, ensure};
use tests::{
    condition_polling::{unix_ms, wait_for, wait_with_timeout},
    fault_injection::simulated_machine::SimulatedMachine,
    http_client,
};

use crate::{
    installation::{self, Database, GATEWAYS, Installation, NODES, PROCESSES, retry, run_line},
    ledger::{Entry, Event, Fault, OPERATOR, Purpose, Sound},
    people::{self, Stage},
};

const HOUR_S: i64 = 3_600;
const DAY_S: i64 = 24 * HOUR_S;
/// How long a gateway stays away, a disk hangs or a clock is wrong.
const FAULT_LENGTH: Duration = Duration::from_secs(12);
const DATABASE_OUTAGE: Duration = Duration::from_secs(30);
/// This is a little more than an alert may take.
const CUT_OFF_MAX: Duration = Duration::from_secs(135);
/// The chart's `gateways.minReadySeconds`, in which baresip connects to a restarted gateway again.
const GATEWAY_PAUSE: Duration = Duration::from_secs(60);
const PROBE_INTERVAL: Duration = Duration::from_secs(1);
/// The SBC takes the gateways in turn, so each gets some of the callers who wait during a fault.
const WAITING_CALLERS: usize = 4;
/// They outlast a SIP transaction, because a call that has failed to move is ended only after that.
const WAIT_MS_MIN: u64 = 40_000;
/// What all of the centre's own numbers begin with.
const CENTRE_PREFIX: &str = "+4930555";

/// Returns the part of the day that is reserved for a fault and its repair.
pub(crate) fn budget_ms(fault: Fault) -> u64 {
    let seconds = match fault {
        Fault::GatewayDrain | Fault::GatewaySigterm | Fault::DiskHang => 45,
        Fault::GatewaySigkill | Fault::DatabaseRestore => 70,
        Fault::ClockHoursAhead
        | Fault::ClockHoursBehind
        | Fault::ClockDaysAhead
        | Fault::ClockDaysBehind
        | Fault::DatabaseAway => 50,
        Fault::RollingRestart | Fault::RollingUpgrade => 120,
        Fault::GatewaysCutOff => 170,
    };
    seconds * 1_000
}

/// Plays a fault while some callers wait in a queue, and another calls every second.
pub(crate) fn play(
    installation: &mut Installation,
    stage: &Stage<'_>,
    fault: Fault,
) -> anyhow::Result<()> {
    if fault == Fault::RollingUpgrade {
        empty_gateway(installation, GATEWAYS[0])?;
    }

    let ledger = stage.ledger;
    let began_ms = unix_ms();
    let has_begun = |for_ms: u64| {
        let is_start =
            |it: &Entry| it.event == Event::FaultBegan { fault } && it.at_ms + for_ms <= unix_ms();
        ledger.any_since(began_ms, is_start)
    };
    let is_repaired = AtomicBool::new(false);
    let is_done = || is_repaired.load(Ordering::Relaxed) || stage.is_over();
    // An upgrade waits until the last old gateway is empty, so its callers cannot wait for its end.
    let may_leave = || fault == Fault::RollingUpgrade || is_done();
    let has_waited =
        || may_leave() && (has_begun(WAIT_MS_MIN) || unix_ms() > began_ms + 2 * WAIT_MS_MIN);

    thread::scope(|scope| {
        if fault == Fault::GatewaySigkill && stage.old_system.is_some() {
            let may_go_back = move |_| has_begun(5_000) || is_done();
            let numbers = [0, 1].map(|_| extra_number());
            for (gateway, number) in numbers.clone().into_iter().enumerate() {
                scope.spawn(move || {
                    let result = people::hand_over(stage, &number, gateway, may_go_back);
                    ledger.write_failure(&number, result);
                });
            }
            // The verdict reports a kill that has met no such call.
            let _ = wait_with_timeout("both talk to an agent", Duration::from_secs(25), || {
                let is_seen = |number: &String| {
                    ledger.any_since(
                        began_ms,
                        |it| matches!(&it.event, Event::Saw { customer, .. } if customer == number),
                    )
                };
                numbers.iter().all(is_seen).then_some(())
            });
        }
        if fault == Fault::GatewaysCutOff {
            let (gateway, is_due) = (stage.gateways[0], move || has_begun(5_000));
            let call = move || people::call_emergency_services(stage, gateway, is_due, is_done);
            scope.spawn(move || ledger.write_failure(OPERATOR, call()));
        }

        let waiting = [(); WAITING_CALLERS].map(|()| extra_number());
        for number in waiting.clone() {
            scope.spawn(move || {
                ledger.write_failure(&number, people::wait_in_queue(stage, &number, has_waited));
            });
        }
        // A caller writes down the menu when it has ended. One who is refused is for the verdicts.
        let _ = wait_with_timeout("the callers are queued", Duration::from_secs(8), || {
            let has_left_menu = |number: &String| {
                ledger.any_since(began_ms, |entry| entry.who == *number && is_menu(entry))
            };
            waiting.iter().all(has_left_menu).then_some(())
        });

        scope.spawn(|| probe(stage, is_done));
        let evidence = inject(installation, stage, fault).and_then(|evidence| {
            installation.cluster.wait_until_healthy(&installation.site)?;
            installation::wait_for_gateways()?;
            Ok(evidence)
        });
        is_repaired.store(true, Ordering::Relaxed);

        let evidence = evidence.with_context(|| format!("the fault {fault:?} failed"))?;
        eprintln!("{fault:?}: {evidence}");
        ledger.write(OPERATOR, Event::FaultEnded { fault, evidence });
        Ok(())
    })
}

fn probe(stage: &Stage<'_>, is_done: impl Fn() -> bool) {
    thread::scope(|scope| {
        while !is_done() {
            scope.spawn(|| {
                let number = extra_number();
                let result = people::call_in(stage, &number, Purpose::Probe, 0);
                stage.ledger.write_failure(&number, result);
            });
            stage.pause(PROBE_INTERVAL);
        }
    });
}

/// Injects and repairs a fault, and returns the evidence of its effect.
fn inject(
    installation: &mut Installation,
    stage: &Stage<'_>,
    fault: Fault,
) -> anyhow::Result<String> {
    let tenant_leader = installation.cluster.leader(1)?;
    stage.ledger.write(OPERATOR, Event::FaultBegan { fault });
    match fault {
        Fault::GatewayDrain | Fault::GatewaySigterm | Fault::GatewaySigkill => {
            remove_gateway(installation, fault)
        }
        Fault::RollingRestart => restart_all(installation, false),
        Fault::RollingUpgrade => upgrade(installation),
        Fault::DiskHang => hang_disk(tenant_leader),
        Fault::DatabaseAway => stop_database(installation),
        Fault::DatabaseRestore => restore_database(installation),
        Fault::GatewaysCutOff => cut_off_gateways(installation, stage),
        Fault::ClockHoursAhead => shift_clocks(installation, 8 * HOUR_S),
        Fault::ClockHoursBehind => shift_clocks(installation, -8 * HOUR_S),
        Fault::ClockDaysAhead => shift_clocks(installation, 400 * DAY_S),
        Fault::ClockDaysBehind => shift_clocks(installation, -400 * DAY_S),
    }
}

/// Takes the gateway with the most call legs away, and starts it again later.
fn remove_gateway(installation: &mut Installation, fault: Fault) -> anyhow::Result<String> {
    let Installation { site, cluster, .. } = installation;
    let mut busiest = (0, GATEWAYS[0]);
    for id in GATEWAYS {
        let legs = http_client::metric(site.http(id), "cordboard_gateway_media_legs")?;
        busiest = busiest.max((legs as u64, id));
    }
    let (legs, id) = busiest;
    ensure!(legs > 0, "no gateway has a call");

    let drained = match fault {
        Fault::GatewayDrain => cluster.cordctl(&format!("gateway drain {id}")).map(drop),
        _ => Ok(()),
    };
    if fault == Fault::GatewaySigkill {
        site.machine(id).kill()?;
    } else {
        site.machine(id).terminate()?;
    }
    let status = site.machine(id).wait_for_exit()?;

    thread::sleep(FAULT_LENGTH);
    site.start(id)?;
    drained?;
    Ok(format!("{id} had {legs} legs, and ended with {status}"))
}

/// Follows `docs/guides/sres/upgrade.md`, because a gateway of release 0.1.0 cannot take over the SBC's calls, and
/// plays music over those that it hands over.
fn empty_gateway(installation: &Installation, id: &str) -> anyhow::Result<()> {
    installation::set_gateway_enabled(id, &installation.transport, false)?;
    retry("the gateway's inbound calls have ended", || {
        let calls = installation.cluster.cordctl("call list")?;
        let mut numbers = calls
            .as_array()
            .context("it is a list")?
            .iter()
            .filter(|call| call["gateway"] == id)
            .filter_map(|call| call["number"].as_str());
        ensure!(!numbers.any(|number| number.starts_with(CENTRE_PREFIX)), "{calls}");
        Ok(())
    })
}

fn restart_all(installation: &mut Installation, is_upgrade: bool) -> anyhow::Result<String> {
    for id in PROCESSES {
        if is_upgrade && GATEWAYS.contains(&id) {
            empty_gateway(installation, id)?;
        }
        let Installation { site, cluster, transport, .. } = &mut *installation;
        let status = site.machine(id).terminate()?;
        site.start(id)?;
        if GATEWAYS.contains(&id) {
            installation::set_gateway_enabled(id, transport, true)?;
        }
        ensure!(status.success(), "{id} ended with {status}");
        cluster.wait_until_healthy(site)?;
        installation::wait_for_gateways()?;
        if !is_upgrade && id == GATEWAYS[0] {
            thread::sleep(GATEWAY_PAUSE);
        }
    }
    Ok(format!("{} were restarted in turn", PROCESSES.join(", ")))
}

fn upgrade(installation: &mut Installation) -> anyhow::Result<String> {
    let program = installation.cluster.binaries.join("cordboard");
    for id in PROCESSES {
        installation.site.machine(id).binary.clone_from(&program);
    }
    restart_all(installation, true)?;
    for id in PROCESSES {
        let running = fs::read_link(format!("/proc/{}/exe", installation.site.machine(id).pid()?))?;
        ensure!(running == program.canonicalize()?, "{id} runs {}", running.display());
    }

    let cluster = &mut installation.cluster;
    cluster.cordctl = cluster.binaries.join("cordctl");
    let status = retry("the upgrade finishes", || cluster.cordctl("upgrade finish"))?;
    Ok(format!("every process runs {} at cluster version {}", program.display(), status["rules"]))
}

fn hang_disk(node: &str) -> anyhow::Result<String> {
    let disk = installation::disk(node);
    run_line(&format!("fsfreeze --freeze {disk}"))?;
    let file = format!("{disk}/evidence");
    let writer = thread::spawn(move || fs::write(file, "written"));
    thread::sleep(FAULT_LENGTH);
    let has_hung = !writer.is_finished();
    run_line(&format!("fsfreeze --unfreeze {disk}"))?;

    ensure!(has_hung, "a write to the frozen disk did not hang");
    Ok(format!("a write to the disk of the leader {node} hung for {FAULT_LENGTH:?}"))
}

fn stop_database(installation: &mut Installation) -> anyhow::Result<String> {
    let Installation { site, database, .. } = installation;
    database.stop(site)?;
    let end = Instant::now() + DATABASE_OUTAGE;
    let is_away = database.query("SELECT 1").is_err();
    thread::sleep(end.duration_since(Instant::now()));
    site.start("db")?;
    retry("the database is back", || database.query("SELECT 1"))?;

    ensure!(is_away, "the stopped database answered a query");
    Ok(format!("PostgreSQL was stopped for {DATABASE_OUTAGE:?}, and a query failed"))
}

/// Replaces the database with a backup that lacks the latest recordings. The workers keep running.
fn restore_database(installation: &mut Installation) -> anyhow::Result<String> {
    let Installation { site, database, cluster, .. } = installation;
    let ready = |database: &Database| -> anyhow::Result<u64> {
        Ok(database
            .query("SELECT COUNT(*) FROM recordings WHERE state = 'ready'")?
            .trim()
            .parse()?)
    };
    database.back_up()?;
    let in_backup_max = ready(database)?;
    thread::sleep(DATABASE_OUTAGE);
    let lost = retry("a recording is published after the backup", || {
        let lost = ready(database)?.saturating_sub(in_backup_max);
        ensure!(lost > 0, "there are still {in_backup_max}");
        Ok(lost)
    })?;

    database.restore(site)?;
    retry("the cluster has noticed the restore", || {
        let history = cluster.cordctl("status")?["history"].take();
        ensure!(history["rewinds"].is_array() && history["suspensions"].is_null(), "{history}");
        Ok(())
    })?;
    // This ends the alert.
    cluster.cordctl("database resume")?;
    Ok(format!("PostgreSQL went back by {DATABASE_OUTAGE:?} and at least {lost} recordings"))
}

/// Drops the gateways' packets to the nodes, so that callers are turned away, until an alert fires.
fn cut_off_gateways(installation: &Installation, stage: &Stage<'_>) -> anyhow::Result<String> {
    let net = &installation.site.net;
    let began_ms = unix_ms();
    for node in NODES {
        GATEWAYS.into_iter().try_for_each(|gateway| net.block(gateway, node))?;
    }
    // A missing alert is for the verdict to report.
    let _ = wait_with_timeout("a critical alert fires", CUT_OFF_MAX, || {
        let is_page = |entry: &Entry| matches!(&entry.event, Event::Alert { severity, .. } if severity == "critical");
        stage.ledger.any_since(began_ms, is_page).then_some(())
    });

    let mut dropped = 0;
    for node in NODES {
        dropped += net.dropped_packets(node)?;
        net.heal(node)?;
    }
    ensure!(dropped > 0, "no packet was dropped");
    let healed_ms = unix_ms();
    wait_for("a caller hears the menu again", || {
        stage.ledger.any_since(healed_ms, is_menu).then_some(())
    })?;
    Ok(format!("{dropped} packets were dropped in {} s", (healed_ms - began_ms) / 1_000))
}

/// Sets the clock of the tenant's leader wrong and right again, and then that of the directory's
/// leader, which decides what has expired. Only one clock is wrong at a time.
fn shift_clocks(installation: &mut Installation, offset_s: i64) -> anyhow::Result<String> {
    static RETENTION_CHANGES: AtomicU32 = AtomicU32::new(0);
    let Installation { site, cluster, .. } = installation;
    let mut evidence = Vec::new();
    for shard in [1, 0] {
        let node = cluster.leader(shard)?;
        cluster.clocks[node].set_offset(offset_s)?;
        let measured_s = clock_offset_s(site.machine(node));
        thread::sleep(FAULT_LENGTH / 2);
        let extra_days = RETENTION_CHANGES.fetch_add(1, Ordering::Relaxed) + 1;
        let changed = installation::set_retention(cluster, extra_days);
        thread::sleep(FAULT_LENGTH / 2);
        cluster.clocks[node].set_offset(0)?;
        // libfaketime caches the offset for a second, and two wrong clocks would be a majority.
        thread::sleep(Duration::from_secs(3));

        changed?;
        let measured_s = measured_s?;
        ensure!((measured_s - offset_s).abs() < 60, "{node} was off by {measured_s} s");
        evidence.push(format!("the clock of {node} was off by {measured_s} s"));
    }
    Ok(evidence.join(", and then "))
}

/// Checks that a node has loaded libfaketime, and returns the offset that `date` sees with the
/// node's environment.
fn clock_offset_s(node: &mut SimulatedMachine) -> anyhow::Result<i64> {
    let libraries = fs::read_to_string(format!("/proc/{}/maps", node.pid()?))?;
    ensure!(libraries.contains("libfaketime"), "{} has not loaded libfaketime", node.id);
    let date = Command::new("date").arg("+%s").envs(node.environment.clone()).output()?;
    let shown_s: i64 = String::from_utf8(date.stdout)?.trim().parse()?;
    Ok(shown_s - (unix_ms() / 1_000).cast_signed())
}

/// Returns a new number for a caller who is not in the plan.
fn extra_number() -> String {
    static COUNT: AtomicU32 = AtomicU32::new(0);
    format!("+4915120{:05}1", COUNT.fetch_add(1, Ordering::Relaxed))
}

fn is_menu(entry: &Entry) -> bool {
    matches!(entry.event, Event::Heard { sound: Sound::Menu, .. })
}

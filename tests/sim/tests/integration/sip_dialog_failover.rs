//! Runs SIP dialogs between real endpoints through gateway failovers and drains.
//! `DIALOG_SEEDS=1000` runs more seeds, and `DIALOG_SEED=7` runs one.

#[test]
fn established_dialogs_survive_failover() {
    run_seeds(30);
}

#[test]
#[ignore = "`make nightly` runs it; the first seeds check the same invariants"]
fn established_dialogs_survive_failover_for_more_seeds() {
    run_seeds(120);
}

fn run_seeds(seed_count: u64) {
    let number = |name: &str| std::env::var(name).ok().and_then(|value| value.parse::<u64>().ok());
    let seeds = match number("DIALOG_SEED") {
        Some(seed) => seed..seed + 1,
        None => 0..number("DIALOG_SEEDS").unwrap_or(seed_count),
    };
    let (mut adopted, mut cancelled_rings, mut survived) = (0, 0, 0);
    let many = seeds.end - seeds.start >= seed_count;
    for seed in seeds {
        let outcome =
            sim::sip_dialog_simulation::run(seed).unwrap_or_else(|error| panic!("{error}"));
        adopted += outcome.adopted;
        cancelled_rings += outcome.cancelled_rings;
        survived += outcome.survived;
    }
    eprintln!(
        "{adopted} legs adopted, {cancelled_rings} ringing legs cancelled, {survived} dialogs survived a failover"
    );
    assert!(
        !many
            || (adopted > seed_count
                && cancelled_rings > seed_count / 4
                && survived > seed_count / 4)
    );
}

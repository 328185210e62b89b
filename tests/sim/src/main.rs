//! Implements the `sim` command, which runs the simulation once for each random seed in a range. If
//! a run fails, the command reduces it to a minimal failing scenario and prints the event trace.
#![allow(clippy::print_stdout)] // This command prints its results to stdout.

use std::{process::ExitCode, time::Instant};

use clap::Parser;
use sim::{InvariantViolation, Mutant, SimulationLength, SimulationScenario, SimulationStatistics};

/// Simulates a Cordboard cluster with injected faults and checks its invariants. The same seed
/// always produces the same run.
#[derive(Debug, Parser)]
struct SimulatorArgs {
    /// Run only this seed and print its statistics.
    #[arg(long)]
    seed: Option<u64>,
    /// Number of consecutive seeds to run.
    #[arg(long, default_value_t = 200, value_name = "COUNT")]
    seeds: u64,
    /// First seed to run.
    #[arg(long, default_value_t = 1, value_name = "SEED")]
    from: u64,
    /// Inject faults for ten virtual minutes per seed instead of one.
    #[arg(long)]
    long: bool,
    /// Run outbound campaigns in place of most inbound calls.
    #[arg(long)]
    campaigns: bool,
    /// Run chat, SMS and e-mail conversations in place of most calls.
    #[arg(long, conflicts_with = "campaigns")]
    conversations: bool,
    /// Stall disks, and give one machine a wrong clock.
    #[arg(long)]
    faulty_machines: bool,
    /// Print the full event trace of each run, whether it passes or fails. Implies --no-shrink.
    #[arg(long, alias = "story")]
    trace: bool,
    /// Report a failure without minimising its scenario.
    #[arg(long, alias = "whole")]
    no_shrink: bool,
    /// Inject this deliberate bug to check that it is detected (see tests/sim/mutants.md).
    #[arg(long, value_name = "NAME")]
    mutant: Option<String>,
    /// For each mutant, print the first seed that detects it, trying at most 100 seeds.
    #[arg(long)]
    mutants: bool,
}

fn main() -> ExitCode {
    let args = SimulatorArgs::parse();
    let length = if args.long { SimulationLength::Long } else { SimulationLength::Short };
    let mutant = match args.mutant.as_deref().map(|name| (name, Mutant::from_name(name))) {
        Some((name, None)) => {
            println!("unknown mutant {name}; choose one of {:?}", Mutant::ALL);
            return ExitCode::FAILURE;
        }
        Some((_, mutant)) => mutant,
        None => None,
    };
    if args.mutants {
        return check_all_mutants(&args, length);
    }
    let seeds = args.seed.map_or(args.from..args.from + args.seeds, |seed| seed..seed + 1);
    let began = Instant::now();
    let (mut calls, mut commands, mut decisions, mut simulated_us, mut leaders) = (0, 0, 0, 0, 0);
    let (mut moves_completed, mut moves_rolled_back, mut sleeps) = (0, 0, 0);
    let (mut flow_runs, mut steps, mut voicemails, mut dialled) = (0, 0, 0, 0);
    for seed in seeds.clone() {
        let scenario = generate(&args, seed, length);
        let result = if args.trace {
            run_and_print_trace(&scenario, mutant)
        } else {
            sim::run(&scenario, mutant)
        };
        match result {
            Ok(stats) => {
                if args.seed.is_some() {
                    println!("{stats:#?}");
                }
                calls += stats.calls;
                dialled += stats.campaigns.dialled;
                commands += stats.commands;
                flow_runs += stats.flow_calls;
                steps += stats.steps;
                voicemails += stats.voicemails;
                decisions += stats.decisions;
                leaders += stats.leaders;
                moves_completed += stats.moves_completed;
                moves_rolled_back += stats.moves_rolled_back;
                sleeps += stats.quiescence.iter().map(|counts| counts.sleeps).sum::<u64>();
                simulated_us += stats.duration_us;
            }
            Err(failure) => {
                report_failure(&args, &scenario, &failure, mutant);
                return ExitCode::FAILURE;
            }
        }
    }
    let count = seeds.end - seeds.start;
    if args.campaigns {
        println!("campaigns dialled {dialled} calls");
    }
    let noun = if count == 1 { "seed" } else { "seeds" };
    println!(
        "{count} {noun} passed: {calls} calls, {flow_runs} IVR calls with {steps} steps, {voicemails} voicemails, \
         {commands} commands, {decisions} routing decisions, {leaders} leader elections, \
         {moves_completed} tenant moves completed and {moves_rolled_back} rolled back, replicas quiesced {sleeps} times; \
         simulated {} min in {:.1} s",
        simulated_us / 60_000_000,
        began.elapsed().as_secs_f64()
    );
    ExitCode::SUCCESS
}

fn run_and_print_trace(
    scenario: &SimulationScenario,
    mutant: Option<Mutant>,
) -> Result<SimulationStatistics, InvariantViolation> {
    let (result, trace) = sim::run_with_trace(scenario, mutant);
    trace.iter().for_each(|(at_us, event)| println!("{:>9.3} {event}", *at_us as f64 / 1e6));
    result
}

fn report_failure(
    args: &SimulatorArgs,
    scenario: &SimulationScenario,
    failure: &InvariantViolation,
    mutant: Option<Mutant>,
) {
    println!("seed {} failed {failure}", scenario.seed);
    if !args.no_shrink && !args.trace {
        let shrunk = sim::shrink(scenario, failure, mutant);
        let (faults, callers, agents) = (
            shrunk.scenario.faults.len(),
            shrunk.scenario.callers.len(),
            shrunk.scenario.agents.len(),
        );
        println!(
            "\nminimised scenario (runs: {}, faults: {faults}, callers: {callers}, agents: {agents})\n",
            shrunk.runs
        );
        match run_and_print_trace(&shrunk.scenario, mutant) {
            Err(failure) => println!("\n{failure}"),
            Ok(_) => println!(
                "\nthe minimised scenario passed when it was traced; this is a bug in the simulator"
            ),
        }
    }
    let long = if args.long { " --long" } else { "" };
    let mode = match (args.campaigns, args.conversations) {
        (true, _) => " --campaigns",
        (_, true) => " --conversations",
        _ => "",
    };
    let machines = if args.faulty_machines { " --faulty-machines" } else { "" };
    let mutant = mutant.map(|mutant| format!(" --mutant {mutant:?}")).unwrap_or_default();
    println!(
        "\nreplay: cargo run -p sim -- --seed {}{long}{mode}{machines}{mutant}",
        scenario.seed
    );
}

fn generate(args: &SimulatorArgs, seed: u64, length: SimulationLength) -> SimulationScenario {
    let scenario = SimulationScenario::generate(seed, length);
    let scenario = if args.faulty_machines { scenario.with_faulty_machines() } else { scenario };
    match (args.campaigns, args.conversations) {
        (true, _) => scenario.with_campaigns(),
        (_, true) => scenario.with_conversations(),
        _ => scenario,
    }
}

fn check_all_mutants(args: &SimulatorArgs, length: SimulationLength) -> ExitCode {
    let mutants: &[Mutant] = if args.campaigns { &Mutant::CAMPAIGN } else { &Mutant::ALL };
    let (seeds, mut missed) = (args.seeds.min(100), 0);
    for &mutant in mutants {
        // Most mutants (injected bugs) violate several invariants. If a mutant targets a specific
        // invariant, only a violation of that one counts as catching it.
        let is_expected = |failure: &InvariantViolation| {
            mutant.target_invariant().is_none_or(|invariant| failure.invariant == invariant)
        };
        let caught = (1..=seeds).find_map(|seed| {
            let failure = sim::run(&generate(args, seed, length), Some(mutant)).err()?;
            is_expected(&failure).then_some((seed, failure))
        });
        match caught {
            Some((seed, failure)) => {
                println!("| `{mutant:?}` | {seed} | {:?} | {failure} |", failure.invariant)
            }
            None => {
                missed += 1;
                println!("| `{mutant:?}` | - | - | not caught within {seeds} seeds |");
            }
        }
    }
    if missed == 0 { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

//! Implements `make reference-centre`: installs a centre that looks like a customer's, plays a
//! working day in it, and judges the day by the ledger of its customers and agents.

mod audit;
mod day;
mod faults;
mod figures;
mod installation;
mod ledger;
mod monitor;
mod options;
mod people;
mod plan;
mod planner;
mod sandbox;
mod verdicts;

use std::{io::Write as _, process::ExitCode};

use clap::Parser as _;

use crate::{ledger::Ledger, options::Options, plan::Plan};

fn main() -> anyhow::Result<ExitCode> {
    let options = Options::parse();
    let file = options.judge.clone().unwrap_or_else(|| options.output.join("ledger.jsonl"));
    if options.judge.is_none() {
        let plan = Plan::new(&options)?;
        sandbox::enter(&options.output)?;
        day::play(&options, &plan, &Ledger::create(&file)?)?;
    }

    let verdicts = verdicts::judge(&ledger::read(&file)?);
    let mut stdout = std::io::stdout();
    for verdict in &verdicts {
        write!(stdout, "{verdict}")?;
    }
    let failed = verdicts.iter().filter(|verdict| !verdict.has_passed()).count();
    writeln!(stdout, "{failed} of {} rules failed; see {}", verdicts.len(), file.display())?;
    Ok(if failed == 0 { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

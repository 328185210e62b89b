//! Plays the day: the agents come, the centre opens, customers and faults arrive, and it closes.

use std::{
    fs,
    thread::{self, Scope},
    time::Duration,
};

use anyhow::{Context as _, ensure};
use tests::{condition_polling::unix_ms, fixtures::database_fixture::write_list};

use crate::{
    audit, faults, figures,
    installation::{self, Installation, retry},
    ledger::{Event, Ledger, OPERATOR},
    monitor::Monitor,
    options::Options,
    people::{self, Agent, Stage},
    plan::{EARLY_MS, Errand, Plan},
    planner,
    sandbox::SCRATCH,
};

const MINUTE_MS: u64 = 60_000;

pub(crate) fn play(options: &Options, plan: &Plan, ledger: &Ledger) -> anyhow::Result<()> {
    eprintln!("installing; the logs are in {}", options.output.display());
    let (mut installation, services) = Installation::start(options)?;
    installation::configure(&installation, &services, options)?;
    installation::wait_for_gateways()?;
    let token =
        installation.cluster.cordctl("token create day --role admin --rate-limit 100000")?;
    let token = token["token"].as_str().context("cordctl printed no token")?;
    let stage = &Stage::new(&installation, &services, ledger, (token, options.has_old_system()))?;
    if options.former.is_none() {
        planner::plan(&installation)?;
    }
    let monitor = Monitor::new(&installation.site);

    thread::scope(|scope| {
        // The threads of the scope end only with the day, also after a panic.
        let _end_of_day = EndOfDay(stage);
        start_shifts(scope, &installation, stage, options)?;
        if options.has_old_system() {
            people::work_in_the_field(stage, &installation.site)?;
            scope.spawn(|| people::advise(stage));
            scope.spawn(|| people::read_along(stage));
            for list in 0..people::CASES.len() {
                scope.spawn(move || people::work_cases(stage, list));
            }
        }
        scope.spawn(|| people::answer_messages(stage));
        scope.spawn(|| ledger.write_failure(OPERATOR, people::read_replies(stage)));
        scope.spawn(|| monitor.watch(stage));
        run_business_hours(scope, &mut installation, stage, plan, options.seed)
    })?;

    eprintln!("reading the history");
    fs::write(
        options.output.join("status.json"),
        installation.cluster.cordctl("status")?.to_string(),
    )?;
    audit::copy_history(&installation, token, ledger)?;
    audit::review_security(&installation, ledger);
    if options.former.is_none() {
        people::review_cases(stage);
        people::review_transcripts(&installation, stage);
        audit::review_units(&installation, options, &stage.api, ledger);
        ledger.write_failure(OPERATOR, figures::copy(&installation, &stage.api, ledger));
        planner::review(&installation, ledger);
    }
    audit::copy_quality_reports(&stage.api, ledger)
}

struct EndOfDay<'a>(&'a Stage<'a>);

impl Drop for EndOfDay<'_> {
    fn drop(&mut self) {
        self.0.end();
    }
}

/// Those with real phones become ready first, so that even a short day has calls for them.
fn start_shifts<'scope, 'env>(
    day: &'scope Scope<'scope, 'env>,
    installation: &Installation,
    stage: &'env Stage<'env>,
    options: &Options,
) -> anyhow::Result<()> {
    let ledger = stage.ledger;
    let wait_until_ready = |agent: &Agent| {
        retry("the agents are ready", || {
            let is_ready =
                ledger.any_since(0, |it| it.who == agent.name && it.event == Event::Ready);
            ensure!(is_ready, "{} is not ready; see the ledger and the logs", agent.name);
            Ok(())
        })
    };

    for (seed, agent) in (options.seed << 8..).zip(options.agents()) {
        if let Some(script) = installation.homes.script(&installation.site, agent)? {
            day.spawn(move || {
                ledger.write_failure(agent.name, people::work_at_home(stage, agent, script))
            });
            wait_until_ready(agent)?;
        } else {
            day.spawn(move || ledger.write_failure(agent.name, people::work(stage, agent, seed)));
        }
    }
    options.agents().try_for_each(wait_until_ready)
}

/// Returns when the last caller has left.
fn run_business_hours<'scope, 'env>(
    day: &'scope Scope<'scope, 'env>,
    installation: &mut Installation,
    stage: &'env Stage<'env>,
    plan: &'env Plan,
    seed: u64,
) -> anyhow::Result<()> {
    let ledger = stage.ledger;
    import_campaign(installation, plan)?;

    // Business hours are whole minutes.
    let opens_ms = (unix_ms() + EARLY_MS + 3_000).next_multiple_of(MINUTE_MS);
    let closes_ms = opens_ms + plan.length_ms;
    installation::open_between(&installation.cluster, opens_ms, closes_ms)?;
    ledger.write(OPERATOR, Event::Day { seed, opens_ms, closes_ms });
    eprintln!("the centre opens in {} s", opens_ms.saturating_sub(unix_ms()) / 1_000);

    let arrivals = day.spawn(move || admit_customers(day, stage, plan, opens_ms));
    pause_until(stage, opens_ms + 1_000);
    retry("the campaign starts", || installation.cluster.cordctl("campaign start renewals"))?;
    for (start_ms, fault) in &plan.faults {
        pause_until(stage, opens_ms + start_ms);
        ledger.write_failure(OPERATOR, faults::play(installation, stage, *fault));
    }
    arrivals.join().ok().context("a customer's thread has panicked")
}

/// Starts each customer on time, and waits for all but the campaign's, who stay for the whole day.
fn admit_customers<'scope, 'env>(
    day: &'scope Scope<'scope, 'env>,
    stage: &'env Stage<'env>,
    plan: &'env Plan,
    opens_ms: u64,
) {
    thread::scope(|visits| {
        for (index, customer) in plan.customers.iter().enumerate() {
            if !pause_until(stage, opens_ms.saturating_add_signed(customer.arrival_ms)) {
                return;
            }
            let visit = move || {
                stage.ledger.write_failure(&customer.number, people::visit(stage, customer))
            };
            if customer.errand == Errand::AnswerCampaign {
                day.spawn(visit);
            } else {
                visits.spawn(visit);
            }

            // These are so frequent that an outage of the database outlasts the retries of one.
            if index % 3 == 0 && customer.errand != Errand::AnswerCampaign {
                let number = format!("+4916019{index:05}1");
                visits.spawn(move || people::ask_through_http_provider(stage, &number));
            }
        }
    });

    // A campaign that faults have delayed may finish. One that does not is for the verdict to report.
    let contacts = plan.customers.iter().filter(|it| it.errand == Errand::AnswerCampaign);
    let _ = retry("the campaign ends", || {
        let has_talked = |number: &str| {
            let is_end = |event: &Event| matches!(event, Event::Ended { .. });
            stage.ledger.any_since(opens_ms, |entry| entry.who == number && is_end(&entry.event))
        };
        ensure!(contacts.clone().all(|contact| has_talked(&contact.number)), "contacts are left");
        Ok(())
    });
}

fn import_campaign(installation: &Installation, plan: &Plan) -> anyhow::Result<()> {
    let file = format!("{SCRATCH}/renewals.csv");
    let contacts = plan.customers.iter().filter(|it| it.errand == Errand::AnswerCampaign);
    write_list(file.as_ref(), contacts.map(|contact| contact.number.clone()))?;
    installation.cluster.cordctl(&format!("campaign import renewals {file} --yes")).map(drop)
}

fn pause_until(stage: &Stage<'_>, time_ms: u64) -> bool {
    stage.pause(Duration::from_millis(time_ms.saturating_sub(unix_ms())))
}

//! Measures pages, searches and closing in bulk while 50,000 e-mails wait.
//!
//! `CORDBOARD_OPTIMISED` names the `cordboard` executable to measure, and `BACKLOG` changes the size.

use std::{
    env, thread,
    time::{Duration, Instant},
};

use anyhow::{Context as _, ensure};
use history_db::testing::TestDatabase;
use serde_json::json;
use tests::{
    benchmark_statistics::percentile,
    fixtures::conversation_fixture::{ConversationClient, ConversationFixture},
    phones::test_caller::TestCaller,
    processes::dev_cluster::{DevCluster, DevClusterOptions},
};

const CONFIG: &str = "
--- { kind: Queue, name: tickets, channel: email, waiting_max: 100000 }
--- { kind: Inbox, name: help-desk, type: api, route: { queue: tickets } }
--- { kind: Agent, name: anna, password: a-secret, queues: [tickets], start: not-ready }
--- { kind: Flow, name: menu, steps: [{ say: welcome }, { say: goodbye }] }
--- { kind: Number, name: '5000', route: { flow: menu } }
";
const SENDERS: usize = 50;
const PAGE_MAX: Duration = Duration::from_secs(1);
/// A caller does not notice that a call is answered this much later.
const DELAY_MS_MAX: f64 = 100.0;

/// Posts the tickets, and returns their IDs.
fn fill(api: &ConversationClient, count: usize) -> anyhow::Result<Vec<String>> {
    let post = |number: usize| {
        let text =
            format!("Where is my parcel? The order is A{number}. {}", "Kind regards. ".repeat(50));
        api.post_message("help-desk", &format!("customer-{number}"), "1", &text)
    };
    thread::scope(|scope| {
        let send =
            |first| (first..count).step_by(SENDERS).map(post).collect::<anyhow::Result<Vec<_>>>();
        let senders: Vec<_> = (0..SENDERS).map(|first| scope.spawn(move || send(first))).collect();
        let ids = senders.into_iter().map(|it| it.join().ok().context("a sender panicked")?);
        Ok(ids.collect::<anyhow::Result<Vec<_>>>()?.concat())
    })
}

/// Places calls one after another while `continues` is true, and returns the microseconds until each answer.
fn call(cluster: &DevCluster, continues: impl Fn(usize) -> bool) -> anyhow::Result<Vec<u64>> {
    let (caller, mut delays_us) = (TestCaller::open(&cluster.ports)?, Vec::new());
    while continues(delays_us.len()) && delays_us.len() < 5_000 {
        let started = Instant::now();
        let (call, _) = caller.call(cluster.sip(1), "5000")?;
        delays_us.push(started.elapsed().as_micros().try_into()?);
        caller.phone.hang_up(&call);
    }
    Ok(delays_us)
}

#[test]
#[ignore = "needs an optimised build and an idle machine; `make nightly` runs this test"]
#[allow(clippy::print_stdout, reason = "the measured times are the test's result")]
fn fifty_thousand_emails_are_paged_searched_and_closed() -> anyhow::Result<()> {
    let count = env::var("BACKLOG").map_or(Ok(50_000), |it| it.parse())?;
    let database = TestDatabase::postgres();
    let options = DevClusterOptions {
        nodes: 3,
        program: env::var_os("CORDBOARD_OPTIMISED").map(Into::into),
        dev_flags: vec![format!("--database={}", database.url())],
        ..DevClusterOptions::one_node("")
    };
    let fixture = ConversationFixture::start(options, CONFIG)?;
    let (api, anna) = (&fixture.api, fixture.log_in("anna")?);
    let ids = fill(api, count)?;

    let mut slowest = Duration::ZERO;
    for (user, client) in [("admin", api), ("agent", &anna)] {
        let list = if user == "agent" {
            "/open-conversations?pickable=true"
        } else {
            "/open-conversations?states=queued"
        };
        let late_page = format!("{list}&page_token={}", count / 5);
        for path in [
            list,
            &late_page,
            "/conversations",
            "/conversations?text=parcel",
            "/conversations?text=A77",
            "/conversations?customer=customer-77",
        ] {
            let started = Instant::now();
            ensure!(client.get(path)?["conversations"][0].is_object(), "{path} found nothing");
            println!("{count} e-mails, {user}, {path}: {:.0?}", started.elapsed());
            slowest = slowest.max(started.elapsed());
        }
    }

    let before = call(&fixture.cluster, |calls| calls < 200)?;
    let started = Instant::now();
    let during = thread::scope(|scope| {
        let closing = scope.spawn(|| {
            ids[..count / 10].chunks(1_000).try_for_each(|ids| {
                let reply =
                    api.post("/open-conversations/close", &json!({ "conversation_ids": ids }))?;
                ensure!(reply["changed"] == ids.len(), "{reply}");
                Ok(())
            })
        });
        let during = call(&fixture.cluster, |calls| calls == 0 || !closing.is_finished());
        closing.join().ok().context("the closing panicked")?.and(during)
    })?;

    println!("closing {} took {:.1?}", count / 10, started.elapsed());
    let ms = |delays_us: &[u64], share| percentile(delays_us, share) / 1_000.0;
    for (name, delays) in [("before", &before), ("during", &during)] {
        println!(
            "{} calls {name}: median {:.1} ms, maximum {:.1} ms",
            delays.len(),
            ms(delays, 50.0),
            ms(delays, 100.0)
        );
    }
    ensure!(slowest <= PAGE_MAX, "a page took {slowest:?}");
    ensure!(ms(&during, 100.0) <= ms(&before, 100.0) + DELAY_MS_MAX, "the closing delayed a call");
    Ok(())
}

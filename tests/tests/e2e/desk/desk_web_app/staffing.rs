//! Tests the pages of a queue and of an agent. The browser's steps are in
//! `tests/browser/staffing.mjs`.

use std::{sync::Arc, time::Duration};

use anyhow::bail;
use tests::{
    audio::test_tones::{self, G711Law},
    condition_polling::hold_for,
    fixtures::call_fixture::CallParticipant,
    phones::{
        sip_test_phone::{CallAnswerPolicy, TestCallState},
        test_caller::TestCaller,
    },
    port_reservation::ReservedPortRange,
    processes::dev_cluster::{DevCluster, DevClusterOptions},
};

use super::run_browser_script;

/// `ANNA` stands for the port of Anna's phone. The team `north` has no queues of its own.
const CONFIG: &str = "\
--- { kind: Skill, name: inv, title: Invoices }
--- { kind: Skill, name: de, title: German }
--- { kind: Queue, name: q1, title: Billing, skills: { inv: 3 }, alerts: { longest_wait_seconds: { warning: 1 } } }
--- { kind: Queue, name: q2, title: Sales }
--- { kind: Queue, name: q3, title: Premium customers and key accounts of all regions }
--- { kind: Queue, name: q4, title: Returns }
--- { kind: Queue, name: q5, title: Complaints }
--- { kind: Queue, name: q6, title: Repairs, alerts: { ready_agents: { warning: 1 } } }
--- { kind: Queue, name: q7, title: Fraud, alerts: { ready_agents: { warning: 1 } }, staffing_teams: [south] }
--- { kind: Team, name: south }
--- { kind: Number, name: '5000', route: { queue: q1 } }
--- { kind: Number, name: '5001', route: { flow: mailbox } }
--- { kind: Flow, name: mailbox, steps: [{ voicemail: { queue: q1 } }] }
--- { kind: Team, name: north, title: North team }
--- { kind: Agent, name: anna, title: Anna Lindqvist, team: north, queues: [q2], start: ready, contact: 'sip:anna@127.0.0.1:ANNA' }
--- { kind: Agent, name: abel, title: Abel Tesfaye-Wondimu, team: north, queues: [q2, q3, q4], start: not-ready, password: abel-secret }
--- { kind: Agent, name: carl, title: Carl Berg, team: north, queues: [q1] }
--- { kind: Agent, name: visitor, team: north, test_caller: true }
--- { kind: Agent, name: lena, title: Lena Berg, team: north }
--- { kind: Agent, name: lena-2, title: Lena Berg, team: north }
--- { kind: Agent, name: zoe, title: Zoe Adler, queues: [q5] }
--- { kind: Agent, name: petra, title: Petra Voss, password: petra-secret, role: supervisor, leads: [north] }
";
const BEEP_HZ: f64 = 1_000.0;

#[test]
#[ignore = "takes half a minute; `make nightly` runs it"]
fn team_supervisor_staffs_a_queue_in_four_clicks() -> anyhow::Result<()> {
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let anna = CallParticipant::new(&ports, 700, CallAnswerPolicy::Answer)?;
    let caller = TestCaller::open(&ports)?;
    let config = CONFIG.replace("ANNA", &anna.port().to_string());
    let mut cluster = DevCluster::start_on(ports, DevClusterOptions::one_node(&config))?;

    let (voicemail, media) = caller.call(cluster.sip(1), "5001")?;
    caller.wait_for_tone("the voicemail beep", BEEP_HZ)?;
    caller.rtp.play(media, G711Law::Mu, test_tones::sine_second(500, 8_000.0, G711Law::Mu));
    let first = caller.phone.call(cluster.sip(1), "5000", "+4930111");
    hold_for("the voicemail is recorded", Duration::from_secs(3), || {
        caller.phone.get_call(&voicemail).is_some_and(|call| call.state == TestCallState::Up)
    })?;
    caller.phone.hang_up(&voicemail);

    run_browser_script(&mut cluster, "staffing", "", |cluster, request| {
        match request {
            "a second caller waits" => drop(caller.phone.call(cluster.sip(1), "5000", "+4930222")),
            "the first caller hangs up" => caller.phone.hang_up(&first),
            other => bail!("unknown request from the browser script: {other}"),
        }
        Ok(())
    })
}

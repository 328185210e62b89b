//! Tests what agents see of their own calls: parties, dispositions, recording and call history.

use proto::v1::{
    ActOnCallRequest, AgentChange, ChangeAgentRequest, ConsultCall, Contact, ControlRecording,
    DeskCall, GetCallCardRequest, GetContactRequest, GetDispositionRequest, ListRecentCallsRequest,
    RecordingControl, SearchContactsRequest, Session, SetDisposition, Target,
    act_on_call_request::Action, history_client::HistoryClient, target,
};
use tonic::Code;

use super::{
    agent_desktop_api::{MockAgentDesktop, apply_and_sync, desk, with_session},
    recordings::{TestWorker, code, log_in},
    *,
};

const CONFIG: &str = "\
--- { kind: Tenant, name: acme }
--- { kind: Centre, name: main, country: DE, breaks: [Team meeting], dispositions: [Wrong number, '=Rückruf'], screen_pop: 'https://crm.example.net/{caller}' }
--- { kind: Queue, name: sales, wrap_up_seconds: 300, dispositions: [Продажа], require_disposition: true }
--- { kind: Number, name: '5000', route: { queue: sales } }
--- { kind: Caller, name: ada, title: Ada Lovelace, numbers: ['+493055500123'] }
--- { kind: Agent, name: anna, title: Anna L, password: secret, contact: 'sip:anna@127.0.0.1:15080', queues: [sales], start: ready, calls_out: all }
--- { kind: Agent, name: ben, title: Ben P, password: secret, contact: 'sip:ben@127.0.0.1:15081', start: ready }
--- { kind: Agent, name: visitor, password: secret, test_caller: true, number: '+493055500123' }
--- { kind: Queue, name: sales, tenant: acme, dispositions: [Secret deal] }
--- { kind: Agent, name: rival, password: secret, tenant: acme, queues: [sales] }
";

struct Centre {
    cluster: ThreeNodeCluster,
    gateway: MockGateway,
}

impl Centre {
    async fn configure(cluster: ThreeNodeCluster, config: &str) -> Self {
        apply_and_sync(&cluster, config, "known").await;
        let leader = cluster.leader(&[0, 1, 2]).await;
        let attached = MockGateway::attach(&cluster.nodes[leader].endpoint, 0).await;
        Self { gateway: attached.expect("the stream is attached").0, cluster }
    }

    /// Places a call from an agent's phone. `dialled` is the number and its E.164 form.
    async fn dial(&mut self, call: u64, agent: &str, dialled: (&str, &str)) {
        let command::Kind::OfferCall(mut offer) = offer_to(dialled.0, call) else {
            panic!("expected an OfferCall command")
        };
        (offer.agent, offer.dialled_normal) = (agent.into(), dialled.1.into());
        self.gateway.submit_accepted(command::Kind::OfferCall(offer)).await;
    }

    async fn answer(&mut self, call: u64, leg: u32) {
        let answer = AnswerLeg { call, leg, passport: vec![1], ..AnswerLeg::default() };
        self.gateway.submit_accepted(command::Kind::AnswerLeg(answer)).await;
    }

    async fn hang_up(&mut self, call: u64) {
        self.gateway.submit_accepted(end(call, 1, EndCause::Hangup)).await;
    }

    async fn act(&self, user: &Session, action: Action) -> Code {
        let mut admin = self.cluster.admin(0).await.expect("the node is reachable");
        code(admin.act_on_call(with_session(user, ActOnCallRequest { action: Some(action) })).await)
    }

    async fn change(&self, user: &Session, change: ChangeAgentRequest) -> Code {
        let mut admin = self.cluster.admin(0).await.expect("the node is reachable");
        let change = ChangeAgentRequest { name: user.name.clone(), ..change };
        code(admin.change_agent(with_session(user, change)).await)
    }

    async fn set_disposition(&self, user: &Session, call: u64, result: &str, note: &str) -> Code {
        let (agent, result, note) = (String::new(), result.into(), note.into());
        let set =
            SetDisposition { agent, call_id: call, result, note, ..SetDisposition::default() };
        let command = Some(Command { kind: Some(command::Kind::SetDisposition(set)) });
        self.change(user, ChangeAgentRequest { command, ..ChangeAgentRequest::default() }).await
    }

    async fn recent_calls(&self, user: &Session) -> Vec<String> {
        let request = with_session(user, ListRecentCallsRequest {});
        let list = desk(&self.cluster, 1).await.list_recent_calls(request).await;
        summaries(&list.expect("the calls are listed").into_inner().contacts)
    }
}

fn call_id(call: u64) -> String {
    format!("{call:016x}")
}

fn summaries(contacts: &[Contact]) -> Vec<String> {
    contacts.iter().map(|it| format!("{} {} {}", it.direction, it.party, it.result)).collect()
}

fn parties(call: &DeskCall) -> Vec<String> {
    call.parties.iter().map(|it| format!("{} {} {}", it.role, it.title, it.state)).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn agents_see_parties_and_control_their_own_recording() {
    let cluster = ThreeNodeCluster::start().await;
    let worker = TestWorker::start(&cluster, &["master.key"]).await;
    let config = CONFIG.replace("country: DE", "country: DE, recording: on-demand");
    let mut centre = Centre::configure(cluster, &config).await;
    let (anna, ben) = (log_in(&centre.cluster, "anna").await, log_in(&centre.cluster, "ben").await);
    let rival = log_in(&centre.cluster, "rival@acme").await;
    let mut page = MockAgentDesktop::open(&centre.cluster, 1, &anna, false).await;
    centre.dial(1, "visitor", ("5000", "")).await;
    centre.answer(1, 2).await;
    let id = call_id(1);
    page.wait_until("the call can be recorded", |page| page.calls.values().any(|it| it.can_record))
        .await;
    assert_eq!(page.calls[&id].direction, "inbound");

    let record = |control: RecordingControl| {
        let control = control.into();
        Action::Recording(ControlRecording { call: 1, control, ..ControlRecording::default() })
    };
    assert_eq!(centre.act(&ben, record(RecordingControl::Start)).await, Code::PermissionDenied);
    assert_eq!(centre.act(&rival, record(RecordingControl::Start)).await, Code::NotFound);
    for (control, state) in [
        (RecordingControl::Start, "recording"),
        (RecordingControl::Pause, "paused"),
        (RecordingControl::Resume, "recording"),
    ] {
        assert_eq!(centre.act(&anna, record(control)).await, Code::Ok);
        page.wait_until(state, |page| page.calls[&id].recording_state == state).await;
    }

    assert_eq!(centre.set_disposition(&anna, 1, "", "Wants a refund").await, Code::Ok);
    let target = Some(Target { kind: Some(target::Kind::Agent("ben".into())) });
    let consult = Action::Consult(ConsultCall { call: 1, agent: String::new(), target });
    assert_eq!(centre.act(&anna, consult).await, Code::Ok);
    let mut page = MockAgentDesktop::open(&centre.cluster, 2, &ben, false).await;
    page.wait_until("the colleague is consulted", |page| page.calls.contains_key(&id)).await;
    let call = &page.calls[&id];
    let expected =
        ["customer Ada Lovelace held", "agent Anna L talking", "consulted Ben P ringing"];
    assert_eq!(parties(call), expected);
    let notes: Vec<_> = call.notes.iter().map(|it| (it.title.as_str(), it.text.as_str())).collect();
    assert_eq!(notes, [("Anna L", "Wants a refund")]);
    assert!(MockAgentDesktop::open(&centre.cluster, 0, &rival, true).await.calls.is_empty());
    worker.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn dispositions_and_history_follow_the_agents_own_calls() {
    let mut centre = Centre::configure(ThreeNodeCluster::start().await, CONFIG).await;
    let (anna, ben) = (log_in(&centre.cluster, "anna").await, log_in(&centre.cluster, "ben").await);
    let rival = log_in(&centre.cluster, "rival@acme").await;
    for (user, expected) in [(&anna, "Продажа"), (&rival, "Secret deal")] {
        let lists = user.queue_dispositions.iter().flat_map(|list| &list.dispositions);
        assert_eq!(lists.collect::<Vec<_>>(), [expected]);
    }
    let mut page = MockAgentDesktop::open(&centre.cluster, 1, &anna, false).await;
    let mut client = desk(&centre.cluster, 2).await;

    // The queue requires one of its own dispositions.
    centre.dial(1, "visitor", ("5000", "")).await;
    centre.answer(1, 2).await;
    centre.hang_up(1).await;
    page.wait_until("wrap-up", |page| page.agents["anna"].disposition_due == call_id(1)).await;
    let form = client.get_disposition(with_session(&anna, GetDispositionRequest::default())).await;
    let form = form.expect("the form is returned").into_inner();
    assert_eq!((form.choices, form.required), (vec!["Продажа".to_owned()], true));
    let ready = ChangeAgentRequest { change: AgentChange::Ready.into(), ..Default::default() };
    assert_eq!(centre.change(&anna, ready.clone()).await, Code::FailedPrecondition);
    assert_eq!(centre.set_disposition(&anna, 1, "Wrong number", "").await, Code::InvalidArgument);
    assert_eq!(centre.set_disposition(&anna, 1, "Продажа", "").await, Code::Ok);

    // This caller hangs up in Anna's queue, which does not make it her call.
    centre.gateway.submit_accepted(offer(2)).await;
    centre.hang_up(2).await;
    assert_eq!(centre.change(&anna, ready).await, Code::Ok);

    // The card of an outbound call describes the called party, however the number is written.
    centre.dial(3, "anna", ("03055500123", "+493055500123")).await;
    centre.answer(3, 2).await;
    let is_talking = |call: &DeskCall| call.state == "talking";
    page.wait_until("the answer", |page| page.calls.get(&call_id(3)).is_some_and(is_talking)).await;
    let expected = ["customer Ada Lovelace talking", "agent Anna L talking"];
    assert_eq!(parties(&page.calls[&call_id(3)]), expected);
    let card = client.get_call_card(with_session(&anna, GetCallCardRequest { call: call_id(3) }));
    let card = card.await.expect("the card is returned").into_inner();
    assert_eq!(card.screen_pop, "https://crm.example.net/03055500123");
    assert_eq!(summaries(&card.contacts), ["inbound +493055500123 Продажа"]);
    centre.hang_up(3).await;
    page.wait_until("wrap-up", |page| page.agents["anna"].state == "wrap-up").await;
    assert_eq!(centre.set_disposition(&anna, 3, "=Rückruf", "").await, Code::Ok);

    // Recent calls need no database.
    let expected = ["outbound 03055500123 =Rückruf", "inbound +493055500123 Продажа"];
    assert_eq!(centre.recent_calls(&anna).await, expected);
    assert!(centre.recent_calls(&ben).await.is_empty());
    assert!(centre.recent_calls(&rival).await.is_empty());
    check_history_search(&centre.cluster, &anna, [&ben, &rival]).await;
}

/// Checks that only Anna finds the calls 1 and 3, and that no agent finds the abandoned call 2.
async fn check_history_search(cluster: &ThreeNodeCluster, anna: &Session, others: [&Session; 2]) {
    let worker = TestWorker::start(cluster, &["master.key"]).await;
    let history = HistoryClient::connect(format!("http://{}", cluster.nodes[0].endpoint)).await;
    let history = history.expect("the node is running");
    let search = async |user: &Session, agent: &str| {
        let request = SearchContactsRequest { agent: agent.into(), ..Default::default() };
        let page = history.clone().search_contacts(with_session(user, request)).await;
        let contacts = page.map_err(|status| status.code())?.into_inner().contacts;
        Ok::<_, Code>(contacts.into_iter().map(|it| it.disposition).collect::<Vec<_>>())
    };
    let get = async |user: &Session, call: u64| {
        let request = GetContactRequest { call_id: call_id(call), contact_id: 0 };
        code(history.clone().get_contact(with_session(user, request)).await)
    };
    wait_until("the database has Anna's calls", async || {
        (search(anna, "").await.ok()? == ["=Rückruf", "Продажа"]).then_some(())
    })
    .await;
    assert_eq!((get(anna, 1).await, get(anna, 2).await), (Code::Ok, Code::NotFound));
    for other in others {
        assert_eq!(search(other, "").await, Ok(Vec::new()));
        assert_eq!(search(other, "anna").await, Err(Code::PermissionDenied));
        assert_eq!(get(other, 1).await, Code::NotFound);
    }
    worker.stop().await;
}

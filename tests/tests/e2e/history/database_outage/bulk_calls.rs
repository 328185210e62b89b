//! A gateway without SIP or audio, which makes complete queue calls as fast as a node takes them.

use std::{net::SocketAddr, time::Duration};

use anyhow::{Context as _, ensure};
use history_db::testing::TestDatabase;
use proto::v1::{
    AnswerLeg, Command, CommandId, EndCause, EndLeg, LegMediaQuality, MakeAgentReady, OfferCall,
    RtpStatistics, SetAgentDisposition, Submission, SubmitReply, SubmitRequest, WatchRequest,
    command::Kind, outcome, shard_client::ShardClient, watch_reply,
};
use tests::{condition_polling::wait_for_command_with_timeout, history_sql::query};
use tokio::{runtime::Runtime, sync::mpsc, time::timeout};
use tokio_stream::wrappers::ReceiverStream;
use tonic::Streaming;

/// The number of agents, and so of the calls in one wave.
pub(super) const AGENTS: usize = 200;
const GATEWAY: &str = "cordboard-gateway-0";
const NUMBER: &str = "+493055501000";
const SHARD: u32 = 1;
const REPLY_TIMEOUT: Duration = Duration::from_secs(60);

pub(super) struct BulkCalls {
    requests: mpsc::Sender<SubmitRequest>,
    replies: Streaming<SubmitReply>,
    runtime: Runtime,
    last_command: u64,
    /// The number of calls so far.
    pub(super) made: usize,
}

/// Returns the documents that the calls need. The agents' phones are never dialled.
pub(super) fn config(phone_port: u16) -> String {
    let mut documents = vec![
        "--- { kind: Centre, name: main, country: DE, dispositions: [Resolved] }\n".to_owned(),
        queue(""),
        format!("--- {{ kind: Number, name: '{NUMBER}', route: {{ queue: customer-service }} }}\n"),
    ];
    documents.extend((0..AGENTS).map(agent).map(|name| format!(
        "--- {{ kind: Agent, name: {name}, contact: 'sip:{name}@127.0.0.1:{phone_port}', queues: [customer-service], start: ready }}\n"
    )));
    documents.concat()
}

/// Returns the document of the calls' queue with further fields.
pub(super) fn queue(fields: &str) -> String {
    format!(
        "--- {{ kind: Queue, name: customer-service, ring_seconds: 120, wrap_up_seconds: 120, {fields} }}\n"
    )
}

/// Returns the ID of the call with this sequence number. Like a real one, it looks random.
pub(super) const fn call_id(number: usize) -> u64 {
    (number as u64 + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15)
}

pub(super) fn caller(number: usize) -> String {
    format!("+49151{:08}", call_id(number) % 100_000_000)
}

impl BulkCalls {
    pub(super) fn attach(node: SocketAddr) -> anyhow::Result<Self> {
        let runtime = Runtime::new()?;
        let (requests, receiver) = mpsc::channel(1);
        let attaching = async {
            let mut client = ShardClient::connect(format!("http://{node}")).await?;
            let watch = WatchRequest {
                shard: SHARD,
                gateway: GATEWAY.into(),
                incarnation: 1,
                ..Default::default()
            };
            let mut orders = client.watch(watch).await?.into_inner();
            while !matches!(
                orders.message().await?.context("the node does not lead")?.kind,
                Some(watch_reply::Kind::InSync(_))
            ) {}
            // The open stream is the gateway's lease.
            tokio::spawn(async move { while let Ok(Some(_)) = orders.message().await {} });
            anyhow::Ok(client.submit(ReceiverStream::new(receiver)).await?.into_inner())
        };
        let replies = runtime.block_on(async { timeout(REPLY_TIMEOUT, attaching).await })??;
        Ok(Self { requests, replies, runtime, last_command: 0, made: 0 })
    }

    /// Makes at least this many calls, in waves that occupy all agents.
    pub(super) fn make(&mut self, calls: usize) -> anyhow::Result<()> {
        let steps: [fn(usize) -> Kind; 6] = [
            offer,
            |number| {
                Kind::AnswerLeg(AnswerLeg { call: call_id(number), leg: 2, ..Default::default() })
            },
            |number| end(number, 1, EndCause::Hangup),
            |number| end(number, 2, EndCause::Ordered),
            |number| {
                Kind::GiveResult(SetAgentDisposition {
                    agent: agent(number),
                    result: "Resolved".into(),
                    note: format!("Asked about order {number}."),
                })
            },
            |number| Kind::MakeAgentReady(MakeAgentReady { agent: agent(number) }),
        ];
        for _ in 0..calls.div_ceil(AGENTS) {
            for step in steps {
                self.submit((self.made..self.made + AGENTS).map(step))?;
            }
            self.made += AGENTS;
        }
        Ok(())
    }

    /// Waits until the database has the last call.
    pub(super) fn wait_for_export(
        &self,
        database: &TestDatabase,
        limit: Duration,
    ) -> anyhow::Result<()> {
        let sql = format!(
            "SELECT 1 FROM contacts WHERE tenant = 'main' AND call_id = '{:016x}'",
            call_id(self.made - 1)
        );
        wait_for_command_with_timeout("the export has caught up", limit, || {
            query(database, &sql).ok()?.pop().map(drop)
        })
    }

    fn submit(&mut self, commands: impl Iterator<Item = Kind>) -> anyhow::Result<()> {
        let first = self.last_command + 1;
        let submission = |(number, kind)| Submission {
            shard: SHARD,
            id: Some(CommandId { sender: 1, number }),
            settled_below: first,
            command: Some(Command { kind: Some(kind) }),
            trace: None,
        };
        let submissions: Vec<_> = (first..).zip(commands).map(submission).collect();
        let mut pending = submissions.len();
        self.last_command += pending as u64;

        self.runtime.block_on(async {
            self.requests.send(SubmitRequest { submissions }).await?;
            while pending > 0 {
                let reply = timeout(REPLY_TIMEOUT, self.replies.message()).await??;
                for it in reply.context("the stream has ended")?.outcomes {
                    ensure!(matches!(it.result, Some(outcome::Result::Accepted(_))), "{it:?}");
                    pending -= 1;
                }
            }
            Ok(())
        })
    }
}

fn agent(number: usize) -> String {
    format!("service-agent-{:03}", number % AGENTS)
}

fn offer(number: usize) -> Kind {
    let call = call_id(number);
    Kind::OfferCall(OfferCall {
        call,
        gateway: GATEWAY.into(),
        incarnation: 1,
        number: NUMBER.into(),
        caller: caller(number),
        caller_normal: caller(number),
        sip_call_id: format!("{call:016x}{:016x}@sbc.carrier.example", call.swap_bytes()),
        ..OfferCall::default()
    })
}

fn end(number: usize, leg: u32, cause: EndCause) -> Kind {
    let call = call_id(number);
    let rtp = || {
        Some(RtpStatistics {
            packets: 3_000 + call % 12_000,
            told: true,
            lost: call % 7,
            jitter_ms: 4,
            ..Default::default()
        })
    };
    let sound = Some(LegMediaQuality {
        received: rtp(),
        sent: rtp(),
        round_trip_ms: 30,
        ..Default::default()
    });
    Kind::EndLeg(EndLeg { call, leg, cause: cause.into(), sound, ..EndLeg::default() })
}

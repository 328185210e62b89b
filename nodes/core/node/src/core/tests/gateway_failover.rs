//! Tests of the call leg instructions that the leader sends to gateways when one is lost, returns
//! late or is drained.

use proto::v1::{
    ConfirmLeg, DrainGateway, EndCause, EndLeg, RejectionCode, command, order::LegInstruction,
    watch_reply,
};

use super::{
    GATEWAY, INCARNATION, configured_cluster,
    in_memory_cluster::{InMemoryCluster, limits, rejection, submission},
    lease_ms, offer,
};

/// Returns a cluster with two gateways and a caller who waits on the first.
fn two_gateways() -> InMemoryCluster {
    let mut cluster = configured_cluster(limits(), 1);
    cluster.watch(2, "g2", 5);
    cluster.run_ms(40);
    cluster.submit_accepted(offer(0xc1));
    cluster
}

fn end_lost(owner_epoch: u32) -> command::Kind {
    let cause = EndCause::Lost.into();
    command::Kind::EndLeg(EndLeg {
        call: 0xc1,
        leg: 1,
        cause,
        tenure: owner_epoch,
        ..EndLeg::default()
    })
}

fn confirm(owner_epoch: u32) -> command::Kind {
    command::Kind::ConfirmLeg(ConfirmLeg {
        call: 0xc1,
        leg: 1,
        passport: vec![7; 8],
        tenure: owner_epoch,
    })
}

#[test]
fn calls_fail_over_and_late_commands_are_stale() {
    let mut cluster = two_gateways();
    cluster.unwatch(1);
    cluster.run_ms(lease_ms() + 60);
    assert!(!cluster.gateway_is_up(GATEWAY));
    let orders = cluster.received_orders(2);
    let order = orders.get(&(0xc1, 1)).expect("the call has failed over to g2");
    assert_eq!(order.tenure, 2);
    assert_eq!(
        order.takeover.as_ref().map(|takeover| takeover.former_sip.as_str()),
        Some("10.0.1.1:5060")
    );
    assert!(
        order
            .want
            .as_ref()
            .and_then(LegInstruction::audio_sources)
            .is_some_and(|hear| !hear.prompt.is_empty())
    );
    // When the lost gateway reconnects, the leader no longer assigns it the call, which has failed
    // over.
    cluster.watch(3, GATEWAY, INCARNATION);
    cluster.run_ms(40);
    assert!(cluster.in_sync(3) && cluster.received_orders(3).is_empty());
    cluster.submit(9, submission(proto::v1::CommandId { sender: 9, number: 1 }, end_lost(1)));
    cluster.run_ms(40);
    assert_eq!(rejection(&cluster.outcomes(9)[0]), Some(RejectionCode::Stale));
    assert_eq!(cluster.calls().len(), 1, "the caller is still waiting");
    cluster.submit_accepted(confirm(2));
    assert!(
        cluster.leg_orders("g2", 5)[&(0xc1, 1)].takeover.is_none(),
        "the confirmation completes the failover"
    );
    cluster.assert_replicas_agree();
}

#[test]
fn draining_gateway_yields_calls_once_confirmed() {
    let mut cluster = two_gateways();
    let drain = |undo| DrainGateway {
        gateway: GATEWAY.into(),
        incarnation: INCARNATION,
        undo,
        by: "kim".into(),
        force: false,
    };
    cluster.submit_accepted(command::Kind::DrainGateway(drain(false)));
    cluster.run_ms(300);
    assert!(cluster.received_orders(2).is_empty(), "the caller's dialog is not confirmed yet");
    let last = |cluster: &InMemoryCluster, key| {
        let keep_alive = cluster.replies(key).iter().rev().find_map(|reply| match &reply.kind {
            Some(watch_reply::Kind::KeepAlive(keep_alive)) => {
                Some((keep_alive.draining, keep_alive.calls))
            }
            _ => None,
        });
        keep_alive.expect("the gateway received a keep-alive")
    };
    assert_eq!(last(&cluster, 1), (true, 1));
    cluster.submit_accepted(confirm(1));
    cluster.run_ms(300);
    let (former, present) = (cluster.received_orders(1), cluster.received_orders(2));
    assert!(matches!(former[&(0xc1, 1)].want, Some(LegInstruction::Yield(_))));
    let order = &present[&(0xc1, 1)];
    assert_eq!((order.tenure, former[&(0xc1, 1)].tenure), (2, 1));
    assert_eq!(order.takeover.as_ref().map(|takeover| takeover.passport.clone()), Some(vec![7; 8]));
    assert_eq!((last(&cluster, 1), last(&cluster, 2)), ((true, 0), (false, 1)));
    cluster.assert_replicas_agree();
}

#[test]
fn old_incarnation_receives_no_failover_orders() {
    let mut cluster = configured_cluster(limits(), 1);
    cluster.submit_accepted(offer(0xc1));
    let before = cluster.received_orders(1);
    // The gateway restarts, and its new process connects while the old process's `Watch` stream is
    // still open.
    cluster.watch(2, GATEWAY, INCARNATION + 1);
    cluster.run_ms(60);
    assert_eq!(cluster.received_orders(1), before);
    assert!(cluster.closed(1));
    assert_eq!(cluster.received_orders(2)[&(0xc1, 1)].tenure, 2);
}

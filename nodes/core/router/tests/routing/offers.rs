//! Single, group, progressive and external offers, and what follows when they are missed.

use router::*;

use crate::fake_client::FakeClient;

fn offered_as(offer_mode: OfferMode) -> QueueConfig {
    let missed_offers =
        MissedOfferPolicy { no_answer_ms: 60_000, busy_ms: 5_000, ..MissedOfferPolicy::default() };
    QueueConfig { offer_mode, missed_offers, ..QueueConfig::default() }
}

fn paused(until: Option<Timestamp>) -> AgentPresence {
    AgentPresence::NotReady { reason: "missed".into(), until }
}

#[test]
fn missed_item_keeps_its_position() {
    let (mut client, queue, [anna]) = FakeClient::staffed(offered_as(OfferMode::Single));
    let first = client.submit(queue);
    client.submit(queue);
    assert_eq!(client.router[queue].held_count(), 1);

    client.miss(anna, MissedOfferReason::Rejected);
    assert_eq!(*client.presence(anna), paused(Some(client.now + 5_000)));
    client.advance(5_000);
    assert_eq!(client.offered_to(first), [anna]);
}

#[test]
fn timeout_pauses_the_agent_and_repeated_timeouts_log_them_out() {
    let mut config = offered_as(OfferMode::Single);
    config.missed_offers.no_answers_max = 2;
    let (mut client, queue, [anna]) = FakeClient::staffed(config);
    client.submit(queue);

    client.advance(20_000);
    assert_eq!(*client.presence(anna), paused(None));
    client.run(|router, now| router.set_ready(anna, now));
    client.advance(20_000);
    assert_eq!(*client.presence(anna), AgentPresence::LoggedOut);
}

#[test]
fn withdrawn_offer_keeps_the_idle_time() {
    let (mut client, queue, [anna, _]) = FakeClient::staffed(offered_as(OfferMode::Single));
    let abandoned = client.submit(queue);
    client.advance(1_000);
    client.abandon(abandoned);

    let item = client.submit(queue);
    assert_eq!(client.offered_to(item), [anna]);
}

#[test]
fn first_agent_to_accept_a_group_offer_frees_the_others() {
    let group = OfferMode::Group { agents_max: 2, one_tier: false };
    let (mut client, queue, [anna, ben, cleo]) = FakeClient::staffed(offered_as(group));
    let item = client.submit(queue);
    assert_eq!(client.offered_to(item), [anna, ben]);

    client.accept(ben);
    let item = client.submit(queue);
    assert_eq!(client.offered_to(item), [anna, cleo]);

    // Nobody is to blame when a group offer times out.
    client.advance(20_000);
    assert_eq!(*client.presence(anna), paused(Some(client.now + 60_000)));
    assert_eq!(client.router[anna].status().consecutive_no_answers, 0);
}

#[test]
fn progressive_steps_add_or_replace_agents() {
    for steps_replace in [false, true] {
        let steps = [1, 2].map(|agents| OfferStep { agents, timeout_ms: 5_000 }).to_vec();
        let config = QueueConfig { steps, steps_replace, ..offered_as(OfferMode::Progressive) };
        let (mut client, queue, agents) = FakeClient::staffed::<4>(config);
        let item = client.submit(queue);
        assert_eq!(client.offered_to(item), &agents[..1]);

        client.advance(5_000);
        assert_eq!(client.offered_to(item), &agents[usize::from(steps_replace)..3]);

        // After the last step, the item starts again with the agent who is left.
        client.advance(5_000);
        assert_eq!(client.offered_to(item), &agents[3..]);
    }
}

#[test]
fn external_service_has_one_pending_decision_for_each_available_agent() {
    let external = OfferMode::External { candidates_max: 5 };
    let (mut client, queue, [anna, ben]) = FakeClient::staffed(offered_as(external));
    let [first, second, third] = [(); 3].map(|()| client.submit(queue));
    assert_eq!(client.decision_requests, [(first, vec![anna, ben]), (second, vec![anna, ben])]);

    client.abandon(second);
    assert_eq!(client.decision_requests[2].0, third);

    assert!(client.router.is_eligible(first, ben));
    client.requeue(first);
    let assignment = client.router.choose_agent(first, queue, ben, AssignmentCause::External);
    client.offer(assignment);
    assert_eq!(client.offered_to(first), [ben]);
    assert!(!client.router.is_eligible(third, ben));
}

#[test]
fn failed_device_pauses_the_agent_indefinitely() {
    let (mut client, queue, [anna]) = FakeClient::staffed(offered_as(OfferMode::Single));
    client.submit(queue);

    client.miss(anna, MissedOfferReason::DeviceFailed);
    assert_eq!(*client.presence(anna), paused(None));
}

#[test]
fn logout_requested_during_an_item_survives_the_end_of_a_pause() {
    let (mut client, queue, [anna]) = FakeClient::staffed(offered_as(OfferMode::Single));
    let item = client.submit(queue);
    client.miss(anna, MissedOfferReason::Rejected);
    client.abandon(item);

    // The agent starts an outbound item during the pause.
    client.run(|router, now| {
        let stage = AssignmentStage::Handling;
        router.assign(anna, AssignedItem { item, stage, is_outbound: true }, now);
        router.stop_taking_work(anna, NextPresence::LoggedOut, None, now);
    });
    client.advance(5_000);
    assert_eq!(*client.presence(anna), AgentPresence::Ready);

    client.finish(anna, item, 0);
    assert_eq!(*client.presence(anna), AgentPresence::LoggedOut);
}

#[test]
fn group_offer_can_be_limited_to_the_best_tier() {
    for (one_tier, offered) in [(true, 2), (false, 3)] {
        let group = OfferMode::Group { agents_max: 3, one_tier };
        let (mut client, queue, [anna, ben]) = FakeClient::staffed(offered_as(group));
        let backup = client.add_member(queue, 2, 1);

        let item = client.submit(queue);
        assert_eq!(client.offered_to(item), &[anna, ben, backup][..offered]);
    }
}

//! What is built from restored rows: names, lists, pools, alarms. Refuses keys that name nothing.

use super::*;

pub(super) fn names(tenant: &mut Tenant) {
    tenant.queue_names = tenant.queues.iter().map(|(key, row)| (row.name.clone(), key)).collect();
    tenant.gateway_ids = tenant.gateways.iter().map(|(key, row)| (row.id.clone(), key)).collect();
    tenant.agent_names = tenant.agents.iter().map(|(key, row)| (row.name.clone(), key)).collect();
    tenant.call_ids = tenant.calls.iter().map(|(key, row)| (row.id, key)).collect();
    tenant.moved_legs = tenant.legs_from_elsewhere();
}

/// Every key in a row names a row: what is built on them may then be looked up.
pub(super) fn check_keys(tenant: &Tenant) -> Result<()> {
    let queue = |key: QueueKey| tenant.queues.get(key).map(|_| ()).ok_or(BROKEN("queue key"));
    let agent = |key: AgentKey| tenant.agents.get(key).map(|_| ()).ok_or(BROKEN("agent key"));
    let somebody = |party: &Party| match party {
        Party::Agent(key) => agent(*key),
        Party::Outside(_) => Ok(()),
    };
    for (_, row) in tenant.agents.iter() {
        row.members.iter().try_for_each(|member| queue(member.queue))?;
        row.seats.iter().try_for_each(|seat| queue(seat.queue))?;
        row.closing.map_or(Ok(()), |(key, _)| queue(key))?;
        for work in &row.work {
            tenant.calls.get(work.call).ok_or(BROKEN("agent call"))?;
        }
    }
    for (_, call) in tenant.calls.iter() {
        call.calling.map_or(Ok(()), agent)?;
        if let Some(line) = call.line.as_deref() {
            queue(line.queue)?;
            line.more.iter().try_for_each(|key| queue(*key))?;
            line.wanted.map_or(Ok(()), |wanted| agent(wanted.agent))?;
            line.shuns.map_or(Ok(()), agent)?;
        }
        match &call.state {
            CallState::Offered(offer) => {
                queue(offer.queue)?;
                offer.ringing.iter().try_for_each(|ringing| agent(ringing.agent))?;
                offer.tried.iter().try_for_each(|key| agent(*key))?;
            }
            CallState::Calling { agent: key, queue: at, .. } => {
                agent(*key)?;
                queue(*at)?;
            }
            CallState::Moving(moving) => {
                moving.back.map_or(Ok(()), agent)?;
                moving.ringing.iter().try_for_each(|(party, _)| somebody(party))?;
            }
            CallState::Talking(talk) => {
                somebody(&talk.party)?;
                talk.aside.as_ref().map_or(Ok(()), |aside| somebody(&aside.party))?;
            }
            CallState::Waiting | CallState::Asking { .. } if call.line.is_none() => return Err(BROKEN("call line")),
            CallState::Walking
            | CallState::Waiting
            | CallState::Asking { .. }
            | CallState::Leaving { .. }
            | CallState::Ended { .. } => {}
        }
        if call.in_line().is_none() && matches!(call.state, CallState::Offered(_) | CallState::Calling { .. }) {
            return Err(BROKEN("call line"));
        }
    }
    Ok(())
}

/// Builds everything that is not saved from what is.
pub(super) fn build(tenant: &mut Tenant, saved: &[SavedQueue]) -> Result<()> {
    tenant.build_members();
    for row in saved {
        let key = QueueKey::from_slot(row.slot);
        let mut pools = Vec::with_capacity(row.pools.len());
        for pool in &row.pools {
            let asked = asked(&pool.demand, tenant)?;
            let (demand, _) = tenant.demands.key(&asked, &tenant.skills);
            pools.push(Pool { demand, luck: pool.luck, ready: BTreeMap::new() });
        }
        if pools.first().is_none_or(|pool| pool.demand != 0) {
            return Err(BROKEN("queue pools"));
        }
        tenant.queues[key].pools = pools;
        tenant.queues[key].open = tenant.queues[key].is_open_at(tenant.now);
        tenant.set_queue_alarm(key, row.alarm);
    }
    for key in tenant.agents.keys() {
        let met = tenant.demands.met_by(&tenant.agents[key].policy.skills);
        tenant.agents[key].able = met;
        for seat in tenant.agents[key].seats.clone() {
            let pool = tenant.queues[seat.queue].pools.get_mut(usize::from(seat.pool)).ok_or(BROKEN("agent seat"))?;
            pool.ready.insert(seat.standing, key);
        }
        if let Some(at) = tenant.agents[key].alarm {
            tenant.alarms.set(at, Alarm::Agent(key));
        }
        tenant.set_contacts_alarm(key);
    }
    for key in tenant.calls.keys() {
        let gateway = tenant.calls[key].gateway;
        tenant.gateways[gateway].calls.insert(key);
        if let (CallState::Talking(_), Some(line)) = (&tenant.calls[key].state, tenant.calls[key].line.as_deref()) {
            let queue = line.queue;
            tenant.queues[queue].talking += 1;
        }
        if tenant.calls[key].in_line().is_some() {
            tenant.remember_callback(key);
        }
        tenant.set_call_alarm(key);
    }
    tenant.relist_calls();
    tenant.set_messages_alarm();
    for (id, check_at) in
        tenant.senders.rows.iter().map(|(id, row)| (*id, row.check_at)).collect::<Vec<(u64, Timestamp)>>()
    {
        tenant.alarms.set(check_at, Alarm::Sender(id));
    }
    for at in [tenant.interval_ends, tenant.day_ends] {
        if at > 0 {
            tenant.alarms.set(at, Alarm::Interval);
        }
    }
    // What was listed here was distributed before the snapshot.
    tenant.fresh = Default::default();
    tenant.settle_alarms();
    Ok(())
}

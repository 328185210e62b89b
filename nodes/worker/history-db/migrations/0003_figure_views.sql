-- The views with the two facts behind the figures. The rules of 0001_views.sql apply.

-- One row per [visit to a queue](../concepts/statistics.md#visits), in every channel. Added in cluster version 16, and empty for earlier contacts.
CREATE VIEW visits WITH (security_invoker) AS SELECT
    contact_id, -- The contact.
    call_id, -- The call ID.
    tenant, -- The tenant.
    position, -- The `position` of the visit's first segment in `all_contact_segments`.
    COALESCE(channel, 'voice') AS
    channel, -- The contact's channel.
    queue, -- The queue.
    started_at, -- When the customer entered the queue. The visit counts at this time.
    visit_outcome AS
    outcome, -- `answered`, `abandoned`, `moved`, `overflowed`, `voicemail`, `callback`, `forwarded`, `consulted`, `cancelled`, `refused`, `failed` or `closed`.
    visit_wait_ms AS
    wait_ms, -- How long the customer had waited at the end, including the wait in queues from which they were moved.
    visit_short_abandon AS
    short_abandon, -- True for a short abandon.
    service_level, -- `met`, `missed` or `excluded`.
    callback_wait_ms -- For a callback that reached an agent, the time from its request, or from its scheduled time, until then.
FROM stored_segments WHERE kind = 'queue' AND visit_outcome <> 'continued';

-- One row per [piece of an agent's work](../concepts/statistics.md#work), in every channel. Added in cluster version 16, and empty for earlier contacts.
CREATE VIEW agent_work WITH (security_invoker) AS SELECT
    contact_id, -- The contact.
    tenant, -- The tenant.
    COALESCE(channel, 'voice') AS
    channel, -- The contact's channel.
    kind, -- `customer`, `consultation`, `outbound` or `internal`. The first two count in the handle time.
    agent, -- The agent.
    team, -- The agent's team at the time.
    queue, -- The queue whose handle time includes the work, if any.
    ended_at, -- When the agent left the conversation. The work counts at this time.
    talk_ms, -- The talk time, excluding holds.
    hold_ms, -- The time on hold.
    consult_ms, -- The time as a consulted colleague, such as the briefing of a warm transfer.
    COALESCE(w.wrap_up_ms, CASE WHEN w.kind <> 'internal' THEN (SELECT CAST(SUM(s.duration_ms) AS BIGINT) FROM (
        SELECT a.duration_ms, a.work_ended_at FROM stored_agent_states a
        WHERE a.tenant = w.tenant AND a.agent = w.agent AND a.started_at >= w.ended_at ORDER BY a.started_at LIMIT 16
    ) s WHERE s.work_ended_at = w.ended_at) END, 0) AS
    wrap_up_ms -- The wrap-up time. It is 0 until the wrap-up has ended.
FROM stored_work w;

-- The public schema. Later migrations may add views and append columns, but must not change or remove any.
-- The comments below generate the tables in docs/history-schema.md.

-- One row per ended call.
CREATE VIEW contacts WITH (security_invoker) AS SELECT
    contact_id, -- The unique key.
    call_id, -- The call ID that `cordctl` prints. It repeats if a peer reuses a SIP Call-ID.
    tenant, -- The tenant's name. The default tenant is `main`.
    direction, -- `inbound`, `outbound` or `internal`.
    caller, -- The caller ID (ANI) as it was received.
    caller_e164, -- The caller ID in E.164 format.
    number, -- The dialled number (DNIS).
    queue, -- The last queue.
    agent, -- The last agent who talked to the caller, or else the agent who placed the call.
    team, -- That agent's team.
    outcome, -- `completed`, `abandoned`, `refused` or `failed`.
    ended_by, -- `caller`, `agent`, `system`, `admin` or `admin:NAME`.
    started_at, -- When the call arrived or was placed.
    answered_at, -- When the first agent was connected.
    ended_at, -- When the call ended.
    duration_ms, -- The time from start to end.
    wait_ms, -- The time in all queues.
    talk_ms, -- The time with agents, excluding holds.
    hold_ms, -- The time on hold.
    transfers, -- How many times an agent transferred the call.
    callback, -- True if the caller requested a callback.
    language, -- The language of the prompts, unless it was the default.
    sip_call_id, -- The SIP Call-ID of the customer's call leg.
    variables, -- The IVR variables as a JSON object in text form. Secret values are masked.
    disposition -- The latest disposition.
FROM stored_contacts;

-- The timeline of each contact. Segments can overlap: for example, a hold lies within a talk segment.
CREATE VIEW contact_segments WITH (security_invoker) AS SELECT
    contact_id, -- The contact.
    call_id, -- The call ID.
    tenant, -- The tenant.
    position, -- The order within the contact, starting at 1.
    kind, -- `ivr`, `queue`, `ring`, `talk`, `hold`, `consult`, `transfer` or `conference`.
    started_at, -- The start.
    ended_at, -- The end.
    duration_ms, -- The duration.
    queue, -- The queue.
    agent, -- The agent.
    target, -- The IVR flow, the external party, or the party that was rung, consulted or transferred to.
    result, -- How the segment ended, such as `answered`, `declined`, `no-answer`, `abandoned` or `overflowed`.
    within_threshold, -- For a queue segment, true if the call was answered within the service level threshold.
    short_abandon, -- For a queue segment, true if the statistics counted a short abandon.
    requeued -- For a queue segment, true if the call returned after a failed transfer or a lost phone, and so was not offered again.
FROM stored_segments;

-- One row per period of at least a millisecond that an agent spent in one state.
CREATE VIEW agent_states WITH (security_invoker) AS SELECT
    tenant, -- The tenant.
    agent, -- The agent.
    team, -- The agent's team.
    state, -- The agent's state, such as `logged-out`, `not-ready`, `ready`, `talking` or `wrap-up`.
    reason, -- Why the agent entered the state, such as a not-ready reason code.
    started_at, -- The start.
    ended_at, -- The end. NULL for the current state.
    duration_ms, -- The duration. NULL for the current state.
    call_id -- The call that caused the change of state.
FROM stored_agent_states WHERE state <> 'absent';

-- One row for each time that an agent set a disposition (wrap-up code).
CREATE VIEW dispositions WITH (security_invoker) AS SELECT
    (SELECT c.contact_id FROM stored_contacts c
        WHERE c.tenant = d.tenant AND c.call_id = d.call_id AND c.started_at <= d.set_at
        ORDER BY c.started_at DESC LIMIT 1) AS
    contact_id, -- The contact. NULL until the call has ended.
    tenant, -- The tenant.
    call_id, -- The call ID.
    agent, -- The agent.
    team, -- The agent's team.
    disposition, -- The disposition.
    note, -- The agent's free-text note.
    set_at -- When the agent set it.
FROM stored_dispositions d;

-- One row per customer satisfaction (CSAT) score.
CREATE VIEW surveys WITH (security_invoker) AS SELECT
    contact_id, -- The contact.
    call_id, -- The call ID.
    tenant, -- The tenant.
    queue, -- The queue.
    agent, -- The agent.
    score, -- The score.
    answered_at -- When the caller gave the score.
FROM stored_surveys;

-- The audit log of the whole cluster. Each change has one row for its request and one for its outcome.
CREATE VIEW audit_log WITH (security_invoker) AS SELECT
    cluster, -- The cluster's ID.
    number, -- The sequence number.
    at, -- When the entry was written.
    who, -- The user or client certificate.
    role, -- The role of that user or client.
    method, -- The gRPC method, such as `Admin.Apply`.
    subject, -- The objects that the change affects.
    outcome, -- `done`, or why the change failed. NULL for a request.
    request_number, -- For an outcome, the `number` of its request.
    client_address, -- The client's network address.
    hash, -- The SHA-256 hash in hexadecimal.
    previous_hash -- The hash of the previous entry.
FROM stored_audit_log;

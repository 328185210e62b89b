-- The public schema. Later migrations may add views and append columns, but must not change or remove any.
-- The comments below generate the tables in docs/reference/history-schema.md.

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

-- One row per call recording. A recording can outlive its contact.
CREATE VIEW recordings WITH (security_invoker) AS SELECT
    recording_id, -- The ID that `cordctl recording` prints. It is unique within the tenant.
    (SELECT c.contact_id FROM stored_contacts c
        WHERE c.tenant = r.tenant AND c.call_id = r.call_id AND c.started_at = r.call_started_at) AS
    contact_id, -- The contact. NULL until the call has ended, and after the contact has expired.
    call_id, -- The call ID.
    tenant, -- The tenant.
    state, -- `recording`, `processing` or `ready`.
    started_by, -- What started the recording: `queue`, `number`, `agent`, `direction`, `flow` or `on-demand`.
    direction, -- `inbound`, `outbound` or `internal`.
    caller, -- The caller ID (ANI) as it was received.
    caller_e164, -- The caller ID in E.164 format.
    number, -- The dialled number (DNIS).
    queue, -- The last queue.
    agent, -- The last agent.
    queues, -- All queues as a JSON array in text form.
    agents, -- All agents as a JSON array in text form.
    started_at, -- The start of the audio.
    ended_at, -- The end of the audio. NULL while the call is being recorded.
    duration_ms, -- The length of the audio, including pauses and gaps.
    gap_ms, -- The total length of the missing audio. NULL until the recording is ready.
    gaps, -- The missing periods as a JSON array in text form. Each has `from_ms` and `until_ms` in Unix time, and `cause`.
    size_bytes, -- The size of the Ogg Opus file.
    sha256, -- The SHA-256 hash of that file in hexadecimal.
    legal_hold, -- The reason for the legal hold, if there is one.
    COALESCE(job_error, file_error) AS
    error -- Why the recording is not ready or not complete, and what to do.
FROM stored_recordings r;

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

-- One row per quality evaluation, which rates one agent's part in a call. Only submitted evaluations are final.
CREATE VIEW evaluations WITH (security_invoker) AS SELECT
    evaluation_id, -- The unique key.
    contact_id, -- The contact.
    call_id, -- The call ID.
    tenant, -- The tenant.
    call_started_at, -- When the call arrived or was placed.
    agent, -- The agent who is evaluated.
    team, -- The agent's team at the time of the call.
    queue, -- The queue from which the agent took the call.
    form, -- The name of the evaluation form.
    form_version, -- A hash of the form's contents.
    evaluator, -- The user who evaluates.
    rule, -- The sampling rule that selected the call. NULL if a user started the evaluation.
    state, -- `pending`, `draft` or `submitted`.
    created_at, -- When the evaluation was started or assigned.
    due_at, -- When it must be submitted.
    submitted_at, -- When it was submitted.
    submitted_by, -- The user who submitted it.
    CAST(score_hundredths AS DOUBLE PRECISION) / 100 AS
    score, -- The score in percent. For a draft, it covers the questions that have an answer.
    critical_failure, -- True if a critical question has an answer with 0 points, which sets the score to 0.
    passed -- True if there is no critical failure and the score reaches the form's `pass_percent`. NULL until submitted.
FROM stored_evaluations;

-- One row per answer in a quality evaluation, including drafts.
CREATE VIEW evaluation_answers WITH (security_invoker) AS SELECT
    evaluation_id, -- The evaluation.
    tenant, -- The tenant.
    section, -- The name of the form's section.
    question, -- The question's name.
    answer, -- The option's name, or `n/a`.
    CAST(score_hundredths AS DOUBLE PRECISION) / 100 AS
    score, -- The answer's points as a percentage of the best option's. NULL for `n/a`.
    critical_failure -- True if this answer fails the evaluation.
FROM stored_evaluation_answers;

-- One row per note in a quality evaluation, including drafts.
CREATE VIEW evaluation_notes WITH (security_invoker) AS SELECT
    note_id, -- The unique key.
    evaluation_id, -- The evaluation.
    tenant, -- The tenant.
    offset_ms, -- The moment that the note is about, as the time since the start of the call.
    question, -- The question that the note is about.
    note, -- The evaluator's free text.
    author, -- The user who wrote it.
    created_at -- When it was written.
FROM stored_evaluation_notes;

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

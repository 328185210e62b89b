-- The new views, and those of 0001_views.sql that get more columns. Replacing a view keeps its grants in PostgreSQL.
-- The comments below generate the tables in docs/reference/history-schema.md.

-- One row per ended call.
CREATE OR REPLACE VIEW contacts WITH (security_invoker) AS SELECT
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
    disposition, -- The latest disposition.
    recording_missed_reason, -- `never-policy`, `consent-refused` or `stopped` if an `always` or `mandatory` policy was not met. Added in cluster version 15.
    result -- Where the call ended up, such as `answered`, `abandoned`, `voicemail` or `ended-in-ivr`. See [the results](../concepts/statistics.md#the-result-of-a-call). Added in cluster version 15.
FROM stored_contacts WHERE channel IS NULL;

-- One row per visit of a call to a queue, which is the unit of the [queue figures](../concepts/statistics.md). Added in cluster version 15.
CREATE VIEW queue_visits WITH (security_invoker) AS SELECT
    contact_id, -- The contact.
    call_id, -- The call ID.
    tenant, -- The tenant.
    position, -- The `position` of the visit in `contact_segments`.
    queue, -- The queue.
    started_at, -- When the call entered the queue.
    ended_at, -- When it was answered, was abandoned or left the queue.
    NOT COALESCE(requeued, FALSE) AS
    offered, -- False if the row continues the previous visit, because an overflow target did not answer.
    result, -- `answered`, `abandoned`, `overflowed`, `forwarded`, `refused`, `failed`, `cancelled` (a warm transfer) or `completed` (merged into another call).
    COALESCE(wait_ms, duration_ms) AS
    wait_ms, -- The waiting time. For an answered or abandoned call, it includes the wait in queues from which the call overflowed.
    agent, -- The agent who answered.
    within_threshold, -- True if the call was answered within the service level threshold.
    short_abandon, -- True if the call was a short abandon.
    announced_wait_ms, -- The first [estimated wait time](../concepts/wait-estimates.md) that was announced to the caller, or NULL if none was.
    duration_ms - announced_after_ms AS
    wait_after_announcement_ms -- The time from that announcement to `ended_at`.
FROM stored_segments WHERE kind = 'queue' AND channel IS NULL;

-- One row per inbound call that is a first contact or a repeat call, from which [FCR](../concepts/statistics.md#first-contact-resolution-fcr) is computed. Added in cluster version 15.
CREATE VIEW contact_series WITH (security_invoker) AS SELECT
    contact_id, -- The contact.
    tenant, -- The tenant.
    queue, -- The queue that the call counts for: that of its last conversation, or else its last queue.
    is_first_contact, -- True for the first answered call of a series.
    is_resolved, -- True for a first contact that no further call has followed so far.
    is_repeat -- True if the same number called at most seven days earlier.
FROM stored_contact_series;

-- One row per period of at least a millisecond that an agent spent in one state.
CREATE OR REPLACE VIEW agent_states WITH (security_invoker) AS SELECT
    tenant, -- The tenant.
    agent, -- The agent.
    team, -- The agent's team.
    state, -- The agent's state, such as `logged-out`, `not-ready`, `ready`, `talking` or `wrap-up`.
    reason, -- Why the agent entered the state, such as a not-ready reason code.
    started_at, -- The start.
    ended_at, -- The end. NULL for the current state.
    duration_ms, -- The duration. NULL for the current state.
    call_id, -- The call that caused the change of state.
    queue -- For a finished `wrap-up`, the queue whose handle time includes it. Added in cluster version 15, and NULL for earlier rows.
FROM stored_agent_states WHERE state <> 'absent';

-- One row per call recording. A recording can outlive its contact.
CREATE OR REPLACE VIEW recordings WITH (security_invoker) AS SELECT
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
    size_bytes, -- The size of the stored audio file.
    sha256, -- The SHA-256 hash of that file in hexadecimal.
    legal_hold, -- The reason for the legal hold, if there is one.
    COALESCE(job_error, file_error) AS
    error, -- Why the recording is not ready or not complete, and what to do.
    CASE WHEN has_end_record THEN stopped_ms END AS
    stopped_ms, -- The time for which recording was stopped. NULL until the recording has ended. Added in cluster version 15.
    CASE WHEN has_end_record THEN paused_ms END AS
    paused_ms, -- The time for which recording was paused. NULL until the recording has ended. Added in cluster version 15.
    one_way_ms -- The time for which a party's audio did not reach the gateway. NULL until the recording is ready, and for older recordings. Added in cluster version 15.
FROM stored_recordings r;

-- One row per contact and answered script field, with the latest answer. Added in cluster version 15.
CREATE VIEW script_answers WITH (security_invoker) AS SELECT
    (SELECT c.contact_id FROM stored_contacts c
        WHERE c.tenant = a.tenant AND c.call_id = a.call_id AND c.started_at <= a.set_at
        ORDER BY c.started_at DESC LIMIT 1) AS
    contact_id, -- The contact. NULL until the call has ended.
    tenant, -- The tenant.
    call_id, -- The call ID.
    field, -- The field's name.
    label, -- The wording that the agent saw.
    format, -- `text`, `number`, `choice` or `yes-no`.
    value, -- The answer. A number has a decimal point if any, so it can be cast.
    agent, -- The agent who answered.
    set_at -- When the agent answered.
FROM stored_script_answers a WHERE value IS NOT NULL AND NOT EXISTS (
    SELECT 1 FROM stored_script_answers later
    WHERE later.tenant = a.tenant AND later.call_id = a.call_id AND later.field = a.field AND later.set_at > a.set_at
        AND NOT EXISTS (SELECT 1 FROM stored_contacts c WHERE c.tenant = a.tenant AND c.call_id = a.call_id
            AND c.started_at > a.set_at AND c.started_at <= later.set_at));

-- One row for each time that a caller said something to an IVR flow that matched no intent. Since cluster version 15, it also has the utterances whose offered intent the caller did not accept.
CREATE OR REPLACE VIEW unmatched_utterances WITH (security_invoker) AS SELECT
    contact_id, -- The contact.
    tenant, -- The tenant.
    position, -- The order within the contact, starting at 1.
    flow, -- The IVR flow.
    step, -- The step's position in the flow, starting at 1.
    text, -- What the caller said. Long runs of digits are redacted.
    started_at, -- When the call arrived.
    declined_intent -- The intent that was offered and not accepted, or NULL if none was offered. Added in cluster version 15.
FROM stored_unmatched_utterances;

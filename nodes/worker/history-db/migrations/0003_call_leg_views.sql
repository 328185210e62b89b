-- The views with the legs of calls and the cause of a dropped call. The rules of 0001_views.sql apply.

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
    result, -- Where the call ended up, such as `answered`, `abandoned`, `voicemail` or `ended-in-ivr`. See [the results](../concepts/statistics.md#the-result-of-a-call). Added in cluster version 15.
    drop_cause -- The [fault](../guides/analysts/call-quality.md#dropped-calls) that cut off the caller or the party that the caller was talking to, or NULL. Added in cluster version 16.
FROM stored_contacts WHERE channel IS NULL;

-- One row per leg of a call, except for phones that rang until another one answered or the caller left. See [call quality](../guides/analysts/call-quality.md). Added in cluster version 16.
CREATE VIEW call_legs WITH (security_invoker) AS SELECT
    call_id, -- The call.
    tenant, -- The tenant.
    call_started_at, -- The `started_at` of the call in `contacts`.
    leg, -- The leg's number within the call.
    role, -- `customer`, `agent`, `supervisor` or `external` (a dialled number).
    agent, -- The agent or supervisor on the leg.
    team, -- Their team.
    trunk, -- The trunk that carried the leg.
    codec, -- The last codec.
    answered, -- True if the leg was answered.
    ended_at, -- When the leg ended.
    ended_by, -- `party` (the phone or the carrier) or `system`.
    end_cause, -- Such as `hangup`, `busy`, `rejected`, `unreachable`, `no-media` or `ordered` (Cordboard no longer needed the leg).
    sip_status, -- The final SIP status.
    q850_cause, -- The Q.850 cause that the party's side gave.
    drop_cause, -- The fault that cut the party off.
    failovers, -- How many times the leg moved to another gateway.
    problem, -- The first that applies of `dropped`, `failed` and `poor-audio`, or NULL.
    poor_audio, -- True if the audio was poor in either direction.
    CAST(mos_x100 AS DOUBLE PRECISION) / 100 AS mos, -- The estimated MOS of the worse direction.
    measured_ms, -- The time that the audio figures cover.
    round_trip_ms, -- The round-trip time between the gateway and the party.
    received_packets, -- The packets from the party, including the lost ones.
    received_lost, -- Those that were lost.
    received_late, -- Those that were too late to be played.
    received_jitter_ms, -- Their jitter at the end of the leg.
    CAST(received_mos_x100 AS DOUBLE PRECISION) / 100 AS received_mos, -- Their MOS.
    CAST(received_worst_mos_x100 AS DOUBLE PRECISION) / 100 AS received_worst_mos, -- The MOS of their worst five seconds.
    received_worst_at, -- When those seconds ended.
    received_no_audio_ms, -- The time in which no audio arrived from the party.
    sent_packets, -- The packets to the party.
    sent_lost, -- Those that the party's network lost. NULL if the party sent no RTCP reports.
    sent_jitter_ms, -- Their jitter, which includes that of a relayed party.
    CAST(sent_mos_x100 AS DOUBLE PRECISION) / 100 AS sent_mos, -- Their MOS.
    CAST(sent_worst_mos_x100 AS DOUBLE PRECISION) / 100 AS sent_worst_mos, -- The MOS of the party's worst report.
    sent_worst_at, -- When that report arrived.
    sent_no_audio_ms, -- The time in which the party reported that nothing arrived.
    sip_messages -- The SIP ladder of a leg that failed or was dropped, as a JSON array in text form.
FROM stored_call_legs;

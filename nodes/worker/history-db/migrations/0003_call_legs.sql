-- How each leg of a call ended and sounded. 0003_call_leg_views.sql describes the columns.
ALTER TABLE stored_contacts ADD COLUMN drop_cause TEXT COLLATE "C";

-- A leg can end before or after its call, so it has the call's key instead of the contact's. It has no phone number.
CREATE TABLE stored_call_legs (
    call_started_at TIMESTAMPTZ NOT NULL,
    ended_at TIMESTAMPTZ NOT NULL,
    tenant TEXT COLLATE "C" NOT NULL,
    call_id TEXT COLLATE "C" NOT NULL,
    leg BIGINT NOT NULL,
    role TEXT COLLATE "C" NOT NULL,
    agent TEXT COLLATE "C",
    team TEXT COLLATE "C",
    trunk TEXT COLLATE "C",
    codec TEXT COLLATE "C",
    answered BOOLEAN NOT NULL,
    ended_by TEXT COLLATE "C" NOT NULL,
    end_cause TEXT COLLATE "C",
    sip_status BIGINT,
    q850_cause BIGINT,
    drop_cause TEXT COLLATE "C",
    failovers BIGINT NOT NULL,
    problem TEXT COLLATE "C",
    poor_audio BOOLEAN NOT NULL,
    mos_x100 BIGINT,
    measured_ms BIGINT,
    round_trip_ms BIGINT,
    received_packets BIGINT,
    received_lost BIGINT,
    received_late BIGINT,
    received_jitter_ms BIGINT,
    received_mos_x100 BIGINT,
    received_worst_mos_x100 BIGINT,
    received_worst_at TIMESTAMPTZ,
    received_no_audio_ms BIGINT,
    sent_packets BIGINT,
    sent_lost BIGINT,
    sent_jitter_ms BIGINT,
    sent_mos_x100 BIGINT,
    sent_worst_mos_x100 BIGINT,
    sent_worst_at TIMESTAMPTZ,
    sent_no_audio_ms BIGINT,
    sip_messages TEXT,
    PRIMARY KEY (tenant, call_id, call_started_at, leg)
);
CREATE INDEX call_legs_by_time ON stored_call_legs (tenant, ended_at);
CREATE INDEX call_legs_with_problem ON stored_call_legs (tenant, ended_at) WHERE problem IS NOT NULL;

-- The sums of each agent's and each trunk's legs on one day in UTC. `LegFigures` in src/call_legs/totals.rs defines them.
CREATE TABLE call_leg_totals (
    day TIMESTAMPTZ NOT NULL,
    tenant TEXT COLLATE "C" NOT NULL,
    kind TEXT COLLATE "C" NOT NULL,
    name TEXT COLLATE "C" NOT NULL,
    team TEXT COLLATE "C" NOT NULL,
    legs BIGINT NOT NULL,
    rated BIGINT NOT NULL,
    mos_sum BIGINT NOT NULL,
    poor BIGINT NOT NULL,
    dropped BIGINT NOT NULL,
    failed BIGINT NOT NULL,
    packets_in BIGINT NOT NULL,
    lost_in BIGINT NOT NULL,
    late_in BIGINT NOT NULL,
    packets_out BIGINT NOT NULL,
    lost_out BIGINT NOT NULL,
    no_audio_ms BIGINT NOT NULL,
    round_trips BIGINT NOT NULL,
    round_trip_sum BIGINT NOT NULL,
    PRIMARY KEY (tenant, day, kind, name, team)
);

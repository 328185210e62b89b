-- Live transcripts and summaries (ADR 0182). No reader role may see these tables.

-- The transcript of a recording in progress. Each write replaces the whole row, so no turn can be stored twice.
CREATE TABLE live_transcripts (
    started_ms BIGINT NOT NULL,
    updated_ms BIGINT NOT NULL,
    -- The position in the recording before which no speech waits for the engine.
    cursor_ms BIGINT NOT NULL,
    -- The end of the latest speech that is missing, or 0.
    gap_until_ms BIGINT NOT NULL,
    -- True once `turns` has the final transcript.
    is_complete BOOLEAN NOT NULL,
    tenant TEXT COLLATE "C" NOT NULL,
    recording_id TEXT COLLATE "C" NOT NULL,
    call_id TEXT COLLATE "C" NOT NULL,
    -- A hash of what readers see.
    revision TEXT NOT NULL,
    queue TEXT,
    language TEXT,
    problem TEXT,
    -- JSON arrays.
    agents TEXT NOT NULL,
    categories TEXT NOT NULL,
    turns TEXT NOT NULL,
    -- A JSON object with the position at which each former agent left the call.
    departures TEXT NOT NULL,
    PRIMARY KEY (tenant, recording_id)
);
CREATE INDEX live_transcripts_by_call ON live_transcripts (tenant, call_id, started_ms);

-- What was suggested to an agent at wrap-up. A row is deleted with its recording or its conversation.
CREATE TABLE stored_summaries (
    created_ms BIGINT NOT NULL,
    tenant TEXT COLLATE "C" NOT NULL,
    summary_id TEXT COLLATE "C" NOT NULL,
    -- `recording` or `conversation`.
    source TEXT COLLATE "C" NOT NULL,
    source_id TEXT COLLATE "C" NOT NULL,
    -- The ID of the call, or of the conversation's contact.
    call_id TEXT COLLATE "C" NOT NULL,
    agent TEXT COLLATE "C" NOT NULL,
    team TEXT COLLATE "C",
    queue TEXT COLLATE "C",
    -- `suggested`, `accepted`, `edited` or `dismissed`. It is NULL if only a disposition was suggested.
    state TEXT COLLATE "C",
    suggested_disposition TEXT COLLATE "C",
    -- A JSON array with the text and the citations of the reason, the outcome and the follow-up.
    statements TEXT NOT NULL,
    PRIMARY KEY (tenant, summary_id)
);
CREATE UNIQUE INDEX summaries_by_source ON stored_summaries (tenant, source_id, source, call_id, agent);
CREATE INDEX summaries_by_call ON stored_summaries (tenant, call_id);
CREATE INDEX summaries_by_time ON stored_summaries (tenant, created_ms);

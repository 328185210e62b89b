-- One row for each time that an agent changed the answer to a script field. A removed or erased answer has no value.
CREATE TABLE stored_script_answers (
    set_at TIMESTAMPTZ NOT NULL,
    tenant TEXT COLLATE "C" NOT NULL,
    call_id TEXT COLLATE "C" NOT NULL,
    field TEXT COLLATE "C" NOT NULL,
    label TEXT,
    format TEXT COLLATE "C",
    value TEXT,
    agent TEXT COLLATE "C",
    PRIMARY KEY (tenant, call_id, field, set_at)
);
CREATE INDEX script_answers_by_time ON stored_script_answers (tenant, set_at);

-- The addresses whose messages are stored without being routed. The message journal has every change.
CREATE TABLE blocked_senders (
    tenant TEXT COLLATE "C" NOT NULL,
    inbox TEXT COLLATE "C" NOT NULL,
    address TEXT COLLATE "C" NOT NULL,
    blocked_by TEXT,
    blocked_at TIMESTAMPTZ NOT NULL,
    PRIMARY KEY (tenant, inbox, address)
);

-- Who has written or got an e-mail in a thread besides its customer, so that an erasure finds them.
CREATE TABLE conversation_writers (
    conversation_id TEXT COLLATE "C" NOT NULL,
    email TEXT COLLATE "C" NOT NULL,
    tenant TEXT COLLATE "C" NOT NULL,
    PRIMARY KEY (conversation_id, email)
);
CREATE INDEX conversation_writers_by_email ON conversation_writers (tenant, email);

-- `service` for a message that passes the do-not-call entries for marketing, and otherwise NULL.
ALTER TABLE sms_messages ADD COLUMN purpose TEXT COLLATE "C";

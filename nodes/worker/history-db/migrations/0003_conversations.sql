-- The addresses whose messages are stored without being routed. The message journal has every change.
CREATE TABLE blocked_senders (
    tenant TEXT COLLATE "C" NOT NULL,
    inbox TEXT COLLATE "C" NOT NULL,
    address TEXT COLLATE "C" NOT NULL,
    blocked_by TEXT,
    blocked_at TIMESTAMPTZ NOT NULL,
    PRIMARY KEY (tenant, inbox, address)
);

-- `service` for a message that passes the do-not-call entries for marketing, and otherwise NULL.
ALTER TABLE sms_messages ADD COLUMN purpose TEXT COLLATE "C";

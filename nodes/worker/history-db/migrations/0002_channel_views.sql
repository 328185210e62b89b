-- The views that include chat, SMS and e-mail. The comments below generate the tables in docs/reference/history-schema.md, which
-- leave out a line with several columns.

-- One row per ended contact of any channel. In chat, SMS and e-mail, a contact lasts from the opening of a conversation to its closing. The view has the columns of [`contacts`](#contacts), and these. Added in cluster version 15.
CREATE VIEW all_contacts WITH (security_invoker) AS SELECT
    contact_id, call_id, tenant, direction, caller, caller_e164, number, queue, agent, team, outcome, ended_by,
    started_at, answered_at, ended_at, duration_ms, wait_ms, talk_ms, hold_ms, transfers, callback, language,
    sip_call_id, variables, disposition, recording_missed_reason, result,
    COALESCE(channel, 'voice') AS
    channel, -- `voice`, `chat`, `sms` or `email`. The columns below are NULL for a call.
    conversation_id, -- The conversation, which has the customer's address.
    inbox, -- The inbox in which the conversation arrived.
    first_message, -- The `number` of the contact's first message in `conversation_messages`.
    last_message, -- The `number` of its last message.
    messages_received, -- The number of messages from the customer.
    messages_sent, -- The number of replies.
    first_reply_at -- When the first reply was sent. NULL if there was none.
FROM stored_contacts;

-- One row per chat, SMS exchange or e-mail thread, whether it is open or closed. Added in cluster version 15.
CREATE VIEW conversations WITH (security_invoker) AS SELECT
    conversation_id, -- The ID that `cordctl conversation` prints.
    tenant, -- The tenant.
    inbox, -- The inbox in which the conversation arrived.
    channel, -- `chat`, `sms` or `email`.
    (SELECT s.state FROM conversation_states s WHERE s.conversation_id = c.conversation_id) AS
    state, -- `queued`, `offered`, `active`, `waiting-for-customer`, `wrap-up` or `closed`.
    (SELECT s.queue FROM conversation_states s WHERE s.conversation_id = c.conversation_id) AS
    queue, -- The current or last queue.
    (SELECT s.agent FROM conversation_states s WHERE s.conversation_id = c.conversation_id) AS
    agent, -- The current or last agent.
    address, -- The customer's address in the inbox: a visitor's random ID, a phone number, an e-mail address or the API's `from`.
    name, -- The customer's display name.
    email, -- The customer's e-mail address.
    phone, -- The customer's phone number in E.164 format.
    external_id, -- The customer's ID in a website's signed identity. The `from` of an API inbox is in `address`.
    verified, -- False if a visitor typed the name, the e-mail address or the phone number.
    subject, -- The subject.
    started_at, -- When the first message was stored.
    updated_at, -- When the last message was stored.
    last_message -- The `number` of the last message.
FROM stored_conversations c;

-- One row per message of a conversation, including internal notes. Added in cluster version 15.
CREATE VIEW conversation_messages WITH (security_invoker) AS SELECT
    conversation_id, -- The conversation.
    tenant, -- The tenant.
    number, -- The order within the conversation, starting at 1.
    kind, -- `customer`, `reply`, `note`, `auto-reply`, `automatic` (such as a bounce), `customer-left` or `rating`.
    author, -- The user or API token that wrote it.
    sent_at, -- When it was stored.
    text, -- The plain text. For an e-mail, it has no quoted text.
    NULLIF(rating, 0) AS
    rating, -- The score of a rating, from 1 to 5.
    delivery -- For a reply by SMS or e-mail: `queued`, `sending`, `sent`, `delivered`, `failed` or `unknown`.
FROM stored_conversation_messages;

-- The timeline of each contact of any channel. In chat, SMS and e-mail, `ring` is an offer and `talk` is the time with an agent, and there are also the kinds `waiting-for-customer` and `wrap-up`. The view has the columns of [`contact_segments`](#contact_segments), and this one. Added in cluster version 15.
CREATE VIEW all_contact_segments WITH (security_invoker) AS SELECT
    contact_id, call_id, tenant, position, kind, started_at, ended_at, duration_ms, queue, agent, target, result,
    within_threshold, short_abandon, requeued,
    COALESCE(channel, 'voice') AS
    channel -- The contact's channel.
FROM stored_segments;

-- The dispositions of every channel. In chat, SMS and e-mail, each agent has one row, whose `set_at` is the end of the contact's wrap-up. The view has the columns of [`dispositions`](#dispositions), and this one. Added in cluster version 15.
CREATE VIEW all_dispositions WITH (security_invoker) AS SELECT
    (SELECT c.contact_id FROM stored_contacts c
        WHERE c.tenant = d.tenant AND c.call_id = d.call_id AND c.started_at <= d.set_at
        ORDER BY c.started_at DESC LIMIT 1) AS contact_id,
    tenant, call_id, agent, team, disposition, note, set_at,
    COALESCE(channel, 'voice') AS
    channel -- The contact's channel.
FROM stored_dispositions d;

-- The survey scores of calls and the ratings of chats. The view has the columns of [`surveys`](#surveys), and this one. Added in cluster version 15.
CREATE VIEW all_surveys WITH (security_invoker) AS SELECT
    contact_id, call_id, tenant, queue, agent, score, answered_at,
    COALESCE(channel, 'voice') AS
    channel -- The contact's channel.
FROM stored_surveys;

-- The evaluations of every channel. The view has the columns of [`evaluations`](#evaluations), and this one. Added in cluster version 15.
CREATE VIEW all_evaluations WITH (security_invoker) AS SELECT
    evaluation_id, contact_id, call_id, tenant, call_started_at, agent, team, queue, form, form_version, evaluator, rule,
    state, created_at, due_at, submitted_at, submitted_by, CAST(score_hundredths AS DOUBLE PRECISION) / 100 AS score,
    critical_failure, passed,
    COALESCE(channel, 'voice') AS
    channel -- The contact's channel.
FROM stored_evaluations;

-- The answers in the evaluations of every channel. The view has the columns of [`evaluation_answers`](#evaluation_answers), and this one. Added in cluster version 15.
CREATE VIEW all_evaluation_answers WITH (security_invoker) AS SELECT
    a.evaluation_id, a.tenant, section, question, answer, CAST(a.score_hundredths AS DOUBLE PRECISION) / 100 AS score,
    a.critical_failure, COALESCE(e.channel, 'voice') AS
    channel -- The contact's channel.
FROM stored_evaluation_answers a JOIN stored_evaluations e ON e.evaluation_id = a.evaluation_id;

-- The notes in the evaluations of every channel. The view has the columns of [`evaluation_notes`](#evaluation_notes), and this one. Added in cluster version 15.
CREATE VIEW all_evaluation_notes WITH (security_invoker) AS SELECT
    note_id, n.evaluation_id, n.tenant, offset_ms, question, note, author, n.created_at,
    COALESCE(e.channel, 'voice') AS
    channel -- The contact's channel.
FROM stored_evaluation_notes n JOIN stored_evaluations e ON e.evaluation_id = n.evaluation_id;

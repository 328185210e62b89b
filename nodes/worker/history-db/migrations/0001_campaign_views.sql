-- The public schema of outbound campaigns. The rules of 0001_views.sql apply.

-- One row per outbound campaign.
CREATE VIEW campaigns WITH (security_invoker) AS SELECT
    campaign_id, -- The unique key.
    tenant, -- The tenant.
    campaign, -- The campaign's name.
    state, -- `stopped`, `running`, `paused` or `finished`.
    pause_reason, -- Why the campaign was paused automatically.
    state_changed_at -- When the state last changed.
FROM stored_campaigns;

-- One row per person on a campaign's list.
CREATE VIEW campaign_contacts WITH (security_invoker) AS SELECT
    campaign_id, -- The campaign.
    campaign_contact_id, -- The ID within the campaign.
    tenant, -- The tenant.
    name, -- The person's name.
    numbers, -- The E.164 numbers, separated by spaces.
    data, -- The imported values as a JSON object in text form.
    state, -- `pending`, `in-progress`, `done` or `do-not-call`.
    attempts, -- The attempts that count towards the campaign's limit.
    last_attempt_id, -- The latest ended attempt, ignoring those that were not dialled.
    callback_at, -- When a scheduled callback is due.
    callback_agent -- The agent for whom it is reserved.
FROM stored_campaign_contacts;

-- One row per attempt to call or text a campaign's contact.
CREATE VIEW campaign_attempts WITH (security_invoker) AS SELECT
    attempt_id, -- The ID, which is also the `call_id` of the call.
    campaign_id, -- The campaign.
    campaign_contact_id, -- The campaign's contact.
    tenant, -- The tenant.
    number, -- The E.164 number.
    outcome, -- Such as `answered`, `abandoned`, `no-answer`, `not-dialled` or `unknown`. NULL until the attempt has ended.
    reason, -- Why the attempt was not dialled, was cancelled or has an unknown outcome.
    disposition, -- The latest disposition.
    agent, -- The agent who was reserved or connected.
    started_at, -- When the contact was selected.
    dialled_at, -- When the number was dialled.
    answered_at, -- When the call was answered.
    ended_at, -- When the attempt ended.
    sip_status, -- The SIP status of a call that was not answered.
    answers -- The IVR variables as a JSON object in text form.
FROM stored_campaign_attempts;

-- One row per number on the do-not-call list.
CREATE VIEW do_not_call WITH (security_invoker) AS SELECT
    tenant, -- The tenant.
    number, -- The E.164 number.
    source, -- `user`, `marketing`, `registry`, `flow`, `disposition`, `sms`, `unwanted` (SIP 607), or `contact` or `sms-contact` if the contact opted out on another number.
    reason, -- Why the number is listed.
    added_by, -- The user or agent who added it.
    added_at -- When it was added.
FROM stored_do_not_call;

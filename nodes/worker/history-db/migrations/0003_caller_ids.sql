-- The caller ID of each campaign call, which 16 CFR 310.5(a)(2) requires. The rules of 0001_views.sql apply.
ALTER TABLE stored_campaign_attempts ADD COLUMN caller_id TEXT;

-- One row per attempt to call or text a campaign's contact.
CREATE OR REPLACE VIEW campaign_attempts WITH (security_invoker) AS SELECT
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
    answers, -- The IVR variables as a JSON object in text form.
    caller_id -- The [caller ID](../guides/campaigns/campaign-compliance.md#call-records) with which the call was placed. Added in cluster version 16, and NULL for earlier rows.
FROM stored_campaign_attempts;

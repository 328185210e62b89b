-- A role that `grant_history_access` has admitted reads the new view too, without another call. A leg is visible only
-- with its contact, so other roles gain nothing.
ALTER TABLE stored_call_legs ENABLE ROW LEVEL SECURITY;
CREATE POLICY visible_contacts ON stored_call_legs FOR SELECT USING (EXISTS (
    SELECT FROM stored_contacts c
    WHERE c.tenant = stored_call_legs.tenant AND c.call_id = stored_call_legs.call_id));
GRANT SELECT ON call_legs, stored_call_legs TO PUBLIC;

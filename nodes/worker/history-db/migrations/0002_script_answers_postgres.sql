-- A role that `grant_history_access` has admitted reads the new view too, without another call. An answer is visible
-- only with its contact, so other roles gain nothing.
ALTER TABLE stored_script_answers ENABLE ROW LEVEL SECURITY;
CREATE POLICY visible_contacts ON stored_script_answers FOR SELECT USING (EXISTS (
    SELECT FROM stored_contacts c
    WHERE c.tenant = stored_script_answers.tenant AND c.call_id = stored_script_answers.call_id));
GRANT SELECT ON script_answers, stored_script_answers TO PUBLIC;

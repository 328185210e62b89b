-- A role that `grant_history_access` has admitted reads the new views too, without another call. The views run with the
-- rights of their reader, and a series row is visible only with its contact, so other roles gain nothing.
ALTER TABLE stored_contact_series ENABLE ROW LEVEL SECURITY;
CREATE POLICY visible_contacts ON stored_contact_series FOR SELECT
    USING (EXISTS (SELECT FROM stored_contacts c WHERE c.contact_id = stored_contact_series.contact_id));
GRANT SELECT ON queue_visits, contact_series, stored_contact_series TO PUBLIC;

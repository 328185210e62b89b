-- The intent that a speech menu offered for an utterance, and that the caller did not accept.
ALTER TABLE stored_unmatched_utterances ADD COLUMN declined_intent TEXT COLLATE "C";

-- The running server and the database in which a real cluster last stored a call. In a copy, it names another one.
ALTER TABLE database_identity ADD COLUMN live_server TEXT;

-- The marker that workers have found in each folder that serves as a recording store.
CREATE TABLE store_folders (folder TEXT COLLATE "C" PRIMARY KEY, marker TEXT NOT NULL);

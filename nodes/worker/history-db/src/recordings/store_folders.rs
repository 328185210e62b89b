//! Remembers the markers of the folders that serve as recording stores, so that a worker that starts
//! alone can tell a missing mount (ADR 0115).

use crate::{Database, Error};

impl Database {
    /// Returns the marker that a folder has had.
    #[async_macros::boxed]
    pub async fn folder_marker(&self, folder: &str) -> Result<Option<String>, Error> {
        if !self.has_quarantine_schema().await? {
            return Ok(None);
        }
        let sql = "SELECT marker FROM store_folders WHERE folder = $1";
        Ok(self.fetch_status(sql, &[folder.into()]).await?.pop())
    }

    /// Notes a folder's marker. Returns false if the schema has no place for it yet.
    #[async_macros::boxed]
    pub async fn set_folder_marker(&self, folder: &str, marker: &str) -> Result<bool, Error> {
        if !self.has_quarantine_schema().await? {
            return Ok(false);
        }
        let sql = "INSERT INTO store_folders VALUES ($1, $2)
            ON CONFLICT (folder) DO UPDATE SET marker = excluded.marker";
        let mut tx = self.begin().await?;
        tx.execute(sql, &[folder.into(), marker.into()]).await?;
        tx.commit().await.map(|()| true)
    }
}

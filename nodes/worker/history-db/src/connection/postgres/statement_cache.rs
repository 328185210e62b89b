//! Keeps a connection's prepared statements for a few seconds (ADR 0112).
//!
//! Planning a lookup by key costs PostgreSQL several times as much as running it. However, a plan that
//! was made for a small table scans it, however large it grows, so no plan is kept for long.

use std::{
    collections::HashMap,
    sync::{Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use tokio_postgres::{Client, Statement, types::Type};

/// How long the statements are kept.
const LIFETIME: Duration = Duration::from_secs(5);
/// The most statements that are kept. The text of some depends on their values.
const STATEMENTS_MAX: usize = 256;

#[derive(Default)]
pub(super) struct StatementCache(Mutex<Entries>);

#[derive(Default)]
struct Entries {
    expires_at: Option<Instant>,
    /// A statement that has run only once is `None`.
    statements: HashMap<(String, Vec<Type>), Option<Statement>>,
}

impl StatementCache {
    /// Returns the prepared statement, or `None` on its first use. Preparing takes a round trip, which
    /// a statement that is not repeated soon would never make up for.
    pub(super) async fn get(
        &self,
        client: &Client,
        sql: &str,
        types: Vec<Type>,
        now: Instant,
    ) -> Result<Option<Statement>, tokio_postgres::Error> {
        let key = (sql.to_owned(), types);
        {
            let mut entries = self.entries();
            if entries.expires_at.is_none_or(|at| at <= now)
                || entries.statements.len() >= STATEMENTS_MAX
            {
                *entries = Entries { expires_at: Some(now + LIFETIME), ..Entries::default() };
            }
            match entries.statements.get(&key) {
                Some(Some(statement)) => return Ok(Some(statement.clone())),
                Some(None) => {}
                None => {
                    entries.statements.insert(key, None);
                    return Ok(None);
                }
            }
        }

        let statement = client.prepare_typed(sql, &key.1).await?;
        self.entries().statements.insert(key, Some(statement.clone()));
        Ok(Some(statement))
    }

    fn entries(&self) -> MutexGuard<'_, Entries> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        connection::postgres::PostgresConnection, database_url::Location, testing::TestDatabase,
    };

    #[tokio::test]
    async fn repeated_statements_are_prepared_until_they_expire() {
        let test = TestDatabase::postgres();
        let url: crate::DatabaseUrl = test.url().parse().expect("the URL is valid");
        let Location::Postgres(url) = url.0 else { panic!("the database is PostgreSQL") };
        let connection = PostgresConnection::open(&url, Duration::from_secs(60))
            .await
            .expect("the database works");
        let (client, cache, start) =
            (&connection.client, StatementCache::default(), Instant::now());
        let is_prepared = async |sql: &str, kind, after| {
            cache
                .get(client, sql, vec![kind], start + after)
                .await
                .expect("the database works")
                .is_some()
        };
        let on_server = async || {
            let rows = client.query_typed("SELECT 1 FROM pg_prepared_statements", &[]).await;
            rows.expect("the database works").len()
        };

        assert!(!is_prepared("SELECT $1", Type::TEXT, Duration::ZERO).await);
        assert!(is_prepared("SELECT $1", Type::TEXT, Duration::ZERO).await);
        assert!(is_prepared("SELECT $1", Type::TEXT, LIFETIME / 2).await);
        assert!(!is_prepared("SELECT $1", Type::INT8, LIFETIME / 2).await);
        assert_eq!(on_server().await, 1);

        assert!(!is_prepared("SELECT $1", Type::TEXT, LIFETIME).await);
        assert_eq!(on_server().await, 0);

        for number in 0..4 * STATEMENTS_MAX {
            is_prepared(&format!("SELECT $1, {}", number / 2), Type::TEXT, LIFETIME).await;
        }
        assert!(on_server().await <= STATEMENTS_MAX);
    }
}

//! A tenant's row in `journal_positions`.

use std::collections::{BTreeMap, BTreeSet};

use api_types::TenantName;

use crate::{Database, Error, Transaction, row};

/// How far a tenant's rows have got in the journal. A tenant without a row is at position 0.
#[derive(Debug, Clone, Default)]
pub(crate) struct PositionRow {
    pub(crate) position: u64,
    pub(crate) written_ms: u64,
    pub(crate) reported_position: u64,
    pub(crate) number_key: Vec<u8>,
    pub(crate) awaited: Option<AwaitedRecords>,
    /// True if the tenant has rows in `do_not_call_hashes`. It is not stored.
    pub(crate) has_number_hashes: bool,
}

sql_row! {
    /// The records that tell whom the dial permits that a rewind has lost were used for.
    #[derive(Debug, Clone)]
    pub(crate) struct AwaitedRecords: Encode {
        /// The cluster and the shard that received the permits.
        pub(crate) shard: String = "awaited_shard",
        /// The shard accepts none of the permits after this time.
        pub(crate) until_ms: u64 as Wrapping = "awaited_ms",
    }

    impl PositionRow: Encode {
        position: u64,
        written_ms: u64 as Time = "written_at",
        reported_position: u64,
        number_key: Vec<u8> as Hex,
        awaited: Option<AwaitedRecords>,
        ..Self::default()
    }

    struct TenantPosition {
        database: String = "i.id",
        tenant: TenantName = "$1",
        has_number_hashes: bool = "EXISTS (SELECT 1 FROM do_not_call_hashes h WHERE h.tenant = $1)",
        row: PositionRow as OrDefault,
    }

    struct StoredPosition { tenant: TenantName, position: u64 }
}

impl PositionRow {
    /// Returns the database's ID and the tenants' rows, or `None` if no tenant is given.
    pub(super) async fn read(
        tx: &mut Transaction,
        tenants: &[TenantName<&str>],
    ) -> Result<Option<(String, BTreeMap<TenantName, Self>)>, Error> {
        let sql = "SELECT p.@columns FROM database_identity i
            LEFT JOIN journal_positions p ON p.tenant = $1";
        let tenants: BTreeSet<_> = tenants.iter().copied().collect();
        let keys: Vec<_> = tenants.iter().map(|it| vec![(*it).into()]).collect();
        let rows: Vec<TenantPosition> = match keys.as_slice() {
            [key] => tx.fetch_by_key(sql, key).await?,
            _ => tx.fetch_each(sql, keys).await?,
        };

        let database = rows.first().map(|first| first.database.clone());
        let by_tenant =
            rows.into_iter().map(|TenantPosition { tenant, has_number_hashes, row, .. }| {
                (tenant, Self { has_number_hashes, ..row })
            });
        Ok(database.map(|database| (database, by_tenant.collect())))
    }

    pub(super) async fn all_positions(db: &Database) -> Result<BTreeMap<TenantName, u64>, Error> {
        let sql = "SELECT @columns FROM journal_positions";
        let rows: Vec<StoredPosition> = db.fetch_status(sql, &[]).await?;
        Ok(rows.into_iter().map(|row| (row.tenant, row.position)).collect())
    }

    pub(super) async fn write(
        &self,
        tx: &mut Transaction,
        tenant: TenantName<&str>,
    ) -> Result<(), Error> {
        let rows = vec![row::encode(self, [("tenant", tenant.into())])];
        tx.upsert("journal_positions", &["tenant"], &[], rows).await
    }
}

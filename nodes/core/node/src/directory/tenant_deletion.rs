//! Suspends a tenant, and deletes it from the directory when its grace period has ended (ADR 0169).
//!
//! The directory then remembers the tenant's name and number, and which other stores still have to
//! be emptied.

use std::sync::Arc;

use cluster_version::Feature;
use config::{ConfigKey, DocumentKind};
use proto::v1::{
    ChangeTenantDeletion, DeletedTenant, Document, Rejection, RejectionCode, TenantRow,
    TenantStore, Tombstone, change_tenant_deletion::Step,
};

use super::{
    Directory, ProvisionedChanges, config_version_cache::ConfigVersionCache,
    gateway_config_view::GatewayConfigPart, reject, tenant_registry::tenant_row_name,
};

impl Directory {
    /// Returns the tenants that are waiting for their deletion.
    pub fn suspended_tenants(&self) -> impl Iterator<Item = &TenantRow> {
        self.tenants().filter(|row| row.delete_at_ms > 0)
    }

    /// Returns each deleted tenant's last row, and the progress of its deletion.
    pub fn deleted_tenants(&self) -> impl Iterator<Item = (&TenantRow, &DeletedTenant)> {
        self.deleted_tenants.iter().filter_map(|deleted| Some((deleted.row.as_ref()?, deleted)))
    }

    pub(super) fn change_tenant_deletion(
        &mut self,
        change: ChangeTenantDeletion,
    ) -> Result<Vec<GatewayConfigPart>, Rejection> {
        let why = "deleting a tenant requires cluster version 16; run `cordctl upgrade finish`";
        self.require(Feature::TenantDeletion, why)?;
        let ChangeTenantDeletion { tenant, by, step } = change;

        match step.ok_or_else(|| reject(RejectionCode::Invalid, "the step is missing"))? {
            Step::ScheduleAtMs(at_ms) => self.schedule_deletion(&tenant, at_ms.max(1), by),
            Step::Cancel(_) => {
                self.suspended_tenant(&tenant)?;
                self.schedule_deletion(&tenant, 0, String::new())
            }
            Step::DeleteAtPosition(position) => self.delete_tenant(&tenant, position),
            Step::Emptied(store) => {
                let is_named =
                    |it: &&mut DeletedTenant| it.row.as_ref().is_some_and(|row| row.name == tenant);
                if let Some(deleted) = self.deleted_tenants.iter_mut().find(is_named) {
                    deleted.pending.retain(|pending| *pending != store);
                }
                return Ok(Vec::new());
            }
        }?;
        // A suspension concerns all of a tenant's numbers and phones.
        Ok(vec![GatewayConfigPart::Everything])
    }

    /// Takes over the deleted tenants of a backup. The new cluster's shards never had them.
    pub(super) fn restore_deleted_tenants(&mut self, mut saved: Vec<DeletedTenant>) {
        for deleted in &mut saved {
            deleted.pending.retain(|store| *store != i32::from(TenantStore::Shard));
        }
        self.deleted_tenants = saved;
    }

    fn schedule_deletion(&mut self, name: &str, at_ms: u64, by: String) -> Result<(), Rejection> {
        let row = self.tenants.rows.values_mut().find(|row| row.name == name);
        let row = row.filter(|row| !row.tenant_name().is_default());
        let row =
            row.ok_or_else(|| reject(RejectionCode::Invalid, "there is no such tenant to delete"))?;
        (row.delete_at_ms, row.deleted_by) = (at_ms, by);
        self.changes += 1;
        Ok(())
    }

    fn suspended_tenant(&self, name: &str) -> Result<&TenantRow, Rejection> {
        let why = match self.deleted_tenants().any(|(row, _)| row.name == name) {
            true => "the tenant has already been deleted",
            false => "no deletion of this tenant is scheduled",
        };
        let row = self.suspended_tenants().find(|row| row.name == name);
        row.ok_or_else(|| reject(RejectionCode::WrongState, why))
    }

    fn delete_tenant(&mut self, name: &str, position: u64) -> Result<(), Rejection> {
        let row = self.suspended_tenant(name)?.clone();
        let is_due = row.delete_at_ms <= self.retention_time_ms(self.at_ms);
        let is_moving = row.moving_to != 0 || row.moving_from != 0;
        if !is_due
            || is_moving
            || self.journal.position(name) != position
            || self.journal.is_suspended(name)
        {
            return Err(reject(
                RejectionCode::Stale,
                "the tenant has changed since it was checked",
            ));
        }

        let count =
            |kind| DocumentKind::from_name(kind).map_or(0, |kind| self.documents.count(kind, name));
        let has_objects =
            self.recording_tenant(row.tenant_name()).is_some_and(|it| !it.keys.is_empty())
                || count("Inbox") + count("SmsProvider") > 0;
        let stores = [
            (TenantStore::Shard, true),
            (TenantStore::Database, self.history_database().is_some()),
            (TenantStore::Recordings, has_objects),
        ];
        let pending = stores.into_iter().filter(|it| it.1).map(|it| it.0.into()).collect();

        // No random number is needed, because a tenant's number is deleted only once.
        let id = u64::MAX - u64::from(row.number);
        self.add_tombstone(Tombstone {
            id,
            tenant: name.to_owned(),
            is_whole_tenant: true,
            ..Tombstone::default()
        })?;
        self.remove_documents_of(name);
        self.remove_tables_of(&row);
        self.tenants.rows.remove(&row.number);
        self.changes += 1;

        let subject = format!("the tenant {name} was deleted, as {} had requested", row.deleted_by);
        self.deleted_tenants.push(DeletedTenant {
            row: Some(row),
            deleted_at_ms: self.at_ms,
            pending,
        });
        self.audit_own_action("Tenants.Delete", &subject)
    }

    /// Removes a tenant's documents with their history, and what belongs to them.
    fn remove_documents_of(&mut self, name: &str) {
        let is_own = |document: &Document| tenant_row_name(document) == name;
        let own = self.documents.after(None).filter(|(_, document)| is_own(document));
        let keys: Vec<ConfigKey> = own.map(|(key, _)| key.clone()).collect();
        self.config_history.forget(&self.documents, is_own);

        let documents = Arc::make_mut(&mut self.documents);
        for key in &keys {
            documents.remove(key);
            self.prune_marks.unmark(key);
        }
        // An agent's name is free for other tenants now, so nothing may remain under it.
        for user in keys.into_iter().filter(|key| key.kind.name == "Agent") {
            self.password_links.remove(&user.name);
            self.accounts.totp_seeds.remove(&user.name);
            self.revoked_sessions.revoke(user.name, 0, self.at_ms);
        }

        self.version += 1;
        self.provisioned = ProvisionedChanges::default();
        self.recent_configs = ConfigVersionCache::starting_at(self.version, &self.documents);
        self.sync_report_deliveries();
        self.prune_tts_results();
    }

    fn remove_tables_of(&mut self, row: &TenantRow) {
        let name = row.name.as_str();
        let tenant = row.tenant_name();
        self.accounts.former_users.remove_tenant(name);
        self.accounts.activity.remove_tenant(name);
        self.api_tokens.remove_tenant(name);
        self.desk_displays.remove_tenant(name);
        self.login_passwords.remove_tenant(name);
        self.sso.remove_tenant(name);

        self.campaigns.remove_tenant(tenant);
        self.inboxes.remove_tenant(tenant);
        self.webhooks.remove_tenant(tenant);
        self.flow_drafts.remove_tenant(name);
        self.preferences.remove_tenant(name);
        self.idempotency.remove_tenant(row.number);

        self.journal.remove_tenant(name);
        self.losses.retain(|loss| loss.tenant != name);
        self.recording_keys.remove_tenant(row.number);
        self.retention_changes.remove_tenant(name);
        self.secrets.remove_tenant(name);
        self.secret_protection.remove_tenant(name);
    }
}

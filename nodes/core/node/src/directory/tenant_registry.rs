//! Stores which shard hosts each tenant, and the progress of moving a tenant to another shard.
//!
//! A move has three steps: `Begin`, then either `Arrived` or `Failed`, and finally `Done` once the
//! unused copy is deleted. A move can never commit both `Arrived` and `Failed`, so retries cannot
//! make a tenant active on two shards.

use std::{collections::BTreeMap, sync::Arc};

use api_types::TenantName;
use auth::{ApiTokenStore, LoginPasswords, NoticesAndWallboards, SsoBindings};
use cluster_version::Feature;
use proto::v1::{
    ConfigVersion, DirectorySnapshot, Document, MoveStep, MoveTenant, Rejection, RejectionCode,
    RestoreDirectory, TenantRow, document,
};

use super::{
    ConfigHistory, Directory, audit_log::AuditLog, config_version_cache::ConfigVersionCache,
    directory_snapshot::restore_prune_marks, reject,
};
use crate::shard_tenants::{DEFAULT_TENANT, FIRST_INSTALLED_TENANT};

/// Maximum number of tenants in a cluster.
const TENANTS_MAX: usize = config::limits::TENANTS_MAX;

/// Amount by which restoring a backup increases a tenant's move counter. A restore is carried out
/// as two moves: one removes any empty tenant from the target shard, and one installs the restored
/// tenant.
pub const RESTORE_MOVE_INCREMENT: u64 = 2;

/// The cluster's tenants, by number. The default tenant `main` exists from bootstrap on, but
/// snapshots include it only if the cluster version supports tenants.
#[derive(Debug, Default, Clone, PartialEq)]
pub(super) struct TenantRegistry {
    pub(super) rows: BTreeMap<u32, TenantRow>,
}

impl TenantRegistry {
    pub(super) fn save(&self, snapshot: &mut DirectorySnapshot) {
        snapshot.tenants = self.rows.values().cloned().collect();
    }

    pub(super) fn restore(snapshot: &mut DirectorySnapshot) -> Self {
        let rows = std::mem::take(&mut snapshot.tenants);
        Self { rows: rows.into_iter().map(|row| (row.number, row)).collect() }
    }
}

/// Returns the name of the tenant that owns a document. For a `Tenant` document, that is its own
/// name.
#[must_use]
pub fn document_tenant(document: &Document) -> TenantName<&str> {
    TenantName::new(tenant_row_name(document))
}

/// Returns the `TenantRow::name` of a document's tenant, which the state machine stores.
pub(super) fn tenant_row_name(document: &Document) -> &str {
    match &document.kind {
        Some(document::Kind::TenantItself(tenant)) => &tenant.name,
        _ => TenantName::new(&document.tenant).display_name(),
    }
}

/// Records one step of a tenant's move to another shard in `row`. Returns false if the step had
/// already been recorded. `Arrived` and `Failed` exclude each other, so whichever comes second is
/// rejected.
///
/// # Errors
/// Rejects a step that belongs to another move or is out of order.
pub fn apply_move_step(row: &mut TenantRow, step: &MoveTenant) -> Result<bool, Rejection> {
    if step.step() != MoveStep::Begin && row.r#move != step.r#move {
        return Err(reject(
            RejectionCode::Stale,
            "the request is out of date: it belongs to a different attempt to move the tenant between shards",
        ));
    }
    match step.step() {
        MoveStep::Begin => {
            row.r#move += 1;
            (row.moving_to, row.own) = (step.to, row.own || step.own);
        }
        MoveStep::Arrived if row.moving_from != 0 => return Ok(false),
        MoveStep::Arrived if row.moving_to != 0 && !row.failing => {
            (row.moving_from, row.shard, row.moving_to) = (row.shard, row.moving_to, 0);
        }
        MoveStep::Failed if row.failing => return Ok(false),
        MoveStep::Failed if row.moving_to != 0 => row.failing = true,
        MoveStep::Done if row.moving_from != 0 => row.moving_from = 0,
        MoveStep::Done if row.failing => (row.moving_to, row.failing) = (0, false),
        MoveStep::Done if row.moving_to == 0 => return Ok(false),
        MoveStep::Unspecified => {
            return Err(reject(
                RejectionCode::Invalid,
                "invalid request to move a tenant between shards: the request does not say which phase of the \
                 move to run",
            ));
        }
        MoveStep::Arrived | MoveStep::Failed | MoveStep::Done => {
            let detail = format!("the move of tenant {} has not reached this step", row.name);
            return Err(reject(RejectionCode::WrongState, &detail));
        }
    }
    Ok(true)
}

impl Directory {
    /// Returns the tenants, ordered by number.
    pub fn tenants(&self) -> impl Iterator<Item = &TenantRow> {
        self.tenants.rows.values()
    }

    /// Returns when a tenant was created, or 0 if that is unknown. Audit records and configuration
    /// versions from before that time are not the tenant's, even if they have its name.
    pub fn tenant_created_at_ms(&self, tenant: TenantName<&str>) -> u64 {
        self.tenants().find(|row| row.tenant_name() == tenant).map_or(0, |row| row.created_at_ms)
    }

    /// Returns the shard of each tenant.
    #[must_use]
    pub fn tenant_shards(&self) -> BTreeMap<u32, u32> {
        self.tenants().map(|row| (row.number, row.shard)).collect()
    }

    /// Returns each tenant's number by its wire name.
    pub(super) fn tenant_numbers(&self) -> BTreeMap<&str, u32> {
        self.tenants().map(|row| (row.tenant_name().wire_name(), row.number)).collect()
    }

    /// Creates the `main` tenant if the cluster is bootstrapped and lacks it.
    pub(super) fn ensure_main_tenant(&mut self) {
        if self.identity.is_some() {
            self.tenants.rows.entry(DEFAULT_TENANT).or_insert_with(|| TenantRow {
                number: DEFAULT_TENANT,
                name: TenantName::DEFAULT.display_name().into(),
                shard: DEFAULT_TENANT,
                documents: self.version,
                ..TenantRow::default()
            });
        }
    }

    /// Forces every tenant's whole configuration to be sent to it again.
    pub(super) fn reconfigure_all_tenants(&mut self) {
        self.version += 1;
        self.recent_configs = ConfigVersionCache::starting_at(self.version, &self.documents);
        self.tenants.rows.values_mut().for_each(|row| row.documents = self.version);
    }

    /// Marks the tenant of a changed configuration document as needing an update, creating the
    /// tenant if it is new.
    pub(super) fn mark_tenants_changed(&mut self, document: &Document) {
        let (version, name) = (self.version, tenant_row_name(document));
        if let Some(document::Kind::TenantItself(tenant)) = &document.kind {
            self.place_tenant(name, tenant.placement == "own");
        }
        // Time zones, countries and emergency numbers are shared by all tenants.
        let all = match document.kind {
            Some(document::Kind::Zone(_) | document::Kind::Country(_)) => true,
            Some(document::Kind::Centre(_)) => {
                document.tenant.is_empty()
                    && Feature::TransferPermissions.is_enabled(self.cluster_version)
            }
            _ => false,
        };
        for row in self.tenants.rows.values_mut().filter(|row| all || row.name == name) {
            row.documents = version;
        }
    }

    /// Registers a new tenant and assigns it to the least loaded shard. For an existing tenant, it
    /// only updates whether a dedicated shard is wanted, and does not move the tenant.
    fn place_tenant(&mut self, name: &str, wants_dedicated: bool) {
        if let Some(known) = self.tenants.rows.values_mut().find(|row| row.name == name) {
            known.own = wants_dedicated;
            return;
        }
        if self.tenants.rows.len() >= TENANTS_MAX {
            return;
        }
        let shard = self.least_loaded(wants_dedicated);
        let number = self.free_number(shard);
        let stores_creation = Feature::UserAccounts.is_enabled(self.cluster_version);
        let row = TenantRow {
            number,
            name: name.to_owned(),
            shard,
            own: wants_dedicated,
            created_at_ms: if stores_creation { self.at_ms } else { 0 },
            ..TenantRow::default()
        };
        self.tenants.rows.insert(number, row);
        self.changes += 1;
    }

    /// Chooses the shard for a new tenant, which is normally the one with the fewest tenants.
    /// Shards that are dedicated to another tenant are avoided. If `wants_dedicated` is set, an
    /// empty shard is preferred.
    fn least_loaded(&self, wants_dedicated: bool) -> u32 {
        let shards = self.identity.iter().flat_map(|identity| &identity.shards).copied();
        let load = |shard: u32| {
            let on_shard =
                self.tenants().filter(|row| row.shard == shard || row.moving_to == shard);
            on_shard.fold((false, 0), |(dedicated, count), row| (dedicated || row.own, count + 1))
        };
        let best = shards.min_by_key(|&shard| {
            let (dedicated, count) = load(shard);
            (dedicated || (wants_dedicated && count > 0), count, shard)
        });
        best.unwrap_or(DEFAULT_TENANT)
    }

    /// Returns the tenant number for a new tenant on `shard`. Each shard is created with an empty
    /// tenant that has the shard's number, and the first real tenant takes it over. Later tenants
    /// get numbers from `FIRST_INSTALLED_TENANT` upwards.
    fn free_number(&self, shard: u32) -> u32 {
        let used =
            || self.tenants().chain(self.deleted_tenants().map(|it| it.0)).map(|row| row.number);
        if shard < FIRST_INSTALLED_TENANT && used().all(|number| number != shard) {
            return shard;
        }
        let last = used().max().unwrap_or(0);
        last.max(FIRST_INSTALLED_TENANT - 1) + 1
    }

    pub(super) fn move_tenant(&mut self, step: &MoveTenant) -> Result<(), Rejection> {
        if step.step() == MoveStep::Begin
            && let Some(why) = self.move_rejection_reason(step)
        {
            return Err(reject(RejectionCode::WrongState, &why));
        }
        let Some(row) = self.tenants.rows.get_mut(&step.tenant) else {
            return Err(reject(RejectionCode::Invalid, "there is no such tenant"));
        };
        self.changes += u64::from(apply_move_step(row, step)?);
        Ok(())
    }

    fn move_rejection_reason(&self, step: &MoveTenant) -> Option<String> {
        let row = self.tenants.rows.get(&step.tenant)?;
        let (name, to) = (&row.name, step.to);
        if row.moving_to != 0 || row.moving_from != 0 {
            return Some(format!("tenant {name} is already moving to another shard"));
        }
        if row.shard == to {
            return Some(format!("tenant {name} is already on shard {to}"));
        }
        if !self.identity.as_ref().is_some_and(|identity| identity.shards.contains(&to)) {
            return Some(format!("shard {to} does not exist or cannot host tenants"));
        }
        let mut on_target = self.tenants().filter(|other| {
            other.number != row.number
                && (other.shard == to || other.moving_to == to || other.moving_from == to)
        });
        if step.own || row.own {
            return on_target.next().map(|other| {
                format!(
                    "tenant {} is on shard {to}, but {name} requires a dedicated shard",
                    other.name
                )
            });
        }
        let dedicated = on_target.find(|other| other.own && other.moving_from != to);
        dedicated.map(|other| {
            format!(
                "tenant {} uses shard {to} as its dedicated shard; choose another shard",
                other.name
            )
        })
    }

    /// Returns true if the cluster was restored as a rehearsal (ADR 0161).
    #[must_use]
    pub const fn is_rehearsal(&self) -> bool {
        self.is_rehearsal
    }

    /// Restores the documents and tenants from a backup. This cluster keeps its own identity and
    /// secret.
    pub(super) fn restore_backup(&mut self, restore: &RestoreDirectory) -> Result<(), Rejection> {
        // All checks come before the first change, because a rejected entry must change nothing.
        if self.identity.is_none() {
            return Err(reject(
                RejectionCode::WrongState,
                "the cluster is not bootstrapped yet; start a quorum of nodes and try again",
            ));
        }
        if !self.documents.is_empty() {
            return Err(reject(
                RejectionCode::WrongState,
                "the cluster is already configured; restore into a new, empty cluster",
            ));
        }
        if self.has_recording_keys() {
            return Err(reject(
                RejectionCode::WrongState,
                "the cluster has recording keys, which a restore would replace; restore into a new, \
                 empty cluster",
            ));
        }

        let Ok(mut saved) = prost::Message::decode(restore.snapshot.as_slice())
            .map(|saved: DirectorySnapshot| saved)
        else {
            return Err(reject(
                RejectionCode::Invalid,
                "cannot decode the configuration in the backup",
            ));
        };
        let tenants = TenantRegistry::restore(&mut saved);

        // Check that the cluster has the shards that the backup needs. A tenant numbered below
        // `FIRST_INSTALLED_TENANT` can be restored only onto the shard with the same number.
        let shards = self.identity.as_ref().map_or(&[][..], |identity| &identity.shards);
        let lacks_shard =
            |row: &TenantRow| row.number < FIRST_INSTALLED_TENANT && !shards.contains(&row.number);
        if let Some(row) = tenants.rows.values().find(|row| lacks_shard(row)) {
            let detail = format!(
                "tenant {} needs shard {}, which does not exist; add shards with `cordctl shard add` first",
                row.name, row.number
            );
            return Err(reject(RejectionCode::WrongState, &detail));
        }

        // Use a configuration version above both this cluster's and the backup's, so that existing
        // tenants see it as new and are reconfigured.
        self.version = self.version.max(saved.version) + 1;
        self.is_rehearsal |= restore.is_rehearsal;
        if Feature::ConfigHistory.is_enabled(self.cluster_version) {
            self.prune_marks = restore_prune_marks(&mut saved);
            let number = self.version;
            let by = restore.by.clone();
            let documents = u32::try_from(saved.documents.len()).unwrap_or(u32::MAX);
            let history_entry =
                ConfigVersion { number, at_ms: self.at_ms, by, documents, ..Default::default() };
            self.config_history = match Feature::FullRestore.is_enabled(self.cluster_version) {
                true => ConfigHistory::restore(&mut saved).continued(ConfigVersion {
                    note: "restored from a backup".into(),
                    ..history_entry
                }),
                false => ConfigHistory::starting_at(history_entry),
            };
        }

        // Restore only what the cluster version enables, so that nodes of two releases reach the
        // same state.
        if Feature::FullRestore.is_enabled(self.cluster_version) {
            self.audit.prepend(AuditLog::restore(&mut saved));
            self.desk_displays = NoticesAndWallboards::restore(&mut saved);
            self.sso = SsoBindings::restore(&mut saved);
            self.statistics_gaps =
                [saved.statistics_gaps.as_slice(), &restore.statistics_gaps].concat();
        }
        self.webhooks = super::webhook_registry::WebhookRegistry::restore(&mut saved);
        self.campaigns = super::creation_times::CreationTimes::restore(&mut saved.campaigns);
        self.inboxes = super::creation_times::CreationTimes::restore(&mut saved.inboxes);
        self.recording_keys = super::recording_keys::RecordingKeyStore::restore(&mut saved);
        if Feature::ApiTokens.is_enabled(self.cluster_version) {
            self.api_tokens = ApiTokenStore::restore(&mut saved);
        }
        if Feature::LoginPasswords.is_enabled(self.cluster_version) {
            self.login_passwords = LoginPasswords::restore(&mut saved);
        }
        if Feature::FlowDrafts.is_enabled(self.cluster_version) {
            self.flow_drafts = super::flow_drafts::FlowDrafts::restore(&mut saved);
        }
        if Feature::Preferences.is_enabled(self.cluster_version) {
            self.preferences = super::user_preferences::PreferenceStore::restore(&mut saved);
        }
        let has_identities = Feature::UserIdentities.is_enabled(self.cluster_version);
        if has_identities {
            self.accounts = super::directory_snapshot::restore_accounts(&mut saved);
        }
        self.restore_tts_results(std::mem::take(&mut saved.sounds));
        self.retention_changes = super::retention_changes::RetentionChanges::restore(&mut saved);

        // The retention history, the cache and the report deliveries derive from the documents.
        self.documents = Arc::new(saved.documents.into_iter().collect());
        self.adopt_retention_history(saved.rules);
        if has_identities {
            self.end_provisioned_passwords();
        }
        if !Feature::UserIdentities.is_enabled(saved.rules) {
            self.adopt_former_users();
        }
        self.recent_configs = ConfigVersionCache::starting_at(self.version, &self.documents);
        self.sync_report_deliveries();

        tenants.rows.into_values().for_each(|row| self.restore_tenant(row));
        self.restore_deleted_tenants(saved.deleted_tenants);
        self.restore_journal(journal::Journal::restore(saved.journal));
        self.continue_time_of_backup(saved.at_ms, saved.time_jump.unwrap_or_default());
        self.changes += 1;
        Ok(())
    }

    /// Registers a tenant from a backup. Its higher move counter lets the restored state replace
    /// what its shard has.
    fn restore_tenant(&mut self, saved: TenantRow) {
        let number = saved.number;
        if number == DEFAULT_TENANT {
            self.ensure_main_tenant();
            if let Some(main) = self.tenants.rows.get_mut(&DEFAULT_TENANT) {
                main.r#move = saved.r#move.max(main.r#move) + RESTORE_MOVE_INCREMENT;
                main.documents = self.version;
            }
            return;
        }

        // This cluster may have other shards than the one that was backed up.
        let shard =
            if number < FIRST_INSTALLED_TENANT { number } else { self.least_loaded(saved.own) };
        let row = TenantRow {
            number,
            name: saved.name,
            shard,
            own: saved.own,
            created_at_ms: saved.created_at_ms,
            delete_at_ms: saved.delete_at_ms,
            deleted_by: saved.deleted_by,
            r#move: saved.r#move + RESTORE_MOVE_INCREMENT,
            documents: self.version,
            ..TenantRow::default()
        };
        self.tenants.rows.insert(number, row);
    }
}

#[cfg(test)]
mod tests {
    use proto::v1::{
        Agent, DirectoryEntry, SetWallboard, SsoBinding, Wallboard, directory_entry::Kind,
    };

    use super::*;
    use crate::directory::tests::{at_cluster_version, put};

    #[test]
    fn a_restore_keeps_wallboard_links_and_sso_bindings_from_version_14_on() {
        let entry = |kind| DirectoryEntry { at_ms: 9, id: None, kind: Some(kind) };
        let mut saved = at_cluster_version(Feature::FullRestore.since());
        let anna = document::Kind::Agent(Agent { name: "anna".into(), ..Agent::default() });
        saved
            .apply(put(saved.version(), vec![Document { kind: Some(anna), ..Document::default() }]))
            .expect("the write is accepted");
        let screen = Some(Wallboard { name: "hall".into(), id: 7, ..Wallboard::default() });
        saved
            .apply(entry(Kind::SetScreen(SetWallboard { screen, end: false })))
            .expect("the wallboard link is created");
        let binding = SsoBinding {
            agent: "anna".into(),
            issuer: "i".into(),
            subject: "s".into(),
            ..SsoBinding::default()
        };
        saved.apply(entry(Kind::BindSso(binding))).expect("the SSO binding is created");
        let snapshot = saved.begin_backup(|_| "signed".into()).finish();
        for (cluster_version, token, agent) in [
            (Feature::FullRestore.since(), Some("signed"), Some("anna")),
            (Feature::FullRestore.since() - 1, None, None),
        ] {
            let mut restored = at_cluster_version(cluster_version);
            let restore =
                RestoreDirectory { snapshot: snapshot.clone(), ..RestoreDirectory::default() };
            restored.apply(entry(Kind::Restore(restore))).expect("the snapshot is restored");
            assert_eq!(
                restored.desk_displays.wallboard(7).map(|screen| screen.token.as_str()),
                token
            );
            assert_eq!(restored.sso.agent("", "i", "s"), agent);
            assert_eq!(
                Directory::restore(&restored.save()).expect("the snapshot can be restored"),
                restored
            );
        }
    }
}

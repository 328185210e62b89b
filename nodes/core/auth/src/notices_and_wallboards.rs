//! Stores each tenant's wallboard links, and the notices that supervisors post to agents in the web
//! application.

use std::{collections::BTreeMap, sync::Arc};

use proto::v1::{DirectorySnapshot, Notice, Wallboard};

/// The notices that supervisors have posted to agents, and the links that open a wallboard without
/// a login. Later changes do not affect an existing clone.
#[derive(Debug, Default, Clone, PartialEq)]
pub struct NoticesAndWallboards(Arc<NoticeAndWallboardRows>);

#[derive(Debug, Default, Clone, PartialEq)]
struct NoticeAndWallboardRows {
    notices: BTreeMap<(String, String), Notice>,
    wallboards: BTreeMap<(String, String), Wallboard>,
}

impl NoticesAndWallboards {
    /// Returns a Raft snapshot of the cluster configuration in which only the supervisor notices
    /// and wallboard links are filled in.
    pub fn save(&self) -> DirectorySnapshot {
        DirectorySnapshot {
            notices: self.0.notices.values().cloned().collect(),
            screens: self.0.wallboards.values().cloned().collect(),
            ..DirectorySnapshot::default()
        }
    }

    /// Moves the supervisor notices and wallboard links out of a Raft snapshot of the cluster
    /// configuration.
    pub fn restore(snapshot: &mut DirectorySnapshot) -> Self {
        let (notices, wallboards) =
            (std::mem::take(&mut snapshot.notices), std::mem::take(&mut snapshot.screens));
        Self(Arc::new(NoticeAndWallboardRows {
            notices: notices
                .into_iter()
                .map(|row| ((row.tenant.clone(), row.by.clone()), row))
                .collect(),
            wallboards: wallboards
                .into_iter()
                .map(|row| ((row.tenant.clone(), row.name.clone()), row))
                .collect(),
        }))
    }

    /// Returns the unexpired supervisor notices for a team of a tenant, newest first.
    pub fn notices(&self, tenant: &str, team: &str, now_ms: u64) -> Vec<&Notice> {
        let is_for = |notice: &Notice| {
            notice.teams.is_empty() || notice.teams.iter().any(|named| named == team)
        };
        let all =
            self.0.notices.values().filter(|row| row.tenant == tenant && row.until_ms > now_ms);
        let mut matching: Vec<&Notice> = all.filter(|notice| is_for(notice)).collect();
        matching.sort_by_key(|notice| std::cmp::Reverse(notice.at_ms));
        matching
    }

    /// Returns a tenant's wallboard links.
    pub fn wallboards(&self, tenant: &str) -> impl Iterator<Item = &Wallboard> {
        self.0.wallboards.values().filter(move |row| row.tenant == tenant)
    }

    /// Returns the wallboard link with this ID.
    pub fn wallboard(&self, id: u64) -> Option<&Wallboard> {
        self.0.wallboards.values().find(|row| row.id == id)
    }

    /// Replaces a supervisor's notice to agents, or withdraws it if the text is empty.
    pub fn set_notice(&mut self, notice: Notice) {
        let key = (notice.tenant.clone(), notice.by.clone());
        let notices = &mut Arc::make_mut(&mut self.0).notices;
        if notice.text.is_empty() {
            notices.remove(&key);
        } else {
            notices.insert(key, notice);
        }
    }

    /// Adds a wallboard link.
    pub fn add_wallboard(&mut self, link: Wallboard) {
        Arc::make_mut(&mut self.0)
            .wallboards
            .insert((link.tenant.clone(), link.name.clone()), link);
    }

    /// Revokes a tenant's wallboard link.
    pub fn remove_wallboard(&mut self, tenant: String, name: String) {
        Arc::make_mut(&mut self.0).wallboards.remove(&(tenant, name));
    }

    /// Removes the supervisor notices that have expired.
    pub fn expire(&mut self, now_ms: u64) {
        if self.0.notices.values().any(|row| row.until_ms <= now_ms) {
            Arc::make_mut(&mut self.0).notices.retain(|_, row| row.until_ms > now_ms);
        }
    }

    /// Forgets a deleted tenant.
    pub fn remove_tenant(&mut self, tenant: &str) {
        let rows = Arc::make_mut(&mut self.0);
        rows.notices.retain(|key, _| key.0 != tenant);
        rows.wallboards.retain(|key, _| key.0 != tenant);
    }
}

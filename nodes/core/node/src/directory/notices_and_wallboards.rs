//! Applies the log entries that change a tenant's announcements and wallboard links.

use cluster_version::Feature;
use proto::v1::{Notice, Rejection, RejectionCode, SetWallboard, Wallboard};

use super::{Directory, reject};

/// Maximum number of wallboard links per tenant.
const WALLBOARDS_MAX: usize = 100;

impl Directory {
    pub(super) fn set_notice(&mut self, notice: Notice) -> Result<(), Rejection> {
        self.require_desk_support()?;
        self.desk_displays.set_notice(Notice { at_ms: self.at_ms, ..notice });
        Ok(())
    }

    pub(super) fn set_wallboard(&mut self, set: SetWallboard) -> Result<(), Rejection> {
        self.require_desk_support()?;
        let screen = set.screen.unwrap_or_default();
        let (links, at_ms) = (&mut self.desk_displays, self.at_ms);
        let count = links.wallboards(&screen.tenant).count();
        let is_known = links.wallboards(&screen.tenant).any(|link| link.name == screen.name);
        match (set.end, is_known) {
            (true, true) => {
                let user = format!("{}{}", auth::WALLBOARD_USER_PREFIX, screen.name);
                self.accounts.activity.remove(&screen.tenant, user);
                links.remove_wallboard(screen.tenant, screen.name);
            }
            (true, false) => {
                return Err(reject(
                    RejectionCode::WrongState,
                    "there is no wallboard link with this name",
                ));
            }
            (false, true) => {
                return Err(reject(
                    RejectionCode::WrongState,
                    "a wallboard link with this name already exists; choose another name",
                ));
            }
            (false, false) if count >= WALLBOARDS_MAX => {
                return Err(reject(
                    RejectionCode::LimitReached,
                    "the tenant has the maximum number of wallboard links; revoke one first",
                ));
            }
            (false, false) => links.add_wallboard(Wallboard { at_ms, ..screen }),
        }
        Ok(())
    }

    fn require_desk_support(&self) -> Result<(), Rejection> {
        let why = "wallboard links and announcements require cluster version 12; run `cordctl upgrade finish`";
        self.require(Feature::Desk, why)
    }
}

#[cfg(test)]
mod tests {
    use auth::NoticesAndWallboards;
    use proto::v1::{DirectoryEntry, directory_entry::Kind};

    use super::*;
    use crate::directory::tests::at_cluster_version;

    fn announce(
        directory: &mut Directory,
        at_ms: u64,
        by: &str,
        text: &str,
        teams: &[&str],
    ) -> Result<(), Rejection> {
        let teams = teams.iter().map(ToString::to_string).collect();
        let notice = Notice {
            by: by.into(),
            text: text.into(),
            teams,
            until_ms: at_ms + 100,
            ..Notice::default()
        };
        directory.apply(DirectoryEntry { at_ms, id: None, kind: Some(Kind::SetNotice(notice)) })
    }

    fn set(
        directory: &mut Directory,
        tenant: &str,
        name: &str,
        id: u64,
        end: bool,
    ) -> Result<(), Rejection> {
        let screen = Some(Wallboard {
            tenant: tenant.into(),
            name: name.into(),
            id,
            ..Wallboard::default()
        });
        directory.apply(DirectoryEntry {
            at_ms: 9,
            id: None,
            kind: Some(Kind::SetScreen(SetWallboard { screen, end })),
        })
    }

    #[test]
    fn announcement_reaches_its_teams_until_expired_or_withdrawn() {
        let mut directory = at_cluster_version(12);
        announce(&mut directory, 1, "petra", "Fire drill", &[]).expect("the notice is set");
        announce(&mut directory, 2, "kim", "Come to the desk", &["desk"])
            .expect("the notice is set");
        let texts = |directory: &Directory, tenant, team, now_ms| -> Vec<String> {
            directory
                .desk_displays
                .notices(tenant, team, now_ms)
                .into_iter()
                .map(|notice| notice.text.clone())
                .collect()
        };
        assert_eq!(texts(&directory, "", "desk", 3), ["Come to the desk", "Fire drill"]);
        assert_eq!(texts(&directory, "", "sales", 3), ["Fire drill"]);
        assert_eq!(texts(&directory, "acme", "desk", 3), [""; 0]);
        assert_eq!(texts(&directory, "", "desk", 101), ["Come to the desk"]);
        assert_eq!(
            Directory::restore(&directory.save()).expect("the snapshot is restored"),
            directory
        );
        announce(&mut directory, 3, "petra", "", &[]).expect("the announcement is withdrawn");
        assert_eq!(texts(&directory, "", "sales", 3), [""; 0]);
        announce(&mut directory, 200, "petra", "", &[])
            .expect("withdrawing succeeds when there is no announcement");
        assert_eq!(
            directory.desk_displays,
            NoticesAndWallboards::default(),
            "expired announcements are removed"
        );
    }

    #[test]
    fn wallboard_link_is_unique_until_revoked() {
        let mut directory = at_cluster_version(12);
        set(&mut directory, "", "Floor 2", 7, false).expect("the resource is created");
        set(&mut directory, "acme", "Floor 2", 8, false)
            .expect("another tenant can use the same wallboard name");
        set(&mut directory, "", "Floor 2", 9, false)
            .expect_err("a duplicate wallboard name is rejected");
        assert_eq!(
            directory.desk_displays.wallboard(7).map(|screen| screen.name.as_str()),
            Some("Floor 2")
        );
        assert_eq!(
            Directory::restore(&directory.save()).expect("the snapshot is restored"),
            directory
        );
        set(&mut directory, "", "Floor 2", 0, true).expect("the operation ends successfully");
        assert!(
            directory.desk_displays.wallboard(7).is_none()
                && directory.desk_displays.wallboard(8).is_some()
        );
        set(&mut directory, "", "Floor 2", 0, true)
            .expect_err("a revoked link cannot be revoked again");
        for at in 0..WALLBOARDS_MAX as u64 {
            set(&mut directory, "", &format!("tv {at}"), at, false)
                .expect("the resource is created");
        }
        assert_eq!(
            set(&mut directory, "", "one more", 1, false)
                .expect_err("the limit is enforced")
                .code(),
            RejectionCode::LimitReached
        );
    }

    #[test]
    fn old_cluster_version_rejects_announcements_and_wallboards() {
        let mut directory = at_cluster_version(11);
        assert_eq!(
            announce(&mut directory, 1, "petra", "Hello", &[])
                .expect_err("the premature request is rejected")
                .code(),
            RejectionCode::WrongState
        );
        assert_eq!(
            set(&mut directory, "", "tv", 1, false)
                .expect_err("the premature request is rejected")
                .code(),
            RejectionCode::WrongState
        );
    }
}

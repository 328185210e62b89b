//! Advances the directory's time, keeps a jump of it from expiring anything, and sets it back (ADR 0156).

use api_types::TenantName;
use cluster_version::Feature;
use prost::Message as _;
use proto::v1::{DirectorySnapshot, MailState, Rejection, RetentionPolicy, TimeJump};

use super::{Directory, password_links::link_lifetime_ms};
use crate::monotonic_clock::DAY_MS;

const NEEDS_UPGRADE: &str = "this needs cluster version 16: run `cordctl upgrade finish`";

impl Directory {
    /// Returns the skipped time that no admin has confirmed. It includes a jump to `now_ms` that is
    /// not in the log yet.
    #[must_use]
    pub const fn skipped_ms(&self, now_ms: u64) -> u64 {
        self.time_jump_at(now_ms).skipped_ms
    }

    /// Returns the time from which retention periods are counted back.
    #[must_use]
    pub const fn retention_time_ms(&self, now_ms: u64) -> u64 {
        now_ms.saturating_sub(self.skipped_ms(now_ms))
    }

    /// Returns true if the log needs an entry, so that its idle time does not look like a jump.
    pub(crate) const fn needs_heartbeat(&self, now_ms: u64) -> bool {
        Feature::TimeRepair.is_enabled(self.cluster_version)
            && now_ms.saturating_sub(self.at_ms) >= TimeJump::STEP_MS_MAX / 4
    }

    /// Returns the policy that protects recordings from users' deletions and from erasures. Its minimum
    /// periods are longer by the skipped time.
    pub(super) fn protecting_policy(&self, tenant: TenantName<&str>) -> RetentionPolicy {
        let mut policy = self.retention_policy(tenant, self.retention_time_ms(self.at_ms));
        let skipped_days =
            self.time_jump.skipped_ms.div_ceil(DAY_MS).try_into().unwrap_or(u32::MAX);
        let periods = policy.centre.iter_mut().chain(policy.queues.values_mut());
        for period in periods.filter(|period| period.minimum_days > 0) {
            period.minimum_days = period.minimum_days.saturating_add(skipped_days);
        }
        policy
    }

    pub(super) fn advance_time(&mut self, at_ms: u64) {
        self.time_jump = self.time_jump_at(at_ms);
        self.at_ms = self.at_ms.max(at_ms);
        self.desk_displays.expire(self.at_ms);

        let retention_ms = self.retention_time_ms(self.at_ms);
        self.revoked_sessions.expire(retention_ms);
        self.journal.expire(retention_ms);
        self.idempotency.expire(retention_ms);
    }

    /// Counts a backup's age as skipped, because nothing has checked a new cluster's clock. A backup from
    /// the future brings its time along, so that a repair corrects what it has stored.
    pub(super) fn continue_time_of_backup(&mut self, taken_ms: u64, jump: TimeJump) {
        if Feature::TimeRepair.is_enabled(self.cluster_version) {
            self.time_jump = jump.after_step(taken_ms, self.at_ms);
            self.at_ms = self.at_ms.max(taken_ms);
        }
    }

    pub(super) fn confirm_time(&mut self) -> Result<(), Rejection> {
        self.require(Feature::TimeRepair, NEEDS_UPGRADE)?;
        self.time_jump = TimeJump::default();
        Ok(())
    }

    /// Sets the time to `now_ms`, if that is earlier.
    pub(super) fn repair_time(&mut self, now_ms: u64) -> Result<(), Rejection> {
        self.require(Feature::TimeRepair, NEEDS_UPGRADE)?;
        if now_ms < self.at_ms {
            let mut saved = DirectorySnapshot::decode(self.save().as_slice())
                .expect("the directory can read its own snapshot");
            shorten_deadlines(&mut saved, now_ms);
            correct_timestamps(&mut saved, now_ms, self.time_jump.last_right_ms(now_ms));
            *self =
                Self::from_snapshot(DirectorySnapshot { at_ms: now_ms, time_jump: None, ..saved });
        }
        Ok(())
    }

    const fn time_jump_at(&self, now_ms: u64) -> TimeJump {
        match Feature::TimeRepair.is_enabled(self.cluster_version) {
            true => self.time_jump.after_step(self.at_ms, now_ms),
            false => self.time_jump,
        }
    }
}

/// Lets each period that has begun in the future begin now.
fn shorten_deadlines(saved: &mut DirectorySnapshot, now_ms: u64) {
    let shorten = |until_ms: &mut u64, from_ms: u64| {
        if *until_ms >= from_ms {
            *until_ms -= from_ms.saturating_sub(now_ms);
        }
    };
    saved.api_tokens.iter_mut().for_each(|it| shorten(&mut it.expires_at_ms, it.created_at_ms));
    saved.notices.iter_mut().for_each(|it| shorten(&mut it.until_ms, it.at_ms));
    for change in &mut saved.retention_changes {
        if let Some(version) = saved.versions.iter().find(|it| it.number == change.version) {
            shorten(&mut change.effective_at_ms, version.at_ms);
        }
    }

    saved.ended_sessions.iter_mut().for_each(|it| it.grace_until_ms = 0);
    for link in &mut saved.password_links {
        link.expires_at_ms = link.expires_at_ms.min(now_ms + link_lifetime_ms(false));
        link.emailed_at_ms.retain(|at_ms| *at_ms <= now_ms);
    }

    // A report that was sent for a day in the future would suppress all reports until that day.
    for mail in saved.report_mails.iter_mut().filter(|it| it.begun_ms.max(it.since_ms) > now_ms) {
        mail.set_state(MailState::Unspecified);
        (mail.day, mail.tries, mail.due_ms, mail.begun_ms) = (0, 0, 0, 0);
        mail.since_ms = now_ms;
    }
}

/// Replaces the times that are in the future. Those in the audit log's hash chain stay, and so do those
/// that identify or order something elsewhere: of campaigns, nodes, tombstones and revoked sessions.
fn correct_timestamps(saved: &mut DirectorySnapshot, now_ms: u64, last_right_ms: u64) {
    let correct = |at_ms: &mut u64| *at_ms = now_ms.min(*at_ms);
    saved.versions.iter_mut().for_each(|it| correct(&mut it.at_ms));
    saved.sounds.iter_mut().for_each(|it| correct(&mut it.at_ms));
    saved.secrets.iter_mut().for_each(|it| correct(&mut it.at_ms));
    saved.notices.iter_mut().for_each(|it| correct(&mut it.at_ms));
    saved.tenants.iter_mut().for_each(|it| correct(&mut it.created_at_ms));
    saved.api_tokens.iter_mut().for_each(|it| correct(&mut it.created_at_ms));
    saved.flow_drafts.iter_mut().for_each(|it| correct(&mut it.saved_at_ms));
    saved.login_passwords.iter_mut().for_each(|it| correct(&mut it.set_at_ms));
    saved.idempotency_records.iter_mut().for_each(|it| correct(&mut it.created_at_ms));
    correct(&mut saved.last_backup_ms);
    for part in &mut saved.journal {
        part.head.iter_mut().for_each(|it| correct(&mut it.messages_unknown_until_ms));
        part.entries.iter_mut().for_each(|it| correct(&mut it.at_ms));
        part.totals.iter_mut().for_each(|it| correct(&mut it.at_ms));
        part.rewinds.iter_mut().for_each(|it| correct(&mut it.at_ms));
    }

    // Webhooks and inboxes ignore what is older than they are, so they get the earliest possible time.
    let webhooks = saved.webhooks.iter_mut().map(|it| &mut it.created_ms);
    let creation_times = webhooks.chain(saved.inboxes.iter_mut().map(|it| &mut it.created_ms));
    creation_times.filter(|at_ms| **at_ms > now_ms).for_each(|at_ms| *at_ms = last_right_ms);
}

#[cfg(test)]
mod tests {
    use proto::v1::{
        AdvanceClock, ApiToken, ConfirmTime, DirectoryEntry, RepairTime, ReportMail,
        RestoreDirectory, WebhookRow, directory_entry::Kind,
    };

    use super::*;
    use crate::directory::tests::at_cluster_version;

    const NOW_MS: u64 = 20_000 * DAY_MS;
    const WRONG_MS: u64 = NOW_MS + 400 * DAY_MS;

    fn apply(directory: &mut Directory, at_ms: u64, kind: Kind) {
        let entry = DirectoryEntry { at_ms, id: None, kind: Some(kind) };
        directory.apply(entry).expect("the entry is accepted");
    }

    #[test]
    fn skipped_time_expires_nothing_until_it_is_confirmed() {
        let mut directory = Directory { at_ms: NOW_MS, ..at_cluster_version(16) };
        directory.revoked_sessions.revoke("anna".into(), 7, NOW_MS);
        assert_eq!(directory.retention_time_ms(WRONG_MS), NOW_MS, "the log lacks the jump so far");

        apply(&mut directory, WRONG_MS, Kind::AdvanceClock(AdvanceClock {}));
        let mut directory = Directory::restore(&directory.save()).expect("the snapshot is valid");
        assert_eq!(directory.retention_time_ms(WRONG_MS + 5), NOW_MS + 5);
        assert!(directory.revoked_sessions.is_revoked("anna", 0, 7));

        apply(&mut directory, WRONG_MS, Kind::ConfirmTime(ConfirmTime {}));
        assert_eq!(directory.retention_time_ms(WRONG_MS), WRONG_MS);
    }

    #[test]
    fn age_of_a_backup_and_its_own_jump_count_as_skipped() {
        let mut old = Directory { at_ms: NOW_MS, ..at_cluster_version(16) };
        apply(&mut old, NOW_MS + DAY_MS, Kind::AdvanceClock(AdvanceClock {}));
        let snapshot = old.begin_backup(|_| String::new()).finish();

        let mut new = Directory { at_ms: WRONG_MS, ..at_cluster_version(16) };
        apply(
            &mut new,
            WRONG_MS,
            Kind::Restore(RestoreDirectory { snapshot, ..Default::default() }),
        );
        assert_eq!(new.retention_time_ms(WRONG_MS), NOW_MS);
    }

    #[test]
    fn idle_directory_skips_no_time() {
        for version in [15, 16] {
            let mut directory = Directory { at_ms: NOW_MS, ..at_cluster_version(version) };
            for now_ms in (NOW_MS..NOW_MS + DAY_MS).step_by(60_000) {
                if directory.needs_heartbeat(now_ms) {
                    assert_eq!(version, 16, "an earlier release does not know the entry");
                    apply(&mut directory, now_ms, Kind::AdvanceClock(AdvanceClock {}));
                }
                assert_eq!(directory.skipped_ms(now_ms), 0);
            }
        }
    }

    #[test]
    fn repair_moves_only_what_has_begun_in_the_future() {
        let token = |name: &str, created_at_ms: u64| ApiToken {
            name: name.into(),
            sha256: name.repeat(32).into_bytes(),
            created_at_ms,
            expires_at_ms: created_at_ms + 500 * DAY_MS,
            ..ApiToken::default()
        };
        let mut directory = Directory::from_snapshot(DirectorySnapshot {
            rules: 16,
            at_ms: WRONG_MS,
            api_tokens: vec![token("a", NOW_MS - DAY_MS), token("b", WRONG_MS)],
            webhooks: vec![WebhookRow { created_ms: WRONG_MS, ..WebhookRow::default() }],
            report_mails: vec![ReportMail {
                day: 20_400,
                begun_ms: WRONG_MS,
                ..Default::default()
            }],
            ..DirectorySnapshot::default()
        });
        apply(&mut directory, NOW_MS, Kind::RepairTime(RepairTime {}));

        let saved = DirectorySnapshot::decode(directory.save().as_slice()).expect("it is valid");
        assert_eq!(saved.at_ms, NOW_MS);
        assert_eq!(saved.api_tokens, [token("a", NOW_MS - DAY_MS), token("b", NOW_MS)]);
        assert!(saved.webhooks[0].created_ms <= NOW_MS);
        assert_eq!(saved.report_mails, [ReportMail { since_ms: NOW_MS, ..Default::default() }]);
    }
}

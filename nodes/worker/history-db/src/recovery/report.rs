//! Says what a recovery has written again, what is lost, and why it suspends the tenant.

use std::collections::BTreeMap;

use api_types::v1::{
    DatabaseRewind, JournalTotal, journal_change::Kind as Change, journal_total::Kind,
};

pub(super) const CLUSTER_RESTORED: &str = "the cluster was restored or has lost its quorum, so it \
    cannot tell who was contacted, or who opted out, just before that";
pub(super) const OLDER_THAN_JOURNAL: &str = "the database is older than the cluster's journal, so \
    opt-outs, legal holds and erasures may be missing";
pub(super) const TOO_MANY_MESSAGES: &str = "more text messages were sent than the journal holds, so \
    an SMS campaign may text its contacts again";
pub(super) const TENANT_MOVED: &str = "the lost campaign calls were made by more than one shard or \
    cluster, so campaigns may call those contacts again";
const IMPORT_LOST: &str = "an import into the do-not-call list was lost; import it again";

/// The most losses that a report names one by one.
const LOSSES_MAX: usize = 20;

/// A countable thing in the singular and the plural.
type Noun = (&'static str, &'static str);

#[derive(Default)]
pub(super) struct Report {
    recovered: BTreeMap<Noun, u64>,
    lost: Vec<String>,
    suspension_reasons: Vec<String>,
}

impl Report {
    pub(super) fn add_change(&mut self, change: &Change) {
        let noun = match change {
            Change::DoNotCall(it) if it.is_removed => {
                ("do-not-call removal", "do-not-call removals")
            }
            Change::DoNotCall(_) => ("do-not-call entry", "do-not-call entries"),
            Change::LegalHold(it) if it.reason.is_empty() => {
                ("release of a legal hold", "releases of legal holds")
            }
            Change::ScopedHoldReleased(_) => ("release of a legal hold", "releases of legal holds"),
            Change::LegalHold(_) | Change::ScopedHoldCreated(_) => ("legal hold", "legal holds"),
            Change::RecordingsExpired(_) => return,
            Change::ContactRemoved(it) if it.is_edit => (
                "change of a contact's numbers, by removing the contact",
                "changes of contacts' numbers, by removing the contacts",
            ),
            Change::ContactRemoved(_) => ("removal of a contact", "removals of contacts"),
            Change::RecordingReleased(_) => ("release from quarantine", "releases from quarantine"),
            Change::RecordingDeleted(_)
            | Change::VoicemailDeleted(_)
            | Change::EvaluationDeleted(_) => ("deletion", "deletions"),
            // Each erasure ends with the one change that has the hashes.
            Change::Erasure(it) if it.number_hashes.is_empty() => return,
            Change::Erasure(_) => ("erasure", "erasures"),
            Change::CampaignState(_) => {
                ("change of a campaign's state", "changes of campaign states")
            }
        };
        *self.recovered.entry(noun).or_default() += 1;
    }

    pub(super) fn add_submissions(&mut self, count: usize) {
        let noun = (
            "sent text message, which is not repeated",
            "sent text messages, which are not repeated",
        );
        *self.recovered.entry(noun).or_default() += count as u64;
    }

    /// Reports writes that the database no longer has.
    pub(super) fn add_total(&mut self, total: &JournalTotal, missing: u64) {
        let subject = &total.subject;
        let (noun, detail) = match total.kind() {
            Kind::DialPermits => {
                let noun = (
                    "campaign attempt, from the call records",
                    "campaign attempts, from the call records",
                );
                *self.recovered.entry(noun).or_default() += missing;
                return;
            }
            Kind::ImportedContacts => {
                (("imported contact", "imported contacts"), format!(" of campaign {subject}"))
            }
            Kind::ImportedDoNotCall => {
                self.suspend(IMPORT_LOST);
                (("imported do-not-call entry", "imported do-not-call entries"), String::new())
            }
            Kind::Callbacks => {
                (("scheduled callback", "scheduled callbacks"), format!(" of campaign {subject}"))
            }
            Kind::ContactEdits => {
                (("edit of a contact", "edits of contacts"), format!(" of campaign {subject}"))
            }
            Kind::RegistryDeletions => {
                (("deletion", "deletions"), " from a do-not-call registry's change list".to_owned())
            }
            Kind::EvaluationChanges => {
                (("change to an evaluation", "changes to evaluations"), String::new())
            }
            Kind::QueuedSms => (
                ("text message", "text messages"),
                " that users or API clients had queued".to_owned(),
            ),
            Kind::ReceivedSms => {
                (("received text message", "received text messages"), String::new())
            }
            Kind::WebhookCommands => (
                ("replay or re-enabling", "replays or re-enablings"),
                format!(" of webhook {subject}"),
            ),
            Kind::ForecastChanges => (
                (
                    "import, deletion, override or publication",
                    "imports, deletions, overrides or publications",
                ),
                format!(" for the forecast of queue {subject}"),
            ),
            Kind::SummaryReviews => {
                (("review of a summary", "reviews of summaries"), String::new())
            }
            Kind::ImportMappingChanges => (
                ("change to a mapping of imports", "changes to mappings of imports"),
                String::new(),
            ),
            Kind::ShiftChanges => (("change to a shift", "changes to shifts"), String::new()),
            Kind::Unspecified => (("other write", "other writes"), String::new()),
        };
        self.lost.push(format!("{}{detail}", counted(missing, noun)));
    }

    /// Reports unsent messages that will not be sent, because they may have been sent already.
    pub(super) fn add_given_up(&mut self, count: u64) {
        if count > 0 {
            let messages = counted(count, ("queued text message", "queued text messages"));
            self.lost.push(format!("the state of {messages}, now `unknown`"));
        }
    }

    pub(super) fn suspend(&mut self, reason: &str) {
        if !self.suspension_reasons.iter().any(|known| known == reason) {
            self.suspension_reasons.push(reason.to_owned());
        }
    }

    pub(super) const fn suspends(&self) -> bool {
        !self.suspension_reasons.is_empty()
    }

    pub(super) fn to_rewind(&self, last_change_ms: u64) -> DatabaseRewind {
        let mut lost: Vec<String> = self.lost.iter().take(LOSSES_MAX).cloned().collect();
        if self.lost.len() > LOSSES_MAX {
            let more = (self.lost.len() - LOSSES_MAX) as u64;
            lost.push(counted(more, ("other kind of write", "other kinds of writes")));
        }
        let mut recovered: Vec<String> =
            self.recovered.iter().map(|(noun, count)| counted(*count, *noun)).collect();
        if recovered.is_empty() && lost.is_empty() && self.suspension_reasons.is_empty() {
            recovered.push("the call records that the nodes still hold".to_owned());
        }
        DatabaseRewind {
            last_change_ms,
            recovered,
            lost,
            suspension_reasons: self.suspension_reasons.clone(),
            ..DatabaseRewind::default()
        }
    }
}

fn counted(count: u64, (singular, plural): Noun) -> String {
    format!("{count} {}", if count == 1 { singular } else { plural })
}

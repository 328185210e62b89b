//! A campaign's row, which holds its state and a copy of its settings.

use api_types::{
    TenantName,
    v1::{Campaign, CampaignTask, Centre},
};

use super::MINUTE_MS;
use crate::{Error, Transaction, row};

/// Whether a campaign dials.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum CampaignState {
    Stopped,
    Running,
    Paused,
    /// The campaign ran out of contacts. A retry or a callback makes it run again.
    Finished,
}

impl CampaignState {
    /// Parses a state's name. An unknown state does not dial.
    pub(super) fn parse(name: &str) -> Self {
        let states = [Self::Running, Self::Paused, Self::Finished];
        states.into_iter().find(|state| state.name() == name).unwrap_or(Self::Stopped)
    }

    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Stopped => "stopped",
            Self::Running => "running",
            Self::Paused => "paused",
            Self::Finished => "finished",
        }
    }
}

sql_row! {
    #[derive(Debug, Clone, PartialEq)]
    pub(super) struct CampaignRow: Encode {
        pub(super) id: i64 = "campaign_id",
        pub(super) name: String = "campaign",
        pub(super) state: CampaignState,
        /// Empty unless the campaign was paused automatically.
        pub(super) pause_reason: String as OrDefault<Text>,
        pub(super) state_changed_ms: u64 as OrDefault<Time> = "state_changed_at",
        /// The document, with its defaults filled in.
        pub(super) document: Campaign as OrDefault<Protobuf>,
        /// The tenant's time zone, country, rules for callback numbers, attempt limits and opt-out
        /// dispositions.
        pub(super) centre: Centre as OrDefault<Protobuf>,
        pub(super) created_ms: u64 as OrDefault<Time> = "created_at",
        pub(super) confirmed_ms: u64 as OrDefault<Time> = "confirmed_at",
        /// 0 while the document exists.
        pub(super) deleted_ms: u64 as OrDefault<Time> = "deleted_at",
        pub(super) carrier_failures: i64,
        pub(super) invalid_numbers: i64,
        pub(super) last_contact_id: i64,
    }
}

column_type! {
    CampaignState as Plain,
    parse("text", |name| Some(CampaignState::parse(name))),
    encode(|state| state.name().into())
}

impl CampaignRow {
    pub(super) async fn load_all(
        tx: &mut Transaction,
        tenant: TenantName<&str>,
    ) -> Result<Vec<Self>, Error> {
        let sql = "SELECT @columns FROM stored_campaigns WHERE tenant = $1";
        tx.fetch_all(sql, &[tenant.into()]).await
    }

    /// Creates the row of a stopped campaign without settings.
    pub(super) async fn create(
        tx: &mut Transaction,
        tenant: TenantName<&str>,
        name: &str,
    ) -> Result<Self, Error> {
        let sql = "INSERT INTO stored_campaigns (tenant, campaign, state)
            VALUES ($1, $2, 'stopped') RETURNING @columns";
        tx.fetch_one(sql, &[tenant.into(), name.into()]).await
    }

    /// Adopts the settings that a node has sent. The time of the confirmation is updated only once
    /// a minute, so that most leases do not write the row.
    pub(super) fn confirm(&mut self, document: &Campaign, task: &CampaignTask) {
        self.document = document.with_defaults();
        (self.created_ms, self.deleted_ms) = (creation_time(task, &self.name), 0);
        if let Some(centre) = &task.centre {
            self.centre = Centre {
                zone: centre.zone.clone(),
                country: centre.country.clone(),
                callback_allow: centre.callback_allow.clone(),
                callback_allow_premium: centre.callback_allow_premium.clone(),
                opt_out_dispositions: centre.opt_out_dispositions.clone(),
                attempts_per_number_max: centre.attempts_per_number_max,
                attempts_per_number_days: centre.attempts_per_number_days,
                attempt_interval_minutes: centre.attempt_interval_minutes,
                answered_interval_days: centre.answered_interval_days,
                ..Centre::default()
            };
        }
        if task.now_ms.abs_diff(self.confirmed_ms) >= MINUTE_MS {
            self.confirmed_ms = task.now_ms;
        }
    }

    pub(super) async fn save(&self, tx: &mut Transaction) -> Result<(), Error> {
        tx.update("stored_campaigns", "campaign_id", row::encode(self, [])).await
    }
}

/// Returns when a campaign's current document was created.
pub(super) fn creation_time(task: &CampaignTask, name: &str) -> u64 {
    task.created_ms_by_campaign.get(name).copied().unwrap_or_default()
}

//! A person on a campaign's list.

use std::collections::{BTreeMap, BTreeSet};

use api_types::TenantName;

use crate::{
    Error, Transaction, Value,
    columns::{self, number_key},
    row::{self, Column, Decode, Encode, NamedValues, RowReader},
};

/// The campaign's ID and the contact's ID within the campaign.
pub(super) type ContactKey = (i64, i64);

/// The priorities of pending contacts. Lower ones are dialled first.
pub(super) const CALLBACK_PRIORITY: i64 = 0;
pub(super) const RETRY_PRIORITY: i64 = 1;
pub(super) const NEW_PRIORITY: i64 = 2;

const TABLE: &str = "stored_campaign_contacts";
const KEY: [&str; 2] = ["campaign_id", "campaign_contact_id"];
/// The columns that never change.
const CONSTANT: [&str; 4] = ["tenant", "name", "numbers", "data"];

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum ContactState {
    #[default]
    Pending,
    InProgress,
    Done,
    DoNotCall,
}

impl ContactState {
    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Pending => "pending",
            Self::InProgress => "in-progress",
            Self::Done => "done",
            Self::DoNotCall => "do-not-call",
        }
    }

    pub(super) fn parse(name: &str) -> Option<Self> {
        let all = [Self::Pending, Self::InProgress, Self::Done, Self::DoNotCall];
        all.into_iter().find(|state| state.name() == name)
    }
}

sql_row! {
    /// A contact. `0001_campaigns.sql` describes the fields.
    #[derive(Debug, Clone, Default, PartialEq)]
    pub(super) struct Contact: Encode {
        pub(super) key: ContactKey,
        pub(super) name: String as OrDefault<Text>,
        pub(super) numbers: Vec<String> as Words,
        pub(super) zones: String,
        /// A JSON object, or empty text.
        pub(super) data: String as OrDefault,
        pub(super) state: ContactState,
        pub(super) priority: i64,
        pub(super) due_ms: u64 as Time = "due_at",
        pub(super) callback_ms: u64 as OrDefault<Time> = "callback_at",
        pub(super) callback_agent: String as OrDefault<Name>,
        pub(super) attempts: i64,
        pub(super) carrier_failures: i64,
        pub(super) next_number: usize,
        pub(super) invalid_numbers: i64,
        pub(super) agent_guaranteed: bool,
        pub(super) last_attempt: u64 as OrDefault<Hex> = "last_attempt_id",
        pub(super) updated_ms: u64 as Time = "updated_at",
    }

    /// A row of `campaign_numbers`.
    pub(super) struct ContactNumber: Encode {
        pub(super) number: i64,
        pub(super) campaign_contact_id: i64,
    }
}

column_type! {
    ContactState as Plain,
    parse("text", |name| Some(ContactState::parse(name).unwrap_or(ContactState::Done))),
    encode(|state| state.name().into())
}

impl Decode for ContactKey {
    const COLUMNS: &'static [Column] = &[Column::named(KEY[0]), Column::named(KEY[1])];

    fn decode(reader: &mut RowReader<'_>) -> Result<Self, Error> {
        Ok((<i64 as Decode>::decode(reader)?, <i64 as Decode>::decode(reader)?))
    }
}

impl Encode for ContactKey {
    fn encode(&self, _: &'static str, values: &mut NamedValues) {
        values.extend(KEY.into_iter().zip([self.0.into(), self.1.into()]));
    }
}

impl Contact {
    pub(super) async fn load(
        tx: &mut Transaction,
        keys: BTreeSet<ContactKey>,
    ) -> Result<Vec<Self>, Error> {
        let sql = format!(
            "SELECT @columns FROM {TABLE} WHERE campaign_id = $1 AND campaign_contact_id BETWEEN $2 AND $2
            ORDER BY campaign_contact_id"
        );
        tx.fetch_each(&sql, key_params(keys)).await
    }

    /// Inserts new contacts, and indexes their numbers and time zones.
    pub(super) async fn insert(
        tx: &mut Transaction,
        tenant: TenantName<&str>,
        contacts: &[Self],
    ) -> Result<(), Error> {
        let mut numbers = Vec::new();
        let mut zones = BTreeSet::new();
        for Self { key: (campaign, id), numbers: own, zones: own_zones, .. } in contacts {
            numbers.extend(own.iter().map(|number| (*campaign, number_key(number), *id)));
            zones.insert((*campaign, own_zones.clone()));
        }

        // Sorted keys touch each index page only once.
        numbers.sort_unstable();
        let rows = numbers.into_iter().map(|(campaign, number, campaign_contact_id)| {
            let row = ContactNumber { number, campaign_contact_id };
            row::encode(&row, [("campaign_id", campaign.into())])
        });
        tx.insert("campaign_numbers", rows.collect(), "").await?;
        Self::add_zone_lists(tx, zones).await?;

        let rows = contacts.iter().map(|contact| contact.to_row(tenant)).collect();
        tx.insert(TABLE, rows, "").await
    }

    /// Writes the changes to contacts that this transaction has loaded.
    pub(super) async fn update(
        tx: &mut Transaction,
        tenant: TenantName<&str>,
        contacts: &[&Self],
    ) -> Result<(), Error> {
        let rows = contacts.iter().map(|contact| contact.to_row(tenant)).collect();
        tx.upsert(TABLE, &KEY, &CONSTANT, rows).await
    }

    /// Returns the IDs of a campaign's contacts that have these numbers, by [`number_key`].
    pub(super) async fn ids_by_number(
        tx: &mut Transaction,
        campaign: i64,
        numbers: &[&str],
    ) -> Result<BTreeMap<i64, i64>, Error> {
        let keys: BTreeSet<_> = numbers.iter().map(|it| (campaign, number_key(it))).collect();
        let sql = "SELECT @columns FROM campaign_numbers WHERE campaign_id = $1 AND number = $2";
        let rows: Vec<ContactNumber> = tx.fetch_each(sql, key_params(keys)).await?;
        Ok(rows.iter().map(|row| (row.number, row.campaign_contact_id)).collect())
    }

    /// Adds pairs of a campaign's ID and a contact's `zones` to [`Self::zone_lists`].
    pub(super) async fn add_zone_lists(
        tx: &mut Transaction,
        lists: BTreeSet<(i64, String)>,
    ) -> Result<(), Error> {
        let rows = lists
            .into_iter()
            .map(|(id, zones)| vec![("campaign_id", id.into()), ("zones", zones.into())]);
        tx.insert("campaign_zones", rows.collect(), "ON CONFLICT DO NOTHING").await
    }

    /// Returns the distinct `zones` of a campaign's contacts.
    pub(super) async fn zone_lists(
        tx: &mut Transaction,
        campaign: i64,
    ) -> Result<Vec<String>, Error> {
        let sql = "SELECT zones FROM campaign_zones WHERE campaign_id = $1";
        tx.fetch_all(sql, &[campaign.into()]).await
    }

    /// Returns the number to dial next, unless none of the numbers exists.
    pub(super) fn number_to_dial(&self) -> Option<&str> {
        let count = self.numbers.len();
        let mut positions = (0..count).map(|step| (self.next_number + step) % count);
        let position = positions.find(|position| self.invalid_numbers & (1 << position) == 0)?;
        Some(&self.numbers[position])
    }

    /// Makes the contact wait for an attempt.
    pub(super) fn schedule(&mut self, priority: i64, due_ms: u64) {
        (self.state, self.priority, self.due_ms) = (ContactState::Pending, priority, due_ms);
    }

    /// Ends the contact's attempts, including a scheduled callback.
    pub(super) fn close(&mut self, state: ContactState) {
        (self.state, self.callback_ms) = (state, 0);
        self.callback_agent.clear();
    }

    pub(super) fn data(&self) -> BTreeMap<String, String> {
        serde_json::from_str(&self.data).unwrap_or_default()
    }

    fn to_row(&self, tenant: TenantName<&str>) -> NamedValues {
        let due_list = match self.callback_agent.as_str() {
            _ if self.state != ContactState::Pending => None,
            "" => Some(zones_list(&self.zones)),
            agent => Some(agent_list(agent)),
        };
        row::encode(self, [("tenant", tenant.into()), ("due_list", due_list.into())])
    }
}

/// Returns the `due_list` of the contacts in these time zones.
pub(super) fn zones_list(zones: &str) -> String {
    format!("zones:{zones}")
}

/// Returns the `due_list` of an agent's callbacks.
pub(super) fn agent_list(agent: &str) -> String {
    format!("agent:{}", columns::stored_name(agent))
}

/// Converts pairs of integers to the parameters of [`Transaction::fetch_each`].
pub(super) fn key_params(keys: impl IntoIterator<Item = (i64, i64)>) -> Vec<Vec<Value>> {
    keys.into_iter().map(|(first, second)| vec![first.into(), second.into()]).collect()
}

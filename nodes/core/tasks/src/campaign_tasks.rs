//! Collects the configuration that a tenant's campaign tasks carry to a worker.

use std::{collections::BTreeSet, sync::Arc};

use api_types::TenantName;
use config::{ConfigKey, DocumentKind, DocumentStore};
use node::directory::Directory;
use proto::v1::{
    Campaign, CampaignHolidays, CampaignTask, Centre, Document, TenantRow, TrunkCoverage,
    WebhookSubscription, document,
};

use crate::webhook_delivery::subscriptions;

/// The part of the directory that a tenant's campaign tasks need.
pub struct TenantCampaignConfig {
    /// The tenant's number.
    pub number: u32,
    /// The tenant's name.
    pub name: TenantName,
    pub(crate) cluster: String,
    /// True while the tenant's campaigns wait for `cordctl database resume`.
    pub is_suspended: bool,
    /// The cluster version.
    pub cluster_version: u32,
    documents: Arc<DocumentStore>,
    subscriptions: Vec<WebhookSubscription>,
    creation_times: Vec<(String, u64)>,
}

impl TenantCampaignConfig {
    /// Reads the configuration of the first tenant that matches, if there is one.
    pub fn read(directory: &Directory, matches: impl Fn(&TenantRow) -> bool) -> Option<Self> {
        let row = directory.tenants().find(|row| matches(row))?;
        Some(Self {
            number: row.number,
            cluster: directory.identity()?.cluster.clone(),
            is_suspended: directory.journal().is_suspended(&row.name) || row.delete_at_ms > 0,
            cluster_version: directory.cluster_version(),
            documents: Arc::clone(directory.document_store()),
            subscriptions: subscriptions(directory, [row.tenant_name()]),
            creation_times: directory.campaign_creation_times(row.tenant_name()),
            name: row.tenant_name().into_owned(),
        })
    }

    /// Returns the tenant's campaigns with their defaults filled in, ordered by name.
    pub fn campaigns(&self) -> Vec<Campaign> {
        let documents = self.documents_of_kind("Campaign").into_iter();
        let campaigns = documents.filter_map(|document| match &document.kind {
            Some(document::Kind::Campaign(campaign)) => Some(campaign.with_defaults()),
            _ => None,
        });
        campaigns.collect()
    }

    /// Returns when a campaign's document was created.
    pub(crate) fn creation_time(&self, campaign: &str) -> u64 {
        let mut times = self.creation_times.iter();
        times.find(|(name, _)| name == campaign).map_or(0, |(_, created_ms)| *created_ms)
    }

    /// Returns the Calendar documents of a campaign's holidays, in the campaign's order.
    pub(crate) fn calendars(&self, campaign: &Campaign) -> Vec<Arc<Document>> {
        let Some(kind) = DocumentKind::from_name("Calendar") else { return Vec::new() };
        let keys = campaign
            .holidays
            .iter()
            .map(|it| ConfigKey::new(kind, self.name.wire_name(), it.clone()));
        keys.filter_map(|key| self.documents.get(&key).cloned()).collect()
    }

    /// Returns the tenant's time zone.
    pub fn time_zone(&self) -> String {
        let zone = self.documents.zone_of(self.name.wire_name());
        if zone.is_empty() { "UTC".to_owned() } else { zone }
    }

    /// Returns whether the tenant has this agent.
    pub fn has_agent(&self, name: &str) -> bool {
        self.documents.find("Agent", self.name.wire_name(), name).is_some()
    }

    /// Returns the E.164 prefixes that the cluster's outbound trunks match.
    pub fn trunk_coverage(&self) -> TrunkCoverage {
        trunk_coverage(&self.documents)
    }

    /// Returns the context for an operation on these campaigns.
    pub fn context(&self, campaigns: Vec<Campaign>, now_ms: u64) -> CampaignTask {
        let centre = self.documents_of_kind("Centre").into_iter().find_map(|it| match &it.kind {
            Some(document::Kind::Centre(centre)) => Some(Centre::clone(centre)),
            _ => None,
        });
        let holidays = campaigns.iter().filter_map(|it| self.holidays(it, now_ms)).collect();
        CampaignTask {
            tenant: self.name.wire_name().to_owned(),
            now_ms,
            holidays,
            campaigns,
            country: self.documents.country_of(self.name.wire_name()),
            subscriptions: self.subscriptions.clone(),
            centre,
            created_ms_by_campaign: self.creation_times.iter().cloned().collect(),
            ..CampaignTask::default()
        }
    }

    fn holidays(&self, campaign: &Campaign, now_ms: u64) -> Option<CampaignHolidays> {
        let documents = self.calendars(campaign);
        let calendars = documents.iter().filter_map(|document| match &document.kind {
            Some(document::Kind::Calendar(calendar)) => Some(calendar.dates.as_slice()),
            _ => None,
        });
        let dates = acd::holidays_around(calendars, now_ms);
        (!dates.is_empty()).then(|| CampaignHolidays { campaign: campaign.name.clone(), dates })
    }

    fn documents_of_kind(&self, kind: &str) -> Vec<Arc<Document>> {
        let Some(kind) = DocumentKind::from_name(kind) else { return Vec::new() };
        let start = ConfigKey::new(kind, self.name.wire_name(), String::new());
        self.documents
            .after(Some(&start))
            .take_while(|(key, document)| {
                key.kind == kind && document.tenant == self.name.wire_name()
            })
            .map(|(_, document)| Arc::clone(document))
            .collect()
    }
}

/// Returns the E.164 prefixes that the outbound trunks match, as a gateway matches them.
fn trunk_coverage(documents: &DocumentStore) -> TrunkCoverage {
    let trunks = documents.of_kind_named("Trunk");
    let (mut prefixes, mut has_outbound_trunk) = (BTreeSet::new(), false);
    for document in trunks {
        let Some(document::Kind::Trunk(trunk)) = &document.kind else { continue };
        if trunk.hosts.is_empty() {
            continue;
        }
        has_outbound_trunk = true;
        if trunk.prefixes.is_empty() {
            prefixes.insert("+".to_owned());
        }
        let country = config::find_country(&trunk.country).or_else(|| documents.country_of(""));
        for prefix in &trunk.prefixes {
            prefixes.extend(prefix.starts_with('+').then(|| prefix.clone()));
            prefixes.extend(country.iter().flat_map(|country| country.e164_prefixes(prefix)));
        }
    }
    TrunkCoverage { prefixes: prefixes.into_iter().collect(), has_outbound_trunk }
}

#[cfg(test)]
mod tests {
    use proto::v1::SourceFile;

    use super::*;

    const CONFIG: &str = "\
--- { kind: Centre, name: main, country: DE }
--- { kind: Centre, name: centre, tenant: acme, country: FR }
--- { kind: Agent, name: anna }
--- { kind: Agent, name: boris, tenant: acme }
--- { kind: Campaign, name: renewals, queue: a, caller_id: '+4930555000', hours: [Mon 9:00-18:00] }
--- { kind: Campaign, name: survey, tenant: acme, queue: b, caller_id: '+33155500123', hours: [Mon 9:00-18:00] }
";

    #[test]
    fn task_has_only_the_tenants_own_documents() {
        let parsed = config::parse(&[SourceFile { name: "f".into(), text: CONFIG.into() }]);
        let parsed = parsed.expect("the documents are valid").into_iter();
        let documents: DocumentStore = parsed.map(|it| Arc::unwrap_or_clone(it.document)).collect();
        let documents = Arc::new(documents);
        for (tenant, campaign, country, agent, stranger) in
            [("", "renewals", "DE", "anna", "boris"), ("acme", "survey", "FR", "boris", "anna")]
        {
            let config = TenantCampaignConfig {
                cluster_version: cluster_version::LATEST_VERSION,
                number: 1,
                name: TenantName::new(tenant).into_owned(),
                cluster: String::new(),
                is_suspended: false,
                documents: Arc::clone(&documents),
                subscriptions: Vec::new(),
                creation_times: Vec::new(),
            };
            let task = config.context(config.campaigns(), 1);
            let names: Vec<&str> = task.campaigns.iter().map(|it| it.name.as_str()).collect();
            assert_eq!(names, [campaign]);
            assert_eq!(task.centre.map(|centre| centre.country).as_deref(), Some(country));
            assert!(config.has_agent(agent) && !config.has_agent(stranger));
        }
    }
}

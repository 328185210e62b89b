//! The gateway's copy of the cluster configuration, such as DIDs, trunks and agent credentials. SIP
//! workers read an immutable `ClusterConfigView`, which the `cluster_config_sync` task replaces
//! atomically.

use std::{collections::BTreeMap, net::IpAddr, ops::Deref, sync::Arc};

use arc_swap::ArcSwapOption;
use imbl::HashMap;
use proto::v1;
use thiserror::Error;

use crate::{
    cidr::{CidrBlock, CidrMap},
    did_matching::{CountryDialPlans, DidTable},
    prompt_catalog::{PromptCatalog, TenantLanguages},
    trunk_config::TrunkConfig,
};

/// Shared handle to the gateway's latest copy of the cluster configuration. It is empty until the
/// first one arrives from a node.
pub(crate) type SharedDirectory = Arc<ArcSwapOption<ClusterConfigView>>;

/// One version of the cluster configuration, indexed for lookups by the SIP workers. Versions share
/// their unchanged data.
#[derive(Clone)]
pub(crate) struct ClusterConfigView {
    pub(crate) version: u64,
    /// Creation time of this version in Unix milliseconds, or 0 if the node did not send it.
    pub(crate) at_ms: u64,
    numbers: DidTable,
    credentials: HashMap<String, sip::DigestHa1>,
    /// The tenant of each agent who has no SIP password, and can use only the browser phone.
    passwordless_agents: HashMap<String, u32>,
    /// The name of the site of each agent who has their own.
    agent_sites: HashMap<String, String>,
    /// When the credentials of an agent last ended, if they have.
    credentials_ended_at_ms: HashMap<String, u64>,
    /// The prompts of all tenants.
    pub(crate) prompts: PromptCatalog,
    settings: Arc<ClusterSettings>,
}

/// The rarely changing part of the configuration: everything except numbers, agents and prompts.
pub(crate) struct ClusterSettings {
    pub(crate) secret: [u8; 32],
    /// Keys derived from the cluster secret, which map a SIP message to its call and worker.
    pub(crate) keys: sip::leg_tag::ClusterSecretKeys,
    /// The cluster-wide feature version, which determines the features that are enabled.
    pub(crate) cluster_version: u32,
    pub(crate) realm: String,
    pub(crate) tenants: Vec<u32>,
    /// The gRPC endpoints of all nodes as `host:port`.
    pub(crate) endpoints: Vec<String>,
    /// All trunks, sorted by name.
    pub(crate) trunks: Vec<Arc<TrunkConfig>>,
    sources: CidrMap<Arc<TrunkConfig>>,
    /// CIDR blocks to which no SIP or RTP is sent.
    pub(crate) egress_deny: Vec<CidrBlock>,
    /// Allowed CIDR blocks, which override `egress_deny`. If any exist, all other addresses are
    /// denied.
    pub(crate) egress_allow: Vec<CidrBlock>,
    /// The emergency numbers, of which the first stands for `urn:service:sos`.
    pub(crate) emergency: Vec<String>,
    /// The sites of all tenants, by tenant and name.
    sites: BTreeMap<(u32, String), v1::Site>,
    /// The name of each tenant's default site.
    default_sites: BTreeMap<u32, String>,
    /// Host names under which phones know the cluster.
    names: Vec<String>,
    pub(crate) countries: CountryDialPlans,
    /// The default prompt language of each tenant.
    pub(crate) languages: TenantLanguages,
    /// The current recording key of each tenant that has one.
    pub(crate) recording_keys: BTreeMap<u32, v1::RecordingPublicKey>,
}

/// The reason why a configuration update from a node cannot be applied.
#[derive(Debug, Error)]
pub(crate) enum ConfigUpdateError {
    #[error(
        "the node sent an invalid configuration: the cluster secret has {0} bytes instead of 32"
    )]
    Secret(usize),
    #[error(
        "the node belongs to a different cluster: its cluster secret differs from the one this gateway has"
    )]
    OtherCluster,
    #[error(
        "the node sent configuration changes since version {since}, but this gateway has version {known}"
    )]
    Gap { since: u64, known: u64 },
}

impl Deref for ClusterConfigView {
    type Target = ClusterSettings;

    fn deref(&self) -> &ClusterSettings {
        &self.settings
    }
}

impl ClusterConfigView {
    /// Applies a configuration update from a node to `known`, the gateway's current copy, and
    /// returns the new copy. Returns `None` if the update is not newer than `known`, which happens
    /// when that node is lagging.
    pub(crate) fn updated(
        known: Option<&Self>,
        update: v1::DirectoryView,
    ) -> Result<Option<Self>, ConfigUpdateError> {
        let secret = <[u8; 32]>::try_from(update.secret.as_slice())
            .map_err(|_| ConfigUpdateError::Secret(update.secret.len()))?;
        if known.is_some_and(|known| known.secret != secret) {
            return Err(ConfigUpdateError::OtherCluster);
        }
        if known.is_some_and(|known| update.version <= known.version) {
            return Ok(None);
        }
        let (version, since) = (known.map_or(0, |known| known.version), update.since);
        let mut view = match known {
            _ if since == 0 => Self::empty(secret),
            Some(known) if since == known.version => known.clone(),
            _ => return Err(ConfigUpdateError::Gap { since, known: version }),
        };
        view.apply_update(secret, update);
        Ok(Some(view))
    }

    fn empty(secret: [u8; 32]) -> Self {
        Self {
            version: 0,
            at_ms: 0,
            numbers: DidTable::default(),
            credentials: HashMap::default(),
            passwordless_agents: HashMap::default(),
            agent_sites: HashMap::default(),
            credentials_ended_at_ms: HashMap::default(),
            prompts: PromptCatalog::default(),
            settings: Arc::new(ClusterSettings::new(secret, v1::DirectoryView::default())),
        }
    }

    fn apply_update(&mut self, secret: [u8; 32], mut update: v1::DirectoryView) {
        (self.version, self.at_ms) = (update.version, update.at_ms);
        for number in &update.numbers_gone {
            self.numbers.remove(number, &self.settings.countries);
        }
        for agent in &update.agents_gone {
            self.credentials.remove(agent);
            self.passwordless_agents.remove(agent);
            self.agent_sites.remove(agent);
            self.credentials_ended_at_ms.remove(agent);
        }

        for agent in update.credentials.iter().chain(&update.passwordless_agents) {
            match agent.site.is_empty() {
                true => self.agent_sites.remove(&agent.agent),
                false => self.agent_sites.insert(agent.agent.clone(), agent.site.clone()),
            };
            match agent.ended_at_ms {
                0 => self.credentials_ended_at_ms.remove(&agent.agent),
                at_ms => self.credentials_ended_at_ms.insert(agent.agent.clone(), at_ms),
            };
        }
        for agent in std::mem::take(&mut update.passwordless_agents) {
            self.passwordless_agents.insert(agent.agent, agent.shard);
        }
        for route in std::mem::take(&mut update.numbers) {
            self.numbers.insert(route.number, route.shard, &self.settings.countries);
        }
        for (agent, ha1) in
            std::mem::take(&mut update.credentials).into_iter().filter_map(credential)
        {
            self.passwordless_agents.remove(&agent);
            self.credentials.insert(agent, ha1);
        }

        for prompt in std::mem::take(&mut update.prompts) {
            self.prompts.update(prompt);
        }
        if !update.names_only {
            let next = ClusterSettings::new(secret, update);
            if next.countries != self.settings.countries {
                self.numbers.renormalize(&next.countries);
            }
            self.settings = Arc::new(next);
        }
    }

    /// Checks whether `dialled` is one of this tenant's own phone numbers (DIDs), whether in
    /// national or international format. If so, returns the number as it is written in the
    /// configuration.
    pub(crate) fn internal_number(&self, dialled: &str, tenant: u32) -> Option<String> {
        let resolved = self.numbers.resolve(dialled, self.countries.of_tenant(tenant));
        resolved.filter(|(_, owner)| *owner == tenant).map(|(number, _)| number)
    }

    /// Replaces a caller ID that a tenant has chosen if it is another tenant's number. The call
    /// presents the tenant's lowest DID instead, or no caller ID. Returns true if it was replaced.
    pub(crate) fn replace_foreign_caller_id(&self, dial: &mut v1::DialOut, tenant: u32) -> bool {
        let is_foreign =
            dial.is_caller_chosen && self.numbers.is_foreign(&dial.caller, tenant, &self.countries);
        if is_foreign {
            dial.caller = self.main_number(tenant).unwrap_or_default();
            dial.caller_name.clear();
            dial.hidden |= dial.caller.is_empty();
        }
        is_foreign
    }

    /// Returns the tenant's lowest DID in E.164 format, if it is a public number.
    pub(crate) fn main_number(&self, tenant: u32) -> Option<String> {
        self.numbers.main_number(tenant, &self.countries)
    }

    /// Returns the site at which an agent works.
    pub(crate) fn site_of(&self, agent: &str, tenant: u32) -> Option<&v1::Site> {
        let name = self.agent_sites.get(agent).or_else(|| self.default_sites.get(&tenant))?;
        self.sites.get(&(tenant, name.clone()))
    }

    /// Returns the tenant of the agent whom a SIP user name or a browser phone's temporary user name
    /// stands for.
    pub(crate) fn tenant_of_sip_user(&self, user: &str) -> Option<u32> {
        let temporary = || self.tenant_of_agent(mtls::phone_credentials::parse_user(user)?.0);
        self.tenant_of_agent(user).or_else(temporary)
    }

    fn tenant_of_agent(&self, agent: &str) -> Option<u32> {
        let tenant = self.credentials.get(agent).map(|ha1| ha1.tenant);
        tenant.or_else(|| self.passwordless_agents.get(agent).copied())
    }

    /// Returns true if both configuration versions share the same `ClusterSettings`, so that at
    /// most numbers, agents and prompts differ.
    pub(crate) fn has_same_settings(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.settings, &other.settings)
    }

    /// Returns true if `source` is a carrier that can be expected to try another gateway after a 503. One
    /// with a registration may know only the gateway that registered last.
    pub(crate) fn tries_other_gateways(&self, source: IpAddr) -> bool {
        sip::DidAndAuthLookup::trunk_allows(self, source)
            && self.trunk_of(source).is_none_or(|it| it.registration.is_none())
    }
}

impl ClusterSettings {
    fn new(secret: [u8; 32], update: v1::DirectoryView) -> Self {
        let (countries, languages) = (
            CountryDialPlans::from_view(&update),
            TenantLanguages::from_placements(&update.shards),
        );
        let trunks = trunks(&update, &countries);
        let sources = trunks.iter().flat_map(|trunk| {
            trunk.source_networks.iter().map(|block| (*block, Arc::clone(trunk)))
        });
        let tenants = update.shards.iter().map(|placement| placement.shard).collect();
        let default_sites = update.shards.iter().map(|it| (it.shard, it.site.clone())).collect();
        let sites = update.sites.into_iter().filter_map(|it| Some((it.shard, it.site?)));

        // Read the nodes' gRPC endpoints from the first shard as a fallback. Nodes that run an
        // older version list them there instead of in `update.endpoints`.
        let shard_endpoints = update
            .shards
            .into_iter()
            .next()
            .map(|placement| placement.endpoints)
            .unwrap_or_default();
        Self {
            sources: CidrMap::new(sources),
            egress_deny: parse_blocks("egress_deny", &update.egress_deny),
            egress_allow: parse_blocks("egress_allow", &update.egress_allow),
            emergency: update.emergency,
            sites: sites.map(|(tenant, site)| ((tenant, site.name.clone()), site)).collect(),
            default_sites,
            names: update.names,
            countries,
            languages,
            recording_keys: update
                .recording_keys
                .into_iter()
                .map(|key| (key.tenant, key))
                .collect(),
            secret,
            keys: sip::leg_tag::ClusterSecretKeys::new(&secret).for_cluster_version(update.rules),
            cluster_version: update.rules,
            realm: update.realm,
            tenants,
            endpoints: if update.endpoints.is_empty() { shard_endpoints } else { update.endpoints },
            trunks,
        }
    }

    /// Returns the trunk whose address block matches `source` most specifically.
    pub(crate) fn trunk_of(&self, source: IpAddr) -> Option<&Arc<TrunkConfig>> {
        self.sources.get(source)
    }

    /// Returns the host names that identify this cluster in a Refer-To header: the SIP realm, the
    /// configured host names and the trunks' domains.
    pub(crate) fn names(&self) -> Vec<String> {
        let domains = self.trunks.iter().flat_map(|trunk| [&trunk.domain, &trunk.agent_domain]);
        let domains = domains.filter(|domain| !domain.is_empty());
        std::iter::once(&self.realm).chain(&self.names).chain(domains).cloned().collect()
    }
}

/// Returns all SIP trunks in a configuration update, sorted by name. Nodes that run an older
/// version send only each trunk's name and source addresses, so its other settings get default
/// values.
fn trunks(view: &v1::DirectoryView, countries: &CountryDialPlans) -> Vec<Arc<TrunkConfig>> {
    let read =
        |trunk: &v1::Trunk| TrunkConfig::from_proto(trunk, countries.of_trunk(&trunk.country));
    let routes = view.routes.iter().filter_map(|route| route.trunk.as_ref());
    let mut trunks: BTreeMap<&str, TrunkConfig> =
        routes.map(|trunk| (trunk.name.as_str(), read(trunk))).collect();
    for access in &view.trunks {
        trunks.entry(&access.name).or_insert_with(|| {
            let (name, addresses) = (access.name.clone(), access.addresses.clone());
            read(&v1::Trunk { name, addresses, ..v1::Trunk::default() })
        });
    }
    trunks.into_values().map(Arc::new).collect()
}

/// Parses CIDR blocks from the configuration. The cluster has already validated them, so one that
/// fails to parse comes from a later release and is skipped.
fn parse_blocks(what: &str, texts: &[String]) -> Vec<CidrBlock> {
    let block = |text: &String| {
        text.parse()
            .inspect_err(|error| {
                tracing::warn!(
                    what,
                    %error,
                    "ignoring an invalid CIDR block in the configuration received from the cluster"
                );
            })
            .ok()
    };
    texts.iter().filter_map(block).collect()
}

fn credential(credential: v1::Credential) -> Option<(String, sip::DigestHa1)> {
    let (Ok(md5), Ok(sha256)) = (
        <[u8; 16]>::try_from(credential.ha1_md5.as_slice()),
        <[u8; 32]>::try_from(credential.ha1_sha256.as_slice()),
    ) else {
        tracing::warn!(
            agent = credential.agent,
            "ignoring an agent's SIP password hash because it has the wrong length; set the password again"
        );
        return None;
    };
    Some((credential.agent, sip::DigestHa1 { md5, sha256, tenant: credential.shard }))
}

impl sip::DidAndAuthLookup for ClusterConfigView {
    fn tenant_of_number(&self, number: &str) -> Option<u32> {
        self.numbers.tenant(number)
    }

    fn resolve_did(&self, dialled: &str, source: IpAddr) -> Option<(String, u32)> {
        let trunk = self.trunk_of(source);
        let global = trunk
            .filter(|_| self.numbers.tenant(dialled).is_none())
            .and_then(|trunk| trunk.restore_plus_sign(dialled));
        let country = trunk.and_then(|trunk| trunk.country.as_ref());
        self.numbers.resolve(global.as_deref().unwrap_or(dialled), country)
    }

    fn trunk_allows(&self, ip: IpAddr) -> bool {
        self.sources.get(ip).is_some()
    }

    fn trusts_identity(&self, ip: IpAddr) -> bool {
        self.trunk_of(ip).is_some_and(|trunk| trunk.assert_identity)
    }

    fn codecs(&self, source: IpAddr, _caller: &str) -> Vec<sip::Codec> {
        self.trunk_of(source).map_or_else(Vec::new, |trunk| trunk.codecs.clone())
    }

    fn is_trunk_account(&self, user: &str, source: IpAddr) -> bool {
        self.trunk_of(source)
            .and_then(|trunk| trunk.account())
            .is_some_and(|account| account == user)
    }

    fn srtp(&self, source: IpAddr, _caller: &str) -> sip::SrtpPolicy {
        self.trunk_of(source).map_or(sip::SrtpPolicy::Default, |trunk| trunk.srtp)
    }

    fn is_emergency(&self, number: &str) -> bool {
        self.emergency.iter().any(|known| known == number)
    }

    fn default_emergency_number(&self) -> Option<String> {
        self.emergency.first().cloned()
    }

    fn is_agent_domain(&self, source: IpAddr, host: &str) -> bool {
        let domain = self.trunk_of(source).map(|trunk| &trunk.agent_domain);
        domain.is_some_and(|domain| !domain.is_empty() && domain.eq_ignore_ascii_case(host))
    }

    fn credential(&self, agent: &str) -> Option<sip::DigestHa1> {
        self.credentials.get(agent).cloned()
    }

    fn temporary_login(&self, user: &str) -> Option<sip::TemporarySipLogin> {
        let (agent, until_seconds) = mtls::phone_credentials::parse_user(user)?;
        let tenant = self.tenant_of_agent(agent)?;
        let ended_at_ms = self.credentials_ended_at_ms.get(agent).copied().unwrap_or(0);
        let password = mtls::phone_credentials::password(&self.secret, user, ended_at_ms);
        let ha1 = sip::DigestHa1::from_password(user, &self.realm, &password, tenant);
        let until = sip::TimestampMs(until_seconds.saturating_mul(1_000));
        Some(sip::TemporarySipLogin { agent: agent.to_owned(), expires_at: until, ha1 })
    }
}

#[cfg(test)]
mod tests {
    use sip::DidAndAuthLookup as _;

    use super::*;

    fn full_view(update: v1::DirectoryView) -> ClusterConfigView {
        ClusterConfigView::updated(None, update).unwrap().expect("the first update is applied")
    }

    #[test]
    fn view_looks_up_numbers_trunks_and_agents() {
        let view = full_view(v1::DirectoryView {
            version: 3,
            secret: vec![7; 32],
            realm: "cordboard".into(),
            numbers: vec![v1::NumberRoute { number: "5000".into(), shard: 1 }],
            trunks: vec![v1::TrunkAccess {
                name: "t".into(),
                addresses: vec!["192.0.2.0/24".into(), "nonsense".into()],
            }],
            credentials: vec![
                v1::Credential {
                    agent: "a1".into(),
                    shard: 1,
                    ha1_md5: vec![1; 16],
                    ha1_sha256: vec![2; 32],
                    ..Default::default()
                },
                v1::Credential {
                    agent: "broken".into(),
                    shard: 1,
                    ha1_md5: vec![1; 3],
                    ha1_sha256: vec![],
                    ..Default::default()
                },
            ],
            shards: vec![v1::TenantLocation {
                shard: 1,
                endpoints: vec!["127.0.0.1:7000".into()],
                ..Default::default()
            }],
            emergency: vec!["112".into()],
            egress_deny: vec!["10.0.0.0/8".into(), "nonsense".into()],
            routes: vec![v1::TrunkRoute {
                trunk: Some(v1::Trunk {
                    name: "u".into(),
                    addresses: vec!["192.0.2.7".into()],
                    ..Default::default()
                }),
            }],
            ..Default::default()
        });
        assert_eq!(view.trunk_of("192.0.2.7".parse().unwrap()).unwrap().name, "u");
        assert_eq!(view.trunk_of("192.0.2.8".parse().unwrap()).unwrap().name, "t");
        assert!(view.trunk_of("198.51.100.1".parse().unwrap()).is_none());
        assert!(view.is_emergency("112") && !view.is_emergency("1"));
        assert_eq!((view.egress_deny.len(), view.egress_allow.len()), (1, 0));
        assert_eq!(view.tenant_of_number("5000"), Some(1));
        assert_eq!(view.tenant_of_number("50000"), None);
        assert!(view.trunk_allows("192.0.2.9".parse().unwrap()));
        assert!(view.trunk_allows("::ffff:192.0.2.9".parse().unwrap()));
        assert!(!view.trunk_allows("198.51.100.1".parse().unwrap()));
        assert!(view.credential("a1").is_some());
        assert!(view.credential("broken").is_none());
    }

    #[test]
    fn agent_without_a_sip_password_has_only_a_browser_phone_login() {
        let agent = v1::Credential { agent: "anna".into(), shard: 4, ..Default::default() };
        let header = v1::DirectoryView { secret: vec![7; 32], version: 1, ..Default::default() };
        let view =
            full_view(v1::DirectoryView { passwordless_agents: vec![agent], ..header.clone() });
        let user = mtls::phone_credentials::user("anna", 1_766_620_800);
        assert_eq!(view.temporary_login(&user).map(|login| login.ha1.tenant), Some(4));
        assert!(view.credential("anna").is_none());
        let removal =
            v1::DirectoryView { version: 2, since: 1, agents_gone: vec!["anna".into()], ..header };
        let view = ClusterConfigView::updated(Some(&view), removal).unwrap().unwrap();
        assert!(view.temporary_login(&user).is_none());
    }

    #[test]
    fn browser_phone_password_changes_when_the_credentials_end() {
        let header = v1::DirectoryView { secret: vec![7; 32], ..Default::default() };
        let user = mtls::phone_credentials::user("anna", 1_766_620_800);
        let mut view = None;
        for (version, ended_at_ms) in (1..).zip([0, 1_000, 2_000, 0]) {
            let agent = v1::Credential { agent: "anna".into(), ended_at_ms, ..Default::default() };
            let update = v1::DirectoryView {
                version,
                since: version - 1,
                passwordless_agents: vec![agent],
                ..header.clone()
            };
            view = ClusterConfigView::updated(view.as_ref(), update).unwrap();

            let password = mtls::phone_credentials::password(&[7; 32], &user, ended_at_ms);
            let login = view.as_ref().and_then(|view| view.temporary_login(&user)).unwrap();
            assert_eq!(login.ha1, sip::DigestHa1::from_password(&user, "", &password, 0));
        }
    }

    #[test]
    fn browser_phone_login_encodes_agent_and_expiry() {
        let credential = |agent: &str, shard| v1::Credential {
            agent: agent.into(),
            shard,
            ha1_md5: vec![1; 16],
            ha1_sha256: vec![2; 32],
            ..Default::default()
        };
        let (secret, credentials) =
            (vec![7; 32], vec![credential("anna", 1), credential("zoe", 4)]);
        let view = full_view(v1::DirectoryView {
            secret,
            realm: "r".into(),
            version: 1,
            credentials,
            ..Default::default()
        });
        for (agent, tenant) in [("anna", 1), ("zoe", 4)] {
            let user = mtls::phone_credentials::user(agent, 1_766_620_800);
            let login = view.temporary_login(&user).expect("the temporary login is valid");
            assert_eq!(
                (login.agent.as_str(), login.expires_at),
                (agent, sip::TimestampMs(1_766_620_800_000))
            );
            let password = mtls::phone_credentials::password(&[7; 32], &user, 0);
            assert_eq!(login.ha1, sip::DigestHa1::from_password(&user, "r", &password, tenant));
        }
        assert_eq!(
            (view.temporary_login("boris~1766620800"), view.temporary_login("anna")),
            (None, None)
        );
    }

    #[test]
    fn trunk_may_send_e164_numbers_without_a_plus_sign() {
        let trunk = |name: &str, address: &str, inbound_e164| v1::TrunkRoute {
            trunk: Some(v1::Trunk {
                name: name.into(),
                addresses: vec![address.into()],
                inbound_e164,
                ..Default::default()
            }),
        };
        let view = full_view(v1::DirectoryView {
            version: 1,
            secret: vec![7; 32],
            routes: vec![trunk("a", "192.0.2.1", true), trunk("b", "192.0.2.2", false)],
            ..Default::default()
        });
        let normal = |trunk: usize, caller| view.trunks[trunk].caller_to_e164(caller);
        assert_eq!(normal(0, "33123456789").as_deref(), Some("+33123456789"));
        assert_eq!((normal(0, "21"), normal(1, "33123456789")), (None, None));
    }

    #[test]
    fn view_with_short_secret_is_rejected() {
        assert!(
            ClusterConfigView::updated(
                None,
                v1::DirectoryView { secret: vec![1; 31], ..Default::default() }
            )
            .is_err()
        );
    }
    fn credential(agent: &str, first: u8) -> v1::Credential {
        v1::Credential {
            agent: agent.into(),
            shard: 1,
            ha1_md5: vec![first; 16],
            ha1_sha256: vec![2; 32],
            ..Default::default()
        }
    }

    #[test]
    fn incremental_update_preserves_cluster_settings() {
        let number = |number: &str, shard| v1::NumberRoute { number: number.into(), shard };
        let first = full_view(v1::DirectoryView {
            version: 3,
            secret: vec![7; 32],
            numbers: vec![number("5000", 1), number("5001", 1)],
            credentials: vec![credential("anna", 1), credential("boris", 1)],
            shards: vec![v1::TenantLocation { shard: 1, ..Default::default() }],
            endpoints: vec!["127.0.0.1:7000".into()],
            emergency: vec!["112".into()],
            ..Default::default()
        });
        let change = v1::DirectoryView {
            version: 5,
            at_ms: 9,
            secret: vec![7; 32],
            since: 3,
            names_only: true,
            numbers: vec![number("5001", 2), number("5002", 1)],
            numbers_gone: vec!["5000".into()],
            credentials: vec![credential("anna", 5)],
            agents_gone: vec!["boris".into()],
            ..Default::default()
        };
        let next = ClusterConfigView::updated(Some(&first), change.clone())
            .unwrap()
            .expect("the newer update is applied");
        assert!(
            next.has_same_settings(&first)
                && next.is_emergency("112")
                && next.endpoints == ["127.0.0.1:7000"]
        );
        assert_eq!((next.version, next.at_ms), (5, 9));
        assert_eq!(
            ["5000", "5001", "5002"].map(|number| next.tenant_of_number(number)),
            [None, Some(2), Some(1)]
        );
        assert_eq!(next.credential("anna").unwrap().md5, [5; 16]);
        assert!(next.credential("boris").is_none());
        assert_eq!(
            first.tenant_of_number("5000"),
            Some(1),
            "an update does not change the previous version"
        );

        assert!(
            ClusterConfigView::updated(Some(&next), change.clone()).unwrap().is_none(),
            "a repeated update is ignored"
        );
        let gap = ClusterConfigView::updated(
            Some(&next),
            v1::DirectoryView { version: 9, since: 8, ..change.clone() },
        );
        assert!(matches!(gap, Err(ConfigUpdateError::Gap { since: 8, known: 5 })));
        let foreign = ClusterConfigView::updated(
            Some(&next),
            v1::DirectoryView { version: 9, secret: vec![8; 32], ..change },
        );
        assert!(matches!(foreign, Err(ConfigUpdateError::OtherCluster)));
    }
}

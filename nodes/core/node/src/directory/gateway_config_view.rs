//! Builds the gateway view: the subset of the cluster's configuration that SIP gateways need, such
//! as DIDs, trunks and phone credentials. It is sent in full or as a diff against an earlier
//! revision. `add_to_view` defines what it contains.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use proto::v1::{
    Centre, Credential, DirectorySnapshot, DirectoryView, Document, NumberRoute, PromptAudioFiles,
    PromptTranslation, Rejection, Site, TenantLocation, TenantSite, TrunkAccess, TrunkRoute,
    directory_entry, document,
};

use config::{ConfigKey, DocumentKind};

use super::{Directory, StagedConfigChange};
use crate::shard_tenants::DEFAULT_TENANT;

/// Maximum number of remembered changes to the gateways' configuration. A gateway that is further
/// behind receives all of it instead of a diff.
const CHANGES_MAX: usize = 10_000;

/// Identifies one version of the configuration that gateways receive. It includes a timestamp,
/// because a cluster that was recovered from a stale disk can reuse version numbers.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub struct GatewayConfigRevision {
    /// The value of `Directory::view_version` at the last change that affects gateways, or 0 before
    /// bootstrap.
    pub version: u64,
    /// When the last change that affects gateways was proposed, in Unix milliseconds.
    pub at_ms: u64,
}

/// A part of the gateways' configuration that is updated as a unit: a DID, an agent, a prompt or
/// everything else.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum GatewayConfigPart {
    Number(String),
    Agent(String),
    /// A prompt, identified by tenant and name.
    Prompt(String, String),
    Rest,
    /// So much has changed that gateways need the whole configuration.
    Everything,
}

/// The current revision of the gateways' configuration and the recent changes that led to it, from
/// which diffs are built.
#[derive(Debug, Default, Clone)]
pub(super) struct GatewayConfigChangeLog {
    last: GatewayConfigRevision,
    /// The oldest revision from which a diff can be built.
    since: GatewayConfigRevision,
    /// The changes after `since`, oldest first.
    changes: VecDeque<(GatewayConfigRevision, GatewayConfigPart)>,
}

/// Two change logs are equal if their current revisions are. The lists of recent changes are
/// ignored, because a replica that restarted later remembers fewer of them.
impl PartialEq for GatewayConfigChangeLog {
    fn eq(&self, other: &Self) -> bool {
        self.last == other.last
    }
}

impl GatewayConfigChangeLog {
    /// Creates a change log that starts at this revision and has no earlier changes.
    const fn starting_at(last: GatewayConfigRevision) -> Self {
        Self { last, since: last, changes: VecDeque::new() }
    }

    /// Creates an empty change log at the revision stored in a Raft snapshot. For a snapshot from
    /// an earlier release, which stores no revision, the directory's change counters are used
    /// instead.
    pub(super) fn restore(snapshot: &DirectorySnapshot) -> Self {
        let &DirectorySnapshot { version, changes, at_ms, view_version, view_at_ms, .. } = snapshot;
        let has_revision = view_version > 0 || version == 0;
        Self::starting_at(match has_revision {
            true => GatewayConfigRevision { version: view_version, at_ms: view_at_ms },
            false => GatewayConfigRevision { version: version + changes, at_ms },
        })
    }

    fn add(&mut self, revision: GatewayConfigRevision, parts: Vec<GatewayConfigPart>) {
        if parts.is_empty() {
            return;
        }
        self.last = revision;
        self.changes.extend(parts.into_iter().map(|part| (revision, part)));
        let too_many = self.changes.len().saturating_sub(CHANGES_MAX);
        if let Some((dropped_revision, _)) = self.changes.drain(..too_many).next_back() {
            self.since = dropped_revision;
        }
    }

    /// Returns the parts of the gateways' configuration that have changed since a revision, or
    /// `None` if that revision is unknown.
    fn changes_after(&self, base: GatewayConfigRevision) -> Option<BTreeSet<&GatewayConfigPart>> {
        // The gateway is up to date, or has a later revision from a node that is ahead of this one,
        // so there is nothing to send.
        if base.version >= self.last.version {
            return Some(BTreeSet::new());
        }
        let known = self.changes.partition_point(|(revision, _)| revision.version <= base.version);
        let last_known = known.checked_sub(1).map_or(self.since, |at| self.changes[at].0);
        (last_known == base).then(|| self.changes.range(known..).map(|(_, part)| part).collect())
    }
}

impl Directory {
    /// Returns the current revision of the configuration that gateways receive.
    #[must_use]
    pub const fn revision(&self) -> GatewayConfigRevision {
        self.revisions.last
    }

    /// Returns all of the configuration that gateways need, or `None` before the cluster is
    /// bootstrapped.
    #[must_use]
    pub fn view(&self, endpoints: &[String]) -> Option<DirectoryView> {
        Some(self.prepare_gateway_view(endpoints)?())
    }

    /// Returns a closure that builds the same gateway configuration as [`Self::view`]. Building it
    /// is slow when there are many agents, so run the closure on another thread to avoid delaying
    /// Raft heartbeats.
    pub(crate) fn prepare_gateway_view(
        &self,
        endpoints: &[String],
    ) -> Option<impl FnOnce() -> DirectoryView + Send + use<>> {
        let mut view = self.view_header()?;
        self.add_cluster_to_view(&mut view, endpoints);
        let tenants = self.tenant_numbers();
        for document in self.documents.of_kind_named("Prompt") {
            self.add_prompt_to_view(&mut view, document, &tenants);
        }
        let tenants: Vec<_> = tenants.iter().map(|(name, id)| ((*name).to_owned(), *id)).collect();
        let documents = std::sync::Arc::clone(&self.documents);
        let is_rehearsal = self.is_rehearsal;
        let suspended = self.suspended_tenant_names();
        let passwords = self.login_passwords.clone();
        Some(move || {
            let tenants = tenants.iter().map(|(name, id)| (name.as_str(), *id)).collect();
            let served = documents.documents().filter(|it| !is_withheld(&suspended, it));
            served.for_each(|document| add_to_view(&mut view, document, &tenants));
            add_password_resets(&mut view, &passwords);
            if is_rehearsal { with_inbound_trunks(view) } else { view }
        })
    }

    /// Returns the changes to the gateways' configuration since the revision `base`, or `None` if
    /// that revision is unknown and the gateway needs all of it.
    #[must_use]
    pub fn view_since(
        &self,
        base: GatewayConfigRevision,
        endpoints: &[String],
    ) -> Option<DirectoryView> {
        let changed = self.revisions.changes_after(base)?;
        let mut view = DirectoryView {
            since: base.version,
            names_only: !changed.contains(&GatewayConfigPart::Rest),
            ..self.view_header()?
        };
        let tenants = self.tenant_numbers();
        if !view.names_only {
            self.add_cluster_to_view(&mut view, endpoints);
            for kind in ["Trunk", "Centre", "Country", "Site"] {
                self.documents
                    .of_kind_named(kind)
                    .for_each(|document| add_to_view(&mut view, document, &tenants));
            }
        }
        let suspended = self.suspended_tenant_names();
        for part in changed {
            let (kind, name) = match part {
                GatewayConfigPart::Number(name) => ("Number", name),
                GatewayConfigPart::Agent(name) => ("Agent", name),
                GatewayConfigPart::Prompt(tenant, name) => {
                    match self.documents.find("Prompt", tenant, name) {
                        Some(document) => self.add_prompt_to_view(&mut view, document, &tenants),
                        None => view.prompts.push(PromptAudioFiles {
                            shard: tenants.get(tenant.as_str()).copied().unwrap_or(DEFAULT_TENANT),
                            name: name.clone(),
                            wordings: Vec::new(),
                        }),
                    }
                    continue;
                }
                GatewayConfigPart::Rest | GatewayConfigPart::Everything => continue,
            };
            let count_before = view.numbers.len() + view.credentials.len();
            let key =
                DocumentKind::from_name(kind).map(|kind| ConfigKey::new(kind, "", name.clone()));
            let found = key.and_then(|key| self.documents.get(&key));
            if let Some(document) = found.filter(|it| !is_withheld(&suspended, it)) {
                add_to_view(&mut view, document, &tenants);
            }
            if view.numbers.len() + view.credentials.len() == count_before {
                let removed =
                    if kind == "Number" { &mut view.numbers_gone } else { &mut view.agents_gone };
                removed.push(name.clone());
            }
        }
        add_password_resets(&mut view, &self.login_passwords);
        Some(if self.is_rehearsal { with_inbound_trunks(view) } else { view })
    }

    fn suspended_tenant_names(&self) -> BTreeSet<String> {
        self.suspended_tenants().map(|row| row.name.clone()).collect()
    }

    fn add_prompt_to_view(
        &self,
        view: &mut DirectoryView,
        document: &Document,
        tenants: &BTreeMap<&str, u32>,
    ) {
        if let Some(document::Kind::Prompt(prompt)) = &document.kind {
            let shard = tenants.get(document.tenant.as_str()).copied().unwrap_or(DEFAULT_TENANT);
            view.prompts.push(self.prompt_audio_files(shard, document, prompt));
        }
    }

    fn view_header(&self) -> Option<DirectoryView> {
        let GatewayConfigRevision { version, at_ms } = self.revision();
        let secret = self.identity.as_ref()?.secret.clone();
        Some(DirectoryView { version, at_ms, secret, ..DirectoryView::default() })
    }

    fn add_cluster_to_view(&self, view: &mut DirectoryView, endpoints: &[String]) {
        view.realm =
            self.identity.as_ref().map(|identity| identity.realm.clone()).unwrap_or_default();
        view.shards = self
            .tenants()
            .map(|row| TenantLocation { shard: row.number, ..TenantLocation::default() })
            .collect();
        view.endpoints = endpoints.to_vec();
        view.rules = self.cluster_version;
        view.recording_keys = self.recording_keys.public_keys();
    }

    /// Executes a log entry and records which parts of the gateways' configuration it changed.
    pub(super) fn execute_and_track(
        &mut self,
        kind: Option<directory_entry::Kind>,
        staged: Option<StagedConfigChange>,
    ) -> Result<(), Rejection> {
        let (restores, changes) =
            (matches!(kind, Some(directory_entry::Kind::Restore(_))), self.changes);
        let reports_own_parts = matches!(kind, Some(directory_entry::Kind::NoteSounds(_)));
        let mut parts = self.execute(kind, staged)?;
        let revision = GatewayConfigRevision { version: self.view_version(), at_ms: self.at_ms };
        if restores || parts.contains(&GatewayConfigPart::Everything) {
            self.revisions = GatewayConfigChangeLog::starting_at(revision);
        } else {
            parts.extend(
                (self.changes != changes && !reports_own_parts).then_some(GatewayConfigPart::Rest),
            );
            self.revisions.add(revision, parts);
        }
        Ok(())
    }
}

/// Returns whether a document is a number or a user of a suspended tenant, which gateways then refuse.
fn is_withheld(suspended: &BTreeSet<String>, document: &Document) -> bool {
    matches!(document.kind, Some(document::Kind::Number(_) | document::Kind::Agent(_)))
        && suspended.contains(&document.tenant)
}

/// A new login password ends the passwords of a user's browser phones too.
fn add_password_resets(view: &mut DirectoryView, passwords: &auth::LoginPasswords) {
    for user in view.credentials.iter_mut().chain(&mut view.passwordless_agents) {
        user.ended_at_ms = user.ended_at_ms.max(passwords.reset_at_ms(&user.agent));
    }
}

/// Leaves the gateways no way to reach a carrier, so that they neither register nor dial.
fn with_inbound_trunks(mut view: DirectoryView) -> DirectoryView {
    for trunk in view.routes.iter_mut().filter_map(|route| route.trunk.as_mut()) {
        trunk.hosts.clear();
        trunk.registration = None;
    }
    view
}

/// Determines whether replacing the configuration document `before` with `document` affects
/// gateways. If it does, returns the part of their configuration that must be sent again.
pub(super) fn changed_part(
    before: Option<&Document>,
    document: &Document,
) -> Option<GatewayConfigPart> {
    let (kind, name) = DocumentKind::of(document)?;
    let part = view_part(kind.name, &document.tenant, name)?;
    let has_changed = before.is_none_or(|known| {
        known.tenant != document.tenant || gateway_projection(known) != gateway_projection(document)
    });
    has_changed.then_some(part)
}

/// Returns the part of the gateways' configuration to which a document of this kind and name
/// belongs, if any.
pub(super) fn view_part(kind: &str, tenant_key: &str, name: &str) -> Option<GatewayConfigPart> {
    match kind {
        "Prompt" => Some(GatewayConfigPart::Prompt(tenant_key.to_owned(), name.to_owned())),
        "Number" => Some(GatewayConfigPart::Number(name.to_owned())),
        "Agent" => Some(GatewayConfigPart::Agent(name.to_owned())),
        "Trunk" | "Centre" | "Country" | "Site" => Some(GatewayConfigPart::Rest),
        _ => None,
    }
}

/// Extracts the fields of a configuration document that gateways receive, except for the tenant.
/// Comparing the results for two versions of a document shows whether gateways need an update.
fn gateway_projection(document: &Document) -> DirectoryView {
    let mut view = DirectoryView::default();
    add_to_view(&mut view, document, &BTreeMap::new());
    if let Some(document::Kind::Prompt(prompt)) = &document.kind {
        // Leave out the prompt's text. Gateways receive only audio, so a new text does not affect
        // them until text-to-speech has produced its audio.
        let recorded = prompt
            .wordings
            .iter()
            .map(|wording| PromptTranslation { text: String::new(), ..wording.clone() });
        view.prompts
            .push(PromptAudioFiles { wordings: recorded.collect(), ..PromptAudioFiles::default() });
    }
    view
}

/// Adds the fields of a configuration document that gateways need to `view`. Most documents add
/// nothing.
fn add_to_view(view: &mut DirectoryView, document: &Document, tenants: &BTreeMap<&str, u32>) {
    let shard = || tenants.get(document.tenant.as_str()).copied().unwrap_or(DEFAULT_TENANT);
    match &document.kind {
        Some(document::Kind::Number(number)) => {
            view.numbers.push(NumberRoute { number: number.name.clone(), shard: shard() });
        }
        Some(document::Kind::Trunk(trunk)) => {
            view.trunks
                .push(TrunkAccess { name: trunk.name.clone(), addresses: trunk.addresses.clone() });
            view.routes.push(TrunkRoute { trunk: Some((**trunk).clone()) });
        }
        Some(document::Kind::Centre(centre)) => {
            view.egress_deny.extend_from_slice(&centre.egress_deny);
            // The host names in the allow list apply only to the HTTP requests of workers.
            let networks = centre.egress_allow.iter().filter(|it| !config::is_host_pattern(it));
            view.egress_allow.extend(networks.cloned());
            view.emergency.extend_from_slice(&centre.emergency);
            view.names.extend_from_slice(&centre.names);
            let Centre { country, language, site, .. } = &**centre;
            if !(country.is_empty() && language.is_empty() && site.is_empty()) {
                let place = TenantLocation {
                    shard: shard(),
                    country: country.clone(),
                    language: language.clone(),
                    site: site.clone(),
                    endpoints: Vec::new(),
                };
                match view.shards.iter_mut().find(|known| known.shard == place.shard) {
                    Some(known) => *known = place,
                    None => view.shards.push(place),
                }
            }
        }
        Some(document::Kind::Site(site)) => {
            // Only the shard notifies people.
            let site = Site { notify: Vec::new(), ..(**site).clone() };
            view.sites.push(TenantSite { shard: shard(), site: Some(site) });
        }
        Some(document::Kind::Country(country)) => view.countries.push(country.clone()),
        // Gateways refuse the phones of a user whom they do not know.
        Some(document::Kind::Agent(agent)) if agent.deactivated => {}
        Some(document::Kind::Agent(agent)) => {
            let credential = Credential {
                agent: agent.name.clone(),
                shard: shard(),
                site: agent.site.clone(),
                ended_at_ms: agent.ended_credentials.as_ref().map_or(0, |ended| ended.at_ms),
                ..Credential::default()
            };
            if agent.ha1_md5.is_empty() {
                view.passwordless_agents.push(credential);
            } else {
                view.credentials.push(Credential {
                    ha1_md5: agent.ha1_md5.clone(),
                    ha1_sha256: agent.ha1_sha256.clone(),
                    ..credential
                });
            }
        }
        // Gateways do not need the other kinds, such as queues and IVR flows.
        _ => {}
    }
}

#[cfg(test)]
mod tests;

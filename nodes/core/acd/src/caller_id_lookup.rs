//! Matches a caller ID to the `Caller` and `Region` resources in the tenant's configuration, by its
//! raw form, its E.164 form or a prefix.

use std::collections::{BTreeMap, BTreeSet};

use cluster_version::Feature;

use crate::Name;
use crate::call_store::Call;
use crate::config_document::{self, Document};

/// The value that stands for a withheld caller ID in the tenant's configuration.
const WITHHELD: &str = "withheld";
/// The IVR variable that holds the caller's display name.
pub(crate) const CALLER_NAME: &str = "caller-name";
/// The IVR variable that holds the number that forwarded the call.
pub(crate) const FORWARDED_FROM: &str = "forwarded-from";

/// An index from phone numbers and prefixes to the names of the configured callers or regions that
/// list them.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct CallerIdIndex {
    exact: BTreeMap<String, CallerIdMatches>,
    /// The names of the configured callers or regions, by phone number prefix.
    prefixes: BTreeMap<String, CallerIdMatches>,
}

/// The `Caller` or `Region` resources that match one phone number, as pairs of a flag and a
/// resource name. The flag sorts matches on the number as written before matches on its normalised
/// form.
type CallerIdMatches = BTreeSet<(bool, String)>;

impl CallerIdIndex {
    /// Adds all phone numbers of a configured `Caller` to the index.
    pub(crate) fn add(&mut self, caller: &config_document::Caller) {
        for (number, is_normalised) in numbers(caller) {
            let (index, number) = self.map_for(number);
            index
                .entry(number.to_owned())
                .or_default()
                .insert((is_normalised, caller.name.clone()));
        }
    }

    pub(crate) fn remove(&mut self, caller: &config_document::Caller) {
        for (number, is_normalised) in numbers(caller) {
            let (index, number) = self.map_for(number);
            let Some(names) = index.get_mut(number) else { continue };
            names.remove(&(is_normalised, caller.name.clone()));
            if names.is_empty() {
                index.remove(number);
            }
        }
    }

    fn map_for<'a>(
        &mut self,
        number: &'a str,
    ) -> (&mut BTreeMap<String, CallerIdMatches>, &'a str) {
        match number.strip_suffix('*') {
            Some(prefix) => (&mut self.prefixes, prefix),
            None => (&mut self.exact, number),
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.exact.is_empty() && self.prefixes.is_empty()
    }

    /// Returns the name of the configured caller or region that matches the call's caller ID. The
    /// longest prefix wins.
    pub(crate) fn lookup(&self, call: &Call, cluster_version: u32) -> Option<&str> {
        self.lookup_number(call.caller(), call.caller_e164.as_deref(), cluster_version)
    }

    fn lookup_number(&self, raw: &str, e164: Option<&str>, cluster_version: u32) -> Option<&str> {
        if self.is_empty() {
            return None;
        }
        let names = if !Feature::CallerIdNormalisation.is_enabled(cluster_version) {
            self.exact.get(raw)
        } else {
            let exact_match = self.exact.get(if raw.is_empty() { WITHHELD } else { raw });
            let exact_match = exact_match.or_else(|| self.exact.get(e164?));
            // A number without a plus sign may be foreign or national, so only a whole number
            // matches in that form, and never a prefix.
            let is_loose =
                e164.is_none() && Feature::LooseCallerIdMatching.is_enabled(cluster_version);
            let compact = is_loose.then(|| core_types::without_separators(raw)).flatten();
            let exact_match = exact_match
                .or_else(|| self.exact.get(compact.as_deref()?))
                .or_else(|| self.exact.get(&is_loose.then(|| core_types::with_plus_sign(raw))??));
            exact_match.or_else(|| {
                [e164.unwrap_or_default(), raw, compact.as_deref().unwrap_or_default()]
                    .into_iter()
                    .find_map(|number| self.longest_prefix_match(number))
            })
        };
        names?.first().map(|(_, name)| name.as_str())
    }

    fn longest_prefix_match(&self, number: &str) -> Option<&CallerIdMatches> {
        if self.prefixes.is_empty() {
            return None;
        }
        let ends = (1..=number.len()).rev().filter(|end| number.is_char_boundary(*end));
        ends.into_iter().find_map(|end| self.prefixes.get(&number[..end]))
    }
}

fn numbers(caller: &config_document::Caller) -> impl Iterator<Item = (&str, bool)> {
    let raw = caller.numbers.iter().map(|number| (number.as_str(), false));
    raw.chain(caller.normals.iter().map(|number| (number.as_str(), true)))
}

/// The indexes that map a caller ID to the matching `Caller` and `Region` in the tenant's
/// configuration.
#[derive(Clone, Debug, Default)]
pub(crate) struct CallerIdLookup {
    callers: CallerIdIndex,
    /// The phone numbers and prefixes of each configured caller region, by region name.
    regions: BTreeMap<String, CallerIdIndex>,
    /// The phone numbers and prefixes of all regions in one index, for finding a caller's region.
    all_regions: CallerIdIndex,
}

impl CallerIdLookup {
    pub(crate) fn add(&mut self, caller: &config_document::Caller) {
        self.callers.add(caller);
    }

    pub(crate) fn remove(&mut self, caller: &config_document::Caller) {
        self.callers.remove(caller);
    }

    pub(crate) fn remove_all_callers(&mut self) {
        self.callers = CallerIdIndex::default();
    }

    /// Rebuilds the number indexes of all regions.
    pub(crate) fn index_regions<'a>(&mut self, documents: impl Iterator<Item = &'a Document>) {
        let regions = documents.filter_map(|document| match document {
            Document::Region(region) => Some(region),
            _ => None,
        });
        let mut all_regions = CallerIdIndex::default();
        let mut index = |region: &core_types::v1::Region| {
            let mut index = CallerIdIndex::default();
            let (name, numbers) = (region.name.clone(), region.numbers.clone());
            let region =
                config_document::Caller { name, numbers, ..config_document::Caller::default() };
            all_regions.add(&region);
            index.add(&region);
            index
        };
        self.regions = regions.map(|region| (region.name.clone(), index(region))).collect();
        self.all_regions = all_regions;
    }

    /// Returns the name of the configured `Caller` who has this number.
    pub(crate) fn caller_of(&self, raw: &str, e164: Option<&str>, version: u32) -> Option<&str> {
        self.callers.lookup_number(raw, e164, version)
    }

    /// Returns true if the caller ID belongs to the region.
    pub(crate) fn is_from_region(&self, region: &str, call: &Call, cluster_version: u32) -> bool {
        self.regions
            .get(region)
            .is_some_and(|numbers| numbers.lookup(call, cluster_version).is_some())
    }

    /// Returns the caller's region. If several match, the one with the longest prefix wins.
    pub(crate) fn region_of(&self, call: &Call, cluster_version: u32) -> Option<Name> {
        self.all_regions.lookup(call, cluster_version).map(Into::into)
    }
}

//! Summarises the health checks and the registration of each trunk for the operator.

use std::collections::{BTreeMap, BTreeSet};

use super::{TrunkTable, trunk_health::is_failure};
use crate::trunk_config::TrunkConfig;

/// Whether this gateway can use a trunk, and otherwise why not.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum TrunkCondition {
    Up,
    /// Some of the trunk's addresses fail.
    Degraded(String),
    Down(String),
}

/// The latest OPTIONS requests to the addresses of a trunk.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct TrunkChecks {
    at_ms: u64,
    pub(crate) is_any_answered: bool,
}

impl TrunkTable {
    /// Returns the checks of each trunk that has an address.
    pub(crate) fn checks(&self) -> BTreeMap<String, TrunkChecks> {
        let mut all = BTreeMap::<_, TrunkChecks>::new();
        for trunk in &self.trunks {
            for address in self.trunk_flows(trunk).filter_map(|flow| self.addresses.get(&flow)) {
                let (at_ms, status) = address.health.last_check().unwrap_or_default();
                let checks = all.entry(trunk.name.clone()).or_default();
                checks.at_ms = checks.at_ms.max(at_ms);
                checks.is_any_answered |= !is_failure(status);
            }
        }
        all
    }

    /// Returns the condition of each trunk by name. It omits inbound-only trunks, which are never
    /// checked, and trunks whose first check is in progress.
    pub(crate) fn conditions(&self) -> BTreeMap<String, TrunkCondition> {
        let known =
            self.trunks.iter().filter_map(|it| Some((it.name.clone(), self.condition(it)?)));
        known.collect()
    }

    fn condition(&self, trunk: &TrunkConfig) -> Option<TrunkCondition> {
        let flows: BTreeSet<_> = self.trunk_flows(trunk).collect();
        if flows.is_empty() {
            let error = "DNS has returned no address for the trunk's hosts".to_owned();
            return (!trunk.hosts.is_empty()).then_some(TrunkCondition::Down(error));
        }

        // Routing waits for a second failure, but the operator should learn about the first.
        let mut is_any_up = false;
        let mut failure = None;
        for flow in flows {
            let Some(health) = self.addresses.get(&flow).map(|it| &it.health) else { continue };
            match health.last_failure() {
                Some(status) => failure = Some(format!("{} {}", flow.remote, describe(status))),
                None => is_any_up |= health.has_responded(),
            }
        }

        if !is_any_up {
            return failure.map(TrunkCondition::Down);
        }

        if let Some(missing) = self.registrations.of(&trunk.name).filter(|it| !it.registered) {
            let reason = missing.realm_problem().unwrap_or(describe(missing.last_status?));
            let error = format!("the trunk is not registered, because the registrar {reason}");
            return Some(TrunkCondition::Down(error));
        }
        Some(failure.map_or(TrunkCondition::Up, TrunkCondition::Degraded))
    }
}

/// Describes a SIP status, where 0 means a timeout.
fn describe(status: u16) -> String {
    match status {
        0 | 408 => "does not respond".to_owned(),
        _ => format!("responds with SIP status {status}"),
    }
}

#[cfg(test)]
mod tests {
    use proto::v1;

    use super::{
        super::tests::{host, options_requests, register_requests, trunk, trunks, udp},
        *,
    };

    fn down(error: &str) -> TrunkCondition {
        TrunkCondition::Down(error.to_owned())
    }

    #[test]
    fn first_failed_check_of_each_host_shows() {
        let hosts = vec![host("192.0.2.1", 5060, 0, 0), host("192.0.2.2", 5060, 0, 0)];
        let mut table = trunks(vec![trunk("carrier", hosts), trunk("inbound", Vec::new())]);
        let checks = options_requests(table.poll_requests(0));
        let [first, second] = ["192.0.2.1:5060", "192.0.2.2:5060"].map(|it| checks[&udp(it)]);
        assert!(table.conditions().is_empty());

        table.on_options_response(1, first, 200, 0);
        assert_eq!(table.conditions(), [("carrier".to_owned(), TrunkCondition::Up)].into());

        table.on_options_response(2, second, 0, 0);
        let degraded = TrunkCondition::Degraded("192.0.2.2:5060 does not respond".to_owned());
        assert_eq!(table.conditions()["carrier"], degraded);

        table.on_options_response(3, first, 503, 0);
        assert_eq!(table.conditions()["carrier"], down("192.0.2.2:5060 does not respond"));
    }

    #[test]
    fn refused_registration_is_down_although_the_host_responds() {
        let registration =
            v1::TrunkRegistration { aor: "sip:1@carrier.example".into(), ..Default::default() };
        let carrier = trunk("carrier", vec![host("192.0.2.1", 5060, 0, 0)]);
        let mut table = trunks(vec![v1::Trunk { registration: Some(registration), ..carrier }]);
        let requests = table.poll_requests(0);
        let (id, registrar) = register_requests(requests.clone())[0];
        table.on_options_response(1, options_requests(requests)[&registrar], 200, 0);
        assert!(table.conditions().is_empty());

        table.on_register_response(2, id, 403, 0);
        let error =
            "the trunk is not registered, because the registrar responds with SIP status 403";
        assert_eq!(table.conditions()["carrier"], down(error));

        table.on_register_response(3, id, 200, 300);
        assert_eq!(table.conditions()["carrier"], TrunkCondition::Up);
    }
}

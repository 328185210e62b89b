//! Checks the trunks for `cordctl doctor`, with a fresh OPTIONS request to each address. It places no
//! call, and leaves the registrations alone, because renewing one can interrupt inbound calls.

use std::collections::BTreeSet;

use health::{DependencyKind, checks::Check};
use proto::v1::{CheckResult, CheckStatus};

use super::{TrunkTable, trunk_health::is_failure};
use crate::trunk_config::TrunkConfig;

const CHECK: Check = Check::Dependency(DependencyKind::Trunk);
const LOGIN_REMEDY: &str = "Compare the trunk's `login` and `registration` with the account at the \
                            carrier, and apply the corrected document.";
const EMERGENCY_REMEDY: &str = "Add a Trunk with `hosts`, or repair one. Until then, agents must call for help on another phone.";

impl TrunkTable {
    /// Makes an OPTIONS request to every address due.
    pub(crate) fn probe_now(&mut self, now_ms: u64) {
        self.addresses.values_mut().for_each(|address| address.health.check_now(now_ms));
    }

    /// Returns each trunk's result from the responses since `since_ms`, and whether all responses
    /// have arrived.
    pub(crate) fn probe_results(&self, since_ms: u64) -> (Vec<CheckResult>, bool) {
        let mut is_complete = true;
        let results = self.trunks.iter().map(|trunk| {
            let result = self.probe_result(trunk, since_ms, &mut is_complete);
            CheckResult { target: trunk.name.clone(), ..result }
        });
        let mut results: Vec<_> = results.collect();
        results.extend(self.emergency_result(&results));
        (results, is_complete)
    }

    /// Checks that an emergency call would find a trunk, given the result of each trunk.
    fn emergency_result(&self, results: &[CheckResult]) -> Option<CheckResult> {
        let number = self.view.as_ref()?.emergency.first()?;
        let works = |name: &str| {
            let result = results.iter().find(|result| result.target == name);
            result.is_some_and(|it| matches!(it.status(), CheckStatus::Ok | CheckStatus::Warning))
        };
        let routes = self.routes_for(0, number, 0);
        let result = match routes.iter().find(|route| works(&route.trunk.name)) {
            Some(route) => Check::Emergency
                .ok(format!("calls can leave by the trunk {}; none was placed", route.trunk.name)),
            None => Check::Emergency.failed("no working trunk can dial out", EMERGENCY_REMEDY),
        };
        Some(CheckResult { target: number.clone(), ..result })
    }

    fn probe_result(
        &self,
        trunk: &TrunkConfig,
        since_ms: u64,
        is_complete: &mut bool,
    ) -> CheckResult {
        if trunk.hosts.is_empty() {
            return CHECK.skipped("the trunk is inbound only, so it has no host to contact");
        }

        let mut problems = Vec::new();
        for host in trunk.hosts.iter().filter(|host| self.host_addresses(&host.name).is_empty()) {
            *is_complete = false;
            problems.push(format!("DNS has no address for {}", host.name.host));
        }

        let flows: BTreeSet<_> = self.trunk_flows(trunk).collect();
        let mut answered = 0;
        for flow in &flows {
            let address = self.addresses.get(flow);
            let status = address.and_then(|address| address.health.status_since(since_ms));
            *is_complete &= status.is_some();
            match status {
                Some(status) if !is_failure(status) => answered += 1,
                _ => problems.push(format!("OPTIONS to {} {}", flow.remote, describe(status))),
            }
        }

        let registration = self.registrations.of(&trunk.name);
        let remedy = DependencyKind::Trunk.declaration().remedy;
        if let Some(state) = registration.filter(|state| !state.registered) {
            *is_complete &= state.last_status.is_some();
            problems.push(format!("REGISTER {}", describe(state.last_status)));
            problems
                .extend(state.realm_problem().map(|problem| format!("the registrar {problem}")));
            let is_login_refused = matches!(state.last_status, Some(401 | 403 | 404 | 407));
            let remedy = if is_login_refused { LOGIN_REMEDY } else { remedy };
            return CHECK.failed(problems.join("; "), remedy);
        }

        let registered = if registration.is_some() { ", and the trunk is registered" } else { "" };
        let summary = format!("{answered} of {} addresses answered{registered}", flows.len());
        if problems.is_empty() {
            return CHECK.ok(summary);
        }

        // A carrier that has accepted a registration is reachable, even if it ignores OPTIONS.
        let message = format!("{summary}; {}", problems.join("; "));
        match answered > 0 || registration.is_some() {
            true => CHECK.warning(message, remedy),
            false => CHECK.failed(message, remedy),
        }
    }
}

fn describe(status: Option<u16>) -> String {
    match status {
        // The gateway sends nothing to an address that its egress rules block.
        None => "got no response, or the egress rules block it".to_owned(),
        Some(0) => "got no response".to_owned(),
        Some(status) => format!("failed with the status {status}"),
    }
}

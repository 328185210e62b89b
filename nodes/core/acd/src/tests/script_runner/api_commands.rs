//! The golden script lines for what a CRM does.
//!
//! - `place c1 +4930111 agent=a1` is a click to call, and `place c1 +4930111 queue=q` requests a
//!   callback. The settings `auto-answer=`, `browser=`, `key=7` and `by=crm` are optional, and
//!   `.lead=4711` sets a variable. The tenant is in Germany.
//! - `set c1 ticket=T-9 lead=` sets one variable and removes another.

use std::collections::BTreeMap;

use core_types::v1::command::Kind;
use core_types::v1::{ChangeCall, Country, OriginateCall};

use super::GoldenScriptRunner;
use super::script_syntax::{flow_variable, parse_call};

impl GoldenScriptRunner {
    /// Sends `OriginateCall`. The destination may consist of several words.
    pub(super) fn place(&mut self, call: &str, to: &[&str], settings: &BTreeMap<&str, &str>) {
        let text = |name: &str| settings.get(name).copied().unwrap_or_default().to_owned();
        let variables = settings
            .iter()
            .filter_map(|(name, value)| Some(flow_variable(name.strip_prefix('.')?, value)));
        let to = to.join(" ");
        let germany = Country {
            name: "DE".to_owned(),
            code: 49,
            international: vec!["00".to_owned()],
            national: "0".to_owned(),
            digits_min: 5,
            digits_max: 13,
        };

        self.send(Kind::OriginateCall(OriginateCall {
            call: parse_call(call),
            agent: text("agent"),
            queue: text("queue"),
            variables: variables.collect(),
            auto_answer: settings.contains_key("auto-answer"),
            prefer_browser: settings.contains_key("browser"),
            request_key: text("key").parse().unwrap_or(0),
            request_digest: to.bytes().map(u64::from).sum(),
            by: text("by"),
            country: Some(germany),
            at_ms: 0,
            to,
        }));
    }

    pub(super) fn set_variables(&mut self, call: &str, settings: &BTreeMap<&str, &str>) {
        let variables = settings.iter().map(|(name, value)| flow_variable(name, value)).collect();
        let call = parse_call(call);
        self.send(Kind::ChangeCall(ChangeCall { call, variables, ..ChangeCall::default() }));
    }
}

//! The plain queries of the history database, which are generated from the `query` option of their
//! RPCs. `query.proto` documents that option (ADR 0151).
//!
//! A node checks the [`Arguments`] of a [`Query`], and forwards the encoded request. A worker turns it
//! into a [`Request`], so a query without a handler does not compile.

use std::{collections::BTreeMap, marker::PhantomData};

pub use generated::{QUERIES, Request};

pub use crate::v1::query_parameter::Check;
use crate::{v1::ChannelFilter, worker_tasks::NextPage};

/// The declaration of a plain query.
#[derive(Debug, Clone, Copy)]
pub struct Query {
    /// The gRPC path without the package, such as `History/ListAgentActivity`.
    pub method: &'static str,
    /// The subcommand of `cordctl list`.
    pub command: &'static str,
    /// What an error calls the query.
    pub title: &'static str,
    /// The RPC's comment.
    pub description: &'static str,
    /// The first cluster version that has the query.
    pub since: u32,
    /// True if users who see only a part of the tenant may run the query.
    pub has_team_access: bool,
    /// True if the query uses the budget of reports.
    pub is_report: bool,
    /// True if a period without a start begins today.
    pub starts_today: bool,
    /// The time that a worker has for the query.
    pub timeout_seconds: u32,
    /// The fields of the request.
    pub parameters: &'static [Parameter],
    /// Reads an encoded request.
    pub decode_request: fn(&[u8]) -> Result<Arguments, prost::DecodeError>,
    /// Encodes a request. Arguments that are not parameters of the query are left out.
    pub encode_request: fn(&Arguments) -> Vec<u8>,
    /// Encodes a response that has only a page token. Appending that to an encoded response sets
    /// the field there, because protobuf merges concatenated messages.
    pub encode_page_token: fn(String) -> Vec<u8>,
}

/// A field of a query's request.
#[derive(Debug, Clone, Copy)]
pub struct Parameter {
    /// The field's name.
    pub name: &'static str,
    /// The name on the command line.
    pub flag: &'static str,
    /// The field's comment.
    pub description: &'static str,
    /// The field's type.
    pub kind: ParameterKind,
    /// The object that the user needs access to.
    pub check: Check,
    /// The allowed values. If the list is empty, all are.
    pub choices: &'static [&'static str],
}

/// The type of a [`Parameter`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ParameterKind {
    /// A `string`.
    Text,
    /// A `bool`, whose argument is the number 0 or 1.
    Flag,
    /// An unsigned integer or an enum.
    Number,
}

/// The values of a request's fields, by name. A field that is absent has protobuf's default.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Arguments(BTreeMap<&'static str, Argument>);

/// The value of a [`Parameter`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Argument {
    /// The value of a text.
    Text(String),
    /// The value of a number or a flag.
    Number(u64),
}

/// Encodes the response of the type `R`. A worker gets it only together with the matching request.
pub struct Responder<R>(PhantomData<R>);

/// An encoded response, and the last row of its page if another page follows.
pub type EncodedPage = (Vec<u8>, NextPage);

/// Returns the query of an RPC, such as `History/ListAgentActivity`.
#[must_use]
pub fn find(method: &str) -> Option<&'static Query> {
    QUERIES.iter().find(|query| query.method == method)
}

impl Query {
    /// Returns the gRPC path.
    #[must_use]
    pub fn path(&self) -> String {
        format!("/cordboard.v1.{}", self.method)
    }

    /// Returns whether the request has a field.
    #[must_use]
    pub fn has_parameter(&self, name: &str) -> bool {
        self.parameters.iter().any(|parameter| parameter.name == name)
    }
}

impl Arguments {
    /// Sets a field.
    pub fn set(&mut self, name: &'static str, value: impl Into<Argument>) {
        self.0.insert(name, value.into());
    }

    /// Returns the value of a text field.
    #[must_use]
    pub fn text(&self, name: &str) -> &str {
        match self.0.get(name) {
            Some(Argument::Text(text)) => text,
            Some(Argument::Number(_)) | None => "",
        }
    }

    /// Returns the value of a number or a flag.
    #[must_use]
    pub fn number(&self, name: &str) -> u64 {
        match self.0.get(name) {
            Some(Argument::Number(number)) => *number,
            Some(Argument::Text(_)) | None => 0,
        }
    }

    /// Returns the field `channel`. An unknown value counts as unset, as in a decoded message.
    #[must_use]
    pub fn channel(&self) -> ChannelFilter {
        let number = i32::try_from(self.number("channel")).unwrap_or_default();
        ChannelFilter::try_from(number).unwrap_or_default()
    }
}

impl From<String> for Argument {
    fn from(text: String) -> Self {
        Self::Text(text)
    }
}

impl From<u64> for Argument {
    fn from(number: u64) -> Self {
        Self::Number(number)
    }
}

impl<R: prost::Message> Responder<R> {
    /// Answers with one page. The node adds the page token.
    #[must_use]
    pub fn page(self, (response, next): (R, NextPage)) -> EncodedPage {
        (response.encode_to_vec(), next)
    }

    /// Answers a query that has no pages.
    #[must_use]
    pub fn all(self, response: R) -> EncodedPage {
        self.page((response, None))
    }
}

#[allow(unused_variables, clippy::all, clippy::pedantic)]
mod generated {
    use prost::Message as _;

    use super::{Arguments, Check, Parameter, ParameterKind, PhantomData, Query, Responder};
    use crate::v1;

    include!(concat!(env!("OUT_DIR"), "/queries.rs"));
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use prost::Message as _;

    use super::*;
    use crate::v1::{AgentReport, AgentReportRow, GetAgentReportRequest, PlainQuery};

    #[test]
    fn every_query_has_its_own_command_and_keeps_its_arguments() {
        let commands: BTreeSet<&str> = QUERIES.iter().map(|query| query.command).collect();
        assert_eq!(commands.len(), QUERIES.len());

        for query in QUERIES {
            let mut arguments = Arguments::default();
            for Parameter { name, kind, .. } in query.parameters {
                match kind {
                    ParameterKind::Text => arguments.set(name, format!("value of {name}")),
                    ParameterKind::Flag | ParameterKind::Number => arguments.set(name, 1),
                }
            }

            let request = (query.encode_request)(&arguments);
            assert_eq!((query.decode_request)(&request), Ok(arguments), "{}", query.method);
            assert!(
                Request::decode(&PlainQuery { method: query.method.into(), request }).is_some()
            );
        }
    }

    #[test]
    fn node_checks_the_value_that_the_worker_reads_if_a_field_is_repeated() {
        let of_agent = |agent: &str| {
            GetAgentReportRequest { agent: agent.into(), ..Default::default() }.encode_to_vec()
        };
        let query = find("History/GetAgentReport").expect("the query is declared");
        let request = [of_agent("anna"), of_agent("boris")].concat();

        let checked = (query.decode_request)(&request).expect("the request is valid");
        let read = Request::decode(&PlainQuery { method: query.method.into(), request });
        let Some(Request::GetAgentReport(read, _)) = read else { panic!("the query is unknown") };
        assert_eq!(checked.text("agent"), read.agent);
    }

    #[test]
    fn page_token_is_appended_to_an_encoded_response() {
        let query = find("History/GetAgentReport").expect("the query is declared");
        let page = AgentReport { rows: vec![AgentReportRow::default()], ..Default::default() };
        let bytes = [page.encode_to_vec(), (query.encode_page_token)("next".into())].concat();

        let expected = AgentReport { next_page_token: "next".into(), ..page };
        assert_eq!(AgentReport::decode(bytes.as_slice()), Ok(expected));
    }
}

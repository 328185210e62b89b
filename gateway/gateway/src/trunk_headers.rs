//! Turns the SIP headers that a trunk lists into call variables, and variables into headers.

use proto::trunk_variables::{
    CALLER_ATTESTATION, CALLER_VERIFICATION, HEADER_VALUE_BYTES_MAX, VERIFICATION_FAILED,
};
use proto::v1::{self, CallVariable};
use sip::call_data::{self, CallerVerification, HeaderValueError};

/// A trunk's `accept_headers` and `send_headers`. Each entry has a header's name and a variable's name.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct TrunkHeaders {
    accepted: Vec<CallVariable>,
    sent: Vec<CallVariable>,
}

/// The result of a conversion, with a sentence for each header that it has left out.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Converted<T> {
    pub(crate) kept: Vec<T>,
    pub(crate) dropped: Vec<String>,
}

#[derive(Debug, thiserror::Error)]
enum DropReason {
    #[error("it is longer than {HEADER_VALUE_BYTES_MAX} bytes")]
    TooLong,
    #[error(transparent)]
    Malformed(#[from] HeaderValueError),
}

impl TrunkHeaders {
    pub(crate) fn from_proto(trunk: &v1::Trunk) -> Self {
        Self { accepted: trunk.accept_headers.clone(), sent: trunk.send_headers.clone() }
    }

    /// Returns the variables in an INVITE or a REFER.
    pub(crate) fn read(&self, request: &[u8]) -> Converted<CallVariable> {
        let mut variables = Converted::default();
        for CallVariable { name: header, value: variable } in &self.accepted {
            let Some(text) = call_data::header_text(request, header) else { continue };
            match text.map_err(DropReason::from).and_then(within_limit) {
                Ok(value) if value.is_empty() => {}
                Ok(value) => variables.kept.push(CallVariable { name: variable.clone(), value }),
                Err(why) => variables.dropped.push(format!("dropped the header {header}: {why}")),
            }
        }
        variables
    }

    /// Returns the headers that carry a call's variables.
    pub(crate) fn write(&self, variables: &[CallVariable]) -> Converted<(String, String)> {
        let mut headers = Converted::default();
        for CallVariable { name: header, value: variable } in &self.sent {
            let set = variables.iter().find(|it| it.name == *variable && !it.value.is_empty());
            let Some(text) = set.map(|it| within_limit(it.value.clone())) else { continue };
            match text.and_then(|text| Ok(call_data::header_value(header, &text)?)) {
                Ok(value) => headers.kept.push((header.clone(), value)),
                Err(why) => {
                    headers.dropped.push(format!("did not send the header {header}: {why}"))
                }
            }
        }
        headers
    }
}

fn within_limit(text: String) -> Result<String, DropReason> {
    if text.len() <= HEADER_VALUE_BYTES_MAX { Ok(text) } else { Err(DropReason::TooLong) }
}

/// Returns the variables with an INVITE's STIR/SHAKEN result. Anyone can write a parameter into From,
/// so only a trunk that is trusted with identities can say that a caller ID has passed.
pub(crate) fn verification_variables(invite: &[u8], is_trusted: bool) -> Vec<CallVariable> {
    let (result, level) = match call_data::caller_verification(invite) {
        None => return Vec::new(),
        Some(CallerVerification::Failed) => (VERIFICATION_FAILED, None),
        Some(CallerVerification::Passed(level)) if is_trusted => ("passed", level),
        Some(CallerVerification::Passed(_) | CallerVerification::Unsigned) => ("none", None),
    };
    let variable = |name: &str, value: String| CallVariable { name: name.to_owned(), value };
    let attestation = level.map(|level| variable(CALLER_ATTESTATION, level.to_string()));
    [variable(CALLER_VERIFICATION, result.to_owned())].into_iter().chain(attestation).collect()
}

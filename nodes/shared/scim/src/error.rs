//! SCIM's error responses (RFC 7644 section 3.12).

use api_types::v1::ScimResponse;
use serde_json::json;

/// The maximum number of characters of the client's input that an error repeats.
const QUOTED_CHARS_MAX: usize = 100;

pub(crate) type Result<T> = std::result::Result<T, ScimError>;

/// The reason why a request is refused.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ScimError {
    status: u32,
    /// The `scimType`, or empty if none applies.
    scim_type: &'static str,
    detail: String,
    /// The `Allow` header of status 405.
    allow: &'static str,
    refused: Option<Box<RefusedAction>>,
}

/// A change of a user that an admin must decide about.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct RefusedAction {
    pub(crate) agent: String,
    pub(crate) action: &'static str,
}

/// Returns a SCIM error with this HTTP status, for a failure outside the protocol.
#[must_use]
pub fn error_response(status: u16, detail: &str) -> ScimResponse {
    ScimError::new(status.into(), "", detail).into_response()
}

/// Quotes the beginning of the client's input for an error message.
pub(crate) fn quoted(input: &str) -> String {
    format!("{:?}", input.chars().take(QUOTED_CHARS_MAX).collect::<String>())
}

impl ScimError {
    pub(crate) fn new(status: u32, scim_type: &'static str, detail: impl Into<String>) -> Self {
        Self { status, scim_type, detail: detail.into(), allow: "", refused: None }
    }

    pub(crate) fn invalid_syntax(detail: impl Into<String>) -> Self {
        Self::new(400, "invalidSyntax", detail)
    }

    pub(crate) fn invalid_value(detail: impl Into<String>) -> Self {
        Self::new(400, "invalidValue", detail)
    }

    pub(crate) fn invalid_filter(detail: impl Into<String>) -> Self {
        Self::new(400, "invalidFilter", detail)
    }

    pub(crate) fn uniqueness(detail: impl Into<String>) -> Self {
        Self::new(409, "uniqueness", detail)
    }

    pub(crate) fn forbidden(detail: impl Into<String>) -> Self {
        Self::new(403, "", detail)
    }

    pub(crate) fn for_user(self, agent: &str, action: &'static str) -> Self {
        Self { refused: Some(Box::new(RefusedAction { agent: agent.to_owned(), action })), ..self }
    }

    pub(crate) fn refused(&self) -> Option<&RefusedAction> {
        self.refused.as_deref()
    }

    pub(crate) fn no_such_path() -> Self {
        Self::new(404, "", "there is no such path; /ResourceTypes lists the endpoints")
    }

    pub(crate) fn no_such_resource(resource_type: &str) -> Self {
        Self::new(404, "", format!("there is no {resource_type} with this id"))
    }

    pub(crate) fn method_not_allowed(allow: &'static str) -> Self {
        let detail = format!("this path does not support the method (allowed: {allow})");
        Self { allow, ..Self::new(405, "", detail) }
    }

    pub(crate) fn into_response(self) -> ScimResponse {
        let Self { status, scim_type, detail, allow, refused } = self;
        let what = refused.map(|it| format!("may not {} Agent {}", it.action, it.agent));
        let what = what.unwrap_or_else(|| scim_type.to_owned());

        let mut body = json!({
            "schemas": ["urn:ietf:params:scim:api:messages:2.0:Error"],
            "status": status.to_string(),
            "detail": detail,
        });
        if !scim_type.is_empty() {
            body["scimType"] = scim_type.into();
        }
        ScimResponse {
            status,
            body: body.to_string(),
            location: String::new(),
            allow: allow.to_owned(),
            // The detail may repeat personal data.
            audit_outcome: format!("refused: {status} {what}").trim_end().to_owned(),
        }
    }
}

//! Parses a tenant's login policy and the retention period of the audit log.

use api_types::v1::{Centre, LoginPolicy};

use crate::yaml::{parse_diagnostics::ParseDiagnostics, yaml_field_reader::YamlFieldReader};

const EXAMPLE: &str = "{ require_totp: true, idle_timeout_minutes: 30 }";

/// Parses `login_policy`. The `centre` must already have its SSO settings.
pub(crate) fn parse_login_policy(
    centre: &Centre,
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Option<LoginPolicy> {
    let check = |policy: &mut LoginPolicy,
                 fields: &mut YamlFieldReader,
                 diagnostics: &mut ParseDiagnostics<'_>| {
        if policy.require_sso && centre.log_in.is_none() {
            diagnostics.report(
                fields.line_of("require_sso").unwrap_or(fields.line()),
                &fields.path_of("require_sso"),
                "nobody could log in, because the Centre document has no `sso`",
                "require_sso together with sso",
            );
        }
    };
    fields.settings("login_policy", EXAMPLE, diagnostics, check)
}

//! Parses the YAML document of kind `Centre`, which holds a tenant's general settings, such as its
//! country and time zone, and a few cluster-wide ones.

use api_types::dial_policy::{DENY_CARIBBEAN, DENY_PREMIUM};
use api_types::v1::{Centre, Document, Presentation, StarCode, StarCodeAction, document::Kind};
use cluster_version::Feature;

use super::{
    alert_settings::parse_alerts, business_hours::parse_zone, phone_number_parser::parse_country,
    recording_settings, routing_rules, sso::parse_sso,
};
use crate::values::address_syntax::STAR_CODE_ALLOWED;
use crate::yaml::{
    parse_diagnostics::{ParseDiagnostics, QuotedInput, path_segment},
    yaml_field_reader::YamlFieldReader,
    yaml_key_aliases::{former_action, standard_action},
    yaml_tree::{YamlNode, YamlValue},
    yaml_value_readers::{
        read_entries, read_label, read_name, read_one_or_more, read_single_entry, read_text,
    },
};
use crate::{
    limits::{self, NUMBER_ALLOWED},
    values::address_syntax,
};

pub(crate) fn parse_centre(
    name: String,
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Centre {
    let number_line = fields.line();
    let (zone, country) = (parse_zone(fields, diagnostics), parse_country(fields, diagnostics));
    let mut centre = Centre { name, zone, country, ..Centre::default() };
    fields.scalar_fields(&mut centre, diagnostics);
    if centre.outside() == Presentation::Company && centre.number.is_empty() {
        diagnostics.report(
            number_line,
            "number",
            "number is required with outside: company",
            NUMBER_ALLOWED,
        );
    }
    centre.transfer_failed = fields
        .take("transfer_failed", diagnostics)
        .and_then(|node| routing_rules::parse_target(node, "transfer_failed", diagnostics));
    let line = fields.line_of("consult_code").unwrap_or(number_line);
    let mut with_defaults = centre.clone();
    api_types::fill_defaults(&mut with_defaults);
    let (blind, consult) = (with_defaults.blind_code, with_defaults.consult_code);
    if blind.starts_with(&consult) || consult.starts_with(&blind) {
        let message = format_args!("{consult} conflicts with blind_code {blind}").to_string();
        diagnostics.report(
            line,
            "consult_code",
            message,
            "two star codes where neither code starts with the other",
        );
    }
    let recording = &centre.recording_code;
    for (field, code) in [("blind_code", &blind), ("consult_code", &consult)] {
        if !recording.is_empty() && (code.starts_with(recording) || recording.starts_with(code)) {
            diagnostics.report(
                fields.line_of("recording_code").unwrap_or(number_line),
                "recording_code",
                format_args!("{recording} conflicts with {field} {code}"),
                "two star codes where neither code starts with the other",
            );
        }
    }
    fields.field_group(1, &mut centre, diagnostics);
    centre.callback_allow = parse_prefixes("callback_allow", &centre.country, fields, diagnostics);
    centre.callback_allow_premium =
        parse_prefixes("callback_allow_premium", &centre.country, fields, diagnostics);
    centre.calls_out_deny = parse_prefixes("calls_out_deny", &centre.country, fields, diagnostics);
    fields.field_group(2, &mut centre, diagnostics);
    centre.codes = parse_star_codes(&centre.results, fields, diagnostics);
    centre.log_in = parse_sso(fields, diagnostics);
    centre.login_policy = super::login_policy::parse_login_policy(&centre, fields, diagnostics);
    centre.recording = recording_settings::parse_defaults(fields, diagnostics);
    centre.alerts = parse_alerts(fields, true, diagnostics);
    centre.interrupted_by = super::channel_settings::parse_interruptions(fields, diagnostics);
    centre
}

/// Returns the path of the first star code that `cluster_version` does not support yet, and the
/// version that it needs. Earlier versions accept only a `*` followed by digits.
pub(crate) fn unsupported_field(
    document: &Document,
    cluster_version: u32,
) -> Option<(String, u32)> {
    let Some(Kind::Centre(centre)) = &document.kind else { return None };
    let in_call = [("blind_code", &centre.blind_code), ("consult_code", &centre.consult_code)];
    let dialled =
        centre.codes.iter().map(|code| (format!("codes.{}", path_segment(&code.code)), &code.code));
    let mut codes = in_call.into_iter().map(|(path, code)| (path.to_owned(), code)).chain(dialled);
    let (path, _) =
        codes.find(|(_, code)| code.strip_prefix('*').unwrap_or(code).contains(['*', '#']))?;
    (!Feature::DtmfRules.is_enabled(cluster_version)).then(|| (path, Feature::DtmfRules.since()))
}

/// Returns the path and the required cluster version of the first host name in `egress_allow`, if
/// `cluster_version` does not support host names yet.
pub(crate) fn unsupported_host_name(
    document: &Document,
    cluster_version: u32,
) -> Option<(String, u32)> {
    let Some(Kind::Centre(centre)) = &document.kind else { return None };
    let at = centre.egress_allow.iter().position(|entry| address_syntax::is_host_pattern(entry))?;
    let feature = Feature::EgressHostNames;
    (!feature.is_enabled(cluster_version)).then(|| (format!("egress_allow[{at}]"), feature.since()))
}

/// Returns the path and the required cluster version of the first disposition or break reason that
/// is not a name, if `cluster_version` does not support free text yet.
pub(crate) fn unsupported_label(
    document: &Document,
    cluster_version: u32,
) -> Option<(String, u32)> {
    let feature = Feature::FreeTextLabels;
    let Some(Kind::Centre(centre)) = &document.kind else { return None };
    let is_free_text = |label: &String| !label.is_empty() && !limits::is_name(label);
    let listed = |field: &str, labels: &[String]| {
        labels.iter().position(is_free_text).map(|at| format!("{field}[{at}]"))
    };
    let code = centre.codes.iter().find(|code| is_free_text(&code.reason));
    let path = listed("breaks", &centre.breaks)
        .or_else(|| {
            listed(if document.standard_keys { "dispositions" } else { "results" }, &centre.results)
        })
        .or_else(|| code.map(|code| format!("codes.{}", path_segment(&code.code))))?;
    (!feature.is_enabled(cluster_version)).then_some((path, feature.since()))
}

/// Parses the star codes (feature codes that agents dial) and their actions, such as `"*13": ready`
/// and `"*14": { not-ready: lunch }`.
fn parse_star_codes(
    dispositions: &[String],
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Vec<StarCode> {
    let Some(node) = fields.take("codes", diagnostics) else { return Vec::new() };
    let mut codes: Vec<StarCode> = Vec::new();
    for (path, entry) in read_entries(node, "codes", limits::STAR_CODES_MAX, diagnostics) {
        let code = entry.key;
        if !address_syntax::is_star_code(&code) {
            diagnostics.report_input(
                entry.line,
                &path,
                &code,
                "is not a valid star code",
                STAR_CODE_ALLOWED,
            );
            continue;
        }

        // A code that starts with another one would be ambiguous while it is being dialled.
        if let Some(known) = codes
            .iter()
            .find(|known| known.code.starts_with(&code) || code.starts_with(&known.code))
        {
            let message = format_args!("star code {code} conflicts with {}", known.code);
            let allowed = "star codes that do not start with another star code";
            diagnostics.report(entry.line, &path, message, allowed);
        }

        codes.extend(parse_star_code(code, entry.node, &path, dispositions, diagnostics));
    }
    codes
}

/// Parses what a star code does: an action, or a mapping from an action to its argument.
fn parse_star_code(
    code: String,
    node: YamlNode,
    path: &str,
    dispositions: &[String],
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Option<StarCode> {
    let names: Vec<_> =
        StarCodeAction::WORDS.iter().map(|known| standard_action(known.word)).collect();
    let names = names.join(", ");
    let (path, entry) = read_single_entry(node, path, &names, diagnostics)?;
    let line = entry.line;

    // The enum has the former names. The document is printed with the spelling that it uses.
    let Some(act) =
        StarCodeAction::WORDS.iter().find(|known| known.word == former_action(&entry.key))
    else {
        let message = format_args!("unknown action {}", QuotedInput(&entry.key));
        diagnostics.report(line, &path, message, &names);
        return None;
    };
    diagnostics.standard_keys |= act.word != entry.key;

    // These actions require an argument. For `not-ready`, the reason is optional.
    let argument_kind = match StarCodeAction::try_from(act.value) {
        Ok(StarCodeAction::Close | StarCodeAction::Open) => "schedule",
        Ok(StarCodeAction::Result) => "disposition",
        _ => "",
    };
    let reason = match entry.node.value {
        YamlValue::Null if !argument_kind.is_empty() => {
            let message =
                format_args!("the star code's action needs the name of a {argument_kind}");
            let allowed = format!("{{ {}: {} }}", entry.key, argument_kind.to_uppercase());
            diagnostics.report(line, &path, message, allowed);
            return None;
        }
        YamlValue::Null => String::new(),
        _ if act.value != i32::from(StarCodeAction::NotReady) && argument_kind.is_empty() => {
            let message = "this star code action does not take a value; remove the value";
            let allowed = "a value only for not-ready, close, open and disposition";
            diagnostics.report(line, &path, message, allowed);
            return None;
        }
        _ if argument_kind == "schedule" => {
            read_name(entry.node, &path, diagnostics).unwrap_or_default()
        }
        _ => read_label(entry.node, &path, diagnostics).unwrap_or_default(),
    };

    // A schedule is another document, so it is checked later with the other references.
    if argument_kind == "disposition" && !dispositions.contains(&reason) {
        let message = format!(
            "disposition {} is not listed in the `dispositions` field",
            QuotedInput(&reason)
        );
        let allowed = format!("the centre's dispositions: {}", dispositions.join(", "));
        diagnostics.report(line, &path, message, allowed);
    }
    Some(StarCode { code, act: act.value, reason })
}

fn parse_prefixes(
    field: &'static str,
    country: &str,
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Vec<String> {
    let Some(node) = fields.take(field, diagnostics) else { return Vec::new() };
    let (words, allowed): (&[&str], _) = match field {
        "callback_allow" => (&["national"], "national, or a prefix such as +49"),
        "calls_out_deny" => {
            (&[DENY_PREMIUM, DENY_CARIBBEAN], "premium, caribbean, or a prefix such as +53")
        }
        _ => (&[], "a prefix such as +8816"),
    };
    let mut prefixes = Vec::new();
    for (path, item) in read_one_or_more(node, field, limits::CALLBACK_PREFIXES_MAX, diagnostics) {
        let Some((text, line)) = read_text(item, &path, diagnostics) else { continue };
        let prefix = api_types::strip_formatting(&text);
        let digits = prefix.strip_prefix('+').unwrap_or(&prefix);
        let is_word = words.contains(&prefix.as_str());
        if is_word && prefix == "national" && country.is_empty() {
            diagnostics.report(
                line,
                &path,
                "the value `national` requires the `country` field in the Centre document",
                "a prefix such as +49, or national together with country",
            );
        } else if is_word
            || (1..=15).contains(&digits.len())
                && digits.bytes().all(|digit| digit.is_ascii_digit())
        {
            prefixes.push(prefix);
        } else {
            diagnostics.report_input(
                line,
                &path,
                &text,
                "is not a valid phone number prefix",
                allowed,
            );
        }
    }
    prefixes
}

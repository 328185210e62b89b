//! Looks up what a tenant knows about a caller: their name, language, number and variables.

use cluster_version::Feature;
use core_types::dial_policy::e164_form;

use crate::call_store::Call;
use crate::caller_id_lookup::CALLER_NAME;
use crate::config_document::{self, Centre};
use crate::context::Context;

/// Returns the configured `Caller` whose phone numbers match the call's caller ID.
pub(crate) fn caller_document<'a>(
    cx: &'a Context,
    call: &Call,
) -> Option<&'a config_document::Caller> {
    let name =
        cx.callers.caller_of(call.caller(), call.caller_e164.as_deref(), cx.cluster_version)?;
    config_document::caller(cx.document("Caller", name)?)
}

/// Returns the display name that the tenant's configuration gives to this caller.
pub(crate) fn caller_title<'a>(cx: &'a Context, call: &Call) -> Option<&'a str> {
    if !Feature::CallerTitles.is_enabled(cx.cluster_version) {
        return None;
    }
    let caller = caller_document(cx, call)?;
    Some(caller.title.as_str()).filter(|title| !title.is_empty())
}

/// Returns the display name of the party whom an outbound call has dialled: the name of a campaign's
/// contact, the variable `caller-name` of a click to call, or else the matching `Caller`.
pub(crate) fn called_party_title<'a>(cx: &'a Context, call: &'a Call) -> Option<&'a str> {
    if !call.is_outbound() {
        return None;
    }
    let requested = || call.requested_by().and(call.attributes.as_ref())?.value(CALLER_NAME);
    if let Some(name) = call.contact_name().or_else(requested) {
        return Some(name);
    }
    let name = cx.callers.caller_of(&call.number, call.dialled_e164(), cx.cluster_version)?;
    Some(&config_document::caller(cx.document("Caller", name)?)?.title)
}

/// Returns the value of an IVR variable. `caller-name` falls back to the display name of the
/// matching `Caller` in the configuration.
pub(crate) fn variable_value<'a>(cx: &'a Context, call: &'a Call, name: &str) -> Option<&'a str> {
    let value = call.attributes.as_deref().and_then(|attributes| attributes.value(name));
    value.or_else(|| if name == CALLER_NAME { caller_title(cx, call) } else { None })
}

/// Returns the language of the caller's prompts. An empty string means the tenant's default
/// language.
pub(crate) fn language_of(cx: &Context, call: &Call) -> String {
    if !Feature::Flows.is_enabled(cx.cluster_version) {
        return String::new();
    }
    let flow_language = call
        .attributes
        .as_deref()
        .map(|attributes| attributes.language.as_str())
        .filter(|flow_language| !flow_language.is_empty());
    let caller_language = || caller_document(cx, call).map(|caller| caller.language.as_str());
    // A `Caller` resource gives the caller's language as the name of a routing skill, which can
    // be any text. Use that name to select prompts only if it looks like a language code, such
    // as `de`.
    flow_language
        .or_else(|| caller_language().filter(|name| name.len() == 2))
        .unwrap_or_default()
        .to_owned()
}

/// Returns the customer's number in E.164 format, if it is known.
pub(crate) fn customer_number(centre: &Centre, call: &Call) -> Option<String> {
    let number = match call.placed_by {
        Some(_) => call.dialled_e164()?,
        None => call.caller_e164.as_deref().unwrap_or(call.caller()),
    };
    e164_form(centre, number)
}

//! Tests the Webhook document and the format of its signing secret.

use super::{check_text, file};
use crate::{DocumentStore, signing_keys};

const WEBHOOK: &str = "kind: Webhook\nname: crm\nurl: https://crm.example.com/hooks/calls\n\
                       secret: crm-signing\nevents: [call.offered, call.answered, call.ended]\n";
/// A signing key of 24 bytes with the value `a`.
const KEY: &str = "whsec_YWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFh";

#[test]
fn webhook_needs_cluster_version_14() {
    let at = |version| crate::check(&DocumentStore::default(), version, &[file("f", WEBHOOK)]);
    assert_eq!(at(14).err(), None);
    let errors = at(13).expect_err("the kind is too new");
    assert_eq!(errors[0].message, "requires cluster version 14 (current: 13)");
}

#[test]
fn invalid_webhook_is_rejected_without_quoting_credentials() {
    for (valid, invalid, expected) in [
        ("https://", "ftp://", "not an HTTP or HTTPS URL"),
        ("https://", "", "not an HTTP or HTTPS URL"),
        ("https://", "https://me:hush@", "cannot contain credentials"),
        ("/calls", "/{caller}", "cannot contain placeholders"),
        ("crm-signing", KEY, "is a signing key"),
        ("secret: crm-signing", "queues: [sales]", "sales"),
        ("call.ended", "call.end", "unknown event \"call.end\" (allowed: call.offered, "),
        ("call.ended", "call.offered", "is listed twice"),
        ("call.offered, call.answered, call.ended", "", "at least one event"),
    ] {
        let error = check_text(&[], &WEBHOOK.replace(valid, invalid)).expect_err(invalid);
        assert!(error.contains(expected), "{error}");
        assert!(!error.contains("hush") && !error.contains(KEY), "{error}");
    }
}

#[test]
fn secret_holds_one_key_or_several_during_a_rotation() {
    assert_eq!(signing_keys(KEY), Ok(vec![vec![b'a'; 24]]));
    let rotation = signing_keys(&format!("{KEY}YQ== {KEY}YQ {KEY}"));
    assert_eq!(rotation, Ok(vec![vec![b'a'; 25], vec![b'a'; 25], vec![b'a'; 24]]));
    for invalid in ["", " ", "whsec_YWFh", &KEY[6..], &format!("{KEY}!"), &format!("{KEY} x")] {
        assert!(signing_keys(invalid).is_err(), "{invalid:?}");
    }
    assert!(signing_keys(&[KEY; 4].join(" ")).is_err());
}

#[test]
fn secret_is_named_after_the_webhook_by_default() {
    let plan = check_text(&[], &WEBHOOK.replace("secret: crm-signing\n", ""));
    assert_eq!(plan.expect("the webhook is valid").secrets[0].name, "webhook-crm");
}

#[test]
fn missing_or_invalid_secret_gives_a_warning() {
    let plan = check_text(&[], WEBHOOK).expect("the webhook is valid");
    let warning = |value| plan.secrets[0].warning_for(value).map(|warning| warning.message);
    assert!(warning(None).is_some_and(|message| message.contains("does not exist")));
    assert!(warning(Some("hush")).is_some_and(|it| it.contains("whsec_") && !it.contains("hush")));
    assert_eq!(warning(Some(KEY)), None);
}

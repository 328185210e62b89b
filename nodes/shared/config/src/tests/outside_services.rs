//! Tests the settings for outside services: OAuth, SSO discovery, allow lists and external routing.

use super::{check_text, file};
use crate::DocumentStore;

fn lookup(fields: &str) -> String {
    format!(
        "kind: Flow\nname: f\nsteps:\n\
         - {{ http-lookup: 'https://crm/', method: POST, keep: {{ a: b }}, {fields} }}\n- hang-up\n"
    )
}

const OAUTH: &str = "oauth: { token_url: 'https://id/token', client: c, secret: crm }";

#[test]
fn new_settings_wait_for_cluster_version_14() {
    let centre = |fields: &str| format!("kind: Centre\nname: main\n{fields}\n");
    for yaml in [
        lookup(OAUTH),
        lookup("body: '{}'"),
        centre("egress_allow: [10.0.0.0/8, crm.example.net]"),
        centre("sso: { issuer: 'https://id', client: c, discovery_url: 'https://id/d?appid=c' }"),
        "kind: Queue\nname: q\nstrategy: external\nchooser: { endpoint: 'https://a:1' }".to_owned(),
    ] {
        let at = |version| crate::check(&DocumentStore::default(), version, &[file("f", &yaml)]);
        assert_eq!(at(14).err(), None, "{yaml}");
        let errors = at(13).expect_err("the setting is too new");
        assert_eq!(errors[0].message, "requires cluster version 14 (current: 13)", "{yaml}");
    }
}

#[test]
fn oauth_client_secret_counts_as_used() {
    let plan = check_text(&[], &lookup(OAUTH)).expect("the flow is valid");
    let store: DocumentStore = plan.upserts.into_iter().collect();
    assert_eq!(crate::secrets_in_use(&store).collect::<Vec<_>>(), [("", "crm")]);
}

#[test]
fn allow_list_rejects_entries_that_could_never_match() {
    for entry in ["*", "*example.net", "a.*.net", "*.10.0.0.1", "10.0.0", "crm:443", "crm/path"] {
        let yaml = format!("kind: Centre\nname: main\negress_allow: '{entry}'\n");
        let error = check_text(&[], &yaml).expect_err("the entry is invalid");
        assert!(error.contains("is not an IP address or a host name"), "{error}");
    }
}

#[test]
fn another_port_or_no_tls_is_another_destination_of_a_secret() {
    let destination = |fields: &str| {
        let smpp = format!("host: smsc.example.com, system_id: a, secret: smpp, {fields}");
        let text = format!("{{ kind: SmsProvider, name: a, sender: Acme, smpp: {{ {smpp} }} }}");
        let plan = check_text(&[], &text).expect("the provider is valid");
        crate::secret_destinations(&plan.upserts[0]).remove(0).destination
    };
    assert_eq!(destination("port: 3550, tls: true"), "sms smsc.example.com:3550");
    assert_eq!(destination("port: 3550"), "sms smsc.example.com:3550 without TLS");
}

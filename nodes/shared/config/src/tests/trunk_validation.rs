//! Tests the validation of SIP trunk configuration and of the cluster-wide egress and emergency
//! number settings.

use super::*;

fn trunk(text: &str) -> api_types::v1::Trunk {
    let plan = check_text(&[], text).unwrap_or_else(|errors| panic!("{errors}"));
    let Some(document::Kind::Trunk(trunk)) = plan.upserts[0].kind.clone() else {
        panic!("{plan:?}")
    };
    *trunk
}

#[test]
fn trunk_is_parsed_without_storing_its_password() {
    let read = trunk(
        r#"kind: Trunk
name: carrier
hosts:
  - { host: sip.example.net, port: 5061, transport: tls, priority: 1, weight: 3 }
  - { host: 192.0.2.7 }
prefixes: ["+49", "0"]
login: { user: "4930", realm: example.net, password: geheim }
registration: { aor: "sip:4930@example.net", expires_seconds: 120 }
domain: example.net
codecs: pcma
"#,
    );
    assert!(read.addresses.is_empty(), "an outbound-only trunk needs no source addresses");
    assert_eq!(
        (read.hosts[0].port, read.hosts[0].transport()),
        (5061, api_types::v1::SipTransport::Tls)
    );
    assert_eq!(
        (read.hosts[1].port, read.hosts[1].transport()),
        (0, api_types::v1::SipTransport::Unspecified)
    );
    let login = read.login.as_ref().expect("the trunk has a login");
    assert_eq!(
        (login.ha1_md5.clone(), login.ha1_sha256.clone()),
        address_syntax::hash_password("4930", "example.net", "geheim")
    );
    let yaml = to_yaml(&[Document {
        kind: Some(document::Kind::Trunk(read.clone().into())),
        ..Document::default()
    }]);
    assert!(!yaml.contains("geheim") && yaml.contains("ha1_md5"), "{yaml}");
    assert_eq!(trunk(&yaml), read);
}

#[test]
fn all_trunk_errors_are_reported() {
    let text = r#"kind: Trunk
name: nothing
---
kind: Trunk
name: inward
addresses: [192.0.2.1]
prefixes: "+49"
domain: example.net
---
kind: Trunk
name: wrong
hosts:
  - { host: "sip:x", port: 0, transport: sctp, priority: 0 }
  - { host: h.example }
  - { host: H.example }
  - { port: 5060 }
prefixes: ["+49", "+49", "4?9"]
calls_max: 0
options_seconds: 1
login: { user: "a:b", realm: r, ha1_md5: "00" }
registration: { aor: "tel:1", expires_seconds: 1 }
domain: "x y"
codecs: [gsm, gsm]
---
kind: Trunk
name: bare
hosts: []
login: { user: a, realm: r, password: geheim, ha1_sha256: geheim }
---
kind: Centre
name: main
egress_deny: [10.0.0.1/8]
egress_allow: https://crm.example.net
emergency: "1?1 2"
"#;
    assert_rejected(
        &[],
        text,
        r#"
centre.yaml:1: Trunk nothing: addresses: required field is missing (allowed: an IP address or a CIDR block, such as 192.0.2.7, 192.0.2.0/24 or 2001:db8::/32; or set hosts for an outbound-only trunk)
centre.yaml:7: Trunk inward: prefixes: the field has no effect because the trunk has no hosts for outbound calls (allowed: only with hosts)
centre.yaml:13: Trunk wrong: hosts[0].host: "sip:x" is not a valid host (allowed: an IP address or a host name, such as 192.0.2.7, 2001:db8::7 or sip.example.net)
centre.yaml:13: Trunk wrong: hosts[0].port: "0" is out of range (allowed: 1 to 65535)
centre.yaml:13: Trunk wrong: hosts[0].transport: unknown value "sctp" (allowed: udp, tcp, tls)
centre.yaml:13: Trunk wrong: hosts[0].priority: "0" is out of range (allowed: 1 to 1000)
centre.yaml:15: Trunk wrong: hosts[2]: "H.example" is listed twice (allowed: each host once)
centre.yaml:16: Trunk wrong: hosts[3].host: required field is missing (allowed: an IP address or a host name, such as 192.0.2.7, 2001:db8::7 or sip.example.net)
centre.yaml:17: Trunk wrong: prefixes[1]: "+49" is listed twice (allowed: each prefix once)
centre.yaml:17: Trunk wrong: prefixes[2]: "4?9" is not a valid phone number (allowed: 1 to 64 letters, digits and . _ - + * #, such as +493012345)
centre.yaml:18: Trunk wrong: calls_max: "0" is out of range (allowed: 1 to 100000)
centre.yaml:19: Trunk wrong: options_seconds: "1" is out of range (allowed: 5 to 3600)
centre.yaml:20: Trunk wrong: login.user: "a:b" is not a valid user (allowed: 1 to 128 printable characters other than double quotes, backslashes and colons)
centre.yaml:20: Trunk wrong: login.password: required field is missing (allowed: the password, or ha1_md5 and ha1_sha256)
centre.yaml:20: Trunk wrong: login.ha1_md5: the value is not a valid password digest (allowed: 32 hex digits)
centre.yaml:21: Trunk wrong: registration.aor: "tel:1" is not a valid SIP address of record (allowed: sip:user@DOMAIN, such as sip:4930123@sip.example.net)
centre.yaml:21: Trunk wrong: registration.expires_seconds: "1" is out of range (allowed: 60 to 86400)
centre.yaml:22: Trunk wrong: domain: "x y" is not a valid domain (allowed: a domain name or an IPv4 address, such as sip.example.net)
centre.yaml:23: Trunk wrong: codecs[0]: unknown value "gsm" (allowed: pcmu, pcma, g722, opus, g729)
centre.yaml:23: Trunk wrong: codecs[1]: unknown value "gsm" (allowed: pcmu, pcma, g722, opus, g729)
centre.yaml:27: Trunk bare: hosts: the list of hosts is empty (allowed: 1 to 16 hosts)
centre.yaml:28: Trunk bare: login.ha1_sha256: the value is not a valid password digest (allowed: 64 hex digits)
centre.yaml:28: Trunk bare: login.password: password cannot be combined with ha1_md5 or ha1_sha256 (allowed: one or the other; remove the digests to set a new password)
centre.yaml:32: Centre main: egress_deny[0]: "10.0.0.1/8" is not a valid CIDR block because host bits are set; use 10.0.0.0/8 (allowed: an IP address or a CIDR block, such as 192.0.2.7, 192.0.2.0/24 or 2001:db8::/32)
centre.yaml:33: Centre main: egress_allow: "https://crm.example.net" is not an IP address or a host name (allowed: an IP address, a CIDR block or a host name, such as 192.0.2.7, 192.0.2.0/24, crm.example.net or "*.example.net")
centre.yaml:34: Centre main: emergency: "1?1 2" is not a valid phone number (allowed: 1 to 64 letters, digits and . _ - + * #, such as +493012345)
"#,
    );
}

#[test]
fn newer_codecs_require_cluster_version_7() {
    let text = "kind: Trunk\nname: t\naddresses: [192.0.2.7]\ncodecs: [pcma, g722]\n";
    let errors = crate::check(&crate::DocumentStore::default(), 6, &[file("f", text)])
        .expect_err("cluster version 6 rejects G.722");
    assert_eq!(
        errors.iter().map(|error| (error.line, error.field.as_str())).collect::<Vec<_>>(),
        [(4, "codecs[1]")]
    );
    assert!(errors[0].message.starts_with("requires cluster version 7"), "{}", errors[0].message);
    crate::check(&crate::DocumentStore::default(), 7, &[file("f", text)])
        .expect("cluster version 7 accepts G.722");
}

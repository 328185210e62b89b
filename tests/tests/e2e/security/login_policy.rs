//! Tests a tenant's login policy: which passwords log in, TOTP, required SSO and the way out of a lockout.

use anyhow::ensure;
use serde_json::{Value, json};
use tests::{
    condition_polling::wait_for,
    processes::dev_cluster::{DevCluster, DevClusterOptions},
};

use super::browser::{Browser, cordctl_with_input, enrol, ensure_refused, totp_code};

const USERS: &str = "
--- { kind: Agent, name: root, role: admin, password: root-secret }
--- { kind: Agent, name: olga, role: operator, password: olga-secret }
--- { kind: Agent, name: tom, title: Tom Przybylski, password: '4711' }
--- { kind: Agent, name: lea }
--- { kind: Tenant, name: acme }
--- { kind: Agent, name: eve, tenant: acme, password: '4711' }
";
const PASSWORD: &str = "lantern gravel oboe";
const SSO: &str = "sso: { issuer: 'https://127.0.0.1:1', client: desk, secret: desk }";

fn centre(settings: &str) -> String {
    format!("{{ kind: Centre, name: main, {settings} }}")
}

fn set_password(cluster: &DevCluster, user: &str, password: &str) -> anyhow::Result<()> {
    cordctl_with_input(cluster, &["agent", "set-password", user], password)
}

fn security_checks(cluster: &DevCluster) -> anyhow::Result<String> {
    let report: Value =
        serde_json::from_slice(&cluster.cordctl(&["doctor", "-o", "json"])?.stdout)?;
    Ok(report.to_string())
}

#[test]
fn policy_closes_sip_and_common_passwords_and_a_leavers_way_back() -> anyhow::Result<()> {
    let mut cluster = DevCluster::start(DevClusterOptions::one_node(USERS))?;
    let desk = cluster.desk()?;
    let mut tom = Browser::logged_in(desk, "tom", "4711")?;
    let mut root = Browser::logged_in(desk, "root", "root-secret")?;
    ensure!(security_checks(&cluster)?.contains("there is no login policy"));

    set_password(&cluster, "lea", PASSWORD)?;
    cluster.query(&["agent", "deactivate", "lea"])?;

    // Only an admin sets the policy, and not so that they are locked out.
    let policy = centre("login_policy: { idle_timeout_minutes: 5, session_hours_max: 1 }");
    let (errors, _) = Browser::logged_in(desk, "olga", "olga-secret")?.apply(&policy)?;
    ensure!(errors.contains("only an admin may change the login policy"), "{errors}");
    let (errors, _) = root.apply(&policy)?;
    ensure!(errors.contains("after you have set a login password"), "{errors}");
    set_password(&cluster, "root", PASSWORD)?;
    let mut root = Browser::logged_in(desk, "root", PASSWORD)?;
    let (errors, warnings) = root.apply(&policy)?;
    ensure!(errors.is_empty() && warnings.contains("(2 in all): olga, tom"), "{errors} {warnings}");

    tom.wait_for_logout()?;
    ensure!(tom.log_in("tom", "4711")?["code"] == "Unauthenticated");
    ensure!(
        Browser::new(desk).log_in("eve@acme", "4711")?["name"] == "eve",
        "another tenant is unaffected"
    );
    for common in ["12345678", "Password1!", "przybylski1"] {
        ensure_refused(set_password(&cluster, "tom", common), "too common")?;
    }
    set_password(&cluster, "tom", PASSWORD)?;
    let session = tom.log_in("tom", PASSWORD)?;
    let number = |field: &str| session[field].to_string().trim_matches('"').parse::<u64>();
    let minutes_left = |field| anyhow::Ok((number(field)? - number("at_ms")?).div_ceil(60_000));
    ensure!((minutes_left("until_ms")?, minutes_left("ends_at_ms")?) == (5, 60), "{session}");

    // An operator cannot take over an emergency account, whatever its role.
    cluster.apply(&centre("login_policy: { emergency_accounts: [tom] }"))?;
    set_password(&cluster, "olga", PASSWORD)?;
    let mut olga = Browser::logged_in(desk, "olga", PASSWORD)?;
    let (errors, _) =
        olga.apply("{ kind: Agent, name: tom, title: Tom Przybylski, email: olga@example.com }")?;
    ensure!(errors.contains("an emergency account"), "{errors}");
    for (method, request) in [
        ("Desk/SetPassword", json!({ "name": "tom", "password": PASSWORD })),
        ("Users/DeactivateUser", json!({ "name": "tom" })),
    ] {
        ensure!(olga.call(method, &request)?["code"] == "PermissionDenied", "{method}");
    }

    // Leaving ends the password for good, and shows what the leaver has created.
    let token = json!({ "name": "crm", "role": "viewer" });
    ensure!(root.call("Tokens/CreateToken", &token)?["code"].is_null());
    let left = cluster.query(&["agent", "deactivate", "root"])?.to_string();
    ensure!(left.contains("the API token crm"), "{left}");
    ensure!(security_checks(&cluster)?.contains("created these tokens or links: crm"));
    cluster.query(&["agent", "reactivate", "lea"])?;
    ensure!(tom.log_in("lea", PASSWORD)?["code"] == "Unauthenticated");
    cluster.query(&["delete", "agent", "olga", "--yes"])?;
    ensure_refused(cluster.apply(USERS), "belong to a deleted user")?;
    cluster.query(&["agent", "reactivate", "root"])?;
    root.wait_for_logout()?;
    for old in [PASSWORD, "root-secret"] {
        ensure!(root.log_in("root", old)?["code"] == "Unauthenticated");
    }
    Ok(())
}

#[test]
fn totp_outlasts_a_failover_and_cordctl_ends_a_lockout() -> anyhow::Result<()> {
    let mut cluster = DevCluster::start(DevClusterOptions::with_config(USERS))?;
    let desk = cluster.desk()?;
    for user in ["root", "tom"] {
        set_password(&cluster, user, PASSWORD)?;
    }
    let mut root = Browser::logged_in(desk, "root", PASSWORD)?;
    cluster.apply(&centre("login_policy: { require_totp: true }"))?;
    root.wait_for_logout()?;
    let seed = enrol(&mut root, "root", PASSWORD)?;
    ensure!(root.has_session()?);

    let leader = cluster.leader(0)?;
    cluster.kill(&leader)?;
    cluster.query_until(&["agent", "access"], |all| {
        all.to_string().contains(r#"["password","totp"]"#)
    })?;
    let mut thief = Browser::new(desk);
    let with_code = |seed: &str, code: &str| json!({ "name": "root", "password": PASSWORD, "new_totp_seed": seed, "totp_code": code });
    wait_for("every node asks for a code", || {
        let challenge = thief.log_in("root", PASSWORD).ok()?["challenge"].take();
        (challenge.is_object() && !challenge.to_string().contains("otpauth")).then_some(())
    })?;
    let own_seed = "A".repeat(32);
    let refusal = thief.call("Desk/LogIn", &with_code(&own_seed, &totp_code(&own_seed, 0)?))?;
    ensure!(refusal["code"] == "Unauthenticated" && !thief.has_session()?, "{refusal}");
    let next = with_code("", &totp_code(&seed, 1)?);
    ensure!(root.call("Desk/LogIn", &next)?["name"] == "root");
    let replay = thief.call("Desk/LogIn", &next)?.to_string();
    ensure!(replay.contains("already been used"), "{replay}");

    // The provider is down, and the emergency account has lost its phone.
    let required = "require_sso: true, require_totp: true, emergency_accounts: [root]";
    cluster.apply(&centre(&format!("{SSO}, login_policy: {{ {required} }}")))?;
    wait_for("SSO is required", || {
        (thief.call("Desk/ListLogIns", &json!({})).ok()?["requires_sso"] == true).then_some(())
    })?;
    wait_for("passwords are refused", || {
        (thief.log_in("tom", PASSWORD).ok()?["code"] == "Unauthenticated").then_some(())
    })?;
    cluster.query(&["agent", "reset-totp", "root"])?;
    root.wait_for_logout()?;
    ensure!(enrol(&mut root, "root", PASSWORD)? != seed);

    let missing = root.call("Users/TestSso", &json!({}))?.to_string();
    ensure!(missing.contains("store the client secret"), "{missing}");
    ensure!(root.call("Users/SetSsoSecret", &json!({ "secret": "hush" }))?["name"] == "desk");
    wait_for("the test reaches for the provider", || {
        root.call("Users/TestSso", &json!({}))
            .ok()
            .filter(|it| it.to_string().contains("cannot use the SSO provider"))
    })?;
    cluster.query(&["agent", "reset-sso", "--all"]).map(drop)
}

//! Checks that a SCIM token of the tenant `acme` reaches no user or group of the tenant `main`.

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use tests::processes::dev_cluster::DevCluster;

use super::MARKERS;
use crate::desk::scim::ScimClient;

/// Tries every method on every type of resource that the discovery endpoint lists.
pub(super) fn check(cluster: &mut DevCluster) -> anyhow::Result<()> {
    let main = ScimClient::connect(cluster, "main")?;
    let acme = ScimClient::connect(cluster, "acme")?;
    let foreign = json!({ "userName": "zebra-user", "displayName": "zebra", "externalId": "same" });
    let own = json!({ "userName": "mine", "displayName": "mine", "externalId": "same" });
    let rename =
        json!({ "Operations": [{ "op": "replace", "path": "displayName", "value": "x" }] });

    let types = acme.request("GET /ResourceTypes", &Value::Null)?;
    let (mut foreign_ids, mut own_ids) = (Vec::new(), Vec::new());
    for resource_type in types["Resources"].as_array().context("there are no resource types")? {
        let endpoint = resource_type["endpoint"].as_str().unwrap_or_default();
        let id = main.create(endpoint, &foreign)?;
        own_ids.push(acme.create(endpoint, &own)?);
        let before = main.request(&format!("GET {endpoint}/{id}"), &Value::Null)?;

        let none = Value::Null;
        for (method, body) in [("GET", &none), ("PUT", &own), ("PATCH", &rename), ("DELETE", &none)]
        {
            let (head, _) = acme.send(&format!("{method} {endpoint}/{id}"), body)?;
            ensure!(head.contains(" 404 "), "{method} {endpoint} reaches another tenant: {head}");
        }
        let by_id = json!({ "filter": format!("id eq \"{id}\" or displayName pr") });
        for (line, body) in [
            (format!("GET {endpoint}"), &none),
            (format!("GET {endpoint}?filter=id+eq+{id}"), &none),
            (format!("GET {endpoint}?filter=externalId+eq+same"), &none),
            (format!("POST {endpoint}/.search"), &by_id),
            ("POST /.search".to_owned(), &by_id),
        ] {
            let response = acme.request(&line, body)?.to_string();
            ensure!(!response.contains(MARKERS[0]), "{line} shows another tenant: {response}");
        }
        ensure!(main.request(&format!("GET {endpoint}/{id}"), &none)? == before);
        foreign_ids.push(id);
    }

    // Users come before groups. Another tenant's user can be neither a member nor linked.
    ensure!(acme.add_member(&own_ids[1], &foreign_ids[0]).is_err());
    acme.create(
        "/Users",
        &json!({ "userName": "zebra-agent", "displayName": "Tom", "active": false }),
    )?;
    ensure!(cluster.query(&["agent", "show", "zebra-agent"])?["deactivated"] != true);
    let namesake = acme.request("GET /Users?filter=displayName+eq+Tom", &Value::Null)?;
    let id = namesake["Resources"][0]["id"].as_str().unwrap_or_default();

    // The test that follows takes this name in any response of `acme` for a leak.
    acme.request(&format!("DELETE /Users/{id}"), &Value::Null)?;
    cluster.query(&["--tenant", "acme", "token", "revoke", "okta"]).map(drop)
}

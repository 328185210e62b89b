//! Compares the webhook events and the enums of the OpenAPI document with a real cluster.

use std::collections::BTreeSet;

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use tests::condition_polling::wait_for;

use super::{
    Centre, CheckedClient,
    schema_validator::{resolve, validate},
    text,
};

fn event_types(api: &CheckedClient) -> BTreeSet<&str> {
    let types = api.document["webhooks"].as_object().into_iter().flatten();
    types.map(|(name, _)| name.as_str()).filter(|name| *name != "webhook.test").collect()
}

/// Creates the webhook `everything`, which subscribes to every documented event.
pub(super) fn subscribe_to_all_events(Centre { api, crm, .. }: &Centre) -> anyhow::Result<()> {
    let webhook = json!({
        "kind": "Webhook",
        "name": "everything",
        "url": format!("http://{}/", crm.address),
        "events": event_types(api),
    });
    api.expect(200, &format!("POST /config {webhook}"))?;
    api.expect(200, "POST /webhooks/everything/signing-key").map(drop)
}

/// Checks that the webhook `everything` has had every type of event, and that each is as documented.
pub(super) fn check_all_events(api: &CheckedClient) -> anyhow::Result<()> {
    let mut missing = event_types(api);
    let deliveries = wait_for("the webhook has had every type of event", || {
        let mut page =
            api.expect(200, "GET /webhooks/everything/deliveries?page_size=1000").ok()?;
        for delivery in page["deliveries"].as_array()? {
            missing.remove(delivery["event"].as_str()?);
        }
        missing.is_empty().then(|| page["deliveries"].take())
    });
    let deliveries = deliveries.with_context(|| format!("no event of the types {missing:?}"))?;

    for delivery in deliveries.as_array().into_iter().flatten() {
        let body: Value = serde_json::from_str(text(&delivery["body"])?)?;
        let request = &api.document["webhooks"][text(&delivery["event"])?]["post"]["requestBody"];
        let schema = &request["content"]["application/json"]["schema"];
        validate(&api.document, schema, &body).with_context(|| body.to_string())?;
    }
    Ok(())
}

/// Checks that each filter with an enum accepts exactly the enum's values.
pub(super) fn check_filter_enums(api: &CheckedClient) -> anyhow::Result<()> {
    let mut wrong = Vec::new();
    for (method, path, operation) in api.operations() {
        let path = path.replace("/campaigns/{name}", "/campaigns/renewals");
        if method != "GET" || path.contains('{') {
            continue;
        }
        for filter in operation["parameters"].as_array().into_iter().flatten() {
            let has_named_enum = filter["schema"].get("$ref").is_some();
            let values = resolve(&api.document, &filter["schema"])["enum"].as_array();
            let Some(values) = values.filter(|_| has_named_enum) else { continue };
            let accepted = values.iter().filter_map(Value::as_str).map(|value| (value, 200));
            for (value, status) in accepted.chain([("unlisted", 400)]) {
                let request = format!("GET {path}?{}={value}", text(&filter["name"])?);
                let reply = api.send(&request)?;
                wrong.extend((reply.status != status).then_some((request, reply.status)));
            }
        }
    }
    ensure!(wrong.is_empty(), "unexpected statuses: {wrong:#?}");
    Ok(())
}

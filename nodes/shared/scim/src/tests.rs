//! Tests the protocol against a configuration in memory.

mod access_rules;
mod identity_providers;
mod protocol;
mod random_requests;

use std::{collections::BTreeSet, sync::Arc};

use api_types::v1::{Agent, DocumentError, ScimRequest, SourceFile, document::Kind};
use cluster_version::LATEST_VERSION;
use config::{ConfigChangePlan, DocumentStore};
use serde_json::{Value, json};
use url::form_urlencoded;

use crate::{Environment, respond};

const ENTERPRISE: &str = "urn:ietf:params:scim:schemas:extension:enterprise:2.0:User";

/// A configuration to which the plan of each request is applied.
struct Server {
    store: DocumentStore,
    tenant: &'static str,
    now_ms: u64,
    random: fastrand::Rng,
    former_agents: BTreeSet<String>,
    /// The number of documents that the last request wrote or deleted.
    written: usize,
    audit_outcome: String,
}

impl Server {
    fn new(yaml: &str) -> Self {
        let mut server = Self {
            store: DocumentStore::default(),
            tenant: "",
            now_ms: 1_800_000_000_000,
            random: fastrand::Rng::with_seed(7),
            former_agents: BTreeSet::new(),
            written: 0,
            audit_outcome: String::new(),
        };
        server.apply(yaml);
        server
    }

    /// Applies YAML, and returns the fields that have warnings.
    fn apply(&mut self, yaml: &str) -> Vec<String> {
        self.commit(config::check(&self.store, LATEST_VERSION, &files(yaml)))
    }

    fn commit(&mut self, plan: Result<ConfigChangePlan, Vec<DocumentError>>) -> Vec<String> {
        let plan = plan.expect("the change is valid");
        self.written = plan.upserts.len() + plan.removals.len();
        for key in &plan.removals {
            self.store.remove(key);
        }
        for document in plan.upserts {
            self.store.put(&Arc::new(document));
        }
        plan.warnings.into_iter().map(|warning| warning.field).collect()
    }

    /// Sends a request such as `GET /Users?count=1`, and returns the status and the body.
    fn send(&mut self, line: &str, body: &Value) -> (u32, Value) {
        let (method, url) = line.split_once(' ').expect("the line has a method");
        let (path, query) = url.split_once('?').unwrap_or((url, ""));
        let request = ScimRequest {
            method: method.to_owned(),
            path: path.to_owned(),
            query: query.to_owned(),
            body: body.to_string().into_bytes(),
            base_url: "https://desk.example.com/scim/v2".to_owned(),
            by: String::new(),
        };
        self.now_ms += 1;
        let (now_ms, random) = (self.now_ms, self.random.u128(..));
        let environment = Environment {
            store: &self.store,
            tenant: self.tenant,
            now_ms,
            random,
            former_agents: &self.former_agents,
            stores_refusals: true,
        };
        let (response, plan) = respond(environment, &request);
        self.commit(Ok(plan));
        self.audit_outcome = response.audit_outcome;
        (response.status, serde_json::from_str(&response.body).unwrap_or_default())
    }

    #[track_caller]
    fn succeed(&mut self, line: &str, body: &Value) -> Value {
        let (status, response) = self.send(line, body);
        assert!(status < 300, "{line} {body}: {response}");
        response
    }

    /// Returns the status and the `scimType` of a request that fails, such as `409 uniqueness`.
    #[track_caller]
    fn fail(&mut self, line: &str, body: &Value) -> String {
        let (status, error) = self.send(line, body);
        assert_eq!(error["status"], status.to_string(), "{line} {body}: {error}");
        let notes = usize::from(self.audit_outcome.contains("may not"));
        assert!(
            self.written <= notes,
            "a failed request changes nothing but the note of a refusal"
        );
        format!("{status} {}", error["scimType"].as_str().unwrap_or_default()).trim().to_owned()
    }

    #[track_caller]
    fn get(&mut self, url: &str) -> Value {
        self.succeed(&format!("GET {url}"), &Value::Null)
    }

    #[track_caller]
    fn search(&mut self, endpoint: &str, filter: &str) -> Value {
        self.get(&format!("{endpoint}?filter={}", encode(filter)))
    }

    /// Creates a user, and returns its ID.
    #[track_caller]
    fn user(&mut self, user_name: &str) -> String {
        id_of(&self.succeed("POST /Users", &json!({ "userName": user_name })))
    }

    /// Creates a group with these members, and returns its ID.
    #[track_caller]
    fn group(&mut self, name: &str, members: &[&str]) -> String {
        let members: Vec<Value> = members.iter().map(|id| json!({ "value": id })).collect();
        id_of(&self.succeed("POST /Groups", &json!({ "displayName": name, "members": members })))
    }

    #[track_caller]
    fn patch(&mut self, path: &str, operations: &[Value]) -> Value {
        self.succeed(&format!("PATCH {path}"), &json!({ "Operations": operations }))
    }

    /// Adds a member to a group or removes one.
    #[track_caller]
    fn change_member(&mut self, group: &str, op: &str, user: &str) {
        let operation = json!({ "op": op, "path": "members", "value": [{ "value": user }] });
        self.patch(&format!("/Groups/{group}"), &[operation]);
    }

    #[track_caller]
    fn agent(&self, name: &str) -> &Agent {
        match self.store.find("Agent", self.tenant, name).and_then(|it| it.kind.as_ref()) {
            Some(Kind::Agent(agent)) => agent,
            _ => panic!("there is no agent {name}"),
        }
    }

    /// Returns the configuration as `cordctl get` prints it.
    fn yaml(&self) -> String {
        config::to_yaml(&self.store.documents().map(|it| (**it).clone()).collect::<Vec<_>>())
    }
}

fn files(yaml: &str) -> [SourceFile; 1] {
    [SourceFile { name: "centre.yaml".into(), text: yaml.into() }]
}

fn encode(text: &str) -> String {
    form_urlencoded::byte_serialize(text.as_bytes()).collect()
}

#[track_caller]
fn id_of(resource: &Value) -> String {
    resource["id"].as_str().expect("the resource has an id").to_owned()
}

/// Returns one attribute of each item of a list.
fn column<'a>(list: &'a Value, attribute: &str) -> Vec<&'a str> {
    let items = list.as_array().into_iter().flatten();
    items.map(|item| item[attribute].as_str().unwrap_or_default()).collect()
}

fn replace(path: &str, value: impl Into<Value>) -> Value {
    let value: Value = value.into();
    json!({ "op": "replace", "path": path, "value": value })
}

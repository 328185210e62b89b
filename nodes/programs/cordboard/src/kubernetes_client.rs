//! A minimal Kubernetes API client for reading and writing Secrets and other objects, and for
//! finding a Kubernetes node's external address.

#[cfg(test)]
pub(crate) mod mock;

use std::{collections::BTreeMap, env, fs, net::IpAddr, path::Path, sync::Arc, time::Duration};

use anyhow::{Context as _, bail, ensure};
use base64::{Engine as _, engine::general_purpose::STANDARD};
use gateway::GatewayConfig;
use reqwest::{Client, Method, StatusCode};
use serde_json::{Value, json};
use tokio_rustls::rustls::{
    ClientConfig, RootCertStore,
    pki_types::{CertificateDer, pem::PemObject as _},
};

/// Directory in which Kubernetes mounts the pod's service account credentials.
const SERVICE_ACCOUNT_DIR: &str = "/var/run/secrets/kubernetes.io/serviceaccount";
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

/// Has the gateway advertise the external IP of its Kubernetes node, which `--machine` names.
pub(crate) async fn with_external_address(
    mut config: GatewayConfig,
) -> anyhow::Result<GatewayConfig> {
    let is_needed = config.advertise.is_none() || config.machine_rtp;
    if let Some(machine) = config.machine.as_ref().filter(|_| is_needed) {
        match KubernetesClient::in_cluster()?.external_address(machine).await? {
            Some(address) => advertise(&mut config, address)?,
            None => tracing::warn!(
                machine,
                "the Kubernetes node has no ExternalIP; advertising the gateway's own address"
            ),
        }
    }
    Ok(config)
}

/// An explicit `--advertise` takes precedence for SIP.
fn advertise(config: &mut GatewayConfig, external: IpAddr) -> anyhow::Result<()> {
    if config.advertise.is_none() {
        config.advertise = Some(external.to_string().parse()?);
    }
    if config.machine_rtp {
        config.advertise_rtp = Some(external);
    }
    Ok(())
}

/// A Kubernetes API client that authenticates as the pod's service account.
pub(crate) struct KubernetesClient {
    base: String,
    token: String,
    client: Client,
}

/// The data, labels and annotations of a Kubernetes Secret.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct KubernetesSecret {
    pub(crate) files: BTreeMap<String, String>,
    pub(crate) labels: BTreeMap<String, String>,
    pub(crate) annotations: BTreeMap<String, String>,
    /// The resource version, which prevents overwriting a concurrent change. It is empty if the
    /// Secret does not exist.
    pub(crate) resource_version: String,
}

impl KubernetesClient {
    /// Creates a client from the pod's environment and service account.
    pub(crate) fn in_cluster() -> anyhow::Result<Self> {
        let required_var = |name: &str| {
            env::var(name)
                .with_context(|| format!("{name} is not set; run this command in a Kubernetes pod"))
        };
        let (host, port) =
            (required_var("KUBERNETES_SERVICE_HOST")?, required_var("KUBERNETES_SERVICE_PORT")?);
        let host = if host.contains(':') { format!("[{host}]") } else { host };
        let token = read_account_file("token")
            .context("the pod has no service account token; enable automountServiceAccountToken")?;
        let mut roots = RootCertStore::empty();
        for certificate in CertificateDer::pem_slice_iter(read_account_file("ca.crt")?.as_bytes()) {
            roots.add(certificate?)?;
        }
        Self::new(format!("https://{host}:{port}"), token.trim(), roots)
    }

    /// Creates a client for the API server at `base`, trusting the CAs in `roots`.
    pub(crate) fn new(base: String, token: &str, roots: RootCertStore) -> anyhow::Result<Self> {
        let tls = ClientConfig::builder_with_provider(Arc::new(mtls::crypto_provider()))
            .with_safe_default_protocol_versions()?
            .with_root_certificates(roots)
            .with_no_client_auth();
        let client =
            Client::builder().tls_backend_preconfigured(tls).timeout(REQUEST_TIMEOUT).build()?;
        Ok(Self { base, token: token.to_owned(), client })
    }

    /// Returns the namespace of this pod.
    pub(crate) fn own_namespace() -> anyhow::Result<String> {
        Ok(read_account_file("namespace")?.trim().to_owned())
    }

    /// Reads the object at a URL path, or returns `None` if it does not exist.
    pub(crate) async fn get(&self, path: &str) -> anyhow::Result<Option<Value>> {
        self.request(Method::GET, path, None).await
    }

    /// Replaces an object. Fails if the object has changed since it was read.
    pub(crate) async fn replace(&self, path: &str, object: &Value) -> anyhow::Result<()> {
        let replaced = self.request(Method::PUT, path, Some(object)).await?;
        ensure!(replaced.is_some(), "{path} no longer exists");
        Ok(())
    }

    /// Reads a Secret, or returns `None` if it does not exist.
    pub(crate) async fn get_secret(
        &self,
        namespace: &str,
        name: &str,
    ) -> anyhow::Result<Option<KubernetesSecret>> {
        let path = format!("/api/v1/namespaces/{namespace}/secrets/{name}");
        let Some(found) = self.get(&path).await? else { return Ok(None) };
        let texts = |object: &Value| -> BTreeMap<String, String> {
            let texts = object.as_object().into_iter().flatten();
            texts
                .filter_map(|(name, text)| Some((name.clone(), text.as_str()?.to_owned())))
                .collect()
        };
        let mut files = BTreeMap::new();
        for (file, encoded) in texts(&found["data"]) {
            let text = String::from_utf8(STANDARD.decode(encoded)?);
            files.insert(
                file,
                text.with_context(|| {
                    format!("secret {namespace}/{name} has a value that is not UTF-8")
                })?,
            );
        }
        let resource_version =
            found["metadata"]["resourceVersion"].as_str().unwrap_or_default().to_owned();
        Ok(Some(KubernetesSecret {
            files,
            labels: texts(&found["metadata"]["labels"]),
            annotations: texts(&found["metadata"]["annotations"]),
            resource_version,
        }))
    }

    /// Creates or updates a Secret. Fails if the Secret has changed since it was read.
    pub(crate) async fn put_secret(
        &self,
        namespace: &str,
        name: &str,
        secret: &KubernetesSecret,
    ) -> anyhow::Result<()> {
        let all = format!("/api/v1/namespaces/{namespace}/secrets");
        let mut body = json!({
            "apiVersion": "v1", "kind": "Secret", "type": "Opaque",
            "metadata": { "name": name, "labels": secret.labels, "annotations": secret.annotations },
            "data": secret.files.iter().map(|(name, text)| (name, STANDARD.encode(text))).collect::<BTreeMap<_, _>>(),
        });
        let (method, path) = if secret.resource_version.is_empty() {
            (Method::POST, all)
        } else {
            body["metadata"]["resourceVersion"] = json!(secret.resource_version);
            (Method::PUT, format!("{all}/{name}"))
        };
        ensure!(
            self.request(method, &path, Some(&body)).await?.is_some(),
            "namespace {namespace} does not exist"
        );
        Ok(())
    }

    /// Returns the ExternalIP address of a Kubernetes node.
    pub(crate) async fn external_address(&self, machine: &str) -> anyhow::Result<Option<IpAddr>> {
        let found = self.get(&format!("/api/v1/nodes/{machine}")).await?;
        let found = found.with_context(|| {
            format!("Kubernetes node {machine} does not exist; check --machine")
        })?;
        let addresses = found["status"]["addresses"].as_array().into_iter().flatten();
        let external = addresses.filter(|address| address["type"] == "ExternalIP");
        Ok(external.filter_map(|address| address["address"].as_str()?.parse().ok()).next())
    }

    /// Sends an API request. Returns `None` for a 404 response.
    async fn request(
        &self,
        method: Method,
        path: &str,
        body: Option<&Value>,
    ) -> anyhow::Result<Option<Value>> {
        let what = format!("{method} {path}");
        let mut request =
            self.client.request(method, format!("{}{path}", self.base)).bearer_auth(&self.token);
        if let Some(body) = body {
            request = request.json(body);
        }
        let response = request
            .send()
            .await
            .with_context(|| format!("Kubernetes API request failed: {what}"))?;
        match response.status() {
            StatusCode::NOT_FOUND => Ok(None),
            status if status.is_success() => Ok(Some(response.json().await?)),
            status => {
                let details = response.json::<Value>().await.unwrap_or_default();
                bail!(
                    "{what}: {status}: {}",
                    details["message"].as_str().unwrap_or("no reason given")
                )
            }
        }
    }
}

fn read_account_file(name: &str) -> anyhow::Result<String> {
    let path = Path::new(SERVICE_ACCOUNT_DIR).join(name);
    fs::read_to_string(&path).with_context(|| format!("cannot read {}", path.display()))
}

#[cfg(test)]
mod tests {
    use clap::{Args as _, Command, FromArgMatches as _};

    use super::*;

    fn config(flags: &str) -> anyhow::Result<GatewayConfig> {
        let line = format!(
            "gateway --id=g1 --sip=10.0.0.5:5060 --grpc=10.0.0.5:7060 --nodes=n1:7000 --machine=m1 {flags}"
        );
        let command = GatewayConfig::augment_args(Command::new("gateway"));
        Ok(GatewayConfig::from_arg_matches(
            &command.try_get_matches_from(line.split_whitespace())?,
        )?)
    }

    #[test]
    fn behind_a_load_balancer_only_the_audio_uses_the_external_address() -> anyhow::Result<()> {
        for (flags, expected) in [
            ("", "--advertise=203.0.113.7"),
            ("--advertise-rtp=192.0.2.1", "--advertise=203.0.113.7 --advertise-rtp=192.0.2.1"),
            (
                "--advertise=lb.example.com --advertise-rtp=10.0.0.5 --machine-rtp",
                "--advertise=lb.example.com --advertise-rtp=203.0.113.7 --machine-rtp",
            ),
        ] {
            let mut found = config(flags)?;
            advertise(&mut found, "203.0.113.7".parse()?)?;
            assert_eq!(format!("{found:?}"), format!("{:?}", config(expected)?));
        }
        Ok(())
    }
}

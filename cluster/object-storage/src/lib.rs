//! Opens an object store (`s3://`, `gs://`, `az://`, `file://`) for workers, gateways and `cordctl`.
//!
//! The crate `object_store` knows only some of the environment variables that the `aws`, `az` and
//! `gcloud` commands read. This crate translates the others, so that an environment in which those
//! commands work also works here. [`Store`] adds permanent deletion from versioned S3 buckets.

mod aws_settings;
mod azure_settings;
mod permanent_deletion;
mod s3_versions;
mod traced_http;

use std::{collections::BTreeMap, fs, sync::Arc};

use anyhow::{Context as _, ensure};
use object_store::{
    Certificate, ClientOptions, ObjectStore, ObjectStoreScheme,
    aws::{AmazonS3Builder, AmazonS3ConfigKey},
    azure::MicrosoftAzureBuilder,
    gcp::GoogleCloudStorageBuilder,
    parse_url,
    path::Path,
};
use tokio_rustls::rustls::crypto::ring;
use url::Url;

pub use self::{
    permanent_deletion::{Deletion, Store},
    s3_versions::ObjectLock,
};
use self::{s3_versions::S3Versions, traced_http::TracedConnector};

/// The cloud providers' credential services. They identify the machine that connects, so they must
/// never be reached through a proxy.
const CREDENTIAL_SERVICES: &str = "169.254.0.0/16,fd00:ec2::/32,metadata.google.internal";
/// The region that `object_store` assumes if none is set.
const DEFAULT_AWS_REGION: &str = "us-east-1";

/// Environment variables by name.
pub type Environment = BTreeMap<String, String>;

/// Network settings that come from flags instead of the environment.
#[derive(Clone, Copy, Default)]
pub struct NetworkSettings<'a> {
    /// The URL of an HTTP proxy. If it is `None`, `HTTPS_PROXY` and `NO_PROXY` apply.
    pub proxy: Option<&'a str>,
    /// The comma-separated hosts that are reached without `proxy`.
    pub no_proxy: &'a str,
    /// CA certificates in PEM format, which are trusted in addition to the system's.
    pub ca_certificates: Option<&'a [u8]>,
}

/// Returns this process's environment variables, without those that are empty or not Unicode.
#[must_use]
pub fn process_environment() -> Environment {
    let variables = std::env::vars_os()
        .filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)));
    variables.filter(|(_, value)| !value.is_empty()).collect()
}

/// Opens the object store at `url`, and returns it with the URL's path inside the store. No request
/// is sent yet.
///
/// # Errors
/// Fails if the URL does not name a supported store, or if a setting is invalid.
pub fn open(
    url: &Url,
    environment: Environment,
    network: NetworkSettings<'_>,
) -> anyhow::Result<(Arc<dyn ObjectStore>, Path)> {
    open_url(url, environment, network).map(|store| (store.objects, store.root))
}

/// Opens an object store like [`open`]. `location` is a URL or the path of a folder, which need not
/// exist yet.
///
/// # Errors
/// Fails if `location` does not name a supported store, or if a setting is invalid.
pub fn open_url_or_folder(
    location: &str,
    environment: Environment,
    network: NetworkSettings<'_>,
) -> anyhow::Result<Store> {
    let url = match location.contains("://") {
        true => Url::parse(location)?,
        false => {
            let folder = fs::canonicalize(location).or_else(|_| std::path::absolute(location))?;
            Url::from_directory_path(folder).ok().context("the path is not valid")?
        }
    };
    open_url(&url, environment, network)
}

fn open_url(
    url: &Url,
    mut environment: Environment,
    network: NetworkSettings<'_>,
) -> anyhow::Result<Store> {
    // This fails harmlessly if a crypto provider is already installed.
    #[expect(deprecated, reason = "`ring` builds without cmake")]
    let _ = ring::default_provider().install_default();
    let (scheme, path) = ObjectStoreScheme::parse(url)?;
    // The three builders have the same methods but no common trait.
    macro_rules! builder {
        ($builder:ty, $prefix:literal, $options:expr) => {{
            let builder = <$builder>::new().with_url(url.as_str()).with_client_options($options);
            let mut builder = builder.with_http_connector(TracedConnector);
            for (name, value) in environment.iter().filter(|(name, _)| name.starts_with($prefix)) {
                if let Ok(key) = name.to_ascii_lowercase().parse() {
                    builder = builder.with_config(key, value);
                }
            }
            builder
        }};
    }
    let objects: Arc<dyn ObjectStore> = match scheme {
        ObjectStoreScheme::AmazonS3 => {
            aws_settings::translate(&mut environment)?;
            aws_settings::require_checksums(&mut environment);
            let options = client_options(&environment, "AWS_CA_BUNDLE", network)?;
            let builder = builder!(AmazonS3Builder, "AWS_", options.clone());
            return open_s3(builder, options, &environment, path);
        }
        ObjectStoreScheme::MicrosoftAzure => {
            azure_settings::translate(&mut environment)?;
            let options = client_options(&environment, "REQUESTS_CA_BUNDLE", network)?;
            Arc::new(builder!(MicrosoftAzureBuilder, "AZURE_", options).build()?)
        }
        ObjectStoreScheme::GoogleCloudStorage => {
            let ca_variable = "CLOUDSDK_CORE_CUSTOM_CA_CERTS_FILE";
            let options = client_options(&environment, ca_variable, network)?;
            Arc::new(builder!(GoogleCloudStorageBuilder, "GOOGLE_", options).build()?)
        }
        _ => parse_url(url)?.0.into(),
    };
    Ok(Store::unversioned(objects, path))
}

/// Opens an S3 bucket, with a second client for its versions that has the same settings.
fn open_s3(
    builder: AmazonS3Builder,
    mut options: ClientOptions,
    environment: &Environment,
    root: Path,
) -> anyhow::Result<Store> {
    for (name, value) in environment.iter().filter(|(name, _)| name.starts_with("AWS_")) {
        if let Ok(AmazonS3ConfigKey::Client(key)) = name.to_ascii_lowercase().parse() {
            options = options.with_config(key, value);
        }
    }
    let is_on = |key| {
        let value = builder.get_config_value(&key).unwrap_or_default().to_ascii_lowercase();
        matches!(value.as_str(), "1" | "true" | "on" | "yes" | "y" | "requester")
    };
    // Directory buckets have no versions, and an anonymous client has no credentials to sign with.
    let has_versions =
        !is_on(AmazonS3ConfigKey::S3Express) && !is_on(AmazonS3ConfigKey::SkipSignature);
    let is_requester_pays = is_on(AmazonS3ConfigKey::RequestPayer);
    let region = builder.get_config_value(&AmazonS3ConfigKey::Region);
    let region = region.unwrap_or_else(|| DEFAULT_AWS_REGION.to_owned());

    let objects = builder.build()?;
    let versions =
        has_versions.then(|| S3Versions::new(objects.clone(), &options, region, is_requester_pays));
    Ok(Store::new(Arc::new(objects), root, versions.transpose()?))
}

/// Returns the HTTP client's settings. `ca_variable` is the provider's environment variable for a
/// file of CA certificates.
fn client_options(
    environment: &Environment,
    ca_variable: &str,
    network: NetworkSettings<'_>,
) -> anyhow::Result<ClientOptions> {
    let mut certificates = match environment.get(ca_variable) {
        Some(file) => {
            read_certificates(file).with_context(|| format!("cannot use {ca_variable}={file}"))?
        }
        None => Vec::new(),
    };
    certificates.extend(Certificate::from_pem_bundle(network.ca_certificates.unwrap_or_default())?);
    let options =
        certificates.into_iter().fold(ClientOptions::new(), ClientOptions::with_root_certificate);
    Ok(match network.proxy {
        Some(proxy) => options
            .with_proxy_url(proxy)
            .with_proxy_excludes(format!("{CREDENTIAL_SERVICES},{}", network.no_proxy)),
        None => options,
    })
}

fn read_certificates(file: &str) -> anyhow::Result<Vec<Certificate>> {
    let certificates = Certificate::from_pem_bundle(&fs::read(file)?)?;
    ensure!(!certificates.is_empty(), "the file contains no PEM certificate");
    Ok(certificates)
}

/// Sets a variable unless it is already set.
fn set_default(environment: &mut Environment, name: &str, value: &str) {
    environment.entry(name.to_owned()).or_insert_with(|| value.to_owned());
}

/// Permits unencrypted HTTP if one of the `endpoints` variables holds an `http://` URL, as the
/// providers' own tools do. `allow_http` is the variable that grants or denies this permission.
fn allow_http_endpoint(environment: &mut Environment, endpoints: &[&str], allow_http: &str) {
    let mut endpoints = endpoints.iter().filter_map(|name| environment.get(*name));
    if endpoints.any(|endpoint| endpoint.starts_with("http://")) {
        set_default(environment, allow_http, "true");
    }
}

#[cfg(test)]
mod tests;

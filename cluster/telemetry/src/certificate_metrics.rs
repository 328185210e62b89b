//! Reports when a process's certificates expire, under one metric name for all roles.

use prometheus_client::{
    metrics::{family::Family, gauge::Gauge},
    registry::Registry,
};

/// The expiry times of the certificates that a process has loaded.
#[derive(Debug)]
pub struct CertificateMetrics(Family<[(&'static str, &'static str); 1], Gauge>);

impl CertificateMetrics {
    /// Registers the metric. `registry` must have no prefix.
    #[must_use]
    pub fn register(registry: &mut Registry) -> Self {
        let expiry = Family::default();
        registry.register(
            "cordboard_certificate_expiry_timestamp_seconds",
            "When a certificate that the process has loaded expires, in seconds since the Unix epoch. The \
             `certificate` label is `cluster` (`--cluster-certificate`), `cluster_ca` (the CA in `--cluster-ca` that \
             expires last), `sip` (a gateway's `--tls-certificate`) or `https` (the desk's `--tls-certificate`)",
            expiry.clone(),
        );
        Self(expiry)
    }

    /// Sets the expiry time of each named certificate, in Unix seconds. A certificate without a
    /// time is not reported.
    pub fn set(&self, expiry_times: impl IntoIterator<Item = (&'static str, Option<u64>)>) {
        for (certificate, expiry) in expiry_times {
            let labels = [("certificate", certificate)];
            if let Some(seconds) = expiry {
                self.0.get_or_create(&labels).set(i64::try_from(seconds).unwrap_or(i64::MAX));
            } else {
                self.0.remove(&labels);
            }
        }
    }
}

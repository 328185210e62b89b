//! Implements the web server's `/metrics` and `/ready` endpoints.

use std::sync::atomic::Ordering::Relaxed;

use telemetry::HealthEndpointSource;

use crate::WebServerState;

impl HealthEndpointSource for WebServerState {
    async fn metrics(&self) -> Result<String, String> {
        self.metrics.certificates.set(self.cluster_tls.expiry_times());
        self.metrics
            .certificates
            .set([("https", self.https.as_ref().and_then(|tls| tls.expiry()))]);
        Ok(self.metrics.text())
    }

    /// The web server is ready if a cluster node is reachable and the server is not shutting down.
    async fn readiness(&self) -> Result<String, String> {
        if self.is_draining.load(Relaxed) {
            return Err("this desk is shutting down\n".to_owned());
        }
        self.nodes.probe().await.map_err(|status| format!("{}\n", status.message()))?;
        Ok("ready\n".to_owned())
    }
}

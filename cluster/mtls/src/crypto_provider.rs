//! The cryptography behind TLS connections.

use tokio_rustls::rustls::crypto::{CryptoProvider, ring};

/// Returns the ciphers and key exchanges of `ring`. None of them is post-quantum, which is why
/// rustls deprecates this provider.
#[must_use]
#[expect(deprecated, reason = "`ring` builds without cmake")]
pub fn crypto_provider() -> CryptoProvider {
    ring::default_provider()
}

//! The certificates for SIP over TLS. The cluster's mTLS has a CA of its own.

use std::fs;

use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair};

use crate::sandbox::SCRATCH;

/// Writes `sip-ca.pem`, and the certificates and keys `sbc` and `gateways`. Like a carrier's, they
/// have a wildcard name and no IP address.
pub(super) fn issue() -> anyhow::Result<()> {
    let mut parameters = CertificateParams::default();
    parameters.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    parameters.distinguished_name.push(DnType::CommonName, "Reference centre CA");
    let ca = CertifiedIssuer::self_signed(parameters, KeyPair::generate()?)?;
    fs::write(format!("{SCRATCH}/sip-ca.pem"), ca.pem())?;

    for (file, name) in [("sbc", "*.carrier.test"), ("gateways", "*.centre.test")] {
        let key = KeyPair::generate()?;
        let mut parameters = CertificateParams::new([name.to_owned()])?;
        parameters.distinguished_name.push(DnType::CommonName, name);
        fs::write(format!("{SCRATCH}/{file}.pem"), parameters.signed_by(&key, &ca)?.pem())?;
        fs::write(format!("{SCRATCH}/{file}.key"), key.serialize_pem())?;
    }
    Ok(())
}

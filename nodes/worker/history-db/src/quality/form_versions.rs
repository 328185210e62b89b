//! Keeps each form as it was when an evaluation was created. Evaluations share identical copies.

use api_types::{TenantName, v1::EvaluationForm};
use prost::Message as _;
use ring::digest::{SHA256, digest};

use super::Reader;
use crate::{
    Error, Transaction,
    value::{from_hex, to_hex},
};

/// The number of bytes of the form's hash that identify a version.
const VERSION_BYTES: usize = 8;

/// Stores a form unless it is stored already, and returns its version.
pub(super) async fn store(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    form: &EvaluationForm,
) -> Result<String, Error> {
    let bytes = form.encode_to_vec();
    let version = to_hex(&digest(&SHA256, &bytes).as_ref()[..VERSION_BYTES]);
    let row = vec![
        ("tenant", tenant.into()),
        ("form_version", version.as_str().into()),
        ("definition", to_hex(&bytes).into()),
    ];
    tx.insert("evaluation_form_versions", vec![row], "ON CONFLICT DO NOTHING").await?;
    Ok(version)
}

pub(super) async fn read(
    reader: &mut Reader<'_>,
    tenant: TenantName<&str>,
    version: &str,
) -> Result<EvaluationForm, Error> {
    let sql =
        "SELECT definition FROM evaluation_form_versions WHERE tenant = $1 AND form_version = $2";
    let rows: Vec<String> = reader.fetch_all(sql, &[tenant.into(), version.into()]).await?;
    let bytes = rows.first().and_then(|hex| from_hex(hex));
    bytes.and_then(|bytes| EvaluationForm::decode(bytes.as_slice()).ok()).ok_or_else(|| {
        Error::Statement(format!(
            "version {version} of an evaluation form is missing or damaged; restore a backup"
        ))
    })
}

//! Formats the calls that were turned away, which typically reveal configuration errors and limits.

use api_types::TenantName;
use proto::v1::RefusedCall;

use crate::{json_output::impl_to_json, list_rendering::TableRow, table_columns::TableColumn};

impl_to_json! { RefusedCall =>
    number, source, trunk: Nullable, reason, sip_status, times, first_ms, last_ms, gateway,
    tenant: Tenant, cause: Nullable, has_cdr,
}

impl TableRow for RefusedCall {
    const COLUMNS: &'static [TableColumn<Self>] = &[
        TableColumn::text("REFUSED", |it| it.number.clone()),
        TableColumn::text("SOURCE", |it| it.source.clone()),
        TableColumn::<Self>::text("TRUNK", |it| it.trunk.clone()).wide(),
        TableColumn::count("STATUS", |it| Some(it.sip_status.into())),
        TableColumn::<Self>::count("TIMES", |it| Some(it.times)).titled("COUNT"),
        TableColumn::timestamp("LAST", |it| Some(it.last_ms)),
        TableColumn::<Self>::text("GATEWAY", |it| it.gateway.clone()).wide(),
        TableColumn::text("REASON", |it| it.reason.clone()),
    ];

    fn tenant(&self) -> &str {
        TenantName::new(&self.tenant).display_name()
    }
}

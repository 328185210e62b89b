//! The snapshot format of gateways.

use core_types::v1::GatewayFault;

use super::Gateway;
use crate::snapshot_encoding::{Result, SnapshotValue};

stored! {
    Gateway as SavedGateway {
        id: string = 2,
        incarnation: fixed64 = 3,
        previous_incarnation: fixed64 = 4,
        sip: string = 5,
        up: bool = 6,
        since: uint64 = 7 as time,
        draining: bool = 8,
        overloaded: bool = 9,
        is_drain_forced: bool = 860, // Since cluster version 16.
        kept_calls: repeated fixed64 = 861, // Since cluster version 16.
        fault: int32 = 862, // Since cluster version 16.
    }
    save(row) {
        slot: uint32 = 1 => 0, // This is a placeholder, which `SavedTenant::from` replaces with the gateway's table index.
    }
    restore(saved) {}
}

impl SnapshotValue<i32> for GatewayFault {
    fn save(&self) -> i32 {
        (*self).into()
    }

    fn restore(saved: i32) -> Result<Self> {
        Ok(Self::try_from(saved).unwrap_or_default())
    }
}

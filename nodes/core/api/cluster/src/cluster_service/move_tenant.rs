//! Implements `MoveTenant`. It chooses a target shard if none is given and records the move in the
//! replicated cluster directory. A background task then transfers the tenant's state.

use std::collections::BTreeMap;

use node::{directory::Directory, membership_view::MembershipView};
use node_api::grpc_errors::not_found_status;
use proto::v1::{
    ClusterView, MoveStep, MoveTenant, MoveTenantRequest, TenantRow, directory_entry::Kind,
};
use tonic::{Response, Status};

use super::{ClusterService, require_node_registry};

/// The tenants and the shards that can host them.
struct TenantMoveCandidates {
    tenants: Vec<TenantRow>,
    shards: Vec<u32>,
}

impl TenantMoveCandidates {
    fn of(directory: &Directory) -> Self {
        let shards =
            directory.identity().map(|identity| identity.shards.clone()).unwrap_or_default();
        Self { tenants: directory.tenants().cloned().collect(), shards }
    }

    /// Chooses the target shard for a tenant move: the other shard with the fewest tenants. Shards
    /// that are dedicated to one tenant are excluded. With `wants_dedicated`, only an empty shard
    /// qualifies.
    fn best_shard(&self, row: &TenantRow, wants_dedicated: bool) -> Option<u32> {
        let mut loads: BTreeMap<u32, u32> = self
            .shards
            .iter()
            .filter(|shard| **shard != row.shard)
            .map(|shard| (*shard, 0))
            .collect();
        for other in &self.tenants {
            for shard in [other.shard, other.moving_to, other.moving_from] {
                if let Some(load) = loads.get_mut(&shard) {
                    *load += 1;
                }
                if other.own {
                    loads.remove(&shard);
                }
            }
        }
        let best = loads.into_iter().min_by_key(|(shard, load)| (*load, *shard));
        best.filter(|(_, load)| !wants_dedicated || *load == 0).map(|(shard, _)| shard)
    }
}

impl ClusterService {
    pub(super) async fn begin_move(
        &self,
        membership: &MembershipView,
        request: MoveTenantRequest,
    ) -> Result<Response<ClusterView>, Status> {
        require_node_registry(membership)?;
        let candidates =
            self.shards.queries().read_directory_as_leader(TenantMoveCandidates::of).await;
        let candidates = candidates
            .map_err(|_| Status::unavailable("a leader election is in progress; try again"))?;
        let row = candidates.tenants.iter().find(|row| row.name == request.tenant);
        let row = row.ok_or_else(|| not_found_status("tenant", &request.tenant, "tenant list"))?;
        let to = match request.to {
            0 => match candidates.best_shard(row, request.own) {
                Some(shard) => shard,
                None if request.own => self.create_shard().await?,
                None => {
                    let detail =
                        "no other shard can host the tenant; add one with `cordctl shard add`";
                    return Err(Status::failed_precondition(detail));
                }
            },
            shard => shard,
        };
        let step = MoveTenant {
            tenant: row.number,
            to,
            step: MoveStep::Begin.into(),
            by: request.by,
            own: request.own,
            ..MoveTenant::default()
        };
        self.querier().commit(Kind::MoveTenant(step)).await?;
        tracing::info!(tenant = row.name, from = row.shard, to, "tenant move started");
        self.current_view().await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn row(number: u32, shard: u32, wants_dedicated: bool) -> TenantRow {
        TenantRow { number, shard, own: wants_dedicated, ..TenantRow::default() }
    }

    #[test]
    fn emptiest_non_dedicated_shard_is_chosen() {
        let tenants = vec![row(1, 1, false), row(2, 2, true), row(3, 3, false), row(4, 3, false)];
        let candidates = TenantMoveCandidates { tenants, shards: vec![1, 2, 3] };
        assert_eq!(
            candidates.best_shard(&row(1, 1, false), false),
            Some(3),
            "shard 2 is skipped because it is dedicated to another tenant"
        );
        assert_eq!(candidates.best_shard(&row(4, 3, false), false), Some(1));
        assert_eq!(candidates.best_shard(&row(4, 3, false), true), None);
        let candidates = TenantMoveCandidates { shards: vec![1, 2, 3, 4], ..candidates };
        assert_eq!(candidates.best_shard(&row(4, 3, false), true), Some(4));
    }
}

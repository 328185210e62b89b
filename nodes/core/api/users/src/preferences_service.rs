//! The `Preferences` gRPC service, which stores each user's saved reports and wallboard settings.
//!
//! The directory's leader answers the reads, so that a user sees their own change through any node.

use std::sync::Arc;

use api_types::TenantName;
use auth::AuthenticatedUser;
use cluster_version::Feature;
use config::limits::is_name;
use mtls::AccessRole;
use node::{
    directory::Directory,
    grpc_metadata::forwarded_not_leader_status,
    shard_router::{ELECTION_WAIT, ShardRouter},
};
use node_api::{
    cluster_querier::LEADER_TIMEOUT,
    feature_gates::{VersionedFeature, require_cluster_feature},
    grpc_errors::rejection_status,
};
use proto::v1::{
    ChangePreferences, DeleteSavedReportReply, DeleteSavedReportRequest,
    GetWallboardSettingsRequest, ListSavedReportsRequest, RejectionCode, SaveReportReply,
    SaveReportRequest, SavedReport, SavedReportList, WallboardSettings, WallboardSettingsReply,
    change_preferences::Change, directory_entry::Kind, preferences_client::PreferencesClient,
    preferences_server,
};
use tonic::{Request, Response, Status};

use crate::desk_service::logged_in;

const FEATURE: VersionedFeature =
    VersionedFeature("storing saved reports and wallboard settings", Feature::Preferences);
const REPORT_NAME_CHARS_MAX: usize = 80;
const REPORT_QUERY_BYTES_MAX: usize = 4_096;
const WALLBOARD_QUEUES_MAX: usize = 1_000;

/// The implementation of the `Preferences` gRPC service.
pub(crate) struct PreferencesService {
    pub(crate) shards: ShardRouter,
}

#[async_macros::grpc_service]
impl preferences_server::Preferences for PreferencesService {
    async fn list_saved_reports(
        &self,
        request: Request<ListSavedReportsRequest>,
    ) -> Result<Response<SavedReportList>, Status> {
        let user = logged_in(&request)?;
        require_cluster_feature(&self.shards, FEATURE).await?;
        let local = |_| async {
            let read = |directory: &Directory, tenant: TenantName<&str>, user: &str| {
                SavedReportList { reports: directory.saved_reports(tenant, user) }
            };
            let mut list = self.read(Arc::clone(&user), read).await?;
            list.get_mut()
                .reports
                .retain(|it| user.units().is_empty() || user.shares_unit_with(&it.owner));
            Ok(list)
        };
        let remote = |channel, request| async move {
            PreferencesClient::new(channel).list_saved_reports(request).await
        };
        self.shards.run_at_directory_leader(request, ELECTION_WAIT, local, remote).await
    }

    async fn save_report(
        &self,
        request: Request<SaveReportRequest>,
    ) -> Result<Response<SaveReportReply>, Status> {
        let user = logged_in(&request)?;
        let report = validate_report(request.into_inner())?;
        if report.shared && user.role == AccessRole::Agent {
            return Err(Status::permission_denied(
                "agents cannot share reports; save the report without sharing it",
            ));
        }
        self.commit(&user, &user.name, Change::SaveReport(report)).await?;
        Ok(Response::new(SaveReportReply {}))
    }

    async fn delete_saved_report(
        &self,
        request: Request<DeleteSavedReportRequest>,
    ) -> Result<Response<DeleteSavedReportReply>, Status> {
        let user = logged_in(&request)?;
        let DeleteSavedReportRequest { name, owner } = request.into_inner();
        if name.chars().chain(owner.chars()).count() > 2 * REPORT_NAME_CHARS_MAX {
            return Err(Status::invalid_argument("the report's name or owner is too long"));
        }
        if owner.is_empty() || owner == user.name {
            self.commit(&user, &user.name, Change::DeleteReport(name)).await?;
        } else if user.role == AccessRole::Admin
            && user.access_to_named("Agent", &owner) == config::DocumentAccess::Change
        {
            self.commit(&user, &owner, Change::DeleteSharedReport(name)).await?;
        } else {
            return Err(Status::permission_denied(
                "only an admin may delete another user's report; ask its owner or an admin",
            ));
        }
        Ok(Response::new(DeleteSavedReportReply {}))
    }

    async fn get_wallboard_settings(
        &self,
        request: Request<GetWallboardSettingsRequest>,
    ) -> Result<Response<WallboardSettingsReply>, Status> {
        let user = logged_in(&request)?;
        require_cluster_feature(&self.shards, FEATURE).await?;
        let local = |_| {
            self.read(user, |directory, tenant, user| WallboardSettingsReply {
                settings: directory.wallboard_settings(tenant, user),
            })
        };
        let remote = |channel, request| async move {
            PreferencesClient::new(channel).get_wallboard_settings(request).await
        };
        self.shards.run_at_directory_leader(request, ELECTION_WAIT, local, remote).await
    }

    async fn set_wallboard_settings(
        &self,
        request: Request<WallboardSettings>,
    ) -> Result<Response<WallboardSettingsReply>, Status> {
        let user = logged_in(&request)?;
        let settings = request.into_inner();
        let queues = &settings.queues;
        if queues.len() > WALLBOARD_QUEUES_MAX || !queues.iter().all(|name| is_name(name)) {
            return Err(Status::invalid_argument(format!(
                "queues: list the names of at most {WALLBOARD_QUEUES_MAX} queues, not their titles"
            )));
        }
        self.commit(&user, &user.name, Change::SetWallboard(settings.clone())).await?;
        Ok(Response::new(WallboardSettingsReply { settings: Some(settings) }))
    }
}

impl PreferencesService {
    /// Calls `read` with the directory, the user's tenant and the user's name.
    async fn read<T: Send + 'static>(
        &self,
        user: Arc<AuthenticatedUser>,
        read: fn(&Directory, TenantName<&str>, &str) -> T,
    ) -> Result<Response<T>, Status> {
        let read = move |directory: &Directory| read(directory, user.tenant.as_ref(), &user.name);
        let reply = self.shards.queries().read_directory_as_leader(read).await;
        reply.map(Response::new).map_err(|leader| forwarded_not_leader_status(&leader))
    }

    /// Changes the preferences of `owner`, who is in the tenant of `user`.
    async fn commit(
        &self,
        user: &AuthenticatedUser,
        owner: &str,
        change: Change,
    ) -> Result<(), Status> {
        require_cluster_feature(&self.shards, FEATURE).await?;
        let entry = Kind::ChangePreferences(ChangePreferences {
            tenant: user.tenant.wire_name().to_owned(),
            user: owner.to_owned(),
            change: Some(change),
        });
        self.shards.propose(entry, LEADER_TIMEOUT).await?.map_err(|rejection| {
            // The directory uses this code only if the report or its owner does not exist.
            match rejection.code() {
                RejectionCode::Invalid => Status::not_found(rejection.detail),
                _ => rejection_status(&rejection),
            }
        })
    }
}

fn validate_report(request: SaveReportRequest) -> Result<SavedReport, Status> {
    let SaveReportRequest { name, report, query, shared } = request;
    let name = name.trim().to_owned();
    let name_chars = name.chars().count();
    let problem =
        if !(1..=REPORT_NAME_CHARS_MAX).contains(&name_chars) || name.contains(char::is_control) {
            format!("name: enter one line of 1 to {REPORT_NAME_CHARS_MAX} characters")
        } else if !is_name(&report) {
            "report: enter the report's name as it appears in its URL, such as overview".to_owned()
        } else if query.len() > REPORT_QUERY_BYTES_MAX {
            format!("query: the filters exceed {REPORT_QUERY_BYTES_MAX} bytes; select fewer values")
        } else {
            return Ok(SavedReport { name, report, query, shared, ..SavedReport::default() });
        };
    Err(Status::invalid_argument(problem))
}

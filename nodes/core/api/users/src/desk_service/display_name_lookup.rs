//! Implements `Desk/GetDisplayNames`, with which every role turns identifiers into display names.

use auth::AuthenticatedUser;
use mtls::AccessRole;
use node_api::access_control::TenantAccessLevel;
use proto::v1::{DisplayName, DisplayNameList, GetDisplayNamesRequest};
use tonic::{Request, Response, Status};

use super::{DeskService, logged_in};

/// Maximum number of documents in one request.
const DOCUMENTS_MAX: usize = 1_000;

impl DeskService {
    pub(super) async fn get_display_names(
        self,
        request: Request<GetDisplayNamesRequest>,
    ) -> Result<Response<DisplayNameList>, Status> {
        let user = logged_in(&request)?;
        let access = TenantAccessLevel::of_user(&user);
        let mut documents = request.into_inner().documents;
        if documents.len() > DOCUMENTS_MAX {
            return Err(Status::invalid_argument(format!(
                "a request can name at most {DOCUMENTS_MAX} documents; split it into several"
            )));
        }

        documents.retain_mut(|document| {
            document.title = user.title_of(&document.kind, &document.name).to_owned();
            !document.title.is_empty() && is_visible(&user, &access, document)
        });
        Ok(Response::new(DisplayNameList { documents }))
    }
}

/// Returns whether the user may see a display name. Only the names of people are restricted: the
/// title of a `Caller` document is a customer's name, and that of a `Forwarding` may be an agent's.
fn is_visible(
    user: &AuthenticatedUser,
    access: &TenantAccessLevel,
    document: &DisplayName,
) -> bool {
    match document.kind.as_str() {
        "Agent" | "Forwarding" => access.has_agent(&document.name),
        "Caller" => {
            matches!(user.role, AccessRole::Operator | AccessRole::Admin) && !user.is_limited()
        }
        _ => true,
    }
}

//! Creates invitations, and e-mails them and password reset links.

use std::sync::Arc;

use api_types::{TenantName, worker_tasks::PasswordEmail};
use auth::AuthenticatedUser;
use cluster_version::Feature;
use config::DocumentStore;
use mtls::AccessRole;
use node::{
    directory::link_lifetime_ms, monotonic_clock::now_ms, task_dispatcher::WorkerTaskError,
};
use node_api::{
    cluster_querier::LEADER_TIMEOUT,
    feature_gates::{VersionedFeature, require_cluster_feature},
    grpc_errors::not_loaded_status,
};
use proto::v1::{
    CreatePasswordLink, Document, Invitation, InvitationDelivery, InviteUserRequest,
    PasswordEmailTask, TaskPriority, WorkerCapability, directory_entry::Kind, document,
};
use tonic::{Request, Status};

use super::{
    UsersService,
    link_tokens::{LinkToken, link_user, user_name},
};
use crate::desk_service::login_passwords::{caller_role, password_rejection_status};

impl UsersService {
    pub(super) async fn invite(
        &self,
        request: Request<InviteUserRequest>,
    ) -> Result<Invitation, Status> {
        let feature = VersionedFeature("an invitation", Feature::UserAccounts);
        require_cluster_feature(self.shards(), feature).await?;
        let by_operator = caller_role(&request) == AccessRole::Operator;
        let client = request.extensions().get::<Arc<AuthenticatedUser>>();
        // A link would outlive an API token, and would reach beyond the scopes of a custom role.
        let gets_no_link = client.is_some_and(|it| it.is_api_token() || !it.scopes().is_empty());
        let user = self.desk.managed_user(&request, &request.get_ref().name).await?;
        let InviteUserRequest { name, link_only } = request.into_inner();
        let documents = self.local_documents().await?;
        let (email, public_url) = (email_of(&user), documents.public_url_of(&user.tenant));

        let mut delivery = match (link_only, email, &public_url) {
            (true, ..) => InvitationDelivery::LinkOnly,
            _ if !self.has_mail_server() => InvitationDelivery::NoMailServer,
            (_, "", _) => InvitationDelivery::NoAddress,
            (_, _, None) => InvitationDelivery::NoPublicUrl,
            _ => InvitationDelivery::Sent,
        };
        let sends_email = delivery == InvitationDelivery::Sent;
        let mut error = obstacle(delivery).to_owned();
        if gets_no_link && !sends_email {
            let why = if link_only {
                "an API token cannot receive a link, and neither can a custom role"
            } else {
                &error
            };
            return Err(Status::failed_precondition(format!("nobody was invited: {why}")));
        }

        let create = CreatePasswordLink {
            email: if sends_email { email.to_owned() } else { String::new() },
            by_operator,
            ..CreatePasswordLink::default()
        };
        let expires_at_ms = now_ms() + link_lifetime_ms(false);
        let link = self.create_link(&user, create).await?.link(public_url.as_deref());
        if sends_email && let Err(why) = self.send_link(&documents, &user, &link, false).await {
            (delivery, error) =
                (InvitationDelivery::Failed, format!("the e-mail was not sent: {why}"));
            if gets_no_link {
                return Err(Status::failed_precondition(error));
            }
        }

        Ok(Invitation {
            name,
            email: email.to_owned(),
            delivery: delivery.into(),
            link: if delivery == InvitationDelivery::Sent { String::new() } else { link },
            expires_at_ms,
            error,
        })
    }

    /// Commits a new link for a user, with the options in `create`, and returns its token.
    pub(super) async fn create_link(
        &self,
        user: &Document,
        create: CreatePasswordLink,
    ) -> Result<LinkToken, Status> {
        let token = LinkToken::generate(user_name(user))?;
        let create = CreatePasswordLink {
            tenant: user.tenant.clone(),
            agent: user_name(user).to_owned(),
            sha256: token.sha256(),
            ..create
        };
        let outcome = self.shards().propose(Kind::CreatePasswordLink(create), LEADER_TIMEOUT);
        Box::pin(outcome).await?.map_err(|rejection| password_rejection_status(&rejection))?;
        Ok(token)
    }

    /// Makes one attempt to e-mail a link. The link is not stored, so nothing can repeat the attempt.
    pub(super) async fn send_link(
        &self,
        documents: &DocumentStore,
        user: &Document,
        link: &str,
        is_reset: bool,
    ) -> Result<(), WorkerTaskError> {
        let task = PasswordEmail(PasswordEmailTask {
            to: email_of(user).to_owned(),
            tenant: TenantName::new(&user.tenant).display_name().to_owned(),
            language: documents.language_of(&user.tenant),
            user: Some(link_user(documents, user)),
            link: link.to_owned(),
            is_reset,
            id: getrandom::u64().unwrap_or_else(|_| now_ms()),
        });
        self.config.dispatcher.run(task).await
    }

    pub(super) fn has_mail_server(&self) -> bool {
        self.config.dispatcher.check(WorkerCapability::Smtp, TaskPriority::Background).is_ok()
    }

    pub(super) async fn local_documents(&self) -> Result<Arc<DocumentStore>, Status> {
        self.shards().queries().document_store().await.ok_or_else(not_loaded_status)
    }
}

/// Returns a user's e-mail address, or an empty string.
pub(super) fn email_of(user: &Document) -> &str {
    if let Some(document::Kind::Agent(agent)) = &user.kind { &agent.email } else { "" }
}

/// Returns what prevents an e-mail and what to do about it, or an empty string.
pub(super) const fn obstacle(delivery: InvitationDelivery) -> &'static str {
    match delivery {
        InvitationDelivery::NoAddress => {
            "the user has no e-mail address; set `email` in their Agent document"
        }
        InvitationDelivery::NoMailServer => {
            "no worker has a mail server; start a worker with --smtp-server"
        }
        InvitationDelivery::NoPublicUrl => {
            "the address of the web application is unknown; set `public_url` in the Centre document"
        }
        InvitationDelivery::Unspecified
        | InvitationDelivery::Sent
        | InvitationDelivery::LinkOnly
        | InvitationDelivery::Failed => "",
    }
}

//! The fake node's Secrets service, which lists one secret and records all changes.

use proto::v1::{
    secrets_server::{Secrets, SecretsServer},
    *,
};
use tonic::{Request, Response};

use super::{FakeNode, RpcResult};

/// Returns the fake Secrets service.
pub(super) fn server(fake: FakeNode) -> SecretsServer<FakeNode> {
    SecretsServer::new(fake)
}

#[tonic::async_trait]
impl Secrets for FakeNode {
    async fn list_keys(&self, _: Request<ListSecretsKeysRequest>) -> RpcResult<SecretsKeyList> {
        Ok(Response::new(SecretsKeyList::default()))
    }

    async fn set(&self, request: Request<SetSecretRequest>) -> RpcResult<SecretSet> {
        self.received.lock().await.secrets.push(request.into_inner());
        Ok(Response::new(SecretSet {}))
    }
    async fn list(&self, _: Request<ListSecretsRequest>) -> RpcResult<SecretList> {
        let crm = SecretInfo {
            name: "crm".to_owned(),
            at_ms: 1_700_000_000_000,
            by: "anna".to_owned(),
            ..SecretInfo::default()
        };
        Ok(Response::new(SecretList { secrets: vec![crm] }))
    }
    async fn remove(&self, request: Request<RemoveSecretRequest>) -> RpcResult<SecretRemoved> {
        let RemoveSecretRequest { name, by } = request.into_inner();
        self.received.lock().await.secrets.push(SetSecretRequest { name, value: None, by });
        Ok(Response::new(SecretRemoved {}))
    }
}

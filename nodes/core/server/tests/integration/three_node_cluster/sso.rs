//! Tests of SSO (OIDC) login at any node, and of rejecting invalid provider responses.

use std::{collections::BTreeMap, net::SocketAddr, sync::Arc};

use axum::{
    Router,
    http::{HeaderMap, StatusCode},
    routing::{get, post},
};
use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use proto::v1::{
    BeginLogInRequest, EndLogInRequest, GetSessionRequest, ListLogInsRequest, SecretValue, Session,
    SetSecretRequest, secrets_client::SecretsClient,
};
use ring::{
    rand::SystemRandom,
    signature::{ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair, KeyPair as _},
};
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};
use tonic::{Code, Status};
use url::Url;

use super::{
    agent_desktop_api::{apply_and_sync, desk, with_session},
    *,
};

/// A mock OIDC provider that accepts any user. It stores no logins, because it encodes each login's
/// details as JSON in the authorization code.
struct MockOidcProvider {
    issuer: String,
    key: EcdsaKeyPair,
}

impl MockOidcProvider {
    async fn serve() -> Arc<Self> {
        let listener =
            tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a loopback port is free");
        let address = listener.local_addr().expect("the socket has a local address");
        let (by, rng) = (&ECDSA_P256_SHA256_FIXED_SIGNING, SystemRandom::new());
        let pair = EcdsaKeyPair::generate_pkcs8(by, &rng).expect("the signing key is generated");
        let key =
            EcdsaKeyPair::from_pkcs8(by, pair.as_ref(), &rng).expect("the signing key is valid");
        let provider = Arc::new(Self { issuer: format!("http://{address}"), key });
        let [known, keys, tokens] = [(); 3].map(|()| Arc::clone(&provider));
        let router =
            Router::new()
                .route(
                    "/.well-known/openid-configuration",
                    get(|| async move { known.discovery_document().to_string() }),
                )
                .route("/keys", get(|| async move { keys.keys().to_string() }))
                .route(
                    "/tokens",
                    post(|headers: HeaderMap, form: String| async move {
                        tokens.tokens(&headers, &form)
                    }),
                )
                // The mock's access token is the encoded user info, so the userinfo endpoint only
                // decodes it.
                .route(
                    "/about",
                    get(|headers: HeaderMap| async move { decoded(&headers, "Bearer ") }),
                );
        tokio::spawn(async move { axum::serve(listener, router).await });
        provider
    }

    fn discovery_document(&self) -> Value {
        let at = |path: &str| format!("{}/{path}", self.issuer);
        json!({
            "issuer": self.issuer, "authorization_endpoint": at("page?look=new"), "token_endpoint": at("tokens"),
            "jwks_uri": at("keys"), "userinfo_endpoint": at("about"),
        })
    }

    fn keys(&self) -> Value {
        let [x, y] = [1..33, 33..65]
            .map(|part| URL_SAFE_NO_PAD.encode(&self.key.public_key().as_ref()[part]));
        json!({ "keys": [{ "kty": "EC", "crv": "P-256", "x": x, "y": y }] })
    }

    fn tokens(&self, headers: &HeaderMap, form: &str) -> (StatusCode, String) {
        let form: BTreeMap<_, _> =
            url::form_urlencoded::parse(form.as_bytes()).into_owned().collect();
        let code: Value =
            serde_json::from_str(&form["code"]).expect("the authorization code is the mock's JSON");
        let challenge = URL_SAFE_NO_PAD.encode(Sha256::digest(&form["code_verifier"]));
        // The expected HTTP Basic credentials are the Base64 encoding of the client ID and
        // form-encoded secret, `desk:a+hush`.
        let is_client =
            headers.get("authorization").is_some_and(|by| by == "Basic ZGVzazphK2h1c2g=");
        if !is_client || code["challenge"] != challenge || code["back"] != form["redirect_uri"] {
            return (StatusCode::BAD_REQUEST, json!({ "error": "invalid_grant" }).to_string());
        }
        let claims = json!({
            "iss": self.issuer, "aud": "desk", "sub": code["sub"], "nonce": code["nonce"], "exp": 4_102_444_800_u64,
        });
        let text = [json!({ "alg": "ES256" }), claims]
            .map(|part| URL_SAFE_NO_PAD.encode(part.to_string()))
            .join(".");
        let signature =
            self.key.sign(&SystemRandom::new(), text.as_bytes()).expect("signing succeeds");
        let user_info = URL_SAFE_NO_PAD.encode(code["about"].to_string());
        let token = format!("{text}.{}", URL_SAFE_NO_PAD.encode(signature));
        (
            StatusCode::OK,
            json!({ "id_token": token, "access_token": user_info, "token_type": "Bearer" })
                .to_string(),
        )
    }

    fn sso_yaml(&self) -> String {
        format!("log_in: {{ issuer: \"{}\", client: desk, secret: desk }}\n", self.issuer)
    }
}

fn decoded(headers: &HeaderMap, before: &str) -> Vec<u8> {
    let by = headers["authorization"]
        .to_str()
        .expect("the value is valid text")
        .strip_prefix(before)
        .expect("the Authorization header has the expected scheme");
    URL_SAFE_NO_PAD.decode(by).expect("the token is valid Base64")
}

/// The parameters with which the OIDC provider redirects back.
struct OidcCallback {
    state: String,
    /// The OIDC authorization code. The mock provider encodes the login's details in it as JSON.
    code: Value,
}

async fn begin_login(
    cluster: &ThreeNodeCluster,
    index: usize,
    tenant: &str,
    user_name: &str,
) -> Result<OidcCallback, Status> {
    let request =
        BeginLogInRequest { tenant: tenant.into(), back: "https://desk.example/log-in".into() };
    let begun = desk(cluster, index).await.begin_log_in(request).await?.into_inner();
    let url = Url::parse(&begun.url).expect("the login URL is valid");
    let query: BTreeMap<_, _> = url.query_pairs().into_owned().collect();
    assert_eq!(
        (query["look"].as_str(), query["client_id"].as_str(), &query["state"]),
        ("new", "desk", &begun.state)
    );
    let user_info = json!({ "sub": user_name, "preferred_username": user_name });
    let code = json!({
        "sub": user_name, "about": user_info, "nonce": query["nonce"], "challenge": query["code_challenge"], "back": query["redirect_uri"],
    });
    Ok(OidcCallback { state: begun.state, code })
}

async fn finish_login(
    cluster: &ThreeNodeCluster,
    index: usize,
    callback: &OidcCallback,
) -> Result<Session, Status> {
    let request = EndLogInRequest {
        state: callback.state.clone(),
        code: callback.code.to_string(),
        issuer: String::new(),
    };
    desk(cluster, index).await.end_log_in(request).await.map(tonic::Response::into_inner)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sso_login_is_verified_and_scoped_to_tenant() {
    let cluster = ThreeNodeCluster::start().await;
    let (main_provider, acme_provider) =
        (MockOidcProvider::serve().await, MockOidcProvider::serve().await);
    let mut secrets = SecretsClient::connect(format!("http://{}", cluster.nodes[0].endpoint))
        .await
        .expect("the node is reachable");
    let value = Some(SecretValue { text: "a hush".into(), ..SecretValue::default() });
    secrets
        .set(SetSecretRequest { name: "desk".into(), value, by: "anna".into() })
        .await
        .expect("the secret is set");
    let config_yaml = format!(
        "kind: Centre\nname: main\n{}---\nkind: Tenant\nname: acme\n---\nkind: Centre\nname: acme\ntenant: acme\n{}---\n\
         kind: Agent\nname: anna\n---\nkind: Agent\nname: eve\ntenant: acme\n",
        main_provider.sso_yaml(),
        acme_provider.sso_yaml()
    );
    apply_and_sync(&cluster, &config_yaml, "known").await;
    let value = Some(SecretValue { text: "a hush".into(), ..SecretValue::default() });
    let mut of_acme =
        tonic::Request::new(SetSecretRequest { name: "desk".into(), value, by: "anna".into() });
    of_acme.metadata_mut().insert("cordboard-tenant", "acme".parse().expect("the text is ASCII"));
    secrets.set(of_acme).await.expect("the secret is set");
    let listed = desk(&cluster, 2)
        .await
        .list_log_ins(ListLogInsRequest::default())
        .await
        .expect("the list request succeeds")
        .into_inner();
    assert_eq!(
        listed.providers.iter().map(|provider| provider.title.as_str()).collect::<Vec<_>>(),
        ["127.0.0.1"]
    );

    let anna = begin_login(&cluster, 0, "", "anna").await.expect("the operation starts");
    let session =
        finish_login(&cluster, 1, &anna).await.expect("another node can finish the login");
    assert_eq!((session.name.as_str(), session.role.as_str()), ("anna", "agent"));
    let known = desk(&cluster, 2)
        .await
        .get_session(with_session(&session, GetSessionRequest::default()))
        .await
        .expect("the token is accepted");
    assert_eq!(known.get_ref().name, "anna");

    let refused = async |index, callback: &OidcCallback| {
        finish_login(&cluster, index, callback)
            .await
            .expect_err("the request for an unknown name or identity is rejected")
            .code()
    };
    let eve = begin_login(&cluster, 1, "", "eve").await.expect("the operation starts");
    assert_eq!(refused(1, &eve).await, Code::NotFound, "a user cannot log in to another tenant");
    let acme_login = begin_login(&cluster, 1, "acme", "eve").await.expect("the operation starts");
    assert_eq!(
        finish_login(&cluster, 1, &acme_login)
            .await
            .expect("the user can log in to her own tenant")
            .tenant,
        "acme"
    );
    let anna = begin_login(&cluster, 1, "acme", "anna").await.expect("the operation starts");
    assert_eq!(
        refused(1, &anna).await,
        Code::NotFound,
        "one tenant's provider cannot log in another tenant's user"
    );

    let mut namesake = begin_login(&cluster, 0, "", "anna").await.expect("the operation starts");
    (namesake.code["sub"], namesake.code["about"]["sub"]) = ("8".into(), "8".into());
    assert_eq!(
        refused(0, &namesake).await,
        Code::PermissionDenied,
        "a different account with the same user name is denied"
    );
    let mut renamed = begin_login(&cluster, 0, "", "anna").await.expect("the operation starts");
    renamed.code["about"]["preferred_username"] = "anna.new".into();
    assert_eq!(
        finish_login(&cluster, 0, &renamed).await.expect("a renamed account can still log in").name,
        "anna"
    );

    let mut callback = begin_login(&cluster, 0, "", "anna").await.expect("the operation starts");
    callback.code["about"]["sub"] = "8".into();
    assert_eq!(
        refused(0, &callback).await,
        Code::Unauthenticated,
        "a UserInfo response with a different subject is rejected"
    );
    let (mut callback, other) = (
        begin_login(&cluster, 0, "", "anna").await.expect("the operation starts"),
        begin_login(&cluster, 0, "", "anna").await,
    );
    callback.code["nonce"] = other.expect("the operation starts").code["nonce"].take();
    assert_eq!(
        refused(0, &callback).await,
        Code::Unauthenticated,
        "a token with another login's nonce is rejected"
    );
    let (mut callback, other) = (
        begin_login(&cluster, 0, "", "anna").await.expect("the operation starts"),
        begin_login(&cluster, 0, "", "anna").await,
    );
    callback.code = other.expect("the operation starts").code;
    assert_eq!(
        refused(0, &callback).await,
        Code::Unauthenticated,
        "another login's authorization code is rejected"
    );
    callback.state.push('0');
    assert_eq!(
        refused(0, &callback).await,
        Code::FailedPrecondition,
        "an unknown login state is rejected"
    );
    let callback = begin_login(&cluster, 0, "", "anna").await.expect("the operation starts");
    let issuer = acme_provider.issuer.clone();
    let request =
        EndLogInRequest { state: callback.state.clone(), code: callback.code.to_string(), issuer };
    let status = desk(&cluster, 0)
        .await
        .end_log_in(request)
        .await
        .expect_err("a redirect from another issuer is rejected");
    assert_eq!(status.code(), Code::Unauthenticated);

    // Login fails if the issuer does not match or the provider is unreachable.
    let gone = SocketAddr::from(([127, 0, 0, 1], 1));
    for issuer in [format!("{}/", main_provider.issuer), format!("http://{gone}")] {
        let config_yaml =
            format!("kind: Centre\nname: main\nlog_in: {{ issuer: \"{issuer}\", client: desk }}\n");
        apply_and_sync(&cluster, &config_yaml, &format!("m{}", issuer.len())).await;
        assert_eq!(
            begin_login(&cluster, 0, "", "anna").await.err().map(|status| status.code()),
            Some(Code::Unavailable)
        );
    }
    apply_and_sync(&cluster, "kind: Centre\nname: main\n", "without").await;
    assert_eq!(
        refused(0, &callback).await,
        Code::FailedPrecondition,
        "an SSO login fails once SSO is no longer configured"
    );
}

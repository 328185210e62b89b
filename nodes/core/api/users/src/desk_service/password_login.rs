//! Implements `LogIn`: the password, and then the code from an authenticator app if the policy asks
//! for one. The node keeps nothing between the two steps, so the second request repeats the password.

use std::{net::IpAddr, sync::Arc};

use api_types::TenantName;
use auth::{FailedLogin, LoginMethod, SecondFactor, SecretSlot, VerifiedLogin};
use proto::v1::{LogInRequest, Session, SetTotpSeed, TotpChallenge, directory_entry::Kind};
use tonic::{Code, Request, Response, Status};

use super::{DeskService, browser_address, now_ms};
use crate::login_audit::Failure;

impl DeskService {
    pub(super) async fn log_in(
        self,
        request: Request<LogInRequest>,
    ) -> Result<Response<Session>, Status> {
        let from = browser_address(&request);
        let request = request.into_inner();
        let FailedLogin { user, cause, status } =
            match Box::pin(self.try_login(&request, from)).await {
                Ok(session) => return Ok(Response::new(session)),
                Err(failed) => failed,
            };

        if !cause.is_empty() {
            let name =
                user.as_deref().and_then(config::key).map(|key| key.name).unwrap_or_default();
            let tenant =
                TenantName::new(user.as_ref().map_or(&request.tenant, |user| &user.tenant));
            let tenant = if self.authenticator.tenant_number(tenant).is_ok() {
                tenant
            } else {
                TenantName::DEFAULT
            };
            self.audit.fail(&Failure { tenant, user: &name, cause, from });
        }
        Err(status)
    }

    async fn try_login(
        &self,
        request: &LogInRequest,
        from: Option<IpAddr>,
    ) -> Result<Session, FailedLogin> {
        let LogInRequest { name, password, tenant, totp_code, .. } = request;
        let mut login =
            self.authenticator.verify_login(name.trim(), tenant, password, from, now_ms()).await?;

        let ask = |challenge| Ok(Session { challenge: Some(challenge), ..Session::default() });
        let (action, step) = match (login.second_factor(), totp_code.is_empty()) {
            (SecondFactor::None, _) => ("log in with a password", 0),
            (SecondFactor::Enrolment, true) => return ask(login.enrolment()?),
            (SecondFactor::Enrolment, false) => {
                ("set up an authenticator app and log in", self.enrol(&mut login, request).await?)
            }
            (SecondFactor::Code(seed), has_no_code) => {
                let value = seed.value.as_ref().ok_or_else(|| lost_seed(&login))?;
                let seed =
                    self.encryption.keys.decrypt(SecretSlot::TotpSeed(&login.name), value)?;
                if has_no_code {
                    return ask(TotpChallenge::default());
                }
                (
                    "log in with a password and a code",
                    self.check_code(&mut login, &seed, totp_code)?,
                )
            }
        };

        let (user, token) = login.begin_session(now_ms())?;
        self.authenticator.note_activity(&user, step, now_ms());
        let is_sip_password = user.session.method == Some(LoginMethod::SipPassword);
        let action = if is_sip_password { "log in with the SIP password" } else { action };
        self.audit.succeed(&user, action, from);
        Ok(self.session(&user, token, user.session.until_ms)?)
    }

    /// Stores the seed of a new authenticator app if its code is right, and returns the code's step.
    async fn enrol(
        &self,
        login: &mut VerifiedLogin,
        request: &LogInRequest,
    ) -> Result<u64, FailedLogin> {
        let step = self.check_code(login, &request.new_totp_seed, &request.totp_code)?;
        let value = self
            .encryption
            .protect(SecretSlot::TotpSeed(&login.name), request.new_totp_seed.clone());
        let tenant = login.user.tenant.clone();
        let agent = login.name.clone();
        let set =
            SetTotpSeed { tenant, agent, value: Some(value.await?), step, by_operator: false };
        self.querier.commit(Kind::SetTotpSeed(set)).await?;
        Ok(step)
    }

    fn check_code(
        &self,
        login: &mut VerifiedLogin,
        seed: &str,
        code: &str,
    ) -> Result<u64, FailedLogin> {
        self.authenticator.verify_code(login, seed, code, now_ms()).map_err(|status| {
            let cause = match status.code() {
                Code::ResourceExhausted => "too many wrong codes",
                _ => "right password, but wrong code",
            };
            FailedLogin { user: Some(Arc::clone(&login.user)), cause, status }
        })
    }
}

fn lost_seed(login: &VerifiedLogin) -> FailedLogin {
    FailedLogin {
        user: Some(Arc::clone(&login.user)),
        cause: "the authenticator app must be reset after a restore",
        status: Status::failed_precondition(
            "your authenticator app does not work after a restore from a backup; ask an admin to reset it",
        ),
    }
}

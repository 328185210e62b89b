//! Implements the `Desk` gRPC methods that manage wallboard links and the notices that supervisors
//! send to agents.

use auth::{AuthenticatedUser, Authenticator};
use node_api::{access_control::TenantAccessLevel, request_times::RequestTimes};
use proto::v1::{
    DeskNotice, ListWallboardsRequest, Notice, SetNoticeReply, SetNoticeRequest, SetWallboard,
    SetWallboardRequest, Wallboard, WallboardList, directory_entry::Kind,
};
use tokio::time::{Instant, sleep};
use tonic::{Request, Response, Status};

use super::{DeskService, LOCAL_APPLY_TIMEOUT, POLL_INTERVAL, logged_in, now_ms};

/// Maximum length of a supervisor's notice to agents, in characters.
const NOTICE_CHARS_MAX: usize = 300;
/// Maximum time for which a supervisor's notice is shown, in milliseconds.
const NOTICE_MS_MAX: u64 = 24 * 3_600_000;
/// Maximum length of a wallboard link's name in characters.
const WALLBOARD_NAME_CHARS_MAX: usize = 64;

impl DeskService {
    pub(super) async fn set_notice(
        self,
        request: Request<SetNoticeRequest>,
    ) -> Result<Response<SetNoticeReply>, Status> {
        let user = logged_in(&request)?;
        let SetNoticeRequest { text, until, until_ms } = request.into_inner();
        let times = RequestTimes::new(&self.querier.shards, user.tenant.as_ref());
        let until_ms = times.future("until", &until, until_ms).await?;
        let text = single_line(&text, NOTICE_CHARS_MAX)?;
        if !text.is_empty() && !(now_ms()..=now_ms() + NOTICE_MS_MAX).contains(&until_ms) {
            return Err(Status::invalid_argument(
                "until_ms must be within the next 24 hours; choose another expiry time for the notice",
            ));
        }
        // A notice without teams would be for everybody.
        if user.is_limited() && user.supervised_teams().is_empty() {
            return Err(Status::failed_precondition(
                "you supervise no team that could see a notice",
            ));
        }
        let notice = Notice {
            tenant: user.tenant.wire_name().to_owned(),
            by: user.name.clone(),
            teams: user.supervised_teams().to_vec(),
            text,
            at_ms: 0,
            until_ms,
        };
        self.querier.commit(Kind::SetNotice(notice)).await?;
        Ok(Response::new(SetNoticeReply {}))
    }

    pub(super) async fn list_screens(
        self,
        request: Request<ListWallboardsRequest>,
    ) -> Result<Response<WallboardList>, Status> {
        TenantAccessLevel::of(&request).require_whole_tenant("wallboard links")?;
        let screens = self.authenticator.wallboard_links(logged_in(&request)?.tenant.as_ref())?;
        Ok(Response::new(WallboardList { screens }))
    }

    pub(super) async fn set_screen(
        self,
        request: Request<SetWallboardRequest>,
    ) -> Result<Response<WallboardList>, Status> {
        TenantAccessLevel::of(&request).require_whole_tenant("wallboard links")?;
        let user = logged_in(&request)?;
        let SetWallboardRequest { name, end } = request.into_inner();
        let name = single_line(&name, WALLBOARD_NAME_CHARS_MAX)?;
        if name.is_empty() {
            return Err(Status::invalid_argument(
                "name is missing: enter a name for the wallboard link",
            ));
        }
        let id = getrandom::u64()
            .map_err(|_| Status::internal("cannot get random bytes from the operating system"))?;
        let tenant = user.tenant.wire_name().to_owned();
        let by = user.name.clone();
        let screen = Wallboard { tenant, name: name.clone(), id, by, ..Wallboard::default() };
        self.querier.commit(Kind::SetScreen(SetWallboard { screen: Some(screen), end })).await?;
        // The reply lists the wallboard links from this node's replica, so wait briefly until that
        // replica has applied the change.
        let deadline = Instant::now() + LOCAL_APPLY_TIMEOUT;
        loop {
            let screens = self.authenticator.wallboard_links(user.tenant.as_ref())?;
            if screens.iter().any(|screen| screen.name == name) != end || Instant::now() > deadline
            {
                return Ok(Response::new(WallboardList { screens }));
            }
            sleep(POLL_INTERVAL).await;
        }
    }
}

/// Trims text to a single line by replacing control characters with spaces, and checks its length.
fn single_line(text: &str, chars_max: usize) -> Result<String, Status> {
    let text: String =
        text.trim().chars().map(|letter| if letter.is_control() { ' ' } else { letter }).collect();
    if text.chars().nth(chars_max).is_some() {
        return Err(Status::invalid_argument(format!(
            "the text is too long: use at most {chars_max} characters"
        )));
    }
    Ok(text)
}

/// Returns the supervisors' current notices for a user.
pub(super) fn notices_for(
    authenticator: &Authenticator,
    user: &AuthenticatedUser,
) -> Vec<DeskNotice> {
    let notices = authenticator.notices(user, now_ms()).into_iter();
    let shown = |(Notice { by, text, at_ms, until_ms, .. }, title)| DeskNotice {
        by,
        title,
        text,
        at_ms,
        until_ms,
    };
    notices.map(shown).collect()
}

//! Time-based one-time passwords (RFC 6238): the replicated table of seeds, and the check of a code.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, PoisonError},
};

use imbl::OrdMap;
use proto::v1::{DirectorySnapshot, SecretValue, TotpChallenge, TotpSeed};
use tonic::Status;
use totp_rs::{Builder, Secret};

/// RFC 4226 recommends 160 bits.
const SEED_BYTES: usize = 20;
/// After this many wrong codes in a row, each further attempt must wait twice as long as the last.
const FREE_FAILURES: u32 = 5;
const FIRST_WAIT_MS: u64 = 30_000;
const WAIT_MS_MAX: u64 = 3_600_000;

/// The seeds by agent name. A clone is cheap.
#[derive(Debug, Default, Clone, PartialEq)]
pub struct TotpSeeds(OrdMap<String, TotpSeed>);

/// What this node knows about each user's recent codes. Clones share the state.
#[derive(Clone, Default)]
pub(crate) struct CodeChecker(Arc<Mutex<BTreeMap<String, Attempts>>>);

#[derive(Default)]
struct Attempts {
    /// The enrolment that the rest belongs to.
    enrolled_at_ms: u64,
    last_step: u64,
    failures: u32,
    wait_until_ms: u64,
}

impl TotpSeeds {
    /// Returns the rows for a snapshot.
    pub fn save(&self) -> Vec<TotpSeed> {
        self.0.values().cloned().collect()
    }

    /// Returns the rows for a backup. An unencrypted seed is left out, but its row stays, so that a
    /// restore does not let the next holder of the password enrol.
    pub fn back_up(&self) -> Vec<TotpSeed> {
        let is_encrypted = |value: &SecretValue| !value.key_id.is_empty();
        let rows = self.save().into_iter();
        rows.map(|row| TotpSeed { value: row.value.filter(is_encrypted), ..row }).collect()
    }

    /// Moves the rows out of a snapshot or a backup.
    pub fn restore(snapshot: &mut DirectorySnapshot) -> Self {
        let rows = std::mem::take(&mut snapshot.totp_seeds).into_iter();
        Self(rows.map(|row| (row.agent.clone(), row)).collect())
    }

    /// Returns an agent's seed.
    pub fn get(&self, agent: &str) -> Option<&TotpSeed> {
        self.0.get(agent)
    }

    /// Returns an agent's seed for a change.
    pub fn get_mut(&mut self, agent: &str) -> Option<&mut TotpSeed> {
        self.0.get_mut(agent)
    }

    /// Returns all seeds.
    pub fn iter(&self) -> impl Iterator<Item = &TotpSeed> {
        self.0.values()
    }

    /// Adds a seed, which replaces the agent's previous one.
    pub fn insert(&mut self, row: TotpSeed) {
        self.0.insert(row.agent.clone(), row);
    }

    /// Removes an agent's seed.
    pub fn remove(&mut self, agent: &str) {
        self.0.remove(agent);
    }
}

/// Returns a challenge with a new seed. The app lists it under `issuer` and `account`.
pub(crate) fn enrolment(issuer: &str, account: &str) -> Result<TotpChallenge, Status> {
    let failed = || Status::internal("cannot generate a seed for the authenticator app");
    let mut seed = [0; SEED_BYTES];
    getrandom::fill(&mut seed).map_err(|_| failed())?;

    // A colon separates the two names in the URI.
    let builder = Builder::new().with_issuer(Some(issuer.replace(':', " ")));
    let totp = builder.with_account_name(account.replace(':', " ")).with_secret(seed).build();
    let totp = totp.map_err(|_| failed())?;
    let new_seed_uri = totp.to_url().map_err(|_| failed())?;
    Ok(TotpChallenge { new_seed: totp.secret().to_base32(), new_seed_uri })
}

impl CodeChecker {
    /// Returns the time step of a code that is right and has not been used. `stored` has the user's
    /// name and last step, and `seed` is its value.
    pub(crate) fn check(
        &self,
        stored: &TotpSeed,
        seed: &str,
        code: &str,
        now_ms: u64,
    ) -> Result<u64, Status> {
        let secret =
            Secret::try_from_base32(seed).ok().filter(|it| it.as_bytes().len() == SEED_BYTES);
        let totp = secret.and_then(|secret| Builder::new().with_secret(secret).build().ok());
        let totp = totp.ok_or_else(|| {
            Status::invalid_argument("new_totp_seed: send the seed of the challenge unchanged")
        })?;

        let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let attempts = all.entry(stored.agent.clone()).or_default();
        if attempts.enrolled_at_ms != stored.enrolled_at_ms {
            *attempts = Attempts { enrolled_at_ms: stored.enrolled_at_ms, ..Attempts::default() };
        }
        // A wait that is longer than any was begun while the time was ahead.
        if (1..=WAIT_MS_MAX).contains(&attempts.wait_until_ms.saturating_sub(now_ms)) {
            let seconds = (attempts.wait_until_ms - now_ms).div_ceil(1_000);
            return Err(Status::resource_exhausted(format!(
                "too many wrong codes; try again in {seconds} s"
            )));
        }

        // Apps show a code in two groups, and people type it that way.
        let code: String = code.chars().filter(|letter| !letter.is_whitespace()).take(16).collect();
        let step = totp.check(&code, now_ms / 1_000);
        if let Some(step) = step.filter(|step| *step > stored.last_step.max(attempts.last_step)) {
            (attempts.last_step, attempts.failures) = (step, 0);
            return Ok(step);
        }

        attempts.failures = attempts.failures.saturating_add(1);
        if let Some(doublings) = attempts.failures.checked_sub(FREE_FAILURES) {
            attempts.wait_until_ms = now_ms + WAIT_MS_MAX.min(FIRST_WAIT_MS << doublings.min(16));
        }
        Err(Status::unauthenticated(match step {
            Some(_) => "the code has already been used; wait for the app's next code",
            None => "the code is incorrect; check that the phone's clock is right",
        }))
    }
}

#[cfg(test)]
mod tests {
    use tonic::Code;

    use super::*;

    /// The SHA-1 seed of RFC 6238, appendix B.
    const SEED: &str = "GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ";
    const AT_MS: u64 = 1_111_111_109_000;

    #[test]
    fn code_of_the_standard_works_once_and_one_step_late() {
        let check = |checker: &CodeChecker, last_step, now_ms| {
            let stored = TotpSeed { last_step, ..TotpSeed::default() };
            checker.check(&stored, SEED, "081 804", now_ms).ok()
        };
        let checker = CodeChecker::default();
        assert_eq!(check(&checker, 0, AT_MS + 60_000), None);
        assert_eq!(check(&checker, 0, AT_MS + 30_000), Some(0x0235_23ec));
        assert_eq!(check(&checker, 0, AT_MS), None);
        assert_eq!(check(&CodeChecker::default(), 0x0235_23ec, AT_MS), None, "on another node");
    }

    #[test]
    fn a_day_allows_few_guesses() {
        let (checker, stored) = (CodeChecker::default(), TotpSeed::default());
        let is_checked = |now_ms: &u64| {
            let refusal = checker.check(&stored, SEED, "x", *now_ms).map_err(|it| it.code());
            refusal == Err(Code::Unauthenticated)
        };
        assert_eq!((AT_MS..AT_MS + 86_400_000).step_by(10_000).filter(is_checked).count(), 34);
    }
}

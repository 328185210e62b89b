//! Checks the cluster against the lists of the carrier, the SMSC and the fixture.

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};

use super::{DatabaseFixture, Source, rows, traffic::InboundCall, user_changes::HOLD_REASON};

impl DatabaseFixture {
    /// Downloads each complete recording that has not been played yet, and keeps its file.
    pub fn play_recordings(&mut self) -> anyhow::Result<()> {
        let list = self.cordctl(&["recording", "list", "--all"])?;
        for id in rows(&list).filter(|row| is_complete(row)).filter_map(|row| row["id"].as_str()) {
            if !self.played.contains_key(id) {
                self.played.insert(id.to_owned(), self.play(id)?);
            }
        }
        Ok(())
    }

    /// Stops expecting the records of the calls and the text messages so far, which a disaster loses.
    pub fn accept_lost_records(&self) {
        self.traffic.clear();
    }

    /// Checks every invariant. Inbound calls pause meanwhile.
    pub fn check_invariants(&self) -> anyhow::Result<()> {
        self.route_inbound_calls(None);
        self.check_inbound_calls()?;
        self.check_recordings()?;
        self.check_erasures()?;
        self.check_opt_outs()?;
        self.check_stopped_campaign()?;

        let contacted = self.contacted()?;
        let repeated: Vec<_> = contacted.iter().filter(|(_, count)| **count > 1).collect();
        ensure!(repeated.is_empty(), "these people were contacted more than once: {repeated:?}");
        eprintln!(
            "{} people were contacted once, {} inbound calls were recorded, and {} recordings were played before",
            contacted.len(),
            self.traffic.inbound_calls().len(),
            self.played.len()
        );
        self.route_inbound_calls(Some(1));
        Ok(())
    }

    /// Repeats every request that the REST API has accepted, as a client may do after a failover.
    pub fn repeat_api_requests(&self) -> anyhow::Result<()> {
        let numbers = self.traffic.accepted_messages();
        numbers.iter().try_for_each(|number| {
            self.wait("the request succeeds", || self.rest.send_message(number))
        })
    }

    /// Checks that no campaign has skipped a contact, and that the SMSC has the message of each inbound
    /// call and each accepted request. A rewind or a crash may lose the messages in transit.
    pub fn check_nobody_was_missed(&self) -> anyhow::Result<()> {
        let mut expected = self.traffic.accepted_messages();
        expected.extend(self.traffic.inbound_calls().into_iter().map(|call| call.caller));
        for source in [Source::Renewals, Source::Reminders] {
            let indexes = (0..self.progress(source)?)
                .filter(|index| !self.changes.opt_outs.contains(&(source, *index)));
            expected.extend(indexes.map(|index| source.number(index)));
        }
        self.wait("everybody was contacted", || {
            let contacted = self.contacted()?;
            expected.retain(|number| !contacted.contains_key(number));
            ensure!(expected.is_empty(), "these people were missed: {expected:?}");
            Ok(())
        })
    }

    /// Checks that each recording that was once played has the same file, unless it was deleted.
    pub fn check_recordings(&self) -> anyhow::Result<()> {
        for (id, audio) in
            self.played.iter().filter(|(id, _)| !self.changes.deleted.contains_key(*id))
        {
            let played = self.wait(&format!("recording {id} plays"), || self.play(id))?;
            ensure!(played == *audio, "the file of recording {id} has changed");
        }

        let list = self.cordctl(&["recording", "list", "--all"])?;
        for id in self.changes.deleted.keys() {
            let (status, _) = self.rest.request("GET", &format!("/recordings/{id}/audio"), "")?;
            let is_listed = rows(&list).any(|row| row["id"] == *id);
            ensure!(
                status == 404 && !is_listed,
                "the deleted recording {id} is back: {status} {list}"
            );
        }

        let holds = self.cordctl(&["recording", "list", "--with-legal-hold"])?;
        let holds: Vec<_> = rows(&holds).map(|row| json!([row["id"], row["legal_hold"]])).collect();
        let expected: Vec<_> =
            self.changes.held.iter().map(|id| json!([id, HOLD_REASON])).collect();
        ensure!(holds == expected, "the legal holds are {holds:?} instead of {expected:?}");
        Ok(())
    }

    /// Checks that each inbound call has reached an agent, and has one contact and one recording
    /// without gaps.
    fn check_inbound_calls(&self) -> anyhow::Result<()> {
        let mut calls = self.traffic.inbound_calls();
        let missed: Vec<_> = calls.iter().filter(|call| !call.is_answered).collect();
        ensure!(missed.is_empty(), "these inbound calls reached no agent: {missed:?}");

        calls.retain(|call| !self.changes.erased_callers.contains(&call.caller));
        // On a busy machine, the worker has a backlog. Only a lack of progress is a failure.
        while !calls.is_empty() {
            let stored = self.wait("the next inbound call is stored", || {
                let contacts =
                    self.cordctl(&["contact", "list", "--direction", "inbound", "--all"])?;
                let recordings = self.cordctl(&["recording", "list", "--all"])?;
                let check =
                    |call: &InboundCall| self.check_stored(&call.caller, &contacts, &recordings);
                check(&calls[0])?;
                Ok(calls.iter().take_while(|call| check(call).is_ok()).count())
            })?;
            calls.drain(..stored);
        }
        Ok(())
    }

    fn check_stored(
        &self,
        caller: &str,
        contacts: &Value,
        recordings: &Value,
    ) -> anyhow::Result<()> {
        let count = rows(contacts).filter(|row| row["caller"] == caller).count();
        ensure!(count == 1, "the call of {caller} has {count} contacts");
        let own: Vec<_> = rows(recordings).filter(|row| row["caller"] == caller).collect();
        let is_deleted = self.changes.deleted.values().any(|it| it == caller);
        let is_recorded = matches!(own[..], [row] if is_complete(row));
        ensure!(
            is_deleted || is_recorded,
            "the call of {caller} has the recordings {}",
            json!(own)
        );
        Ok(())
    }

    fn check_erasures(&self) -> anyhow::Result<()> {
        for (kind, all) in [("contact", "--all"), ("sms", "--limit=1000"), ("recording", "--all")] {
            let list = self.cordctl(&[kind, "list", all])?.to_string();
            let found = self.changes.erased_callers.iter().find(|number| list.contains(*number));
            ensure!(found.is_none(), "`cordctl {kind} list` shows the erased number {found:?}");
        }
        Ok(())
    }

    fn check_opt_outs(&self) -> anyhow::Result<()> {
        let (contacted, list) =
            (self.contacted()?, self.cordctl(&["do-not-call", "list", "--all"])?);
        let is_listed = |number: &str| rows(&list).any(|row| row["number"] == number);
        for number in self.changes.opt_outs.iter().map(|(source, index)| source.number(*index)) {
            ensure!(!contacted.contains_key(&number), "{number} was contacted after opting out");
            ensure!(is_listed(&number), "{number} is not on the do-not-call list: {list}");
        }
        let returned = self.changes.removed_numbers.iter().find(|number| is_listed(number));
        ensure!(returned.is_none(), "{returned:?} is back on the do-not-call list");
        Ok(())
    }

    fn check_stopped_campaign(&self) -> anyhow::Result<()> {
        let Some(stopped_at) = self.changes.offers_stopped_at else { return Ok(()) };
        let progress = self.progress(Source::Offers)?;
        ensure!(
            progress == stopped_at,
            "the campaign stopped after {stopped_at} calls, but made {progress}"
        );
        let campaign = self.cordctl(&["campaign", "get", "offers"])?;
        ensure!(campaign["state"] == "stopped", "the stopped campaign is now {campaign}");
        Ok(())
    }

    fn play(&self, id: &str) -> anyhow::Result<Vec<u8>> {
        let (status, audio) = self
            .rest
            .request("GET", &format!("/recordings/{id}/audio"), "")
            .context("no response")?;
        ensure!(
            status == 200 && audio.starts_with(b"OggS"),
            "recording {id}: {status} {}",
            String::from_utf8_lossy(&audio)
        );
        Ok(audio)
    }
}

/// Returns true for a recording whose file is final, because no late audio can fill a gap in it.
fn is_complete(recording: &Value) -> bool {
    recording["state"] == "ready" && recording["gaps"] == json!([])
}

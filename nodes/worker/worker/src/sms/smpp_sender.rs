//! Submits the segments of one message over an SMPP link, and decides the message's outcome.

use std::time::Duration;

use history_db::sms::{ClaimedSms, SubmitOutcome};
use proto::sms::RecipientError;
use smpp::{CommandStatus, describe_status, pdus::SubmitSm, submit_pdus};
use tokio::sync::{mpsc, oneshot};

use super::{
    pacer::Pacer,
    session::SessionConfig,
    smpp_link::{Submission, SubmitReply},
};

/// How long submissions pause after the SMSC has asked for it.
const THROTTLE_PAUSE: Duration = Duration::from_secs(1);
/// How often a later segment is tried. The message cannot return to the outbox, because its first
/// segment would be sent twice.
const LATER_SEGMENT_TRIES: u32 = 30;

pub(super) async fn send(
    config: &SessionConfig,
    link: &mpsc::Sender<Submission>,
    pacer: &Pacer,
    message: &ClaimedSms,
) -> SubmitOutcome {
    let alphabet = config.provider.smpp.as_ref().map(|smpp| smpp.default_alphabet());
    let encoding = (message.position as u8, alphabet.unwrap_or_default());
    let pdus =
        match submit_pdus(config.sender_of(message), &message.number, &message.text, encoding) {
            Ok(pdus) => pdus,
            Err(error) => return SubmitOutcome::Failed(error),
        };
    let mut ids = Vec::new();
    for pdu in &pdus {
        let tries = if ids.is_empty() { 1 } else { LATER_SEGMENT_TRIES };
        match submit(link, pacer, pdu, tries).await {
            SubmitOutcome::Sent(id) => ids.extend(id),
            outcome if ids.is_empty() => return outcome,
            SubmitOutcome::Retry(error)
            | SubmitOutcome::Failed(error)
            | SubmitOutcome::Unknown(error) => {
                let (accepted, total) = (ids.len(), pdus.len());
                return SubmitOutcome::Unknown(format!(
                    "the SMSC accepted {accepted} of {total} segments, and then {error}"
                ));
            }
        }
    }
    SubmitOutcome::Sent(ids)
}

/// Submits one segment, and repeats it only while it has certainly not been accepted.
async fn submit(
    link: &mpsc::Sender<Submission>,
    pacer: &Pacer,
    pdu: &SubmitSm,
    tries: u32,
) -> SubmitOutcome {
    let mut error = String::new();
    for _ in 0..tries {
        pacer.wait(1).await;
        let (reply, receiver) = oneshot::channel();
        let reply = match link.send(Submission { pdu: pdu.clone(), reply }).await {
            Ok(()) => receiver.await.ok(),
            Err(_) => Some(SubmitReply::NotConnected),
        };
        error = match reply {
            Some(SubmitReply::Accepted(id)) => return SubmitOutcome::Sent(vec![id]),
            Some(SubmitReply::NotConnected) => "the SMSC is not connected".to_owned(),
            Some(SubmitReply::Refused(status)) => {
                let error = format!("the SMSC returned {}", describe_status(status));
                if status == CommandStatus::EsmeRinvdstadr {
                    return SubmitOutcome::Failed(error + RecipientError::InvalidNumber.suffix());
                }
                if !is_temporary(status) {
                    return SubmitOutcome::Failed(error);
                }
                error
            }
            None => return SubmitOutcome::Unknown("the SMSC did not respond".to_owned()),
        };
        pacer.pause(THROTTLE_PAUSE);
    }
    SubmitOutcome::Retry(error)
}

const fn is_temporary(status: CommandStatus) -> bool {
    matches!(
        status,
        CommandStatus::EsmeRthrottled | CommandStatus::EsmeRmsgqful | CommandStatus::EsmeRinvbndsts
    )
}

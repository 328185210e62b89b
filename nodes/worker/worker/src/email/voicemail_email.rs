//! Composes the voicemail e-mail. Values from callers and from the configuration are always
//! treated as plain text.

use lettre::{
    Address, Message,
    message::{
        Attachment, Mailbox, MessageBuilder, MultiPart, SinglePart,
        header::{ContentType, HeaderName, HeaderValue},
    },
};
use proto::v1::{VoicemailEmailOrder, VoicemailEmailTask};

use super::translations::{Texts, fill};

/// Composes a voicemail e-mail with the recording attached.
pub(super) fn compose(from: &Address, task: VoicemailEmailTask) -> Result<Message, String> {
    let (mail, recording) = (task.mail.unwrap_or_default(), Vec::from(task.audio));
    let texts = Texts::of_emails(&mail.language);
    let text = |key| texts.get(&["voicemail", key]);
    let strip_controls =
        |text: &str| text.chars().filter(|letter| !letter.is_control()).collect::<String>();
    let mailbox = strip_controls(if mail.agent.is_empty() { &task.queue } else { &mail.agent });
    let caller = match strip_controls(&task.caller) {
        caller if caller.is_empty() || caller.eq_ignore_ascii_case("anonymous") => {
            text("unknown_caller").to_owned()
        }
        caller => caller,
    };
    let caller = match strip_controls(&mail.caller_name).trim() {
        "" => caller,
        name if caller == text("unknown_caller") => name.to_owned(),
        name => format!("{name} ({caller})"),
    };

    let subject = fill(text("subject"), &[("mailbox", &mailbox), ("caller", &caller)]);
    let seconds = mail.length_ms.div_ceil(1_000);
    let length = format!("{}:{:02}", seconds / 60, seconds % 60);
    let values = [mailbox, caller, received_time(&mail), length];
    let lines: String = ["for", "from", "received", "duration"]
        .map(text)
        .iter()
        .zip(values)
        .map(|(line, value)| format!("{line}: {value}\r\n"))
        .collect();
    let transcript = match strip_controls(&task.transcript).as_str() {
        "" => String::new(),
        words => format!("{}\r\n{words}\r\n\r\n", text("transcript")),
    };
    let footer = fill(text("footer"), &[("id", &mail.message.to_string())]);
    let body = format!("{lines}\r\n{transcript}{footer}\r\n");

    // Build the Message-ID from the call ID, which is unique. Every delivery attempt then has the
    // same Message-ID, so mail clients can detect duplicates.
    let id = format!("<{:016x}.{}@{}>", task.call, mail.message, from.domain());
    let content_type = ContentType::parse("audio/wav").map_err(|error| error.to_string())?;
    let parts = MultiPart::mixed().singlepart(SinglePart::plain(body)).singlepart(
        Attachment::new(format!("message-{}.wav", mail.message)).body(recording, content_type),
    );
    common_headers(from, &mail.to, subject, id)?.multipart(parts).map_err(|error| error.to_string())
}

/// Returns a message builder with the headers that all outgoing e-mails share.
pub(super) fn common_headers(
    from: &Address,
    to: &str,
    subject: String,
    id: String,
) -> Result<MessageBuilder, String> {
    let to: Address = to.parse().map_err(|error| format!("{error}"))?;
    let head = Message::builder()
        .from(Mailbox::new(Some("Cordboard".to_owned()), from.clone()))
        .to(Mailbox::new(None, to))
        .subject(subject)
        .message_id(Some(id));
    // This header suppresses out-of-office replies (RFC 3834).
    let automatic = HeaderValue::new(
        HeaderName::new_from_ascii_str("Auto-Submitted"),
        "auto-generated".to_owned(),
    );
    Ok(head.raw_header(automatic))
}

/// Formats the time at which the voicemail was left, in the tenant's time zone.
fn received_time(mail: &VoicemailEmailOrder) -> String {
    let zone = if mail.zone.is_empty() { "UTC" } else { &mail.zone };
    format!("{} ({zone})", config::format_local_minute(mail.left_ms, mail.offset_seconds))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn composed(caller_name: &str, caller: &str, language: &str) -> String {
        let mail = VoicemailEmailOrder {
            message: 12,
            to: "support@example.com".into(),
            left_ms: 1_798_100_042_000,
            offset_seconds: 3_600,
            zone: "Europe/Berlin".into(),
            length_ms: 62_300,
            language: language.into(),
            caller_name: caller_name.into(),
            ..VoicemailEmailOrder::default()
        };
        let task = VoicemailEmailTask {
            call: 0xAB,
            queue: "support".into(),
            caller: caller.into(),
            mail: Some(mail),
            audio: b"RIFF".to_vec().into(),
            transcript: "Please call me back.".into(),
        };
        let from = "cordboard@example.com".parse().expect("the sender address is valid");
        let letter = compose(&from, task).expect("the write succeeds");
        String::from_utf8(letter.formatted()).expect("the text is ASCII")
    }

    #[test]
    fn email_lists_mailbox_caller_time_and_duration() {
        let text = composed("", "+493012345", "en");
        for line in [
            "Subject: Voicemail for support from +493012345\r\n",
            "Message-ID: <00000000000000ab.12@example.com>\r\n",
            "From: +493012345\r\n",
            "Received: 2026-12-24 09:14 (Europe/Berlin)\r\n",
            "Duration: 1:03\r\n",
            "errors):\r\nPlease call me back.\r\n\r\nThe recording is attached.",
            "filename=\"message-12.wav\"",
        ] {
            assert!(text.contains(line), "{line}\n{text}");
        }
    }

    #[test]
    fn email_names_a_known_caller() {
        for (number, shown) in [("+493012345", "Ada Li (+493012345)"), ("anonymous", "Ada Li")] {
            let text = composed("Ada Li", number, "en");
            assert!(
                text.contains(&format!("Subject: Voicemail for support from {shown}\r\n")),
                "{text}"
            );
            assert!(text.contains(&format!("From: {shown}\r\n")), "{text}");
        }
    }

    #[test]
    fn caller_id_cannot_inject_headers() {
        for language in ["en", "de", "es", "fr", "ru", "tlh"] {
            let hostile = "x\r\nBcc: all@example.com\r\n\r\n{id}";
            let text = composed(hostile, hostile, language);
            let (head, _) = text.split_once("\r\n\r\n").expect("the e-mail has a header section");
            assert!(!head.lines().any(|line| line.starts_with("Bcc")), "{head}");
            assert_eq!(
                head.lines().filter(|line| line.starts_with("Subject:")).count(),
                1,
                "{head}"
            );
        }
    }
}

//! Composes replies, and reads them as their recipient would.

use mail::{Attachment, ComposeError, Email, EmailKind, Quote, Reply};

use crate::INBOX;

fn reply() -> Reply {
    Reply {
        id_left: "r1".into(),
        from: INBOX.into(),
        from_name: "Служба, \"Example\"".into(),
        to: vec!["kim@example.net".into()],
        subject: "Größe".into(),
        references: vec!["1@example.net".into(), "2@example.net".into()],
        text: "Größe L.\n.\n".into(),
        ..Reply::default()
    }
}

/// Returns the composed text, and the e-mail that a customer receives.
fn receive(reply: Reply) -> (String, Email) {
    let bytes = reply.compose().expect("the reply is valid").bytes;
    let email = mail::parse(&bytes, "kim@example.net");
    (String::from_utf8(bytes).expect("the e-mail is text"), email)
}

#[test]
fn reply_continues_the_thread() {
    let file = Attachment {
        name: "Счёт.txt".into(),
        content_type: "text/plain".into(),
        data: b"a\nb".to_vec(),
        ..Attachment::default()
    };
    let (text, email) = receive(Reply {
        signature: "Anna".into(),
        quote: Some(Quote {
            from: "kim@example.net".into(),
            at_ms: 1_740_992_400_000,
            text: "Which\nsize?".into(),
        }),
        attachments: vec![file.clone()],
        ..reply()
    });
    assert!(text.is_ascii() && text.contains("In-Reply-To: <2@example.net>\r\n"), "{text}");
    assert!(!text.contains("Auto-Submitted"), "{text}");
    assert_eq!((&*email.subject, &*email.message_id), ("Re: Größe", "r1@example.com"));
    assert_eq!((email.name, email.references), (reply().from_name, reply().references));
    assert_eq!(
        email.text,
        "Größe L.\n.\n\nAnna\n\n2025-03-03 09:00 UTC, <kim@example.net>:\n> Which\n> size?"
    );
    assert_eq!(email.attachments, [file]);
    assert_eq!(mail::parse(text.as_bytes(), INBOX).kind, EmailKind::Own);
}

#[test]
fn another_inbox_does_not_answer_an_acknowledgement() {
    let (text, email) = receive(Reply { is_automatic: true, ..reply() });
    assert!(text.contains("Auto-Submitted: auto-replied\r\n"), "{text}");
    assert_eq!(email.kind, EmailKind::AutoReply);
}

#[test]
fn long_thread_keeps_its_first_and_latest_references() {
    let references = (1..=50).map(|number| format!("{number}@example.net")).collect();
    let (_, email) = receive(Reply { references, subject: "AW: Hallo".into(), ..reply() });
    assert_eq!(email.references[..2], ["1@example.net", "32@example.net"]);
    assert_eq!((email.references.len(), &*email.subject), (20, "AW: Hallo"));
}

#[test]
fn no_value_adds_a_header_or_a_recipient() {
    let injected = "x\r\nBcc: sam@example.org\r\n\r\n".to_owned();
    let file = Attachment {
        name: injected.clone(),
        content_type: injected.clone(),
        ..Attachment::default()
    };
    let (text, _) = receive(Reply {
        from_name: injected.clone(),
        to_name: injected.clone(),
        subject: injected.clone(),
        references: vec![injected.clone()],
        attachments: vec![file],
        ..reply()
    });
    assert!(!text.contains("\nBcc") && !text.contains("In-Reply-To"), "{text}");

    for to in
        [format!("kim@example.net{injected}"), "a@example.net, b@example.net".into(), String::new()]
    {
        for wrong in [Reply { to: vec![to.clone()], ..reply() }, Reply { cc: vec![to], ..reply() }]
        {
            assert!(matches!(wrong.compose(), Err(ComposeError::InvalidRecipient)));
        }
    }
}

#[test]
fn no_line_is_too_long_for_smtp() {
    let (text, _) =
        receive(Reply { subject: "s".repeat(3_000), text: "t".repeat(3_000), ..reply() });
    assert!(text.lines().all(|line| line.len() < 998));
}

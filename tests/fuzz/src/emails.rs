//! An e-mail from anybody: MIME, character sets, HTML and quoted text, and the reply to it.

use mail::Reply;

const INBOX: &str = "support@example.com";

pub(crate) fn run(input: &[u8]) -> bool {
    let email = mail::parse(input, INBOX);
    assert_ne!(email, mail::Email::unreadable(input), "the parser has panicked");
    // Text and attribute values have their angle brackets escaped.
    for element in ["<script", "<style", "<form", "<iframe", "<svg"] {
        assert!(!email.html.contains(element), "{}", email.html);
    }
    let (text, _) = mail::split_quoted_text(&email.text, Some("Hello"));

    let reply = Reply {
        from: INBOX.to_owned(),
        to: vec![email.reply_address().to_owned()],
        text: text.to_owned(),
        to_name: email.name,
        subject: email.subject,
        references: email.references,
        attachments: email.attachments,
        ..Reply::default()
    };
    let Ok(composed) = reply.compose() else { return false };
    let sent = mail::parse(&composed.bytes, INBOX);
    assert!(sent.kind == mail::EmailKind::Own && sent.cc.is_empty(), "{sent:?}");
    true
}

pub(crate) fn seeds() -> Vec<Vec<u8>> {
    let bodies = [
        "Content-Type: text/plain; charset=koi8-r; format=flowed\n\nYes \nno\n\nAm 3.3. um 10:00 schrieb A:\n> Hello\n-- \nKim",
        "\nYes\n-----Original Message-----\nFrom: A\nSent: B\nSubject: C\n\nHello",
        "Content-Type: text/html\nContent-Transfer-Encoding: quoted-printable\n\n<style>p{}</style><p>a=C3=A9&amp;\
         <a href='https://example.org'>b</a><img src=cid:1 alt=\"c\"><!-- d --><blockquote><table><td><pre>e",
        "Content-Type: multipart/report; boundary=a\n\n--a\nContent-Type: multipart/alternative; boundary=b\n\n--b\n\nText\n--b--\n\
         --a\nContent-Type: message/delivery-status\n\nAction: failed\nMessage-ID: <2@example.com>\n\
         --a\nContent-Type: image/png; name*=utf-8''%C3%A9\nContent-Transfer-Encoding: base64\n\nAAEC\n--a--",
    ];
    let headers = "Received: by mx; 3 Mar 2025 10:00:00 +0100\nFrom: =?utf-8?Q?K=C3=A9?= <kim@example.net>\n\
                   Subject: Hello\nReferences: <1@example.com>\n";
    bodies.map(|body| format!("{headers}{body}").into_bytes()).into()
}

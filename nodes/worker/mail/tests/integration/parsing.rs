//! Reads the headers, the text and the attachments of well-formed e-mails.

use crate::{INBOX, has_notice, parse, parse_multipart};

#[test]
fn headers_are_decoded() {
    let email = parse(
        "Received: from a by b; Mon, 3 Mar 2025 10:00:00 +0100\r\nReceived: from c by a; Sun, 2 Mar 2025 10:00:00 +0100\r\n\
         Subject: =?utf-8?B?0JfQsNC60LDQtw==?= =?iso-8859-1?Q?_f=FCr?=\r\n Kim\r\nMessage-ID: <3@example.net>\r\n\
         References: <1@example.net>\r\n <2@example.com>\r\nIn-Reply-To: <2@example.com>\r\nCc: Team: a@example.net, b@example.net;\r\n",
        "Hello\r\n",
    );
    assert_eq!((&*email.from, &*email.name), ("kim@example.net", "Kim Lee"));
    assert_eq!((&*email.subject, &*email.message_id), ("Заказ für Kim", "3@example.net"));
    assert_eq!(email.references, ["1@example.net", "2@example.com"]);
    assert_eq!(email.cc, ["a@example.net", "b@example.net"]);
    assert_eq!(email.received_ms, Some(1_740_992_400_000));
    assert_eq!((&*email.text, &*email.html, &*email.notices), ("Hello", "", &[][..]));
}

#[test]
fn replies_go_to_reply_to_unless_that_is_the_inbox() {
    let form = parse("Reply-To: Sam <sam@example.org>\r\n", "Hello");
    assert_eq!((form.reply_address(), &*form.name), ("sam@example.org", "Sam"));
    assert_eq!(
        parse(&format!("Reply-To: {INBOX}\r\n"), "Hello").reply_address(),
        "kim@example.net"
    );
}

#[test]
fn attachments_keep_their_bytes() {
    let email = parse_multipart(
        "mixed",
        &[
            "Content-Type: multipart/alternative; boundary=b2\r\n\r\n--b2\r\n\r\nSee the list.\r\n--b2\r\n\
             Content-Type: text/html\r\n\r\n<p>See the <b>list</b>.</p>\r\n--b2--",
            "Content-Type: text/csv; charset=iso-8859-1\r\nContent-Transfer-Encoding: quoted-printable\r\n\
             Content-Disposition: attachment; filename*=utf-8''..%2F..%2FGr%C3%B6%C3%9Fe.csv\r\n\r\nGr=F6=\r\n=DFe",
            "Content-Type: image/png\r\nContent-ID: <logo>\r\nContent-Transfer-Encoding: base64\r\n\r\nAAEC\r\n/w==",
            "Content-Type: message/rfc822\r\n\r\nSubject: Earlier\r\n\r\nText",
        ],
    );
    assert_eq!((&*email.text, &*email.html), ("See the list.", "<p>See the <b>list</b>.</p>"));
    let files: Vec<_> =
        email.attachments.iter().map(|it| (&*it.name, &*it.content_id, &*it.data)).collect();
    let expected: [(_, _, &[u8]); 3] = [
        ("Größe.csv", "", b"Gr\xf6\xdfe"),
        ("attachment-2.png", "logo", b"\0\x01\x02\xff"),
        ("attachment-3.eml", "", b"Subject: Earlier\r\n\r\nText"),
    ];
    assert_eq!(files, expected);
}

#[test]
fn text_around_an_inline_image_is_kept() {
    let email = parse_multipart(
        "mixed",
        &["\r\nBefore", "Content-Type: image/png\r\n\r\nPNG", "\r\nAfter"],
    );
    assert_eq!((&*email.text, email.attachments.len()), ("Before\nAfter", 1));
}

#[test]
fn empty_text_alternative_gives_way_to_the_html() {
    let email =
        parse_multipart("alternative", &["\r\n ", "Content-Type: text/html\r\n\r\n<p>Hello</p>"]);
    assert_eq!(email.text, "Hello");
}

#[test]
fn flowed_lines_are_joined() {
    let body = "One long \r\nline.\r\n> Quoted \r\n> too.\r\n-- \r\nKim";
    let email = parse("Content-Type: text/plain; format=flowed\r\n", body);
    assert_eq!(email.text, "One long line.\n> Quoted too.\n-- \nKim");
}

#[test]
fn character_set_is_guessed_if_it_is_missing_or_wrong() {
    let cases: [(&str, &[u8], &str, bool); 7] = [
        ("koi8-r", b"\xf0\xd2\xc9\xd7\xc5\xd4", "Привет", false),
        ("iso-8859-1", b"5 \x80", "5 €", false),
        ("iso-8859-1", "Grüße".as_bytes(), "Grüße", false),
        ("utf-8", b"Gr\xfc\xdfe aus K\xf6ln", "Grüße aus Köln", true),
        ("x-unknown", b"\xcf\xf0\xe8\xe2\xe5\xf2", "Привет", true),
        ("us-ascii", b"\xf0\xd2\xc9\xd7\xc5\xd4", "Привет", true),
        ("utf-8", b"\xd0\x94\xd0\xb0\xd0", "Да\u{fffd}", true),
    ];
    for (charset, body, text, is_guessed) in cases {
        let email = parse(&format!("Content-Type: text/plain; charset={charset}\r\n"), body);
        assert_eq!((&*email.text, has_notice(&email, "character set")), (text, is_guessed));
    }
}

/// Stored fingerprints depend on this reading of a subject, although agents see a better one.
#[test]
fn fingerprint_reads_each_encoded_word_of_the_subject_alone() {
    for (subject, shown, hashed) in [
        ("Re:=?utf-8?Q?Gr=C3=BC=C3=9Fe?=!", "Re:Grüße!", "Re: Grüße !"),
        ("=?utf-8?Q?Gr=C3?=\r\n =?utf-8?Q?=BC=C3=9Fe?=", "Grüße", "Gr\u{fffd}\u{fffd}ße"),
        ("=?utf-8?B?SGVsbG8?=", "Hello", "Hel"),
        ("Why =? so\r\n\tlate", "Why =? so late", "Why =? so late"),
    ] {
        let [email, plain] = [subject, hashed].map(|subject| {
            mail::parse(format!("Subject: {subject}\r\n\r\nText").as_bytes(), "inbox@example.com")
        });
        assert_eq!((&*email.subject, email.fingerprint), (shown, plain.fingerprint));
    }
}

#[test]
fn fingerprint_survives_a_migration_but_tells_emails_apart() {
    let id = "Message-ID: <1@example.net>\r\n";
    let original = parse(id, "Hello\r\nworld\r\n").fingerprint;
    assert_eq!(
        original, "d4fa161f93049cd20a8af00cae626649",
        "stored messages depend on this value"
    );
    let migrated =
        format!("Received: by new\r\nX-Spam: no\r\n{id}Content-Transfer-Encoding: base64\r\n");
    assert_eq!(parse(&migrated, "SGVsbG8Kd29ybGQK").fingerprint, original);
    assert_ne!(parse(id, "Another text").fingerprint, original);

    let without_id =
        |delivery| parse(&format!("Received: by mx id {delivery}\r\n"), "Yes").fingerprint;
    assert_eq!(without_id(1), without_id(1));
    assert_ne!(without_id(1), without_id(2));
}

//! Tells people's e-mails from those of programs.

use mail::EmailKind::{self, AutoReply, Bounce, Bulk, Own, Personal};

use crate::{INBOX, has_notice, parse, parse_multipart};

fn report(action: &str) -> mail::Email {
    let status = format!(
        "Content-Type: message/delivery-status\r\n\r\nReporting-MTA: dns; mx\r\n\r\nAction: {action}\r\n\
         Status: 5.1.1\r\nDiagnostic-Code: smtp; 550 5.1.1 User\r\n    unknown"
    );
    let returned = "Content-Type: text/rfc822-headers\r\n\r\nMessage-ID:\r\n <7@example.com>";
    parse_multipart("report; report-type=delivery-status", &["\r\nSorry", &status, returned])
}

fn kind_of(headers: &str) -> EmailKind {
    mail::parse(format!("{headers}\r\n\r\nText").as_bytes(), INBOX).kind
}

#[test]
fn bounce_names_its_reason_and_the_returned_email() {
    let bounce = report("failed");
    assert_eq!(bounce.kind, Bounce("550 5.1.1 User unknown".into()));
    assert_eq!(bounce.references, ["7@example.com"]);
    assert_eq!(report("delayed").kind, AutoReply);
}

#[test]
fn headers_decide_the_kind() {
    for (headers, kind) in [
        ("", Personal),
        ("Auto-Submitted: no\r\n", Personal),
        ("Subject: Delivery failed, where is my parcel?\r\n", Personal),
        ("Subject: Auto: Reifen\r\n", Personal),
        ("Subject: Out of office hours, whom can I call?\r\n", Personal),
        ("auto-submitted: Auto-Replied (vacation)\r\n", AutoReply),
        ("Subject: Out of office: please hold my parcel\r\n", Bulk),
        ("Subject: Out of office: Order\r\nIn-Reply-To: <1@example.com>\r\n", AutoReply),
        ("X-Autoreply: yes\r\n", AutoReply),
        ("Precedence: auto_reply\r\n", AutoReply),
        ("Subject: Automatische Antwort: Bestellung\r\nReferences: <1@example.com>\r\n", AutoReply),
        ("Subject: Автоматический ответ: Заказ\r\nReferences: <1@example.com>\r\n", AutoReply),
        ("Subject: Auto reply: how do I switch it off?\r\n", Bulk),
        ("Auto-Submitted: auto-generated\r\n", Bulk),
        ("Precedence: bulk\r\n", Bulk),
        ("List-Id: <news.example.net>\r\n", Bulk),
        ("X-Auto-Response-Suppress: All\r\n", Bulk),
        ("Return-Path: <>\r\n", Bulk),
        (
            "Return-Path: <>\r\nSubject: Unzustellbar: Hallo\r\n",
            Bounce("Unzustellbar: Hallo".into()),
        ),
    ] {
        assert_eq!(parse(headers, "Text").kind, kind, "{headers}");
    }
}

#[test]
fn sender_decides_the_kind() {
    assert_eq!(
        kind_of("From: MAILER-DAEMON\r\nSubject: failure notice"),
        Bounce("failure notice".into())
    );
    assert_eq!(kind_of("From: no-reply@example.net"), Bulk);
    assert_eq!(kind_of("From: no-reply@example.net\r\nReply-To: kim@example.net"), Bulk);
    assert_eq!(kind_of("From: kim@example.net\r\nReply-To: mailer-daemon@example.net"), Bulk);
    // A contact form often sends from the inbox's own address.
    assert_eq!(kind_of(&format!("From: {INBOX}\r\nReply-To: kim@example.net")), Personal);
    let anonymous = mail::parse(format!("From: {INBOX}\r\n\r\nText").as_bytes(), INBOX);
    assert!(anonymous.kind == Bulk && has_notice(&anonymous, "own address"));
    assert_eq!(kind_of(&format!("From: {INBOX}\r\nX-Loop: {INBOX}")), Own);
}

#[test]
fn customer_who_forwards_a_bounce_needs_an_agent() {
    let bounce = "Content-Type: message/rfc822\r\n\r\nFrom: MAILER-DAEMON\r\n\r\nAction: failed";
    assert_eq!(parse_multipart("mixed", &["\r\nWhy does this happen?", bounce]).kind, Personal);
}

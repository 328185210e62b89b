//! Sanitises HTML and converts it to text.

use mail::Email;

use crate::{has_notice, parse};

fn parse_html(html: &str) -> Email {
    parse("Content-Type: text/html; charset=utf-8\r\n", html)
}

#[test]
fn nothing_that_runs_loads_or_hides_is_kept() {
    for (html, expected) in [
        ("<script>alert('</p>')</script>a<style>p{}</style><!-- b -->", "a"),
        ("<p style='position:fixed' class=x id=y onclick=f() hidden>a", "<p>a</p>"),
        ("<form action=//example.org><input name=p><button>Go</button></form>", "Go"),
        ("<base href=//example.org><meta http-equiv=refresh content=0><link href=x>a", "a"),
        ("<iframe src=//example.org></iframe><object data=x></object><video poster=x>a", "a"),
        ("<svg><image href=//example.org /></svg><math><mi>a</mi></math>", "a"),
        (
            "<table background=//example.org><td>a",
            "<table><tbody><tr><td>a</td></tr></tbody></table>",
        ),
        ("<img src=cid:logo srcset='//example.org 2x' onerror=f()>", "<img src=\"cid:logo\">"),
        (
            "<img src=data:image/svg+xml,x alt='<b>'>",
            "<img src=\"cid:embedded-0@cordboard.invalid\">",
        ),
        ("<img src=//example.org alt='<b>'>", "&lt;b&gt;"),
        ("&lt;script&gt; 1 < 2", "&lt;script&gt; 1 &lt; 2"),
    ] {
        assert_eq!(parse_html(html).html, expected, "{html}");
    }
}

#[test]
fn only_absolute_links_with_harmless_schemes_are_kept() {
    for url in ["javascript:f()", " jav&#x09;ascript:f()", "data:text/html,x", "/api/v1", "#top"] {
        let html = parse_html(&format!("<a href='{url}'>a</a>")).html;
        assert!(!html.contains("href"), "{html}");
    }
    let html = parse_html("<a href='https://example.org/?a=1&amp;b=\"' target=_top>a</a>").html;
    for attribute in
        ["href=\"https://example.org/?a=1&amp;b=&quot;\"", "target=\"_blank\"", "noreferrer"]
    {
        assert!(html.contains(attribute), "{html}");
    }
}

#[test]
fn remote_image_is_replaced_with_its_description() {
    let email = parse_html("<p>Hi <IMG SRC='https://example.org/pixel.gif' alt=Logo></p>");
    assert_eq!(email.html, "<p>Hi Logo</p>");
    assert!(has_notice(&email, "Remote images"));
}

#[test]
fn text_keeps_lines_links_and_quotations() {
    let email = parse_html(
        "<html><head><title>T</title></head><body><div>Gr&uuml;&#223;e,\r\n  AT&T</div><div><br></div>\
         <ul><li><a href='https://example.org/1'>Order</a><li><a href='https://example.org/'>example.org</a></ul>\
         <table><tr><td>a</td><td>b</td></tr></table><blockquote style='margin:0 0 0 40px'>Indented</blockquote>\
         <blockquote type=cite>One<br>Two<blockquote>Three</blockquote></blockquote>",
    );
    let expected = "Grüße, AT&T\n\n- Order <https://example.org/1>\n- example.org\na b\nIndented\n> One\n> Two\n> > Three";
    assert_eq!(email.text, expected);
}

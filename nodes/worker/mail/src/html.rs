//! Sanitises the HTML of an e-mail, and converts it to plain text.
//!
//! A browser's parser needs quadratic time for deep nesting and for many attributes. The HTML is
//! therefore first reduced to a few elements of a limited depth, and `ammonia` then sanitises that.

use std::{borrow::Cow, sync::LazyLock};

use ammonia::UrlRelative;

use crate::{
    HTML_BYTES_MAX,
    html_tokens::{Attributes, Token, Tokens, decode_references},
};

/// The elements that begin a new line.
const BLOCK_ELEMENTS: [&str; 19] = [
    "blockquote",
    "caption",
    "dd",
    "div",
    "dl",
    "dt",
    "h1",
    "h2",
    "h3",
    "h4",
    "h5",
    "h6",
    "hr",
    "li",
    "ol",
    "p",
    "pre",
    "table",
    "tr",
];
/// The other elements that are kept. No element keeps a style, so none can hide or cover anything.
const OTHER_ELEMENTS: [&str; 21] = [
    "a", "b", "br", "code", "del", "em", "i", "img", "ins", "s", "strike", "strong", "sub", "sup",
    "tbody", "td", "tfoot", "th", "thead", "u", "ul",
];
/// The attributes that are kept, each with its element.
const ATTRIBUTES: [(&str, &str); 7] = [
    ("a", "href"),
    ("img", "alt"),
    ("img", "src"),
    ("td", "colspan"),
    ("td", "rowspan"),
    ("th", "colspan"),
    ("th", "rowspan"),
];
/// The elements that have no end tag.
const VOID_ELEMENTS: [&str; 3] = ["br", "hr", "img"];
/// The elements whose end tag may be left out before the next one.
const REPEATED_ELEMENTS: [&str; 5] = ["li", "p", "td", "th", "tr"];
/// Deeper elements are replaced with their content.
const DEPTH_MAX: usize = 48;
const ELEMENTS_MAX: usize = 20_000;
/// The deepest level of quotation that the plain text marks.
const QUOTE_DEPTH_MAX: usize = 8;

static SANITISER: LazyLock<ammonia::Builder<'static>> = LazyLock::new(|| {
    let mut builder = ammonia::Builder::empty();
    builder
        .tags(BLOCK_ELEMENTS.into_iter().chain(OTHER_ELEMENTS).collect())
        .generic_attributes(Default::default())
        .tag_attributes(Default::default())
        .url_schemes(["cid", "http", "https", "mailto", "tel"].into())
        .url_relative(UrlRelative::Deny)
        .link_rel(Some("noopener noreferrer nofollow"))
        .set_tag_attribute_value("a", "target", "_blank")
        .attribute_filter(|_, attribute, value| {
            (attribute != "src" || is_attached(value)).then_some(Cow::Borrowed(value))
        });
    for (element, attribute) in ATTRIBUTES {
        builder.add_tag_attributes(element, [attribute]);
    }
    builder
});

/// HTML that is safe to show.
pub(crate) struct SanitisedHtml {
    /// `None` if the document is too large.
    pub(crate) html: Option<String>,
    pub(crate) had_remote_images: bool,
    /// The `data:` URLs of its images. The HTML refers to each by [`embedded_image_id`].
    pub(crate) embedded_images: Vec<String>,
}

/// Returns the content ID under which an embedded image becomes an attachment.
pub(crate) fn embedded_image_id(index: usize) -> String {
    format!("embedded-{index}@cordboard.invalid")
}

/// Removes scripts, styles, forms and everything that would make a browser load anything.
pub(crate) fn sanitise(document: &str) -> SanitisedHtml {
    let (mut html, mut open) = (String::new(), Vec::<String>::new());
    let (mut element_count, mut had_remote_images) = (0, false);
    let mut embedded_images = Vec::new();
    for token in Tokens(document) {
        match token {
            Token::Text(text) => html.push_str(&text.replace('<', "&lt;")),
            Token::Start(name, attributes) => {
                let source = attributes.get("src").filter(|_| name == "img").unwrap_or_default();
                if source.get(..5).is_some_and(|scheme| scheme.eq_ignore_ascii_case("data:")) {
                    html +=
                        &format!("<img src=\"cid:{}\">", embedded_image_id(embedded_images.len()));
                    embedded_images.push(source);
                    element_count += 1;
                } else if name == "img" && !is_attached(&source) {
                    had_remote_images |= !source.is_empty();
                    html.push_str(&escape(&attributes.get("alt").unwrap_or_default()));
                } else if is_kept(&name) && open.len() < DEPTH_MAX {
                    if REPEATED_ELEMENTS.contains(&name.as_str()) && open.last() == Some(&name) {
                        open.pop();
                    }
                    write_start_tag(&mut html, &name, attributes);
                    open.extend(Some(name).filter(|it| !VOID_ELEMENTS.contains(&it.as_str())));
                    element_count += 1;
                }
            }
            Token::End(name) => {
                let position = open.iter().rposition(|it| *it == name).unwrap_or(open.len());
                html.extend(open.drain(position..).rev().map(|name| format!("</{name}>")));
            }
        }
        if html.len() > HTML_BYTES_MAX || element_count > ELEMENTS_MAX {
            return SanitisedHtml { html: None, had_remote_images, embedded_images };
        }
    }
    let html = SANITISER.clean(html.trim()).to_string();
    SanitisedHtml {
        html: Some(html).filter(|it| it.len() <= HTML_BYTES_MAX),
        had_remote_images,
        embedded_images,
    }
}

fn write_start_tag(html: &mut String, name: &str, attributes: Attributes<'_>) {
    html.extend(["<", name]);
    for (_, attribute) in ATTRIBUTES.into_iter().filter(|(element, _)| *element == name) {
        if let Some(value) = attributes.get(attribute) {
            html.extend([" ", attribute, "=\"", &escape(&value), "\""]);
        }
    }
    html.push('>');
}

fn is_kept(element: &str) -> bool {
    BLOCK_ELEMENTS.contains(&element) || OTHER_ELEMENTS.contains(&element)
}

/// Returns whether an image's URL refers to an attachment (RFC 2392).
fn is_attached(url: &str) -> bool {
    url.starts_with("cid:")
}

pub(crate) fn escape(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}

/// Plain text that is being built from HTML.
#[derive(Default)]
struct PlainText {
    text: String,
    line: String,
    quote_depth: usize,
}

/// Returns a document's text, with `>` before quoted lines. It stops soon after `bytes_max`.
pub(crate) fn to_text(document: &str, bytes_max: usize) -> String {
    let mut plain = PlainText::default();
    let (mut is_preformatted, mut link) = (false, None);
    for token in Tokens(document) {
        match token {
            Token::Text(text) => plain.write(&decode_references(text), is_preformatted),
            Token::Start(name, attributes) => {
                if BLOCK_ELEMENTS.contains(&name.as_str()) {
                    plain.end_block();
                }
                match name.as_str() {
                    "br" => plain.end_line(),
                    "blockquote" if is_quotation(attributes) || plain.quote_depth > 0 => {
                        plain.quote_depth += 1
                    }
                    "pre" => is_preformatted = true,
                    "li" => plain.write("- ", false),
                    "td" | "th" => plain.write(" ", false),
                    "a" => link = attributes.get("href").filter(|url| url.starts_with("http")),
                    _ => {}
                }
            }
            Token::End(name) => {
                if BLOCK_ELEMENTS.contains(&name.as_str()) {
                    plain.end_block();
                }
                match name.as_str() {
                    "blockquote" => plain.quote_depth = plain.quote_depth.saturating_sub(1),
                    "pre" => is_preformatted = false,
                    "p" => plain.end_line(),
                    "a" => plain.write_link_target(&link.take().unwrap_or_default()),
                    _ => {}
                }
            }
        }
        if plain.text.len() + plain.line.len() > bytes_max {
            break;
        }
    }
    plain.end_block();
    plain.text
}

/// Returns false for a `blockquote` that only indents the sender's own text.
fn is_quotation(attributes: Attributes<'_>) -> bool {
    let has = |name, word| attributes.get(name).is_some_and(|value| value.contains(word));
    has("type", "cite")
        || has("class", "quote")
        || has("style", "border-left")
        || !has("style", "margin")
}

impl PlainText {
    fn write(&mut self, text: &str, is_preformatted: bool) {
        for c in text.chars() {
            match c {
                '\n' if is_preformatted => self.end_line(),
                '\u{a0}' => self.line.push(' '),
                _ if is_preformatted || !c.is_whitespace() => self.line.push(c),
                _ if !self.line.is_empty() && !self.line.ends_with(' ') => self.line.push(' '),
                _ => {}
            }
        }
    }

    /// Adds a link's URL, unless the link has no text or its text is the URL.
    fn write_link_target(&mut self, url: &str) {
        let shown = url.split_once("://").map_or("", |(_, rest)| rest.trim_end_matches('/'));
        let line = self.line.trim_end().trim_end_matches('/');
        if !line.is_empty() && !line.ends_with(shown) {
            self.write(&format!(" <{url}>"), false);
        }
    }

    fn end_block(&mut self) {
        if !self.line.is_empty() {
            self.end_line();
        }
    }

    /// Ends a line, but writes no second empty one.
    fn end_line(&mut self) {
        let marks = "> ".repeat(self.quote_depth.min(QUOTE_DEPTH_MAX));
        let line = marks + &std::mem::take(&mut self.line);
        if !line.trim().is_empty() || !self.text.ends_with("\n\n") {
            self.text.extend([line.trim_end(), "\n"]);
        }
    }
}

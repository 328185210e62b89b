//! Divides the lists that an RPC returns whole into pages.
//!
//! A page token contains the sort key of the previous page's last item. Unlike an offset, it
//! neither skips nor repeats an item when others are added or removed between two requests.

use anyhow::Context as _;
use axum::{
    http::{HeaderValue, Uri, header},
    response::Response,
};
use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use prost_reflect::{DynamicMessage, FieldDescriptor, MessageDescriptor, Value};

use super::{errors::ApiError, http_input::HttpInput, routes::Route};

pub(super) const PAGE_SIZE: &str = "page_size";
pub(super) const PAGE_TOKEN: &str = "page_token";
pub(super) const NEXT_PAGE_TOKEN: &str = "next_page_token";
pub(super) const PAGE_SIZE_DEFAULT: usize = 1_000;
/// The largest page. Each page costs the nodes as much as the whole list, so large pages keep the
/// number of requests for the longest lists low.
pub(super) const PAGE_SIZE_MAX: usize = 10_000;
/// The characters that are escaped in a query parameter.
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_');

/// A field by which a list is sorted.
pub(super) struct SortField {
    field: FieldDescriptor,
    is_descending: bool,
}

impl SortField {
    /// Resolves an entry of the option `order_by`.
    pub(super) fn new(item: &MessageDescriptor, entry: &str) -> anyhow::Result<Self> {
        let name = entry.trim_start_matches('-');
        let field = item.get_field_by_name(name).with_context(|| format!("no field {name}"))?;
        Ok(Self { field, is_descending: entry.starts_with('-') })
    }
}

/// Returns a text that sorts as the item does.
pub(super) fn sort_key(item: &DynamicMessage, order: &[SortField]) -> String {
    let part = |sort: &SortField| {
        let number = match &*item.get_field(&sort.field) {
            Value::U64(number) => *number,
            Value::U32(number) => u64::from(*number),
            Value::EnumNumber(number) => u64::from(number.unsigned_abs()),
            other => return other.as_str().unwrap_or_default().to_owned(),
        };
        format!("{:016x}", if sort.is_descending { !number } else { number })
    };
    order.iter().map(part).collect::<Vec<_>>().join("\0")
}

/// The page that a client asks for.
pub(super) struct PageRequest {
    /// Starts every token, so that the token of another list is recognised.
    prefix: String,
    size: usize,
    after: Option<String>,
}

impl PageRequest {
    /// Reads the paging parameters. CSV and YAML have no place for a token, so they contain the
    /// whole list unless the client sets a page size.
    pub(super) fn new(route: &Route, input: &HttpInput) -> Result<Self, ApiError> {
        let size = match input.query_value(PAGE_SIZE)?.map(str::parse::<u32>) {
            None | Some(Ok(0)) if input.wants_other_format => usize::MAX,
            None | Some(Ok(0)) => PAGE_SIZE_DEFAULT,
            Some(Ok(size)) => usize::try_from(size).unwrap_or(usize::MAX).min(PAGE_SIZE_MAX),
            Some(Err(_)) => {
                let message = format!("page_size must be an integer from 1 to {PAGE_SIZE_MAX}");
                return Err(ApiError::invalid(message));
            }
        };
        let prefix = format!("{}\0", route.id);
        let decode = |token: &str| {
            let text = URL_SAFE_NO_PAD.decode(token).ok().and_then(|it| String::from_utf8(it).ok());
            text.and_then(|text| text.strip_prefix(&prefix).map(str::to_owned)).ok_or_else(|| {
                ApiError::invalid("page_token must be the next_page_token of the previous page")
            })
        };
        let after = input.query_value(PAGE_TOKEN)?.map(decode).transpose()?;
        Ok(Self { prefix, size, after })
    }

    /// Returns the number of items on a full page.
    pub(super) const fn size(&self) -> usize {
        self.size
    }

    /// Returns the page's items in order, and the token of the next page, which is empty on the
    /// last page. Items with equal keys stay on one page.
    pub(super) fn select<T>(&self, items: Vec<T>, key: impl Fn(&T) -> String) -> (Vec<T>, String) {
        let is_new = |(key, _): &(String, T)| self.after.as_ref().is_none_or(|after| key > after);
        let mut keyed: Vec<_> =
            items.into_iter().map(|item| (key(&item), item)).filter(is_new).collect();
        keyed.sort_by(|(one, _), (other, _)| one.cmp(other));
        let mut token = String::new();
        if let Some((last, _)) = keyed.get(self.size - 1) {
            let end = keyed.partition_point(|(key, _)| key <= last);
            if end < keyed.len() {
                token = URL_SAFE_NO_PAD.encode(format!("{}{last}", self.prefix));
            }
            keyed.truncate(end);
        }
        (keyed.into_iter().map(|(_, item)| item).collect(), token)
    }
}

/// Adds the `Link` header (RFC 8288) that points to the next page, if there is one.
pub(super) fn with_next_link(mut response: Response, uri: &Uri, token: &str) -> Response {
    if token.is_empty() {
        return response;
    }
    let next = format!("{PAGE_TOKEN}={}", utf8_percent_encode(token, RESERVED));
    let mut query: Vec<&str> = uri.query().unwrap_or_default().split('&').collect();
    query.retain(|pair| !pair.is_empty() && pair.split('=').next() != Some(PAGE_TOKEN));
    query.push(&next);
    let link = format!("<{}?{}>; rel=\"next\"", uri.path(), query.join("&"));
    if let Ok(link) = HeaderValue::try_from(link) {
        response.headers_mut().insert(header::LINK, link);
    }
    response
}

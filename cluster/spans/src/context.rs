//! Trace IDs, span IDs and the W3C `traceparent` header. The IDs of a call are derived from its call
//! ID, so that all processes reach the same result without communicating.

use std::fmt;

/// The name of the HTTP header, and of the gRPC metadata key, that carries a [`SpanContext`].
pub const TRACEPARENT: &str = "traceparent";

/// Identifies a span across processes. It is displayed as a `traceparent` header.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SpanContext {
    /// The trace ID.
    pub trace_id: u128,
    /// The span ID.
    pub span_id: u64,
    /// Whether the trace is exported even if nothing fails.
    pub is_sampled: bool,
}

impl SpanContext {
    /// Returns the context of a call's root span, whose ID is the call ID.
    #[must_use]
    pub const fn of_call(call: u64, is_sampled: bool) -> Self {
        let trace_id = ((splitmix64(call) as u128) << 64) | call as u128;
        Self { trace_id, span_id: call, is_sampled }
    }

    /// Parses a `traceparent` header: <https://www.w3.org/TR/trace-context/#traceparent-header>.
    /// Returns `None` for an invalid one, which a receiver must ignore.
    #[must_use]
    pub fn parse(traceparent: &str) -> Option<Self> {
        let mut fields = traceparent.trim().split('-');
        let version = hex_field(fields.next()?, 2)?;
        let trace_id = hex_field(fields.next()?, 32)?;
        let span_id = u64::try_from(hex_field(fields.next()?, 16)?).ok()?;
        let flags = hex_field(fields.next()?, 2)?;

        // Only a later version of the standard may add fields.
        let is_valid_version = version != 0xff && (version != 0 || fields.next().is_none());
        let context = Self { trace_id, span_id, is_sampled: flags & 1 == 1 };
        (is_valid_version && trace_id != 0 && span_id != 0).then_some(context)
    }
}

impl fmt::Display for SpanContext {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "00-{:032x}-{:016x}-{:02x}",
            self.trace_id,
            self.span_id,
            u8::from(self.is_sampled)
        )
    }
}

/// Returns a call's trace ID in hexadecimal.
#[must_use]
pub fn trace_id(call: u64) -> String {
    format!("{:032x}", SpanContext::of_call(call, false).trace_id)
}

/// Returns the `traceparent` header of a call's root span.
#[must_use]
pub fn traceparent(call: u64, is_sampled: bool) -> String {
    SpanContext::of_call(call, is_sampled).to_string()
}

/// Returns the span ID of a command, derived from its sender's ID and its sequence number. The
/// sender and the receiving node know both, so they compute the same ID.
#[must_use]
pub const fn command_span_id(sender: u64, number: u64) -> u64 {
    splitmix64(sender.wrapping_add(number)) | 1
}

/// Scrambles a number bijectively with SplitMix64.
#[must_use]
pub const fn splitmix64(number: u64) -> u64 {
    let mut mixed = number.wrapping_add(0x9e37_79b9_7f4a_7c15);
    mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    mixed ^ (mixed >> 31)
}

/// Parses exactly `digits` lower-case hexadecimal digits.
fn hex_field(field: &str, digits: usize) -> Option<u128> {
    let is_hex = field.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'));
    u128::from_str_radix(field, 16).ok().filter(|_| is_hex && field.len() == digits)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn traceparent_carries_trace_id_and_sampled_flag() {
        let sampled = traceparent(7, true);
        assert_eq!(
            (sampled.len(), &sampled[3..35], &sampled[36..52]),
            (55, trace_id(7).as_str(), "0000000000000007")
        );

        for is_sampled in [true, false] {
            let parsed = SpanContext::parse(&traceparent(7, is_sampled));
            assert_eq!(parsed, Some(SpanContext::of_call(7, is_sampled)));
        }
    }

    #[test]
    fn invalid_traceparent_is_ignored() {
        let (trace, span) = ("4bf92f3577b34da6a3ce929d0e0e4736", "00f067aa0ba902b7");
        assert!(SpanContext::parse(&format!("01-{trace}-{span}-03-later")).is_some());

        for invalid in [
            String::new(),
            "00-1-2-zz".to_owned(),
            format!("00-{trace}-{span}"),
            format!("00-{trace}-{span}-01-later"),
            format!("ff-{trace}-{span}-01"),
            format!("00-{trace}-{span}-+1"),
            format!("00-{}-{span}-01", trace.to_uppercase()),
            format!("00-{:032}-{span}-01", 0),
            format!("00-{trace}-{:016}-01", 0),
        ] {
            assert_eq!(SpanContext::parse(&invalid), None, "{invalid}");
        }
    }
}

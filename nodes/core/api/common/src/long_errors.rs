//! Shortens error messages that quote long input.
//!
//! A status travels in HTTP/2 headers. If those are too large, a client reports a broken connection
//! instead of the error.

use hyper::Response;
use tonic::{Status, body::Body};

/// The longest message after percent-encoding. gRPC's C and Java clients accept 8 KiB of headers.
const ENCODED_BYTES_MAX: usize = 7 << 10;
/// The bytes that are kept at each end. Percent-encoding can triple them.
const KEPT_BYTES: usize = 500;

/// Removes the middle of a long message. Its start says what failed, and its end what to do.
pub fn shorten(mut response: Response<Body>) -> Response<Body> {
    let headers = response.headers_mut();
    if headers.get("grpc-message").is_some_and(|message| message.len() > ENCODED_BYTES_MAX)
        && let Some(status) = Status::from_header_map(headers)
    {
        let short = Status::new(status.code(), without_middle(status.message()));
        // This cannot fail, because percent-encoded text is a valid header.
        let _ = short.add_header(headers);
    }
    response
}

fn without_middle(message: &str) -> String {
    let characters = || message.char_indices();
    let start = characters().take_while(|(at, _)| *at < KEPT_BYTES);
    let end = characters().skip_while(|(at, _)| at + KEPT_BYTES < message.len());
    start.chain([(0, '…')]).chain(end).map(|(_, character)| character).collect()
}

#[cfg(test)]
mod tests {
    use tonic::Code;

    use super::*;
    use crate::grpc_errors::with_error_code;

    #[test]
    fn message_of_any_length_fits_and_keeps_both_ends() {
        for character in ["x", " ", "%", "ü", "電", "📞"] {
            for count in [0, 500, 2_400, 7_200, 100_000] {
                let message = format!("no queue {}; try another", character.repeat(count));
                let status = with_error_code(Status::not_found(&message), "no_queue");

                let response = shorten(status.into_http());
                let headers = response.headers();
                assert!(headers["grpc-message"].len() <= ENCODED_BYTES_MAX);
                assert_eq!(headers[proto::rest_metadata::ERROR_CODE], "no_queue");

                let status = Status::from_header_map(headers).expect("the response has a status");
                let received = status.message();
                assert_eq!(status.code(), Code::NotFound);
                assert!(received.starts_with("no queue ") && received.ends_with("; try another"));
                assert!(count > 500 || received == message);
            }
        }
    }
}

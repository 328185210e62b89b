//! Formats the nested errors of gRPC, HTTP and TLS clients for logs and error messages.

use std::{error::Error, iter::successors};

/// Returns an error followed by its causes. Many client libraries repeat a cause in their own
/// message, so a cause that the text already contains is left out.
#[must_use]
pub fn describe_transport_error(error: &(dyn Error + 'static)) -> String {
    let mut text = error.to_string();
    for cause in successors(error.source(), |cause| (*cause).source()) {
        let cause = cause.to_string();
        if !text.contains(&cause) {
            text = format!("{text}: {cause}");
        }
    }

    // rustls follows "certificate expired" with the current Unix time, so no two errors would be equal.
    if let Some(end) = text.find(": verification time ") {
        text.truncate(end);
    }
    service_error(&text).unwrap_or(text)
}

/// Returns the code and the message of an S3 or Azure error document that `text` quotes. They name the
/// cause, whereas the client library reports every status 403, even for a full bucket, as a lack of
/// privileges.
fn service_error(text: &str) -> Option<String> {
    let element = |name: &str| {
        let (_, rest) = text.split_once(&format!("<{name}>"))?;
        rest.split(['<', '\n']).next()
    };
    let code = element("Code")?;
    Some(match element("Message") {
        Some(message) => format!("the service answered {code}: {message}"),
        None => format!("the service answered {code}"),
    })
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpSocket;
    use tokio_rustls::rustls::CertificateError;
    use tonic::transport::Endpoint;

    use super::*;

    #[test]
    fn cause_is_not_buried_in_details() {
        let describe = |text: &str| describe_transport_error(&std::io::Error::other(text));
        let full = "The operation lacked the necessary privileges: 403 Forbidden: <?xml?>\n<Error>\
                    <Code>QuotaExceeded</Code><Message>The bucket is full.</Message></Error>";
        assert_eq!(describe(full), "the service answered QuotaExceeded: The bucket is full.");

        let at = |seconds| {
            let since_epoch = std::time::Duration::from_secs(seconds);
            tokio_rustls::rustls::pki_types::UnixTime::since_unix_epoch(since_epoch)
        };
        let expired = CertificateError::ExpiredContext { time: at(9), not_after: at(5) };
        assert_eq!(describe(&expired.to_string()), "certificate expired");
    }

    #[tokio::test]
    async fn each_cause_appears_once() -> Result<(), Box<dyn Error>> {
        // A bound socket that does not listen refuses connections.
        let socket = TcpSocket::new_v4()?;
        socket.bind("127.0.0.1:0".parse()?)?;
        let endpoint = Endpoint::from_shared(format!("http://{}", socket.local_addr()?))?;
        let error = endpoint.connect().await.expect_err("the connection is refused");
        let text = describe_transport_error(&error);
        assert!(
            text.starts_with("transport error: tcp connect error: Connection refused"),
            "{text}"
        );
        Ok(())
    }
}

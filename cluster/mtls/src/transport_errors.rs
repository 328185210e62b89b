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
    text
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpSocket;
    use tonic::transport::Endpoint;

    use super::*;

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

//! Checks that the shared code of unary RPCs behaves like the code that tonic generates. The client
//! calls the server directly, without a socket.

use bytes::Bytes;
use proto::{
    codec::WireCodec,
    v1::{
        RecognitionResult, RecognizeRequest,
        speech_recognition_client::SpeechRecognitionClient,
        speech_recognition_server::{SpeechRecognition, SpeechRecognitionServer},
    },
};
use tonic::{Code, GrpcMethod, Request, Response, Status, client::Grpc};

/// Returns the samples as text, with the request's metadata.
struct Echo;

#[tonic::async_trait]
impl SpeechRecognition for Echo {
    async fn recognize(
        &self,
        request: Request<RecognizeRequest>,
    ) -> Result<Response<RecognitionResult>, Status> {
        let (metadata, extensions, message) = request.into_parts();
        let text = String::from_utf8(message.samples.into());
        let text = text.map_err(|_| Status::invalid_argument("not text"))?;
        let result = RecognitionResult { text, ..RecognitionResult::default() };
        Ok(Response::from_parts(metadata, result, extensions))
    }
}

fn request(samples: &'static [u8]) -> Request<RecognizeRequest> {
    Request::new(RecognizeRequest { samples: samples.into(), ..RecognizeRequest::default() })
}

fn code<T>(result: Result<T, Status>) -> Code {
    result.map_or_else(|status| status.code(), |_| Code::Ok)
}

#[tokio::test]
async fn messages_metadata_and_errors_pass_in_both_directions() -> Result<(), Status> {
    let interceptor = |mut request: Request<()>| {
        let method = request.extensions().get::<GrpcMethod<'_>>().expect("the method is named");
        let name = format!("{} {}", method.service(), method.method());
        request.metadata_mut().insert("name", name.parse().expect("the name is ASCII"));
        Ok(request)
    };
    let server = SpeechRecognitionServer::new(Echo);
    let mut client = SpeechRecognitionClient::with_interceptor(server, interceptor);

    for text in ["", "hello"] {
        let response = client.recognize(request(text.as_bytes())).await?;
        let name = response.metadata().get("name").expect("the metadata is returned");
        assert_eq!(name, "cordboard.v1.SpeechRecognition Recognize");
        assert_eq!(response.into_inner().text, text);
    }
    assert_eq!(code(client.recognize(request(b"\xff")).await), Code::InvalidArgument);
    Ok(())
}

#[tokio::test]
async fn size_limits_apply() {
    let server = || SpeechRecognitionServer::new(Echo);
    for mut client in [
        SpeechRecognitionClient::new(server().max_decoding_message_size(8)),
        SpeechRecognitionClient::new(server().max_encoding_message_size(8)),
        SpeechRecognitionClient::new(server()).max_decoding_message_size(8),
    ] {
        assert_eq!(code(client.recognize(request(b"123456")).await), Code::Ok);
        assert_ne!(code(client.recognize(request(b"1234567")).await), Code::Ok);
    }
}

#[tokio::test]
async fn malformed_request_is_refused() {
    let mut client = Grpc::new(SpeechRecognitionServer::new(Echo));
    let path = "/cordboard.v1.SpeechRecognition/Recognize".parse().expect("the path is valid");
    let truncated = Request::new(Bytes::from_static(b"\x0a\x05x"));
    let result = client.unary(truncated, path, WireCodec::<Bytes, Bytes>::default()).await;
    assert_eq!(code(result), Code::Internal);
}

//! Tests range requests for a recording's audio against a fake node.

use std::sync::{Arc, Mutex};

use proto::v1::{
    CallRecording, DeleteRecordingRequest, GetRecordingAudioRequest, GetRecordingRequest,
    GetRecordingStatusRequest, ListRecordingKeysRequest, ListRecordingsRequest,
    ListRecordingsResponse, RecordingAudioBlock, RecordingKeyInfo, RecordingKeyList,
    RecordingStatus, ReencryptRecordingKeysRequest, ReindexRecordingsRequest,
    ReindexRecordingsResponse, ReleaseLegalHoldRequest, RotateRecordingKeyRequest,
    SetLegalHoldRequest,
    recordings_server::{Recordings, RecordingsServer},
};
use tokio_stream::wrappers::TcpListenerStream;

use super::{rest_api::send, *};

const SIZE: u64 = 600_000;
/// The recording whose first block is intact, and whose second block is damaged.
const DAMAGED: u64 = 2;

type Reply<T> = Result<Response<T>, Status>;

/// Serves the same file for every ID, and remembers the requests for audio.
#[derive(Clone, Default)]
struct FakeRecordings(Arc<Mutex<Vec<GetRecordingAudioRequest>>>);

fn audio(range: std::ops::Range<u64>) -> String {
    range.map(|at| char::from(b'a' + (at % 23) as u8)).collect()
}

fn not_used<T>() -> Reply<T> {
    Err(Status::unimplemented("the test does not use this method"))
}

#[tonic::async_trait]
impl Recordings for FakeRecordings {
    async fn get_recording_audio(
        &self,
        request: Request<GetRecordingAudioRequest>,
    ) -> Reply<RecordingAudioBlock> {
        check_session(&request)?;
        let request = request.into_inner();
        if request.id == DAMAGED && request.offset > 0 {
            return Err(Status::failed_precondition("the file is damaged"));
        }
        let data = audio(request.offset..SIZE.min(request.offset + u64::from(request.length)));
        if request.length > 0 {
            self.0.lock().expect("the lock is not poisoned").push(request);
        }
        let (sha256, data) = ("abc".to_owned(), data.into_bytes());
        Ok(Response::new(RecordingAudioBlock {
            size_bytes: SIZE,
            sha256,
            data,
            ..RecordingAudioBlock::default()
        }))
    }

    async fn create_recording_link(
        &self,
        _: Request<proto::v1::CreateRecordingLinkRequest>,
    ) -> Reply<proto::v1::RecordingLink> {
        not_used()
    }

    async fn list_recordings(
        &self,
        _: Request<ListRecordingsRequest>,
    ) -> Reply<ListRecordingsResponse> {
        not_used()
    }

    async fn get_recording(&self, _: Request<GetRecordingRequest>) -> Reply<CallRecording> {
        not_used()
    }

    async fn delete_recording(&self, _: Request<DeleteRecordingRequest>) -> Reply<CallRecording> {
        not_used()
    }

    async fn set_legal_hold(&self, _: Request<SetLegalHoldRequest>) -> Reply<CallRecording> {
        not_used()
    }

    async fn release_legal_hold(
        &self,
        _: Request<ReleaseLegalHoldRequest>,
    ) -> Reply<CallRecording> {
        not_used()
    }

    async fn list_recording_keys(
        &self,
        _: Request<ListRecordingKeysRequest>,
    ) -> Reply<RecordingKeyList> {
        not_used()
    }

    async fn rotate_recording_key(
        &self,
        _: Request<RotateRecordingKeyRequest>,
    ) -> Reply<RecordingKeyInfo> {
        not_used()
    }

    async fn reencrypt_recording_keys(
        &self,
        _: Request<ReencryptRecordingKeysRequest>,
    ) -> Reply<RecordingKeyList> {
        not_used()
    }

    async fn get_recording_status(
        &self,
        _: Request<GetRecordingStatusRequest>,
    ) -> Reply<RecordingStatus> {
        not_used()
    }

    async fn reindex_recordings(
        &self,
        _: Request<ReindexRecordingsRequest>,
    ) -> Reply<ReindexRecordingsResponse> {
        not_used()
    }
}

#[tokio::test]
async fn audio_is_served_in_ranges_and_read_in_blocks() {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port is free");
    let node = listener.local_addr().expect("the socket has a local address");
    let fake = FakeRecordings::default();
    let server = Server::builder().add_service(RecordingsServer::new(fake.clone()));
    tokio::spawn(server.serve_with_incoming(TcpListenerStream::new(listener)));
    let desk = start_desk(&[node]).await;
    let fetch = async |method: &str, id: u64, header: &str| {
        let line = format!("{method} /recordings/{id:016x}/audio");
        let headers = format!("authorization: Bearer {TOKEN}\r\n{header}");
        let response = send(desk, &line, &headers, "").await;
        let (head, body) = response.split_once("\r\n\r\n").expect("the response has a head");
        let reads = std::mem::take(&mut *fake.0.lock().expect("the lock is not poisoned"));
        (format!("{head}\r\n"), body.to_owned(), reads)
    };

    for (method, header, status, expected_header, bytes) in [
        ("GET", "x: y", 200, "content-type: audio/ogg", 0..SIZE),
        ("GET", "range: bytes=0-", 206, "content-range: bytes 0-599999/600000", 0..SIZE),
        ("GET", "range: bytes=5-300000", 206, "content-length: 299996", 5..300_001),
        ("GET", "range: bytes=-7\r\nif-range: \"abc\"", 206, "etag: \"abc\"", SIZE - 7..SIZE),
        ("GET", "range: bytes=-7\r\nif-range: \"old\"", 200, "accept-ranges: bytes", 0..SIZE),
        ("GET", "if-none-match: \"old\", \"abc\"", 304, "etag: \"abc\"", 0..0),
        ("HEAD", "x: y", 200, "content-length: 600000", 0..0),
    ] {
        let (head, body, reads) = fetch(method, 1, header).await;
        assert!(head.starts_with(&format!("http/1.1 {status} ")), "{header}\n{head}");
        assert!(head.contains(&format!("{expected_header}\r\n")), "{header}\n{head}");
        assert_eq!(reads.is_empty(), bytes.is_empty(), "{header}");
        assert!(body == audio(bytes), "{header}: the body has {} bytes", body.len());
        assert!(reads.iter().all(|read| read.length <= 256 << 10 && read.sha256 == "abc"));
        let downloads = reads.iter().filter(|read| read.starts_download).count();
        assert_eq!(downloads, usize::from(status == 200 && method == "GET"), "{header}");
    }

    let (head, ..) = fetch("GET", 1, "range: bytes=600000-").await;
    assert!(head.contains(" 416 ") && head.contains("content-range: bytes */600000"), "{head}");
    let (head, body, _) = fetch("GET", DAMAGED, "range: bytes=1-").await;
    assert!(head.contains(" 409 ") && body.contains("the file is damaged"), "{head}");
    let (head, body, _) = fetch("GET", DAMAGED, "x: y").await;
    assert!(head.contains("content-length: 600000") && body.len() <= 256 << 10, "{head}");
}

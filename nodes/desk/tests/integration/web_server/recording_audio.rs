//! Tests range requests for a recording's audio against a fake node.

use std::sync::{Arc, LazyLock, Mutex};

use proto::v1::{
    CallRecording, DeleteQuarantinedRequest, DeleteRecordingRequest, GetRecordingAudioRequest,
    GetRecordingRequest, GetRecordingStatusRequest, ListRecordingKeysRequest,
    ListRecordingsRequest, ListRecordingsResponse, QuarantineOutcome, RecordingAudioBlock,
    RecordingKeyInfo, RecordingKeyList, RecordingStatus, ReencryptRecordingKeysRequest,
    ReindexRecordingsRequest, ReindexRecordingsResponse, ReleaseLegalHoldRequest,
    ReleaseQuarantinedRequest, RotateRecordingKeyRequest, SetLegalHoldRequest,
    recordings_server::{Recordings, RecordingsServer},
};
use tokio_stream::wrappers::TcpListenerStream;

use super::{rest_api::send, *};

const SIZE: u64 = 600_000;
/// The recording whose first block is intact, and whose second block is damaged.
const DAMAGED: u64 = 2;
/// The recording that is an Ogg Opus file of two hours.
const LONG: u64 = 3;
const LONG_MS: u64 = 2 * 3_600_000;

/// Silence, which expands most when it is decoded.
static LONG_OGG: LazyLock<Vec<u8>> = LazyLock::new(|| {
    let data_bytes = u32::try_from(LONG_MS * 16).expect("the file is smaller than 4 GiB");
    // This is the header of a stereo mu-law WAV file at 8 kHz.
    let header: [&[u8]; 6] = [
        b"RIFF",
        &(data_bytes + 50).to_le_bytes(),
        b"WAVEfmt \x12\0\0\0\x07\0\x02\0\x40\x1f\0\0\x80\x3e\0\0\x02\0\x08\0\0\0fact\x04\0\0\0",
        &(data_bytes / 2).to_le_bytes(),
        b"data",
        &data_bytes.to_le_bytes(),
    ];
    let mut converter = recording::OpusConverter::new(LONG, LONG_MS).expect("the encoder starts");
    let (mut ogg, second) = (Vec::new(), vec![0xff; 16_000]);
    converter.push(&header.concat(), &mut ogg).expect("the header is valid");
    for _ in 0..LONG_MS / 1_000 {
        converter.push(&second, &mut ogg).expect("the audio is encoded");
    }
    converter.finish(&mut ogg).expect("the file is complete");
    ogg
});

type Reply<T> = Result<Response<T>, Status>;

/// Serves the same file for every ID except [`LONG`], and remembers the requests for audio.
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
        if request.id == LONG {
            let block = LONG_OGG.iter().skip(request.offset as usize).take(request.length as usize);
            return Ok(Response::new(RecordingAudioBlock {
                size_bytes: LONG_OGG.len() as u64,
                data: block.copied().collect(),
                duration_ms: Some(LONG_MS),
                ..RecordingAudioBlock::default()
            }));
        }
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

    async fn release_quarantined(
        &self,
        _: Request<ReleaseQuarantinedRequest>,
    ) -> Reply<QuarantineOutcome> {
        not_used()
    }

    async fn delete_quarantined(
        &self,
        _: Request<DeleteQuarantinedRequest>,
    ) -> Reply<QuarantineOutcome> {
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

async fn start_desk_with_node() -> (SocketAddr, FakeRecordings) {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port is free");
    let node = listener.local_addr().expect("the socket has a local address");
    let fake = FakeRecordings::default();
    let server = Server::builder().add_service(RecordingsServer::new(fake.clone()));
    tokio::spawn(server.serve_with_incoming(TcpListenerStream::new(listener)));
    (start_desk(&[node]).await, fake)
}

/// Returns the most memory that this process has used so far, in KiB.
fn peak_memory_kib() -> u64 {
    let status = std::fs::read_to_string("/proc/self/status").expect("the status is readable");
    let value = status.lines().find_map(|line| line.strip_prefix("VmHWM:")?.strip_suffix("kB"));
    value.and_then(|kib| kib.trim().parse().ok()).expect("the status has the peak memory")
}

#[tokio::test]
#[ignore = "encodes and decodes two hours of audio; `make nightly` runs it"]
#[allow(clippy::print_stdout, reason = "the measurements are the test's result")]
async fn wav_of_a_long_call_needs_little_memory() {
    LazyLock::force(&LONG_OGG);
    let (desk, _) = start_desk_with_node().await;
    let download = async |range: &str| {
        let mut stream = TcpStream::connect(desk).await.expect("the desk listens");
        let request = format!(
            "GET /api/v1/recordings/{LONG:016x}/audio?format=wav HTTP/1.0\r\n\
             authorization: Bearer {TOKEN}\r\nrange: bytes={range}\r\n\r\n"
        );
        stream.write_all(request.as_bytes()).await.expect("the request is sent");
        let started = std::time::Instant::now();
        let bytes = tokio::io::copy(&mut stream, &mut tokio::io::sink()).await;
        (bytes.expect("the response arrives"), started.elapsed())
    };

    download("0-0").await;
    let before_kib = peak_memory_kib();
    let (bytes, whole_time) = download("0-").await;
    let (last_bytes, seek_time) = download("-64000").await;
    let growth_kib = peak_memory_kib() - before_kib;
    println!("{bytes} bytes in {whole_time:?}, the last second in {seek_time:?}, {growth_kib} KiB");
    assert!(bytes > LONG_MS * 64 && last_bytes > 64_000);
    assert!(growth_kib < 32 << 10 && seek_time < whole_time / 10);
}

#[tokio::test]
async fn audio_is_served_in_ranges_and_read_in_blocks() {
    let (desk, fake) = start_desk_with_node().await;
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

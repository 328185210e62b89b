//! The message journal and the attachments in a folder and in S3.

use history_db::conversations::MessageStore;
use proto::v1::{
    AttachmentAddress, Channel, ConversationAttachment, ConversationMessage,
    ConversationMessageKind, ConversationResult, ConversationTask, Customer, EraseConversations,
    InboxType, MessageCleanup, NewMessage, conversation_task::Operation as MessageOperation,
};

use super::{s3_mock::S3Mock, *};

const SECRET: &str = "my card number";

async fn run(
    store: &MessageStore,
    operation: MessageOperation,
) -> Result<ConversationResult, history_db::Error> {
    let task = ConversationTask { operation: Some(operation), ..ConversationTask::default() };
    Box::pin(store.run(task)).await
}

/// Stores a message with an attachment, and returns its conversation.
async fn send(store: &MessageStore, address: &str) -> u64 {
    let message = ConversationMessage {
        id: "1".into(),
        kind: ConversationMessageKind::Customer.into(),
        text: SECRET.into(),
        attachments: vec![ConversationAttachment { data: SECRET.into(), ..Default::default() }],
        ..ConversationMessage::default()
    };
    let new = NewMessage {
        inbox: "messenger".into(),
        inbox_type: InboxType::Api.into(),
        channel: Channel::Chat.into(),
        customer: Some(Customer { address: address.into(), ..Customer::default() }),
        message: Some(message),
        ..NewMessage::default()
    };
    let stored = store.append(TenantName::DEFAULT, &[], vec![new]).await;
    stored.expect("the message is stored")[0].conversation
}

async fn download(store: &MessageStore, conversation: u64) -> Result<Vec<u8>, history_db::Error> {
    let address = AttachmentAddress { conversation, number: 1, index: 0 };
    let result = run(store, MessageOperation::ReadAttachment(address)).await?;
    Ok(result.attachment.unwrap_or_default().data)
}

fn files_below(folder: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(folder).expect("the folder exists").flatten().map(|it| it.path());
    paths.flat_map(|path| if path.is_dir() { files_below(&path) } else { vec![path] }).collect()
}

#[tokio::test]
async fn encrypted_journal_fills_an_empty_database_after_a_change_of_the_master_key() {
    let (first, second) = (TestDatabase::sqlite(), TestDatabase::sqlite());
    let mut tenant = Tenant::new(&first.open(), 1);
    let store = tenant.worker().message_store();
    let conversation = send(&store, "ada").await;
    let main = TenantName::DEFAULT;
    store.put_fragment(main, "ab/01", SECRET.as_bytes()).await.expect("the fragment is stored");
    assert_eq!(store.fragments(main, "ab").await, Ok(vec![("ab/01".into(), SECRET.into())]));

    // These are the key, the check, the entry, the attachment and the fragment.
    let files = files_below(tenant.folder.path());
    assert_eq!(files.len(), 5, "{files:?}");
    for file in files {
        let contents = fs::read(&file).expect("the file is readable");
        assert!(!String::from_utf8_lossy(&contents).contains(SECRET), "{file:?}");
    }

    let new_key = MasterKey::generate().expect("random bytes are available");
    let rotating = tenant.worker_with_keys(&[&new_key, &tenant.master_key]).message_store();
    tenant.db = second.open();
    let rotated = tenant.worker_with_keys(&[&new_key]).message_store();
    let error = download(&rotated, conversation).await.expect_err("the old key is needed");
    assert!(error.to_string().contains(&tenant.master_key.fingerprint()), "{error}");

    let cleanup = MessageOperation::CleanUp(MessageCleanup::default());
    run(&rotating, cleanup).await.expect("the cleanup succeeds");
    assert_eq!(download(&rotated, conversation).await, Ok(SECRET.into()));

    // A worker whose database is behind cannot overwrite an entry.
    let later = send(&rotated, "bob").await;
    send(&store, "eve").await;
    assert_eq!(download(&store, later).await, Ok(SECRET.into()));
}

#[tokio::test]
async fn erasure_in_a_locked_bucket_is_complete_only_with_a_chunk_store() {
    for chunk_store in [Some("s3://short-lived"), None] {
        let (test, s3) = (TestDatabase::sqlite(), S3Mock::start().await);
        let tenant = Tenant::new(&test.open(), 1);
        s3.state().now_ms = tenant.now_ms;
        s3.state().bucket("main").is_versioned = true;
        s3.state().bucket("main").retention_ms = Some(DAY_MS);
        s3.state().bucket("short-lived").is_versioned = true;
        let objects =
            RecordingStore::open("s3://main", chunk_store, &s3.environment, Default::default());
        let worker =
            tenant.start_worker(objects.expect("the URLs are valid"), &[&tenant.master_key]);
        let store = worker.message_store();

        let conversations = vec![send(&store, "ada").await];
        let erase =
            MessageOperation::Erase(EraseConversations { conversations, ..Default::default() });
        let result = run(&store, erase).await.expect("the erasure is stored");
        let error = result.erased.unwrap_or_default().store_error;
        assert_eq!(error.contains("Object Lock"), chunk_store.is_none(), "{error}");

        // The rewritten entry and the erasure's own have one version each.
        let versions = [s3.count("short-lived", "/journal/"), s3.count("main", "/journal/")];
        assert_eq!(versions, if chunk_store.is_some() { [2, 0] } else { [0, 3] });
    }
}

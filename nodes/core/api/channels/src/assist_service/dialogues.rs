//! Reads what was said in a call, or written in a conversation, in one form.

use api_types::token_scopes::Scope;
use node::{directory::DEFAULT_LANGUAGE, rbac};
use proto::v1::{
    AssistSource, Conversation, ConversationMessage, ConversationMessageKind as MessageKind,
    Dialogue, DialogueTurn, LiveConversation, LiveTranscriptState, MessageRange,
    StoredLiveTranscript, SummaryKey, TranscriptSegment,
};
use tonic::{Request, Status};

use super::{AssistService, Client, centre};

/// The start of a longer message is enough for a suggestion.
const MESSAGE_CHARS_MAX: usize = 4_000;

/// A call or an open conversation.
pub(super) struct Contact {
    pub(super) dialogue: Dialogue,
    pub(super) queue: String,
    /// The key of the user's summary, if the user has handled the contact.
    pub(super) key: Option<SummaryKey>,
    /// The revision of a transcript that may still lack its last turns.
    pub(super) unfinished_revision: Option<String>,
    /// True if the transcript lacks more than its last seconds.
    pub(super) lacks_speech: bool,
}

impl AssistService {
    /// Returns a contact with its last turns, or `None` for a call without a live transcript.
    pub(super) async fn read_dialogue<T>(
        &self,
        client: &Client,
        request: &Request<T>,
        method: &'static str,
        source: AssistSource,
        turns_max: u32,
    ) -> Result<Option<Contact>, Status> {
        if source.call_id != 0 {
            let stored = Box::pin(self.read_live(client, request, method, source.call_id)).await?;
            return Ok(
                stored.map(|stored| of_call(client, source.call_id, stored, turns_max as usize))
            );
        }
        require_conversation_scope(request)?;
        let range =
            MessageRange { conversation: source.conversation_id, after: 0, limit: turns_max };
        let (live, stored) =
            Box::pin(self.conversations.read_open(request, method, client, range)).await?;
        Ok(Some(of_conversation(client, live, &stored)))
    }
}

/// The methods' own scope covers only calls.
pub(super) fn require_conversation_scope<T>(request: &Request<T>) -> Result<(), Status> {
    rbac::require_scopes(
        rbac::scopes_of(request),
        &[Scope::ConversationsRead],
        "read a conversation",
    )
}

/// Returns the tenant's language.
pub(super) fn language(client: &Client) -> String {
    let language = client.tenant.documents.language_of(client.tenant.name.wire_name());
    if language.is_empty() { DEFAULT_LANGUAGE.to_owned() } else { language }
}

fn of_call(client: &Client, call: u64, stored: StoredLiveTranscript, turns_max: usize) -> Contact {
    let transcript = stored.transcript.unwrap_or_default();
    let turn = |segment: &TranscriptSegment| DialogueTurn {
        position: u32::try_from(segment.offset_ms).unwrap_or(u32::MAX),
        is_agent: segment.speaker == "agent",
        text: segment.text.clone(),
    };
    let turns = transcript.segments[transcript.segments.len().saturating_sub(turns_max)..]
        .iter()
        .map(turn)
        .collect();

    let agent = client.user.as_ref().filter(|user| stored.agents.contains(&user.name));
    let key = agent.map(|it| SummaryKey {
        recording: transcript.recording_id,
        conversation: 0,
        contact: call,
        agent: it.name.clone(),
    });
    Contact {
        dialogue: Dialogue {
            turns,
            language: stored.language,
            is_redacted: true,
            ..Dialogue::default()
        },
        queue: stored.queue,
        key,
        lacks_speech: transcript.has_gaps || !transcript.problem.is_empty(),
        unfinished_revision: (transcript.state() != LiveTranscriptState::Complete)
            .then_some(transcript.revision),
    }
}

fn of_conversation(client: &Client, live: LiveConversation, stored: &Conversation) -> Contact {
    // What an agent had answered before the conversation was reopened belongs to an earlier contact.
    let is_from_customer = |it: &ConversationMessage| it.kind() == MessageKind::Customer;
    let asked = stored.messages.iter().rposition(is_from_customer).unwrap_or(0);
    let is_earlier_reply =
        |it: &ConversationMessage| it.kind() == MessageKind::Reply && it.sent_ms < live.started_ms;
    let first =
        stored.messages[..asked].iter().rposition(is_earlier_reply).map_or(0, |index| index + 1);

    let messages = stored.messages[first..]
        .iter()
        .filter(|it| is_from_customer(it) || it.kind() == MessageKind::Reply);
    let turns = messages.filter(|it| !it.removed).map(|message| {
        let subject = if message.number == 1 { stored.subject.as_str() } else { "" };
        let text = subject
            .chars()
            .chain(['\n'])
            .chain(message.text.chars())
            .take(MESSAGE_CHARS_MAX)
            .collect::<String>();
        DialogueTurn {
            position: message.number,
            is_agent: !is_from_customer(message),
            text: text.trim().to_owned(),
        }
    });
    let dialogue = Dialogue {
        turns: turns.filter(|turn| !turn.text.is_empty()).collect(),
        language: language(client),
        is_redacted: false,
        keep_phone_numbers: centre(&client.tenant)
            .is_some_and(|it| it.transcripts_keep_phone_numbers),
        keep_order_numbers: centre(&client.tenant)
            .is_some_and(|it| it.transcripts_keep_order_numbers),
    };

    let agent = client.user.as_ref().filter(|user| user.name == live.agent);
    let key = agent.map(|it| SummaryKey {
        recording: 0,
        conversation: live.id,
        contact: live.contact,
        agent: it.name.clone(),
    });
    Contact { dialogue, queue: live.queue, key, unfinished_revision: None, lacks_speech: false }
}

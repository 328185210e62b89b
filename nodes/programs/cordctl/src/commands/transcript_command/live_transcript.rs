//! Implements `cordctl transcript live`.

use proto::v1::{GetLiveTranscriptRequest, LiveTranscript, assist_client::AssistClient};

use crate::{
    cli_error::CliError,
    cluster_connection::ClusterConnection,
    json_output::{ToJson as _, impl_to_json},
    output_rendering::{OutputRenderer, TenantScope, non_empty, state_cell, text_cell},
};

impl_to_json! { LiveTranscript as it =>
    state = state_name(it), problem: Nullable, recording_id: NullableHex, started_at_ms: Nullable,
    categories, has_gaps, segments,
}

pub(super) async fn show(
    call_id: u64,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let what = format!("transcript live {call_id:016x}");
    let request = GetLiveTranscriptRequest { call_id, ..Default::default() };
    let transcript = cluster.send(&what, request, AssistClient::get_live_transcript).await?;

    output.show_rows(&transcript.to_json(), &transcript.segments, |page| {
        let mut pairs = vec![
            ("State", state_cell(state_name(&transcript))),
            ("Categories", text_cell(transcript.categories.join(", "))),
        ];
        pairs.extend(non_empty(&transcript.problem).map(|problem| ("Problem", text_cell(problem))));
        pairs.extend(transcript.has_gaps.then(|| ("Gaps", text_cell("some speech is missing"))));
        page.pairs(pairs);
        if !transcript.segments.is_empty() {
            page.line("");
            page.row_table(TenantScope::One, &transcript.segments);
        }
    })
}

fn state_name(transcript: &LiveTranscript) -> String {
    transcript.state().as_str_name().trim_start_matches("LIVE_TRANSCRIPT_STATE_").to_lowercase()
}

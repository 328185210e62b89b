//! Tests of the windows and the metrics. The worker's tests cover the decoder with real files.

use api_types::v1::{ConversationMetrics, RecordingGap};

use super::{
    windows::{TURN_GAP_MS, WINDOW_MS_MAX},
    *,
};
use RecordingChannel::{Agent, Customer};
use RecordingSpanKind::{Hold, Party, Pause, Speech};

const START_MS: u64 = 1_000_000;

/// Returns a span of leg 1 (the customer), 2 (anna) or 3 (bob).
fn span(kind: RecordingSpanKind, leg: u32, period_ms: Range<u64>) -> RecordingSpan {
    RecordingSpan {
        kind: kind.into(),
        from_ms: START_MS + period_ms.start,
        until_ms: START_MS + period_ms.end,
        party: ["", "", "anna", "bob"][leg as usize].into(),
        channel: if leg == 1 { Customer } else { Agent }.into(),
        leg,
        ..RecordingSpan::default()
    }
}

fn call(timeline: impl IntoIterator<Item = RecordingSpan>) -> CallRecording {
    let timeline = timeline.into_iter().collect();
    CallRecording { started_at_ms: START_MS, duration_ms: 200_000, timeline, ..Default::default() }
}

/// Formats each window as its party and its turns, with `+` between the clips of a turn.
fn describe(windows: &[Vec<Turn>]) -> Vec<String> {
    let turn = |turn: &Turn| {
        turn.clips_ms.iter().map(|clip| format!("{clip:?}")).collect::<Vec<_>>().join("+")
    };
    let window = |turns: &Vec<Turn>| {
        format!("{}: {}", turns[0].party, turns.iter().map(turn).collect::<Vec<_>>().join(" "))
    };
    windows.iter().map(window).collect()
}

#[test]
fn windows_leave_out_holds_pauses_gaps_and_the_time_before_a_party_joins() {
    let mut recording = call([
        span(Party, 2, 5_000..60_000),
        span(Speech, 2, 5_050..6_000),
        span(Speech, 1, 9_000..12_000),
        span(Hold, 0, 10_000..20_000),
        span(Speech, 2, 15_000..20_000),
        span(Speech, 1, 29_000..41_000),
        span(Pause, 0, 30_000..40_000),
        span(Speech, 1, 50_000..52_000),
    ]);
    let (from_ms, until_ms) = (START_MS + 51_000, START_MS + 55_000);
    recording.gaps = vec![RecordingGap { from_ms, until_ms, ..RecordingGap::default() }];
    assert_eq!(
        describe(&recording_windows(&recording, &[])),
        ["anna: 5000..6200", ": 8800..10000 28800..30000 40000..41200 49800..51000"]
    );
}

#[test]
fn a_short_pause_continues_a_turn_and_mixed_speech_is_sent_once() {
    let windows = all_windows(&call([
        span(Speech, 2, 1_000..2_000),
        span(Speech, 2, 3_000..4_000),
        span(Speech, 3, 3_500..6_000),
    ]));
    assert_eq!(describe(&windows), ["anna: 800..2200+2800..4200", "bob: 4200..6200"]);
    let times = [0, 1_399, 1_400, 9_000].map(|position_ms| windows[0][0].time_ms(position_ms));
    assert_eq!(times, [800, 2_199, 2_800, 4_200]);
}

#[test]
fn windows_are_filled_but_never_exceed_the_limit() {
    let turns = (0..20).map(|turn| span(Speech, 1, turn * 5_000 + 500..turn * 5_000 + 2_500));
    let windows = all_windows(&call(turns.chain([span(Speech, 2, 120_000..190_000)])));
    assert_eq!(windows.iter().map(Vec::len).collect::<Vec<_>>(), [9, 9, 2, 1, 1, 1]);
    for window in windows {
        let length_ms: u64 = window.iter().map(|turn| turn.audio_ms() + TURN_GAP_MS).sum();
        assert!(length_ms - TURN_GAP_MS <= WINDOW_MS_MAX, "{window:?}");
    }
}

#[test]
fn voicemail_windows_leave_out_silence() {
    let is_loud = |ms: usize| (1_000..2_000).contains(&ms) || (6_000..7_000).contains(&ms);
    let sample = |at: usize| i16::from(is_loud(at / 8)) * if at % 16 < 8 { 5_000 } else { -5_000 };
    let samples: Vec<i16> = (0..80_000).map(sample).collect();
    assert_eq!(describe(&voicemail_windows(&samples)), [": 800..2200 5800..7200"]);
    assert!(voicemail_windows(&[0; 8_000]).is_empty());
}

#[test]
fn metrics_cover_only_the_conversation() {
    let metrics = conversation_metrics(&call([
        span(Party, 1, 0..60_000),
        span(Speech, 1, 1_000..3_000),
        span(Party, 2, 10_000..50_000),
        span(Speech, 2, 10_000..16_000),
        // This is too short to be an interruption.
        span(Speech, 1, 12_000..12_500),
        span(Speech, 1, 15_000..18_500),
        span(Hold, 0, 20_000..40_000),
        span(Speech, 1, 25_000..30_000),
        span(Speech, 2, 44_000..50_000),
    ]));
    let expected = ConversationMetrics {
        conversation_ms: 20_000,
        customer_talk_ms: 4_000,
        agent_talk_ms: 12_000,
        agent_talk_share: Some(0.75),
        silence_ms: 4_000,
        customer_interruptions: 1,
        agent_interruptions: 0,
    };
    assert_eq!(metrics, expected);
    assert_eq!(conversation_metrics(&call([])), ConversationMetrics::default());
}

fn all_windows(recording: &CallRecording) -> Vec<Vec<Turn>> {
    recording_windows(recording, &[])
}

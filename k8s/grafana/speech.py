"""The dashboard of speech recognition, transcripts, text-to-speech (TTS) and voice bots."""

from grafana.model import CLUSTER_VARIABLES, Dashboard, Panel, Stat, Timeline
from grafana.promql import dependency_states, per_minute, quantile, share

RECOGNITIONS = "gateway_speech_recognitions_total"
RECOGNITION_SECONDS = "gateway_speech_recognition_seconds"
ENGINE_LEGEND = "{{engine}} {{priority}}"


def by_engine(counter: str) -> str:
    """Return a query for the rate of a speech-to-text (STT) counter, by engine and priority."""
    return f"sum by (engine, priority) (rate(cordboard_worker_stt_{counter}_total[5m]))"


STATS = [
    Stat(
        "Recognition time",
        "95th percentile of the time from the end of a caller's speech to the result, over the last 5 minutes.",
        "s",
        quantile(0.95, RECOGNITION_SECONDS),
        red_from=3,
    ),
    Stat(
        "Match rate",
        "Share of the utterances in the last 5 minutes that matched without a confirmation.",
        "percentunit",
        share(RECOGNITIONS + '{outcome="match"}', RECOGNITIONS),
    ),
    Stat(
        "Transcript delay",
        "How long the oldest recording or voicemail has waited for its transcript.",
        "s",
        "max(cordboard_node_transcript_delay_seconds)",
    ),
]
HEALTH = Timeline(
    "Speech engines",
    "An engine appears after its first use. `cordctl status` prints the error.",
    dependency_states("speech_to_text|text_to_speech|language_model"),
)
PANELS = [
    Panel(
        "Recognition time",
        "Time from the end of a caller's speech to the result. It includes the pause that ends the utterance.",
        "s",
        {"p50": quantile(0.5, RECOGNITION_SECONDS), "p95": quantile(0.95, RECOGNITION_SECONDS)},
        links_to_traces=True,
    ),
    Panel(
        "Recognition outcomes",
        "`engine-failed` means that no engine answered in time. Many `no-match` mean that a flow lacks phrases.",
        "cpm",
        {"{{outcome}}": per_minute(RECOGNITIONS, "outcome")},
    ),
    Panel(
        "STT requests",
        "Requests to speech-to-text (STT) engines. `live` requests come from calls, and `background` ones from "
        "transcripts. `rate_limited` means HTTP status 429.",
        "cpm",
        {ENGINE_LEGEND + " {{result}}": per_minute("worker_stt_requests_total", "engine, priority, result") + " > 0"},
    ),
    Panel(
        "STT latency",
        "Average time that a worker waits for an engine's response.",
        "s",
        {ENGINE_LEGEND: f"{by_engine('request_seconds')} / ({by_engine('requests')} > 0)"},
        links_to_traces=True,
    ),
    Panel(
        "STT real-time factor",
        "Seconds of waiting for each second of audio. It rises when an engine is overloaded.",
        "short",
        {ENGINE_LEGEND: f"{by_engine('request_seconds')} / ({by_engine('audio_seconds')} > 0)"},
    ),
    Panel(
        "Transcripts",
        "Recordings and voicemails that were transcribed, and failed attempts.",
        "cpm",
        {
            "completed": per_minute("node_transcripts_completed_total"),
            "failed": per_minute("node_transcript_failures_total"),
        },
    ),
    Panel(
        "Transcript backlog",
        "Recordings and voicemails that wait to be transcribed.",
        "short",
        {"waiting": "max(cordboard_node_transcript_backlog)"},
    ),
    Panel(
        "Missing prompts",
        "Prompts whose audio a gateway lacks, for example because text-to-speech (TTS) fails. Callers hear two tones.",
        "short",
        {"{{instance}}": "cordboard_gateway_prompts_missing"},
    ),
    Panel(
        "Voice bot sessions",
        "Ended sessions by reason. `decided` and `left` are normal, and the others are faults or limits.",
        "cpm",
        {"{{reason}}": per_minute("gateway_robots_ended_total", "reason")},
    ),
]
DASHBOARD = Dashboard("speech", STATS, [HEALTH, *PANELS], CLUSTER_VARIABLES)

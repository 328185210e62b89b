// Loads and plays the recordings of one call. Positions are Unix milliseconds, like the times of the call's events.
import { useEffect, useLayoutEffect, useState } from 'preact/hooks';
import { can, decimalCallId, rpc, send, type ApiError } from '../api/client.ts';
import type { CallRecording } from '../api/types.ts';
import { useApp } from '../shell/app-context.ts';
import { useQuery, type Query } from '../ui/hooks.ts';

const PROCESSING_POLL_MS = 2000;
const FAILURE_REASON_TIMEOUT_MS = 10_000;
/** An event this shortly before a recording, such as the answer that starts it, counts as its start. */
const START_TOLERANCE_MS = 1000;

export interface CallPlayback {
  /** The start of the call, from which all displayed positions count. */
  startMs: number;
  recordings: Query<CallRecording[]>;
  playback: Playback;
}

export function audioUrl(recording: CallRecording): string {
  const query = recording.format === 'wav' ? '?original=true' : '';
  return `/api/v1/recordings/${BigInt(recording.id).toString(16).padStart(16, '0')}/audio${query}`;
}

export function endOf(recording: CallRecording): number {
  return recording.started_at_ms + recording.duration_ms;
}

/** Loads the descriptions of a call's recordings, and waits for those that are being processed. */
export function useCallPlayback(callId: string, startMs: number, endMs: number): CallPlayback {
  const { session } = useApp();
  const [mayList, mayPlay] = [can(session, 'Recordings/ListRecordings'), can(session, 'Recordings/GetRecordingAudio')];
  const [playback] = useState(() => new Playback());
  const recordings = useQuery(async () => (mayList ? loadRecordings(callId, startMs, endMs) : []), [mayList, callId, startMs, endMs]);
  const { data, isLoading, reload } = recordings;
  useLayoutEffect(() => playback.setRecordings(data?.filter((recording) => mayPlay && isReady(recording)) ?? []), [playback, data, mayPlay]);
  useLayoutEffect(() => () => playback.setRecordings([]), [playback]);
  useEffect(() => {
    const timer = !isLoading && data && !data.every(isReady) ? setTimeout(reload, PROCESSING_POLL_MS) : undefined;
    return () => clearTimeout(timer);
  }, [data, isLoading, reload]);
  return { startMs, recordings, playback };
}

export function isReady(recording: CallRecording): boolean {
  return recording.state === 'RECORDING_STATE_READY';
}

async function loadRecordings(callId: string, startMs: number, endMs: number): Promise<CallRecording[]> {
  // JSON carries 64-bit IDs as text, although their type says `number`.
  const { recordings } = await rpc('Recordings/ListRecordings', { call_id: decimalCallId(callId) as unknown as number });
  // A call ID can repeat, so the times decide which recordings belong to this call.
  const own = recordings.filter((recording) => recording.started_at_ms >= startMs && recording.started_at_ms <= endMs).reverse();
  // A desk server of the previous release does not know `original`, and has no WAV files.
  return Promise.all(own.map(({ id, format }) => rpc('Recordings/GetRecording', format === 'wav' ? { id, original: true } : { id })));
}

/** A player that emits `change`. Every playback is audited, so it requests no audio until the user plays. */
export class Playback extends EventTarget {
  /** The recording that contains the position. */
  current: CallRecording | undefined;
  positionMs = 0;
  /** True once the current recording's audio has been received. */
  hasStarted = false;
  /** Set after playback has failed. It has an error if the server refused the audio or was unreachable. */
  failure: { error?: ApiError } | undefined;

  #recordings: CallRecording[] = [];
  readonly #audio = new Audio();

  constructor() {
    super();
    const audio = this.#audio;
    audio.addEventListener('loadedmetadata', () => { this.hasStarted = true; });
    audio.addEventListener('timeupdate', () => {
      if (this.current && audio.readyState) this.positionMs = this.current.started_at_ms + audio.currentTime * 1000;
    });
    audio.addEventListener('error', () => {
      this.#unload();
      if (this.current) void this.#reportFailure(this.current);
    });
    for (const type of ['loadedmetadata', 'timeupdate', 'error', 'play', 'pause', 'ratechange']) audio.addEventListener(type, () => this.#changed());
  }

  get isPlaying(): boolean {
    return !this.#audio.paused;
  }

  get speed(): number {
    return this.#audio.playbackRate;
  }

  setSpeed(speed: number): void {
    this.#audio.defaultPlaybackRate = speed;
    this.#audio.playbackRate = speed;
  }

  setRecordings(recordings: CallRecording[]): void {
    this.#recordings = recordings;
    const same = recordings.find(({ id, sha256 }) => id === this.current?.id && sha256 === this.current.sha256);
    if (same) this.current = same;
    else this.#select(recordings[0]);
    this.#changed();
  }

  canPlayAt(atMs: number): boolean {
    return this.#recordingAt(atMs) !== undefined;
  }

  /** Moves to a time of the call, if it was recorded, without starting playback. */
  seekTo(atMs: number): void {
    const recording = this.#recordingAt(atMs);
    if (recording) this.seek(recording, atMs);
  }

  playAt(atMs: number): void {
    const recording = this.#recordingAt(atMs);
    if (!recording) return;
    this.seek(recording, atMs);
    this.#play(recording);
  }

  toggle(recording: CallRecording): void {
    if (recording.id === this.current?.id && this.isPlaying) return this.#audio.pause();
    const isAtEnd = recording.id !== this.current?.id || this.#audio.ended || this.positionMs >= endOf(recording);
    if (isAtEnd) this.seek(recording, recording.started_at_ms);
    this.#play(recording);
  }

  seek(recording: CallRecording, atMs: number): void {
    if (recording.id !== this.current?.id) this.#select(recording);
    this.positionMs = Math.min(Math.max(atMs, recording.started_at_ms), endOf(recording));
    this.#audio.currentTime = (this.positionMs - recording.started_at_ms) / 1000;
    this.#changed();
  }

  #play(recording: CallRecording): void {
    this.failure = undefined;
    if (!this.#audio.hasAttribute('src')) {
      this.#audio.src = audioUrl(recording);
      this.seek(recording, this.positionMs);
    }
    // A failure also emits `error`, and an interruption by the user is no failure.
    this.#audio.play().catch(() => undefined);
  }

  /** An audio element does not reveal the server's response, so this requests one byte to learn the reason. */
  async #reportFailure(recording: CallRecording): Promise<void> {
    const request = send(audioUrl(recording), { headers: { range: 'bytes=0-0' }, signal: AbortSignal.timeout(FAILURE_REASON_TIMEOUT_MS) });
    const failure = await request.then(() => ({}), (error: ApiError) => ({ error }));
    if (recording.id !== this.current?.id || this.#audio.hasAttribute('src')) return;
    this.failure = failure;
    this.#changed();
  }

  #recordingAt(atMs: number): CallRecording | undefined {
    return this.#recordings.find((recording) => atMs >= recording.started_at_ms - START_TOLERANCE_MS && atMs < endOf(recording));
  }

  #select(recording: CallRecording | undefined): void {
    this.#unload();
    [this.current, this.positionMs, this.hasStarted, this.failure] = [recording, recording?.started_at_ms ?? 0, false, undefined];
  }

  #unload(): void {
    this.#audio.pause();
    this.#audio.removeAttribute('src');
    this.#audio.load();
  }

  #changed(): void {
    this.dispatchEvent(new Event('change'));
  }
}

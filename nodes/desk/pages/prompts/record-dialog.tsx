// Records a prompt with the microphone.
import type { VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { Button } from '../ui/button.tsx';
import { Dialog, showDialog } from '../ui/dialog.tsx';
import { formatDuration } from '../ui/format.ts';
import { common } from '../ui/messages.ts';
import { t } from './messages.ts';
import { encodeWav } from './wav.ts';

const SAMPLE_RATE = 16_000;
/** Recording stops just before the server's limit of 10 minutes. */
const DURATION_MS_MAX = 595_000;

/** Resolves to a WAV file, or to undefined if the user cancels. `script` is the text to read aloud. */
export function showRecordDialog(script: string): Promise<Blob | undefined> {
  return showDialog<Blob>((close) => <RecordDialog script={script} close={close} />);
}

/** Converts a recording to WAV, because each browser records in its own compressed format. */
async function toWav(recording: Blob): Promise<Blob> {
  const audio = await new OfflineAudioContext(1, 1, SAMPLE_RATE).decodeAudioData(await recording.arrayBuffer());
  return new Blob([encodeWav(audio.getChannelData(0), SAMPLE_RATE)], { type: 'audio/wav' });
}

function RecordDialog({ script, close }: { script: string, close: (wav?: Blob) => void }): VNode {
  const [recorder, setRecorder] = useState<MediaRecorder>();
  const [elapsedMs, setElapsedMs] = useState(0);
  const [take, setTake] = useState<{ wav: Blob, url: string }>();
  const [error, setError] = useState('');
  const lifecycle = useRef({ isOpen: true, isStarting: false });
  useEffect(() => () => { lifecycle.current.isOpen = false; }, []);
  useEffect(() => () => take && URL.revokeObjectURL(take.url), [take]);
  useEffect(() => {
    if (!recorder) return undefined;
    const startedAt = performance.now();
    const timer = setInterval(() => {
      setElapsedMs(performance.now() - startedAt);
      if (performance.now() - startedAt > DURATION_MS_MAX) recorder.stop();
    }, 200);
    return () => {
      clearInterval(timer);
      releaseMicrophone(recorder.stream);
    };
  }, [recorder]);

  async function start(): Promise<void> {
    if (lifecycle.current.isStarting) return;
    lifecycle.current.isStarting = true;
    // Pages that are served without HTTPS have no `mediaDevices`.
    const stream = await navigator.mediaDevices?.getUserMedia({ audio: { echoCancellation: false } }).catch(() => undefined);
    lifecycle.current.isStarting = false;
    if (!stream) return setError(t.noMicrophone);
    if (!lifecycle.current.isOpen) return releaseMicrophone(stream);
    const started = new MediaRecorder(stream);
    started.addEventListener('dataavailable', async ({ data }) => {
      setRecorder(undefined);
      const wav = await toWav(data).catch(() => undefined);
      if (!wav) setError(t.nothingRecorded);
      else if (lifecycle.current.isOpen) setTake({ wav, url: URL.createObjectURL(wav) });
    });
    started.start();
    setError('');
    setTake(undefined);
    setElapsedMs(0);
    setRecorder(started);
  }

  return (
    <Dialog title={t.recordTitle} onClose={() => close()}>
      <div class="stack">
        {script && <blockquote class="prompts-script">{script}</blockquote>}
        <p class="buttons">
          <Button icon={recorder ? 'stop' : 'microphone'} variant={recorder ? 'danger' : undefined} onClick={() => recorder ? recorder.stop() : start()}>
            {recorder ? t.stopRecording : take ? t.recordAgain : t.startRecording}
          </Button>
          {recorder && <span class="badge danger" role="timer">{formatDuration(elapsedMs)}</span>}
        </p>
        {take && <audio class="prompts-audio" controls src={take.url} />}
        {error && <p class="error-box" role="alert">{error}</p>}
        <footer>
          <Button onClick={() => close()}>{common.cancel}</Button>
          <Button variant="primary" disabled={!take} onClick={() => close(take?.wav)}>{t.useRecording}</Button>
        </footer>
      </div>
    </Dialog>
  );
}

function releaseMicrophone(stream: MediaStream): void {
  stream.getTracks().forEach((track) => track.stop());
}

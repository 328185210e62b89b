// The recordings of a call, each with its player and, for admins, legal hold and deletion.
import type { VNode } from 'preact';
import { can, rpc } from '../api/client.ts';
import type { CallRecording } from '../api/types.ts';
import { useApp } from '../shell/app-context.ts';
import { Button } from '../ui/button.tsx';
import { confirmAction, showForm } from '../ui/dialog.tsx';
import { QueryResult, withErrorToast } from '../ui/errors.tsx';
import { Options } from '../ui/field.tsx';
import { formatDuration, formatNumber } from '../ui/format.ts';
import { useChanges } from '../ui/hooks.ts';
import { Icon } from '../ui/icon.tsx';
import { MenuButton } from '../ui/menu.tsx';
import { common } from '../ui/messages.ts';
import { player } from './messages.ts';
import { audioUrl, endOf, isReady, type CallPlayback } from './playback.ts';
import { Waveform } from './waveform.tsx';

const SPEEDS = [0.75, 1, 1.25, 1.5, 2];
const SKIP_MS = 10_000;
const REASON_LENGTH_MAX = 200;

interface PlayerProps {
  call: CallPlayback;
  /** The times of an evaluation's notes. */
  notesMs?: readonly number[];
}

export function RecordingCard({ call, notesMs }: PlayerProps): VNode | null {
  const { session } = useApp();
  if (!can(session, 'Recordings/ListRecordings')) return null;
  // A cluster without a recording store has no recordings.
  const query = call.recordings.error?.code === 'FailedPrecondition' ? { ...call.recordings, data: [], error: undefined } : call.recordings;
  const content = (recording: CallRecording): VNode => {
    if (!isReady(recording)) return <p class="muted" role="status">{player.processing}</p>;
    if (!can(session, 'Recordings/GetRecordingAudio')) return <p class="muted">{formatDuration(recording.duration_ms)} · {player.mayNotPlay}</p>;
    return <Player key={recording.sha256} recording={recording} call={call} notesMs={notesMs} />;
  };
  return (
    <section class="card" aria-label={player.recording}>
      <h2>{player.recording}</h2>
      <QueryResult query={query}>
        {(recordings) => (recordings.length ? recordings.map((recording) => (
          <div key={recording.id} class="stack">
            {recording.legal_hold && <p class="warning-box">{player.legalHold}: {recording.legal_hold}</p>}
            {recording.error && <p class="error-box">{recording.error}</p>}
            {content(recording)}
            <UnrecordedTime recording={recording} />
          </div>
        )) : <p class="muted">{player.notRecorded}</p>)}
      </QueryResult>
    </section>
  );
}

/** Shows the totals of the stopped, paused and one-way time, if the recording has any. */
function UnrecordedTime({ recording }: { recording: CallRecording }): VNode | null {
  const totals = [[player.stopped, recording.stopped_ms], [player.paused, recording.paused_ms], [player.oneWay, recording.one_way_ms]] as const;
  const texts = totals.flatMap(([label, ms]) => (ms ? [`${label}: ${formatDuration(ms)}`] : []));
  return texts.length ? <p class="muted">{texts.join(' · ')}</p> : null;
}

function Player({ recording, call: { playback, startMs, recordings }, notesMs = [] }: PlayerProps & { recording: CallRecording }): VNode {
  const { session } = useApp();
  useChanges(playback);
  const isCurrent = playback.current?.id === recording.id;
  const [positionMs, isPlaying] = [isCurrent ? playback.positionMs : recording.started_at_ms, isCurrent && playback.isPlaying];
  return (
    <>
      <Waveform recording={recording} playback={playback} positionMs={positionMs} startMs={startMs} notesMs={notesMs} />
      {isCurrent && playback.failure && <p class="error-box" role="alert">{player.playbackFailed} {playback.failure.error?.message || player.checkConnection}</p>}
      <div class="buttons contacts-controls">
        <Button icon={isPlaying ? 'pause' : 'play'} variant="primary" onClick={() => playback.toggle(recording)}>{isPlaying ? player.pause : player.play}</Button>
        <Button icon="left" label={player.back} onClick={() => playback.seek(recording, positionMs - SKIP_MS)} />
        <Button icon="right" label={player.forward} onClick={() => playback.seek(recording, positionMs + SKIP_MS)} />
        <output aria-live="off">{formatDuration(positionMs - startMs)} / {formatDuration(endOf(recording) - startMs)}</output>
        <SpeedSelect speed={playback.speed} onChange={(speed) => playback.setSpeed(speed)} />
        <a class="button" href={audioUrl(recording)} download><Icon name="download" />{player.download}</a>
        {can(session, 'Recordings/DeleteRecording') && <RecordingMenu recording={recording} onChanged={recordings.reload} />}
      </div>
      <p class="field-help">{player.hint}</p>
    </>
  );
}

function SpeedSelect({ speed, onChange }: { speed: number, onChange: (speed: number) => void }): VNode {
  return (
    <select aria-label={player.speed} value={String(speed)} onChange={(event) => onChange(Number(event.currentTarget.value))}>
      <Options options={SPEEDS.map((factor) => [String(factor), `${formatNumber(factor)}×`])} />
    </select>
  );
}

function RecordingMenu({ recording: { id, legal_hold, legal_holds }, onChanged }: { recording: CallRecording, onChanged: () => void }): VNode {
  const mayRelease = can(useApp().session, 'Recordings/ReleaseLegalHold');
  const change = (request: () => Promise<unknown>): Promise<void> => withErrorToast(request).then(onChanged);
  async function setHold(): Promise<void> {
    const form = await showForm({ title: player.setLegalHold, action: player.setLegalHold, fields: [{ name: 'reason', label: player.reason, max: REASON_LENGTH_MAX }] });
    if (form) await change(() => rpc('Recordings/SetLegalHold', { id, reason: form.reason }));
  }
  async function releaseHold(reason: string): Promise<void> {
    const isConfirmed = await confirmAction({ title: player.releaseLegalHold, action: player.releaseLegalHold, text: player.releaseWarning, danger: true });
    if (isConfirmed) await change(() => rpc('Recordings/ReleaseLegalHold', { id, reason }));
  }
  async function remove(): Promise<void> {
    const isConfirmed = await confirmAction({ title: player.deleteRecording, action: common.delete, text: player.deleteWarning, danger: true });
    if (isConfirmed) await change(() => rpc('Recordings/DeleteRecording', { id }));
  }
  // A hold on a customer, an agent or a period covers other recordings too, so it is released on the retention page.
  const ownHolds = legal_holds.filter((hold) => !Number(hold.hold_id));
  // A worker of the previous release reports only the text of its one hold, which an empty reason releases.
  const reasons = legal_hold && !legal_holds.length ? [''] : ownHolds.map((hold) => hold.reason);
  return (
    <MenuButton icon="more" label={`${common.actions}: ${player.recording}`} items={() => [
      { label: player.setLegalHold, onSelect: setHold },
      ...reasons.map((reason) => mayRelease && ({ label: `${player.releaseLegalHold}: ${reason || legal_hold}`, onSelect: () => releaseHold(reason) })),
      ...legal_hold ? [] : [{ label: player.deleteRecording, onSelect: remove, danger: true }],
    ]} />
  );
}

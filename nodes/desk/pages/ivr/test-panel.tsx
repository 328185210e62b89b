// The test mode: the settings of a simulated call, a keypad, a field for a spoken sentence, and what the caller hears.
import { Fragment, type VNode } from 'preact';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { Keypad } from '../agent/keypad.tsx';
import type { FlowTestEvent, TestFlowReply } from '../api/types.ts';
import { asList, asMapping, asText, ownValue } from '../config/values.ts';
import { loadAudio } from '../prompts/prompt-audio.ts';
import type { PromptContent } from '../prompts/prompt-content.ts';
import { useApp } from '../shell/app-context.ts';
import { Button } from '../ui/button.tsx';
import { errorMessage } from '../ui/errors.tsx';
import { Field, Options, TextField } from '../ui/field.tsx';
import { useFlowEditor, type FlowEditor } from './flow-editor-state.ts';
import { valueOf } from './flow-model.ts';
import { MatchExplanation, describeRecognition, describeSlotValue } from './match-explanation.tsx';
import { describePrompt, promptVersion } from './step-descriptions.ts';
import type { TestCall, TestInput } from './test-call.ts';
import { t } from './test-messages.ts';

const SENTENCE_CHARS_MAX = 500;

export function TestPanel({ call }: { call: TestCall }): VNode {
  const editor = useFlowEditor();
  const { session } = useApp();
  const [caller, setCaller] = useState('');
  const attached = editor.list('Number').filter((other) => asMapping(other['route'])['flow'] === editor.flow.name);
  const [typedNumber, setNumber] = useState<string>();
  const number = typedNumber ?? attached[0]?.name ?? '';
  const [forwardedFrom, setForwardedFrom] = useState('');
  const [at, setAt] = useState('');
  const [playsAudio, setPlaysAudio] = useState(true);
  const { reply, errors, failure } = call;
  const log = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    log.current?.scrollTo(0, log.current.scrollHeight);
    // The controls change with the state of the call, which can remove the one that had the focus.
    const panel = log.current?.parentElement;
    const next = panel?.querySelector<HTMLElement>(reply?.awaits ? '[role="log"] ~ * :is(button, input, select)' : '[type="submit"]');
    if (document.activeElement === document.body) next?.focus({ preventScroll: true });
  }, [reply]);
  return (
    <section class="card ivr-test" aria-label={t.title}>
      <h2>{t.title}</h2>
      <form class="stack" onSubmit={(event) => {
        event.preventDefault();
        call.start({ caller: caller.trim(), number: number.replace(/[\s()/-]/g, ''), forwarded_from: forwardedFrom.trim(), at });
      }}>
        <div class="ivr-branch-fields" hidden={Boolean(reply?.awaits)}>
          <TextField label={t.callerId} type="tel" maxLength={32} placeholder={t.anonymous} value={caller} onChange={setCaller} />
          <TextField label={t.dialled} type="tel" maxLength={32} value={number} onChange={setNumber} />
          <TextField label={t.forwardedFrom} type="tel" maxLength={32} placeholder={t.notForwarded} value={forwardedFrom} onChange={setForwardedFrom} />
          <TextField label={t.time} help={t.timeHelp(session.zone || 'UTC')} type="datetime-local" value={at} onChange={setAt} />
        </div>
        <div class="buttons">
          {reply?.awaits
            ? <Button key="stop" variant="danger" icon="hangUp" onClick={call.stop}>{t.hangUp}</Button>
            : <Button key="start" type="submit" variant="primary" icon="phone">{reply ? t.restart : t.start}</Button>}
          <label class="checkbox"><input type="checkbox" checked={playsAudio} onChange={(event) => setPlaysAudio(event.currentTarget.checked)} />{t.playAudio}</label>
        </div>
      </form>
      {errors && <p class="error-box" role="alert">{t.fixErrors} {[...errors].filter(([path]) => !path.startsWith('steps[')).map(([, message]) => message).join(' ')}</p>}
      {failure && <p class="error-box" role="alert">{failure}</p>}
      <div ref={log} class="ivr-log" role="log" aria-label={t.log} tabIndex={0}>
        {reply?.events.map((event, index) => (
          <Fragment key={index}>
            <p data-kind={event.kind}>{describeEvent(editor, event)}</p>
            {event.kind === 'speech' && <MatchExplanation event={event} later={reply.events.slice(index + 1)} />}
          </Fragment>
        ))}
        {/* A desk server of the previous release sends no notices. */}
        {(reply as Partial<TestFlowReply> | undefined)?.notices?.map((notice) => <p key={notice} class="warning-box">{notice}</p>)}
        {!reply && <p class="muted">{t.introduction}</p>}
        {reply && !reply.awaits && !['queued', 'ended'].includes(reply.events.at(-1)?.kind ?? '') && <p>{t.timeLimit}</p>}
      </div>
      {reply && playsAudio && <CallAudio events={reply.events} first={call.firstNewEvent} />}
      {reply?.awaits === 'dtmf' && (
        <>
          {reply.accepts_speech && <SentenceForm send={call.send} isWaiting={call.isWaiting} />}
          <Keypad onKey={(dtmf) => call.send({ dtmf })} />
          <Button icon="clock" onClick={() => call.send({})}>{t.pressNothing}</Button>
        </>
      )}
      {(reply?.awaits === 'lookup' || reply?.awaits === 'bot') && <ResultForm key={reply.events.length} reply={reply} send={call.send} />}
      {reply && reply.variables.length > 0 && (
        <dl class="details" aria-label={t.variables}>{reply.variables.map(({ name, value }) => [<dt key={name}>{name}</dt>, <dd key={`${name} value`}>{value}</dd>])}</dl>
      )}
    </section>
  );
}

/** Returns the value of a part that is read aloud, which has the form `=FORMAT:VALUE`. */
function spokenValue(part: string): string | undefined {
  const [, format, value] = /^=(\w+):(.*)$/s.exec(part) ?? [];
  return format === 'digits' ? [...value ?? ''].join(' ') : value;
}

function describePart(editor: FlowEditor, part: string, language: string): string {
  // A part that begins with `@` is the voicemail that the caller has just recorded.
  if (part.startsWith('@')) return t.ownVoicemail;
  const value = spokenValue(part);
  if (part.startsWith('=say:')) return value ?? '';
  return part === 'beep' ? t.beep : value === undefined ? describePrompt(editor, part, language) : describeSlotValue(value);
}

function describeEvent(editor: FlowEditor, { kind, detail, prompts, language, recognition }: FlowTestEvent): string {
  switch (kind) {
    case 'prompts': return prompts.map((part) => describePart(editor, part, language)).join(' ');
    case 'dtmf': return t.pressed(detail);
    case 'speech': return `${t.said(detail)} ${describeRecognition(recognition)}`;
    case 'timeout': return t.timeout;
    case 'wait': return t.pause;
    case 'lookup': return detail ? t.lookupSucceeded : t.lookupFailed;
    case 'bot': return detail ? t.botDecided(detail) : t.botFailed;
    case 'voicemail': return t.voicemail;
    case 'no-answer': return t.noAnswer(/^[+\d]|:/.test(detail) ? detail : editor.names.agent(detail));
    case 'queued': return t.queued(editor.names.queue(detail));
    case 'ended': return detail === 'will be called back' ? t.calledBack : t.ended;
    default: return `${kind} ${detail}`;
  }
}

/** Plays the prompts of the events from `first` on, one after another. The next input interrupts them, as it does in a real call. */
function CallAudio({ events, first }: { events: FlowTestEvent[], first: number | undefined }): VNode {
  const editor = useFlowEditor();
  const player = useRef<HTMLAudioElement>(null);
  const [problem, setProblem] = useState('');
  useEffect(() => {
    const audio = player.current;
    if (!audio) return undefined;
    const clips = events.slice(first ?? events.length).flatMap(({ prompts, language }) => prompts.flatMap((part) => {
      const [text, version] = [spokenValue(part), promptVersion(editor, part, language)];
      const content: PromptContent | undefined = text === undefined ? version : { text };
      return content ? [{ content, language: version?.language || language || editor.defaultLanguage }] : [];
    }));
    let isCurrent = true;
    async function playNext(): Promise<void> {
      const clip = clips.shift();
      const wav = clip && await loadAudio(clip.content, clip.language).catch((error: unknown) => setProblem(errorMessage(error)));
      if (!clip || !isCurrent || !audio) return;
      if (!wav) return playNext();
      URL.revokeObjectURL(audio.src);
      audio.src = URL.createObjectURL(wav);
      await audio.play().catch(() => undefined);
    }
    setProblem('');
    audio.onended = audio.onerror = () => void playNext();
    void playNext();
    return () => {
      isCurrent = false;
      audio.pause();
    };
  // eslint-disable-next-line react-hooks/exhaustive-deps -- only new events start playback
  }, [events]);
  return <><audio ref={player} hidden />{problem && <p class="warning-box">{t.noAudio} {problem}</p>}</>;
}

/** Sends a typed sentence, which the server matches as if the speech-to-text engine had returned it. */
function SentenceForm({ send, isWaiting }: Pick<TestCall, 'send' | 'isWaiting'>): VNode {
  const [text, setText] = useState('');
  return (
    <form class="ivr-sentence" onSubmit={(event) => {
      event.preventDefault();
      if (text.trim()) send({ say: text.trim() });
      setText('');
    }}>
      <TextField label={t.sentence} value={text} maxLength={SENTENCE_CHARS_MAX} autocomplete="off" onChange={setText} />
      <Button type="submit" icon="talk" aria-busy={isWaiting}>{t.say}</Button>
    </form>
  );
}

/** Asks what an HTTP lookup or a voice bot returns, because the test contacts neither. */
function ResultForm({ reply: { awaits, current_step: position }, send }: { reply: TestFlowReply, send: (input: TestInput) => void }): VNode {
  const steps = asList(useFlowEditor().find('Flow', position?.flow ?? '')?.['steps']);
  const step = steps[(position?.step ?? 0) - 1];
  const checkedValues = (name: string): string => [...new Set(steps.flatMap((other) => asList(ownValue(asMapping(asMapping(valueOf(other, 'when'))['kept']), name))).map(asText))].join(', ');
  const names = awaits === 'bot' ? asList(valueOf(step, 'keep')).map(asText) : Object.keys(asMapping(valueOf(step, 'keep')));
  const intents = Object.keys(asMapping(valueOf(step, 'intents')));
  return (
    <form class="stack" onSubmit={(event) => {
      event.preventDefault();
      const form = new FormData(event.currentTarget);
      const variables = names.map((name) => ({ name, value: String(form.get(`variable ${name}`)) })).filter(({ value }) => value);
      send({ variables, intent: String(form.get('intent') ?? '') });
    }}>
      <p class="info-box">{awaits === 'bot' ? t.enterBotResult : t.enterLookupResult}</p>
      {intents.length > 0 && <Field label={t.intent}>{(attributes) => <select {...attributes} name="intent"><Options options={intents.map((name) => [name, name])} /></select>}</Field>}
      {names.map((name) => (
        <Field key={name} label={name} help={checkedValues(name) && t.checkedValues(checkedValues(name))}>
          {(attributes) => <input {...attributes} name={`variable ${name}`} maxLength={256} autocomplete="off" />}
        </Field>
      ))}
      <p class="buttons"><Button type="submit" variant="primary">{t.returnResult}</Button><Button onClick={() => send({})}>{t.fail}</Button></p>
    </form>
  );
}

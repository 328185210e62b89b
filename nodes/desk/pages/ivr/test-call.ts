// A simulated call through the draft. The server keeps no state, so each input repeats the call from its start.
import { useRef, useState } from 'preact/hooks';
import { rpc, type Request } from '../api/client.ts';
import type { FlowTestInput, TestFlowReply } from '../api/types.ts';
import { fieldErrorsOf } from '../config/server-errors.ts';
import { validateDocument, type FieldErrors } from '../config/validation.ts';
import { errorMessage } from '../ui/errors.tsx';
import type { FlowEditor } from './flow-editor-state.ts';
import { findProblems } from './flow-problems.ts';
import { draftsToSave } from './related-documents.ts';

export type TestInput = Request<FlowTestInput>;

interface Result {
  /** The drafts that were tested. Any change to them ends the call. */
  drafts: readonly unknown[];
  reply?: TestFlowReply;
  /** The number of events that the previous input had already caused. */
  firstNewEvent?: number;
  errors?: FieldErrors;
  failure?: string;
}

export interface TestCall extends Omit<Result, 'drafts'> {
  /** `at` is a date and time in the contact centre's time zone, or empty for now. */
  start: (caller: string, at: string) => void;
  send: (input: TestInput) => void;
  stop: () => void;
}

export function useTestCall(editor: FlowEditor): TestCall {
  const { draft } = editor.document;
  const drafts = [draft, editor.related];
  const [result, setResult] = useState<Result>();
  // Keys may be pressed faster than replies arrive, and only the reply to the latest request counts.
  const request = useRef<{ caller: string, at: string, inputs: TestInput[] } | undefined>(undefined);
  const current = result?.drafts.every((tested, index) => tested === drafts[index]) ? result : undefined;

  async function run(sent: NonNullable<typeof request.current>): Promise<void> {
    const previous = request.current;
    request.current = sent;
    const errors = new Map([...validateDocument(draft), ...findProblems(draft, (name) => editor.find('Prompt', name))]);
    if (errors.size) return setResult({ drafts, errors });
    const documents = [draft, ...draftsToSave(editor.related, editor.steps).map((entry) => entry.draft)];
    try {
      const reply = await rpc('Flows/TestFlow', { ...sent, flow: draft.name, files: [{ name: 'text', text: JSON.stringify(documents) }] });
      if (request.current !== sent) return;
      if (reply.errors.length) setResult({ drafts, errors: fieldErrorsOf(reply.errors, draft) });
      else setResult((last) => ({ drafts, reply, firstNewEvent: sent.inputs.length ? last?.reply?.events.length : 0 }));
    } catch (error) {
      if (request.current !== sent) return;
      request.current = previous;
      setResult({ drafts, reply: sent.inputs.length ? current?.reply : undefined, failure: errorMessage(error) });
    }
  }

  return {
    ...current,
    start: (caller, at) => run({ caller, at, inputs: [] }),
    send: (input) => request.current && run({ ...request.current, inputs: [...request.current.inputs, input] }),
    stop() {
      request.current = undefined;
      setResult(undefined);
    },
  };
}

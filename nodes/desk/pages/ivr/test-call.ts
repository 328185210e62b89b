// A simulated call through the draft. The server keeps no state, so each input repeats the call from its start.
import { useRef, useState } from 'preact/hooks';
import { rpc, type Request } from '../api/client.ts';
import type { FlowTestInput, TestFlowReply, TestFlowRequest } from '../api/types.ts';
import { fieldErrorsOf } from '../config/server-errors.ts';
import type { FieldErrors } from '../config/validation.ts';
import { errorMessage } from '../ui/errors.tsx';
import type { Documents } from './flow-documents.ts';
import type { FlowEditor } from './flow-editor-state.ts';

/** The server waits up to two seconds for the embeddings of a changed menu, so this many requests take half a minute. */
const LOADING_REQUESTS_MAX = 15;

export type TestInput = Request<FlowTestInput>;

/** `at` is a date and time in the contact centre's time zone, or empty for now. */
type CallSettings = Pick<TestFlowRequest, 'caller' | 'number' | 'forwarded_from' | 'at'>;

interface Result {
  /** The documents that were tested. Any change to them ends the call. */
  tested: Documents;
  reply?: TestFlowReply;
  /** The number of events that the previous input had already caused. */
  firstNewEvent?: number;
  errors?: FieldErrors;
  failure?: string;
}

export interface TestCall extends Omit<Result, 'tested'> {
  /** Whether a reply is pending. Matching by meaning can take seconds the first time. */
  isWaiting: boolean;
  start: (settings: CallSettings) => void;
  send: (input: TestInput) => void;
  stop: () => void;
}

const isLoading = ({ events }: TestFlowReply): boolean => events.some(({ explanation }) => explanation?.meaning === 'MEANING_STATUS_LOADING');

export function useTestCall({ draft, flow }: FlowEditor): TestCall {
  const tested = draft.edited;
  const [result, setResult] = useState<Result>();
  const [pending, setPending] = useState(0);
  // Keys may be pressed faster than replies arrive, and only the reply to the latest request counts.
  const request = useRef<CallSettings & { inputs: TestInput[] } | undefined>(undefined);
  const current = result?.tested === tested ? result : undefined;

  async function run(sent: NonNullable<typeof request.current>): Promise<void> {
    const previous = request.current;
    request.current = sent;
    const errors = draft.problems('publish');
    if (errors.size) return setResult({ tested, errors });
    setPending((count) => count + 1);
    try {
      const body = { ...sent, flow: flow.name, files: [{ name: 'text', text: JSON.stringify([...draft.changes.values()]) }] };
      let reply = await rpc('Flows/TestFlow', body);
      for (let count = 1; count < LOADING_REQUESTS_MAX && isLoading(reply) && request.current === sent; count++) reply = await rpc('Flows/TestFlow', body);
      if (request.current !== sent) return;
      if (reply.errors.length) setResult({ tested, errors: fieldErrorsOf(reply.errors, flow) });
      else setResult((last) => ({ tested, reply, firstNewEvent: sent.inputs.length ? last?.reply?.events.length : 0 }));
    } catch (error) {
      if (request.current !== sent) return;
      request.current = previous;
      setResult({ tested, reply: sent.inputs.length ? current?.reply : undefined, failure: errorMessage(error) });
    } finally {
      setPending((count) => count - 1);
    }
  }

  return {
    ...current,
    isWaiting: pending > 0,
    start: (settings) => run({ ...settings, inputs: [] }),
    send: (input) => request.current && run({ ...request.current, inputs: [...request.current.inputs, input] }),
    stop() {
      request.current = undefined;
      setResult(undefined);
    },
  };
}

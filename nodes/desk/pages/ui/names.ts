// Turns identifiers into the display names (titles) that users know. Every page uses this module, whatever the user's role.
import { useContext, useMemo } from 'preact/hooks';
import { hasScope } from '../api/client.ts';
import { documentTitles } from '../api/document-titles.ts';
import { allQueueTitles } from '../api/session-queues.ts';
import { locale } from '../i18n.ts';
import { AppContext, loginName } from '../shell/app-context.ts';
import { useChanges } from './hooks.ts';

export type Choices = readonly (readonly [value: string, label: string])[];

/** Each function returns the identifier until the display name has been loaded, and if there is none. */
export interface Names {
  /** `kind` is written as in documents, such as `Team`, `Skill`, `Flow` or `Number`. */
  of: (kind: string, name: string) => string;
  agent: (name: string) => string;
  queue: (name: string) => string;
  /** The tenant's voice queues, sorted by display name. It is empty in a dialog of `showDialog`. */
  queues: Choices;
  /** Returns the result of `build` once the display names that it uses have been loaded, for an export. It calls `build` repeatedly. */
  complete: <Result>(build: () => Result) => Promise<Result>;
}

const collator = new Intl.Collator(locale, { numeric: true });

/** Returns the display names, and renders the component again when more have been loaded. It also works in a dialog of `showDialog`. */
export function useNames(): Names {
  const app = useContext(AppContext);
  if (app) documentTitles.setUser(loginName(app.session));
  // The live updates contain no agents for an auditor, or for a custom role without live calls.
  const hasLiveAgents = app && app.session.role !== 'auditor' && hasScope(app.session, 'calls:read');
  const [agentTitles, queueTitles] = [hasLiveAgents ? app.live.titles : undefined, app && allQueueTitles(app.session)];
  const voiceQueues = app?.session.queues;
  const changes = useChanges(agentTitles) + useChanges(documentTitles);

  return useMemo(() => {
    // The session has the queues, and live updates have the agents, so those need no further request.
    const of = (kind: string, name: string): string => {
      if (kind === 'Agent' && agentTitles) return agentTitles.of(name);
      if (kind === 'Queue' && queueTitles && Object.hasOwn(queueTitles, name)) return queueTitles[name] || name;
      return documentTitles.of(kind, name);
    };
    const complete: Names['complete'] = async (build) => {
      await agentTitles?.complete(build);
      return documentTitles.complete(build);
    };
    let queues: Choices | undefined;
    return {
      of, complete,
      agent: (name) => of('Agent', name),
      queue: (name) => of('Queue', name),
      get queues() {
        return queues ??= Object.keys(voiceQueues ?? {}).map((name) => [name, of('Queue', name)] as const).sort((one, other) => collator.compare(one[1], other[1]));
      },
    };
  // eslint-disable-next-line react-hooks/exhaustive-deps -- a new object tells callers' memos that the display names have changed
  }, [agentTitles, queueTitles, changes]);
}

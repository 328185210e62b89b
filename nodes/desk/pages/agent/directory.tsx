// The directory of colleagues, queues and numbers.
import type { RefObject, VNode } from 'preact';
import { useState } from 'preact/hooks';
import { decimalCallId, rpc } from '../api/client.ts';
import type { DeskAgent } from '../api/types.ts';
import { useApp } from '../shell/app-context.ts';
import { Button } from '../ui/button.tsx';
import { withErrorToast } from '../ui/errors.tsx';
import { common } from '../ui/messages.ts';
import { isWithCaller, StateBadge, StateTimer } from './agent-state.tsx';
import { findTargets, type DialTarget, type Handover } from './dial-targets.ts';
import { dispositionDrafts } from './disposition-drafts.ts';
import { t } from './messages.ts';
import { phoneTexts } from './phone-messages.ts';

/** The maximum number of entries listed. Users find the rest by searching. */
const ENTRIES_MAX = 40;

type Action = Handover | 'call';

interface DirectoryProps {
  agent: DeskAgent | undefined;
  /** Set while the agent is choosing the target of a transfer or consultation. */
  handover: Handover | undefined;
  onFinished: () => void;
  searchField: RefObject<HTMLInputElement | null>;
}

export function Directory({ agent, handover, onFinished, searchField }: DirectoryProps): VNode {
  const { session, live, phone } = useApp();
  const [search, setSearch] = useState('');
  const targets = findTargets(search, handover, session, live.agents.values());

  function actionsFor({ target }: DialTarget): Action[] {
    if (!isWithCaller(agent)) return phone?.state === 'ready' ? ['call'] : [];
    if (agent?.state === 'consulting') return [];
    return handover ? [handover] : target.queue ? ['transfer'] : ['transfer', 'consult'];
  }

  function finish(): void {
    setSearch('');
    // Remove the focus from the field so that keyboard shortcuts work again.
    searchField.current?.blur();
    onFinished();
  }

  async function perform(action: Action, { target, address }: DialTarget): Promise<void> {
    const call = agent?.calls[0];
    if (action === 'call') {
      phone?.dial(address);
    } else if (call) {
      // The colleague who receives the call should see the complete note.
      await dispositionDrafts(session, live).save(call);
      if (!await withErrorToast(() => rpc('Admin/ActOnCall', { [action]: { call: decimalCallId(call), agent: session.name, target } }))) return;
    }
    finish();
  }

  function onKeyDown({ key }: KeyboardEvent): void {
    if (key === 'Escape') finish();
    const [first] = targets;
    const action = first && actionsFor(first)[0];
    if (key === 'Enter' && action) void perform(action, first);
  }

  return (
    <section class={handover ? 'card agent-directory agent-highlighted' : 'card agent-directory'} aria-label={t.directory}>
      <header class="agent-card-header">
        <h2>{handover ? { transfer: t.transferTo, consult: t.consultWith }[handover] : t.directory}</h2>
        {handover && <Button icon="close" variant="plain" label={common.cancel} onClick={finish} />}
      </header>
      <input ref={searchField} type="search" value={search} placeholder={t.searchDirectory} aria-label={t.searchDirectory} autocomplete="off"
        data-key="/" aria-keyshortcuts="/" onInput={(event) => setSearch(event.currentTarget.value)} onKeyDown={onKeyDown} />
      <ul class="agent-list" tabIndex={0} hidden={!targets.length}>
        {targets.slice(0, ENTRIES_MAX).map((entry) => (
          <li key={entry.key}>
            <span class="agent-list-name">
              {entry.title}
              {entry.agent
                ? <small><StateBadge agent={entry.agent} /><StateTimer agent={entry.agent} /></small>
                : <small>{entry.target.queue ? common.queue : phoneTexts.number}</small>}
            </span>
            {actionsFor(entry).map((action) => action === 'call'
              ? <Button key={action} icon="phone" label={`${phoneTexts.call}: ${entry.title}`} onClick={() => perform(action, entry)} />
              : <Button key={action} label={`${t[action]}: ${entry.title}`} onClick={() => perform(action, entry)}>{t[action]}</Button>)}
          </li>
        ))}
      </ul>
      {!targets.length && <p class="muted">{search.trim() ? common.noMatches : t.noColleagues}</p>}
      {targets.length > ENTRIES_MAX && <p class="muted">{t.searchForMore}</p>}
    </section>
  );
}

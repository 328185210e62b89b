// Broadcast messages from supervisors, shown above every page until they expire or the user dismisses them.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { rpc } from '../api/client.ts';
import { serverTime } from '../api/server-clock.ts';
import type { DeskNotice } from '../api/types.ts';
import { Button } from '../ui/button.tsx';
import { withErrorToast } from '../ui/errors.tsx';
import { formatTimestamp } from '../ui/format.ts';
import { Icon } from '../ui/icon.tsx';
import { useApp, useLiveState } from './app-context.ts';
import { t } from './messages.ts';

const DISMISSED_KEY = 'seen';

const keyOf = (broadcast: DeskNotice): string => `${broadcast.by} ${broadcast.at_ms}`;

export function Broadcasts(): VNode {
  const [{ session }, live] = [useApp(), useLiveState()];
  const [dismissed, setDismissed] = useState(() => sessionStorage.getItem(DISMISSED_KEY)?.split('\n') ?? []);
  const visible = live.broadcasts.filter((broadcast) => broadcast.until_ms > serverTime() && !dismissed.includes(keyOf(broadcast)));
  const dismiss = (broadcast: DeskNotice): void => {
    const all = [...dismissed, keyOf(broadcast)];
    sessionStorage.setItem(DISMISSED_KEY, all.join('\n'));
    setDismissed(all);
  };
  return (
    <ul class="broadcasts" aria-live="polite" aria-label={t.broadcasts} hidden={!visible.length}>
      {visible.map((broadcast) => (
        <li key={keyOf(broadcast)}>
          <Icon name="talk" /><b>{broadcast.text}</b><span>{broadcast.title || broadcast.by}, {formatTimestamp(broadcast.at_ms)}</span>
          {broadcast.by === session.name
            ? <Button variant="plain" onClick={() => withErrorToast(() => rpc('Desk/SetNotice'))}>{t.withdraw}</Button>
            : <Button variant="plain" onClick={() => dismiss(broadcast)}>{t.dismiss}</Button>}
        </li>
      ))}
    </ul>
  );
}

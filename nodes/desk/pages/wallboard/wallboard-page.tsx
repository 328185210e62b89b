// The wallboard, which shows queues and agents to a whole room.
import type { VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { can } from '../api/client.ts';
import { storesUserSettings } from '../api/cluster-version.ts';
import type { LiveView } from '../api/live-view.ts';
import { allQueueTitles } from '../api/session-queues.ts';
import type { ViewOrder } from '../api/types.ts';
import { useApp, useLiveState } from '../shell/app-context.ts';
import { useOpenView } from '../shell/live-views.ts';
import { sectionTitles, t as shell } from '../shell/messages.ts';
import { queueBreaches } from '../supervisor/browser-thresholds.ts';
import { isTeamSupervisor } from '../supervisor/permissions.ts';
import { breachesOf } from '../supervisor/thresholds.ts';
import { Button } from '../ui/button.tsx';
import { showDialog } from '../ui/dialog.tsx';
import { QueryResult } from '../ui/errors.tsx';
import { formatTimeWithSeconds, formatTimestamp } from '../ui/format.ts';
import { useQuery, useRefresh } from '../ui/hooks.ts';
import { Icon } from '../ui/icon.tsx';
import { common } from '../ui/messages.ts';
import { useServerTime } from '../ui/timer.tsx';
import { ZoneName } from '../ui/zone-name.tsx';
import { LinksDialog } from './links-dialog.tsx';
import { t } from './messages.ts';
import { SettingsDialog } from './settings-dialog.tsx';
import { AgentPanel, QueueTile } from './wallboard-panels.tsx';
import { FORMER_THRESHOLDS, chosenQueues, type WallboardSettings } from './wallboard-settings.ts';
import { loadSettings } from './wallboard-store.ts';

/** The limits per page, which keep the text readable from ten metres. Further entries go on more pages, which are shown in rotation. */
const QUEUES_PER_PAGE = 6;
const AGENTS_PER_PAGE = 14;
const PAGE_ROTATION_MS = 15_000;
const RETRY_MS = 5000;

const AGENT_ORDER: ViewOrder[] = [{ column: 'VIEW_COLUMN_STATE', descending: false }, { column: 'VIEW_COLUMN_DURATION', descending: true }];

export default function WallboardPage(): VNode {
  const { session } = useApp();
  const query = useQuery(() => loadSettings(session), [session.name, storesUserSettings(session)]);
  // Nobody stands at a wall display to press the retry button.
  useRefresh({ ...query, isLoading: query.isLoading || query.data !== undefined }, RETRY_MS);
  return query.data ? <Wallboard initial={query.data} /> : <div class="page"><QueryResult query={query}>{() => null}</QueryResult></div>;
}

function Wallboard({ initial }: { initial: WallboardSettings }): VNode {
  const [{ session }, live, nowMs] = [useApp(), useLiveState(), useServerTime()];
  const root = useRef<HTMLDivElement>(null);
  const [settings, setSettings] = useState(initial);
  const [rotations, setRotations] = useState(0);
  useEffect(() => {
    const timer = setInterval(() => setRotations((count) => count + 1), PAGE_ROTATION_MS);
    return () => clearInterval(timer);
  }, []);

  const queuePages = pageCount(live.view('wallboard-queues'), QUEUES_PER_PAGE);
  const agentPages = pageCount(live.view('wallboard-agents'), AGENTS_PER_PAGE);
  const pages = Math.max(queuePages, agentPages);
  const page = rotations % pages;
  // The shorter of the two lists starts again while the longer one continues.
  const chosen = chosenQueues(allQueueTitles(session), settings);
  const queues = useOpenView(live, 'wallboard-queues', {
    table: 'VIEW_TABLE_QUEUES', keys: chosen, offset: (page % queuePages) * QUEUES_PER_PAGE, limit: QUEUES_PER_PAGE,
  }).page;
  const agents = useOpenView(live, 'wallboard-agents', {
    table: 'VIEW_TABLE_AGENTS', queues: chosen, logged_in: true, order_by: AGENT_ORDER, offset: (page % agentPages) * AGENTS_PER_PAGE, limit: AGENTS_PER_PAGE,
  }).page;
  const tiles = queues?.queues ?? [];
  const thresholds = settings.thresholds ?? (storesUserSettings(session) ? undefined : FORMER_THRESHOLDS);

  async function editSettings(): Promise<void> {
    const edited = await showDialog<WallboardSettings>((close) => <SettingsDialog session={session} initial={settings} onClose={close} />);
    if (edited) setSettings(edited);
  }
  const manageLinks = (): Promise<unknown> => showDialog((close) => <LinksDialog settings={settings} onClose={() => close()} />);
  const toggleFullScreen = (): Promise<void> | undefined => document.fullscreenElement ? document.exitFullscreen() : root.current?.requestFullscreen();

  return (
    <div ref={root} class="wallboard">
      <div class="wallboard-layout">
        <header>
          <h1>{sectionTitles.wallboard}</h1>
          <p class="wallboard-clock">{formatTimestamp(Date.now())} <ZoneName /></p>
          {!live.isFresh && live.updatedAtMs > 0 && (
            <p class="banner" role="alert"><Icon name="warning" /><span>{shell.connectionLost} {formatTimeWithSeconds(live.updatedAtMs)}</span></p>
          )}
          {pages > 1 && <p class="muted">{page + 1} / {pages}</p>}
          {can(session, 'Desk/SetScreen') && !isTeamSupervisor(session) && <Button icon="monitor" variant="plain" onClick={manageLinks}>{t.links}</Button>}
          <Button icon="settings" variant="plain" onClick={editSettings}>{t.settings}</Button>
          {document.fullscreenEnabled && <Button icon="fullScreen" variant="plain" shortcut="f" onClick={toggleFullScreen}>{t.fullScreen}</Button>}
        </header>
        <div class="wallboard-tiles" data-count={tiles.length}>
          {tiles.map((queue) => <QueueTile key={queue.name} queue={queue} breaches={thresholds ? queueBreaches(queue, thresholds, nowMs) : breachesOf(queue)} nowMs={nowMs} />)}
          {!tiles.length && <p class="muted" role="status">{queues ? t.noQueues : common.loading}</p>}
        </div>
        <AgentPanel page={agents} />
      </div>
    </div>
  );
}

function pageCount({ page }: LiveView, pageSize: number): number {
  return Math.max(1, Math.ceil((page?.total ?? 0) / pageSize));
}

// Loads and shows a section, and recovers if the desk server was unreachable or no longer has this release's files.
import type { ComponentType, VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { Button } from '../ui/button.tsx';
import { common } from '../ui/messages.ts';
import { useApp } from './app-context.ts';
import { t } from './messages.ts';
import type { Section } from './sections.ts';

const RELOADED_AT_KEY = 'reloaded-at';
/** The minimum time between automatic reloads, which prevents a loop while servers of two releases share a load balancer. */
const RELOAD_INTERVAL_MS = 10_000;

const loadedPages = new Map<Section, ComponentType>();

function isServerReachable(): Promise<boolean> {
  return fetch('/').then((response) => response.ok, () => false);
}

/** Reloads the page, because browsers do not retry a failed import. It returns false if it has just done so. */
function reloadIfPossible(): boolean {
  if (Date.now() - Number(sessionStorage.getItem(RELOADED_AT_KEY)) < RELOAD_INTERVAL_MS) return false;
  sessionStorage.setItem(RELOADED_AT_KEY, String(Date.now()));
  location.reload();
  return true;
}

export function SectionView({ section }: { section: Section }): VNode {
  const { phone, live } = useApp();
  const [Page, setPage] = useState(() => loadedPages.get(section));
  const [failure, setFailure] = useState<'outage' | 'missing'>();
  useEffect(() => {
    let isShown = true;
    section.load().then((module) => {
      loadedPages.set(section, module.default);
      setPage(() => module.default);
    }, async () => {
      if (!await isServerReachable()) return setFailure('outage');
      // A reload interrupts the audio for a moment, so during a call the user decides.
      if (isShown && (phone?.call || !reloadIfPossible())) setFailure('missing');
    });
    return () => { isShown = false; };
  }, [section, phone]);
  useEffect(() => {
    if (failure !== 'outage') return undefined;
    let isShown = true;
    const recover = async (): Promise<void> => {
      if (live.isFresh && !phone?.call && await isServerReachable() && isShown) reloadIfPossible();
    };
    live.addEventListener('change', recover);
    return () => {
      isShown = false;
      live.removeEventListener('change', recover);
    };
  }, [failure, live, phone]);
  if (Page) return <Page />;
  return (
    <div class="page">
      {failure
        ? <p class="error-box" role="alert"><span>{failure === 'outage' && !phone?.call ? t.retrying : t.sectionFailed}</span><Button onClick={() => location.reload()}>{common.reload}</Button></p>
        : <p class="muted" role="status">{common.loading}</p>}
    </div>
  );
}

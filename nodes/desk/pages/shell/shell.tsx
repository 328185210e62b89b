// The frame around a logged-in user's pages.
import type { VNode } from 'preact';
import { useEffect, useMemo } from 'preact/hooks';
import { changeAgent } from '../agent/agent-state.tsx';
import { isWithCaller } from '../api/agent-states.ts';
import { rpc } from '../api/client.ts';
import { confirmAction } from '../ui/dialog.tsx';
import { WALLBOARD_ROLE, useApp, useLiveState } from './app-context.ts';
import { Header } from './header.tsx';
import { sectionTitles, t } from './messages.ts';
import { useRoute } from './router.ts';
import { SectionView } from './section-view.tsx';
import { SECTIONS } from './sections.ts';
import { confirmDiscard, hasUnsavedChanges } from './unsaved-changes.ts';

export function Shell({ onLoggedOut }: { onLoggedOut: () => void }): VNode {
  const [{ session, phone }, live, [wanted]] = [useApp(), useLiveState(), useRoute().path];
  const sections = SECTIONS.filter((section) => section.isAvailable(session, live.agents.get(session.name)));
  const home = sections.find(({ id }) => id === 'setup' && session.needs_setup) ?? sections[0];
  const section = sections.find(({ id, formerId = id }) => id === wanted || formerId === wanted) ?? home;
  // The same element is not rendered again, so a live update costs nothing on the pages that do not show it.
  const view = useMemo(() => section && <SectionView key={section.id} section={section} />, [section]);
  useEffect(() => {
    document.title = section ? `${sectionTitles[section.id]} – Cordboard` : 'Cordboard';
  }, [section]);

  async function logOut(): Promise<void> {
    if (hasUnsavedChanges() && !await confirmDiscard()) return;
    const agent = live.agents.get(session.name);
    if (isWithCaller(agent) && phone?.call && !await confirmAction({ title: t.logOut, action: t.logOut, text: t.logOutInCall, danger: true })) return;
    // Log the agent out too, so that no calls are offered to an unattended desk.
    if (agent && agent.state !== 'logged-out') await changeAgent(agent.name, 'LOG_OUT').catch(() => undefined);
    await rpc('Desk/EndSession').catch(() => undefined);
    onLoggedOut();
  }

  return (
    <div class={!live.isFresh && live.updatedAtMs ? 'shell stale' : 'shell'} data-section={section?.id}>
      {session.role !== WALLBOARD_ROLE && <Header sections={sections} current={section} onLogOut={logOut} />}
      <main id="main" tabIndex={-1}>{view}</main>
    </div>
  );
}

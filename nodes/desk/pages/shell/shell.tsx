// The frame around a logged-in user's pages.
import type { VNode } from 'preact';
import { useEffect, useMemo } from 'preact/hooks';
import { WALLBOARD_ROLE, useApp, useLiveState } from './app-context.ts';
import { Header } from './header.tsx';
import { logOut } from './log-out.ts';
import { sectionTitles, t } from './messages.ts';
import { useRoute } from './router.ts';
import { SectionView } from './section-view.tsx';
import { SECTIONS } from './sections.ts';

export function Shell({ onLoggedOut }: { onLoggedOut: () => void }): VNode {
  const [app, live, [wanted]] = [useApp(), useLiveState(), useRoute().path];
  const { session } = app;
  const sections = SECTIONS.filter((section) => section.isAvailable(session, live.agents.get(session.name)));
  const home = sections.find(({ id }) => id === 'setup' && session.needs_setup) ?? sections[0];
  const section = sections.find(({ id, formerId = id }) => id === wanted || formerId === wanted) ?? home;
  // The same element is not rendered again, so a live update costs nothing on the pages that do not show it.
  const view = useMemo(() => section && <SectionView key={section.id} section={section} />, [section]);
  useEffect(() => {
    document.title = section ? `${sectionTitles[section.id]} – Cordboard` : 'Cordboard';
  }, [section]);

  return (
    <div class={!live.isFresh && live.updatedAtMs ? 'shell stale' : 'shell'} data-section={section?.id}>
      {session.role !== WALLBOARD_ROLE && <Header sections={sections} current={section} onLogOut={() => logOut(app, onLoggedOut)} />}
      <main id="main" tabIndex={-1}>{view ?? <div class="page"><p class="info-box">{t.noSections}</p></div>}</main>
    </div>
  );
}

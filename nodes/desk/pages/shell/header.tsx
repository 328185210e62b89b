// The header of every page: navigation, connection status, the user menu and banners.
import type { VNode } from 'preact';
import { PreviewBanner } from '../agent/campaign-preview.tsx';
import { PhoneBanner } from '../agent/phone-banner.tsx';
import { worksWithText } from '../api/agent-states.ts';
import { showChangePasswordDialog } from '../passwords/password-dialogs.tsx';
import { MonitoringBar } from '../supervisor/monitoring-bar.tsx';
import { Button } from '../ui/button.tsx';
import { formatTimeWithSeconds } from '../ui/format.ts';
import { Icon } from '../ui/icon.tsx';
import { lazy } from '../ui/lazy.tsx';
import { MenuButton } from '../ui/menu.tsx';
import { ZoneName } from '../ui/zone-name.tsx';
import { useApp, useLiveState } from './app-context.ts';
import { Broadcasts } from './broadcasts.tsx';
import { t } from './messages.ts';
import { Navigation } from './navigation.tsx';
import { chooseShortcuts, chooseTheme } from './preferences.ts';
import { canMonitor, MANUAL_PAGES, type Section } from './sections.ts';
import { SessionWarning } from './session-warning.tsx';

const AlertBanner = lazy(() => import('../supervisor/alert-banner.tsx'));
const ConversationBanner = lazy(() => import('../conversations/conversation-banner.tsx'));
const QuickFind = lazy(() => import('../quick-find/quick-find.tsx'));

export function Header({ sections, current, onLogOut }: { sections: Section[], current: Section | undefined, onLogOut: () => void }): VNode {
  const [{ session }, live] = [useApp(), useLiveState()];
  const userName = session.title || session.name;
  return (
    <header class="app-header">
      <Button class="skip-link" onClick={() => document.getElementById('main')?.focus()}>{t.skipToContent}</Button>
      <span class="brand">Cordboard</span>
      <Navigation sections={sections} current={current} />
      {session.role !== 'agent' && <QuickFind sections={sections} />}
      <p class={live.isFresh ? 'connection fresh' : 'connection'} role="status">{live.isFresh ? t.live : t.connecting}</p>
      <ZoneName />
      <a class="help-link" href={current ? MANUAL_PAGES[current.id] : '/docs/'} target="_blank" hreflang="en" aria-label={t.help} title={t.help}><Icon name="help" /></a>
      <MenuButton icon="people" variant="plain" class="user-menu" label={userName} items={() => [
        { label: t.changePassword, onSelect: () => showChangePasswordDialog(session) },
        { label: t.theme, onSelect: chooseTheme },
        { label: t.shortcuts, onSelect: chooseShortcuts },
      ]}>{userName}</MenuButton>
      <Button icon="power" variant="plain" class="log-out" label={t.logOut} onClick={onLogOut}>{t.logOut}</Button>
      {!live.isFresh && live.updatedAtMs > 0 && (
        <p class="banner stale-banner" role="alert"><Icon name="warning" /><span>{t.connectionLost} {formatTimeWithSeconds(live.updatedAtMs)}</span></p>
      )}
      <SessionWarning />
      <PhoneBanner />
      <PreviewBanner />
      {worksWithText(live.agents.get(session.name)) && <ConversationBanner isDeskShown={current?.id === 'desk'} />}
      {canMonitor(session) && <><MonitoringBar /><AlertBanner /></>}
      <Broadcasts />
    </header>
  );
}

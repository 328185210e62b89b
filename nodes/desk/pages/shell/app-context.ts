// What every page of a logged-in user shares.
import { createContext } from 'preact';
import { useContext } from 'preact/hooks';
import type { LiveState } from '../api/live-state.ts';
import type { Session } from '../api/types.ts';
import type { Phone } from '../phone/phone.js';
import { useChanges } from '../ui/hooks.ts';

export interface App {
  session: Session;
  live: LiveState;
  /** The browser phone, or undefined if the user has none. */
  phone: Phone | undefined;
  /** Loads the session again, for example after a change of the settings that it contains. */
  refreshSession: () => Promise<void>;
}

/** The role of a wallboard display, which uses a link instead of a login. */
export const WALLBOARD_ROLE = 'screen';

export const AppContext = createContext<App | undefined>(undefined);

/** Returns the name with which a session's user logs in. It is unique across tenants. */
export function loginName({ name, tenant }: Session): string {
  return tenant ? `${name}@${tenant}` : name;
}

export function useApp(): App {
  const app = useContext(AppContext);
  if (!app) throw new Error('useApp was called outside the application shell');
  return app;
}

/** Returns the live state, and renders the component again when it changes. */
export function useLiveState(): LiveState {
  const { live } = useApp();
  useChanges(live);
  return live;
}

/** Returns the browser phone, and renders the component again when its state changes. */
export function usePhone(): Phone | undefined {
  const { phone } = useApp();
  useChanges(phone);
  return phone;
}

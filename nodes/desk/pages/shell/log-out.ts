// Logs the user out, after asking about a call in progress and unsaved work.
import { changeAgent } from '../agent/agent-state.tsx';
import { isWithCaller } from '../api/agent-states.ts';
import { rpc } from '../api/client.ts';
import type { Session } from '../api/types.ts';
import { confirmAction } from '../ui/dialog.tsx';
import { loginName, type App } from './app-context.ts';
import { t } from './messages.ts';
import { confirmDiscard, hasUnsavedChanges } from './unsaved-changes.ts';

/** Returns the beginning of the keys under which the browser stores a user's conversation drafts. */
export function conversationDraftsPrefix(session: Session): string {
  return `conversation-draft ${loginName(session)} `;
}

function hasConversationDraft(session: Session): boolean {
  return Object.keys(localStorage).filter((key) => key.startsWith(conversationDraftsPrefix(session))).some((key) => {
    const { reply = '', note = '', outbox = [] } = JSON.parse(localStorage.getItem(key) ?? '{}') as { reply?: string, note?: string, outbox?: unknown[] };
    return (reply + note).trim() || outbox.length;
  });
}

export async function logOut(app: App, onLoggedOut: () => void): Promise<void> {
  const { session, live, phone } = app;
  if (hasUnsavedChanges() && !await confirmDiscard()) return;
  if (hasConversationDraft(session) && !await confirmAction({ title: t.logOut, action: t.logOut, text: t.logOutWithDraft, danger: true })) return;
  const agent = live.agents.get(session.name);
  if (isWithCaller(agent) && phone?.call && !await confirmAction({ title: t.logOut, action: t.logOut, text: t.logOutInCall, danger: true })) return;
  await endSession(app).catch(() => undefined);
  onLoggedOut();
}

/** Ends the session without asking. It fails if the server could not be told. */
export async function endSession({ session, live }: App): Promise<void> {
  const agent = live.agents.get(session.name);
  // Log the agent out too, so that no calls are offered to an unattended desk.
  if (agent && agent.state !== 'logged-out') await changeAgent(agent.name, 'LOG_OUT').catch(() => undefined);
  await rpc('Desk/EndSession').finally(() => {
    // Drafts contain personal data, and the next user of this computer could read them.
    dispatchEvent(new Event('logout'));
    for (const key of Object.keys(localStorage)) if (key.startsWith(conversationDraftsPrefix(session))) localStorage.removeItem(key);
  });
}

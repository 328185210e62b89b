import type { VNode } from 'preact';
import { rpc } from '../api/client.ts';
import { storesUserSettings } from '../api/cluster-version.ts';
import { useApp } from '../shell/app-context.ts';
import { Button } from '../ui/button.tsx';
import { showDialog } from '../ui/dialog.tsx';
import { withErrorToast } from '../ui/errors.tsx';
import { AlertDialog } from './alert-dialog.tsx';
import { t } from './alert-settings-messages.ts';
import { useBrowserAlertSettings } from './alert-settings.ts';

/** Opens the alert settings of a queue, or of the whole tenant. It loads them first, so that nobody edits an old copy. */
export function AlertSettingsButton({ queue = '', onClosed }: { queue?: string, onClosed?: () => void }): VNode {
  const [{ session }, browser] = [useApp(), useBrowserAlertSettings()];
  async function edit(): Promise<void> {
    const stored = storesUserSettings(session) ? await rpc('Alerts/GetAlertSettings', { queue }) : undefined;
    await showDialog((close) => <AlertDialog session={session} queue={queue} stored={stored} browser={browser} onClose={() => close()} />);
    onClosed?.();
  }
  return <Button icon="bell" onClick={() => withErrorToast(edit)}>{queue ? t.edit : t.alertThresholds}</Button>;
}

// Watches the microphone permission, so that a blocked microphone is noticed before a call arrives.
import type { Phone } from '../phone/phone.js';
import { usePhone } from '../shell/app-context.ts';
import { useChanges, useQuery } from '../ui/hooks.ts';

/** Returns whether the browser phone runs in this tab, rather than in another tab or not at all. */
export function isInThisTab(phone: Phone | undefined): phone is Phone {
  return phone !== undefined && phone.state !== 'off' && phone.state !== 'elsewhere';
}

/** Not every browser supports this query. */
async function queryPermission(): Promise<PermissionStatus | undefined> {
  return navigator.permissions.query({ name: 'microphone' }).catch(() => undefined);
}

/** Returns true if calls would ring in this tab although the browser blocks its microphone. */
export function useMicrophoneDenied(): boolean {
  const [phone, permission] = [usePhone(), useQuery(queryPermission, []).data];
  useChanges(permission);
  return isInThisTab(phone) && permission?.state === 'denied';
}

// The messages between the phone's frame and the host, which is the web application that embeds it.
//
// The frame posts `Hello` to its parent, and the host's script answers with `Welcome` and a message port. All other messages use that port.
import type { CordboardPhone, PhoneEvents } from './cordboard-phone.d.ts';

export type Hello = 'cordboard-hello';

export interface Welcome {
  type: 'cordboard-welcome';
  /** The items that the host stores for the frame. */
  storage: Record<StorageArea, Record<string, string>>;
}

export type StorageArea = 'localStorage' | 'sessionStorage';

/** The methods that the frame executes. */
export type Commands = Omit<CordboardPhone, 'state' | 'on' | 'destroy'>;

export type FrameEvents = Omit<PhoneEvents, 'error'>;

export type HostMessage =
  | { type: 'command', id: number, name: keyof Commands, values: unknown[] }
  /** Another tab has changed an item of the local storage. */
  | { type: 'storage', key: string, value: string | null }
  | { type: 'lock', id: number, outcome: 'granted' | 'unavailable' | 'stolen' }
  /** The user has interacted with the host's page, so the browser may now allow audio. */
  | { type: 'gesture' };

export type FrameMessage =
  | { type: 'result', id: number, value?: unknown, error?: { code: string, message: string } }
  | { type: 'event', name: keyof FrameEvents, detail: FrameEvents[keyof FrameEvents] }
  | { type: 'store', area: StorageArea, key: string, value: string | null }
  | { type: 'lock', id: number, options: Pick<LockOptions, 'ifAvailable' | 'steal'> }
  | { type: 'unlock', id: number };

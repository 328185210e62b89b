// Limits the entry and overflow rules of a queue for chat, SMS or e-mail to what the server accepts; see `channel_settings.rs` in the config crate.
import { createContext } from 'preact';

/** Whether the form is that of a text queue. */
export const TextRulesContext = createContext(false);

export const TEXT_ACTIONS = ['queue', 'move-to', 'add-queue', 'open-tier', 'relax', 'priority', 'boost'];
export const CALL_CONDITIONS = ['caller', 'region', 'forwarded-from', 'estimate-over'];

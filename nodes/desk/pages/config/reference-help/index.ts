import { CONVERSATION_HELP } from './conversations.ts';
import { IVR_HELP } from './ivr.ts';
import { OUTBOUND_HELP } from './outbound.ts';
import { QUALITY_HELP } from './quality.ts';
import { QUEUE_HELP } from './queue.ts';
import { SYSTEM_HELP } from './system.ts';
import { USER_HELP } from './user.ts';

/** Translated help, by `section.key`, for the fields whose English help is their description in the configuration reference. */
export const REFERENCE_HELP = { ...CONVERSATION_HELP, ...IVR_HELP, ...OUTBOUND_HELP, ...QUALITY_HELP, ...QUEUE_HELP, ...SYSTEM_HELP, ...USER_HELP };

// Decides where the application offers to send a text message.
import { can } from '../api/client.ts';
import type { Session } from '../api/types.ts';

/** Returns false for extensions, user names and withheld numbers. The node checks the number exactly. */
export function isExternalNumber(number: string): boolean {
  return /^\+?\d{7,15}$/.test(number);
}

export function canSendSmsTo(session: Session, number: string): boolean {
  return session.has_sms_provider && can(session, 'Sms/SendSms') && isExternalNumber(number);
}

// The rules for login passwords, which the nodes store outside the configuration documents.
import { rpc } from '../api/client.ts';
import { t } from './messages.ts';

/** The nodes enforce the same limits, in Unicode code points. */
export const PASSWORD_LENGTH_MIN = 8;
const PASSWORD_LENGTH_MAX = 128;
/** 32 characters that are hard to confuse, so that each carries five random bits. */
const GENERATED_ALPHABET = 'abcdefghijkmnpqrstuvwxyz23456789';

/** Returns why a new login password would be refused, in the user's language. */
export function passwordProblem(password: string): string | undefined {
  const length = [...password].length;
  if (length < PASSWORD_LENGTH_MIN) return t.tooShort(PASSWORD_LENGTH_MIN);
  return length > PASSWORD_LENGTH_MAX ? t.tooLong(PASSWORD_LENGTH_MAX) : undefined;
}

/** Returns a random password of 80 bits, in four groups that are easy to read aloud. */
export function generatePassword(): string {
  const group = (): string => Array.from(crypto.getRandomValues(new Uint8Array(4)), (byte) => GENERATED_ALPHABET[byte % GENERATED_ALPHABET.length]).join('');
  return Array.from({ length: 4 }, group).join('-');
}

/** Sets the login password of an existing user, and ends that user's sessions. */
export async function setLoginPassword(userName: string, password: string): Promise<void> {
  await rpc('Desk/SetPassword', { name: userName, password });
}

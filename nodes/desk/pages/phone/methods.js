// The SIP methods that the phone supports, and its response to all others (RFC 3261 8.2.1).

/** @import { ServerTransaction } from './types.d.ts' */

const SUPPORTED = ['INVITE', 'ACK', 'CANCEL', 'BYE', 'OPTIONS', 'NOTIFY'];
/** The other methods in the IANA registry. */
const UNSUPPORTED = ['INFO', 'MESSAGE', 'PRACK', 'PUBLISH', 'REFER', 'REGISTER', 'SUBSCRIBE', 'UPDATE'];

/** The value of the Allow header. */
export const ALLOW = SUPPORTED.join(', ');

/** Rejects a request whose method the phone does not support. Returns whether it did. @param {ServerTransaction} transaction */
export function rejectUnsupported(transaction) {
  const { method } = transaction.request;
  if (SUPPORTED.includes(method)) return false;
  if (UNSUPPORTED.includes(method)) transaction.respond(405, 'Method Not Allowed', [['allow', ALLOW]]);
  else transaction.respond(501, 'Not Implemented', [['allow', ALLOW]]);
  return true;
}

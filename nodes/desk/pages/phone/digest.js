// The client side of digest authentication (RFC 3261 section 22, RFC 7616, RFC 8760): parses, selects and answers challenges.

import { splitList, randomToken } from './message.js';
import { hex, md5 } from './md5.js';

/** @import { Challenge, Credentials, Message } from './types.d.ts' */

/** Returns the strongest supported challenge of a 401 response. @param {Message} response */
export function selectChallenge(response) {
  const usable = response.headers.filter(([name]) => name === 'www-authenticate').flatMap(([, value]) => parseChallenge(value));
  return usable.find(({ algorithm }) => algorithm === 'SHA-256') ?? usable[0];
}

/** @param {string} value @returns {Challenge[]} */
function parseChallenge(value) {
  const [, paramList = ''] = /^digest\s(.*)$/i.exec(value) ?? [];
  const params = Object.fromEntries(splitList(paramList).map((item) => {
    const [, name = '', quoted, bare = ''] = /^(\w+)\s*=\s*(?:"(.*)"|(.*))$/.exec(item) ?? [];
    return [name.toLowerCase(), quoted?.replace(/\\(.)/g, '$1') ?? bare];
  }));
  const challenge = { realm: '', nonce: '', qop: '', opaque: '', stale: '', ...params, algorithm: (params['algorithm'] ?? 'MD5').toUpperCase() };
  const supported = /^(MD5|SHA-256)$/.test(challenge.algorithm) && (!challenge.qop || /(^|,)\s*auth\s*(,|$)/.test(challenge.qop));
  return challenge.nonce && supported ? [challenge] : [];
}

/** Adds the Authorization header to a request. @param {Message} request @param {Challenge} challenge @param {Credentials} credentials */
export async function authorize(request, { realm, nonce, algorithm, qop, opaque }, { user, password }, cnonce = randomToken()) {
  /** @param {string} text */
  const hash = async (text) =>
    algorithm === 'MD5' ? md5(text) : hex(await crypto.subtle.digest('SHA-256', new TextEncoder().encode(text)));
  const [ha1, ha2] = [await hash(`${user}:${realm}:${password}`), await hash(`${request.method}:${request.uri}`)];
  // Each challenge is answered only once, so the nonce count is always 1.
  const nonceFields = qop ? `${nonce}:00000001:${cnonce}:auth` : nonce;
  const params = { username: user, realm, nonce, uri: request.uri, response: await hash(`${ha1}:${nonceFields}:${ha2}`), opaque };
  const quoted = Object.entries(params).filter(([name, value]) => value || name !== 'opaque').map(([name, value]) => `${name}="${value.replace(/["\\]/g, '\\$&')}"`);
  request.set('authorization', `Digest ${quoted.join(', ')}, algorithm=${algorithm}${qop && `, qop=auth, nc=00000001, cnonce="${cnonce}"`}`);
}

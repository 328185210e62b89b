// A strict parser and a serializer for SIP messages (RFC 3261 sections 7, 20 and 25). This module does not handle transactions.

import { hex } from './md5.js';

const CHARS_MAX = 65_536;
const HEADER_CHARS_MAX = 8_192;
const TOKEN = /^[\w\-.!%*+`'~]+$/;
/** The compact header names (RFC 3261 7.3.3). */
const COMPACT_NAMES = new Map(Object.entries({ c: 'content-type', f: 'from', i: 'call-id', l: 'content-length', m: 'contact', t: 'to', v: 'via' }));

/** @import { HeaderList, StartLine } from './types.d.ts' */

/** A SIP message. It is a response if it has a status, and otherwise a request. */
export class Message {
  /** @param {StartLine} start @param {HeaderList} headers @param {string} [body] */
  constructor({ method = '', uri = '', status = 0, reason = '' }, headers, body = '') {
    this.method = method;
    this.uri = uri;
    this.status = status;
    this.reason = reason;
    this.headers = headers;
    this.body = body;
  }

  /** Returns the first value of a header, or an empty string. @param {string} name */
  get(name) {
    return this.headers.find(([key]) => key === name)?.[1] ?? '';
  }

  /** Returns all values of a header, with comma-separated lists split. @param {string} name */
  getAll(name) {
    return this.headers.filter(([key]) => key === name).flatMap(([, value]) => splitList(value));
  }

  /** Sets a header, replacing its first value if there is one. @param {string} name @param {string} value */
  set(name, value) {
    const index = this.headers.findIndex(([key]) => key === name);
    this.headers[index < 0 ? this.headers.length : index] = [name, value];
  }

  get callId() { return this.get('call-id'); }
  get fromTag() { return headerParam(this.get('from'), 'tag'); }
  get toTag() { return headerParam(this.get('to'), 'tag'); }
  get branch() { return headerParam(this.getAll('via')[0] ?? '', 'branch'); }
  get cseq() { return parseInt(this.get('cseq')); }
  /** The method in the CSeq header. For a response, this is the method of its request. */
  get cseqMethod() { return this.get('cseq').replace(/^\d+\s+/, ''); }

  toString() {
    const start = this.status ? `SIP/2.0 ${this.status} ${sanitize(this.reason)}` : `${this.method} ${this.uri} SIP/2.0`;
    const lines = this.headers.map(([name, value]) => `${name}: ${sanitize(value)}`);
    if (this.body) lines.push('content-type: application/sdp');
    return [start, ...lines, `content-length: ${new TextEncoder().encode(this.body).length}`, '', this.body].join('\r\n');
  }
}

/** Parses one complete message. Returns null if it is invalid. @param {string} text */
export function parse(text) {
  const end = text.indexOf('\r\n\r\n');
  if (end < 0 || text.length > CHARS_MAX) return null;
  const [line = '', ...lines] = text.slice(0, end).replace(/\r\n[ \t]+/g, ' ').split('\r\n');
  const start = /^(?:SIP\/2\.0 ([1-6]\d\d)(?: (.*))?|(\S+) (\S+) SIP\/2\.0)$/i.exec(line);
  /** @type {HeaderList} */
  const headers = [];
  for (const headerLine of lines) {
    const [, name = '', value = ''] = /^([^\s:]+)\s*:(.*)$/.exec(headerLine) ?? [];
    if (!TOKEN.test(name) || value.length > HEADER_CHARS_MAX || value !== sanitize(value)) return null;
    headers.push([COMPACT_NAMES.get(name.toLowerCase()) ?? name.toLowerCase(), value.trim()]);
  }
  const bytes = new TextEncoder().encode(text.slice(end + 4));
  const length = headers.find(([name]) => name === 'content-length')?.[1] ?? String(bytes.length);
  if (!start || !/^\d{1,9}$/.test(length) || +length > bytes.length) return null;
  const [, status, reason, method, uri] = start;
  const message = new Message({ method, uri, status: +(status ?? 0), reason },
    headers.filter(([name]) => !/^content-(type|length)$/.test(name)), new TextDecoder().decode(bytes.subarray(0, +length)));
  return hasRequiredHeaders(message) ? message : null;
}

/** Checks that a message has a Via and exactly one valid From, To, Call-ID and CSeq (RFC 3261 8.1.1). @param {Message} message */
const hasRequiredHeaders = (message) =>
  ['from', 'to', 'call-id', 'cseq'].every((name) => message.headers.filter(([key]) => key === name).length === 1)
  && /^\d{1,10}\s+\S+$/.test(message.get('cseq')) && message.cseq < 2 ** 32
  && (message.status > 0 || (TOKEN.test(message.method) && message.cseqMethod === message.method))
  && Boolean(message.callId && message.branch && message.fromTag && parseAddress(message.get('from')) && parseAddress(message.get('to')));

/** Splits a comma-separated header value. @param {string} value */
export const splitList = (value) =>
  (value.match(/(?:"(?:[^"\\]|\\.)*"|<[^>]*>|[^,"<]|["<])+/g) ?? []).map((item) => item.trim()).filter(Boolean);

/** Returns a header parameter that follows an address or another value. @param {string} value @param {string} name */
export function headerParam(value, name) {
  const pairs = value.replace(/"(?:[^"\\]|\\.)*"|<[^>]*>/g, '').split(';').slice(1).map((pair) => pair.split('='));
  return pairs.find(([key]) => key?.trim().toLowerCase() === name)?.[1]?.trim() ?? '';
}

/** Returns the seconds after which an INVITE asks to be answered automatically, or undefined if it does not. @param {Message} invite */
export function autoAnswerSeconds(invite) {
  const seconds = invite.getAll('call-info').map((value) => headerParam(value, 'answer-after')).find((value) => /^\d{1,3}$/.test(value));
  return seconds === undefined ? undefined : Number(seconds);
}

/** Parses an address with or without a display name (RFC 3261 20.10). @param {string} value */
export function parseAddress(value) {
  const [, quoted = '', bare = '', inner] = /^(?:"((?:[^"\\]|\\.)*)"|([^"<]*))\s*<([^<>]*)>/.exec(value) ?? [];
  const uri = (inner ?? value.split(';')[0] ?? '').trim();
  return /^[a-z][a-z\d+.-]*:[^\s"<>]+$/i.test(uri) ? { name: quoted.replace(/\\(.)/g, '$1') || bare.trim(), uri } : null;
}

/** Returns the user part of a URI, without the host and parameters. @param {string} uri */
export function uriUser(uri) {
  const match = /^(?:sips?:([^@;:]*)[^@]*@|tel:([^;]*))/i.exec(uri);
  const name = match?.[1] ?? match?.[2] ?? '';
  try {
    return decodeURIComponent(name);
  } catch {
    return name;
  }
}

/** Replaces control characters, so that a value cannot inject a line break into a message. @param {string} text */
const sanitize = (text) => text.replace(/(?!\t)\p{Cc}/gu, ' ');

/** Returns an unguessable token for tags, branches and Call-IDs. */
export const randomToken = () => hex(crypto.getRandomValues(new Uint8Array(10)).buffer);

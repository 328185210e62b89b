// A strict mock of Twilio's Messages API and its webhooks, which `sms-carrier.mjs` serves.
//
// The recipient's last digits select an error: 10 has opted out (21610), 11 is invalid (21211) and 14 is a landline (21614). For 06 and
// 07, the message is accepted, and its status callback reports a landline (30006) or an opt-out (21610).
import { createHmac, randomBytes } from 'node:crypto';

const ACCOUNT = `AC${'0'.repeat(32)}`;
const AUTH_TOKEN = '0123456789abcdef0123456789abcdef';
const NUMBER = '+12025550100';
const PARAMETERS = ['To', 'From', 'Body', 'StatusCallback'];
/** @type {Record<string, number>} */
const REFUSALS = { 10: 21610, 11: 21211, 14: 21614 };
/** @type {Record<string, Record<string, string>>} */
const FINAL_STATUSES = { '06': { MessageStatus: 'undelivered', ErrorCode: '30006' }, '07': { MessageStatus: 'failed', ErrorCode: '21610' } };

export const MESSAGES_PATH = `/2010-04-01/Accounts/${ACCOUNT}/Messages.json`;
export const MEDIA_PATH = '/media/';
/** The form of each request that had the right credentials. @type {Record<string, string>[]} */
export const messages = [];

const newSid = () => `SM${randomBytes(16).toString('hex')}`;

/**
 * Posts a signed form to a loopback URL, and describes the response.
 * @param {string} url
 * @param {Record<string, string>} fields
 * @param {string} token
 */
async function post(url, fields, token = AUTH_TOKEN) {
  if (!new URL(url).hostname.startsWith('127.')) throw new Error(`${url} is not on loopback`);
  const signed = url + Object.keys(fields).sort().map((name) => `${name}${fields[name]}`).join('');
  const headers = { 'X-Twilio-Signature': createHmac('sha1', token).update(signed).digest('base64') };
  const response = await fetch(url, { method: 'POST', headers, body: new URLSearchParams(fields), redirect: 'error' });
  return { status: response.status, type: response.headers.get('content-type'), body: await response.text() };
}

/**
 * @param {string} sid
 * @param {Record<string, string>} form
 */
async function reportStatuses(sid, { To = '', StatusCallback = '' }) {
  for (const status of [{ MessageStatus: 'sent' }, FINAL_STATUSES[To.slice(-2)] ?? { MessageStatus: 'delivered' }]) {
    const common = { AccountSid: ACCOUNT, ApiVersion: '2010-04-01', MessageSid: sid, SmsSid: sid, From: NUMBER, To };
    await post(StatusCallback, { ...common, SmsStatus: status['MessageStatus'] ?? '', ...status });
  }
}

/**
 * Answers a request to create a message with a status and a JSON body.
 * @param {import('node:http').IncomingMessage} request
 * @param {string} body
 * @returns {[number, unknown]}
 */
export function createMessage({ method, headers }, body) {
  const form = Object.fromEntries(new URLSearchParams(body));
  const { To = '', From, Body, StatusCallback } = form;
  /** @returns {[number, unknown]} */
  const refuse = (/** @type {number} */ status, /** @type {number} */ code) => [status, { code, message: `The request for ${To} failed.`, status }];
  if (method !== 'POST') return refuse(405, 20004);
  if (headers.authorization !== `Basic ${btoa(`${ACCOUNT}:${AUTH_TOKEN}`)}`) return refuse(401, 20003);
  messages.push(form);
  if (!headers['content-type']?.startsWith('application/x-www-form-urlencoded')) return refuse(415, 20001);
  if (Object.keys(form).some((name) => !PARAMETERS.includes(name))) return refuse(400, 20001);
  if (!/^\+[1-9]\d{6,14}$/.test(To)) return refuse(400, 21211);
  if (From !== NUMBER) return refuse(400, 21606);
  if (!Body) return refuse(400, 21602);
  const code = REFUSALS[To.slice(-2)];
  if (code) return refuse(400, code);

  const sid = newSid();
  // Like Twilio, the mock does not repeat a callback that fails.
  if (StatusCallback) reportStatuses(sid, form).catch(() => undefined);
  return [201, { sid, account_sid: ACCOUNT, status: 'queued', to: To, from: From, body: Body, error_code: null }];
}

/**
 * Delivers an inbound message to a webhook. `token` replaces the account's auth token in the signature.
 * @param {{ url: string, fields: Record<string, string>, token?: string }} reply
 */
export function deliverReply({ url, fields, token }) {
  const sid = newSid();
  const common = { AccountSid: ACCOUNT, ApiVersion: '2010-04-01', MessageSid: sid, SmsSid: sid, SmsMessageSid: sid, SmsStatus: 'received' };
  return post(url, { ...common, To: NUMBER, NumMedia: '0', NumSegments: '1', FromCity: '', ...fields }, token);
}

/**
 * Serves the picture of a multimedia message. Like Twilio, it redirects to a store that refuses the account's credentials.
 * @param {import('node:http').IncomingMessage} request
 * @param {import('node:http').ServerResponse} response
 */
export function serveMedia({ url, headers }, response) {
  const [isStore, hasLogin] = [url === `${MEDIA_PATH}store`, headers.authorization === `Basic ${btoa(`${ACCOUNT}:${AUTH_TOKEN}`)}`];
  if (isStore && !headers.authorization) response.writeHead(200, { 'content-type': 'image/png' }).end('a picture');
  else if (!isStore && hasLogin) response.writeHead(307, { location: `${MEDIA_PATH}store` }).end();
  else response.writeHead(403).end();
}

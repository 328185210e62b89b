// An SMS carrier on loopback for the end-to-end tests: an SMSC built on the `smpp` package, an HTTP provider, a mock of Twilio
// and a webhook receiver. It prints its three ports, and exits when its standard input closes.
//
// The recipient's last digits select what the SMSC does: 02 reports the message as undeliverable, 03 throttles the first
// submission of each segment, 04 withholds the response until `POST /release`, and 05 refuses the message.
//
// The account `acme` binds as a transceiver. The account `pair` must bind as a transmitter on the first port, and as a receiver on the second.
import { once } from 'node:events';
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
// @ts-expect-error The package has no type declarations.
import smpp from 'smpp';
import * as twilio from './twilio-mock.mjs';

/** @typedef {{ from: string, to?: string, parts: string[], account?: string, only?: number }} Reply */

const PASSWORD = 'hush';
/** The other mandatory fields of `submit_sm` (SMPP 3.4, section 4.4.1). */
const SUBMIT_FIELDS = ['service_type', 'source_addr_ton', 'source_addr_npi', 'dest_addr_ton', 'dest_addr_npi', 'esm_class', 'protocol_id', 'priority_flag',
  'schedule_delivery_time', 'validity_period', 'registered_delivery', 'replace_if_present_flag', 'sm_default_msg_id'];

/** @type {Record<'sessions' | 'submits' | 'requests' | 'twilio' | 'webhooks', unknown[]>} */
const log = { sessions: [], submits: [], requests: [], twilio: twilio.messages, webhooks: [] };
/** @type {(() => void)[]} */
const withheld = [];
const throttled = new Set();
/** The connection that gets each account's replies and receipts. @type {Record<string, any>} */
const receivers = {};
let refusesReceiver = false;
/** The replies that wait for the next receiver bind. @type {Reply[]} */
const held = [];
let lastId = 0xa00;

/**
 * Accepts a segment. Like many SMSCs, it returns the ID in hex and names it in decimal in the receipt.
 * @param {any} session
 * @param {any} pdu
 */
function accept(session, pdu) {
  const id = ++lastId;
  const state = pdu.destination_addr.endsWith('02') ? 'UNDELIV err:011' : 'DELIVRD err:000';
  session.send(pdu.response({ message_id: id.toString(16) }));
  if (!pdu.registered_delivery) return;
  const receipt = `id:${String(id).padStart(10, '0')} sub:001 dlvrd:001 submit date:2601010000 done date:2601010000 stat:${state} text:`;
  receivers[session.account].deliver_sm({ source_addr: pdu.destination_addr, destination_addr: pdu.source_addr, esm_class: 4, short_message: receipt });
}

/**
 * @param {any} session
 * @param {any} pdu
 */
function submit(session, pdu) {
  const { destination_addr: to, source_addr: from, data_coding: coding, short_message: { message, udh } } = pdu;
  const key = `${to} ${message}`;
  const isThrottled = to.endsWith('03') && !throttled.has(key);
  const fields = Object.fromEntries(SUBMIT_FIELDS.map((name) => [name, pdu[name]]));
  log.submits.push({ to, from, fields, coding, text: message, header: udh && [...udh[0]], throttled: isThrottled, at_ms: Date.now() });
  if (isThrottled) {
    throttled.add(key);
    session.send(pdu.response({ command_status: smpp.ESME_RTHROTTLED }));
  } else if (to.endsWith('04')) {
    withheld.push(() => accept(session, pdu));
  } else if (to.endsWith('05')) {
    session.send(pdu.response({ command_status: smpp.ESME_RINVDSTADR }));
  } else {
    accept(session, pdu);
  }
}

/**
 * Delivers a reply with one segment for each of `parts`, last part first, and returns the statuses of the responses.
 * @param {Reply} reply
 */
function deliver({ from, to = '4930555000', parts, account = 'acme', only }) {
  const segments = parts.map((message, index) => {
    const udh = parts.length > 1 ? Buffer.from([5, 0, 3, 7, parts.length, index + 1]) : undefined;
    return { source_addr_ton: 1, source_addr: from, dest_addr_ton: 1, destination_addr: to, short_message: { message, udh } };
  }).filter((_, index) => index === (only ?? index));
  return Promise.all(segments.reverse().map((segment) => new Promise((done) => {
    if (!receivers[account]) return done('unbound');
    receivers[account].once('close', () => done('closed'));
    receivers[account].deliver_sm(segment, (/** @type {any} */ response) => done(response.command_status));
  })));
}

/** Returns an SMSC that accepts these bind requests, each from one account. @param {Record<string, string>} accounts */
const createSmsc = (accounts) => smpp.createServer((/** @type {any} */ session) => {
  session.on('error', () => session.destroy());
  session.setMaxListeners(0).on('close', () => Object.keys(receivers).filter((account) => receivers[account] === session).forEach((account) => delete receivers[account]));
  session.on('pdu', (/** @type {any} */ pdu) => {
    if (pdu.command.startsWith('bind_')) {
      const isReceiver = pdu.command === 'bind_receiver';
      const isValid = pdu.system_id === accounts[pdu.command] && pdu.password === PASSWORD && pdu.interface_version === 0x34 && !(isReceiver && refusesReceiver);
      session.send(pdu.response({ command_status: isValid ? 0 : smpp.ESME_RINVPASWD }));
      if (isValid && !isReceiver) session.account = pdu.system_id;
      if (isValid && pdu.command !== 'bind_transmitter') receivers[pdu.system_id] = session;
      if (isValid && isReceiver) setTimeout(() => held.splice(0).forEach((reply) => void deliver(reply)), 400);
      log.sessions.push(isValid ? 'bind' : 'refused');
    } else if (pdu.command === 'submit_sm' && !session.account) {
      session.send(pdu.response({ command_status: smpp.ESME_RINVBNDSTS }));
    } else if (pdu.command === 'submit_sm') {
      submit(session, pdu);
    } else if (!pdu.isResponse()) {
      if (pdu.command === 'unbind') log.sessions.push('unbind');
      session.send(pdu.response());
    }
  });
});

const smsc = createSmsc({ bind_transceiver: 'acme', bind_transmitter: 'pair' });
const receiverSmsc = createSmsc({ bind_receiver: 'pair' });

const http = createServer(async (request, response) => {
  const body = await text(request);
  let result;
  if (request.url === '/messages') {
    log.requests.push({ ...Object.fromEntries(new URLSearchParams(body)), authorization: request.headers.authorization });
    result = { sid: `SM${log.requests.length}` };
  } else if (request.url === twilio.MESSAGES_PATH) {
    [response.statusCode, result] = twilio.createMessage(request, body);
  } else if (request.url?.startsWith(twilio.MEDIA_PATH)) {
    return twilio.serveMedia(request, response);
  } else if (request.url === '/twilio-reply') {
    result = await twilio.deliverReply(JSON.parse(body));
  } else if (request.url === '/refuse-receiver') {
    refusesReceiver = true;
    receivers['pair'].destroy();
  } else if (request.url === '/accept-receiver') {
    held.push({ ...JSON.parse(body), account: 'pair' });
    refusesReceiver = false;
  } else if (request.url === '/webhook') {
    log.webhooks.push(JSON.parse(body));
  } else if (request.url === '/deliver') {
    result = await deliver(JSON.parse(body));
  } else if (request.url === '/release') {
    withheld.splice(0).forEach((respond) => respond());
  } else {
    result = log;
  }
  response.setHeader('content-type', 'application/json').end(JSON.stringify(result ?? null));
});

await Promise.all([smsc, receiverSmsc, http].map((server) => once(server.listen(0, '127.0.0.1'), 'listening')));
console.log([smsc, receiverSmsc, http].map((server) => server.address().port).join(' '));
process.stdin.on('end', () => process.exit()).resume();

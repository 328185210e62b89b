// SIP dialogs (RFC 3261 section 12) and in-dialog requests. A dialog is plain data, so that it can survive a page reload.

import { Message, parseAddress, headerParam } from './message.js';

/** @import { Dialog, HeaderList } from './types.d.ts' */

/** Returns the remote target from a message's Contact header. @param {Message} message @param {string} fallback */
const remoteTarget = (message, fallback) => parseAddress(message.getAll('contact')[0] ?? '')?.uri ?? fallback;

/** Creates the dialog for an incoming INVITE. @param {Message} invite @param {string} tag @returns {Dialog} */
export const dialogFromInvite = (invite, tag) => ({
  callId: invite.callId,
  local: `${invite.get('to')};tag=${tag}`,
  remote: invite.get('from'),
  cseq: 0,
  theirs: invite.cseq,
  routes: invite.getAll('record-route'),
  target: remoteTarget(invite, parseAddress(invite.get('from'))?.uri ?? ''),
});

/** Creates the dialog for a response to an outgoing INVITE. @param {Message} invite @param {Message} response @returns {Dialog} */
export const dialogFromResponse = (invite, response) => ({
  callId: invite.callId,
  local: invite.get('from'),
  remote: response.get('to'),
  cseq: invite.cseq,
  theirs: 0,
  routes: response.getAll('record-route').reverse(),
  target: remoteTarget(response, invite.uri),
});

/** Returns whether a request belongs to a dialog. @param {Dialog} dialog @param {Message} request */
export const matchesDialog = ({ callId, local, remote }, request) =>
  request.callId === callId && request.toTag === headerParam(local, 'tag') && request.fromTag === headerParam(remote, 'tag');

/** Updates the remote target after a target refresh (RFC 3261 12.2). @param {Dialog} dialog @param {Message} message */
export function refreshTarget(dialog, message) {
  dialog.target = remoteTarget(message, dialog.target);
}

/**
 * Builds an in-dialog request. An ACK must be given the CSeq number of its INVITE.
 * @param {Dialog} dialog
 * @param {string} method
 * @param {HeaderList} [extraHeaders]
 * @param {string} [body]
 * @param {number} [cseq]
 */
export const inDialogRequest = (dialog, method, extraHeaders = [], body = '', cseq = ++dialog.cseq) => request(method, dialog.target, [
  ...dialog.routes.map((route) => /** @type {HeaderList[0]} */ (['route', route])),
  ['from', dialog.local], ['to', dialog.remote], ['call-id', dialog.callId], ['cseq', `${cseq} ${method}`], ...extraHeaders,
], body);

/**
 * Builds a request without a Via header, which the transaction layer adds.
 * @param {string} method
 * @param {string} uri
 * @param {HeaderList} headers
 * @param {string} [body]
 */
export const request = (method, uri, headers, body) => new Message({ method, uri }, [['max-forwards', '70'], ...headers], body);

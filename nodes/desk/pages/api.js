// What a page asks of the desk: a method of gRPC by its name, with JSON.

/** Why something was not done. `code` is gRPC's word. */
export class Refused extends Error {
  /**
   * @param {string} code
   * @param {string} message
   */
  constructor(code, message) {
    super(message);
    this.code = code;
  }
}

/** What a television's page shows in place of a cookie: its link. */
let shown = '';

/** @param {string} token */
export function speakWith(token) {
  shown = token;
}

/**
 * News come over it.
 * @param {string} path
 */
export function socket(path) {
  const place = `${location.protocol === 'https:' ? 'wss' : 'ws'}://${location.host}${path}`;
  return shown ? new WebSocket(place, ['cordboard', shown]) : new WebSocket(place);
}

/** Longer than the desk takes to find a node that answers. */
const ANSWER_MS = 15000;

/**
 * @param {string} method such as `Admin/ChangeAgent`
 * @param {object} [message] or a file, which takes as long as it takes
 * @returns {Promise<Response>}
 */
async function post(method, message = {}) {
  const [kind, body, signal] = message instanceof Blob ? ['application/octet-stream', message, null]
    : ['application/json', JSON.stringify(message), AbortSignal.timeout(ANSWER_MS)];
  const headers = { 'content-type': kind, ...(shown && { authorization: `Bearer ${shown}` }) };
  let response;
  try {
    response = await fetch(`/api/${method}`, { method: 'POST', headers, signal, body });
  } catch {
    throw new Refused('Unavailable', '');
  }
  if (response.ok) return response;
  const why = await response.json().catch(() => ({}));
  throw new Refused(why.code ?? 'Unavailable', why.message ?? '');
}

/**
 * @param {string} method
 * @param {object} [message]
 * @returns {Promise<any>} the answer's fields by their names in the .proto
 */
export async function ask(method, message) {
  return (await post(method, message)).json();
}

/**
 * All messages of a method that answers with a stream.
 * @param {string} method
 * @param {object} [message]
 * @returns {Promise<any[]>}
 */
export async function askAll(method, message) {
  const lines = (await (await post(method, message)).text()).split('\n').filter(Boolean).map((line) => JSON.parse(line));
  const last = lines.at(-1);
  if (last && Object.keys(last).join() === 'code,message') throw new Refused(last.code, last.message);
  return lines;
}

/**
 * A call's name as commands have it: rows have 16 hexadecimal digits.
 * @param {string} call
 */
export function callId(call) {
  return BigInt(`0x${call}`).toString();
}

/**
 * What somebody does with a call.
 * @param {object} action one of ActOnCallRequest
 */
export function act(action) {
  return ask('Admin/ActOnCall', action);
}

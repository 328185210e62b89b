// The client for the desk's API, which calls gRPC methods by name with JSON bodies, and for the REST API.
import { METHOD_POLICIES } from './roles.ts';
import type { Methods, Session, StreamingMethods } from './types.ts';

/** A request, in which every field may be omitted. */
export type Request<T> = T extends (infer Item)[] ? Request<Item>[] : T extends object ? { [Key in keyof T]?: Request<T[Key]> } : T;

/** A failed API request. `code` is the name of the gRPC status code, such as `PermissionDenied`. */
export class ApiError extends Error {
  constructor(readonly code: string, message: string) {
    super(message);
  }
}

/** The request timeout, which is longer than the desk server needs to find a responding node. */
const REQUEST_TIMEOUT_MS = 25_000;
/** The timeout of logins, which the desk server queues for up to five minutes. */
const LOGIN_TIMEOUT_MS = 300_000 + REQUEST_TIMEOUT_MS;
const HTTP_STATUS_CODES: Record<number, string> = {
  400: 'InvalidArgument', 401: 'Unauthenticated', 403: 'PermissionDenied', 404: 'NotFound', 409: 'FailedPrecondition', 422: 'InvalidArgument', 429: 'ResourceExhausted',
};

/** The token of a wallboard link or an embedded phone, which is sent instead of a session cookie. */
let bearerToken = '';

export function setBearerToken(token: string): void {
  bearerToken = token;
}

/** True while `asExport` starts a request. */
let isExport = false;

/** Has the audit log record a request as an export. `start` must send the request before it waits for anything. */
export function asExport<T>(start: () => Promise<T>): Promise<T> {
  isExport = true;
  try {
    return start();
  } finally {
    isExport = false;
  }
}

/** Returns whether the user's role may call a method. The nodes make the actual decision; this only hides what would be refused. */
export function can(session: Session, method: keyof typeof METHOD_POLICIES): boolean {
  const [roles, scopes, flags] = METHOD_POLICIES[method];
  return roles.split(' ').includes(session.role)
    && (flags.includes('self_service') || scopes.split(' ').some((scope) => hasScope(session, scope)))
    && (flags.includes('units') || !roleUnits(session).length)
    && !(flags.includes('cluster_wide') && session.tenant);
}

/** Returns whether the user has a scope, such as `calls:read`, which `calls` includes. A user without a custom role has all. */
export function hasScope({ scopes = [] }: Partial<Session>, scope: string): boolean {
  return !scopes.length || scopes.some((own) => own !== '' && (own === scope || `${own}:read` === scope));
}

/** Returns the business units to which the user's role is limited. A desk server of the previous release omits the list. */
export function roleUnits(session: Partial<Session>): string[] {
  return session.role_units ?? [];
}

/** Returns whether the user's role is limited neither to business units nor by a custom role. */
export function hasWholeRole(session: Partial<Session>): boolean {
  return !roleUnits(session).length && !session.scopes?.length;
}

/** Opens a WebSocket for live updates. */
export function openSocket(path: string): WebSocket {
  const url = `${location.protocol === 'https:' ? 'wss' : 'ws'}://${location.host}${path}`;
  // A subprotocol cannot contain colons.
  return bearerToken ? new WebSocket(url, ['cordboard', bearerToken.replaceAll(':', '~')]) : new WebSocket(url);
}

/** Like `fetch`, but every failure is an `ApiError`. */
export async function send(path: string, options: RequestInit & { headers?: Record<string, string> } = {}): Promise<Response> {
  const headers = { ...options.headers, ...(bearerToken && { authorization: `Bearer ${bearerToken}` }), ...(isExport && { 'cordboard-export': '1' }) };
  // The response to a bearer token must not change the session cookie of the desk in another tab.
  const response = await fetch(path, { ...options, headers, ...(bearerToken && { credentials: 'omit' }) }).catch(connectionLost);
  if (response.ok) return response;
  const body = await response.json().catch(() => ({}));
  const isRest = path.startsWith('/api/v1/');
  throw new ApiError((isRest ? HTTP_STATUS_CODES[response.status] : body.code) ?? 'Unavailable', body.message ?? '');
}

function connectionLost(): never {
  throw new ApiError('Unavailable', '');
}

function post(method: string, request: object, signal = AbortSignal.timeout(method.endsWith('LogIn') ? LOGIN_TIMEOUT_MS : REQUEST_TIMEOUT_MS)): Promise<Response> {
  return send(`/api/${method}`, { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(request), signal });
}

/** `signal` replaces the usual timeout. */
export async function rpc<Method extends keyof Methods>(method: Method, request?: Request<Methods[Method][0]>, signal?: AbortSignal): Promise<Methods[Method][1]> {
  return (await post(method, request ?? {}, signal)).json().catch(connectionLost);
}

/** Calls a server-streaming method and returns all of its messages. */
export async function rpcStream<Method extends keyof StreamingMethods>(
  method: Method, request?: Request<StreamingMethods[Method][0]>,
): Promise<StreamingMethods[Method][1][]> {
  const text = await (await post(method, request ?? {})).text().catch(connectionLost);
  const lines = text.split('\n').filter(Boolean).map((line) => JSON.parse(line));
  const last = lines.at(-1);
  if (last && Object.keys(last).join() === 'code,message') throw new ApiError(last.code, last.message);
  return lines;
}

/** Uploads a file, without a timeout, and returns the JSON response. `path` follows `/api/`. */
export async function upload<Reply>(path: string, file: Blob): Promise<Reply> {
  const response = await send(`/api/${path}`, { method: 'POST', headers: { 'content-type': 'application/octet-stream' }, body: file });
  return response.json().catch(connectionLost);
}

/** Converts a call ID from the 16 hexadecimal digits used in rows to the decimal form used in commands. */
export function decimalCallId(call: string): string {
  return BigInt(`0x${call}`).toString();
}

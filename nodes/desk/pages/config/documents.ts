// Reads, applies and deletes configuration documents.
import { useEffect, useRef } from 'preact/hooks';
import { ApiError, rpc, send } from '../api/client.ts';
import { documentTitles } from '../api/document-titles.ts';
import type { ApplyReply } from '../api/types.ts';
import { useQuery, type Query } from '../ui/hooks.ts';
import { kindSchema } from './schema.ts';
import type { ConfigDocument } from './values.ts';

export type { ConfigDocument, ConfigMapping, ConfigValue } from './values.ts';

export interface DocumentList {
  /** The documents, sorted by name. */
  documents: ConfigDocument[];
  /** The configuration version at which they were read. */
  version: number;
}

/** Some documents of a list, which the server has searched and sorted. */
export interface DocumentPage {
  documents: ConfigDocument[];
  /** The number of matching documents on all pages. */
  total: number;
}

export interface PageRequest {
  /** Words that must each occur in some value of a document. */
  search: string;
  /** The key to sort by. A leading `-` reverses the order. */
  orderBy?: string;
  skip?: number;
}

interface ListBody {
  documents: ConfigDocument[];
  next_page_token: string;
  /** A desk server of the previous release does not send it, and cannot search or sort. */
  total_size?: number;
}

export interface ApplyOptions {
  dryRun?: boolean;
  /** The description of the change in the version history. */
  note?: string;
  /** Applies the change only if this is still the current configuration version. */
  base?: number;
  /** Does not refresh `useDocuments`, because more changes follow. */
  isQuiet?: boolean;
}

/** The number of documents that a list shows at a time. */
export const LIST_PAGE_SIZE = 50;
const DOWNLOAD_PAGE_SIZE = 10_000;
const REQUEST_TIMEOUT_MS = 25_000;
const READ_RETRIES_MAX = 2;
const RETRY_DELAY_MS = 1000;
/** How often a change is attempted while other users keep changing the configuration. */
export const ATTEMPTS_MAX = 5;

const changes = new EventTarget();
/** The list requests in progress, which the pickers of a form share. */
const pendingLists = new Map<string, Promise<unknown>>();

/** Reads from the REST API, and tries again if the cluster is briefly unavailable, as during a leader election or under load. */
async function get<Body>(path: string, retries = READ_RETRIES_MAX): Promise<{ body: Body, version: number }> {
  try {
    const response = await send(`/api/v1/config/${path}`, { signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS) });
    const body = await response.json().catch(() => { throw new ApiError('Unavailable', ''); });
    return { body, version: Number(response.headers.get('config-version')) };
  } catch (error) {
    if (!retries || !(error instanceof ApiError && error.code === 'Unavailable')) throw error;
    await new Promise((resolve) => setTimeout(resolve, RETRY_DELAY_MS));
    return get(path, retries - 1);
  }
}

/** Loads all documents of a kind, such as `Queue`, or all that match a search. */
export async function loadDocuments(kind: string, search = ''): Promise<DocumentList> {
  const path = listPath(kind, DOWNLOAD_PAGE_SIZE, { search });
  // The first page's version is the oldest, so a change during the download is detected when the list is used as a base.
  const { body, version } = await get<ListBody>(path);
  const pages = [body];
  for (let last = body; last.next_page_token; pages.push(last)) last = (await get<ListBody>(`${path}&page_token=${last.next_page_token}`)).body;
  return { documents: pages.flatMap((page) => page.documents), version };
}

function listPath(kind: string, size: number, { search, orderBy, skip }: PageRequest): string {
  const parameters = Object.entries({ page_size: size, search, order_by: orderBy, skip }).filter(([, value]) => value);
  return `${kindSchema(kind).path}?${new URLSearchParams(parameters.map(([name, value]) => [name, String(value)]))}`;
}

/** Loads one page of a search. */
export async function loadPage(kind: string, request: PageRequest): Promise<DocumentPage> {
  const { documents, total_size = documents.length } = (await get<ListBody>(listPath(kind, LIST_PAGE_SIZE, request))).body;
  return { documents, total: total_size };
}

/** Loads all documents of a kind if there are at most `countMax`, or if the server cannot search. Otherwise it loads the first page. */
async function loadShortList(kind: string, countMax: number): Promise<DocumentPage> {
  const { body: first } = await get<ListBody>(listPath(kind, LIST_PAGE_SIZE, { search: '' }));
  if (first.total_size !== undefined && first.total_size > countMax) return { documents: first.documents, total: first.total_size };

  const { documents } = first.next_page_token ? await loadDocuments(kind) : first;
  return { documents, total: documents.length };
}

/** Loads one document. It resolves to undefined if the document does not exist. */
export async function loadDocument(kind: string, name: string): Promise<{ document: ConfigDocument, version: number } | undefined> {
  // Browsers remove the path segments `.` and `..`, which are valid names.
  if (/^\.\.?$/.test(name)) {
    const { documents, version } = await loadDocuments(kind);
    const document = documents.find((candidate) => candidate.name === name);
    return document && { document, version };
  }
  try {
    const { body, version } = await get<ConfigDocument>(`${kindSchema(kind).path}/${encodeURIComponent(name)}`);
    return { document: body, version };
  } catch (error) {
    if (error instanceof ApiError && error.code === 'NotFound') return undefined;
    throw error;
  }
}

/** Loads all documents of a kind, and loads them again whenever this tab changes the configuration or regains the focus. */
export function useDocuments(kind: string): Query<DocumentList> {
  return useSharedList(kind, () => loadDocuments(kind));
}

/** Like `useDocuments`, for a kind that can have many thousands. If `total` exceeds the documents returned, use `useDocumentPage`. */
export function useShortList(kind: string, countMax: number): Query<DocumentPage> {
  return useSharedList(`${kind} ${countMax}`, () => loadShortList(kind, countMax));
}

/** Loads a page while there is a request. `data` stays until the next page has arrived, and says which request it answers. */
export function useDocumentPage(kind: string, request: PageRequest | undefined): Query<DocumentPage & { request: PageRequest } | undefined> {
  const query = useSharedList(`${kind} ${JSON.stringify(request)}`, async () => request && { ...await loadPage(kind, request), request });
  const latest = useRef(query.data);
  latest.current = request && (query.data ?? latest.current);
  return { ...query, data: latest.current };
}

/** `key` identifies what `load` returns. */
function useSharedList<List>(key: string, load: () => Promise<List>): Query<List> {
  const query = useQuery(() => {
    const pending: Promise<unknown> = pendingLists.get(key) ?? load().finally(() => pendingLists.get(key) === pending && pendingLists.delete(key));
    pendingLists.set(key, pending);
    return pending as Promise<List>;
  }, [key]);
  const { reload } = query;
  useEffect(() => {
    changes.addEventListener('change', reload);
    return () => changes.removeEventListener('change', reload);
  }, [reload]);
  return query;
}

/** Refreshes every `useDocuments`. The functions of this module call it themselves. */
export function notifyDocumentsChanged(): void {
  pendingLists.clear();
  documentTitles.expire();
  changes.dispatchEvent(new Event('change'));
}

// The user may have changed the configuration in another tab, for example to add a queue that this form needs.
globalThis.addEventListener?.('focus', notifyDocumentsChanged);

function notifyIfApplied(reply: ApplyReply, isQuiet: boolean | undefined): ApplyReply {
  if (isQuiet || reply.errors.length) return reply;
  notifyDocumentsChanged();
  // The session lists the queues with their display names.
  if (reply.changes.some(({ kind }) => kind === 'Queue' || kind === 'Destination')) dispatchEvent(new Event('queueschange'));
  return reply;
}

/** Creates or replaces the documents in a YAML text atomically. If the reply has `errors`, nothing was applied. */
export async function applyYaml(text: string, { dryRun, note, base, isQuiet }: ApplyOptions = {}): Promise<ApplyReply> {
  return notifyIfApplied(await rpc('Admin/Apply', { files: [{ name: 'text', text }], dry_run: dryRun, note, base }), dryRun === true || isQuiet);
}

/** Creates or replaces documents atomically. If the reply has `errors`, nothing was applied. */
export function applyDocuments(documents: readonly ConfigDocument[], options: ApplyOptions = {}): Promise<ApplyReply> {
  return applyYaml(JSON.stringify(documents), options);
}

/** Deletes documents atomically. If the reply has `errors`, for example because a document is in use, nothing was deleted. */
export async function deleteDocuments(kind: string, names: readonly string[], { dryRun, note }: Pick<ApplyOptions, 'dryRun' | 'note'> = {}): Promise<ApplyReply> {
  return notifyIfApplied(await rpc('Admin/Delete', { kind, names: [...names], dry_run: dryRun, note }), dryRun);
}

/** Returns whether a change was refused because the configuration is no longer at version `base`. */
export function isStale(reply: ApplyReply, base: number): boolean {
  return reply.errors.some(({ document }) => document === `version ${base}`);
}

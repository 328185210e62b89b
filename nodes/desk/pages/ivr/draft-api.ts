// Reads and writes the draft that all users of a flow share. Until the cluster has been upgraded, the server stores no drafts.
import { ApiError, rpc } from '../api/client.ts';
import type { ApplyReply, FlowDraftInfo } from '../api/types.ts';
import { applyDocuments, isStale, loadDocuments, notifyDocumentsChanged } from '../config/documents.ts';
import type { ConfigDocument } from '../config/values.ts';
import { DRAFT_KINDS, byKey, differ, documentKey, type Documents } from './flow-documents.ts';

/** The errors with which a cluster of the previous version, or a node of the previous release, refuses requests about drafts. */
const NOT_UPGRADED = ['FailedPrecondition', 'Unimplemented', 'PermissionDenied'];

/** What the server has of a flow. */
export interface StoredFlow {
  flow: string;
  supportsDrafts: boolean;
  /** It is undefined if the flow has no draft. */
  info: FlowDraftInfo | undefined;
  /** The documents of the draft, and the live documents on which they are based. */
  draft: Documents;
  bases: Documents;
  /** All live documents of the kinds that a draft can contain. */
  live: Documents;
  version: number;
}

function hasCode(error: unknown, codes: readonly string[]): boolean {
  return error instanceof ApiError && codes.includes(error.code);
}

/** Turns the refusal of an outdated `etag` into undefined, after which the caller reads the flow again. */
function unlessOutdated(error: unknown): undefined {
  if (!hasCode(error, ['FailedPrecondition'])) throw error;
  return undefined;
}

export async function listDrafts(): Promise<FlowDraftInfo[]> {
  try {
    return (await rpc('FlowDrafts/ListFlowDrafts')).drafts;
  } catch (error) {
    if (hasCode(error, NOT_UPGRADED)) return [];
    throw error;
  }
}

export async function loadLive(): Promise<Pick<StoredFlow, 'live' | 'version'>> {
  const lists = await Promise.all(DRAFT_KINDS.map((kind) => loadDocuments(kind)));
  return { live: byKey(lists.flatMap(({ documents }) => documents)), version: Math.min(...lists.map(({ version }) => version)) };
}

export async function loadFlow(flow: string): Promise<StoredFlow> {
  let supportsDrafts = true;
  // The draft is read first. If it is published in between, its changes are then found twice instead of not at all.
  const detail = await rpc('FlowDrafts/GetFlowDraft', { flow }).catch((error: unknown) => {
    if (!hasCode(error, ['NotFound', ...NOT_UPGRADED])) throw error;
    supportsDrafts = hasCode(error, ['NotFound']);
    return undefined;
  });
  const parse = (field: 'json' | 'base_json'): Documents => byKey(detail?.documents.flatMap((document): ConfigDocument[] => document[field] ? [JSON.parse(document[field])] : []) ?? []);
  return { flow, supportsDrafts, info: detail?.info, draft: parse('json'), bases: parse('base_json'), ...await loadLive() };
}

/** Replaces the draft, or removes it if it changes nothing. It resolves to undefined if another user has changed the draft since `stored` was loaded. */
export async function saveDraft(stored: StoredFlow, draft: Documents): Promise<StoredFlow | undefined> {
  const { flow, live, info } = stored;
  if (!differ(draft, live)) return !info || await discardDraft(info) ? { ...stored, info: undefined, draft: new Map(), bases: new Map() } : undefined;
  const bases = byKey([...draft.keys()].flatMap((key) => live.get(key) ?? []));
  // Saving an unchanged draft would give it a new author and a new `etag`, which gets in a colleague's way.
  const isSame = (one: Documents, other: Documents): boolean => one.size === other.size && !differ(one, other);
  if (info && isSame(draft, stored.draft) && isSame(bases, stored.bases)) return stored;
  const documents = [...draft.values()].map((document) => ({ json: JSON.stringify(document), base_json: JSON.stringify(bases.get(documentKey(document))) }));
  const saved = await rpc('FlowDrafts/SaveFlowDraft', { flow, documents, etag: info?.etag }).catch(unlessOutdated);
  return saved && { ...stored, info: saved, draft, bases };
}

/** Resolves to false if another user has changed the draft since `info` was loaded. */
export async function discardDraft({ flow, etag }: FlowDraftInfo): Promise<boolean> {
  return await rpc('FlowDrafts/DiscardFlowDraft', { flow, etag }).catch(unlessOutdated) !== undefined;
}

/** Publishes the saved draft, or `documents` if the server stores no drafts. It resolves to undefined if the draft or a live document has changed. */
export async function publish(stored: StoredFlow, documents: Documents, { dryRun, note }: { dryRun?: boolean, note?: string }): Promise<ApplyReply | undefined> {
  if (!stored.info) {
    const reply = await applyDocuments([...documents.values()], { dryRun, note, base: stored.version });
    return isStale(reply, stored.version) ? undefined : reply;
  }
  const reply = await rpc('FlowDrafts/PublishFlowDraft', { flow: stored.flow, etag: stored.info.etag, dry_run: dryRun, note }).catch(unlessOutdated);
  if (reply && !dryRun) notifyDocumentsChanged();
  return reply && !isStale(reply, stored.version) ? reply : undefined;
}

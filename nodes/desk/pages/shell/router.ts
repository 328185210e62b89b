// Routes in the URL's fragment, such as `#configuration/queues/support?view=yaml`. The first segment names the section.
import { useChanges } from '../ui/hooks.ts';
import { confirmDiscard, hasUnsavedChanges } from './unsaved-changes.ts';

export interface Route {
  path: string[];
  query: URLSearchParams;
}

const changes = new EventTarget();
/** The fragment that is shown. It differs from the URL only until the user has decided about unsaved changes. */
let shownHash = location.hash;
let wantedHash = shownHash;
/** The positions in the tab's history of the current entry and of the one that is shown. */
let position = entryPosition(0);
let shownPosition = position;
let isAsking = false;

function parse(hash: string): Route {
  const [, path = '', query = ''] = /^#?([^?]*)\??(.*)$/s.exec(hash) ?? [];
  const decode = (segment: string): string => new URLSearchParams(`s=${segment.replaceAll('+', '%2B').replaceAll('&', '%26')}`).get('s') ?? '';
  return { path: path.split('/').filter(Boolean).map(decode), query: new URLSearchParams(query) };
}

function show(hash: string): void {
  [shownHash, shownPosition] = [hash, position];
  changes.dispatchEvent(new Event('change'));
}

/** Returns the position of the current history entry. A new entry follows the previous one, and is numbered here. */
function entryPosition(previous: number): number {
  if (typeof history.state !== 'number') history.replaceState(previous + 1, '');
  return history.state as number;
}

addEventListener('hashchange', async () => {
  [wantedHash, position] = [location.hash, entryPosition(position)];
  if (isAsking) return;
  // A change of the query alone keeps the page and its state.
  if (!hasUnsavedChanges() || parse(wantedHash).path.join('/') === parse(shownHash).path.join('/')) return show(wantedHash);

  const formPosition = shownPosition;
  isAsking = true;
  const isDiscarded = await confirmDiscard();
  isAsking = false;
  // Returning to the form's entry, instead of overwriting the other one, keeps the Back button's history whole.
  if (isDiscarded) replaceRoute(wantedHash);
  else if (formPosition !== position) history.go(formPosition - position);
});

/** Builds the `href` of a link. Empty query values are left out. */
export function routeTo(path: string[], query: Record<string, string | undefined> = {}): string {
  const parameters = new URLSearchParams(Object.entries(query).filter((entry): entry is [string, string] => Boolean(entry[1])));
  return `#${path.map(encodeURIComponent).join('/')}${parameters.size ? `?${parameters}` : ''}`;
}

/** Follows a link, after asking about unsaved changes. */
export function navigate(href: string): void {
  location.hash = href;
}

/** Changes the route without a history entry and without asking, for example for a filter or after saving. */
export function replaceRoute(href: string): void {
  history.replaceState(position, '', href || '#');
  show(location.hash);
}

/** Changes one query parameter of the current route, without a history entry. */
export function replaceQuery(name: string, value: string): void {
  const { path, query } = parse(shownHash);
  replaceRoute(routeTo(path, { ...Object.fromEntries(query), [name]: value }));
}

/** Returns the current route, and renders the component again when it changes. */
export function useRoute(): Route {
  useChanges(changes);
  return parse(shownHash);
}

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

function parse(hash: string): Route {
  const [, path = '', query = ''] = /^#?([^?]*)\??(.*)$/s.exec(hash) ?? [];
  const decode = (segment: string): string => new URLSearchParams(`s=${segment.replaceAll('+', '%2B').replaceAll('&', '%26')}`).get('s') ?? '';
  return { path: path.split('/').filter(Boolean).map(decode), query: new URLSearchParams(query) };
}

function show(hash: string): void {
  shownHash = hash;
  changes.dispatchEvent(new Event('change'));
}

addEventListener('hashchange', async () => {
  const wanted = location.hash;
  // A change of the query alone keeps the page and its state.
  if (!hasUnsavedChanges() || parse(wanted).path.join('/') === parse(shownHash).path.join('/')) return show(wanted);
  history.replaceState(null, '', shownHash || '#');
  if (await confirmDiscard()) replaceRoute(wanted);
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
  history.replaceState(null, '', href || '#');
  show(location.hash);
}

/** Returns the current route, and renders the component again when it changes. */
export function useRoute(): Route {
  useChanges(changes);
  return parse(shownHash);
}

// The browsable reference of the REST API at /api-docs. It shows the OpenAPI document, and needs no login.
import { render, type VNode } from 'preact';
import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import { entriesOf, search, type Description, type Entry } from './api-docs/description.ts';
import { EntryPage, Method } from './api-docs/entry-page.tsx';
import { t } from './api-docs/messages.ts';
import { Markdown, NamedSchemas } from './api-docs/schema-view.tsx';
import { language } from './i18n.ts';

const DOCUMENT_URL = '/api/v1/openapi.json';

function Links({ entries, current }: { entries: Entry[], current: Entry | undefined }): VNode {
  return (
    <ul>
      {entries.map((entry) => (
        <li key={entry.id}>
          <a href={`#${entry.id}`} aria-current={entry === current ? 'page' : undefined}>{entry.kind === 'operation' && <Method name={entry.method} />} {entry.title}</a>
        </li>
      ))}
    </ul>
  );
}

function Index({ title, entries, current }: { title: string, entries: Entry[], current: Entry | undefined }): VNode {
  const [query, setQuery] = useState('');
  const matches = query.trim() ? search(entries, query) : undefined;
  const groups = [...new Set(entries.map(({ group }) => group))];
  return (
    <header class="api-docs-index">
      <a href="#">{title}</a>
      <input type="search" aria-label={t.search} placeholder={t.search} value={query} onInput={(event) => setQuery(event.currentTarget.value)} />
      <p class="muted" role="status">{matches && t.matches(matches.length)}</p>
      <nav aria-label={t.contents}>
        {matches
          ? <Links entries={matches} current={current} />
          : groups.map((group) => <section key={group}><h2>{group}</h2><Links entries={entries.filter((entry) => entry.group === group)} current={current} /></section>)}
      </nav>
    </header>
  );
}

function Overview({ info }: Pick<Description, 'info'>): VNode {
  return (
    <>
      <h1>{info.title}</h1>
      <div class="card">
        <Markdown text={info.description} />
        <dl class="details">
          <dt>{t.version}</dt><dd>{info.version}</dd>
          <dt>{t.authentication}</dt><dd><code>Authorization: Bearer TOKEN</code></dd>
          <dt>{t.download}</dt><dd><a href={DOCUMENT_URL}>{DOCUMENT_URL}</a></dd>
        </dl>
      </div>
    </>
  );
}

function Reference({ description }: { description: Description }): VNode {
  const entries = useMemo(() => entriesOf(description, t), [description]);
  const [id, setId] = useState(location.hash.slice(1));
  const main = useRef<HTMLElement>(null);
  const entry = entries.find((it) => it.id === id);

  useEffect(() => {
    const navigate = (): void => {
      setId(location.hash.slice(1));
      main.current?.focus({ preventScroll: true });
      main.current?.scrollIntoView();
    };
    addEventListener('hashchange', navigate);
    document.querySelector('[aria-current]')?.scrollIntoView({ block: 'nearest' });
    return () => removeEventListener('hashchange', navigate);
  }, []);
  useEffect(() => {
    document.title = [entry?.id, description.info.title].filter(Boolean).join(' · ');
  }, [entry, description]);

  return (
    <NamedSchemas.Provider value={description.components.schemas}>
      <div class="api-docs">
        <Index title={description.info.title} entries={entries} current={entry} />
        <main class="page" ref={main} tabIndex={-1}>
          {entry ? <EntryPage key={entry.id} description={description} entry={entry} /> : <Overview info={description.info} />}
        </main>
      </div>
    </NamedSchemas.Provider>
  );
}

async function load(): Promise<Description> {
  const response = await fetch(DOCUMENT_URL);
  if (!response.ok) throw new Error(`the desk answered with status ${response.status}`);
  return response.json();
}

document.documentElement.lang = language;
const container = document.body.appendChild(document.createElement('div'));
render(<p class="page" role="status">{t.loading}</p>, container);
load().then(
  (description) => render(<Reference description={description} />, container),
  () => render(<main class="page"><p class="error-box" role="alert">{t.loadFailed}</p></main>, container),
);

// The page of one operation, webhook event or schema.
import type { ComponentChildren, VNode } from 'preact';
import { curlCommand, JSON_TYPE, nameOf, type Description, type Entry, type Message, type Operation } from './description.ts';
import { t } from './messages.ts';
import { FieldList, Markdown, SchemaView } from './schema-view.tsx';

export function Method({ name }: { name: string }): VNode {
  return <span class="api-docs-method" data-method={name}>{name}</span>;
}

function Card({ title, children }: { title: string, children: ComponentChildren }): VNode {
  return <section class="card" aria-label={title}><h2>{title}</h2>{children}</section>;
}

const formatted = (example: unknown): string => JSON.stringify(example, null, 2);

function Body({ message, isRequest }: { message: Message, isRequest: boolean }): VNode {
  const { schema, example } = message.content?.[JSON_TYPE] ?? {};
  const headers = Object.entries(message.headers ?? {}).map(([name, header]) => ({ name, ...header }));
  return (
    <>
      <p class="muted">{Object.keys(message.content ?? {}).join(', ')}</p>
      {example !== undefined && <details><summary>{t.example}</summary><pre>{formatted(example)}</pre></details>}
      {schema && <SchemaView schema={schema} showsRequired={isRequest} />}
      {headers.length > 0 && <><h3>{t.headers}</h3><FieldList fields={headers} showsRequired={false} /></>}
    </>
  );
}

function OperationCards({ description, operation, isEvent }: { description: Description, operation: Operation, isEvent: boolean }): VNode {
  const { parameters = [], requestBody, responses } = operation;
  const success = responses['200'];
  const meaning = (response: Message): string | undefined => (response.$ref ? description.components.responses[nameOf(response.$ref)] : response)?.description;
  return (
    <>
      {parameters.length > 0 && <Card title={isEvent ? t.headers : t.parameters}><FieldList fields={parameters} showsRequired /></Card>}
      {requestBody && <Card title={t.requestBody}><Body message={requestBody} isRequest={!isEvent} /></Card>}
      {success && <Card title={t.response}><Body message={success} isRequest={false} /></Card>}
      <Card title={t.statuses}>
        <dl class="details">
          {Object.entries(responses).flatMap(([status, response]) => [<dt key={status}>{status}</dt>, <dd key={`${status}-text`}><Markdown text={meaning(response)} /></dd>])}
        </dl>
      </Card>
    </>
  );
}

export function EntryPage({ description, entry }: { description: Description, entry: Entry }): VNode {
  if (entry.kind === 'schema') {
    const [example] = entry.schema.examples ?? [];
    // In the schemas of responses, every property is required.
    const showsRequired = 'unevaluatedProperties' in entry.schema;
    return (
      <>
        <h1>{entry.title}</h1>
        {example !== undefined && <Card title={t.example}><pre>{formatted(example)}</pre></Card>}
        <div class="card"><SchemaView schema={entry.schema} showsRequired={showsRequired} /></div>
      </>
    );
  }
  const { operation } = entry;
  return (
    <>
      <h1>{entry.kind === 'operation' ? <><Method name={entry.method} /> {entry.path}</> : entry.title}</h1>
      <Markdown text={operation.description ?? operation.summary} />
      {entry.kind === 'operation' && (
        <>
          <p class="muted">{t.operationId}: <code>{operation.operationId}</code></p>
          <Card title={t.example}><pre>{curlCommand(location.origin, entry)}</pre></Card>
        </>
      )}
      <OperationCards description={description} operation={operation} isEvent={entry.kind === 'event'} />
    </>
  );
}

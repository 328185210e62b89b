// The parts of the OpenAPI document that the reference shows, and the search through them.

export interface Schema {
  $ref?: string;
  type?: string | string[];
  format?: string;
  description?: string;
  deprecated?: boolean;
  enum?: string[];
  const?: unknown;
  minimum?: number;
  maximum?: number;
  items?: Schema;
  properties?: Record<string, Schema>;
  additionalProperties?: Schema | boolean;
  required?: string[];
  anyOf?: Schema[];
  oneOf?: Schema[];
  examples?: unknown[];
}

export interface Parameter { name: string, in: string, required: boolean, description?: string, schema: Schema, example?: unknown }

/** A request body or a response. */
export interface Message {
  $ref?: string;
  description?: string;
  headers?: Record<string, { description: string, schema: Schema }>;
  content?: Record<string, { schema?: Schema, example?: unknown }>;
}

export interface Operation {
  operationId: string;
  summary: string;
  description?: string;
  tags: string[];
  security?: unknown[];
  parameters?: Parameter[];
  requestBody?: Message;
  responses: Record<string, Message>;
}

export interface Description {
  info: { title: string, version: string, description: string };
  paths: Record<string, Record<string, Operation>>;
  webhooks: Record<string, { post: Operation }>;
  components: { schemas: Record<string, Schema>, responses: Record<string, Message> };
}

/** One page of the reference. Its `id` is the fragment of its URL. */
export type Entry = { id: string, group: string, title: string, searchText: string } & (
  | { kind: 'operation', method: string, path: string, operation: Operation }
  | { kind: 'event', operation: Operation }
  | { kind: 'schema', schema: Schema });

/** The names of the groups that are not the tags of operations. */
export interface GroupNames { events: string, documents: string, schemas: string }

export const JSON_TYPE = 'application/json';
const PATH_PREFIX = '/api/v1';

/** Returns the name to which a `$ref` refers. */
export const nameOf = (reference: string): string => reference.slice(reference.lastIndexOf('/') + 1);

/** Returns the forms that a value can have. It has only one unless its schema is a union. */
export function formsOf(schema: Schema): Schema[] {
  return (schema.anyOf ?? schema.oneOf)?.flatMap(formsOf) ?? [schema];
}

/** Returns the schemas of a list's items and a mapping's values. */
export function elementsOf({ items, additionalProperties }: Schema): Schema[] {
  return [items, additionalProperties].filter((element) => typeof element === 'object');
}

/** Returns the property names and enum values in a schema, following `depth` references. */
function wordsOf(description: Description, schema: Schema | undefined, depth: number): string[] {
  if (!schema) return [];
  if (schema.$ref) return depth > 0 ? wordsOf(description, description.components.schemas[nameOf(schema.$ref)], depth - 1) : [];
  const inner = [...schema.anyOf ?? [], ...elementsOf(schema), ...Object.values(schema.properties ?? {})];
  return [...Object.keys(schema.properties ?? {}), ...schema.enum ?? [], ...inner.flatMap((it) => wordsOf(description, it, depth))];
}

export function entriesOf(description: Description, groups: GroupNames): Entry[] {
  const textOf = ({ operationId, summary, description: text, parameters, requestBody, responses }: Operation): string => {
    const fields = [requestBody, responses['200']].flatMap((body) => wordsOf(description, body?.content?.[JSON_TYPE]?.schema, 2));
    return [operationId, text ?? summary, ...parameters?.map(({ name }) => name) ?? [], ...fields].join(' ');
  };
  const operations = Object.entries(description.paths).flatMap(([path, methods]) => Object.entries(methods).map(([method, operation]): Entry => ({
    kind: 'operation', id: operation.operationId, group: operation.tags[0] ?? '', title: path.slice(PATH_PREFIX.length),
    method: method.toUpperCase(), path, operation, searchText: textOf(operation),
  })));
  const events = Object.entries(description.webhooks).map(([title, { post: operation }]): Entry => (
    { kind: 'event', id: title, group: groups.events, title, operation, searchText: textOf(operation) }));

  const documents = new Set(description.components.schemas['Document']?.oneOf?.map(({ $ref }) => nameOf($ref ?? '')));
  const schemas = Object.entries(description.components.schemas).map(([title, schema]): Entry => ({
    kind: 'schema', id: title, group: documents.has(title) ? groups.documents : groups.schemas, title, schema,
    searchText: [schema.description ?? '', ...wordsOf(description, schema, 0)].join(' '),
  }));
  const isDocument = (entry: Entry): boolean => documents.has(entry.id);
  return [...operations, ...events, ...schemas.filter(isDocument), ...schemas.filter((entry) => !isDocument(entry))];
}

/** Returns the entries that contain every word of a query. Those that have the words in their name come first. */
export function search(entries: Entry[], query: string): Entry[] {
  const words = query.toLowerCase().split(/\s+/);
  const matches = (text: string): boolean => words.every((word) => text.toLowerCase().includes(word));
  const label = (entry: Entry): string => `${entry.id} ${entry.kind === 'operation' ? `${entry.method} ${entry.path}` : ''}`;
  const byName = entries.filter((entry) => matches(label(entry)));
  return [...new Set([...byName, ...entries.filter((entry) => matches(`${label(entry)} ${entry.searchText}`))])];
}

/** Returns a shell command that sends an operation's example. */
export function curlCommand(origin: string, { method, path, operation }: Extract<Entry, { kind: 'operation' }>): string {
  const quoted = (text: string): string => `'${text.replaceAll("'", "'\\''")}'`;
  const url = new URL(path.replace(/\{(\w+)\}/g, (_match, name: string) => String(operation.parameters?.find((it) => it.name === name)?.example)), origin);
  for (const { name, example } of operation.parameters?.filter((it) => it.in === 'query' && it.required) ?? []) url.searchParams.set(name, String(example));

  const lines = [`curl ${method === 'GET' ? '' : `-X ${method} `}${quoted(url.href)}`];
  if (operation.security?.length !== 0) lines.push('-H "Authorization: Bearer $TOKEN"');
  const body = operation.requestBody?.content?.[JSON_TYPE]?.example;
  if (body !== undefined) lines.push(`--json ${quoted(JSON.stringify(body))}`);
  return lines.join(' \\\n  ');
}

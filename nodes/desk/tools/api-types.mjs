// Generates the TypeScript types of the desk's JSON API from the .proto files. The mapping follows src/protobuf_json.rs.
import { readFileSync, readdirSync } from 'node:fs';
import protobuf from 'protobufjs';

const PROTO_FOLDER = new URL('../../../proto/cordboard/v1/', import.meta.url);
const PROXY_SOURCE = new URL('../src/json_api_proxy.rs', import.meta.url);
const HEADER = '// Generated from proto/cordboard/v1 by `make bundle`. Do not edit.\n';
const USER_ROLES = ['AGENT', 'VIEWER', 'SUPERVISOR', 'OPERATOR', 'AUDITOR', 'ADMIN'];
/** The messages on the WebSocket for live updates that no public method uses. */
const SOCKET_MESSAGES = ['ViewList', 'ViewUpdate'];
/** The responses that the chat widget gets from its own endpoints. */
const CHAT_MESSAGES = ['ChatReceipt', 'ChatSession', 'ChatUpdate', 'ChatWidgetSettings'];

/** The services that the pages call through the REST API, so that they need only their policies. */
const REST_SERVICES = ['Tenants'];

/** Returns the services that the desk server lets browsers call. */
function publicServices() {
  const list = /PUBLIC_SERVICES[^=]*= &?\[([^\]]*)\]/.exec(readFileSync(PROXY_SOURCE, 'utf8'))?.[1];
  if (!list) throw new Error(`${PROXY_SOURCE} does not define PUBLIC_SERVICES`);
  return [...list.matchAll(/"(\w+)"/g)].map((match) => String(match[1]));
}

function parseProtos() {
  const root = new protobuf.Root();
  for (const file of readdirSync(PROTO_FOLDER).filter((name) => name.endsWith('.proto')).sort()) {
    // Extensions only declare options, and would need Google's descriptor.proto.
    const source = readFileSync(new URL(file, PROTO_FOLDER), 'utf8').replace(/^extend google[^]*?^}/gm, '');
    protobuf.parse(source, root, { keepCase: true });
  }
  return root.resolveAll();
}

/** The standard name of each type whose released name is not a standard term. */
const STANDARD_NAMES = new Map(
  [...readFileSync(new URL('standard-names.txt', PROTO_FOLDER), 'utf8').matchAll(/^([\w.]+) +(\w+)$/gm)].map(([, released, standard]) => [released, standard]),
);

/** @param {protobuf.ReflectionObject} type */
function typeName(type) {
  const released = type.fullName.replace('.cordboard.v1.', '');
  return STANDARD_NAMES.get(released) ?? released.replaceAll('.', '');
}

/** @param {protobuf.Field} field */
function scalarType(field) {
  if (field.type === 'bool') return 'boolean';
  if (field.type === 'string' || field.type === 'bytes') return 'string';
  // Integers above 2^53 are written as strings. Only identifiers are that large.
  const isId = /(^|_)(call|leg|conversation)(s|_ids?)?$/.test(field.name) || (field.name === 'id' && Boolean(field.parent?.name.endsWith('Conversation')));
  return field.type.endsWith('64') && isId ? 'number | string' : 'number';
}

/** Returns a method's line in the table of policies. @param {protobuf.Method} method */
function policyLine({ parent, name, parsedOptions }) {
  const options = /** @type {{ '(policy)'?: Record<string, string | string[] | boolean> }[]} */ (parsedOptions ?? []);
  const valuesOf = (/** @type {string} */ key) => options.flatMap((option) => option['(policy)']?.[key] ?? []);
  const roles = USER_ROLES.filter((role) => valuesOf('roles').includes(role)).join(' ').toLowerCase();
  const flags = ['units', 'self_service', 'cluster_wide'].filter((flag) => valuesOf(flag).includes(true));
  return `  '${parent?.name}/${name}': ['${roles}', '${valuesOf('scopes').join(' ')}', '${flags.join(' ')}'],\n`;
}

/** Returns the generated files by their names. @returns {Record<string, string>} */
export function generateApiTypes() {
  const root = parseProtos();
  /** @type {Map<string, string>} */
  const declarations = new Map();

  /** Declares a message or an enum and all that it contains, and returns its name. @param {protobuf.Type | protobuf.Enum} type @returns {string} */
  function declare(type) {
    const name = typeName(type);
    if (declarations.has(name)) return name;
    declarations.set(name, '');
    if (type instanceof protobuf.Enum) {
      declarations.set(name, `export type ${name} = ${Object.keys(type.values).map((value) => `'${value}'`).join(' | ')};`);
      return name;
    }
    const fields = type.fieldsArray.map((field) => {
      const item = field.resolvedType ? declare(field.resolvedType) : scalarType(field);
      if (field.map) return `  ${field.name}: { [key: string]: ${item} };\n`;
      if (field.repeated) return `  ${field.name}: ${item.includes('|') ? `(${item})` : item}[];\n`;
      return `  ${field.name}${field.partOf || field.resolvedType instanceof protobuf.Type ? '?' : ''}: ${item};\n`;
    });
    declarations.set(name, fields.length ? `export interface ${name} {\n${fields.join('')}}` : `export type ${name} = { [key: string]: never };`);
    return name;
  }

  /** @type {{ unary: string[], streaming: string[] }} */
  const lines = { unary: [], streaming: [] };
  for (const service of publicServices()) {
    for (const method of root.lookupService(`cordboard.v1.${service}`).methodsArray) {
      const { resolvedRequestType: request, resolvedResponseType: response } = method;
      if (!request || !response) throw new Error(`${method.fullName} has an unknown message type`);
      const path = `'${service}/${method.name}'`;
      lines[method.responseStream ? 'streaming' : 'unary'].push(`  ${path}: [${declare(request)}, ${declare(response)}];\n`);
    }
  }
  for (const name of [...SOCKET_MESSAGES, ...CHAT_MESSAGES]) declare(root.lookupType(`cordboard.v1.${name}`));
  const policies = [...publicServices(), ...REST_SERVICES].flatMap((service) => root.lookupService(`cordboard.v1.${service}`).methodsArray.map(policyLine));
  return {
    'types.ts': [
      HEADER,
      `/** The request and the response of each method. */\nexport interface Methods {\n${lines.unary.join('')}}\n`,
      `/** The request and the streamed message of each server-streaming method. */\nexport interface StreamingMethods {\n${lines.streaming.join('')}}\n`,
      ...[...declarations.keys()].sort().map((name) => `${declarations.get(name)}\n`),
    ].join('\n'),
    'roles.ts': `${HEADER}\n/** The roles, the scopes and the flags in each method's policy. */\nexport const METHOD_POLICIES = {\n${[...new Set(policies)].join('')}} as const;\n`,
  };
}

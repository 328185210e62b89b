// Fills in the identifiers that a form has left empty, in a document and in its nested items such as evaluation questions.
import { nameFromTitle } from './identifiers.ts';
import { BUILT_IN_PROMPTS, fieldsOf, findField, type ValueType } from './schema.ts';
import { asList, asText, isMapping, type ConfigDocument, type ConfigMapping, type ConfigValue } from './values.ts';

/** The identifiers that have a special meaning. For example, a prompt with the name of a built-in one would replace it. */
const RESERVED_NAMES: Record<string, readonly string[]> = { Prompt: [...BUILT_IN_PROMPTS, 'music'], Tenant: ['main'] };
/** The keys that hold the display name of a nested item. */
const TITLE_KEYS = ['title', 'label', 'text'];
/** The sections whose identifiers are unique in their own list. Those of other sections are unique in the whole document. */
const UNIQUE_PER_LIST = ['answer-option'];

/** Returns the key from which the identifier of a section's items is derived, if they have one. */
export function titleKeyOf(section: string): string | undefined {
  const type = findField(section, 'name')?.value;
  return type?.type === 'text' && type.format === 'name' ? TITLE_KEYS.find((key) => findField(section, key)) : undefined;
}

/** Returns the identifier that a new document gets if the user types none. It is empty without a display name, and for a phone number. */
export function derivedName({ kind, title }: ConfigDocument, taken: readonly string[] = []): string {
  if (kind === 'Number' || !asText(title).trim()) return '';
  return nameFromTitle(asText(title), kind.toLowerCase(), (name) => taken.includes(name) || Boolean(RESERVED_NAMES[kind]?.includes(name)));
}

/** Returns a document with all identifiers that can be derived. `taken` has the names that other documents are known to use. */
export function withIdentifiers(document: ConfigDocument, taken: readonly string[] = []): ConfigDocument {
  // Typed identifiers come first, so that an item which is inserted above another does not take its name.
  const used = new Set<string>();
  const scopeOf = (section: string, listPath: string): string => UNIQUE_PER_LIST.includes(section) ? listPath : section;
  mapNamedItems(document.kind, document, '', (item, section, listPath) => {
    used.add(`${scopeOf(section, listPath)} ${asText(item.name)}`);
    return item;
  });

  const named = mapNamedItems(document.kind, document, '', (item, section, listPath) => {
    const [title, scope] = [asText(item[titleKeyOf(section) ?? '']).trim(), scopeOf(section, listPath)];
    if (asText(item.name) || !title) return item;
    const name = nameFromTitle(title, section, (candidate) => used.has(`${scope} ${candidate}`));
    used.add(`${scope} ${name}`);
    return { ...item, name };
  });
  return { ...named, kind: document.kind, name: document.name || derivedName(document, taken) };
}

type ItemMapper = (item: ConfigMapping, section: string, listPath: string) => ConfigMapping;

/** Returns a copy of a mapping in which `map` has replaced each list item that has an identifier, at any depth. */
function mapNamedItems(section: string, mapping: ConfigMapping, path: string, map: ItemMapper): ConfigMapping {
  const mapValue = (type: ValueType, value: ConfigValue, valuePath: string): ConfigValue => {
    if (type.type === 'section' && isMapping(value)) return mapNamedItems(type.id, value, valuePath, map);
    if (type.type !== 'list' || type.item.type !== 'section') return value;
    const { id } = type.item;
    const items = asList(value).map((item, index) => (
      isMapping(item) ? mapNamedItems(id, titleKeyOf(id) ? map(item, id, valuePath) : item, `${valuePath}[${index}]`, map) : item));
    return Array.isArray(value) ? items : items[0] ?? value;
  };
  const changed = { ...mapping };
  for (const { key, value: type } of fieldsOf(section)) {
    const value = mapping[key];
    if (value !== undefined) changed[key] = mapValue(type, value, `${path}.${key}`);
  }
  return changed;
}

// The JSON form of YAML documents, and functions that read and change it without mutation.

export type ConfigValue = null | boolean | number | string | ConfigValue[] | ConfigMapping;

/** A YAML mapping. A key whose value is undefined is unset. */
export interface ConfigMapping {
  [key: string]: ConfigValue | undefined;
}

/** A configuration document, with the same keys and values as its YAML. */
export interface ConfigDocument extends ConfigMapping {
  kind: string;
  name: string;
  title?: string;
}

export function isMapping(value: unknown): value is ConfigMapping {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

export function asMapping(value: ConfigValue | undefined): ConfigMapping {
  return isMapping(value) ? value : {};
}

/** Returns the items of a list. YAML allows a single item without brackets. */
export function asList(value: ConfigValue | undefined): ConfigValue[] {
  return Array.isArray(value) ? value : value === undefined || value === null ? [] : [value];
}

/** Returns a scalar as text, and an empty text for anything else. */
export function asText(value: ConfigValue | undefined): string {
  return value === undefined || typeof value === 'object' ? '' : String(value);
}

/** Returns a copy of a mapping in which a key is set, or removed if `value` is undefined. The other keys keep their order. */
export function withKey<Mapping extends ConfigMapping>(mapping: Mapping, key: string, value: ConfigValue | undefined): Mapping {
  const changed = { ...mapping, [key]: value };
  if (value === undefined) Reflect.deleteProperty(changed, key);
  return changed;
}

/** Reads a key that a user chose, which may be a name such as `constructor`. */
export function ownValue(mapping: ConfigMapping, key: string): ConfigValue | undefined {
  return Object.hasOwn(mapping, key) ? mapping[key] : undefined;
}

/** Compares two values. The order of a mapping's keys does not matter. */
export function isEqual(left: ConfigValue | undefined, right: ConfigValue | undefined): boolean {
  if (left === right) return true;
  if (Array.isArray(left)) return Array.isArray(right) && left.length === right.length && left.every((item, index) => isEqual(item, right[index]));
  if (!isMapping(left) || !isMapping(right)) return false;
  return Object.keys({ ...left, ...right }).every((key) => isEqual(ownValue(left, key), ownValue(right, key)));
}

/** Extends a field path in the notation of the server's errors, such as `queues[0].name`. */
export function childPath(path: string, key: string | number): string {
  if (typeof key === 'number') return `${path}[${key}]`;
  return path ? `${path}.${key}` : key;
}

/** Returns whether `path` is the field `parent` or a part of it. */
export function isWithin(path: string, parent: string): boolean {
  return !parent || path === parent || path.startsWith(`${parent}.`) || path.startsWith(`${parent}[`);
}

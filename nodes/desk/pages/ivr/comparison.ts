// Converts between the form that compares one value and its expression.

/** What can be compared besides a variable. `form` is an answer in a chat's form. */
export const SOURCES = ['channel', 'message.subject', 'message.from', 'message.text', 'form'] as const;
export const TEXT_OPERATORS = ['==', '!=', 'startsWith', 'endsWith', 'contains', 'lowerAscii().contains'] as const;
export const NUMBER_OPERATORS = ['>', '>=', '<', '<='] as const;

export interface Comparison {
  /** If unset, a variable is compared. */
  source?: typeof SOURCES[number];
  /** The name of the variable, or the question of the form. */
  variable: string;
  operator: typeof TEXT_OPERATORS[number] | typeof NUMBER_OPERATORS[number];
  value: string;
}

const STRING = String.raw`"(?:[^"\\]|\\["\\])*"`;
const READ = String.raw`(vars|form|channel|message\.[a-z]+)(?:\.(\w+)|\[(${STRING})\])?`;
const PARTS = new RegExp(String.raw`^(?:double\()?${READ}\)?[ .](==|!=|[<>]=?|startsWith|endsWith|(?:lowerAscii\(\)\.)?contains)[ (](${STRING}|[\d.-]*)\)?$`);
/** CEL does not accept these words as the name of a field. */
const KEYWORDS = ['in', 'true', 'false', 'null'];

const quote = (text: string): string => `"${text.replace(/["\\]/g, '\\$&')}"`;
const unquote = (text: string): string => text.startsWith('"') ? text.slice(1, -1).replace(/\\(.)/g, '$1') : text;

function isNumeric({ operator }: Comparison): boolean {
  return NUMBER_OPERATORS.some((other) => other === operator);
}

function formatRead({ source, variable }: Comparison): string {
  if (source) return source === 'form' ? `form[${quote(variable)}]` : source;
  return /^[a-z_]\w*$/i.test(variable) && !KEYWORDS.includes(variable) ? `vars.${variable}` : `vars[${quote(variable)}]`;
}

export function formatComparison(comparison: Comparison): string {
  const [{ operator }, read] = [comparison, formatRead(comparison)];
  // The cluster has addresses in lower case.
  const value = comparison.source === 'message.from' ? comparison.value.toLowerCase() : comparison.value;
  if (isNumeric(comparison)) return `double(${read}) ${operator} ${/^[\d.-]*/.exec(value.replace(',', '.'))?.[0] ?? ''}`;
  if (operator === '==' || operator === '!=') return `${read} ${operator} ${quote(value)}`;
  const sought = operator === 'lowerAscii().contains' ? value.replace(/[A-Z]/g, (letter) => letter.toLowerCase()) : value;
  return `${read}.${operator}(${quote(sought)})`;
}

/** Returns undefined unless the form would write exactly this expression, apart from the kind of quotes. */
export function parseComparison(written: string): Comparison | undefined {
  const expression = /["\\]/.test(written) ? written : written.replaceAll('\'', '"');
  const [, read, name, quotedName = '', operator, value = ''] = PARTS.exec(expression) ?? [];
  if (!operator) return undefined;

  const source = SOURCES.find((other) => other === read);
  const comparison = { ...source && { source }, variable: name ?? unquote(quotedName), operator: operator as Comparison['operator'], value: unquote(value) };
  return formatComparison(comparison) === expression ? comparison : undefined;
}

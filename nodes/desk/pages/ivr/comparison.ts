// Converts between the form that compares one variable and its expression.

export const TEXT_OPERATORS = ['==', '!=', 'startsWith'] as const;
export const NUMBER_OPERATORS = ['>', '>=', '<', '<='] as const;

export interface Comparison {
  variable: string;
  operator: typeof TEXT_OPERATORS[number] | typeof NUMBER_OPERATORS[number];
  value: string;
}

const STRING = String.raw`"(?:[^"\\]|\\["\\])*"`;
const PARTS = new RegExp(String.raw`^(?:double\()?vars(?:\.(\w+)|\[(${STRING})\])\)?[ .](==|!=|[<>]=?|startsWith)[ (](${STRING}|[\d.-]*)\)?$`);
/** CEL does not accept these words as the name of a field. */
const KEYWORDS = ['in', 'true', 'false', 'null'];

const quote = (text: string): string => `"${text.replace(/["\\]/g, '\\$&')}"`;
const unquote = (text: string): string => text.startsWith('"') ? text.slice(1, -1).replace(/\\(.)/g, '$1') : text;

function isNumeric({ operator }: Comparison): boolean {
  return NUMBER_OPERATORS.some((other) => other === operator);
}

export function formatComparison(comparison: Comparison): string {
  const { variable, operator, value } = comparison;
  const read = /^[a-z_]\w*$/i.test(variable) && !KEYWORDS.includes(variable) ? `vars.${variable}` : `vars[${quote(variable)}]`;
  if (isNumeric(comparison)) return `double(${read}) ${operator} ${/^[\d.-]*/.exec(value.replace(',', '.'))?.[0] ?? ''}`;
  return operator === 'startsWith' ? `${read}.startsWith(${quote(value)})` : `${read} ${operator} ${quote(value)}`;
}

/** Returns undefined unless the form would write exactly this expression. */
export function parseComparison(expression: string): Comparison | undefined {
  const [, name, quotedName = '', operator, value = ''] = PARTS.exec(expression) ?? [];
  const comparison = operator && { variable: name ?? unquote(quotedName), operator: operator as Comparison['operator'], value: unquote(value) };
  return comparison && formatComparison(comparison) === expression ? comparison : undefined;
}

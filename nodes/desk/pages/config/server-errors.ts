// Translates the server's most common validation errors. The others are shown in English.
import { documentTitles } from '../api/document-titles.ts';
import type { DocumentError } from '../api/types.ts';
import { kindLabel, pathLabel } from './labels.ts';
import { t } from './messages.ts';
import { kindOfNoun } from './schema.ts';
import type { FieldErrors } from './validation.ts';
import type { ConfigDocument } from './values.ts';

const NAME_OF_OTHER_TENANT = /is already used by another tenant|already belongs to tenant/;
const NAME_OF_OTHER_UNIT = /is already used outside your business unit|name and its history belong to a deleted/;
const NAME_OF_DELETED_USER = /belong to a deleted user/;

const titleOf = (noun: string, name: string): string => documentTitles.of(kindOfNoun(noun), name);

const TRANSLATIONS: [pattern: RegExp, translate: (...groups: string[]) => string][] = [
  [/^required field is missing(?:$|, because you manage)/, () => t.required],
  [/^unknown field/, () => t.unknownField],
  [/^[a-zA-Z ]+ "(.*)" does not exist$/, t.unknownReference],
  [/is (?:listed|used) twice$|is already listed/, () => t.duplicate],
  [NAME_OF_OTHER_TENANT, () => t.nameTaken],
  [NAME_OF_DELETED_USER, () => t.nameOfDeletedUser],
  [NAME_OF_OTHER_UNIT, () => t.nameTaken],
  [/^the user may know what they have created.*?: (.*)$/, t.leftBehind],
  [/is already used by (\S+) (.+)$/, (noun, name) => t.usedBy(titleOf(noun, name))],
  [/^still refers to (.*) (\S+), which would be deleted/, (noun, name) => t.stillInUse(titleOf(noun, name))],
  [/^the flow loops forever/, () => t.endlessLoop],
  [/^the menu has no fallback/, () => t.noFallback],
  [/^prompt .* has no text or recording for the language (\w+)$/, t.missingLanguage],
  [/^the user stays deactivated/, () => t.staysDeactivated],
  [/^only an admin may/, () => t.adminOnly],
];

/** Returns whether a name is refused because it belongs to another tenant, another business unit or a deleted user. */
export function isNameReserved({ field, message }: DocumentError): boolean {
  return field === 'name' && [NAME_OF_OTHER_TENANT, NAME_OF_OTHER_UNIT, NAME_OF_DELETED_USER].some((pattern) => pattern.test(message));
}

/** Names the document and the field of an error, such as "Queue Sales, Business hours". */
export function describePlace(error: DocumentError): string {
  const [kind = '', ...words] = error.document.split(' ');
  const document = [kindLabel(kind), documentTitles.of(kind, words.join(' '))].join(' ').trim();
  return [document, pathLabel(kind, errorPath(error), titleOf)].filter(Boolean).join(', ');
}

/** Like `describePlace`, it has display names only within `documentTitles.complete`, or in a component that calls `useNames`. */
export function describeError({ message, allowed }: DocumentError): string {
  for (const [pattern, translate] of TRANSLATIONS) {
    const match = pattern.exec(message);
    if (match) return translate(...match.slice(1));
  }
  return allowed ? `${message} (${allowed})` : message;
}

/** Returns an error's field path. The server quotes the keys that are not names, as in `keys."#"`. */
export function errorPath(error: DocumentError): string {
  return error.field.replaceAll('"', '');
}

/** Assigns errors to the fields of a document. Errors in other documents, which the change would break, belong to the document as a whole. */
export function fieldErrorsOf(errors: readonly DocumentError[], { kind, name }: ConfigDocument): FieldErrors {
  const withoutPunctuation = (text: string): string => text.replace(/[\s()/"]/g, '');
  const byPath = new Map<string, string>();
  for (const error of errors) {
    const isOwn = !error.document || [kind, `${kind} ${name}`].map(withoutPunctuation).includes(withoutPunctuation(error.document));
    const [path, message] = isOwn ? [errorPath(error), describeError(error)] : ['', `${describePlace(error)}: ${describeError(error)}`];
    byPath.set(path, [byPath.get(path), message].filter(Boolean).join(' '));
  }
  return byPath;
}

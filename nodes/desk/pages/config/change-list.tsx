// Shows the errors, warnings and differences in the reply to a configuration change.
import type { VNode } from 'preact';
import { parseDocument } from 'yaml';
import type { ApplyReply, DocumentChange, DocumentError } from '../api/types.ts';
import { labelOf } from '../i18n.ts';
import { useNames } from '../ui/names.ts';
import { followPath, kindLabel, pathLabel, type TitleOf } from './labels.ts';
import { changeActions, t } from './messages.ts';
import { describeError, describePlace } from './server-errors.ts';
import { describeValue } from './value-text.ts';
import type { ConfigValue } from './values.ts';

const SHOWN_MAX = 50;

export function Problems({ problems, isError, showsLines }: { problems: DocumentError[], isError?: boolean, showsLines?: boolean }): VNode | null {
  if (!problems.length) return null;
  return (
    <div class={isError ? 'error-box' : 'warning-box'} role={isError ? 'alert' : undefined}>
      <ul>
        {problems.slice(0, SHOWN_MAX).map((problem, index) => {
          const place = [showsLines && problem.line && `${t.line} ${problem.line}`, describePlace(problem)].filter(Boolean).join(', ');
          return <li key={index}>{place && `${place}: `}{describeError(problem)}</li>;
        })}
        {problems.length > SHOWN_MAX && <li>{t.moreChanges(problems.length - SHOWN_MAX)}</li>}
      </ul>
    </div>
  );
}

/** The server prints a list in YAML's flow style, but without quotes. A list that cannot be parsed for that reason stays text. */
function parsePrinted(text: string): ConfigValue {
  const parsed = /^\[[^*]*\]$/.test(text) ? parseDocument(text, { schema: 'failsafe', logLevel: 'error' }) : undefined;
  return parsed && !parsed.errors.length && !parsed.warnings.length ? parsed.toJS() : text;
}

/** Describes a field's value before or after a change. An empty value means that the field has its default. */
function describeField(kind: string, path: string, value: string, titleOf: TitleOf): string {
  const { field, type } = followPath(kind, path);
  const text = value || (type === field?.value ? field?.default : undefined);
  if (!text) return t.notSet;
  return describeValue(type, field?.key ?? path, type?.type === 'text' ? text : parsePrinted(text), titleOf) || t.notSet;
}

function Change({ change: { kind, name, title, action, fields }, titleOf }: { change: DocumentChange, titleOf: TitleOf }): VNode {
  // The server deletes a queue by setting its field `going`.
  const deletion = fields.find(({ field, after }) => field === 'going' && after === 'true');
  return (
    <div>
      <b>{kindLabel(kind)} {kind === 'Number' ? name : title || name}: {labelOf(changeActions, deletion ? 'draining' : action)}</b>
      {fields.filter((field) => field !== deletion).map(({ field, before, after }) => (
        <p key={field}>{pathLabel(kind, field, titleOf)}: <del>{describeField(kind, field, before, titleOf)}</del> → <ins>{describeField(kind, field, after, titleOf)}</ins></p>
      ))}
    </div>
  );
}

/** `showsLines` is for YAML that the user wrote, in which line numbers have a meaning. */
export function ChangeList({ reply, showsLines }: { reply: ApplyReply, showsLines?: boolean }): VNode {
  const { of: titleOf } = useNames();
  const changes = reply.changes.filter((change) => change.action !== 'unchanged');
  return (
    <div class="config-changes">
      <Problems problems={reply.errors} isError showsLines={showsLines} />
      <Problems problems={reply.warnings} showsLines={showsLines} />
      {!reply.errors.length && !changes.length && <p class="muted">{t.noChanges}</p>}
      {!reply.errors.length && changes.slice(0, SHOWN_MAX).map((change, index) => <Change key={index} change={change} titleOf={titleOf} />)}
      {!reply.errors.length && changes.length > SHOWN_MAX && <p class="muted">{t.moreChanges(changes.length - SHOWN_MAX)}</p>}
    </div>
  );
}

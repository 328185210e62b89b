// Shows the errors, warnings and differences in the reply to a configuration change.
import type { VNode } from 'preact';
import type { ApplyReply, DocumentError } from '../api/types.ts';
import { labelOf } from '../i18n.ts';
import { kindLabel, pathLabel, valueLabel } from './labels.ts';
import { changeActions, t } from './messages.ts';
import { findField } from './schema.ts';
import { describeError, errorPath } from './server-errors.ts';

const SHOWN_MAX = 50;

function Problems({ problems, isError, showsLines }: { problems: DocumentError[], isError?: boolean, showsLines?: boolean }): VNode | null {
  if (!problems.length) return null;
  return (
    <div class={isError ? 'error-box' : 'warning-box'} role={isError ? 'alert' : undefined}>
      <ul>
        {problems.slice(0, SHOWN_MAX).map((problem, index) => {
          const [kind = '', ...name] = problem.document.split(' ');
          const place = [showsLines && problem.line && `${t.line} ${problem.line}`, [kindLabel(kind), ...name].join(' '), pathLabel(kind, errorPath(problem))].filter(Boolean).join(', ');
          return <li key={index}>{place && `${place}: `}{describeError(problem)}</li>;
        })}
        {problems.length > SHOWN_MAX && <li>{t.moreChanges(problems.length - SHOWN_MAX)}</li>}
      </ul>
    </div>
  );
}

/** Describes a field's value before or after a change. An empty value means that the field has its default. */
function describeValue(kind: string, path: string, value: string): string {
  const field = findField(kind, path);
  const text = value || field?.default || t.default;
  return field?.value.type === 'enum' ? valueLabel(field.key, text) : text;
}

/** `showsLines` is for YAML that the user wrote, in which line numbers have a meaning. */
export function ChangeList({ reply, showsLines }: { reply: ApplyReply, showsLines?: boolean }): VNode {
  const changes = reply.changes.filter((change) => change.action !== 'unchanged');
  return (
    <div class="config-changes">
      <Problems problems={reply.errors} isError showsLines={showsLines} />
      <Problems problems={reply.warnings} showsLines={showsLines} />
      {!reply.errors.length && !changes.length && <p class="muted">{t.noChanges}</p>}
      {!reply.errors.length && changes.slice(0, SHOWN_MAX).map((change, index) => (
        <div key={index}>
          <b>{kindLabel(change.kind)} {change.title || change.name}: {labelOf(changeActions, change.action)}</b>
          {change.fields.map(({ field, before, after }) => (
            <p key={field}>{pathLabel(change.kind, field)}: <del>{describeValue(change.kind, field, before)}</del> → <ins>{describeValue(change.kind, field, after)}</ins></p>
          ))}
        </div>
      ))}
      {!reply.errors.length && changes.length > SHOWN_MAX && <p class="muted">{t.moreChanges(changes.length - SHOWN_MAX)}</p>}
    </div>
  );
}

// Asks which value to keep for each field that two users changed differently.
import type { VNode } from 'preact';
import { FormDialog, showDialog } from '../ui/dialog.tsx';
import { useNames } from '../ui/names.ts';
import { followPath, pathLabel } from './labels.ts';
import type { Conflict } from './merge.ts';
import { t } from './messages.ts';
import { describeValue } from './value-text.ts';
import type { ConfigValue } from './values.ts';

function ConflictValue({ kind, path, value }: { kind: string, path: string, value: ConfigValue | undefined }): VNode {
  const [names, { field, type }] = [useNames(), followPath(kind, path)];
  return <p>{describeValue(type, field?.key ?? path, value, names.of) || t.notSet}</p>;
}

/** Resolves to the paths for which the user chose the other user's value, or to undefined if the user cancels. */
export function resolveConflicts(kind: string, conflicts: readonly Conflict[]): Promise<Set<string> | undefined> {
  const chosenPaths = (form: HTMLFormElement): Set<string> => new Set([...new FormData(form)].filter(([, side]) => side === 'theirs').map(([path]) => path));
  return showDialog((close) => (
    <FormDialog title={t.conflictTitle} wide action={t.continue} onClose={() => close()} onSubmit={(form) => close(chosenPaths(form))}>
      <p>{t.conflictText}</p>
      {conflicts.map((conflict) => (
        <fieldset key={conflict.path} class="config-group">
          <legend>{pathLabel(kind, conflict.path)}</legend>
          <div class="config-fields">
            {(['mine', 'theirs'] as const).map((side) => (
              <div key={side} class="config-conflict">
                <label class="checkbox"><input type="radio" name={conflict.path} value={side} required />{t[side]}</label>
                <ConflictValue kind={kind} path={conflict.path} value={conflict[side]} />
              </div>
            ))}
          </div>
        </fieldset>
      ))}
    </FormDialog>
  ));
}

// Asks which value to keep for each field that two users changed differently.
import { stringify } from 'yaml';
import { Button } from '../ui/button.tsx';
import { Dialog, showDialog } from '../ui/dialog.tsx';
import { common } from '../ui/messages.ts';
import { pathLabel } from './labels.ts';
import type { Conflict } from './merge.ts';
import { t } from './messages.ts';

/** Resolves to the paths for which the user chose the other user's value, or to undefined if the user cancels. */
export function resolveConflicts(kind: string, conflicts: readonly Conflict[]): Promise<Set<string> | undefined> {
  return showDialog((close) => (
    <Dialog title={t.conflictTitle} wide onClose={() => close()}>
      <form class="stack" onSubmit={(event) => {
        event.preventDefault();
        close(new Set([...new FormData(event.currentTarget)].filter(([, side]) => side === 'theirs').map(([path]) => path)));
      }}>
        <p>{t.conflictText}</p>
        {conflicts.map((conflict) => (
          <fieldset key={conflict.path} class="config-group">
            <legend>{pathLabel(kind, conflict.path)}</legend>
            <div class="config-fields">
              {(['mine', 'theirs'] as const).map((side) => (
                <div key={side} class="config-conflict">
                  <label class="checkbox"><input type="radio" name={conflict.path} value={side} required />{t[side]}</label>
                  <pre>{conflict[side] === undefined ? t.notSet : stringify(conflict[side])}</pre>
                </div>
              ))}
            </div>
          </fieldset>
        ))}
        <footer>
          <Button onClick={() => close()}>{common.cancel}</Button>
          <Button type="submit" variant="primary">{t.continue}</Button>
        </footer>
      </form>
    </Dialog>
  ));
}

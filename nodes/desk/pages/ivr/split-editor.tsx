// Edits the branches of a percentage split.
import type { VNode } from 'preact';
import { useContext } from 'preact/hooks';
import { ErrorText, ErrorsContext } from '../config/editor-parts.tsx';
import { SchemaFields } from '../config/schema-form.tsx';
import { asList, asMapping } from '../config/values.ts';
import { Button } from '../ui/button.tsx';
import { BranchEditor } from './branch-editors.tsx';
import { t as texts } from './expression-messages.ts';
import { withBranch, withField } from './flow-edits.ts';
import { useFlowEditor } from './flow-editor-state.ts';
import { branchesOf, splitPercent, valueOf, type Step } from './flow-model.ts';
import { branchPath, stepPath } from './flow-problems.ts';
import { t } from './messages.ts';
import { branchTitle } from './step-descriptions.ts';

const BRANCHES_MAX = 20;

export function SplitEditor({ index, onChange }: { index: number, onChange: (step: Step) => void }): VNode {
  const step = useFlowEditor().steps[index];
  const errors = useContext(ErrorsContext);
  const shares = asList(valueOf(step, 'split'));
  const add = (): void => onChange(withField(step, 'split', [...shares, { percent: Math.max(1, 100 - splitPercent(step)), queue: '' }]));
  return (
    <div class="ivr-branch-list">
      {branchesOf(step).filter(({ group }) => group === 'split').map((branch, position) => (
        <div key={branch.name} class="ivr-branch-fields ivr-named" role="group" aria-label={branchTitle(step, branch)}>
          <div class="ivr-wide">
            <SchemaFields section="split-branch" path={branchPath(index, branch)} errors={errors} value={asMapping(shares[position])}
              onChange={(share) => onChange(withField(step, 'split', shares.with(position, share)))} />
          </div>
          <BranchEditor index={index} branch={branch} />
          <Button class="ivr-remove" icon="trash" variant="plain" label={t.remove(branchTitle(step, branch))} onClick={() => onChange(withBranch(step, branch, undefined))} />
        </div>
      ))}
      <ErrorText path={`${stepPath(index)}.split`} />
      {splitPercent(step) < 100 && <p class="muted">{texts.splitHelp}</p>}
      <p><Button icon="plus" disabled={shares.length >= BRANCHES_MAX} onClick={add}>{texts.addShare}</Button></p>
    </div>
  );
}

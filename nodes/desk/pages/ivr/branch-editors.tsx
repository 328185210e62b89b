// Edits the branches of a step: the keys of a menu, the intents of a voice bot, and what happens otherwise.
import type { VNode } from 'preact';
import { ErrorText } from '../config/editor-parts.tsx';
import { Button } from '../ui/button.tsx';
import { showForm } from '../ui/dialog.tsx';
import { Field, Options } from '../ui/field.tsx';
import { ActionEditor } from './action-editor.tsx';
import { replaceStep, withBranch } from './flow-edits.ts';
import { useFlowEditor } from './flow-editor-state.ts';
import { DTMF_KEYS, branchesOf, type Branch, type Step } from './flow-model.ts';
import { branchPath, stepPath } from './flow-problems.ts';
import { t } from './messages.ts';
import { branchTitle } from './step-descriptions.ts';
import { newAction } from './step-templates.ts';

export function BranchEditor({ index, branch }: { index: number, branch: Branch }): VNode {
  const editor = useFlowEditor();
  const isOtherwise = branch.group === 'otherwise';
  const editors = (
    <ActionEditor index={index} path={branchPath(index, branch)} label={isOtherwise ? branchTitle(editor.steps[index], branch) : t.action} action={branch.action}
      isOptional={isOtherwise} canRepeat={branch.group === 'keys'} place={(steps, action) => replaceStep(steps, index, withBranch(steps[index], branch, action))} />
  );
  return isOtherwise ? <div class="ivr-branch-fields" role="group" aria-label={branchTitle(editor.steps[index], branch)}>{editors}</div> : editors;
}

export function NamedBranches({ index, group }: { index: number, group: 'keys' | 'intents' }): VNode {
  const editor = useFlowEditor();
  const step = editor.steps[index];
  const branches = branchesOf(step).filter((branch) => branch.group === group);
  const isFree = (name: string): boolean => !branches.some((branch) => branch.name === name);
  const setStep = (changed: Step): void => editor.setSteps(replaceStep(editor.steps, index, changed));
  /** The rows are sorted by key, so the focus is moved to the row's new place. */
  const focusRow = (name: string): unknown => requestAnimationFrame(() => document.querySelector<HTMLElement>(`.ivr-form [data-branch="${CSS.escape(name)}"] select`)?.focus());
  async function add(): Promise<void> {
    const name = group === 'keys' ? DTMF_KEYS.find(isFree) : (await showForm({ title: t.addIntent, action: t.add, fields: [{ name: 'name', label: t.intent, max: 64 }] }))?.['name']?.trim();
    if (name && isFree(name)) setStep(withBranch(step, { group, name }, newAction('queue')));
    if (name) focusRow(name);
  }
  function changeKey(branch: Branch, name: string): void {
    setStep(withBranch(withBranch(step, { group, name }, branch.action), branch, undefined));
    focusRow(name);
  }
  function remove(branch: Branch, button: HTMLElement): void {
    const addButton = button.closest('.ivr-branch-list')?.querySelector<HTMLElement>(':scope > p > button');
    setStep(withBranch(step, branch, undefined));
    requestAnimationFrame(() => addButton?.focus());
  }
  return (
    <div class="ivr-branch-list">
      {branches.map((branch) => (
        <div key={branch.name} class="ivr-branch-fields ivr-named" data-branch={branch.name} role="group" aria-label={branchTitle(step, branch)}>
          {group === 'intents' ? <b class="ivr-wide">{branchTitle(step, branch)}</b> : (
            <Field label={t.key}>
              {(attributes) => (
                <select {...attributes} class="ivr-key" value={branch.name} onChange={(event) => changeKey(branch, event.currentTarget.value)}>
                  <Options options={DTMF_KEYS.filter((key) => key === branch.name || isFree(key)).map((key) => [key, key])} />
                </select>
              )}
            </Field>
          )}
          <BranchEditor index={index} branch={branch} />
          <Button class="ivr-remove" icon="trash" variant="plain" label={t.remove(branchTitle(step, branch))} onClick={(event) => remove(branch, event.currentTarget)} />
        </div>
      ))}
      <ErrorText path={`${stepPath(index)}.${group}`} />
      <p><Button icon="plus" disabled={group === 'keys' && !DTMF_KEYS.some(isFree)} onClick={add}>{group === 'keys' ? t.addKey : t.addIntent}</Button></p>
    </div>
  );
}

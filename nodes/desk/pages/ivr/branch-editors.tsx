// Edits the branches of a step: the keys and spoken intents of a menu, the intents of a voice bot, and what happens otherwise.
import type { VNode } from 'preact';
import { ErrorText } from '../config/editor-parts.tsx';
import { scalarProblem } from '../config/validation.ts';
import { Button } from '../ui/button.tsx';
import { showForm } from '../ui/dialog.tsx';
import { Field, Options } from '../ui/field.tsx';
import { ActionEditor } from './action-editor.tsx';
import { replaceStep, withBranch, withIntentSetting, withMovedKey, withOption, withoutIdleSpeechSettings } from './flow-edits.ts';
import { useFlowEditor } from './flow-editor-state.ts';
import { BUILT_IN_INTENTS, DTMF_KEYS, branchesOf, isSpokenIntent, type Branch, type Step } from './flow-model.ts';
import { branchPath, stepPath } from './flow-problems.ts';
import { IntentConfirmation, IntentPhrases } from './intent-fields.tsx';
import { t } from './messages.ts';
import { branchTitle } from './step-descriptions.ts';
import { newAction } from './step-templates.ts';

export function BranchEditor({ index, branch }: { index: number, branch: Branch }): VNode {
  const editor = useFlowEditor();
  const isOtherwise = branch.group === 'otherwise';
  const editors = (
    <ActionEditor index={index} path={branchPath(index, branch)} label={isOtherwise ? branchTitle(editor.steps[index], branch) : t.action} action={branch.action}
      emptyLabel={isOtherwise ? t.nextStep : undefined} canRepeat={branch.group === 'keys'} place={(steps, action) => replaceStep(steps, index, withOption(steps[index], branch, action))} />
  );
  return isOtherwise ? <div class="ivr-branch-fields" role="group" aria-label={branchTitle(editor.steps[index], branch)}>{editors}</div> : editors;
}

export function NamedBranches({ index, group }: { index: number, group: 'keys' | 'intents' }): VNode {
  const editor = useFlowEditor();
  const step = editor.steps[index];
  const branches = branchesOf(step).filter((branch) => branch.group === group);
  const isSpoken = isSpokenIntent(step, { group });
  const addLabel = group === 'keys' ? t.addKey : isSpoken ? t.addSpokenIntent : t.addIntent;
  const isFree = (name: string): boolean => !branches.some((branch) => branch.name === name);
  const setStep = (changed: Step): void => editor.setSteps(replaceStep(editor.steps, index, changed));
  /** The rows are sorted by key, so the focus is moved to the row's new place. */
  const focusRow = (name: string): unknown => requestAnimationFrame(() => {
    document.querySelector<HTMLElement>(`.ivr-form [data-branch="${CSS.escape(`${group} ${name}`)}"] :is(select, textarea)`)?.focus();
  });
  async function add(): Promise<void> {
    const name = group === 'keys' ? DTMF_KEYS.find(isFree) : await askIntentName(addLabel, isSpoken);
    if (!name) return;
    const added = withBranch(step, { group, name }, newAction('queue'));
    // The name is usually a word that callers say, so it becomes the first phrase.
    if (isFree(name)) setStep(isSpoken && !BUILT_IN_INTENTS.includes(name) ? withIntentSetting(added, name, 'phrases', [name.replace(/[_-]+/g, ' ')]) : added);
    focusRow(name);
  }
  function changeKey(branch: Branch, name: string): void {
    setStep(withMovedKey(step, branch, name));
    focusRow(name);
  }
  function remove(branch: Branch, button: HTMLElement): void {
    const addButton = button.closest('.ivr-branch-list')?.querySelector<HTMLElement>(':scope > p > button');
    setStep(withoutIdleSpeechSettings(withBranch(step, branch, undefined)));
    requestAnimationFrame(() => addButton?.focus());
  }
  return (
    <div class="ivr-branch-list">
      {branches.map((branch) => (
        <div key={branch.name} class="ivr-branch-fields ivr-named" data-branch={`${group} ${branch.name}`} role="group" aria-label={branchTitle(step, branch)}>
          {group === 'intents' ? <b class="ivr-wide">{branchTitle(step, branch)}</b> : (
            <Field label={t.key}>
              {(attributes) => (
                <select {...attributes} class="ivr-key" value={branch.name} onChange={(event) => changeKey(branch, event.currentTarget.value)}>
                  <Options options={DTMF_KEYS.filter((key) => key === branch.name || isFree(key)).map((key) => [key, key])} />
                </select>
              )}
            </Field>
          )}
          {isSpoken && <IntentPhrases index={index} name={branch.name} />}
          <BranchEditor index={index} branch={branch} />
          {isSpoken && <IntentConfirmation index={index} name={branch.name} />}
          <Button class="ivr-remove" icon="trash" variant="plain" label={t.remove(branchTitle(step, branch))} onClick={(event) => remove(branch, event.currentTarget)} />
        </div>
      ))}
      <ErrorText path={`${stepPath(index)}.${group}`} />
      <p><Button icon="plus" disabled={group === 'keys' && !DTMF_KEYS.some(isFree)} onClick={add}>{addLabel}</Button></p>
    </div>
  );
}

/** Asks for the name of a new intent until it is valid. It resolves to undefined if the user cancels. */
async function askIntentName(title: string, isSpoken: boolean, value = '', problem = ''): Promise<string | undefined> {
  const text = problem || (isSpoken ? t.spokenIntentHelp : undefined);
  const name = (await showForm({ title, text, action: t.add, fields: [{ name: 'name', label: t.intent, value, max: 64 }] }))?.['name']?.trim();
  const found = name && isSpoken && scalarProblem({ type: 'text', format: 'name' }, name);
  return found ? askIntentName(title, isSpoken, name, found) : name;
}

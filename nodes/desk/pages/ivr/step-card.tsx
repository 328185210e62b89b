// One step of the diagram. The selected card opens to show the step's form.
import type { VNode } from 'preact';
import type { CountRow } from '../api/types.ts';
import { t as config } from '../config/messages.ts';
import { formatNumber, formatPercent } from '../ui/format.ts';
import { Icon } from '../ui/icon.tsx';
import { MenuButton, type MenuItem } from '../ui/menu.tsx';
import { ChangeBadge } from './draft-dialogs.tsx';
import type { Diagram } from './flow-diagram.tsx';
import { OpenStepContext } from './flow-editor-state.ts';
import { canSwapWithNext, deleteStep, insertStep, swapWithNext } from './flow-edits.ts';
import { STEPS_MAX, isConditional, lacksFallback, type Step } from './flow-model.ts';
import { stepPath } from './flow-problems.ts';
import { stepNames, t } from './messages.ts';
import { STEP_ICONS, cardKind, cardSummary, describeCondition, stepTitle } from './step-descriptions.ts';
import { StepForm } from './step-form.tsx';
import { newStep } from './step-templates.ts';

export function StepCard({ diagram, index }: { diagram: Diagram, index: number }): VNode {
  const { editor, selection, select, counts, changes, visited, currentStep } = diagram;
  const change = changes[index];
  const step = editor.steps[index];
  const kind = cardKind(step);
  const isOpen = selection?.index === index && selection.isOpen;
  const isDecision = kind === 'hours' || kind === 'condition';
  // The form shows the errors of its fields.
  const errors = diagram.errors.get(index)?.filter(([path]) => !isOpen || path === stepPath(index)) ?? [];
  const summary = cardSummary(editor, step);
  const classes = ['ivr-card', isOpen && 'ivr-open', visited.has(index) && 'ivr-taken', diagram.errors.has(index) && 'ivr-invalid'];
  return (
    <div class={classes.filter(Boolean).join(' ')} data-step={index} data-kind={kind} role="group" aria-label={stepTitle(editor, index)} aria-current={currentStep === index ? 'step' : undefined}>
      <div class="ivr-card-header">
        <button type="button" class="ivr-card-button" aria-expanded={isOpen} onClick={() => select({ index, isOpen: !isOpen })}>
          <Icon name={STEP_ICONS[kind]} />
          <span>
            <b>{stepTitle(editor, index)}</b>
            {!isDecision && isConditional(step) && <span class="ivr-condition">{t.onlyIf} {describeCondition(editor, step)}</span>}
            {summary && <span class="ivr-summary">{summary}</span>}
          </span>
        </button>
        <MenuButton icon="more" variant="plain" label={t.stepActions(index + 1)} items={() => stepActions(diagram, index)} />
      </div>
      {visited.has(index) && <p class="visually-hidden">{t.reachedInTest}</p>}
      {change && <p><ChangeBadge change={change} /></p>}
      {counts[index] && <Counts tally={counts[index]} />}
      {errors.length > 0
        ? <p class="field-error" data-errors={errors.map(([path]) => path).join('\n')}>{[...new Set(errors.map(([, message]) => message))].join(' ')}</p>
        : !editor.layout.reachable.has(index) && <p class="warning-box">{t.unreachable}</p>}
      {lacksFallback(editor.steps, index) && <p class="warning-box">{config.noFallback}</p>}
      {isOpen && (
        <OpenStepContext.Provider value={(other) => select({ index: other, isOpen: true })}>
          <StepForm index={index} onClose={() => select({ index, isOpen: false })} />
        </OpenStepContext.Provider>
      )}
    </div>
  );
}

function Counts({ tally: { count, gave_up: hungUp } }: { tally: CountRow }): VNode {
  return (
    <p class="ivr-counts">
      <span class="badge">{t.entered(formatNumber(count))}</span>
      {hungUp > 0 && <span class="badge warning">{t.hungUp(formatNumber(hungUp))} ({formatPercent(hungUp / count)})</span>}
    </p>
  );
}

function stepActions({ editor, select }: Diagram, index: number): (MenuItem | false)[] {
  const { steps, layout } = editor;
  const item = (label: string, change: () => Step[], focus: number, isOpen = false): MenuItem => ({
    label,
    onSelect() {
      editor.setSteps(change());
      select({ index: focus, isOpen });
    },
  });
  // No line leads into the first step of a branch, so it has no button that adds a step before it.
  const isEntry = index > 0 && layout.sequences[index]?.start === index && steps.length < STEPS_MAX;
  return [
    isEntry && item(t.insertBefore(stepNames.say), () => insertStep(steps, index, newStep(editor, 'say'), true), index, true),
    canSwapWithNext(steps, layout, index - 1) && item(t.moveUp, () => swapWithNext(steps, index - 1), index - 1),
    canSwapWithNext(steps, layout, index) && item(t.moveDown, () => swapWithNext(steps, index), index + 1),
    { ...item(t.deleteStep, () => deleteStep(steps, index), Math.max(0, index - 1)), danger: true },
  ];
}

// Draws a flow as a tree of cards. The tree is made of nested lists, so screen readers follow the same structure.
import { Fragment, type ComponentChildren, type VNode } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import type { CountRow, StepRecord } from '../api/types.ts';
import type { FieldErrors } from '../config/validation.ts';
import { routeTo } from '../shell/router.ts';
import { Button } from '../ui/button.tsx';
import { showError } from '../ui/errors.tsx';
import { formatNumber } from '../ui/format.ts';
import { Icon } from '../ui/icon.tsx';
import { MenuButton } from '../ui/menu.tsx';
import { common } from '../ui/messages.ts';
import type { StepComparison } from './flow-changes.ts';
import type { FlowEditor } from './flow-editor-state.ts';
import { PAGE_STEPS, childSequence, pageOf, type Sequence } from './flow-layout.ts';
import { STEPS_MAX, VERSION_16_KINDS, branchesOf, continuesToNext, phrasesOf, stepKind, textOf, type Action } from './flow-model.ts';
import { JumpLines } from './jump-lines.tsx';
import { stepNames, t } from './messages.ts';
import { t as speech } from './speech-messages.ts';
import { StartCard } from './start-card.tsx';
import { StepCard } from './step-card.tsx';
import { STEP_ICONS, branchTitle, cardKind, outcomesOf, describeStep } from './step-descriptions.ts';
import { STEP_TEMPLATES, withTemplate } from './step-templates.ts';

const WIDE_SCREEN = '(min-width: 761px)';

/** The step that has the focus. Each selection is a new object, which moves the focus again. */
export interface Selection {
  index: number;
  isOpen: boolean;
}

/** What the parts of the diagram share. */
export interface Diagram {
  editor: FlowEditor;
  selection: Selection | undefined;
  select: (selection: Selection) => void;
  /** The steps on the current page. */
  shown: Set<number>;
  /** The errors of each step. */
  errors: Map<number, [path: string, message: string][]>;
  counts: (CountRow | undefined)[];
  /** How each step differs from the published flow. */
  changes: StepComparison['changes'];
  /** The keys or spoken intents with which the test call answered at each step that it reached. */
  visited: Map<number, string[]>;
  /** The step at which the test call waits. */
  currentStep: number | undefined;
}

interface FlowDiagramProps extends Pick<Diagram, 'editor' | 'selection' | 'select' | 'counts' | 'changes'> {
  errors: FieldErrors;
  testCall: { steps: StepRecord[], current_step?: StepRecord } | undefined;
}

export function FlowDiagram({ errors, testCall, ...shared }: FlowDiagramProps): VNode {
  const { editor, selection } = shared;
  const flow = editor.flow.name;
  const reached = Map.groupBy(testCall?.steps.filter((step) => step.flow === flow) ?? [], ({ step }) => step - 1);
  const lastReached = testCall?.steps.findLast((step) => step.flow === flow);
  const { page, shown } = pageOf(editor.layout, selection?.index ?? (lastReached?.step ?? 1) - 1);
  const diagram: Diagram = {
    ...shared,
    shown,
    errors: Map.groupBy(errors, ([path]) => Number(/^steps\[(\d+)\]/.exec(path)?.[1])),
    visited: new Map([...reached].map(([index, visits]) => [index, visits.map(({ pressed }) => /^[\d*#]+$/.test(pressed) ? pressed.slice(-1) : pressed)])),
    currentStep: testCall?.current_step?.flow === flow ? testCall.current_step.step - 1 : undefined,
  };
  const tree = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    const card = selection && tree.current?.querySelector(`[data-step="${selection.index}"]`);
    (card?.querySelector<HTMLElement>('.ivr-form :is(textarea, select, input)') ?? card?.querySelector('button'))?.focus({ preventScroll: true });
    card?.scrollIntoView({ block: 'nearest', inline: 'nearest' });
  }, [selection]);
  useLayoutEffect(() => {
    // On a narrow screen, the keypad is above the diagram and must stay in view.
    if (matchMedia(WIDE_SCREEN).matches) tree.current?.querySelector('[aria-current="step"]')?.scrollIntoView({ block: 'center', inline: 'center' });
  }, [diagram.currentStep]);
  const [main, ...others] = editor.layout.roots;
  const pager = editor.steps.length > PAGE_STEPS && <Pager diagram={diagram} page={page} />;
  return (
    <section class="ivr-canvas" aria-label={t.diagram}>
      {pager}
      <div ref={tree} class="ivr-tree" onKeyDown={moveBetweenCards}>
        {page === 0 && (
          <div class="ivr-row ivr-continues">
            <StartCard />
            <AddStep diagram={diagram} index={0} label={t.addFirstStep} showsText={!main} />
          </div>
        )}
        {main ? <SequenceView diagram={diagram} sequence={main} /> : <EndMarker />}
        {others.filter((sequence) => isShown(diagram, sequence)).map((sequence) => (
          <Fragment key={sequence.start}>
            <h2 class="ivr-continuation">{t.fromStep(sequence.start + 1)}</h2>
            <SequenceView diagram={diagram} sequence={sequence} />
          </Fragment>
        ))}
        <JumpLines selected={selection?.index} />
      </div>
      {pager}
    </section>
  );
}

function isShown({ editor, shown }: Diagram, sequence: Sequence): boolean {
  return [...shown].some((index) => editor.layout.sequences[index] === sequence);
}

function Pager({ diagram: { editor: { layout: { order } }, select }, page }: { diagram: Diagram, page: number }): VNode {
  const pages = Math.ceil(order.length / PAGE_STEPS);
  const turnTo = (wanted: number): void => select({ index: order[wanted * PAGE_STEPS] ?? 0, isOpen: false });
  return (
    <p class="buttons ivr-pager">
      <Button icon="left" label={common.previousPage} disabled={page === 0} onClick={() => turnTo(page - 1)} />
      <select aria-label={t.page} value={page} onChange={(event) => turnTo(Number(event.currentTarget.value))}>
        {Array.from({ length: pages }, (_, option) => <option key={option} value={option}>{t.page} {option + 1} / {pages}</option>)}
      </select>
      <Button icon="right" label={common.nextPage} disabled={page === pages - 1} onClick={() => turnTo(page + 1)} />
    </p>
  );
}

/** The up and down arrows move between the cards in reading order. */
function moveBetweenCards(event: KeyboardEvent & { currentTarget: HTMLElement }): void {
  const direction = { ArrowDown: 1, ArrowUp: -1 }[event.key];
  if (!direction || !(event.target instanceof HTMLElement) || !event.target.matches('.ivr-card-button')) return;
  event.preventDefault();
  const cards = [...event.currentTarget.querySelectorAll<HTMLElement>('.ivr-card-button')];
  cards[cards.indexOf(event.target) + direction]?.focus();
}

function EndMarker(): VNode {
  return <p class="ivr-chip ivr-end"><Icon name="hangUp" />{t.callEnds}</p>;
}

function AddStep({ diagram: { editor, select }, index, label, showsText }: { diagram: Diagram, index: number, label: string, showsText?: boolean }): VNode {
  const items = (): { label: string, onSelect: () => void }[] => STEP_TEMPLATES.map((template) => ({
    label: stepNames[template],
    onSelect() {
      if ((template === 'slot' && !editor.isUpgraded) || (VERSION_16_KINDS.includes(template) && !editor.hasExpressions)) return showError(speech.needsUpgrade);
      editor.setSteps(withTemplate(editor, template, index, false));
      select({ index, isOpen: true });
    },
  }));
  return (
    <div class="ivr-add">
      <MenuButton icon="plus" variant={showsText ? 'primary' : undefined} label={label} disabled={editor.steps.length >= STEPS_MAX} items={items}>
        {showsText ? t.addStep : undefined}
      </MenuButton>
    </div>
  );
}

function SequenceView({ diagram, sequence: { start, end } }: { diagram: Diagram, sequence: Sequence }): VNode {
  const { steps } = diagram.editor;
  return (
    <ol class="ivr-sequence">
      {steps.slice(start, end).map((step, offset) => {
        const index = start + offset;
        if (!diagram.shown.has(index)) return null;
        const continues = continuesToNext(step);
        return (
          <li key={index} class={continues ? 'ivr-row ivr-continues' : 'ivr-row'}>
            <StepCard diagram={diagram} index={index} />
            <Branches diagram={diagram} index={index} />
            {continues && stepKind(step) === 'jump' && <span class="ivr-else">{outcomesOf(step).otherwise}</span>}
            {continues && <AddStep diagram={diagram} index={index + 1} label={t.addStepAfter(index + 1)} />}
          </li>
        );
      })}
      {end === steps.length && diagram.shown.has(end - 1) && continuesToNext(steps.at(-1)) && <li><EndMarker /></li>}
    </ol>
  );
}

function Branches({ diagram, index }: { diagram: Diagram, index: number }): VNode | null {
  const { editor, counts, visited } = diagram;
  const step = editor.steps[index];
  // Several keys may jump to the same steps, which are drawn once.
  const drawn = new Set<Sequence>();
  function branch(key: string, title: ComponentChildren, action: Action | undefined, isTaken: boolean): VNode {
    const child = childSequence(editor.layout, index, action);
    const isFirst = child && isShown(diagram, child) && !drawn.has(child) && drawn.add(child);
    return (
      <li key={key} class={isTaken ? 'ivr-branch ivr-taken' : 'ivr-branch'}>
        <span class="ivr-case">{title}</span>
        {isFirst ? <SequenceView diagram={diagram} sequence={child} /> : <Destination diagram={diagram} index={index} action={action} />}
      </li>
    );
  }
  if (stepKind(step) === 'jump') {
    const title = cardKind(step) === 'jump' ? t.always : outcomesOf(step).ifMet;
    const jump = branch('jump', title, { jump: textOf(step, 'jump') }, visited.has(index));
    return <ul class="ivr-branches">{jump}{branchesOf(step).map((other) => branch(other.group, branchTitle(step, other), other.action, false))}</ul>;
  }
  const branches = branchesOf(step).map(({ group, name, action }) => {
    const count = group === 'split' ? undefined : counts[index]?.keys.find(({ key }) => key === name)?.count;
    const phrases = group === 'intents' ? phrasesOf(step, name).join(', ') : '';
    const title = (
      <>
        {branchTitle(step, { group, name })}
        {phrases && <small class="ivr-phrases" title={phrases}>{phrases}</small>}
        {count !== undefined && <small>{(group === 'keys' ? t.timesPressed : t.timesChosen)(formatNumber(count))}</small>}
      </>
    );
    return branch(`${group} ${name}`, title, action, group !== 'otherwise' && Boolean(visited.get(index)?.includes(name)));
  });
  return branches.length ? <ul class="ivr-branches">{branches}</ul> : null;
}

/** The end of a branch that has no steps of its own. */
function Destination({ diagram: { editor, select }, index, action }: { diagram: Diagram, index: number, action: Action | undefined }): VNode {
  if (action === undefined) return <span class="ivr-chip ivr-end"><Icon name="down" />{t.nextStep}</span>;
  const kind = stepKind(action);
  const content = <><Icon name={STEP_ICONS[kind]} /><span><b>{stepNames[kind]}</b> {describeStep(editor, action)}</span></>;
  if (kind === 'flow' && textOf(action, kind)) return <a class="ivr-chip" href={routeTo(['ivr', textOf(action, kind)])}>{content}</a>;
  const target = kind === 'jump' ? editor.layout.labels.get(textOf(action, kind)) : undefined;
  const onClick = (): void => select({ index: target ?? index, isOpen: target === undefined });
  return <button type="button" class="ivr-chip" data-jump-from={index} data-jump-to={target} onClick={onClick}>{content}</button>;
}

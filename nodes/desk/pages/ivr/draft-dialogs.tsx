// The dialogs that list a draft's changes before it is published, and that ask which version of a conflicting step to keep.
import type { VNode } from 'preact';
import { stringify } from 'yaml';
import type { ApplyReply } from '../api/types.ts';
import { ChangeList, Problems } from '../config/change-list.tsx';
import { kindLabel, pathLabel } from '../config/labels.ts';
import { t as config } from '../config/messages.ts';
import { NOTE_CHARS_MAX } from '../config/save-bar.tsx';
import { FormDialog, showDialog } from '../ui/dialog.tsx';
import { Field } from '../ui/field.tsx';
import { changeNames, t } from './draft-messages.ts';
import { listChanges, type Change } from './flow-changes.ts';
import type { DraftConflict } from './flow-documents.ts';
import type { DraftDialogs } from './flow-draft.ts';
import { viewOf, type FlowEditor, type FlowView } from './flow-editor-state.ts';
import { branchesOf, isConditional, promptsOf } from './flow-model.ts';
import { t as flowTexts } from './messages.ts';
import { branchTitle, describeBranch, describeCondition, describePrompt, stepTitle, summariseStep } from './step-descriptions.ts';
import type { Side } from './step-merge.ts';

const SIDES = ['mine', 'theirs'] as const;
const BADGES: Record<Change, string> = { added: 'success', changed: 'warning', moved: 'warning', removed: 'danger' };

export function ChangeBadge({ change }: { change: Change }): VNode {
  return <span class={`badge ${BADGES[change]}`}>{changeNames[change]}</span>;
}

export function DraftChanges({ editor }: { editor: FlowEditor }): VNode {
  const changes = listChanges(editor);
  if (!changes.length) return <p class="muted">{t.noVisibleChanges}</p>;
  return (
    <ul class="ivr-changes" aria-label={t.unpublished} tabIndex={0}>
      {changes.map(({ change, text, details = [] }, index) => (
        <li key={index}><ChangeBadge change={change} /><div>{text}{details.map((detail) => <p key={detail} class="muted">{detail}</p>)}</div></li>
      ))}
    </ul>
  );
}

/** Shows the warnings, and every changed field of existing numbers, business hours and queues, which the diagram does not show. */
function RelatedChanges({ preview }: { preview: ApplyReply }): VNode | null {
  const changes = preview.changes.filter(({ kind, action }) => action === 'changed' && kind !== 'Flow' && kind !== 'Prompt');
  return changes.length ? <ChangeList reply={{ ...preview, changes }} /> : <Problems problems={preview.warnings} />;
}

export function draftDialogs(editor: FlowEditor): DraftDialogs {
  return {
    confirmPublish: (draft, preview) => showDialog((close) => (
      <FormDialog title={t.publishTitle(draft.flow?.title ?? draft.stored.flow)} wide action={t.publish} onClose={() => close()} onSubmit={(form) => close(String(new FormData(form).get('note')))}>
        <p>{t.publishHelp}</p>
        <DraftChanges editor={editor} />
        <RelatedChanges preview={preview} />
        <Field label={config.versionNote}>{(attributes) => <input {...attributes} name="note" maxLength={NOTE_CHARS_MAX} autocomplete="off" />}</Field>
      </FormDialog>
    )),
    resolveConflicts(conflicts, versions, isLive) {
      const views = { mine: viewOf(editor, versions.mine), theirs: viewOf(editor, versions.theirs) };
      const labels = isLive ? { mine: t.draftVersion, theirs: t.publishedVersion } : { mine: t.yourVersion, theirs: t.theirVersion };
      const chosenIds = (form: HTMLFormElement): Set<string> => new Set([...new FormData(form)].filter(([, side]) => side === 'theirs').map(([id]) => id));
      return showDialog((close) => (
        <FormDialog title={config.conflictTitle} wide action={config.continue} onClose={() => close()} onSubmit={(form) => close(chosenIds(form))}>
          <p>{isLive ? t.liveConflictHelp : t.conflictHelp}</p>
          {conflicts.map((conflict) => (
            <fieldset key={conflict.id} class="config-group">
              <legend>{conflictTitle(conflict, views)}</legend>
              <div class="config-fields">
                {SIDES.map((side) => (
                  <div key={side} class="config-conflict ivr-conflict">
                    <label class="checkbox"><input type="radio" name={conflict.id} value={side} required />{labels[side]}</label>
                    <pre>{conflictValues(conflict, views)[side]}</pre>
                  </div>
                ))}
              </div>
            </fieldset>
          ))}
        </FormDialog>
      ));
    },
  };
}

/** Names the step that a conflict concerns. For a prompt, that is the first step that plays it. */
function conflictTitle(conflict: DraftConflict, views: Record<Side, FlowView>): string {
  const { kind, name, title = name } = conflict.document;
  if (conflict.step) {
    const side = conflict.step.mine === undefined ? 'theirs' : 'mine';
    return `${flowTexts.step} ${stepTitle(views[side], conflict.step[side] ?? 0)}`;
  }
  const index = kind === 'Prompt' ? views.mine.steps.findIndex((step) => promptsOf(step).includes(name)) : -1;
  const subject = index < 0 ? `${kindLabel(kind)} ${title}` : `${flowTexts.step} ${stepTitle(views.mine, index)}`;
  return conflict.path ? `${subject}: ${pathLabel(kind, conflict.path)}` : subject;
}

/** Describes both versions in words, or as YAML if the words would be the same. */
function conflictValues(conflict: DraftConflict, views: Record<Side, FlowView>): Record<Side, string> {
  const both = (describe: (side: Side) => string): Record<Side, string> => ({ mine: describe('mine'), theirs: describe('theirs') });
  const inWords = both((side) => {
    if (conflict.step) return describeWholeStep(views[side], conflict.step[side]);
    const value = conflict[side];
    if (!conflict.path) return describePrompt(views[side], conflict.document.name);
    return value === undefined ? config.notSet : typeof value === 'string' ? value : stringify(value);
  });
  return inWords.mine !== inWords.theirs ? inWords : both((side) => stringify(conflict.step ? views[side].steps[conflict.step[side] ?? 0] : conflict[side]));
}

function describeWholeStep(view: FlowView, index: number | undefined): string {
  if (index === undefined) return t.stepDeleted;
  const step = view.steps[index];
  const branches = branchesOf(step).map((branch) => `${branchTitle(step, branch)}: ${describeBranch(view, branch)}`);
  return [summariseStep(view, index), isConditional(step) && `${flowTexts.onlyIf} ${describeCondition(view, step)}`, ...branches].filter(Boolean).join('\n');
}

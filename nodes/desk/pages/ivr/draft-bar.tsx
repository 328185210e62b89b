// Says whether callers hear what the editor shows, and has the buttons that save, publish and discard the draft.
import type { VNode } from 'preact';
import { ErrorSummary } from '../config/save-bar.tsx';
import { t as config } from '../config/messages.ts';
import { navigate, routeTo } from '../shell/router.ts';
import { Button } from '../ui/button.tsx';
import { Dialog, confirmAction, showDialog } from '../ui/dialog.tsx';
import { showError, withErrorToast } from '../ui/errors.tsx';
import { formatTimestamp } from '../ui/format.ts';
import { common } from '../ui/messages.ts';
import { DraftChanges, draftDialogs } from './draft-dialogs.tsx';
import { t } from './draft-messages.ts';
import { differ } from './flow-documents.ts';
import type { FlowDraft } from './flow-draft.ts';
import { useFlowEditor } from './flow-editor-state.ts';

function savedBy({ stored: { info } }: FlowDraft): string {
  return info ? t.savedBy(info.saved_by_title || info.saved_by, formatTimestamp(info.saved_at_ms)) : '';
}

function isUnpublished(draft: FlowDraft): boolean {
  return Boolean(draft.stored.info) || draft.isUnsaved || differ(draft.changes, draft.stored.live);
}

export function DraftStatus(): VNode {
  const editor = useFlowEditor();
  const { draft } = editor;
  const showChanges = (): unknown => showDialog((close) => (
    <Dialog title={t.unpublished} wide onClose={() => close()}>
      <div class="stack"><DraftChanges editor={editor} /><footer><Button onClick={() => close()}>{common.close}</Button></footer></div>
    </Dialog>
  ));
  return (
    <>
      {!draft.stored.supportsDrafts && <p class="warning-box">{t.needsUpgrade}</p>}
      <p class="ivr-status">
        {isUnpublished(draft)
          ? (
            <>
              <span class="badge warning">{draft.liveFlow ? t.unpublished : t.neverPublished}</span>
              <span class="muted">{draft.liveFlow ? t.callersHearPublished : t.callersHearNothing} {savedBy(draft)}</span>
              {draft.liveFlow && <Button variant="plain" onClick={showChanges}>{t.showChanges}</Button>}
            </>
          )
          : <><span class="badge success">{t.published}</span><span class="muted">{t.callersHearThis}</span></>}
      </p>
      {draft.isOutdated && <p class="info-box">{t.outdated}</p>}
    </>
  );
}

export function DraftBar(): VNode {
  const editor = useFlowEditor();
  const { draft, errors } = editor;
  const { failure, isBusy, stored: { supportsDrafts } } = draft;
  async function discard(): Promise<void> {
    const text = `${draft.liveFlow ? t.discardHelp : t.discardNewHelp} ${savedBy(draft)}`;
    if (!await confirmAction({ title: t.discardTitle, text, action: t.discard, danger: true })) return;
    const isDiscarded = await withErrorToast(() => draft.discard());
    if (isDiscarded === false) showError(t.savedMeanwhile);
    if (isDiscarded && !draft.flow) navigate(routeTo(['ivr']));
  }
  return (
    <div class="config-save-bar">
      <div class="config-result" aria-live="polite" tabIndex={errors.size ? 0 : undefined}>
        <ErrorSummary kind="Flow" heading={failure?.action === 'save' ? config.notSaved : t.notPublished} errors={errors} failureCount={failure?.count ?? 0} />
      </div>
      <div class="buttons">
        <Button variant="primary" disabled={!isUnpublished(draft)} aria-busy={isBusy} onClick={() => draft.publish(draftDialogs(editor))}>{t.publish}</Button>
        {supportsDrafts && <Button disabled={!draft.isUnsaved && !draft.isOutdated} aria-busy={isBusy} onClick={() => draft.save(draftDialogs(editor))}>{t.saveDraft}</Button>}
        {isUnpublished(draft) && <Button icon="trash" variant="plain" disabled={isBusy} onClick={discard}>{t.discard}</Button>}
      </div>
    </div>
  );
}

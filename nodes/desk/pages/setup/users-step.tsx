// The step that staffs the queue: with the admin, with invited colleagues, or both.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { IdentityFields } from '../admin/document-form.tsx';
import { useDocumentEditor } from '../config/document-editor.tsx';
import { t as editorText } from '../config/messages.ts';
import { SaveResult } from '../config/save-bar.tsx';
import { SchemaFields } from '../config/schema-form.tsx';
import { asList, isMapping, withKey } from '../config/values.ts';
import { inviteUsers } from '../passwords/invitations.tsx';
import { useApp } from '../shell/app-context.ts';
import { useView } from '../shell/live-views.ts';
import { routeTo } from '../shell/router.ts';
import { Button } from '../ui/button.tsx';
import { useNames } from '../ui/names.ts';
import { t } from './messages.ts';
import { NeedsQueue } from './routing-steps.tsx';
import { StepForm, type StepProps } from './step-form.tsx';

const LISTED_AGENTS_MAX = 20;

export function UsersStep({ setup: { queue }, onNext, onChanged }: StepProps): VNode {
  const [addedCount, setAddedCount] = useState(0);
  if (!queue) return <NeedsQueue />;
  return (
    <>
      <Members queue={queue.name} />
      <OwnMembership queue={queue.name} onChanged={onChanged} />
      <section class="card" aria-label={t.inviteColleague}>
        <h3>{t.inviteColleague}</h3>
        <NewAgent key={addedCount} queue={queue.name} onAdded={() => { setAddedCount(addedCount + 1); onChanged(); }} />
      </section>
      <p><Button variant="primary" onClick={onNext}>{editorText.continue}</Button></p>
    </>
  );
}

function Members({ queue }: { queue: string }): VNode | null {
  const [{ live }, names] = [useApp(), useNames()];
  const { page } = useView(live, 'setup-members', { table: 'VIEW_TABLE_AGENTS', queues: [queue], limit: LISTED_AGENTS_MAX });
  if (!page) return null;
  return (
    <p class="buttons" role="status">
      {page.total ? t.members(names.queue(queue)) : t.noMembers(names.queue(queue))}
      {page.agents.map(({ name, title }) => <a key={name} class="badge info" href={routeTo(['users', name])}>{title || name}</a>)}
      {page.total > page.agents.length && editorText.moreChanges(page.total - page.agents.length)}
    </p>
  );
}

function OwnMembership({ queue, onChanged }: { queue: string, onChanged: () => void }): VNode {
  const editor = useDocumentEditor('Agent', useApp().session.name, { isQuiet: true, onSaved: onChanged });
  const memberships = asList(editor.draft.queues);
  const others = memberships.filter((membership) => (isMapping(membership) ? membership.name : membership) !== queue);
  const isMember = others.length < memberships.length;
  async function toggle(): Promise<void> {
    editor.setDraft(withKey(editor.draft, 'queues', isMember ? others : [...others, { name: queue }]));
    await editor.save();
  }
  return (
    <div>
      <label class="checkbox"><input type="checkbox" checked={isMember} disabled={!editor.stored} aria-busy={editor.isBusy} onChange={toggle} />{t.answerMyself}</label>
      <SaveResult editor={editor} />
    </div>
  );
}

function NewAgent({ queue, onAdded }: { queue: string, onAdded: () => void }): VNode {
  const editor = useDocumentEditor('Agent', undefined, { initial: { queues: [{ name: queue }] }, isQuiet: true, onSaved: ({ name, title }) => void inviteUsers([{ name, title }]) });
  return (
    <StepForm editor={editor} action={t.addAndInvite} isSecondary onSaved={onAdded}>
      <IdentityFields editor={editor} />
      <SchemaFields section="Agent" only={['email']} value={editor.draft} onChange={editor.setDraft} errors={editor.errors} />
    </StepForm>
  );
}

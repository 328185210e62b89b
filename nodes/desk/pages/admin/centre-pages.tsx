// The pages that edit parts of the tenant's one Centre document.
import type { ComponentChildren, VNode } from 'preact';
import { useDocumentEditor, type DocumentEditor } from '../config/document-editor.tsx';
import { loadDocuments, type ConfigDocument } from '../config/documents.ts';
import { fieldLabel, kindLabel, valueLabel } from '../config/labels.ts';
import { newCentre, withUsualDenyList } from '../config/new-centre.ts';
import { SchemaFields } from '../config/schema-form.tsx';
import { asMapping, asText, withKey } from '../config/values.ts';
import { useApp } from '../shell/app-context.ts';
import { routeTo } from '../shell/router.ts';
import { DataTable } from '../ui/data-table.tsx';
import { QueryResult, withErrorToast } from '../ui/errors.tsx';
import { useQuery } from '../ui/hooks.ts';
import { EditorLayout, KindFields } from './editor-layout.tsx';
import { t } from './messages.ts';
import { pageTitles } from './titles.ts';

const DISPOSITION_KEYS = ['dispositions', 'opt_out_dispositions', 'breaks', 'require_disposition'];
const PAUSE_KEYS = ['recording_auto_resume_seconds', 'recording_dtmf_masking'];
const CONSENT_KEYS = ['recording_announcement', 'recording_after_external_transfer'];
const RECORDING_KEYS = ['recording_retention_days', 'recording_minimum_retention_days', 'recording_retention_grace_days', 'recording_format', 'recording_code', 'transcription', 'transcripts_keep_phone_numbers', 'transcripts_keep_order_numbers', 'live_transcripts', 'summaries'];
export const SCIM_KEYS = ['scim_access'];
const LOGIN_KEYS = ['login_policy', 'sso', 'audit_retention_days'];
/** The settings of the whole cluster, which only the default tenant has. */
const CLUSTER_KEYS = ['egress_deny', 'egress_allow', 'emergency', 'names'];

interface CentrePageProps {
  title: string;
  children: (editor: DocumentEditor) => ComponentChildren;
}

function CentreEditor({ title, name, children }: CentrePageProps & { name: string | undefined }): VNode {
  const { session, refreshSession } = useApp();
  // The session contains the dispositions, the break reasons and the time zone.
  const editor = useDocumentEditor('Centre', name, { initial: newCentre(session), onSaved: () => withErrorToast(refreshSession) });
  const setDraft = (centre: ConfigDocument): void => editor.setDraft(withUsualDenyList(editor.stored, editor.draft, centre));
  return <EditorLayout editor={editor} title={title}>{children({ ...editor, setDraft })}</EditorLayout>;
}

export function CentrePage(props: CentrePageProps): VNode {
  const query = useQuery(() => loadDocuments('Centre'), []);
  if (query.data) return <CentreEditor {...props} name={query.data.documents[0]?.name} />;
  return <><h1>{props.title}</h1><QueryResult query={query}>{() => null}</QueryResult></>;
}

export function CentreSettingsPage(): VNode {
  const omit = [...DISPOSITION_KEYS, ...RECORDING_KEYS, ...PAUSE_KEYS, ...CONSENT_KEYS, ...SCIM_KEYS, ...LOGIN_KEYS, 'recording', ...useApp().session.tenant ? CLUSTER_KEYS : []];
  return <CentrePage title={pageTitles.centres}>{(editor) => <KindFields editor={editor} omit={omit} />}</CentrePage>;
}

export function DispositionsPage(): VNode {
  return (
    <CentrePage title={pageTitles.dispositions}>
      {({ draft, setDraft, errors }) => <div class="card"><SchemaFields section="Centre" only={DISPOSITION_KEYS} value={draft} onChange={setDraft} errors={errors} /></div>}
    </CentrePage>
  );
}

function RecordingExceptions(): VNode {
  const query = useQuery(async () => {
    const lists = await Promise.all(['Number', 'Queue', 'Agent'].map((kind) => loadDocuments(kind)));
    return lists.flatMap((list) => list.documents).filter((document) => document.recording !== undefined);
  }, []);
  const routeOf = ({ kind, name }: ConfigDocument): string => routeTo(kind === 'Agent' ? ['users', name] : ['configuration', `${kind.toLowerCase()}s`, name]);
  const label = (key: string): string => fieldLabel({ section: '', key });
  return (
    <section class="card">
      <h2>{t.recordingExceptions}</h2>
      <QueryResult query={query}>
        {(rows) => (
          <DataTable label={t.recordingExceptions} rows={rows} rowKey={routeOf} columns={[
            { title: label('name'), value: ({ name }) => name, render: (row) => <a href={routeOf(row)}>{row.title ?? row.name}</a> },
            { title: label('kind'), value: ({ kind }) => kindLabel(kind) },
            { title: label('recording'), value: ({ recording }) => valueLabel('recording', asText(recording)) },
          ]} />
        )}
      </QueryResult>
    </section>
  );
}

export function RecordingPolicyPage(): VNode {
  return (
    <CentrePage title={pageTitles.recording}>
      {({ draft, setDraft, errors }) => {
        // One policy stands for all three directions.
        const { recording } = draft;
        const policies = typeof recording === 'string' ? { inbound: recording, outbound: recording, internal: recording } : asMapping(recording);
        return (
          <>
            <div class="card admin-primary">
              <p>{t.recordingDefaults}</p>
              <SchemaFields section="recording-defaults" path="recording" value={policies} errors={errors}
                onChange={(changed) => setDraft(withKey(draft, 'recording', Object.keys(changed).length ? changed : undefined))} />
              <SchemaFields section="Centre" only={RECORDING_KEYS} value={draft} onChange={setDraft} errors={errors} />
              <SchemaFields section="Centre" only={[...PAUSE_KEYS, ...CONSENT_KEYS]} value={draft} onChange={setDraft} errors={errors} />
            </div>
            <RecordingExceptions />
          </>
        );
      }}
    </CentrePage>
  );
}

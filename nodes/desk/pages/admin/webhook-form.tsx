// A webhook's form, followed by its secrets, its status and its delivery log.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { rpc, type Request } from '../api/client.ts';
import type { ReplayWebhookRequest, WebhookDelivery, WebhookTestResult } from '../api/types.ts';
import { valueLabel } from '../config/labels.ts';
import type { ConfigDocument } from '../config/values.ts';
import { labelOf } from '../i18n.ts';
import { useApp } from '../shell/app-context.ts';
import { replaceRoute, routeTo } from '../shell/router.ts';
import { Button } from '../ui/button.tsx';
import { DataTable } from '../ui/data-table.tsx';
import { Dialog, showDialog } from '../ui/dialog.tsx';
import { QueryResult, showToast, withErrorToast } from '../ui/errors.tsx';
import { formatTimestamp } from '../ui/format.ts';
import { useQuery } from '../ui/hooks.ts';
import { MenuButton } from '../ui/menu.tsx';
import { common } from '../ui/messages.ts';
import { DocumentFrame, IdentityFields, usePageEditor, type DocumentFormProps } from './document-form.tsx';
import { KindFields } from './editor-layout.tsx';
import { t, webhookStates } from './messages.ts';
import { WebhookSecrets } from './webhook-secrets.tsx';

const PAGE_SIZE = 50;

function showBody({ id, body }: WebhookDelivery): void {
  void showDialog((close) => (
    <Dialog title={id} wide onClose={() => close()}>
      <pre class="admin-code">{body}</pre>
      <footer><Button onClick={() => close()}>{common.close}</Button></footer>
    </Dialog>
  ));
}

function Deliveries({ webhook }: { webhook: ConfigDocument }): VNode {
  const [{ session }, { name }] = [useApp(), webhook];
  const [pageToken, setPageToken] = useState('');
  const [test, setTest] = useState<WebhookTestResult | 'running'>();
  const query = useQuery(async () => {
    const status = (await rpc('Webhooks/ListWebhooks')).webhooks.find((other) => other.name === name && other.tenant === session.tenant);
    // A new webhook takes a moment to reach the history database.
    const log = status ? await rpc('Webhooks/ListWebhookDeliveries', { name, page_size: PAGE_SIZE, page_token: pageToken }) : { deliveries: [], next_page_token: '' };
    return { status, ...log };
  }, [webhook, pageToken]);
  if (query.error?.code === 'FailedPrecondition') return <p class="warning-box">{t.needsHistory}</p>;
  const status = query.data?.status;
  const refresh = (): void => pageToken ? setPageToken('') : query.reload();
  const replay = (request: Request<ReplayWebhookRequest>): Promise<void> => withErrorToast(async () => {
    showToast(t.requeued((await rpc('Webhooks/ReplayWebhook', { name, ...request })).replayed));
    query.reload();
  });
  const sendTest = async (): Promise<void> => {
    setTest('running');
    setTest(await withErrorToast(() => rpc('Webhooks/TestWebhook', { name })));
  };
  const log = (
    <section class="card" aria-label={t.deliveries}>
      <div class="buttons">
        <h2>{t.deliveries}</h2>
        {status && <span class={status.state === 'WEBHOOK_STATE_ACTIVE' ? 'badge success' : 'badge danger'}>{labelOf(webhookStates, status.state)}</span>}
        {Boolean(status?.backlog) && <span class="muted">{t.backlog(status?.backlog ?? 0)}</span>}
      </div>
      {status?.error && <p class="warning-box">{status.error}</p>}
      <div class="buttons">
        <Button disabled={test === 'running'} onClick={sendTest}>{t.sendTest}</Button>
        <Button onClick={() => replay({ failed: true })}>{t.resendFailed}</Button>
        {status?.state === 'WEBHOOK_STATE_DISABLED' && <Button onClick={() => withErrorToast(() => rpc('Webhooks/EnableWebhook', { name }).then(query.reload))}>{t.enable}</Button>}
        <Button onClick={refresh}>{t.refresh}</Button>
      </div>
      {typeof test === 'object' && <p class={test.error ? 'error-box' : 'info-box'} role="alert">{test.error ? `${t.testFailed} ${test.error}` : t.testDelivered(test.http_status)}</p>}
      <QueryResult query={query}>
        {({ deliveries, next_page_token: nextPage }) => (
          <>
            <DataTable label={t.deliveries} rows={deliveries} rowKey={({ id }) => id} emptyText={t.noDeliveries} columns={[
              { title: common.time, value: (row) => row.occurred_ms, render: (row) => formatTimestamp(row.occurred_ms) },
              { title: t.event, value: (row) => valueLabel('events', row.event) },
              { title: common.status, value: (row) => labelOf(webhookStates, row.state) },
              { title: t.attempts, value: (row) => row.attempts, numeric: true },
              { title: t.response, value: (row) => row.error || (row.http_status ? `HTTP ${row.http_status}` : '') },
            ]} actions={(row) => (
              <MenuButton icon="more" variant="plain" label={`${common.actions}: ${row.id}`}
                items={() => [{ label: t.showBody, onSelect: () => showBody(row) }, { label: t.resend, onSelect: () => replay({ id: row.id }) }]} />
            )} />
            {nextPage && <p><Button onClick={() => setPageToken(nextPage)}>{t.olderEvents}</Button></p>}
          </>
        )}
      </QueryResult>
    </section>
  );
  return <>{status && <WebhookSecrets webhook={status} onChange={() => { setTest(undefined); query.reload(); }} />}{log}</>;
}

export function WebhookForm(props: DocumentFormProps): VNode {
  // A new webhook has no signing key yet. Its page says so and offers one, which makes the warning unnecessary.
  const editor = usePageEditor(props, { onSaved: (saved) => { if (!props.name) replaceRoute(routeTo([...props.basePath, saved.name])); } });
  return (
    <>
      <DocumentFrame editor={editor} basePath={props.basePath}><KindFields editor={editor}><IdentityFields editor={editor} /></KindFields></DocumentFrame>
      {editor.stored && <Deliveries webhook={editor.stored} />}
    </>
  );
}

// An SMS provider's form, followed by the state of its connection.
import type { VNode } from 'preact';
import { useEffect } from 'preact/hooks';
import { can, rpc } from '../api/client.ts';
import { asMapping, type ConfigDocument } from '../config/values.ts';
import { defineMessages, labelOf } from '../i18n.ts';
import { useApp } from '../shell/app-context.ts';
import { QueryResult } from '../ui/errors.tsx';
import { formatNumber } from '../ui/format.ts';
import { useQuery, useRefresh } from '../ui/hooks.ts';
import { DocumentFrame, IdentityFields, usePageEditor, type DocumentFormProps } from './document-form.tsx';
import { KindFields } from './editor-layout.tsx';

const REFRESH_MS = 3000;
const STATE_BADGES: Record<string, string> = { ready: 'badge success', failing: 'badge danger' };

const t = defineMessages({
  connection: ['Connection', 'Verbindung', 'Подключение', 'Conexión'],
  needsHistory: [
    'SMS requires a history database.',
    'SMS erfordert eine Verlaufsdatenbank.',
    'Для SMS нужна база данных истории.',
    'Los SMS requieren una base de datos de historial.',
  ],
  queued: ['Queued messages', 'Wartende Nachrichten', 'Сообщений в очереди', 'Mensajes en cola'],
  callbackUrl: ['Callback URL', 'Callback-URL', 'URL для уведомлений', 'URL de callback'],
  callbackUrlHelp: [
    'Give this URL to the provider for replies and delivery receipts. Replace KEY with the value of the callback’s secret.',
    'Hinterlegen Sie diese URL beim Anbieter für Antworten und Zustellberichte. Ersetzen Sie KEY durch den Wert des Callback-Secrets.',
    'Укажите этот URL у провайдера для ответов и отчётов о доставке. Замените KEY значением секрета для уведомлений.',
    'Dé esta URL al proveedor para las respuestas y los acuses de entrega. Reemplace KEY por el valor del secreto del callback.',
  ],
});

const providerStates = defineMessages({
  connecting: ['Connecting', 'Verbindung wird aufgebaut', 'Подключается', 'Conectando'],
  ready: ['Ready', 'Bereit', 'Готов', 'Listo'],
  failing: ['Failing', 'Gestört', 'Сбой', 'Con fallos'],
});

export function SmsProviderForm(props: DocumentFormProps): VNode {
  const { session, refreshSession } = useApp();
  const editor = usePageEditor(props);
  const { draft, stored } = editor;
  // A provider uses one protocol, so the other is hidden once one is set up.
  const unused = ['smpp', 'http'].filter((key) => draft[key] === undefined);
  // The session says whether the tenant has a provider, which decides whether pages offer to send an SMS.
  const isSessionOutdated = Boolean(stored) && !session.has_sms_provider;
  useEffect(() => { if (isSessionOutdated) refreshSession().catch(() => undefined); }, [isSessionOutdated, refreshSession]);
  return (
    <>
      <DocumentFrame editor={editor} basePath={props.basePath}>
        <KindFields editor={editor} omit={unused.length === 1 ? unused : []}><IdentityFields editor={editor} /></KindFields>
      </DocumentFrame>
      {stored && can(session, 'Sms/ListSmsProviders') && <ProviderStatus provider={stored} />}
    </>
  );
}

function ProviderStatus({ provider }: { provider: ConfigDocument }): VNode {
  const [{ session }, { name }] = [useApp(), provider];
  const query = useQuery(() => rpc('Sms/ListSmsProviders'), [name]);
  useRefresh(query, REFRESH_MS);
  if (query.error?.code === 'FailedPrecondition') return <p class="warning-box">{t.needsHistory}</p>;
  const hasCallback = asMapping(provider['http'])['callback'] !== undefined;
  const signedUrl = asMapping(asMapping(provider['http'])['callback'])['twilio_signature_url'];
  const callbackUrl = `${location.origin}/sms/callback/${session.tenant || 'main'}/${name}?key=KEY`;
  return (
    <section class="card" aria-label={t.connection}>
      <h2>{t.connection}</h2>
      <QueryResult query={query}>
        {({ providers }) => {
          const { state = 'connecting', error = '', queued = 0 } = providers.find((other) => other.name === name) ?? {};
          return (
            <>
              <p role="status"><span class={STATE_BADGES[state] ?? 'badge'}>{labelOf(providerStates, state)}</span></p>
              {error && <p class="warning-box">{error}</p>}
              <dl class="details">
                <dt>{t.queued}</dt><dd>{formatNumber(queued)}</dd>
                {typeof signedUrl === 'string' && <><dt>{t.callbackUrl}</dt><dd><code>{signedUrl}</code></dd></>}
                {hasCallback && !signedUrl && <><dt>{t.callbackUrl}</dt><dd><code>{callbackUrl}</code><p class="field-help">{t.callbackUrlHelp}</p></dd></>}
              </dl>
            </>
          );
        }}
      </QueryResult>
    </section>
  );
}

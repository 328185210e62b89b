// The forms of queues and inboxes, whose fields depend on a choice that is made when the document is added: the channel or the type.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { hasTextRouting } from '../api/cluster-version.ts';
import type { DocumentEditor } from '../config/document-editor.tsx';
import { fieldLabel, valueLabel } from '../config/labels.ts';
import { QueueChannelsContext } from '../config/reference-picker.tsx';
import { fieldsOf, storedKey } from '../config/schema.ts';
import { TextRulesContext } from '../config/text-rules.ts';
import { asText, withKey, type ConfigDocument } from '../config/values.ts';
import { defineMessages } from '../i18n.ts';
import { useApp } from '../shell/app-context.ts';
import { Button } from '../ui/button.tsx';
import { Field } from '../ui/field.tsx';
import { DocumentFrame, IdentityFields, usePageEditor, type DocumentFormProps } from './document-form.tsx';
import { KindFields } from './editor-layout.tsx';
import { t as adminTexts } from './messages.ts';
import { appliesToQueue } from './queue-channels.ts';

const t = defineMessages({
  connect: ['Connect the inbox', 'Posteingang anbinden', 'Подключение', 'Conectar la bandeja de entrada'],
  scriptTag: ['Script tag', 'Script-Tag', 'Тег script', 'Etiqueta script'],
  scriptTagHelp: [
    'Add this line to each page that should show the chat. The page’s address must be among the websites above.',
    'Fügen Sie diese Zeile in jede Seite ein, die den Chat zeigen soll. Die Adresse der Seite muss oben unter den Websites stehen.',
    'Добавьте эту строку на каждую страницу, где нужен чат. Адрес страницы должен быть в списке сайтов выше.',
    'Agregue esta línea a cada página que deba mostrar el chat. La dirección de la página debe estar entre los sitios web de arriba.',
  ],
  messageUrl: ['URL for messages', 'URL für Nachrichten', 'URL для сообщений', 'URL para los mensajes'],
  messageUrlHelp: [
    'The messenger posts each message here with an API token. Replies leave through a webhook.',
    'Der Messenger sendet jede Nachricht mit einem API-Token hierher. Antworten gehen über einen Webhook hinaus.',
    'Мессенджер отправляет сюда каждое сообщение с токеном API. Ответы уходят через вебхук.',
    'El servicio de mensajería envía aquí cada mensaje con un token de API. Las respuestas salen por un webhook.',
  ],
});

/** The type of inbox to which each of these fields belongs. */
const INBOX_FIELD_TYPES: Record<string, string> = { origins: 'chat', chat: 'chat', provider: 'sms', email: 'email' };
const TEXT_CHANNELS = ['chat', 'sms', 'email'];

interface DependentFieldsProps {
  editor: DocumentEditor;
  /** The key of the choice, which cannot be changed in a stored document. */
  choice: string;
  applies: (key: string, chosen: string) => boolean;
}

function DependentFields({ editor, choice, applies }: DependentFieldsProps): VNode {
  const { draft, stored } = editor;
  const chosen = asText(draft[choice]);
  const unused = (value: string): string[] => fieldsOf(draft.kind).map(({ key }) => key).filter((key) => !applies(key, value));
  // The server would refuse the hidden values of an earlier choice.
  const setDraft = (next: ConfigDocument): void => editor.setDraft(asText(next[choice]) === chosen ? next
    : unused(asText(next[choice])).reduce((document, key) => withKey(document, storedKey(document, key), undefined), next));
  return (
    <KindFields editor={{ ...editor, setDraft }} omit={[...unused(chosen), ...stored ? [choice] : []]}>
      <IdentityFields editor={editor} />
      {stored && chosen && <dl class="details"><dt>{fieldLabel({ section: draft.kind.toLowerCase(), key: choice })}</dt><dd>{valueLabel(choice, chosen)}</dd></dl>}
    </KindFields>
  );
}

export function QueueForm(props: DocumentFormProps): VNode {
  const [{ session }, editor] = [useApp(), usePageEditor(props)];
  const channel = asText(editor.draft.channel) || 'voice';
  function applies(key: string, chosen: string): boolean {
    const isText = TEXT_CHANNELS.includes(chosen);
    return isText && ['join', 'overflow'].includes(key) ? hasTextRouting(session) : appliesToQueue(key, isText);
  }
  return (
    <DocumentFrame editor={editor} basePath={props.basePath}>
      <QueueChannelsContext.Provider value={[channel]}>
        <TextRulesContext.Provider value={TEXT_CHANNELS.includes(channel)}>
          <DependentFields editor={editor} choice="channel" applies={applies} />
        </TextRulesContext.Provider>
      </QueueChannelsContext.Provider>
    </DocumentFrame>
  );
}

function appliesToInbox(key: string, type: string): boolean {
  return key === 'outbound_queues' ? type !== 'voicemail' : (INBOX_FIELD_TYPES[key] ?? type) === type;
}

export function InboxForm(props: DocumentFormProps): VNode {
  const [{ session }, editor] = [useApp(), usePageEditor(props)];
  const [type, name] = [asText(editor.draft.type), editor.stored?.name];
  const tenant = session.tenant && ` data-tenant="${session.tenant}"`;
  return (
    <DocumentFrame editor={editor} basePath={props.basePath}>
      <QueueChannelsContext.Provider value={TEXT_CHANNELS.includes(type) ? [type] : TEXT_CHANNELS}>
        <DependentFields editor={editor} choice="type" applies={appliesToInbox} />
      </QueueChannelsContext.Provider>
      {name && type === 'chat' && <Connection label={t.scriptTag} help={t.scriptTagHelp} value={`<script src="${location.origin}/chat/widget.js" data-inbox="${name}"${tenant} async></script>`} />}
      {name && type === 'api' && <Connection label={t.messageUrl} help={t.messageUrlHelp} value={`${location.origin}/api/v1/inboxes/${name}/messages`} />}
    </DocumentFrame>
  );
}

function Connection({ label, help, value }: { label: string, help: string, value: string }): VNode {
  const [isCopied, setCopied] = useState(false);
  const copy = (): Promise<void> => navigator.clipboard.writeText(value).then(() => setCopied(true), () => setCopied(false));
  return (
    <section class="card" aria-label={t.connect}>
      <Field label={label} help={help}>
        {(attributes) => <textarea {...attributes} class="config-yaml" readOnly rows={2} value={value} onFocus={(event) => event.currentTarget.select()} />}
      </Field>
      {isSecureContext && <p><Button icon="copy" onClick={copy}>{isCopied ? adminTexts.copied : adminTexts.copy}</Button></p>}
    </section>
  );
}

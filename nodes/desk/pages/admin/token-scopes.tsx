// The choice of an API token's scopes, and their names in the list of tokens. docs/guides/integrators/api-tokens.md describes the scopes.
import type { VNode } from 'preact';
import { hasExpressions } from '../api/cluster-version.ts';
import { defineMessages, labelOf } from '../i18n.ts';
import { useApp } from '../shell/app-context.ts';
import { SelectField } from '../ui/field.tsx';
import { t } from './messages.ts';

const areas = defineMessages({
  calls: ['Live calls and agents', 'Laufende Anrufe und Agenten', 'Текущие звонки и операторы', 'Llamadas y agentes en vivo'],
  monitoring: ['Call monitoring', 'Mithören', 'Прослушивание звонков', 'Monitoreo de llamadas'],
  history: ['History and reports', 'Verlauf und Berichte', 'История и отчёты', 'Historial e informes'],
  recordings: ['Recordings', 'Aufzeichnungen', 'Записи разговоров', 'Grabaciones'],
  transcripts: ['Transcripts', 'Transkripte', 'Расшифровки', 'Transcripciones'],
  voicemail: ['Voicemail', 'Sprachnachrichten', 'Голосовая почта', 'Buzón de voz'],
  campaigns: ['Campaigns', 'Kampagnen', 'Кампании', 'Campañas'],
  sms: ['Text messages', 'SMS', 'SMS', 'Mensajes SMS'],
  conversations: ['Chat, SMS and e-mail', 'Chat, SMS und E-Mail', 'Чат, SMS и почта', 'Chat, SMS y correo'],
  inboxes: ['Posting to API inboxes', 'Senden an API-Posteingänge', 'Отправка во входящие каналы API', 'Envío a bandejas de entrada de API'],
  quality: ['Evaluations', 'Bewertungen', 'Оценки качества', 'Evaluaciones'],
  planning: ['Forecasts and shifts', 'Prognosen und Schichten', 'Прогнозы и смены', 'Pronósticos y turnos'],
  config: ['Configuration', 'Konfiguration', 'Настройки', 'Configuración'],
  tables: ['Tables and switches', 'Tabellen und Schalter', 'Таблицы и переключатели', 'Tablas e interruptores'],
  users: ['Users and teams', 'Benutzer und Teams', 'Пользователи и команды', 'Usuarios y equipos'],
  webhooks: ['Webhooks', 'Webhooks', 'Вебхуки', 'Webhooks'],
  scim: ['SCIM provisioning', 'SCIM-Bereitstellung', 'Синхронизация по SCIM', 'Aprovisionamiento SCIM'],
  audit: ['Audit log', 'Audit-Protokoll', 'Журнал аудита', 'Registro de auditoría'],
  erasure: ['Data erasure', 'Datenlöschung', 'Удаление данных', 'Borrado de datos'],
  cluster: ['Cluster', 'Cluster', 'Кластер', 'Clúster'],
});
const READ_SUFFIX = ':read';
/** The scopes that have no separate read-only form, with whether they only read. */
const SINGLE_SCOPES: Record<string, boolean | undefined> = { monitoring: false, inboxes: false, transcripts: true, scim: false, audit: true, erasure: false };

/** Returns a scope's display name. */
export function scopeLabel(scope: string): string {
  const area = labelOf(areas, scope.replace(READ_SUFFIX, ''));
  return scope.endsWith(READ_SUFFIX) ? t.readOnlyScope(area) : area;
}

function optionsOf(area: string): [string, string][] {
  const onlyReads = SINGLE_SCOPES[area];
  const granted: [string, string][] = onlyReads === undefined ? [[area + READ_SUFFIX, t.readOnly], [area, t.fullAccess]] : [[area, onlyReads ? t.readOnly : t.fullAccess]];
  return [['', t.noAccess], ...granted];
}

/** One choice for each area of the API. */
export function ScopeFields({ scopes, onChange }: { scopes: string[], onChange: (scopes: string[]) => void }): VNode {
  const hasTables = hasExpressions(useApp().session);
  return (
    <div class="admin-scopes">
      {Object.entries(areas).filter(([area]) => hasTables || area !== 'tables').map(([area, label]) => {
        const current = scopes.find((scope) => scope.replace(READ_SUFFIX, '') === area) ?? '';
        const choose = (scope: string): void => onChange([...scopes.filter((other) => other !== current), scope].filter(Boolean));
        return <SelectField key={area} label={label} value={current} options={optionsOf(area)} onChange={choose} />;
      })}
    </div>
  );
}

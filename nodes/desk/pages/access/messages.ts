import { defineMessages } from '../i18n.ts';

export const t = defineMessages({
  name: ['Name', 'Name', 'Имя'],
  identifier: ['Identifier', 'Kennung', 'Идентификатор'],
  kind: ['Type', 'Typ', 'Тип'],
  role: ['Role', 'Rolle', 'Роль'],
  limits: ['Limited to', 'Beschränkt auf', 'Ограничения'],
  loginMethods: ['Logs in with', 'Anmeldung mit', 'Способ входа'],
  lastActive: ['Last active', 'Zuletzt aktiv', 'Последняя активность'],
  lastActiveHelp: ['The last request, to within an hour.', 'Die letzte Anfrage, auf eine Stunde genau.', 'Последний запрос с точностью до часа.'],
  notRecorded: ['Not recorded', 'Nicht erfasst', 'Нет данных'],
  remarks: ['Remarks', 'Hinweise', 'Примечания'],
  all: ['All', 'Alle', 'Все'],
  onlyWarnings: ['Only rows with warnings', 'Nur Zeilen mit Warnungen', 'Только строки с предупреждениями'],
  shown: [(shown: string, total: string) => `Entries: ${shown} of ${total}`, (shown: string, total: string) => `Einträge: ${shown} von ${total}`, (shown: string, total: string) => `Записей: ${shown} из ${total}`],
  team: [(name: string) => `Team ${name}`, (name: string) => `Team ${name}`, (name: string) => `Команда ${name}`],
  emergencyAccount: ['Emergency account', 'Notfallkonto', 'Аварийная учётная запись'],
  provisioned: ['Managed by SCIM', 'Per SCIM verwaltet', 'Управляется по SCIM'],
  createdBy: [(name: string) => `Created by ${name}`, (name: string) => `Erstellt von ${name}`, (name: string) => `Автор: ${name}`],
  validUntil: [(time: string) => `Valid until ${time}`, (time: string) => `Gültig bis ${time}`, (time: string) => `Действует до ${time}`],
  creatorHasLeft: ['Creator has left', 'Ersteller ist ausgeschieden', 'Автор больше не работает'],
  refused: [(action: string) => `SCIM request refused: ${action}`, (action: string) => `SCIM-Anfrage abgelehnt: ${action}`, (action: string) => `Запрос SCIM отклонён: ${action}`],
  reactivate: ['Reactivate', 'Reaktivieren', 'Активировать'],
  reactivateEffect: [
    'Do this only for the same person, because they get this user’s history. They return as an agent without a password, queues or other settings.',
    'Tun Sie dies nur für dieselbe Person, denn sie erhält den Verlauf dieses Benutzers. Sie kehrt als Agent ohne Passwort, Warteschlangen und andere Einstellungen zurück.',
    'Делайте это только для того же человека: он получит историю этого пользователя. Он вернётся как оператор без пароля, очередей и других настроек.',
  ],
  reactivated: ['The user was reactivated. You can now edit and invite them under Users.', 'Der Benutzer wurde reaktiviert. Sie können ihn nun unter „Benutzer“ bearbeiten und einladen.', 'Пользователь активирован. Изменить и пригласить его можно в разделе «Пользователи».'],
});

export const kindLabels = defineMessages({
  ACCESS_KIND_USER: ['User', 'Benutzer', 'Пользователь'],
  ACCESS_KIND_API_TOKEN: ['API token', 'API-Token', 'Токен API'],
  ACCESS_KIND_WALLBOARD_LINK: ['Wallboard link', 'Wallboard-Link', 'Ссылка на табло'],
});

export const statusLabels = defineMessages({
  ACCESS_STATUS_ACTIVE: ['Active', 'Aktiv', 'Активен'],
  ACCESS_STATUS_DEACTIVATED: ['Deactivated', 'Deaktiviert', 'Деактивирован'],
  ACCESS_STATUS_DELETED: ['Deleted', 'Gelöscht', 'Удалён'],
  ACCESS_STATUS_EXPIRED: ['Expired', 'Abgelaufen', 'Истёк'],
});

export const methodLabels = defineMessages({
  sso: ['SSO', 'SSO', 'SSO'],
  password: ['Password', 'Passwort', 'Пароль'],
  'sip-password': ['SIP password', 'SIP-Passwort', 'Пароль SIP'],
  totp: ['Authenticator app', 'Authenticator-App', 'Приложение-аутентификатор'],
});

/** What an identity provider can ask for. */
export const refusedActions = defineMessages({
  deactivate: ['deactivate', 'deaktivieren', 'деактивация'],
  reactivate: ['reactivate', 'reaktivieren', 'активация'],
  rename: ['rename', 'umbenennen', 'переименование'],
});

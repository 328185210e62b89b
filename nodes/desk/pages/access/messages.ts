import { defineMessages } from '../i18n.ts';

export const t = defineMessages({
  name: ['Name', 'Name', 'Имя', 'Nombre'],
  identifier: ['Identifier', 'Kennung', 'Идентификатор', 'Identificador'],
  kind: ['Type', 'Typ', 'Тип', 'Tipo'],
  role: ['Role', 'Rolle', 'Роль', 'Rol'],
  limits: ['Limited to', 'Beschränkt auf', 'Ограничения', 'Limitado a'],
  loginMethods: ['Logs in with', 'Anmeldung mit', 'Способ входа', 'Inicia sesión con'],
  lastActive: ['Last active', 'Zuletzt aktiv', 'Последняя активность', 'Última actividad'],
  lastActiveHelp: [
    'The last request, to within an hour.',
    'Die letzte Anfrage, auf eine Stunde genau.',
    'Последний запрос с точностью до часа.',
    'La última solicitud, con una precisión de una hora.',
  ],
  notRecorded: ['Not recorded', 'Nicht erfasst', 'Нет данных', 'Sin registro'],
  remarks: ['Remarks', 'Hinweise', 'Примечания', 'Observaciones'],
  all: ['All', 'Alle', 'Все', 'Todos'],
  onlyWarnings: ['Only rows with warnings', 'Nur Zeilen mit Warnungen', 'Только строки с предупреждениями', 'Solo filas con advertencias'],
  shown: [
    (shown: string, total: string) => `Entries: ${shown} of ${total}`,
    (shown: string, total: string) => `Einträge: ${shown} von ${total}`,
    (shown: string, total: string) => `Записей: ${shown} из ${total}`,
    (shown: string, total: string) => `Entradas: ${shown} de ${total}`,
  ],
  team: [(name: string) => `Team ${name}`, (name: string) => `Team ${name}`, (name: string) => `Команда ${name}`, (name: string) => `Equipo ${name}`],
  emergencyAccount: ['Emergency account', 'Notfallkonto', 'Аварийная учётная запись', 'Cuenta de emergencia'],
  provisioned: ['Managed by SCIM', 'Per SCIM verwaltet', 'Управляется по SCIM', 'Gestionado por SCIM'],
  createdBy: [(name: string) => `Created by ${name}`, (name: string) => `Erstellt von ${name}`, (name: string) => `Автор: ${name}`, (name: string) => `Creado por ${name}`],
  validUntil: [
    (time: string) => `Valid until ${time}`,
    (time: string) => `Gültig bis ${time}`,
    (time: string) => `Действует до ${time}`,
    (time: string) => `Válido hasta: ${time}`,
  ],
  creatorHasLeft: ['Creator has left', 'Ersteller ist ausgeschieden', 'Автор больше не работает', 'Su creador ya no está'],
  refused: [
    (action: string) => `SCIM request refused: ${action}`,
    (action: string) => `SCIM-Anfrage abgelehnt: ${action}`,
    (action: string) => `Запрос SCIM отклонён: ${action}`,
    (action: string) => `Solicitud SCIM rechazada: ${action}`,
  ],
  reactivate: ['Reactivate', 'Reaktivieren', 'Активировать', 'Reactivar'],
  reactivateEffect: [
    'Do this only for the same person, because they get this user’s history. They return as an agent without a password, queues or other settings.',
    'Tun Sie dies nur für dieselbe Person, denn sie erhält den Verlauf dieses Benutzers. Sie kehrt als Agent ohne Passwort, Warteschlangen und andere Einstellungen zurück.',
    'Делайте это только для того же человека: он получит историю этого пользователя. Он вернётся как оператор без пароля, очередей и других настроек.',
    'Hágalo solo si es la misma persona, porque recibirá el historial de este usuario. Vuelve como agente, sin contraseña, colas ni otros ajustes.',
  ],
  reactivated: [
    'The user was reactivated. You can now edit and invite them under Users.',
    'Der Benutzer wurde reaktiviert. Sie können ihn nun unter „Benutzer“ bearbeiten und einladen.',
    'Пользователь активирован. Изменить и пригласить его можно в разделе «Пользователи».',
    'Se reactivó el usuario. Ya puede editarlo e invitarlo en Usuarios.',
  ],
});

export const kindLabels = defineMessages({
  ACCESS_KIND_USER: ['User', 'Benutzer', 'Пользователь', 'Usuario'],
  ACCESS_KIND_API_TOKEN: ['API token', 'API-Token', 'Токен API', 'Token de API'],
  ACCESS_KIND_WALLBOARD_LINK: ['Wallboard link', 'Wallboard-Link', 'Ссылка на табло', 'Enlace de panel mural'],
});

export const statusLabels = defineMessages({
  ACCESS_STATUS_ACTIVE: ['Active', 'Aktiv', 'Активен', 'Activo'],
  ACCESS_STATUS_DEACTIVATED: ['Deactivated', 'Deaktiviert', 'Деактивирован', 'Desactivado'],
  ACCESS_STATUS_DELETED: ['Deleted', 'Gelöscht', 'Удалён', 'Eliminado'],
  ACCESS_STATUS_EXPIRED: ['Expired', 'Abgelaufen', 'Истёк', 'Vencido'],
});

export const methodLabels = defineMessages({
  sso: ['SSO', 'SSO', 'SSO', 'SSO'],
  password: ['Password', 'Passwort', 'Пароль', 'Contraseña'],
  'sip-password': ['SIP password', 'SIP-Passwort', 'Пароль SIP', 'Contraseña SIP'],
  totp: ['Authenticator app', 'Authenticator-App', 'Приложение-аутентификатор', 'Aplicación de autenticación'],
});

/** What an identity provider can ask for. */
export const refusedActions = defineMessages({
  deactivate: ['deactivate', 'deaktivieren', 'деактивация', 'desactivar'],
  reactivate: ['reactivate', 'reaktivieren', 'активация', 'reactivar'],
  rename: ['rename', 'umbenennen', 'переименование', 'cambiar el nombre'],
});

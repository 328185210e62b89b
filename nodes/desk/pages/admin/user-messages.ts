// The texts of invitations and deactivation in the Users section.
import { defineMessages } from '../i18n.ts';

export const t = defineMessages({
  account: ['Account', 'Konto', 'Учётная запись'],
  invite: ['Invite', 'Einladen', 'Пригласить'],
  createLink: ['Create an invitation link', 'Einladungslink erstellen', 'Создать ссылку-приглашение'],
  inviteOnSave: ['Invite this user', 'Diesen Benutzer einladen', 'Пригласить этого пользователя'],
  inviteMany: [
    (count: number) => `Users to invite: ${count}. Each gets a link to choose a password, which replaces any earlier link.`,
    (count: number) => `Einzuladende Benutzer: ${count}. Jeder erhält einen Link, um ein Passwort zu wählen. Er ersetzt frühere Links.`,
    (count: number) => `Будет приглашено пользователей: ${count}. Каждый получит ссылку для выбора пароля, которая заменит прежние.`,
  ],
  linkValidUntil: [
    (time: string) => `This user has an unused link to choose a password. It expires on ${time}.`,
    (time: string) => `Dieser Benutzer hat einen unbenutzten Link zum Wählen eines Passworts. Er läuft am ${time} ab.`,
    (time: string) => `У пользователя есть неиспользованная ссылка для выбора пароля. Она действует до ${time}.`,
  ],
  linkExpired: [
    'The invitation expired before this user chose a password. Invite them again.',
    'Die Einladung ist abgelaufen, bevor dieser Benutzer ein Passwort gewählt hat. Laden Sie ihn erneut ein.',
    'Срок приглашения истёк, а пользователь так и не задал пароль. Пригласите его снова.',
  ],
  deactivate: ['Deactivate', 'Deaktivieren', 'Деактивировать'],
  deactivateInstead: ['Deactivate instead', 'Stattdessen deaktivieren', 'Деактивировать вместо удаления'],
  reactivate: ['Reactivate', 'Reaktivieren', 'Активировать'],
  deactivated: ['Deactivated', 'Deaktiviert', 'Деактивирован'],
  deactivateEffect: [
    'A deactivated user is logged out at once, and can no longer log in or take calls. A call in progress continues. Their name, settings and history are kept.',
    'Ein deaktivierter Benutzer wird sofort abgemeldet und kann sich nicht mehr anmelden oder Anrufe annehmen. Ein laufendes Gespräch bleibt bestehen. Name, Einstellungen und Verlauf bleiben erhalten.',
    'Сеансы деактивированного пользователя сразу завершаются, он больше не может входить и принимать звонки. Текущий разговор продолжится. Имя, настройки и история сохраняются.',
  ],
  reactivateEffect: [
    'A reactivated user can log in with their previous password, and has their previous role and queues.',
    'Ein reaktivierter Benutzer kann sich mit seinem bisherigen Passwort anmelden und hat seine bisherige Rolle und seine Warteschlangen.',
    'Активированный пользователь сможет войти с прежним паролем и получит прежнюю роль и очереди.',
  ],
  overridesProvider: [
    'You reactivated a user from your identity provider. Check that they are active there too, because it will not deactivate them again.',
    'Sie haben einen Benutzer Ihres Identitätsanbieters reaktiviert. Prüfen Sie, ob er auch dort aktiv ist, denn der Anbieter deaktiviert ihn nicht erneut.',
    'Вы активировали пользователя из провайдера учётных записей. Проверьте, что он активен и там: провайдер не деактивирует его повторно.',
  ],
  isDeactivated: [
    'This user is deactivated, and cannot log in or take calls.',
    'Dieser Benutzer ist deaktiviert und kann sich weder anmelden noch Anrufe annehmen.',
    'Пользователь деактивирован и не может входить и принимать звонки.',
  ],
  deactivationAdvice: [
    'If a user has left, deactivate them instead. After a deletion, their calls show only the username, and filters no longer offer them.',
    'Wenn ein Benutzer ausgeschieden ist, deaktivieren Sie ihn besser. Nach dem Löschen zeigen seine Anrufe nur den Benutzernamen, und Filter bieten ihn nicht mehr an.',
    'Если сотрудник ушёл, лучше деактивируйте его. После удаления в его звонках останется только логин, и он пропадёт из фильтров.',
  ],
  usersChanged: [(count: number) => `Users changed: ${count}.`, (count: number) => `Geänderte Benutzer: ${count}.`, (count: number) => `Изменено пользователей: ${count}.`],
});

// The texts of invitations and deactivation in the Users section.
import { defineMessages } from '../i18n.ts';

export const t = defineMessages({
  account: ['Account', 'Konto', 'Учётная запись', 'Cuenta'],
  invite: ['Invite', 'Einladen', 'Пригласить', 'Invitar'],
  createLink: ['Create an invitation link', 'Einladungslink erstellen', 'Создать ссылку-приглашение', 'Crear un enlace de invitación'],
  inviteOnSave: ['Invite this user', 'Diesen Benutzer einladen', 'Пригласить этого пользователя', 'Invitar a este usuario'],
  inviteMany: [
    (count: number) => `Users to invite: ${count}. Each gets a link to choose a password, which replaces any earlier link.`,
    (count: number) => `Einzuladende Benutzer: ${count}. Jeder erhält einen Link, um ein Passwort zu wählen. Er ersetzt frühere Links.`,
    (count: number) => `Будет приглашено пользователей: ${count}. Каждый получит ссылку для выбора пароля, которая заменит прежние.`,
    (count: number) => `Usuarios por invitar: ${count}. Cada uno recibe un enlace para elegir una contraseña, que reemplaza a cualquier enlace anterior.`,
  ],
  linkValidUntil: [
    (time: string) => `This user has an unused link to choose a password. It expires on ${time}.`,
    (time: string) => `Dieser Benutzer hat einen unbenutzten Link zum Wählen eines Passworts. Er läuft am ${time} ab.`,
    (time: string) => `У пользователя есть неиспользованная ссылка для выбора пароля. Она действует до ${time}.`,
    (time: string) => `Este usuario tiene un enlace sin usar para elegir una contraseña. Vence el ${time}.`,
  ],
  linkExpired: [
    'The invitation expired before this user chose a password. Invite them again.',
    'Die Einladung ist abgelaufen, bevor dieser Benutzer ein Passwort gewählt hat. Laden Sie ihn erneut ein.',
    'Срок приглашения истёк, а пользователь так и не задал пароль. Пригласите его снова.',
    'La invitación venció antes de que este usuario eligiera una contraseña. Vuelva a invitarlo.',
  ],
  deactivate: ['Deactivate', 'Deaktivieren', 'Деактивировать', 'Desactivar'],
  deactivateInstead: ['Deactivate instead', 'Stattdessen deaktivieren', 'Деактивировать вместо удаления', 'Desactivar en su lugar'],
  reactivate: ['Reactivate', 'Reaktivieren', 'Активировать', 'Reactivar'],
  deactivated: ['Deactivated', 'Deaktiviert', 'Деактивирован', 'Desactivado'],
  deactivateEffect: [
    'A deactivated user is logged out at once, and can no longer log in or take calls. A call in progress continues. Their name, settings and history are kept.',
    'Ein deaktivierter Benutzer wird sofort abgemeldet und kann sich nicht mehr anmelden oder Anrufe annehmen. Ein laufendes Gespräch bleibt bestehen. Name, Einstellungen und Verlauf bleiben erhalten.',
    'Сеансы деактивированного пользователя сразу завершаются, он больше не может входить и принимать звонки. Текущий разговор продолжится. Имя, настройки и история сохраняются.',
    'Al desactivar a un usuario, su sesión se cierra de inmediato y ya no puede iniciarla ni atender llamadas. Una llamada en curso continúa. Se conservan su nombre, sus ajustes y su historial.',
  ],
  reactivateEffect: [
    'A reactivated user has their previous role and queues. With a login policy, they need a new password or SSO; without one, their previous password works again.',
    'Ein reaktivierter Benutzer hat seine bisherige Rolle und seine Warteschlangen. Mit einer Anmelderichtlinie benötigt er ein neues Passwort oder SSO; ohne sie gilt sein bisheriges Passwort wieder.',
    'Активированный пользователь получит прежнюю роль и очереди. Если заданы правила входа, ему нужен новый пароль или SSO; иначе снова действует прежний пароль.',
    'Un usuario reactivado recupera su rol y sus colas. Con una política de inicio de sesión, necesita una contraseña nueva o SSO; sin ella, su contraseña anterior vuelve a funcionar.',
  ],
  overridesProvider: [
    'You reactivated a user from your identity provider. Check that they are active there too, because it will not deactivate them again.',
    'Sie haben einen Benutzer Ihres Identitätsanbieters reaktiviert. Prüfen Sie, ob er auch dort aktiv ist, denn der Anbieter deaktiviert ihn nicht erneut.',
    'Вы активировали пользователя из провайдера учётных записей. Проверьте, что он активен и там: провайдер не деактивирует его повторно.',
    'Reactivó a un usuario de su proveedor de identidad. Compruebe que también esté activo allí, porque el proveedor no volverá a desactivarlo.',
  ],
  isDeactivated: [
    'This user is deactivated, and cannot log in or take calls.',
    'Dieser Benutzer ist deaktiviert und kann sich weder anmelden noch Anrufe annehmen.',
    'Пользователь деактивирован и не может входить и принимать звонки.',
    'Este usuario está desactivado y no puede iniciar sesión ni atender llamadas.',
  ],
  deactivationAdvice: [
    'If a user has left, deactivate them instead. After a deletion, their calls show only the username, and filters no longer offer them.',
    'Wenn ein Benutzer ausgeschieden ist, deaktivieren Sie ihn besser. Nach dem Löschen zeigen seine Anrufe nur den Benutzernamen, und Filter bieten ihn nicht mehr an.',
    'Если сотрудник ушёл, лучше деактивируйте его. После удаления в его звонках останется только логин, и он пропадёт из фильтров.',
    'Si un usuario dejó la empresa, es mejor desactivarlo. Tras eliminarlo, sus llamadas solo muestran el nombre de usuario y ya no aparece en los filtros.',
  ],
  unlinkSso: ['Unlink the SSO account', 'SSO-Konto trennen', 'Отвязать учётную запись SSO', 'Desvincular la cuenta de SSO'],
  unlinkSsoEffect: [
    'The user is logged out. The next SSO account that logs in with their name is linked to them, and gets their history.',
    'Der Benutzer wird abgemeldet. Das nächste SSO-Konto, das sich mit seinem Namen anmeldet, wird mit ihm verknüpft und erhält seinen Verlauf.',
    'Сеансы пользователя завершатся. Следующая учётная запись SSO, которая войдёт под его именем, будет связана с ним и получит его историю.',
    'Se cierra la sesión del usuario. La siguiente cuenta de SSO que inicie sesión con su nombre se vincula a él y recibe su historial.',
  ],
  ssoUnlinked: ['The SSO account was unlinked.', 'Das SSO-Konto wurde getrennt.', 'Учётная запись SSO отвязана.', 'Se desvinculó la cuenta de SSO.'],
  resetTotp: ['Reset the authenticator app', 'Authenticator-App zurücksetzen', 'Сбросить аутентификатор', 'Restablecer la aplicación de autenticación'],
  resetTotpEffect: [
    'The user is logged out, and whoever has their password can then set up a new app. Make sure that the request comes from this user.',
    'Der Benutzer wird abgemeldet, und wer sein Passwort kennt, kann danach eine neue App einrichten. Vergewissern Sie sich, dass die Bitte von diesem Benutzer stammt.',
    'Сеансы пользователя завершатся, и любой, кто знает его пароль, сможет настроить новое приложение. Убедитесь, что просьба исходит от самого пользователя.',
    'Se cierra la sesión del usuario, y quien tenga su contraseña podrá configurar una aplicación nueva. Asegúrese de que la solicitud proviene de este usuario.',
  ],
  totpReset: ['The authenticator app was reset.', 'Die Authenticator-App wurde zurückgesetzt.', 'Аутентификатор сброшен.', 'Se restableció la aplicación de autenticación.'],
  usersChanged: [
    (count: number) => `Users changed: ${count}.`,
    (count: number) => `Geänderte Benutzer: ${count}.`,
    (count: number) => `Изменено пользователей: ${count}.`,
    (count: number) => `Usuarios modificados: ${count}.`,
  ],
});

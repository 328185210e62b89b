import { defineMessages } from '../i18n.ts';

export const t = defineMessages({
  changePassword: ['Change password', 'Passwort ändern', 'Изменить пароль'],
  resetPassword: ['Reset password', 'Passwort zurücksetzen', 'Сбросить пароль'],
  resetTitle: [(name: string) => `Reset the password of ${name}`, (name: string) => `Passwort von ${name} zurücksetzen`, (name: string) => `Сброс пароля: ${name}`],
  currentPassword: ['Current password', 'Aktuelles Passwort', 'Текущий пароль'],
  newPassword: ['New password', 'Neues Passwort', 'Новый пароль'],
  repeatPassword: ['Repeat new password', 'Neues Passwort wiederholen', 'Повторите новый пароль'],
  showPasswords: ['Show passwords', 'Passwörter anzeigen', 'Показать пароли'],
  generate: ['Generate', 'Generieren', 'Сгенерировать'],
  lengthHelp: [(min: number) => `At least ${min} characters.`, (min: number) => `Mindestens ${min} Zeichen.`, (min: number) => `Не менее ${min} символов.`],
  tooShort: [
    (min: number) => `The password must have at least ${min} characters.`,
    (min: number) => `Das Passwort muss mindestens ${min} Zeichen haben.`,
    (min: number) => `Пароль должен содержать не менее ${min} символов.`,
  ],
  tooLong: [
    (max: number) => `The password can have at most ${max} characters.`,
    (max: number) => `Das Passwort darf höchstens ${max} Zeichen haben.`,
    (max: number) => `Пароль может содержать не более ${max} символов.`,
  ],
  mismatch: ['The passwords do not match.', 'Die Passwörter stimmen nicht überein.', 'Пароли не совпадают.'],
  wrongPassword: ['The current password is incorrect.', 'Das aktuelle Passwort ist falsch.', 'Текущий пароль неверен.'],
  tooManyAttempts: ['Too many failed attempts. Try again in a minute.', 'Zu viele Fehlversuche. Versuchen Sie es in einer Minute erneut.', 'Слишком много неудачных попыток. Повторите через минуту.'],
  changeEffect: [
    'You will be logged out on your other devices. The password of your SIP phone stays the same.',
    'Sie werden auf Ihren anderen Geräten abgemeldet. Das Passwort Ihres SIP-Telefons bleibt unverändert.',
    'Сеансы на других устройствах будут завершены. Пароль вашего SIP-телефона не изменится.',
  ],
  resetEffect: [
    'The user will be logged out on all devices. The password of their SIP phone stays the same.',
    'Der Benutzer wird auf allen Geräten abgemeldet. Das Passwort seines SIP-Telefons bleibt unverändert.',
    'Все сеансы пользователя будут завершены. Пароль его SIP-телефона не изменится.',
  ],
  ssoOnly: [
    'You log in with single sign-on and have no password here. Change your password at your identity provider.',
    'Sie melden sich per Single Sign-on an und haben hier kein Passwort. Ändern Sie Ihr Passwort bei Ihrem Identitätsanbieter.',
    'Вы входите через единый вход (SSO), и здесь у вас нет пароля. Измените пароль у поставщика удостоверений.',
  ],
  adminOnly: [
    'Only an admin can reset the password of a supervisor, auditor or admin.',
    'Nur ein Administrator kann das Passwort eines Supervisors, Auditors oder Administrators zurücksetzen.',
    'Только администратор может сбросить пароль супервизора, аудитора или администратора.',
  ],
  lastSet: [(time: string) => `Login password last set: ${time}`, (time: string) => `Anmeldepasswort zuletzt gesetzt: ${time}`, (time: string) => `Пароль для входа задан: ${time}`],
  usesSipPassword: ['This user logs in with their SIP password.', 'Dieser Benutzer meldet sich mit seinem SIP-Passwort an.', 'Этот пользователь входит с паролем SIP.'],
  hasNoPassword: [
    'This user has no password, and can log in only with single sign-on.',
    'Dieser Benutzer hat kein Passwort und kann sich nur per Single Sign-on anmelden.',
    'У этого пользователя нет пароля, и он может войти только через единый вход (SSO).',
  ],
  remove: ['Remove login password', 'Anmeldepasswort entfernen', 'Удалить пароль для входа'],
  removeToSip: ['The user will log in with their SIP password again.', 'Der Benutzer meldet sich dann wieder mit seinem SIP-Passwort an.', 'Пользователь снова будет входить с паролем SIP.'],
  removeToSso: [
    'The user will be able to log in only with single sign-on.',
    'Der Benutzer kann sich dann nur noch per Single Sign-on anmelden.',
    'Пользователь сможет входить только через единый вход (SSO).',
  ],
  changed: ['Your password was changed.', 'Ihr Passwort wurde geändert.', 'Пароль изменён.'],
  wasReset: ['The password was reset.', 'Das Passwort wurde zurückgesetzt.', 'Пароль сброшен.'],
  removed: ['The login password was removed.', 'Das Anmeldepasswort wurde entfernt.', 'Пароль для входа удалён.'],
});

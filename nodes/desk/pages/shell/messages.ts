// The texts of the login page and the header.
import { defineMessages } from '../i18n.ts';

export const t = defineMessages({
  logIn: ['Log in', 'Anmelden', 'Войти'],
  logOut: ['Log out', 'Abmelden', 'Выйти'],
  username: ['Username', 'Benutzername', 'Логин'],
  password: ['Password', 'Passwort', 'Пароль'],
  forgotPassword: ['Forgot password?', 'Passwort vergessen?', 'Забыли пароль?'],
  wrongPassword: ['Incorrect username or password.', 'Benutzername oder Passwort ist falsch.', 'Неверный логин или пароль.'],
  tooManyLogins: ['Too many login attempts. Try again in one minute.', 'Zu viele Anmeldeversuche. Versuchen Sie es in einer Minute erneut.', 'Слишком много попыток входа. Повторите через минуту.'],
  logInWith: ['Log in with', 'Anmelden mit', 'Войти через'],
  ssoUnknownUser: ['Your SSO account has no Cordboard user. Ask an administrator to add this user:', 'Zu Ihrem SSO-Konto gibt es keinen Cordboard-Benutzer. Bitten Sie einen Administrator, diesen Benutzer anzulegen:', 'Для вашей учётной записи SSO нет пользователя в Cordboard. Попросите администратора добавить пользователя:'],
  ssoFailed: ['SSO login failed. Try again, or contact an administrator.', 'Die SSO-Anmeldung ist fehlgeschlagen. Versuchen Sie es erneut oder wenden Sie sich an einen Administrator.', 'Не удалось войти через SSO. Повторите попытку или обратитесь к администратору.'],
  ssoInterrupted: ['The SSO login was interrupted or timed out. Log in again.', 'Die SSO-Anmeldung wurde unterbrochen oder ist abgelaufen. Melden Sie sich erneut an.', 'Вход через SSO прерван или время ожидания истекло. Войдите снова.'],
  ssoUnreachable: ['The SSO provider is unreachable. Try again later.', 'Der SSO-Anbieter ist nicht erreichbar. Versuchen Sie es später erneut.', 'Провайдер SSO недоступен. Повторите попытку позже.'],
  retrying: ['Cannot reach the server. Retrying automatically.', 'Der Server ist nicht erreichbar. Die Verbindung wird automatisch erneut versucht.', 'Сервер недоступен. Попытка будет повторена автоматически.'],
  linkRevoked: ['This wallboard link has been revoked.', 'Dieser Wallboard-Link wurde widerrufen.', 'Ссылка на табло отозвана.'],
  navigation: ['Navigation', 'Navigation', 'Навигация'],
  skipToContent: ['Skip to content', 'Zum Inhalt springen', 'Перейти к содержимому'],
  live: ['Live', 'Live', 'Онлайн'],
  connecting: ['Connecting', 'Verbinden …', 'Подключение'],
  connectionLost: ['Connection lost. Last updated at', 'Verbindung unterbrochen. Letzte Aktualisierung um', 'Соединение потеряно. Последнее обновление в'],
  theme: ['Theme', 'Design', 'Тема'],
  systemTheme: ['System default', 'Systemstandard', 'Системная'],
  lightTheme: ['Light', 'Hell', 'Светлая'],
  darkTheme: ['Dark', 'Dunkel', 'Тёмная'],
  shortcuts: ['Keyboard shortcuts', 'Tastenkürzel', 'Горячие клавиши'],
  enabled: ['Enabled', 'Aktiviert', 'Включены'],
  disabled: ['Disabled', 'Deaktiviert', 'Выключены'],
  logOutInCall: ['You are on a call. Logging out will end the call.', 'Sie sind im Gespräch. Wenn Sie sich abmelden, wird das Gespräch beendet.', 'Идёт разговор. Если вы выйдете, звонок завершится.'],
  callContinues: ['Your call is still connected. Log in again to hold or transfer it.', 'Ihr Gespräch ist weiterhin verbunden. Melden Sie sich erneut an, um es zu halten oder weiterzuleiten.', 'Разговор продолжается. Чтобы удержать или перевести звонок, войдите снова.'],
  broadcasts: ['Broadcasts', 'Mitteilungen', 'Объявления'],
  dismiss: ['Dismiss', 'Ausblenden', 'Скрыть'],
  withdraw: ['Withdraw', 'Zurückziehen', 'Отозвать'],
  changePassword: ['Change password', 'Passwort ändern', 'Сменить пароль'],
  unsavedChanges: ['Unsaved changes', 'Nicht gespeicherte Änderungen', 'Несохранённые изменения'],
  unsavedWarning: ['Your changes will be lost if you continue.', 'Ihre Änderungen gehen verloren, wenn Sie fortfahren.', 'Если продолжить, ваши изменения будут потеряны.'],
  discard: ['Discard changes', 'Änderungen verwerfen', 'Отменить изменения'],
  keepEditing: ['Keep editing', 'Weiter bearbeiten', 'Продолжить редактирование'],
  sectionFailed: ['This page could not be loaded, possibly because Cordboard was upgraded. Reload to continue; your call stays connected.', 'Diese Seite konnte nicht geladen werden, möglicherweise wegen eines Upgrades von Cordboard. Laden Sie neu; Ihr Anruf bleibt verbunden.', 'Не удалось загрузить страницу, возможно, из-за обновления Cordboard. Перезагрузите её; звонок не прервётся.'],
  reload: ['Reload', 'Neu laden', 'Перезагрузить'],
});

/** The navigation's groups of sections, in their order. */
export const groupTitles = defineMessages({
  live: ['Operations', 'Betrieb', 'Работа'],
  analytics: ['Analytics', 'Auswertung', 'Аналитика'],
  administration: ['Administration', 'Verwaltung', 'Управление'],
  system: ['System', 'System', 'Система'],
});

export const sectionTitles = defineMessages({
  desk: ['Desk', 'Arbeitsplatz', 'Рабочее место'],
  supervisor: ['Supervisor', 'Supervisor', 'Супервизор'],
  wallboard: ['Wallboard', 'Wallboard', 'Табло'],
  contacts: ['Contacts', 'Kontakte', 'Обращения'],
  campaigns: ['Campaigns', 'Kampagnen', 'Кампании'],
  reports: ['Reports', 'Berichte', 'Отчёты'],
  quality: ['Quality', 'Qualität', 'Качество'],
  setup: ['Setup', 'Einrichtung', 'Начало работы'],
  users: ['Users', 'Benutzer', 'Пользователи'],
  ivr: ['IVR', 'IVR', 'IVR'],
  configuration: ['Configuration', 'Konfiguration', 'Настройки'],
  audit: ['Audit log', 'Audit-Protokoll', 'Журнал аудита'],
  health: ['System health', 'Systemzustand', 'Состояние'],
});

/** What each keyboard shortcut does. */
export const shortcutActions = defineMessages({
  r: ['ready', 'Bereit', 'готов'],
  b: ['break', 'Pause', 'перерыв'],
  n: ['take next call', 'nächster Anruf', 'следующий звонок'],
  a: ['answer', 'annehmen', 'ответить'],
  h: ['hold or resume', 'halten oder fortsetzen', 'удержать или продолжить'],
  m: ['mute', 'stummschalten', 'выключить микрофон'],
  d: ['keypad', 'Tastenfeld', 'клавиатура'],
  t: ['transfer', 'weiterleiten', 'перевести'],
  c: ['consult', 'Rückfrage', 'консультация'],
  e: ['hang up', 'auflegen', 'завершить'],
  '/': ['search', 'suchen', 'поиск'],
  f: ['full screen', 'Vollbild', 'на весь экран'],
});

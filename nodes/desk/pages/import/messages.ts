import { defineMessages } from '../i18n.ts';

export const t = defineMessages({
  file: ['File', 'Datei', 'Файл'],
  spreadsheetHelp: [
    'A spreadsheet (.xlsx, .xls, .ods or .csv) with a header row. Empty cells keep the existing values.',
    'Eine Tabelle (.xlsx, .xls, .ods oder .csv) mit Kopfzeile. Leere Zellen lassen vorhandene Werte unverändert.',
    'Таблица (.xlsx, .xls, .ods или .csv) со строкой заголовков. Пустые ячейки не меняют существующие значения.',
  ],
  passwordWarning: [
    'Imported passwords are SIP passwords and have no minimum length. They also log in, until the user chooses Change password.',
    'Importierte Passwörter sind SIP-Passwörter ohne Mindestlänge. Sie gelten auch für die Anmeldung, bis der Benutzer „Passwort ändern“ wählt.',
    'Импортированные пароли — это пароли SIP без минимальной длины. Они подходят и для входа, пока пользователь не выберет «Сменить пароль».',
  ],
  calendarHelp: [
    'An iCalendar file (.ics), or a spreadsheet with a column of dates.',
    'Eine iCalendar-Datei (.ics) oder eine Tabelle mit einer Datumsspalte.',
    'Файл iCalendar (.ics) или таблица со столбцом дат.',
  ],
  tooLarge: [(mb: number) => `The file is larger than ${mb} MB.`, (mb: number) => `Die Datei ist größer als ${mb} MB.`, (mb: number) => `Файл больше ${mb} МБ.`],
  unreadable: ['The file cannot be read. Choose it again.', 'Die Datei kann nicht gelesen werden. Wählen Sie sie erneut aus.', 'Не удалось прочитать файл. Выберите его снова.'],
  calendarNameHelp: ['If empty, the name is taken from the file.', 'Bleibt das Feld leer, wird der Name aus der Datei übernommen.', 'Если поле пустое, имя берётся из файла.'],
  columns: ['Columns', 'Spalten', 'Столбцы'],
  column: ['Column', 'Spalte', 'Столбец'],
  row: ['Row', 'Zeile', 'Строка'],
  sheet: ['Sheet', 'Blatt', 'Лист'],
  problem: ['Problem', 'Problem', 'Проблема'],
  importAs: [(column: string) => `Import ${column} as`, (column: string) => `${column} importieren als`, (column: string) => `Импортировать ${column} как`],
  ignore: ['Do not import', 'Nicht importieren', 'Не импортировать'],
  errors: ['Errors', 'Fehler', 'Ошибки'],
  warnings: ['Warnings', 'Warnungen', 'Предупреждения'],
  changes: ['Changes', 'Änderungen', 'Изменения'],
  fixErrors: [
    'Nothing can be imported until these errors are fixed. Correct the columns, or edit the file and choose it again.',
    'Der Import ist erst möglich, wenn diese Fehler behoben sind. Korrigieren Sie die Spalten, oder bearbeiten Sie die Datei und wählen Sie sie erneut aus.',
    'Импорт невозможен, пока эти ошибки не исправлены. Исправьте столбцы или измените файл и выберите его снова.',
  ],
  counts: [
    (created: string, changed: string, unchanged: string) => `New: ${created}. Changed: ${changed}. Unchanged: ${unchanged}.`,
    (created: string, changed: string, unchanged: string) => `Neu: ${created}. Geändert: ${changed}. Unverändert: ${unchanged}.`,
    (created: string, changed: string, unchanged: string) => `Новых: ${created}. Изменённых: ${changed}. Без изменений: ${unchanged}.`,
  ],
  missing: ['These do not exist yet:', 'Diese gibt es noch nicht:', 'Их ещё нет:'],
  matchNames: [
    'Match by name: update the user with the same full name if a row has no login or e-mail address',
    'Nach Namen zuordnen: den Benutzer mit demselben vollständigen Namen aktualisieren, wenn eine Zeile weder Login noch E-Mail-Adresse hat',
    'Сопоставлять по имени: обновлять пользователя с тем же полным именем, если в строке нет логина и адреса почты',
  ],
  createMissing: ['Create the missing teams and skills', 'Fehlende Teams und Skills anlegen', 'Создать недостающие команды и навыки'],
  grantedRoles: ['This import grants roles with more permissions than an agent has:', 'Dieser Import vergibt Rollen mit mehr Rechten, als ein Agent hat:', 'Импорт назначает роли с правами шире, чем у оператора:'],
  unlimitedSupervisors: [
    'A new supervisor manages everyone, whatever the Team column says. To limit a supervisor, open the user after the import and choose Supervised teams.',
    'Ein neuer Supervisor betreut alle, unabhängig von der Spalte „Team“. Um das einzuschränken, öffnen Sie den Benutzer nach dem Import und wählen Sie „Betreute Teams“.',
    'Новый супервизор управляет всеми, независимо от столбца «Команда». Чтобы ограничить его, после импорта откройте пользователя и выберите «Подчинённые команды».',
  ],
  inviteNewUsers: [(count: number) => `Invite the new users (${count})`, (count: number) => `Neue Benutzer einladen (${count})`, (count: number) => `Пригласить новых пользователей (${count})`],
  reading: ['Checking the file…', 'Die Datei wird geprüft…', 'Проверка файла…'],
  stale: [
    'Someone else has changed the configuration. Review the updated changes and import again.',
    'Jemand anderes hat die Konfiguration geändert. Prüfen Sie die aktualisierten Änderungen und importieren Sie erneut.',
    'Кто-то изменил конфигурацию. Проверьте обновлённые изменения и повторите импорт.',
  ],
  import: ['Import', 'Importieren', 'Импортировать'],
  imported: ['The file was imported.', 'Die Datei wurde importiert.', 'Файл импортирован.'],
  calendarImported: [
    'The holidays were imported. To close on these days, add the calendar to your business hours.',
    'Die Feiertage wurden importiert. Fügen Sie den Kalender zu Ihren Öffnungszeiten hinzu, um an diesen Tagen zu schließen.',
    'Праздники импортированы. Чтобы не работать в эти дни, добавьте календарь в часы работы.',
  ],
});

/** The dialog's title for each kind of document. */
export const titles = defineMessages({
  Agent: ['Import users', 'Benutzer importieren', 'Импорт пользователей'],
  Caller: ['Import known callers', 'Bekannte Anrufer importieren', 'Импорт известных абонентов'],
  Number: ['Import phone numbers', 'Rufnummern importieren', 'Импорт номеров'],
  Region: ['Import regions', 'Regionen importieren', 'Импорт регионов'],
  Calendar: ['Import holidays', 'Feiertage importieren', 'Импорт праздников'],
});

/** The meanings of columns, by the identifiers of `ImportColumnKind` in the crate `spreadsheet-import`. */
export const meaningLabels = defineMessages({
  Login: ['Login', 'Login', 'Логин'],
  Name: ['Name', 'Name', 'Имя'],
  Title: ['Display name', 'Anzeigename', 'Отображаемое имя'],
  GivenName: ['First name', 'Vorname', 'Личное имя'],
  MiddleName: ['Middle name', 'Weitere Vornamen', 'Отчество'],
  FamilyName: ['Last name', 'Nachname', 'Фамилия'],
  Company: ['Company', 'Firma', 'Компания'],
  Password: ['SIP and initial password', 'SIP- und Startpasswort', 'Пароль SIP и начальный пароль'],
  Extension: ['Extension', 'Durchwahl', 'Добавочный номер'],
  Role: ['Role', 'Rolle', 'Роль'],
  Email: ['E-mail address', 'E-Mail-Adresse', 'Адрес эл. почты'],
  Queues: ['Queues', 'Warteschlangen', 'Очереди'],
  Queue: ['Queue', 'Warteschlange', 'Очередь'],
  Skills: ['Skills', 'Skills', 'Навыки'],
  Number: ['Phone number', 'Rufnummer', 'Номер телефона'],
  Numbers: ['Phone numbers', 'Rufnummern', 'Номера телефонов'],
  MobileNumbers: ['Mobile numbers', 'Mobilnummern', 'Мобильные номера'],
  Prefixes: ['Prefixes', 'Vorwahlen', 'Префиксы'],
  CountryCodes: ['Country codes', 'Ländervorwahlen', 'Коды стран'],
  Contact: ['SIP address', 'SIP-Adresse', 'SIP-адрес'],
  Agent: ['Agent', 'Agent', 'Оператор'],
  Priority: ['Priority', 'Priorität', 'Приоритет'],
  Team: ['Team', 'Team', 'Команда'],
  OptionalTeam: ['Team, if it exists', 'Team, falls vorhanden', 'Команда, если она есть'],
  Mobile: ['External phone', 'Externes Telefon', 'Внешний телефон'],
  Emails: ['Voicemail e-mail', 'E-Mail für Voicemail', 'Эл. почта для голосовых сообщений'],
  WrapUpSeconds: ['Wrap-up time', 'Nachbearbeitungszeit', 'Время постобработки'],
  Dates: ['Dates', 'Datumsangaben', 'Даты'],
  Destination: ['Destination', 'Ziel', 'Назначение'],
  CallerFilter: ['Caller ID filter', 'Anruferfilter', 'Фильтр по номеру абонента'],
  PhoneType: ['Phone type', 'Telefontyp', 'Тип телефона'],
});

/** The meanings whose labels differ in an import of users, where they match the user form. */
export const userMeaningLabels = defineMessages({
  Name: ['Name or login (automatic)', 'Name oder Login (automatisch)', 'Имя или логин (автоматически)'],
  Title: ['Name', 'Name', 'Имя'],
});

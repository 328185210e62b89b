import { defineMessages } from '../i18n.ts';

export const t = defineMessages({
  file: ['File', 'Datei', 'Файл', 'Archivo'],
  spreadsheetHelp: [
    'A spreadsheet (.xlsx, .xls, .ods or .csv) with a header row. Empty cells keep the existing values.',
    'Eine Tabelle (.xlsx, .xls, .ods oder .csv) mit Kopfzeile. Leere Zellen lassen vorhandene Werte unverändert.',
    'Таблица (.xlsx, .xls, .ods или .csv) со строкой заголовков. Пустые ячейки не меняют существующие значения.',
    'Una hoja de cálculo (.xlsx, .xls, .ods o .csv) con una fila de encabezado. Las celdas vacías mantienen los valores existentes.',
  ],
  passwordWarning: [
    'Imported passwords are SIP passwords and have no minimum length. They also log in, until the user chooses Change password.',
    'Importierte Passwörter sind SIP-Passwörter ohne Mindestlänge. Sie gelten auch für die Anmeldung, bis der Benutzer „Passwort ändern“ wählt.',
    'Импортированные пароли — это пароли SIP без минимальной длины. Они подходят и для входа, пока пользователь не выберет «Сменить пароль».',
    'Las contraseñas importadas son contraseñas SIP y no tienen longitud mínima. También sirven para iniciar sesión, hasta que el usuario elija Cambiar contraseña.',
  ],
  calendarHelp: [
    'An iCalendar file (.ics), or a spreadsheet with a column of dates.',
    'Eine iCalendar-Datei (.ics) oder eine Tabelle mit einer Datumsspalte.',
    'Файл iCalendar (.ics) или таблица со столбцом дат.',
    'Un archivo iCalendar (.ics) o una hoja de cálculo con una columna de fechas.',
  ],
  tooLarge: [
    (mb: number) => `The file is larger than ${mb} MB.`,
    (mb: number) => `Die Datei ist größer als ${mb} MB.`,
    (mb: number) => `Файл больше ${mb} МБ.`,
    (mb: number) => `El archivo supera los ${mb} MB.`,
  ],
  unreadable: [
    'The file cannot be read. Choose it again.',
    'Die Datei kann nicht gelesen werden. Wählen Sie sie erneut aus.',
    'Не удалось прочитать файл. Выберите его снова.',
    'No se puede leer el archivo. Vuelva a elegirlo.',
  ],
  calendarNameHelp: [
    'If empty, the name is taken from the file.',
    'Bleibt das Feld leer, wird der Name aus der Datei übernommen.',
    'Если поле пустое, имя берётся из файла.',
    'Si se deja vacío, el nombre se toma del archivo.',
  ],
  columns: ['Columns', 'Spalten', 'Столбцы', 'Columnas'],
  column: ['Column', 'Spalte', 'Столбец', 'Columna'],
  row: ['Row', 'Zeile', 'Строка', 'Fila'],
  sheet: ['Sheet', 'Blatt', 'Лист', 'Hoja'],
  problem: ['Problem', 'Problem', 'Проблема', 'Problema'],
  importAs: [
    (column: string) => `Import ${column} as`,
    (column: string) => `${column} importieren als`,
    (column: string) => `Импортировать ${column} как`,
    (column: string) => `Importar ${column} como`,
  ],
  ignore: ['Do not import', 'Nicht importieren', 'Не импортировать', 'No importar'],
  errors: ['Errors', 'Fehler', 'Ошибки', 'Errores'],
  warnings: ['Warnings', 'Warnungen', 'Предупреждения', 'Advertencias'],
  changes: ['Changes', 'Änderungen', 'Изменения', 'Cambios'],
  fixErrors: [
    'Nothing can be imported until these errors are fixed. Correct the columns, or edit the file and choose it again.',
    'Der Import ist erst möglich, wenn diese Fehler behoben sind. Korrigieren Sie die Spalten, oder bearbeiten Sie die Datei und wählen Sie sie erneut aus.',
    'Импорт невозможен, пока эти ошибки не исправлены. Исправьте столбцы или измените файл и выберите его снова.',
    'No se puede importar nada hasta corregir estos errores. Corrija las columnas, o edite el archivo y vuelva a elegirlo.',
  ],
  counts: [
    (created: string, changed: string, unchanged: string) => `New: ${created}. Changed: ${changed}. Unchanged: ${unchanged}.`,
    (created: string, changed: string, unchanged: string) => `Neu: ${created}. Geändert: ${changed}. Unverändert: ${unchanged}.`,
    (created: string, changed: string, unchanged: string) => `Новых: ${created}. Изменённых: ${changed}. Без изменений: ${unchanged}.`,
    (created: string, changed: string, unchanged: string) => `Nuevos: ${created}. Modificados: ${changed}. Sin cambios: ${unchanged}.`,
  ],
  missing: ['These do not exist yet:', 'Diese gibt es noch nicht:', 'Их ещё нет:', 'Estos elementos aún no existen:'],
  matchNames: [
    'Match by name: update the user with the same full name if a row has no login or e-mail address',
    'Nach Namen zuordnen: den Benutzer mit demselben vollständigen Namen aktualisieren, wenn eine Zeile weder Login noch E-Mail-Adresse hat',
    'Сопоставлять по имени: обновлять пользователя с тем же полным именем, если в строке нет логина и адреса почты',
    'Buscar por nombre: si una fila no tiene nombre de acceso ni correo, actualizar el usuario con el mismo nombre completo',
  ],
  createMissing: [
    'Create the missing teams and skills',
    'Fehlende Teams und Skills anlegen',
    'Создать недостающие команды и навыки',
    'Crear los equipos y las habilidades que faltan',
  ],
  grantedRoles: [
    'This import grants roles with more permissions than an agent has:',
    'Dieser Import vergibt Rollen mit mehr Rechten, als ein Agent hat:',
    'Импорт назначает роли с правами шире, чем у оператора:',
    'Esta importación otorga roles con más permisos que los de un agente:',
  ],
  unlimitedSupervisors: [
    'A new supervisor manages everyone, whatever the Team column says. To limit a supervisor, open the user after the import and choose Supervised teams.',
    'Ein neuer Supervisor betreut alle, unabhängig von der Spalte „Team“. Um das einzuschränken, öffnen Sie den Benutzer nach dem Import und wählen Sie „Betreute Teams“.',
    'Новый супервизор управляет всеми, независимо от столбца «Команда». Чтобы ограничить его, после импорта откройте пользователя и выберите «Подчинённые команды».',
    'Un supervisor nuevo gestiona a todos, diga lo que diga la columna Equipo. Para limitarlo, abra el usuario tras la importación y elija Equipos supervisados.',
  ],
  inviteNewUsers: [
    (count: number) => `Invite the new users (${count})`,
    (count: number) => `Neue Benutzer einladen (${count})`,
    (count: number) => `Пригласить новых пользователей (${count})`,
    (count: number) => `Invitar a los usuarios nuevos (${count})`,
  ],
  reading: ['Checking the file…', 'Die Datei wird geprüft…', 'Проверка файла…', 'Comprobando el archivo…'],
  stale: [
    'Someone else has changed the configuration. Review the updated changes and import again.',
    'Jemand anderes hat die Konfiguration geändert. Prüfen Sie die aktualisierten Änderungen und importieren Sie erneut.',
    'Кто-то изменил конфигурацию. Проверьте обновлённые изменения и повторите импорт.',
    'Otra persona cambió la configuración. Revise los cambios actualizados y vuelva a importar.',
  ],
  import: ['Import', 'Importieren', 'Импортировать', 'Importar'],
  imported: ['The file was imported.', 'Die Datei wurde importiert.', 'Файл импортирован.', 'Se importó el archivo.'],
  calendarImported: [
    'The holidays were imported. To close on these days, add the calendar to your business hours.',
    'Die Feiertage wurden importiert. Fügen Sie den Kalender zu Ihren Öffnungszeiten hinzu, um an diesen Tagen zu schließen.',
    'Праздники импортированы. Чтобы не работать в эти дни, добавьте календарь в часы работы.',
    'Se importaron los días festivos. Para cerrar esos días, agregue el calendario a su horario de atención.',
  ],
});

/** The dialog's title for each kind of document. */
export const titles = defineMessages({
  Agent: ['Import users', 'Benutzer importieren', 'Импорт пользователей', 'Importar usuarios'],
  Caller: ['Import known callers', 'Bekannte Anrufer importieren', 'Импорт известных абонентов', 'Importar llamantes conocidos'],
  Number: ['Import phone numbers', 'Rufnummern importieren', 'Импорт номеров', 'Importar números de teléfono'],
  Region: ['Import regions', 'Regionen importieren', 'Импорт регионов', 'Importar regiones'],
  Calendar: ['Import holidays', 'Feiertage importieren', 'Импорт праздников', 'Importar días festivos'],
});

/** The meanings of columns, by the identifiers of `ImportColumnKind` in the crate `spreadsheet-import`. */
export const meaningLabels = defineMessages({
  Login: ['Login', 'Login', 'Логин', 'Nombre de acceso'],
  Name: ['Name', 'Name', 'Имя', 'Nombre'],
  Title: ['Display name', 'Anzeigename', 'Отображаемое имя', 'Nombre para mostrar'],
  GivenName: ['First name', 'Vorname', 'Личное имя', 'Nombre de pila'],
  MiddleName: ['Middle name', 'Weitere Vornamen', 'Отчество', 'Segundo nombre'],
  FamilyName: ['Last name', 'Nachname', 'Фамилия', 'Apellidos'],
  Company: ['Company', 'Firma', 'Компания', 'Empresa'],
  Password: ['SIP and initial password', 'SIP- und Startpasswort', 'Пароль SIP и начальный пароль', 'Contraseña SIP e inicial'],
  Extension: ['Extension', 'Durchwahl', 'Добавочный номер', 'Extensión'],
  Role: ['Role', 'Rolle', 'Роль', 'Rol'],
  Email: ['E-mail address', 'E-Mail-Adresse', 'Адрес эл. почты', 'Dirección de correo'],
  Queues: ['Queues', 'Warteschlangen', 'Очереди', 'Colas'],
  Queue: ['Queue', 'Warteschlange', 'Очередь', 'Cola'],
  Skills: ['Skills', 'Skills', 'Навыки', 'Habilidades'],
  Number: ['Phone number', 'Rufnummer', 'Номер телефона', 'Número de teléfono'],
  Numbers: ['Phone numbers', 'Rufnummern', 'Номера телефонов', 'Números de teléfono'],
  MobileNumbers: ['Mobile numbers', 'Mobilnummern', 'Мобильные номера', 'Números de móvil'],
  Prefixes: ['Prefixes', 'Vorwahlen', 'Префиксы', 'Prefijos'],
  CountryCodes: ['Country codes', 'Ländervorwahlen', 'Коды стран', 'Códigos de país'],
  Contact: ['SIP address', 'SIP-Adresse', 'SIP-адрес', 'Dirección SIP'],
  Agent: ['Agent', 'Agent', 'Оператор', 'Agente'],
  Priority: ['Priority', 'Priorität', 'Приоритет', 'Prioridad'],
  Team: ['Team', 'Team', 'Команда', 'Equipo'],
  OptionalTeam: ['Team, if it exists', 'Team, falls vorhanden', 'Команда, если она есть', 'Equipo, si existe'],
  Mobile: ['External phone', 'Externes Telefon', 'Внешний телефон', 'Teléfono externo'],
  Emails: ['Voicemail e-mail', 'E-Mail für Voicemail', 'Эл. почта для голосовых сообщений', 'Correo para mensajes de voz'],
  WrapUpSeconds: ['Wrap-up time', 'Nachbearbeitungszeit', 'Время постобработки', 'Tiempo de trabajo posterior'],
  Dates: ['Dates', 'Datumsangaben', 'Даты', 'Fechas'],
  Destination: ['Destination', 'Ziel', 'Назначение', 'Destino'],
  CallerFilter: ['Caller ID filter', 'Anruferfilter', 'Фильтр по номеру абонента', 'Filtro de ID de llamante'],
  PhoneType: ['Phone type', 'Telefontyp', 'Тип телефона', 'Tipo de teléfono'],
});

/** The meanings whose labels differ in an import of users, where they match the user form. */
export const userMeaningLabels = defineMessages({
  Name: ['Name or login (automatic)', 'Name oder Login (automatisch)', 'Имя или логин (автоматически)', 'Nombre o nombre de acceso (automático)'],
  Title: ['Name', 'Name', 'Имя', 'Nombre'],
});

// Translates the warnings and the most common errors of an import. The server writes them in English.
import { inUserLanguage, language, type Translations, type TranslationsFromEnglish } from '../i18n.ts';
import type { RowProblem } from './import-preview.ts';

const FORMAT_AS_TEXT: TranslationsFromEnglish = [
  'Formatieren Sie die Spalte als Text, und geben Sie den Wert erneut ein.',
  'Задайте для столбца текстовый формат и введите значение снова.',
  'Aplique a la columna el formato de texto y vuelva a escribir el valor.',
];

/** Each pattern is followed by its replacement in each other language. A message about a whole sheet starts with the sheet's name, which stays. */
const TRANSLATIONS: [pattern: RegExp, ...replacements: TranslationsFromEnglish][] = [
  [
    /read as (.+); ignored unrecognised data: (.+)/,
    'Als Export „$1“ gelesen. Nicht erkannte Daten wurden ignoriert: $2',
    'Прочитано как экспорт «$1». Нераспознанные данные пропущены: $2',
    'Se leyó como exportación de «$1». Se ignoraron datos no reconocidos: $2',
  ],
  [/ignored unrecognised data: (.+)/, 'Nicht erkannte Daten wurden ignoriert: $1', 'Нераспознанные данные пропущены: $1', 'Se ignoraron datos no reconocidos: $1'],
  [
    /ignored the column "(.*)" in favour of "(.*)"/,
    'Die Spalte „$1“ wurde zugunsten von „$2“ ignoriert.',
    'Столбец «$1» пропущен, вместо него взят «$2».',
    'Se ignoró la columna «$1» en favor de «$2».',
  ],
  [
    /no team was set for (.+); create Team documents.*/,
    'Für $1 wurde kein Team gesetzt, weil es diese Teams nicht gibt.',
    'Для $1 команда не задана, потому что таких команд нет.',
    'No se asignó un equipo para $1, porque esos equipos no existen.',
  ],
  [/skipped hidden sheets: (.+)/, 'Ausgeblendete Blätter wurden übersprungen: $1', 'Скрытые листы пропущены: $1', 'Se omitieron las hojas ocultas: $1'],
  [
    /skipped rows (.+): the contact has no phone number/,
    'Die Zeilen $1 wurden übersprungen, weil sie keine Rufnummer haben.',
    'Строки $1 пропущены: в них нет номера телефона.',
    'Se omitieron las filas $1 porque no tienen número de teléfono.',
  ],
  [
    /skipped rows (.+): the route applies only to certain caller IDs.*/,
    'Die Zeilen $1 wurden übersprungen, weil ihre Route nur für bestimmte Anrufer gilt.',
    'Строки $1 пропущены: их маршрут действует только для отдельных абонентов.',
    'Se omitieron las filas $1 porque su ruta solo se aplica a ciertos llamantes.',
  ],
  [
    /skipped rows (.+): the route is for any DID.*/,
    'Die Zeilen $1 wurden übersprungen, weil ihre Route für ein Muster gilt. Führen Sie jede Rufnummer einzeln auf.',
    'Строки $1 пропущены: их маршрут задан шаблоном. Перечислите номера по одному.',
    'Se omitieron las filas $1 porque su ruta se aplica a un patrón. Indique cada número por separado.',
  ],
  [
    /skipped rows (.+): the destination is not a queue.*/,
    'Die Zeilen $1 wurden übersprungen, weil ihr Ziel keine Warteschlange ist. Ergänzen Sie eine Spalte „Warteschlange“.',
    'Строки $1 пропущены: их назначение не очередь. Добавьте столбец «Очередь».',
    'Se omitieron las filas $1 porque su destino no es una cola. Agregue una columna «Queue».',
  ],
  [
    /^the file was read as (.+); if letters.*/,
    'Die Datei wurde als $1 gelesen. Sehen Buchstaben falsch aus, speichern Sie sie als UTF-8.',
    'Файл прочитан как $1. Если буквы выглядят неверно, сохраните его в UTF-8.',
    'El archivo se leyó como $1. Si las letras se ven mal, guárdelo como UTF-8.',
  ],
  [
    /no header row was found;.*/,
    'Es wurde keine Kopfzeile gefunden. Ordnen Sie die Spalten selbst zu.',
    'Строка заголовков не найдена. Укажите назначение столбцов вручную.',
    'No se encontró una fila de encabezado. Asigne las columnas manualmente.',
  ],
  [
    /the table has no name column.*/,
    'Die Tabelle hat keine Spalte mit Namen. Wählen Sie eine aus.',
    'В таблице нет столбца с именами. Выберите его.',
    'La tabla no tiene una columna de nombres. Elija una.',
  ],
  [
    /the columns "(.*)" and "(.*)" map to the same field.*/,
    'Die Spalten „$1“ und „$2“ füllen dasselbe Feld. Importieren Sie nur eine davon.',
    'Столбцы «$1» и «$2» заполняют одно поле. Импортируйте только один из них.',
    'Las columnas «$1» y «$2» corresponden al mismo campo. Importe solo una de ellas.',
  ],
  [
    /unknown time zones were read as .*?: (.+)/,
    'Unbekannte Zeitzonen wurden als Zeitzone des Centers gelesen: $1',
    'Неизвестные часовые пояса заменены поясом центра: $1',
    'Las zonas horarias desconocidas se leyeron como la del centro: $1',
  ],
  [
    /^the phone numbers have different formats \((.+)\), and.*/,
    'Die Rufnummern haben verschiedene Formate ($1). Legen Sie das Land des Centers fest, damit alle erkannt werden.',
    'Номера записаны в разных форматах ($1). Укажите страну центра, чтобы распознавались все.',
    'Los números de teléfono tienen formatos distintos ($1). Defina el país del centro para que se reconozcan todos.',
  ],
  [
    /^\S+ (\S+) is a different \S+, so this one was named (\S+)$/,
    'Der Name $1 ist bereits vergeben, deshalb wird $2 verwendet.',
    'Имя $1 уже занято, поэтому использовано $2.',
    'El nombre $1 ya está en uso, por lo que se usa $2.',
  ],
  [
    /^skipped (\S+), which Caller (\S+) has too$/,
    '$1 wurde übersprungen, weil die Nummer schon zu $2 gehört.',
    'Номер $1 пропущен: он уже есть у абонента $2.',
    'Se omitió $1 porque el número ya pertenece a $2.',
  ],
  [
    /^the apostrophe was imported.*/,
    'Der Apostroph wurde als Teil des Passworts importiert.',
    'Апостроф импортирован как часть пароля.',
    'El apóstrofo se importó como parte de la contraseña.',
  ],
  [
    /^the time is ignored, so (\S+) is closed all day$/,
    'Die Uhrzeit wird ignoriert, daher ist am $1 ganztägig geschlossen.',
    'Время не учитывается, поэтому $1 закрыто весь день.',
    'La hora se ignora, por lo que el $1 se cierra todo el día.',
  ],
  [
    /^"(.*)" is not valid in the country (\S+),.*/,
    '„$1“ ist im Land $2 ungültig und passt nur, wenn die Nummer genau so übermittelt wird.',
    'Номер «$1» недействителен в стране $2 и совпадёт, только если будет передан именно так.',
    '«$1» no es válido en el país $2, y solo coincide si el número llega exactamente así.',
  ],
  [
    /^"(.*)" may mean several numbers, but was read as (.+)/,
    '„$1“ könnte mehrere Nummern meinen, wurde aber als $2 gelesen.',
    '«$1» может означать несколько номеров, но прочитано как $2.',
    '«$1» puede referirse a varios números, pero se leyó como $2.',
  ],
  [
    /^"(.*)" .*(?:matches no call.*|never matches a caller ID)$/,
    '„$1“ ist keine gültige Rufnummer und passt zu keinem Anruf.',
    '«$1» не является верным номером и не совпадёт ни с одним звонком.',
    '«$1» no es un número de teléfono válido y no coincide con ninguna llamada.',
  ],
  [/^"(.*)" is not a valid phone number$/, '„$1“ ist keine gültige Rufnummer.', '«$1» не является верным номером телефона.', '«$1» no es un número de teléfono válido.'],
  [
    /^"(.*)" is not a role$/,
    '„$1“ ist keine Rolle. Erlaubt sind Agent, Supervisor, Betrachter, Betreiber, Auditor und Administrator.',
    '«$1» не является ролью. Допустимы: Оператор, Супервизор, Наблюдатель, Инженер эксплуатации, Аудитор, Администратор.',
    '«$1» no es un rol. Escriba Agente, Supervisor, Observador, Operador, Auditor o Administrador.',
  ],
  [
    /^the skill "(.*)" has no level$/,
    'Der Skill „$1“ hat keine Stufe. Schreiben Sie zum Beispiel $1:80.',
    'У навыка «$1» нет уровня. Напишите, например, $1:80.',
    'La habilidad «$1» no tiene nivel. Escriba, por ejemplo, $1:80.',
  ],
  [
    /^the cell is empty, but every row needs a name$/,
    'Die Zelle ist leer, aber jede Zeile braucht einen Namen.',
    'Ячейка пуста, но в каждой строке нужно имя.',
    'La celda está vacía, pero cada fila necesita un nombre.',
  ],
  [/^the cell contains the formula error (.+)/, 'Die Zelle enthält den Formelfehler $1.', 'В ячейке ошибка формулы $1.', 'La celda contiene el error de fórmula $1.'],
  [
    /^the spreadsheet converted this value.*/,
    `Der Wert wurde in ein Datum umgewandelt. ${FORMAT_AS_TEXT[0]}`,
    `Значение преобразовано в дату. ${FORMAT_AS_TEXT[1]}`,
    `El valor se convirtió en una fecha. ${FORMAT_AS_TEXT[2]}`,
  ],
  [
    /^the spreadsheet rounded this .* to (\S+), so.*/,
    `Der Wert wurde auf $1 gerundet. ${FORMAT_AS_TEXT[0]}`,
    `Значение округлено до $1. ${FORMAT_AS_TEXT[1]}`,
    `El valor se redondeó a $1. ${FORMAT_AS_TEXT[2]}`,
  ],
];

/** The parts of the lists in those messages. */
const LIST_TRANSLATIONS: [pattern: RegExp, replacement: Translations][] = [
  [/\brow (\d+) \(totals\)/, ['$&', 'Zeile $1 (Summe)', 'строка $1 (итог)', 'fila $1 (totales)']],
  [/\band (\d+) more\b/, ['$&', 'und $1 weitere', 'и ещё $1', 'y $1 más']],
];

export function describeProblem({ message, allowed }: Pick<RowProblem, 'message' | 'allowed'>): string {
  const known = language === 'en' ? undefined : TRANSLATIONS.find(([pattern]) => pattern.test(message));
  const text = known ? replaceKnown(message, known) : allowed ? `${message} (${allowed})` : message;
  return LIST_TRANSLATIONS.reduce((translated, [pattern, replacement]) => translated.replace(pattern, inUserLanguage(replacement)), text);
}

function replaceKnown(message: string, [pattern, ...replacements]: typeof TRANSLATIONS[number]): string {
  return message.replace(pattern, inUserLanguage(['$&', ...replacements]));
}

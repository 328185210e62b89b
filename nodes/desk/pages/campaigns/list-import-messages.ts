// The texts of the dialog that imports contacts or do-not-call entries.
import { defineMessages } from '../i18n.ts';

export const t = defineMessages({
  checkedCounts: [
    (added: string, skipped: string) => `To import: ${added}. To skip: ${skipped}.`,
    (added: string, skipped: string) => `Zu importieren: ${added}. Zu überspringen: ${skipped}.`,
    (added: string, skipped: string) => `Будет импортировано: ${added}. Будет пропущено: ${skipped}.`,
  ],
  importedCounts: [
    (added: string, skipped: string) => `Imported: ${added}. Skipped: ${skipped}.`,
    (added: string, skipped: string) => `Importiert: ${added}. Übersprungen: ${skipped}.`,
    (added: string, skipped: string) => `Импортировано: ${added}. Пропущено: ${skipped}.`,
  ],
  alreadyListed: [(count: string) => `Already on the list: ${count}.`, (count: string) => `Bereits auf der Liste: ${count}.`, (count: string) => `Уже в списке: ${count}.`],
  importing: ['Importing…', 'Import läuft…', 'Идёт импорт…'],
  interrupted: ['The import is incomplete:', 'Der Import ist unvollständig:', 'Импорт не завершён:'],
  continueImport: ['Continue import', 'Import fortsetzen', 'Продолжить импорт'],
  stopImport: ['Stop import', 'Import abbrechen', 'Прервать импорт'],
  stopHelp: [
    'The rows that were already imported are kept. If you import the file again, they are skipped as duplicates.',
    'Bereits importierte Zeilen bleiben erhalten. Bei einem erneuten Import der Datei werden sie als Duplikate übersprungen.',
    'Уже импортированные строки сохранятся. При повторном импорте файла они будут пропущены как дубликаты.',
  ],
  skippedRows: ['Skipped rows', 'Übersprungene Zeilen', 'Пропущенные строки'],
  details: ['Details', 'Details', 'Подробности'],
});

export const columnMeanings = defineMessages({
  'phone': ['Phone number', 'Rufnummer', 'Номер телефона'],
  'name': ['Name', 'Name', 'Имя'],
  'time-zone': ['Time zone', 'Zeitzone', 'Часовой пояс'],
  'reason': ['Reason', 'Grund', 'Причина'],
  'data': ['Variable', 'Variable', 'Переменная'],
  'ignored': ['Not imported', 'Wird nicht importiert', 'Не импортируется'],
});

export const rowProblems = defineMessages({
  'invalid': ['Invalid', 'Ungültig', 'Ошибка в данных'],
  'duplicate': ['Duplicate', 'Duplikat', 'Дубликат'],
  'premium-rate': ['Premium-rate number', 'Mehrwertnummer', 'Платный номер'],
  'do-not-call': ['On the do-not-call list', 'Auf der Sperrliste', 'В стоп-листе'],
});

// The texts of the dialog that imports contacts or do-not-call entries.
import { defineMessages } from '../i18n.ts';

export const t = defineMessages({
  checkedCounts: [
    (added: string, skipped: string) => `To import: ${added}. To skip: ${skipped}.`,
    (added: string, skipped: string) => `Zu importieren: ${added}. Zu überspringen: ${skipped}.`,
    (added: string, skipped: string) => `Будет импортировано: ${added}. Будет пропущено: ${skipped}.`,
    (added: string, skipped: string) => `Por importar: ${added}. Por omitir: ${skipped}.`,
  ],
  importedCounts: [
    (added: string, skipped: string) => `Imported: ${added}. Skipped: ${skipped}.`,
    (added: string, skipped: string) => `Importiert: ${added}. Übersprungen: ${skipped}.`,
    (added: string, skipped: string) => `Импортировано: ${added}. Пропущено: ${skipped}.`,
    (added: string, skipped: string) => `Importados: ${added}. Omitidos: ${skipped}.`,
  ],
  alreadyListed: [
    (count: string) => `Already on the list: ${count}.`,
    (count: string) => `Bereits auf der Liste: ${count}.`,
    (count: string) => `Уже в списке: ${count}.`,
    (count: string) => `Ya en la lista: ${count}.`,
  ],
  importing: ['Importing…', 'Import läuft…', 'Идёт импорт…', 'Importando…'],
  interrupted: ['The import is incomplete:', 'Der Import ist unvollständig:', 'Импорт не завершён:', 'La importación está incompleta:'],
  continueImport: ['Continue import', 'Import fortsetzen', 'Продолжить импорт', 'Continuar importación'],
  stopImport: ['Stop import', 'Import abbrechen', 'Прервать импорт', 'Detener importación'],
  stopHelp: [
    'The rows that were already imported are kept. If you import the file again, they are skipped as duplicates.',
    'Bereits importierte Zeilen bleiben erhalten. Bei einem erneuten Import der Datei werden sie als Duplikate übersprungen.',
    'Уже импортированные строки сохранятся. При повторном импорте файла они будут пропущены как дубликаты.',
    'Las filas ya importadas se conservan. Si vuelve a importar el archivo, se omiten como duplicadas.',
  ],
  skippedRows: ['Skipped rows', 'Übersprungene Zeilen', 'Пропущенные строки', 'Filas omitidas'],
  skippedNumbers: ['Numbers that were left out', 'Ausgelassene Rufnummern', 'Пропущенные номера', 'Números que se dejaron fuera'],
  registryFile: [
    'The file is a list of the US National Do Not Call Registry.',
    'Die Datei ist eine Liste des US National Do Not Call Registry.',
    'Это список из реестра США National Do Not Call Registry.',
    'El archivo es una lista del National Do Not Call Registry de EE. UU.',
  ],
  registryDeletions: [
    (removed: string, kept: string) => `Deleted by the registry: ${removed}. Kept for an opt-out or another list: ${kept}.`,
    (removed: string, kept: string) => `Vom Register gelöscht: ${removed}. Wegen eines Widerspruchs oder einer anderen Liste behalten: ${kept}.`,
    (removed: string, kept: string) => `Удалено реестром: ${removed}. Оставлено из-за отказа или другого списка: ${kept}.`,
    (removed: string, kept: string) => `Eliminados por el registro: ${removed}. Conservados por una baja u otra lista: ${kept}.`,
  ],
  excludedRows: [
    (count: string) => `Rows whose status is not DNC: ${count}.`,
    (count: string) => `Zeilen, deren Status nicht DNC ist: ${count}.`,
    (count: string) => `Строк со статусом, отличным от DNC: ${count}.`,
    (count: string) => `Filas cuyo estado no es DNC: ${count}.`,
  ],
  details: ['Details', 'Details', 'Подробности', 'Detalles'],
});

export const columnMeanings = defineMessages({
  'phone': ['Phone number', 'Rufnummer', 'Номер телефона', 'Número de teléfono'],
  'country-code': ['Country code', 'Ländervorwahl', 'Код страны', 'Código de país'],
  'area-code': ['Area code', 'Ortsvorwahl', 'Код города', 'Código de área'],
  'name': ['Name', 'Name', 'Имя', 'Nombre'],
  'time-zone': ['Time zone', 'Zeitzone', 'Часовой пояс', 'Zona horaria'],
  'utc-offset': ['UTC offset', 'UTC-Abweichung', 'Смещение от UTC', 'Diferencia con UTC'],
  'status': ['Lead status (DNC)', 'Lead-Status (DNC)', 'Статус лида (DNC)', 'Estado del lead (DNC)'],
  'reason': ['Reason', 'Grund', 'Причина', 'Motivo'],
  'data': ['Variable', 'Variable', 'Переменная', 'Variable'],
  'ignored': ['Not imported', 'Wird nicht importiert', 'Не импортируется', 'No se importa'],
});

export const rowProblems = defineMessages({
  'invalid': ['Invalid', 'Ungültig', 'Ошибка в данных', 'No válido'],
  'not-imported': ['Not imported', 'Nicht importiert', 'Не импортировано', 'No importado'],
  'duplicate': ['Duplicate', 'Duplikat', 'Дубликат', 'Duplicado'],
  'premium-rate': ['Premium-rate number', 'Mehrwertnummer', 'Платный номер', 'Número de tarifa especial'],
  'do-not-call': ['On the do-not-call list', 'Auf der Sperrliste', 'В стоп-листе', 'En la lista de no llamar'],
});

import { defineMessages } from '../i18n.ts';

export const columnTypes = defineMessages({
  text: ['Text', 'Text', 'Текст'],
  integer: ['Whole number', 'Ganze Zahl', 'Целое число'],
  decimal: ['Decimal number', 'Dezimalzahl', 'Дробное число'],
  boolean: ['Yes or no', 'Ja oder nein', 'Да или нет'],
});

export const t = defineMessages({
  columns: ['Columns', 'Spalten', 'Столбцы'],
  rows: ['Rows', 'Zeilen', 'Строки'],
  key: ['Key', 'Schlüssel', 'Ключ'],
  column: ['Column', 'Spalte', 'Столбец'],
  type: ['Type', 'Typ', 'Тип'],
  yes: ['Yes', 'Ja', 'Да'],
  no: ['No', 'Nein', 'Нет'],
  addColumn: ['Add column', 'Spalte hinzufügen', 'Добавить столбец'],
  addRow: ['Add row', 'Zeile hinzufügen', 'Добавить строку'],
  accept: ['OK', 'OK', 'ОК'],
  searchRows: ['Search rows', 'Zeilen durchsuchen', 'Поиск по строкам'],
  edit: [(name: string) => `Edit ${name}`, (name: string) => `${name} bearbeiten`, (name: string) => `Изменить ${name}`],
  remove: [(name: string) => `Remove ${name}`, (name: string) => `${name} entfernen`, (name: string) => `Удалить ${name}`],
  isTaken: [(name: string) => `${name} exists already.`, (name: string) => `${name} gibt es bereits.`, (name: string) => `${name} уже существует.`],
  keyHelp: [
    'A flow finds a row by its key, which must match exactly. Write callers’ numbers as +4930555123.',
    'Ein Ablauf findet eine Zeile über ihren Schlüssel, der genau passen muss. Schreiben Sie Anrufernummern als +4930555123.',
    'Сценарий находит строку по точному совпадению ключа. Номера абонентов указывайте в виде +74955551234.',
  ],
});

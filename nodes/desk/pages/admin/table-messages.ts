import { defineMessages } from '../i18n.ts';

export const columnTypes = defineMessages({
  text: ['Text', 'Text', 'Текст', 'Texto'],
  integer: ['Whole number', 'Ganze Zahl', 'Целое число', 'Número entero'],
  decimal: ['Decimal number', 'Dezimalzahl', 'Дробное число', 'Número decimal'],
  boolean: ['Yes or no', 'Ja oder nein', 'Да или нет', 'Sí o no'],
});

export const t = defineMessages({
  columns: ['Columns', 'Spalten', 'Столбцы', 'Columnas'],
  rows: ['Rows', 'Zeilen', 'Строки', 'Filas'],
  key: ['Key', 'Schlüssel', 'Ключ', 'Clave'],
  column: ['Column', 'Spalte', 'Столбец', 'Columna'],
  type: ['Type', 'Typ', 'Тип', 'Tipo'],
  yes: ['Yes', 'Ja', 'Да', 'Sí'],
  no: ['No', 'Nein', 'Нет', 'No'],
  addColumn: ['Add column', 'Spalte hinzufügen', 'Добавить столбец', 'Agregar columna'],
  addRow: ['Add row', 'Zeile hinzufügen', 'Добавить строку', 'Agregar fila'],
  accept: ['OK', 'OK', 'ОК', 'Aceptar'],
  searchRows: ['Search rows', 'Zeilen durchsuchen', 'Поиск по строкам', 'Buscar filas'],
  edit: [(name: string) => `Edit ${name}`, (name: string) => `${name} bearbeiten`, (name: string) => `Изменить ${name}`, (name: string) => `Editar ${name}`],
  remove: [(name: string) => `Remove ${name}`, (name: string) => `${name} entfernen`, (name: string) => `Удалить ${name}`, (name: string) => `Quitar ${name}`],
  isTaken: [
    (name: string) => `${name} exists already.`,
    (name: string) => `${name} gibt es bereits.`,
    (name: string) => `${name} уже существует.`,
    (name: string) => `${name} ya existe.`,
  ],
  keyHelp: [
    'A flow finds a row by its key, which must match exactly. Write callers’ numbers as +4930555123.',
    'Ein Ablauf findet eine Zeile über ihren Schlüssel, der genau passen muss. Schreiben Sie Anrufernummern als +4930555123.',
    'Сценарий находит строку по точному совпадению ключа. Номера абонентов указывайте в виде +74955551234.',
    'Un flujo busca una fila por su clave, que debe coincidir exactamente. Escriba los números de los llamantes como +4930555123.',
  ],
});

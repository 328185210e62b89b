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
  importHelp: [
    'A spreadsheet replaces all columns and rows. Its first row names the columns, and its first column has the keys.',
    'Eine Tabellendatei ersetzt alle Spalten und Zeilen. Ihre erste Zeile benennt die Spalten, ihre erste Spalte enthält die Schlüssel.',
    'Файл заменяет все столбцы и строки. В первой строке — названия столбцов, в первом столбце — ключи.',
    'Una hoja de cálculo reemplaza todas las columnas y filas. Su primera fila nombra las columnas y su primera columna contiene las claves.',
  ],
  imported: [
    (count: string) => `Rows read: ${count}. Check them, and then save the table.`,
    (count: string) => `Gelesene Zeilen: ${count}. Prüfen Sie sie und speichern Sie dann die Tabelle.`,
    (count: string) => `Прочитано строк: ${count}. Проверьте их и сохраните таблицу.`,
    (count: string) => `Filas leídas: ${count}. Revíselas y guarde la tabla.`,
  ],
  keyHelp: [
    'A flow finds a row by its key, which must match exactly. Write callers’ numbers as +4930555123.',
    'Ein Ablauf findet eine Zeile über ihren Schlüssel, der genau passen muss. Schreiben Sie Anrufernummern als +4930555123.',
    'Сценарий находит строку по точному совпадению ключа. Номера абонентов указывайте в виде +74955551234.',
    'Un flujo busca una fila por su clave, que debe coincidir exactamente. Escriba los números de los llamantes como +4930555123.',
  ],
});

import { defineMessages } from '../i18n.ts';

export const t = defineMessages({
  text: ['Text to speak', 'Ansagetext', 'Текст для озвучивания'],
  textExample: ['Type what callers hear.', 'Geben Sie ein, was Anrufer hören.', 'Введите то, что услышит абонент.'],
  recording: ['Recording', 'Aufnahme', 'Запись'],
  useText: ['Replace with text', 'Durch Text ersetzen', 'Заменить текстом'],
  play: ['Play', 'Abspielen', 'Прослушать'],
  playAfterSaving: [
    'The browser cannot play this format. Save the prompt to hear it.',
    'Der Browser kann dieses Format nicht abspielen. Speichern Sie die Ansage, um sie anzuhören.',
    'Браузер не воспроизводит этот формат. Сохраните аудиоролик, чтобы прослушать его.',
  ],
  generating: ['Generating audio…', 'Audio wird erzeugt …', 'Идёт синтез речи…'],
  upload: ['Upload audio', 'Audio hochladen', 'Загрузить аудио'],
  uploading: ['Uploading…', 'Wird hochgeladen …', 'Загрузка…'],
  uploadDiscarded: [
    (file: string) => `${file} was not used, because the prompt was closed during the upload.`,
    (file: string) => `${file} wurde nicht übernommen, weil die Ansage während des Hochladens geschlossen wurde.`,
    (file: string) => `Файл ${file} не использован: аудиоролик закрыли во время загрузки.`,
  ],
  language: ['Language', 'Sprache', 'Язык'],
  addLanguage: ['Add language', 'Sprache hinzufügen', 'Добавить язык'],
  add: ['Add', 'Hinzufügen', 'Добавить'],
  removeLanguage: [(name: string) => `Remove ${name}`, (name: string) => `${name} entfernen`, (name: string) => `Удалить язык: ${name}`],
  record: ['Record', 'Aufnehmen', 'Записать'],
  recordTitle: ['Record a prompt', 'Ansage aufnehmen', 'Запись аудиоролика'],
  startRecording: ['Start recording', 'Aufnahme starten', 'Начать запись'],
  stopRecording: ['Stop recording', 'Aufnahme beenden', 'Остановить запись'],
  recordAgain: ['Record again', 'Neu aufnehmen', 'Записать заново'],
  useRecording: ['Use recording', 'Aufnahme verwenden', 'Использовать запись'],
  noMicrophone: [
    'Cannot use the microphone. Check that one is connected and that this page may use it.',
    'Das Mikrofon ist nicht verfügbar. Prüfen Sie, ob es angeschlossen ist und diese Seite es verwenden darf.',
    'Микрофон недоступен. Проверьте, что он подключён и что странице разрешён доступ к нему.',
  ],
  nothingRecorded: ['Nothing was recorded. Try again.', 'Es wurde nichts aufgenommen. Versuchen Sie es erneut.', 'Ничего не записано. Повторите попытку.'],
});

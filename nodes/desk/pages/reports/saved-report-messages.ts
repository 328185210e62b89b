// The texts of saved reports.
import { defineMessages } from '../i18n.ts';

export const t = defineMessages({
  savedReports: ['Saved reports', 'Gespeicherte Berichte', 'Сохранённые отчёты'],
  noSavedReports: [
    'You have no saved reports. Open a report, set its filters and press “Save report”.',
    'Sie haben keine gespeicherten Berichte. Öffnen Sie einen Bericht, setzen Sie die Filter und wählen Sie „Bericht speichern“.',
    'У вас нет сохранённых отчётов. Откройте отчёт, задайте фильтры и нажмите «Сохранить отчёт».',
  ],
  reportSaved: [(name: string) => `Saved “${name}”.`, (name: string) => `„${name}“ wurde gespeichert.`, (name: string) => `Отчёт «${name}» сохранён.`],
  replace: ['Replace', 'Ersetzen', 'Заменить'],
  confirmReplace: [(name: string) => `Replace the saved report “${name}”?`, (name: string) => `Den gespeicherten Bericht „${name}“ ersetzen?`, (name: string) => `Заменить сохранённый отчёт «${name}»?`],
  confirmDelete: [(name: string) => `Delete the saved report “${name}”?`, (name: string) => `Den gespeicherten Bericht „${name}“ löschen?`, (name: string) => `Удалить сохранённый отчёт «${name}»?`],
  storageFull: [
    'The report was not saved, because the browser’s storage is full or disabled.',
    'Der Bericht wurde nicht gespeichert, weil der Speicher des Browsers voll oder deaktiviert ist.',
    'Отчёт не сохранён: хранилище браузера переполнено или отключено.',
  ],
  savedInBrowser: [
    'Until the cluster’s upgrade is finished, saved reports are stored in this browser. To share a report, send its link.',
    'Bis das Upgrade des Clusters abgeschlossen ist, liegen gespeicherte Berichte in diesem Browser. Um einen Bericht zu teilen, senden Sie seinen Link.',
    'До завершения обновления кластера отчёты хранятся в этом браузере. Чтобы поделиться отчётом, отправьте ссылку на него.',
  ],
  aboutSharing: [
    'A shared report shows each user only the data that they have access to.',
    'Ein geteilter Bericht zeigt jedem nur die Daten, auf die er Zugriff hat.',
    'В общем отчёте каждый видит только те данные, к которым у него есть доступ.',
  ],
  visibility: ['Visible to', 'Sichtbar für', 'Кому виден'],
  onlyMe: ['Only me', 'Nur mich', 'Только мне'],
  everyone: ['Everyone', 'Alle', 'Всем'],
  onlyBrowser: ['Only this browser', 'Nur diesen Browser', 'Только в этом браузере'],
  savedBy: ['Saved by', 'Gespeichert von', 'Автор'],
  share: ['Share', 'Teilen', 'Поделиться'],
  stopSharing: ['Stop sharing', 'Nicht mehr teilen', 'Закрыть доступ'],
});

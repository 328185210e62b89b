// The texts of saved reports.
import { defineMessages } from '../i18n.ts';

export const t = defineMessages({
  savedReports: ['Saved reports', 'Gespeicherte Berichte', 'Сохранённые отчёты', 'Informes guardados'],
  noSavedReports: [
    'You have no saved reports. Open a report, set its filters and press “Save report”.',
    'Sie haben keine gespeicherten Berichte. Öffnen Sie einen Bericht, setzen Sie die Filter und wählen Sie „Bericht speichern“.',
    'У вас нет сохранённых отчётов. Откройте отчёт, задайте фильтры и нажмите «Сохранить отчёт».',
    'No tiene informes guardados. Abra un informe, defina sus filtros y haga clic en «Guardar informe».',
  ],
  reportSaved: [
    (name: string) => `Saved “${name}”.`,
    (name: string) => `„${name}“ wurde gespeichert.`,
    (name: string) => `Отчёт «${name}» сохранён.`,
    (name: string) => `Se guardó «${name}».`,
  ],
  replace: ['Replace', 'Ersetzen', 'Заменить', 'Reemplazar'],
  confirmReplace: [
    (name: string) => `Replace the saved report “${name}”?`,
    (name: string) => `Den gespeicherten Bericht „${name}“ ersetzen?`,
    (name: string) => `Заменить сохранённый отчёт «${name}»?`,
    (name: string) => `¿Reemplazar el informe guardado «${name}»?`,
  ],
  confirmDelete: [
    (name: string) => `Delete the saved report “${name}”?`,
    (name: string) => `Den gespeicherten Bericht „${name}“ löschen?`,
    (name: string) => `Удалить сохранённый отчёт «${name}»?`,
    (name: string) => `¿Eliminar el informe guardado «${name}»?`,
  ],
  storageFull: [
    'The report was not saved, because the browser’s storage is full or disabled.',
    'Der Bericht wurde nicht gespeichert, weil der Speicher des Browsers voll oder deaktiviert ist.',
    'Отчёт не сохранён: хранилище браузера переполнено или отключено.',
    'No se guardó el informe porque el almacenamiento del navegador está lleno o desactivado.',
  ],
  savedInBrowser: [
    'Until the cluster’s upgrade is finished, saved reports are stored in this browser. To share a report, send its link.',
    'Bis das Upgrade des Clusters abgeschlossen ist, liegen gespeicherte Berichte in diesem Browser. Um einen Bericht zu teilen, senden Sie seinen Link.',
    'До завершения обновления кластера отчёты хранятся в этом браузере. Чтобы поделиться отчётом, отправьте ссылку на него.',
    'Hasta que finalice la actualización del clúster, los informes se guardan en este navegador. Para compartir un informe, envíe su enlace.',
  ],
  aboutSharing: [
    'A shared report shows each user only the data that they have access to.',
    'Ein geteilter Bericht zeigt jedem nur die Daten, auf die er Zugriff hat.',
    'В общем отчёте каждый видит только те данные, к которым у него есть доступ.',
    'Un informe compartido muestra a cada usuario solo los datos a los que tiene acceso.',
  ],
  visibility: ['Visible to', 'Sichtbar für', 'Кому виден', 'Visible para'],
  onlyMe: ['Only me', 'Nur mich', 'Только мне', 'Solo yo'],
  everyone: ['Everyone', 'Alle', 'Всем', 'Todos'],
  onlyBrowser: ['Only this browser', 'Nur diesen Browser', 'Только в этом браузере', 'Solo este navegador'],
  savedBy: ['Saved by', 'Gespeichert von', 'Автор', 'Guardado por'],
  share: ['Share', 'Teilen', 'Поделиться', 'Compartir'],
  stopSharing: ['Stop sharing', 'Nicht mehr teilen', 'Закрыть доступ', 'Dejar de compartir'],
});

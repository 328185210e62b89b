// The texts about drafts: their state, publishing, discarding and conflicts.
import { defineMessages } from '../i18n.ts';

export const changeNames = defineMessages({
  added: ['New', 'Neu', 'Добавлено'],
  changed: ['Changed', 'Geändert', 'Изменено'],
  moved: ['Moved', 'Verschoben', 'Перемещено'],
  removed: ['Deleted', 'Gelöscht', 'Удалено'],
});

export const t = defineMessages({
  // The state of a flow.
  status: ['Status', 'Status', 'Статус'],
  published: ['Published', 'Veröffentlicht', 'Опубликован'],
  unpublished: ['Unpublished changes', 'Unveröffentlichte Änderungen', 'Неопубликованные изменения'],
  neverPublished: ['Not published yet', 'Noch nicht veröffentlicht', 'Ещё не опубликован'],
  callersHearThis: ['Callers hear the flow as it is shown here.', 'Anrufer hören den Ablauf so, wie er hier zu sehen ist.', 'Абоненты слышат сценарий таким, как он показан здесь.'],
  callersHearPublished: ['Callers still hear the published version.', 'Anrufer hören weiterhin die veröffentlichte Version.', 'Абоненты по-прежнему слышат опубликованную версию.'],
  callersHearNothing: ['No caller reaches this flow until you publish it.', 'Anrufer erreichen diesen Ablauf erst nach dem Veröffentlichen.', 'Абоненты попадут в этот сценарий только после публикации.'],
  savedBy: [
    (user: string, time: string) => `Draft saved by ${user}, ${time}.`,
    (user: string, time: string) => `Entwurf gespeichert von ${user}, ${time}.`,
    (user: string, time: string) => `Черновик сохранён: ${user}, ${time}.`,
  ],
  outdated: [
    'The published flow has changed since this draft was saved. Those changes are kept when you save or publish the draft.',
    'Der veröffentlichte Ablauf wurde geändert, seit dieser Entwurf gespeichert wurde. Diese Änderungen bleiben beim Speichern oder Veröffentlichen erhalten.',
    'Опубликованный сценарий изменился после сохранения черновика. При сохранении или публикации эти изменения не пропадут.',
  ],
  needsUpgrade: [
    'Drafts cannot be saved until your administrator has finished the upgrade (cordctl upgrade finish). You can still test and publish your changes.',
    'Entwürfe lassen sich erst speichern, wenn Ihr Administrator das Upgrade abgeschlossen hat (cordctl upgrade finish). Testen und Veröffentlichen sind weiterhin möglich.',
    'Черновики можно будет сохранять, когда администратор завершит обновление (cordctl upgrade finish). Проверять и публиковать изменения можно уже сейчас.',
  ],

  // The list of changes.
  showChanges: ['Show changes', 'Änderungen anzeigen', 'Показать изменения'],
  noVisibleChanges: ['Nothing changes for callers.', 'Für Anrufer ändert sich nichts.', 'Для абонентов ничего не меняется.'],
  renamedTo: [(title: string) => `Name of the flow: ${title}`, (title: string) => `Name des Ablaufs: ${title}`, (title: string) => `Название сценария: ${title}`],
  numberLeadsHere: [
    (number: string) => `Phone number ${number} leads to this flow`,
    (number: string) => `Rufnummer ${number} führt zu diesem Ablauf`,
    (number: string) => `Номер ${number} ведёт в этот сценарий`,
  ],
  hoursNamed: [(title: string) => `Business hours: ${title}`, (title: string) => `Öffnungszeiten: ${title}`, (title: string) => `Часы работы: ${title}`],
  queueSettings: [(title: string) => `Settings of the queue ${title}`, (title: string) => `Einstellungen der Warteschlange ${title}`, (title: string) => `Настройки очереди «${title}»`],

  // Saving, publishing and discarding.
  saveDraft: ['Save draft', 'Entwurf speichern', 'Сохранить черновик'],
  draftSaved: ['Draft saved', 'Entwurf gespeichert', 'Черновик сохранён'],
  publish: ['Publish', 'Veröffentlichen', 'Опубликовать'],
  publishTitle: [(title: string) => `Publish ${title}?`, (title: string) => `${title} veröffentlichen?`, (title: string) => `Опубликовать «${title}»?`],
  publishHelp: [
    'New calls use these changes at once. Calls in progress keep their steps.',
    'Neue Anrufe verwenden diese Änderungen sofort. Laufende Anrufe behalten ihre Schritte.',
    'Новые вызовы сразу пойдут по изменённому сценарию. Текущие вызовы продолжат прежние шаги.',
  ],
  publishedAsVersion: [(version: number) => `Published as version ${version}`, (version: number) => `Veröffentlicht als Version ${version}`, (version: number) => `Опубликовано как версия ${version}`],
  notPublished: ['Not published.', 'Nicht veröffentlicht.', 'Не опубликовано.'],
  discard: ['Discard draft', 'Entwurf verwerfen', 'Удалить черновик'],
  discardTitle: ['Discard the draft?', 'Entwurf verwerfen?', 'Удалить черновик?'],
  discardHelp: [
    'All unpublished changes are deleted, including those that other users have saved. The published flow stays as it is.',
    'Alle unveröffentlichten Änderungen werden gelöscht, auch die von anderen Benutzern gespeicherten. Der veröffentlichte Ablauf bleibt unverändert.',
    'Все неопубликованные изменения будут удалены, в том числе сохранённые другими пользователями. Опубликованный сценарий не изменится.',
  ],
  discardNewHelp: [
    'This flow has never been published, so all of it is deleted.',
    'Dieser Ablauf wurde nie veröffentlicht und wird daher ganz gelöscht.',
    'Этот сценарий ещё не публиковался, поэтому будет удалён целиком.',
  ],
  savedMeanwhile: [
    'Another user has just changed the draft, so it was not discarded. Reload the page to see their changes.',
    'Ein anderer Benutzer hat den Entwurf gerade geändert, daher wurde er nicht verworfen. Laden Sie die Seite neu, um die Änderungen zu sehen.',
    'Другой пользователь только что изменил черновик, поэтому он не удалён. Обновите страницу, чтобы увидеть изменения.',
  ],

  // Conflicts.
  conflictHelp: [
    'Another user changed the same steps while you were editing. Choose the version to keep. All other changes of both of you are kept.',
    'Ein anderer Benutzer hat inzwischen dieselben Schritte geändert. Wählen Sie, welche Version gelten soll. Alle übrigen Änderungen bleiben erhalten.',
    'Пока вы редактировали, другой пользователь изменил те же шаги. Выберите нужную версию. Все остальные изменения сохранятся.',
  ],
  liveConflictHelp: [
    'The draft and the published flow have different changes to the same steps. Choose the version to keep. All other changes are kept.',
    'Im Entwurf und im veröffentlichten Ablauf wurden dieselben Schritte unterschiedlich geändert. Wählen Sie, welche Version gelten soll. Alle übrigen Änderungen bleiben erhalten.',
    'В черновике и в опубликованном сценарии одни и те же шаги изменены по-разному. Выберите нужную версию. Все остальные изменения сохранятся.',
  ],
  yourVersion: ['Your version', 'Ihre Version', 'Ваша версия'],
  theirVersion: ['The other user’s version', 'Version des anderen Benutzers', 'Версия другого пользователя'],
  draftVersion: ['The draft’s version', 'Version des Entwurfs', 'Версия из черновика'],
  publishedVersion: ['The published version', 'Veröffentlichte Version', 'Опубликованная версия'],
  stepDeleted: ['The step is deleted.', 'Der Schritt ist gelöscht.', 'Шаг удалён.'],
});

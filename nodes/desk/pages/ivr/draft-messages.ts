// The texts about drafts: their state, publishing, discarding and conflicts.
import { defineMessages } from '../i18n.ts';

export const changeNames = defineMessages({
  added: ['New', 'Neu', 'Добавлено', 'Nuevo'],
  changed: ['Changed', 'Geändert', 'Изменено', 'Modificado'],
  moved: ['Moved', 'Verschoben', 'Перемещено', 'Movido'],
  removed: ['Deleted', 'Gelöscht', 'Удалено', 'Eliminado'],
});

export const t = defineMessages({
  // The state of a flow.
  status: ['Status', 'Status', 'Статус', 'Estado'],
  published: ['Published', 'Veröffentlicht', 'Опубликован', 'Publicado'],
  unpublished: ['Unpublished changes', 'Unveröffentlichte Änderungen', 'Неопубликованные изменения', 'Cambios sin publicar'],
  neverPublished: ['Not published yet', 'Noch nicht veröffentlicht', 'Ещё не опубликован', 'Aún sin publicar'],
  callersHearThis: [
    'Callers hear the flow as it is shown here.',
    'Anrufer hören den Ablauf so, wie er hier zu sehen ist.',
    'Абоненты слышат сценарий таким, как он показан здесь.',
    'Los llamantes oyen el flujo tal como se muestra aquí.',
  ],
  callersHearPublished: [
    'Callers still hear the published version.',
    'Anrufer hören weiterhin die veröffentlichte Version.',
    'Абоненты по-прежнему слышат опубликованную версию.',
    'Los llamantes siguen oyendo la versión publicada.',
  ],
  callersHearNothing: [
    'No caller reaches this flow until you publish it.',
    'Anrufer erreichen diesen Ablauf erst nach dem Veröffentlichen.',
    'Абоненты попадут в этот сценарий только после публикации.',
    'Ningún llamante llega a este flujo hasta que lo publique.',
  ],
  savedBy: [
    (user: string, time: string) => `Draft saved by ${user}, ${time}.`,
    (user: string, time: string) => `Entwurf gespeichert von ${user}, ${time}.`,
    (user: string, time: string) => `Черновик сохранён: ${user}, ${time}.`,
    (user: string, time: string) => `Borrador guardado por ${user}, ${time}.`,
  ],
  outdated: [
    'The published flow has changed since this draft was saved. Those changes are kept when you save or publish the draft.',
    'Der veröffentlichte Ablauf wurde geändert, seit dieser Entwurf gespeichert wurde. Diese Änderungen bleiben beim Speichern oder Veröffentlichen erhalten.',
    'Опубликованный сценарий изменился после сохранения черновика. При сохранении или публикации эти изменения не пропадут.',
    'El flujo publicado cambió desde que se guardó este borrador. Esos cambios se conservan al guardar o publicar el borrador.',
  ],
  needsUpgrade: [
    'Drafts cannot be saved until your administrator has finished the upgrade (cordctl upgrade finish). You can still test and publish your changes.',
    'Entwürfe lassen sich erst speichern, wenn Ihr Administrator das Upgrade abgeschlossen hat (cordctl upgrade finish). Testen und Veröffentlichen sind weiterhin möglich.',
    'Черновики можно будет сохранять, когда администратор завершит обновление (cordctl upgrade finish). Проверять и публиковать изменения можно уже сейчас.',
    'No se pueden guardar borradores hasta que su administrador finalice la actualización (cordctl upgrade finish). Aun así, puede probar y publicar sus cambios.',
  ],

  // The list of changes.
  showChanges: ['Show changes', 'Änderungen anzeigen', 'Показать изменения', 'Mostrar cambios'],
  noVisibleChanges: ['Nothing changes for callers.', 'Für Anrufer ändert sich nichts.', 'Для абонентов ничего не меняется.', 'Nada cambia para los llamantes.'],
  renamedTo: [
    (title: string) => `Name of the flow: ${title}`,
    (title: string) => `Name des Ablaufs: ${title}`,
    (title: string) => `Название сценария: ${title}`,
    (title: string) => `Nombre del flujo: ${title}`,
  ],
  numberLeadsHere: [
    (number: string) => `Phone number ${number} leads to this flow`,
    (number: string) => `Rufnummer ${number} führt zu diesem Ablauf`,
    (number: string) => `Номер ${number} ведёт в этот сценарий`,
    (number: string) => `El número ${number} lleva a este flujo`,
  ],
  hoursNamed: [
    (title: string) => `Business hours: ${title}`,
    (title: string) => `Öffnungszeiten: ${title}`,
    (title: string) => `Часы работы: ${title}`,
    (title: string) => `Horario de atención: ${title}`,
  ],
  queueSettings: [
    (title: string) => `Settings of the queue ${title}`,
    (title: string) => `Einstellungen der Warteschlange ${title}`,
    (title: string) => `Настройки очереди «${title}»`,
    (title: string) => `Ajustes de la cola ${title}`,
  ],

  // Saving, publishing and discarding.
  saveDraft: ['Save draft', 'Entwurf speichern', 'Сохранить черновик', 'Guardar borrador'],
  draftSaved: ['Draft saved', 'Entwurf gespeichert', 'Черновик сохранён', 'Borrador guardado'],
  publish: ['Publish', 'Veröffentlichen', 'Опубликовать', 'Publicar'],
  publishTitle: [
    (title: string) => `Publish ${title}?`,
    (title: string) => `${title} veröffentlichen?`,
    (title: string) => `Опубликовать «${title}»?`,
    (title: string) => `¿Publicar ${title}?`,
  ],
  publishHelp: [
    'New calls use these changes at once. Calls in progress keep their steps.',
    'Neue Anrufe verwenden diese Änderungen sofort. Laufende Anrufe behalten ihre Schritte.',
    'Новые вызовы сразу пойдут по изменённому сценарию. Текущие вызовы продолжат прежние шаги.',
    'Las llamadas nuevas usan estos cambios de inmediato. Las llamadas en curso mantienen sus pasos.',
  ],
  publishedAsVersion: [
    (version: number) => `Published as version ${version}`,
    (version: number) => `Veröffentlicht als Version ${version}`,
    (version: number) => `Опубликовано как версия ${version}`,
    (version: number) => `Se publicó como versión ${version}`,
  ],
  notPublished: ['Not published.', 'Nicht veröffentlicht.', 'Не опубликовано.', 'No se publicó.'],
  discard: ['Discard draft', 'Entwurf verwerfen', 'Удалить черновик', 'Descartar borrador'],
  discardTitle: ['Discard the draft?', 'Entwurf verwerfen?', 'Удалить черновик?', '¿Descartar el borrador?'],
  discardHelp: [
    'All unpublished changes are deleted, including those that other users have saved. The published flow stays as it is.',
    'Alle unveröffentlichten Änderungen werden gelöscht, auch die von anderen Benutzern gespeicherten. Der veröffentlichte Ablauf bleibt unverändert.',
    'Все неопубликованные изменения будут удалены, в том числе сохранённые другими пользователями. Опубликованный сценарий не изменится.',
    'Se eliminan todos los cambios sin publicar, incluidos los que guardaron otros usuarios. El flujo publicado no cambia.',
  ],
  discardNewHelp: [
    'This flow has never been published, so all of it is deleted.',
    'Dieser Ablauf wurde nie veröffentlicht und wird daher ganz gelöscht.',
    'Этот сценарий ещё не публиковался, поэтому будет удалён целиком.',
    'Este flujo nunca se ha publicado, así que se elimina por completo.',
  ],
  savedMeanwhile: [
    'Another user has just changed the draft, so it was not discarded. Reload the page to see their changes.',
    'Ein anderer Benutzer hat den Entwurf gerade geändert, daher wurde er nicht verworfen. Laden Sie die Seite neu, um die Änderungen zu sehen.',
    'Другой пользователь только что изменил черновик, поэтому он не удалён. Обновите страницу, чтобы увидеть изменения.',
    'Otro usuario acaba de cambiar el borrador, por lo que no se descartó. Vuelva a cargar la página para ver sus cambios.',
  ],

  // Conflicts.
  conflictHelp: [
    'Another user changed the same steps while you were editing. Choose the version to keep. All other changes of both of you are kept.',
    'Ein anderer Benutzer hat inzwischen dieselben Schritte geändert. Wählen Sie, welche Version gelten soll. Alle übrigen Änderungen bleiben erhalten.',
    'Пока вы редактировали, другой пользователь изменил те же шаги. Выберите нужную версию. Все остальные изменения сохранятся.',
    'Otro usuario cambió los mismos pasos mientras usted editaba. Elija la versión que desea conservar. Se conservan todos los demás cambios de ambos.',
  ],
  liveConflictHelp: [
    'The draft and the published flow have different changes to the same steps. Choose the version to keep. All other changes are kept.',
    'Im Entwurf und im veröffentlichten Ablauf wurden dieselben Schritte unterschiedlich geändert. Wählen Sie, welche Version gelten soll. Alle übrigen Änderungen bleiben erhalten.',
    'В черновике и в опубликованном сценарии одни и те же шаги изменены по-разному. Выберите нужную версию. Все остальные изменения сохранятся.',
    'El borrador y el flujo publicado tienen cambios distintos en los mismos pasos. Elija la versión que desea conservar. Se conservan todos los demás cambios.',
  ],
  yourVersion: ['Your version', 'Ihre Version', 'Ваша версия', 'Su versión'],
  theirVersion: ['The other user’s version', 'Version des anderen Benutzers', 'Версия другого пользователя', 'La versión del otro usuario'],
  draftVersion: ['The draft’s version', 'Version des Entwurfs', 'Версия из черновика', 'La versión del borrador'],
  publishedVersion: ['The published version', 'Veröffentlichte Version', 'Опубликованная версия', 'La versión publicada'],
  stepDeleted: ['The step is deleted.', 'Der Schritt ist gelöscht.', 'Шаг удалён.', 'El paso se elimina.'],
});

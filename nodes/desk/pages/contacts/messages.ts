import { defineMessages } from '../i18n.ts';

export const t = defineMessages({
  contacts: ['Contacts', 'Kontakte', 'Обращения'],
  filters: ['Filters', 'Filter', 'Фильтры'],
  all: ['All', 'Alle', 'Все'],
  clearFilters: ['Clear filters', 'Filter zurücksetzen', 'Сбросить фильтры'],
  callerNumber: ['Caller’s number', 'Anrufernummer', 'Номер абонента'],
  dialledNumber: ['Dialled number', 'Gewählte Nummer', 'Набранный номер'],
  direction: ['Direction', 'Richtung', 'Направление'],
  outcome: ['Outcome', 'Status', 'Статус'],
  result: ['Result', 'Ausgang', 'Итог'],
  figureFilter: [(figure: string) => `Calls behind a report’s figure: ${figure}`, (figure: string) => `Anrufe zu einer Kennzahl: ${figure}`, (figure: string) => `Звонки по показателю отчёта: ${figure}`],
  intervalFilter: [(interval: string) => `Interval: ${interval}`, (interval: string) => `Intervall: ${interval}`, (interval: string) => `Интервал: ${interval}`],
  showInstead: [(figure: string) => `Show instead: ${figure}`, (figure: string) => `Stattdessen: ${figure}`, (figure: string) => `Показать другие: ${figure}`],
  removeFilter: ['Remove this filter', 'Diesen Filter entfernen', 'Убрать этот фильтр'],
  needsUpgrade: [
    'This filter needs a finished upgrade. Ask an administrator to run “cordctl upgrade finish”.',
    'Dieser Filter benötigt ein abgeschlossenes Upgrade. Bitten Sie einen Administrator, „cordctl upgrade finish“ auszuführen.',
    'Для этого фильтра нужно завершённое обновление. Попросите администратора выполнить «cordctl upgrade finish».',
  ],
  notes: ['Notes', 'Notizen', 'Заметки'],
  scriptAnswers: ['Script answers', 'Antworten im Leitfaden', 'Ответы по сценарию'],
  yes: ['Yes', 'Ja', 'Да'],
  no: ['No', 'Nein', 'Нет'],
  minSeconds: ['Min. duration (s)', 'Min. Dauer (s)', 'Длительность от, с'],
  maxSeconds: ['Max. duration (s)', 'Max. Dauer (s)', 'Длительность до, с'],
  from: ['From', 'Von', 'С'],
  to: ['To', 'Bis', 'По'],
  endBeforeStart: ['The end is before the start.', 'Das Ende liegt vor dem Anfang.', 'Конец раньше начала.'],
  maxBelowMin: ['The maximum is below the minimum.', 'Das Maximum liegt unter dem Minimum.', 'Максимум меньше минимума.'],
  noContacts: ['No calls have ended yet.', 'Es gibt noch keine beendeten Anrufe.', 'Завершённых звонков пока нет.'],
  completeNumber: ['Enter the complete phone number.', 'Geben Sie die vollständige Rufnummer ein.', 'Введите номер полностью.'],
  exportLimited: [
    (count: string) => `The file contains only the latest ${count} contacts. Choose a shorter period to export the rest.`,
    (count: string) => `Die Datei enthält nur die letzten ${count} Kontakte. Wählen Sie für den Rest einen kürzeren Zeitraum.`,
    (count: string) => `В файле только последние обращения (${count}). Чтобы выгрузить остальные, сократите период.`,
  ],
  noDatabase: [
    'This page needs a history database. Ask an administrator to set one up.',
    'Diese Seite benötigt eine Verlaufsdatenbank. Bitten Sie einen Administrator, sie einzurichten.',
    'Для этой страницы нужна база данных истории. Попросите администратора настроить её.',
  ],
  limitedSearch: [
    (count: string) => `Without a history database, a search has fewer filters and finds at most the latest ${count} calls.`,
    (count: string) => `Ohne Verlaufsdatenbank hat die Suche weniger Filter und findet höchstens die letzten ${count} Anrufe.`,
    (count: string) => `Без базы данных истории доступно меньше фильтров, а поиск находит не более ${count} последних звонков.`,
  ],
  availableFrom: ['Call history is available from', 'Anrufverlauf verfügbar ab', 'История звонков доступна с'],
  unknownCaller: ['Unknown number', 'Unbekannte Nummer', 'Неизвестный номер'],
  generated: ['Demo', 'Demo', 'Демо'],
  generatedCall: [
    'This call was generated for the demo. It never took place, so it has no recording.',
    'Dieser Anruf wurde für die Demo generiert. Er hat nie stattgefunden und hat daher keine Aufzeichnung.',
    'Этот звонок сгенерирован для демонстрации. Его не было, поэтому записи нет.',
  ],
  started: ['Started', 'Beginn', 'Начало'],
  ended: ['Ended', 'Ende', 'Завершён'],
  duration: ['Duration', 'Dauer', 'Длительность'],
  waitTime: ['Wait time', 'Wartezeit', 'Ожидание'],
  talkTime: ['Talk time', 'Gesprächszeit', 'Разговор'],
  holdTime: ['Hold time', 'Haltezeit', 'Удержание'],
  secondsUnit: ['s', 's', 'с'],
  transfers: ['Transfers', 'Weiterleitungen', 'Переводы'],
  callback: ['Callback', 'Rückruf', 'Обратный звонок'],
  requested: ['Requested', 'Angefordert', 'Заказан'],
  language: ['Language', 'Sprache', 'Язык'],
  csat: ['CSAT', 'CSAT', 'CSAT'],
  callId: ['Call ID', 'Anruf-ID', 'ID звонка'],
  traceId: ['Trace ID', 'Trace-ID', 'ID трассировки'],
  callDetails: ['Call details', 'Anrufdetails', 'Детали звонка'],
  variables: ['Call variables', 'Anrufvariablen', 'Переменные звонка'],
  dispositionsAndNotes: ['Dispositions and notes', 'Ergebniscodes und Notizen', 'Результаты и заметки'],
  otherCalls: ['All calls from this number', 'Alle Anrufe von dieser Nummer', 'Все звонки с этого номера'],
  notFound: [
    'This call was not found. It may have expired, or you may not have access to it.',
    'Dieser Anruf wurde nicht gefunden. Er wurde vielleicht schon gelöscht, oder Sie haben keinen Zugriff darauf.',
    'Звонок не найден. Возможно, срок его хранения истёк или у вас нет к нему доступа.',
  ],
  timeline: ['Timeline', 'Verlauf', 'Хронология'],
  dialled: ['Dialled', 'Anruf an', 'Звонок на'],
  waitedIn: ['Waited in', 'Gewartet in', 'Ожидание в очереди'],
  offeredTo: ['Offered to', 'Angeboten an', 'Направлен оператору'],
  connectedTo: ['Connected to', 'Verbunden mit', 'Разговор:'],
  transferTo: ['Transfer to', 'Weiterleiten an', 'Перевод на'],
  step: ['step', 'Schritt', 'шаг'],
  voicemail: ['Voicemail', 'Voicemail', 'Голосовая почта'],
  leftVoicemail: ['Left a voicemail', 'Voicemail hinterlassen', 'Оставлено голосовое сообщение'],
  callEnded: ['Call ended', 'Anruf beendet', 'Конец звонка'],
  disconnectedBy: ['disconnected by', 'getrennt von', 'завершён пользователем'],
  hungUp: ['hung up', 'hat aufgelegt', 'разговор завершён оператором'],
  putOnHold: ['Put on hold', 'Anruf gehalten', 'Удержание'],
  consultationWith: ['Consultation with', 'Rückfrage bei', 'Консультация:'],
  conferenceWith: ['Conference with', 'Konferenz mit', 'Конференция:'],
  playFromHere: ['Play from here', 'Ab hier abspielen', 'Воспроизвести с этого места'],
});

export const directions = defineMessages({
  inbound: ['Inbound', 'Eingehend', 'Входящий'],
  outbound: ['Outbound', 'Ausgehend', 'Исходящий'],
  internal: ['Internal', 'Intern', 'Внутренний'],
});

export const outcomes = defineMessages({
  completed: ['Completed', 'Abgeschlossen', 'Обработан'],
  abandoned: ['Abandoned', 'Abgebrochen', 'Потерян'],
  refused: ['Rejected', 'Abgewiesen', 'Отклонён'],
  failed: ['Failed', 'Fehlgeschlagen', 'Сбой'],
});

/** Where a call ended up. It includes the outcomes, which calls have instead until the upgrade to cluster version 15 is finished. */
export const results = {
  ...defineMessages({
    answered: ['Answered', 'Angenommen', 'Принят'],
    voicemail: ['Voicemail', 'Voicemail', 'Голосовая почта'],
    'ended-in-ivr': ['Ended in IVR', 'Im IVR beendet', 'Завершён в IVR'],
    'callback-answered': ['Called back', 'Zurückgerufen', 'Перезвонили'],
    'callback-failed': ['Callback failed', 'Rückruf erfolglos', 'Не дозвонились'],
    forwarded: ['Forwarded', 'Umgeleitet', 'Переадресован'],
    unanswered: ['Not answered', 'Nicht angenommen', 'Без ответа'],
  }),
  ...outcomes,
};

/** The sets of calls that the figures of reports count. */
export const figures = defineMessages({
  offered: ['Offered', 'Angeboten', 'Поступившие'],
  answered: ['Answered', 'Angenommen', 'Принятые'],
  abandoned: ['Abandoned', 'Abgebrochen', 'Потерянные'],
  'abandoned-short': ['Short abandons', 'Kurzaufleger', 'Короткие сбросы'],
  'within-threshold': ['Answered in time', 'Rechtzeitig angenommen', 'Принятые вовремя'],
  'outside-threshold': ['Not answered in time', 'Nicht rechtzeitig angenommen', 'Не принятые вовремя'],
  handled: ['Handled', 'Bearbeitet', 'Обработанные'],
  'first-contacts': ['First contacts', 'Erstkontakte', 'Первые обращения'],
  resolved: ['Resolved at first contact', 'Beim Erstkontakt gelöst', 'Решённые с первого обращения'],
  unresolved: ['First contacts followed by another call', 'Erstkontakte mit erneutem Anruf', 'Первые обращения с повторным звонком'],
  'repeat-calls': ['Repeat calls', 'Wiederanrufe', 'Повторные звонки'],
  csat: ['Rated in a survey', 'In einer Umfrage bewertet', 'С оценкой в опросе'],
});

export const endedBy = defineMessages({
  caller: ['the caller hung up', 'Anrufer hat aufgelegt', 'абонент положил трубку'],
  agent: ['the agent hung up', 'Agent hat aufgelegt', 'оператор положил трубку'],
  target: ['the called party hung up', 'Angerufener hat aufgelegt', 'вызываемый абонент положил трубку'],
  system: ['disconnected by the system', 'vom System getrennt', 'завершён системой'],
  admin: ['disconnected by an administrator', 'von einem Administrator getrennt', 'завершён администратором'],
});

export const missedRings = defineMessages({
  declined: ['declined the call', 'hat den Anruf abgelehnt', 'звонок отклонён'],
  'no-answer': ['no answer', 'keine Antwort', 'нет ответа'],
  busy: ['busy', 'besetzt', 'занято'],
  unreachable: ['unreachable', 'nicht erreichbar', 'недоступен'],
});

export const transferResults = defineMessages({
  done: ['completed', 'erfolgreich', 'выполнен'],
  completed: ['completed', 'erfolgreich', 'выполнен'],
  'no-answer': ['no answer', 'keine Antwort', 'нет ответа'],
  busy: ['busy', 'besetzt', 'занято'],
  declined: ['declined', 'abgelehnt', 'отклонён'],
  unreachable: ['unreachable', 'nicht erreichbar', 'недоступен'],
  'taken-back': ['cancelled', 'zurückgeholt', 'отменён'],
  cancelled: ['cancelled', 'zurückgeholt', 'отменён'],
  'caller-left': ['caller hung up', 'Anrufer hat aufgelegt', 'абонент положил трубку'],
  abandoned: ['caller hung up', 'Anrufer hat aufgelegt', 'абонент положил трубку'],
  refused: ['rejected', 'abgewiesen', 'отклонён'],
  failed: ['failed', 'fehlgeschlagen', 'сбой'],
});

export const player = defineMessages({
  recording: ['Recording', 'Aufzeichnung', 'Запись'],
  notRecorded: ['This call has no recording.', 'Zu diesem Anruf gibt es keine Aufzeichnung.', 'У этого звонка нет записи.'],
  processing: ['The recording is being processed…', 'Die Aufzeichnung wird verarbeitet…', 'Запись обрабатывается…'],
  play: ['Play', 'Abspielen', 'Воспроизвести'],
  pause: ['Pause', 'Anhalten', 'Пауза'],
  back: ['Back 10 seconds', '10 Sekunden zurück', 'Назад на 10 секунд'],
  forward: ['Forward 10 seconds', '10 Sekunden vor', 'Вперёд на 10 секунд'],
  speed: ['Speed', 'Geschwindigkeit', 'Скорость'],
  position: ['Playback position', 'Wiedergabeposition', 'Позиция воспроизведения'],
  customer: ['Customer', 'Kunde', 'Клиент'],
  playToLoad: ['Play to load the audio', 'Ton lädt beim Abspielen', 'Звук загрузится при запуске'],
  hint: [
    'Playback is written to the audit log. On the waveform, Space plays or pauses, and the arrow keys skip.',
    'Die Wiedergabe wird im Audit-Log vermerkt. Auf der Wellenform startet oder stoppt die Leertaste, und die Pfeiltasten springen.',
    'Прослушивание записывается в журнал аудита. На осциллограмме пробел включает и останавливает запись, стрелки перематывают.',
  ],
  mayNotPlay: ['Your role cannot play recordings.', 'Ihre Rolle darf keine Aufzeichnungen abspielen.', 'Ваша роль не позволяет прослушивать записи.'],
  playbackFailed: ['The recording cannot be played.', 'Die Aufzeichnung kann nicht abgespielt werden.', 'Не удалось воспроизвести запись.'],
  checkConnection: [
    'Check your connection and press Play again.',
    'Prüfen Sie die Verbindung und versuchen Sie es erneut.',
    'Проверьте подключение и повторите попытку.',
  ],
  hold: ['On hold', 'Gehalten', 'Удержание'],
  paused: ['Recording paused', 'Aufzeichnung pausiert', 'Запись приостановлена'],
  stopped: ['Recording stopped', 'Aufzeichnung gestoppt', 'Запись остановлена'],
  oneWay: ['One-way audio', 'Einseitiger Ton', 'Односторонний звук'],
  gap: ['Audio missing', 'Ton fehlt', 'Звук отсутствует'],
  download: ['Download', 'Herunterladen', 'Скачать'],
  legalHold: ['Legal hold', 'Löschsperre', 'Запрет удаления'],
  setLegalHold: ['Set legal hold', 'Löschsperre setzen', 'Запретить удаление'],
  releaseLegalHold: ['Release legal hold', 'Löschsperre aufheben', 'Снять запрет удаления'],
  releaseWarning: [
    'Retention rules then apply again, and may delete the recording.',
    'Danach gelten wieder die Aufbewahrungsfristen, und die Aufzeichnung kann gelöscht werden.',
    'После этого снова действуют сроки хранения, и запись может быть удалена.',
  ],
  reason: ['Reason, such as a case number', 'Grund, zum Beispiel ein Aktenzeichen', 'Причина, например номер дела'],
  deleteRecording: ['Delete recording', 'Aufzeichnung löschen', 'Удалить запись'],
  deleteWarning: ['The recording is deleted permanently.', 'Die Aufzeichnung wird endgültig gelöscht.', 'Запись будет удалена безвозвратно.'],
});

export const monitoringModes = defineMessages({
  listen: ['listened', 'hat mitgehört', 'прослушивание'],
  whisper: ['whispered to the agent', 'hat dem Agenten zugeflüstert', 'подсказка оператору'],
  barge: ['barged in', 'hat sich aufgeschaltet', 'вмешательство в разговор'],
});

import { defineMessages } from '../i18n.ts';

export const t = defineMessages({
  quality: ['Quality', 'Qualität', 'Качество'],
  toDo: ['To do', 'Offen', 'К оценке'],
  done: ['Done', 'Erledigt', 'Оценённые'],
  myResults: ['My results', 'Meine Ergebnisse', 'Мои результаты'],
  scores: ['Scores', 'Auswertung', 'Статистика'],
  evaluation: ['Evaluation', 'Bewertung', 'Оценка'],
  evaluations: ['Evaluations', 'Bewertungen', 'Оценки'],
  call: ['Call', 'Anruf', 'Звонок'],
  form: ['Form', 'Bewertungsbogen', 'Форма оценки'],
  question: ['Question', 'Frage', 'Вопрос'],
  evaluator: ['Evaluator', 'Bewerter', 'Оценивающий'],
  me: ['Me', 'Ich', 'Я'],
  due: ['Due', 'Fällig', 'Срок'],
  score: ['Score', 'Ergebnis', 'Балл'],
  scoreSoFar: ['Score so far', 'Bisheriges Ergebnis', 'Текущий балл'],
  passMark: ['Pass mark', 'Bestanden ab', 'Проходной балл'],
  passed: ['Passed', 'Bestanden', 'Пройдено'],
  failed: ['Failed', 'Nicht bestanden', 'Не пройдено'],
  criticalFailure: ['Critical failure', 'Kritischer Fehler', 'Критическая ошибка'],
  critical: ['Critical', 'Kritisch', 'Критический'],
  nothingToDo: [
    'There are no open evaluations. To start one, open a call under Contacts.',
    'Es gibt keine offenen Bewertungen. Öffnen Sie unter Kontakte einen Anruf, um eine zu beginnen.',
    'Открытых оценок нет. Чтобы начать оценку, откройте звонок в разделе «Обращения».',
  ],
  nothingSubmitted: ['There are no submitted evaluations.', 'Es gibt keine abgeschlossenen Bewertungen.', 'Завершённых оценок нет.'],
  notFound: [
    'This evaluation was not found. It may have been deleted, or you may not have access to it.',
    'Diese Bewertung wurde nicht gefunden. Sie wurde vielleicht gelöscht, oder Sie haben keinen Zugriff darauf.',
    'Оценка не найдена. Возможно, она удалена или у вас нет к ней доступа.',
  ],
  notEvaluated: ['This call has not been evaluated.', 'Dieser Anruf wurde nicht bewertet.', 'Этот звонок не оценивали.'],
  evaluate: ['Evaluate', 'Bewerten', 'Оценить'],
  start: ['Start evaluation', 'Bewertung beginnen', 'Начать оценку'],
  noForms: [
    'To evaluate calls, an administrator must first add an evaluation form under Configuration.',
    'Um Anrufe zu bewerten, muss ein Administrator zuerst unter Konfiguration einen Bewertungsbogen anlegen.',
    'Чтобы оценивать звонки, администратор должен сначала создать форму оценки в разделе «Настройки».',
  ],
  answerRequired: ['Answer this question before you submit.', 'Beantworten Sie diese Frage vor dem Abschließen.', 'Ответьте на этот вопрос, прежде чем завершить оценку.'],
  submit: ['Submit', 'Abschließen', 'Завершить'],
  submitted: ['The evaluation is submitted. The agent can now see it.', 'Die Bewertung ist abgeschlossen. Der Agent kann sie jetzt sehen.', 'Оценка завершена. Теперь оператор её видит.'],
  reopen: ['Reopen', 'Wieder öffnen', 'Открыть заново'],
  reassign: ['Reassign', 'Neu zuweisen', 'Переназначить'],
  assignToMe: ['Assign to me', 'Mir zuweisen', 'Назначить мне'],
  deleteEvaluation: ['Delete evaluation', 'Bewertung löschen', 'Удалить оценку'],
  deleteWarning: ['Its answers and notes are deleted permanently.', 'Die Antworten und Notizen werden endgültig gelöscht.', 'Ответы и заметки будут удалены безвозвратно.'],
  saving: ['Saving…', 'Wird gespeichert…', 'Сохранение…'],
  saved: ['All answers are saved.', 'Alle Antworten sind gespeichert.', 'Все ответы сохранены.'],
  conflict: [
    'Someone else has changed this evaluation, and it now shows their changes. Your last change was not saved.',
    'Jemand anderes hat diese Bewertung geändert; die Änderungen werden jetzt angezeigt. Ihre letzte Änderung wurde nicht gespeichert.',
    'Другой пользователь изменил эту оценку, и теперь показаны его изменения. Ваше последнее изменение не сохранено.',
  ],
  saveMine: ['Save my answers', 'Meine Antworten speichern', 'Сохранить мои ответы'],
  discardMine: ['Discard my answers', 'Meine Antworten verwerfen', 'Отменить мои ответы'],
  notes: ['Notes', 'Notizen', 'Заметки'],
  addNote: ['Add note', 'Notiz hinzufügen', 'Добавить заметку'],
  deleteNote: ['Delete note', 'Notiz löschen', 'Удалить заметку'],
  noteNotAdded: ['Add or clear this note before you submit.', 'Fügen Sie diese Notiz vor dem Abschließen hinzu, oder leeren Sie das Feld.', 'Добавьте или сотрите эту заметку, прежде чем завершить оценку.'],
  timeInCall: ['Time in the call', 'Zeitpunkt im Anruf', 'Момент звонка'],
  invalidTime: [
    (end: string) => `Enter a time from 0:00 to ${end}.`,
    (end: string) => `Geben Sie eine Zeit von 0:00 bis ${end} ein.`,
    (end: string) => `Введите время от 0:00 до ${end}.`,
  ],
  groupBy: ['Group by', 'Gruppieren nach', 'Группировать по'],
  interval: ['Interval', 'Intervall', 'Интервал'],
  meanScore: ['Average score', 'Durchschnitt', 'Средний балл'],
  passRate: ['Pass rate', 'Bestehensquote', 'Доля пройденных'],
  criticalFailures: ['Critical failures', 'Kritische Fehler', 'Критические ошибки'],
  inChart: ['In chart', 'Im Diagramm', 'На графике'],
  noTeam: ['No team', 'Kein Team', 'Без команды'],
  noScores: ['No calls in this period have been evaluated.', 'In diesem Zeitraum wurden keine Anrufe bewertet.', 'За этот период нет оценённых звонков.'],
});

export const states = defineMessages({
  pending: ['Not started', 'Nicht begonnen', 'Не начата'],
  draft: ['Draft', 'Entwurf', 'Черновик'],
  overdue: ['Overdue', 'Überfällig', 'Просрочена'],
  unassigned: ['Unassigned', 'Nicht zugewiesen', 'Не назначена'],
});

/** The answers that a form does not have to define. */
export const builtInAnswers = defineMessages({
  yes: ['Yes', 'Ja', 'Да'],
  no: ['No', 'Nein', 'Нет'],
  'n/a': ['Not applicable', 'Nicht zutreffend', 'Неприменимо'],
});

export const intervals = defineMessages({
  day: ['Day', 'Tag', 'День'],
  week: ['Week', 'Woche', 'Неделя'],
  month: ['Month', 'Monat', 'Месяц'],
});

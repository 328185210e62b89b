// The texts of speech menus, slot questions and the list of what callers said that was not understood.
import { defineMessages } from '../i18n.ts';

export const slotTypes = defineMessages({
  date: ['Date', 'Datum', 'Дата'],
  time: ['Time of day', 'Uhrzeit', 'Время'],
  amount: ['Amount of money', 'Geldbetrag', 'Денежная сумма'],
  choice: ['One of several choices', 'Eine von mehreren Optionen', 'Один из вариантов'],
  text: ['Free text, such as a name', 'Freier Text, etwa ein Name', 'Любой текст, например имя'],
});

export const slotHelp = defineMessages({
  date: [
    'Callers say “next Tuesday”, or enter the day and the month with keys (in the US, the month first). The variable gets a value such as 2027-03-02.',
    'Anrufer sagen „nächsten Dienstag“ oder geben Tag und Monat ein (in den USA den Monat zuerst). Die Variable erhält einen Wert wie 2027-03-02.',
    'Абонент говорит «в следующий вторник» или набирает число и месяц (в США сначала месяц). Переменная получает значение вида 2027-03-02.',
  ],
  time: [
    'Callers say “half past two”, or enter 1430 with keys. The variable gets a value such as 14:30.',
    'Anrufer sagen „halb drei“ oder geben 1430 ein. Die Variable erhält einen Wert wie 14:30.',
    'Абонент говорит «в половине третьего» или набирает 1430. Переменная получает значение вида 14:30.',
  ],
  amount: [
    'Callers say the amount, or enter 49*90 with keys. The variable gets a value such as 49.90.',
    'Anrufer nennen den Betrag oder geben 49*90 ein. Die Variable erhält einen Wert wie 49.90.',
    'Абонент называет сумму или набирает 49*90. Переменная получает значение вида 49.90.',
  ],
  choice: [
    'Callers say a choice, or enter its number. The variable gets the choice as you write it here.',
    'Anrufer nennen eine Option oder geben ihre Nummer ein. Die Variable erhält die Option so, wie Sie sie hier schreiben.',
    'Абонент называет вариант или набирает его номер. Переменная получает вариант в том виде, в каком он записан здесь.',
  ],
  text: [
    'Free text has no keys. Without speech recognition, callers go to “No valid input”.',
    'Für freien Text gibt es keine Tasten. Ohne Spracherkennung gilt „Keine gültige Eingabe“.',
    'Текст нельзя ввести клавишами. Без распознавания речи действует «Нет верного ввода».',
  ],
});

export const dateRanges = defineMessages({
  '': ['Any day', 'Jeder Tag', 'Любой день'],
  'future': ['Today or later', 'Heute oder später', 'Сегодня или позже'],
  'past': ['Today or earlier', 'Heute oder früher', 'Сегодня или раньше'],
});

export const presetNames = defineMessages({
  cautious: ['Cautious: asks more often', 'Vorsichtig: fragt öfter nach', 'Осторожно: чаще переспрашивает'],
  balanced: ['Balanced (recommended)', 'Ausgewogen (empfohlen)', 'Сбалансированно (рекомендуется)'],
  bold: ['Bold: asks less often', 'Mutig: fragt seltener nach', 'Смело: реже переспрашивает'],
  custom: ['Your own thresholds', 'Eigene Schwellen', 'Свои пороги'],
});

export const t = defineMessages({
  needsUpgrade: [
    'This becomes available when an administrator has finished the upgrade (cordctl upgrade finish).',
    'Dies ist verfügbar, sobald ein Administrator das Upgrade abgeschlossen hat (cordctl upgrade finish).',
    'Это станет доступно, когда администратор завершит обновление (cordctl upgrade finish).',
  ],

  // Speech menus.
  phrasesHelp: [
    'Keywords, and sentences as callers say them. About 20 sentences work best.',
    'Stichwörter und Sätze, wie Anrufer sie sagen. Etwa 20 Sätze sind am besten.',
    'Ключевые слова и фразы, как их произносят абоненты. Лучше всего около 20 фраз.',
  ],
  shortPhrasesHelp: [
    (characters: number) => `Until an administrator has finished the upgrade, a phrase can have only ${characters} characters.`,
    (characters: number) => `Bis ein Administrator das Upgrade abgeschlossen hat, darf eine Formulierung nur ${characters} Zeichen haben.`,
    (characters: number) => `Пока администратор не завершил обновление, длина фразы в символах ограничена: ${characters}.`,
  ],
  matching: ['Out-of-scope examples and thresholds', 'Fremde Anliegen und Schwellen', 'Посторонние запросы и пороги'],
  outOfScopeHelp: [
    'Requests that this menu does not cover, one per line. A caller who says something similar is offered no intent.',
    'Anliegen, die dieses Menü nicht abdeckt, eines pro Zeile. Wer etwas Ähnliches sagt, bekommt keinen Intent angeboten.',
    'Запросы, которых нет в этом меню, по одному в строке. Если абонент скажет похожее, меню ничего не предложит.',
  ],
  preset: ['When the menu is unsure', 'Wenn das Menü unsicher ist', 'Когда меню не уверено'],
  presetHelp: [
    'Each intent gets a score from 0 to 100 for how close it is in meaning to what the caller said. The thresholds apply only with matching by meaning.',
    'Jeder Intent erhält 0 bis 100 Punkte dafür, wie nahe er dem Gesagten in der Bedeutung ist. Die Schwellen gelten nur bei der Erkennung nach Bedeutung.',
    'Каждое намерение получает от 0 до 100 баллов за близость по смыслу к словам абонента. Пороги действуют только при сравнении по смыслу.',
  ],
  thresholdOrder: [
    'This score must not be above the score from which the menu routes without asking.',
    'Diese Punktzahl darf nicht über der liegen, ab der das Menü ohne Rückfrage weiterleitet.',
    'Этот балл не может быть выше балла, с которого меню направляет вызов без вопроса.',
  ],

  // Slot questions.
  slotType: ['Type of answer', 'Art der Antwort', 'Тип ответа'],
  readBackHelp: [
    'The answer is read back, and stored only if the caller confirms it.',
    'Die Antwort wird wiederholt und nur gespeichert, wenn der Anrufer sie bestätigt.',
    'Ответ повторяется вслух и сохраняется, только если абонент его подтвердит.',
  ],
  choiceNumbered: [(number: number) => `Choice ${number}`, (number: number) => `Option ${number}`, (number: number) => `Вариант ${number}`],
  addChoice: ['Add choice', 'Option hinzufügen', 'Добавить вариант'],
  addChoicePrompt: ['Own confirmation question', 'Eigene Rückfrage', 'Свой вопрос для подтверждения'],
  synonyms: ['Other words for it', 'Andere Wörter dafür', 'Другие названия'],
  needsChoices: ['Add at least two choices.', 'Fügen Sie mindestens zwei Optionen hinzu.', 'Добавьте хотя бы два варианта.'],
  addKeypadPrompt: ['Add instructions for the keys', 'Hinweis zu den Tasten hinzufügen', 'Добавить подсказку о клавишах'],
  keypadPromptHelp: [
    'Callers hear this after a failed attempt, and when speech recognition does not work.',
    'Anrufer hören dies nach einem Fehlversuch und wenn die Spracherkennung nicht funktioniert.',
    'Абонент слышит это после неудачной попытки и когда распознавание речи не работает.',
  ],

  // Callers who ask for an agent.
  agentRequest: ['If a caller says “agent”', 'Wenn jemand „Mitarbeiter“ sagt', 'Если абонент скажет «оператор»'],
  automatic: ['Automatic', 'Automatisch', 'Автоматически'],
  agentRequestHelp: [
    'This applies at every question that accepts speech. “Automatic” follows the menu’s key 0, or else goes where a caller who answers nothing would go.',
    'Dies gilt bei jeder Frage mit Spracheingabe. „Automatisch“ folgt der Taste 0 des Menüs oder führt dorthin, wo ein Anrufer ohne Antwort ankäme.',
    'Действует на любом вопросе с голосовым ответом. «Автоматически» — как клавиша 0 в меню, а без неё — туда, куда попал бы промолчавший абонент.',
  ],

  // What callers said that was not understood.
  unmatched: ['Not understood', 'Nicht verstanden', 'Не распознано'],
  unmatchedHelp: [
    (days: number) => `Callers said this to the flow’s menus in the last ${days} days. Press the intent that they meant, then publish the flow.`,
    (days: number) => `Das haben Anrufer in den letzten ${days} Tagen zu den Menüs gesagt. Wählen Sie den gemeinten Intent, und veröffentlichen Sie dann den Ablauf.`,
    (days: number) => `Это говорили абоненты в меню сценария за последние ${days} дней. Нажмите нужное намерение, затем опубликуйте сценарий.`,
  ],
  nothingUnmatched: ['There is nothing to add.', 'Es gibt nichts hinzuzufügen.', 'Добавлять нечего.'],
  timesSaid: [(count: string) => `Said: ${count}`, (count: string) => `Gesagt: ${count}`, (count: string) => `Сказано раз: ${count}`],
  declined: [(intent: string) => `Declined: ${intent}`, (intent: string) => `Abgelehnt: ${intent}`, (intent: string) => `Отклонено: ${intent}`],
  outOfScope: ['Out of scope', 'Fremdes Anliegen', 'Посторонний запрос'],
  addTo: [(list: string) => `Add to: ${list}`, (list: string) => `Hinzufügen zu: ${list}`, (list: string) => `Добавить: ${list}`],
  added: [
    (sentence: string, list: string) => `“${sentence}” was added to: ${list}.`,
    (sentence: string, list: string) => `„${sentence}“ wurde hinzugefügt zu: ${list}.`,
    (sentence: string, list: string) => `Фраза «${sentence}» добавлена: ${list}.`,
  ],
  tooManyExamples: [
    'The sentence was not added, because the limit of examples has been reached. Remove one first.',
    'Der Satz wurde nicht hinzugefügt, weil die Höchstzahl an Beispielen erreicht ist. Entfernen Sie zuerst eines.',
    'Фраза не добавлена: достигнут предел числа примеров. Сначала удалите один из них.',
  ],
  showMore: [(count: string) => `Show more (${count})`, (count: string) => `Weitere anzeigen (${count})`, (count: string) => `Показать ещё (${count})`],
});

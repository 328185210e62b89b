// The texts of speech menus, slot questions and the list of what callers said that was not understood.
import { defineMessages } from '../i18n.ts';

export const slotTypes = defineMessages({
  date: ['Date', 'Datum', 'Дата', 'Fecha'],
  time: ['Time of day', 'Uhrzeit', 'Время', 'Hora del día'],
  amount: ['Amount of money', 'Geldbetrag', 'Денежная сумма', 'Importe'],
  choice: ['One of several choices', 'Eine von mehreren Optionen', 'Один из вариантов', 'Una de varias opciones'],
  text: ['Free text, such as a name', 'Freier Text, etwa ein Name', 'Любой текст, например имя', 'Texto libre, como un nombre'],
});

export const slotHelp = defineMessages({
  date: [
    'Callers say “next Tuesday”, or enter the day and the month with keys (in the US, the month first). The variable gets a value such as 2027-03-02.',
    'Anrufer sagen „nächsten Dienstag“ oder geben Tag und Monat ein (in den USA den Monat zuerst). Die Variable erhält einen Wert wie 2027-03-02.',
    'Абонент говорит «в следующий вторник» или набирает число и месяц (в США сначала месяц). Переменная получает значение вида 2027-03-02.',
    'Los llamantes dicen «el próximo martes», o marcan el día y el mes (en EE. UU., primero el mes). La variable recibe un valor como 2027-03-02.',
  ],
  time: [
    'Callers say “half past two”, or enter 1430 with keys. The variable gets a value such as 14:30.',
    'Anrufer sagen „halb drei“ oder geben 1430 ein. Die Variable erhält einen Wert wie 14:30.',
    'Абонент говорит «в половине третьего» или набирает 1430. Переменная получает значение вида 14:30.',
    'Los llamantes dicen «las dos y media», o marcan 1430. La variable recibe un valor como 14:30.',
  ],
  amount: [
    'Callers say the amount, or enter 49*90 with keys. The variable gets a value such as 49.90.',
    'Anrufer nennen den Betrag oder geben 49*90 ein. Die Variable erhält einen Wert wie 49.90.',
    'Абонент называет сумму или набирает 49*90. Переменная получает значение вида 49.90.',
    'Los llamantes dicen el importe, o marcan 49*90. La variable recibe un valor como 49.90.',
  ],
  choice: [
    'Callers say a choice, or enter its number. The variable gets the choice as you write it here.',
    'Anrufer nennen eine Option oder geben ihre Nummer ein. Die Variable erhält die Option so, wie Sie sie hier schreiben.',
    'Абонент называет вариант или набирает его номер. Переменная получает вариант в том виде, в каком он записан здесь.',
    'Los llamantes dicen una opción, o marcan su número. La variable recibe la opción tal como la escriba aquí.',
  ],
  text: [
    'Free text has no keys. Without speech recognition, callers go to “No valid input”.',
    'Für freien Text gibt es keine Tasten. Ohne Spracherkennung gilt „Keine gültige Eingabe“.',
    'Текст нельзя ввести клавишами. Без распознавания речи действует «Нет верного ввода».',
    'El texto libre no admite teclas. Sin reconocimiento de voz, los llamantes van a «Sin entrada válida».',
  ],
});

export const dateRanges = defineMessages({
  '': ['Any day', 'Jeder Tag', 'Любой день', 'Cualquier día'],
  'future': ['Today or later', 'Heute oder später', 'Сегодня или позже', 'Hoy o después'],
  'past': ['Today or earlier', 'Heute oder früher', 'Сегодня или раньше', 'Hoy o antes'],
});

export const presetNames = defineMessages({
  cautious: ['Cautious: asks more often', 'Vorsichtig: fragt öfter nach', 'Осторожно: чаще переспрашивает', 'Prudente: pregunta más'],
  balanced: ['Balanced (recommended)', 'Ausgewogen (empfohlen)', 'Сбалансированно (рекомендуется)', 'Equilibrado (recomendado)'],
  bold: ['Bold: asks less often', 'Mutig: fragt seltener nach', 'Смело: реже переспрашивает', 'Decidido: pregunta menos'],
  custom: ['Your own thresholds', 'Eigene Schwellen', 'Свои пороги', 'Umbrales propios'],
});

export const t = defineMessages({
  needsUpgrade: [
    'This becomes available when an administrator has finished the upgrade (cordctl upgrade finish).',
    'Dies ist verfügbar, sobald ein Administrator das Upgrade abgeschlossen hat (cordctl upgrade finish).',
    'Это станет доступно, когда администратор завершит обновление (cordctl upgrade finish).',
    'Estará disponible cuando un administrador finalice la actualización (cordctl upgrade finish).',
  ],

  // Speech menus.
  phrasesHelp: [
    'Keywords, and sentences as callers say them. About 20 sentences work best.',
    'Stichwörter und Sätze, wie Anrufer sie sagen. Etwa 20 Sätze sind am besten.',
    'Ключевые слова и фразы, как их произносят абоненты. Лучше всего около 20 фраз.',
    'Palabras clave y frases tal como las dicen los llamantes. Lo ideal son unas 20 frases.',
  ],
  shortPhrasesHelp: [
    (characters: number) => `Until an administrator has finished the upgrade, a phrase can have only ${characters} characters.`,
    (characters: number) => `Bis ein Administrator das Upgrade abgeschlossen hat, darf eine Formulierung nur ${characters} Zeichen haben.`,
    (characters: number) => `Пока администратор не завершил обновление, длина фразы в символах ограничена: ${characters}.`,
    (characters: number) => `Hasta que un administrador finalice la actualización, una frase solo puede tener ${characters} caracteres.`,
  ],
  matching: ['Out-of-scope examples and thresholds', 'Fremde Anliegen und Schwellen', 'Посторонние запросы и пороги', 'Ejemplos fuera de alcance y umbrales'],
  outOfScopeHelp: [
    'Requests that this menu does not cover, one per line. A caller who says something similar is offered no intent.',
    'Anliegen, die dieses Menü nicht abdeckt, eines pro Zeile. Wer etwas Ähnliches sagt, bekommt keinen Intent angeboten.',
    'Запросы, которых нет в этом меню, по одному в строке. Если абонент скажет похожее, меню ничего не предложит.',
    'Solicitudes que este menú no cubre, una por línea. A quien diga algo parecido no se le ofrece ninguna intención.',
  ],
  preset: ['When the menu is unsure', 'Wenn das Menü unsicher ist', 'Когда меню не уверено', 'Cuando el menú duda'],
  presetHelp: [
    'Each intent gets a score from 0 to 100 for how close it is in meaning to what the caller said. The thresholds apply only with matching by meaning.',
    'Jeder Intent erhält 0 bis 100 Punkte dafür, wie nahe er dem Gesagten in der Bedeutung ist. Die Schwellen gelten nur bei der Erkennung nach Bedeutung.',
    'Каждое намерение получает от 0 до 100 баллов за близость по смыслу к словам абонента. Пороги действуют только при сравнении по смыслу.',
    'Cada intención recibe una puntuación de 0 a 100 según cuánto se acerca su significado a lo que dijo el llamante. Los umbrales solo se aplican con la coincidencia por significado.',
  ],
  thresholdOrder: [
    'This score must not be above the score from which the menu routes without asking.',
    'Diese Punktzahl darf nicht über der liegen, ab der das Menü ohne Rückfrage weiterleitet.',
    'Этот балл не может быть выше балла, с которого меню направляет вызов без вопроса.',
    'Esta puntuación no debe superar aquella desde la que el menú enruta sin preguntar.',
  ],

  // Slot questions.
  slotType: ['Type of answer', 'Art der Antwort', 'Тип ответа', 'Tipo de respuesta'],
  readBackHelp: [
    'The answer is read back, and stored only if the caller confirms it.',
    'Die Antwort wird wiederholt und nur gespeichert, wenn der Anrufer sie bestätigt.',
    'Ответ повторяется вслух и сохраняется, только если абонент его подтвердит.',
    'La respuesta se repite al llamante y solo se guarda si la confirma.',
  ],
  choiceNumbered: [(number: number) => `Choice ${number}`, (number: number) => `Option ${number}`, (number: number) => `Вариант ${number}`, (number: number) => `Opción ${number}`],
  addChoice: ['Add choice', 'Option hinzufügen', 'Добавить вариант', 'Agregar opción'],
  addChoicePrompt: ['Own confirmation question', 'Eigene Rückfrage', 'Свой вопрос для подтверждения', 'Pregunta de confirmación propia'],
  synonyms: ['Other words for it', 'Andere Wörter dafür', 'Другие названия', 'Otras formas de decirlo'],
  needsChoices: ['Add at least two choices.', 'Fügen Sie mindestens zwei Optionen hinzu.', 'Добавьте хотя бы два варианта.', 'Agregue al menos dos opciones.'],
  addKeypadPrompt: ['Add instructions for the keys', 'Hinweis zu den Tasten hinzufügen', 'Добавить подсказку о клавишах', 'Agregar instrucciones para las teclas'],
  keypadPromptHelp: [
    'Callers hear this after a failed attempt, and when speech recognition does not work.',
    'Anrufer hören dies nach einem Fehlversuch und wenn die Spracherkennung nicht funktioniert.',
    'Абонент слышит это после неудачной попытки и когда распознавание речи не работает.',
    'Los llamantes las oyen tras un intento fallido y cuando el reconocimiento de voz no funciona.',
  ],

  // Callers who ask for an agent.
  agentRequest: ['If a caller says “agent”', 'Wenn jemand „Mitarbeiter“ sagt', 'Если абонент скажет «оператор»', 'Si un llamante dice «agente»'],
  automatic: ['Automatic', 'Automatisch', 'Автоматически', 'Automático'],
  agentRequestHelp: [
    'This applies at every question that accepts speech. “Automatic” follows the menu’s key 0, or else goes where a caller who answers nothing would go.',
    'Dies gilt bei jeder Frage mit Spracheingabe. „Automatisch“ folgt der Taste 0 des Menüs oder führt dorthin, wo ein Anrufer ohne Antwort ankäme.',
    'Действует на любом вопросе с голосовым ответом. «Автоматически» — как клавиша 0 в меню, а без неё — туда, куда попал бы промолчавший абонент.',
    'Se aplica en cada pregunta que acepta voz. «Automático» sigue la tecla 0 del menú o, si no la hay, va adonde iría un llamante que no responde.',
  ],

  // What callers said that was not understood.
  unmatched: ['Not understood', 'Nicht verstanden', 'Не распознано', 'No entendido'],
  unmatchedHelp: [
    (days: number) => `Callers said this to the flow’s menus in the last ${days} days. Press the intent that they meant, then publish the flow.`,
    (days: number) => `Das haben Anrufer in den letzten ${days} Tagen zu den Menüs gesagt. Wählen Sie den gemeinten Intent, und veröffentlichen Sie dann den Ablauf.`,
    (days: number) => `Это говорили абоненты в меню сценария за последние ${days} дней. Нажмите нужное намерение, затем опубликуйте сценарий.`,
    (days: number) => `Los llamantes dijeron esto a los menús del flujo en los últimos ${days} días. Haga clic en la intención a la que se referían y publique el flujo.`,
  ],
  nothingUnmatched: ['There is nothing to add.', 'Es gibt nichts hinzuzufügen.', 'Добавлять нечего.', 'No hay nada que agregar.'],
  timesSaid: [(count: string) => `Said: ${count}`, (count: string) => `Gesagt: ${count}`, (count: string) => `Сказано раз: ${count}`, (count: string) => `Veces: ${count}`],
  declined: [
    (intent: string) => `Declined: ${intent}`,
    (intent: string) => `Abgelehnt: ${intent}`,
    (intent: string) => `Отклонено: ${intent}`,
    (intent: string) => `Rechazada: ${intent}`,
  ],
  outOfScope: ['Out of scope', 'Fremdes Anliegen', 'Посторонний запрос', 'Fuera de alcance'],
  addTo: [(list: string) => `Add to: ${list}`, (list: string) => `Hinzufügen zu: ${list}`, (list: string) => `Добавить: ${list}`, (list: string) => `Agregar a: ${list}`],
  added: [
    (sentence: string, list: string) => `“${sentence}” was added to: ${list}.`,
    (sentence: string, list: string) => `„${sentence}“ wurde hinzugefügt zu: ${list}.`,
    (sentence: string, list: string) => `Фраза «${sentence}» добавлена: ${list}.`,
    (sentence: string, list: string) => `Se agregó «${sentence}» a: ${list}.`,
  ],
  tooManyExamples: [
    'The sentence was not added, because the limit of examples has been reached. Remove one first.',
    'Der Satz wurde nicht hinzugefügt, weil die Höchstzahl an Beispielen erreicht ist. Entfernen Sie zuerst eines.',
    'Фраза не добавлена: достигнут предел числа примеров. Сначала удалите один из них.',
    'No se agregó la frase porque se alcanzó el límite de ejemplos. Quite uno primero.',
  ],
  showMore: [
    (count: string) => `Show more (${count})`,
    (count: string) => `Weitere anzeigen (${count})`,
    (count: string) => `Показать ещё (${count})`,
    (count: string) => `Mostrar más (${count})`,
  ],
});

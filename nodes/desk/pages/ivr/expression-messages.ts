import { defineMessages } from '../i18n.ts';

export const operatorNames = defineMessages({
  '==': ['is the text', 'ist der Text', 'равна тексту', 'es el texto'],
  '!=': ['is not the text', 'ist nicht der Text', 'не равна тексту', 'no es el texto'],
  'startsWith': ['begins with', 'beginnt mit', 'начинается с', 'empieza por'],
  'endsWith': ['ends with', 'endet mit', 'заканчивается на', 'termina en'],
  'contains': ['contains', 'enthält', 'содержит', 'contiene'],
  'lowerAscii().contains': ['contains (A–Z in any case)', 'enthält (A–Z groß oder klein)', 'содержит (A–Z в любом регистре)', 'contiene (A–Z en mayúscula o minúscula)'],
  '>': ['is more than', 'ist größer als', 'больше', 'es mayor que'],
  '>=': ['is at least', 'ist mindestens', 'не меньше', 'es al menos'],
  '<': ['is less than', 'ist kleiner als', 'меньше', 'es menor que'],
  '<=': ['is at most', 'ist höchstens', 'не больше', 'es como máximo'],
});

export const sourceNames = defineMessages({
  'channel': ['Channel', 'Kanal', 'Канал', 'Canal'],
  'message.subject': ['Subject of the e-mail', 'Betreff der E-Mail', 'Тема письма', 'Asunto del correo'],
  'message.from': ['Sender', 'Absender', 'Отправитель', 'Remitente'],
  'message.text': ['Text of the first message', 'Text der ersten Nachricht', 'Текст первого сообщения', 'Texto del primer mensaje'],
  'form': ['Answer in the chat’s form', 'Antwort im Chat-Formular', 'Ответ в форме чата', 'Respuesta del formulario del chat'],
});

export const t = defineMessages({
  compareVariable: ['Compare a variable, the channel or the message', 'Variable, Kanal oder Nachricht vergleichen', 'Сравнение переменной, канала или сообщения', 'Comparar una variable, el canal o el mensaje'],
  source: ['What to compare', 'Was verglichen wird', 'Что сравнивать', 'Qué comparar'],
  question: ['Question', 'Frage', 'Вопрос', 'Pregunta'],
  variable: ['Variable', 'Variable', 'Переменная', 'Variable'],
  operator: ['Comparison', 'Vergleich', 'Сравнение', 'Comparación'],
  value: ['Value', 'Wert', 'Значение', 'Valor'],
  computedDestinations: ['Named by an expression', 'Per Ausdruck bestimmt', 'По выражению', 'Según una expresión'],
  computed: [
    (action: string) => `${action} (expression)`,
    (action: string) => `${action} (Ausdruck)`,
    (action: string) => `${action} (выражение)`,
    (action: string) => `${action} (expresión)`,
  ],
  share: [
    (percent: string) => `${percent}% of calls`,
    (percent: string) => `${percent} % der Anrufe`,
    (percent: string) => `${percent} % звонков`,
    (percent: string) => `${percent} % de las llamadas`,
  ],
  addShare: ['Add a share', 'Anteil hinzufügen', 'Добавить долю', 'Agregar un porcentaje'],
  splitHelp: [
    'The remaining calls continue with the next step.',
    'Die übrigen Anrufe gehen zum nächsten Schritt.',
    'Остальные звонки переходят к следующему шагу.',
    'Las demás llamadas continúan con el paso siguiente.',
  ],
  splitTotal: [
    'The shares must add up to between 1 and 100 percent.',
    'Die Anteile müssen zusammen 1 bis 100 Prozent ergeben.',
    'Сумма долей должна быть от 1 до 100 процентов.',
    'Los porcentajes deben sumar entre 1 y 100.',
  ],
  returnHelp: [
    'The flow that called this one continues with its next step.',
    'Der aufrufende Ablauf fährt mit seinem nächsten Schritt fort.',
    'Вызвавший сценарий продолжается со следующего шага.',
    'El flujo que llamó a este continúa con su paso siguiente.',
  ],
});

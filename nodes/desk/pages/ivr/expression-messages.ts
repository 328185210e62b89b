import { defineMessages } from '../i18n.ts';

export const operatorNames = defineMessages({
  '==': ['is the text', 'ist der Text', 'равна тексту', 'es el texto'],
  '!=': ['is not the text', 'ist nicht der Text', 'не равна тексту', 'no es el texto'],
  'startsWith': ['begins with', 'beginnt mit', 'начинается с', 'empieza por'],
  '>': ['is more than', 'ist größer als', 'больше', 'es mayor que'],
  '>=': ['is at least', 'ist mindestens', 'не меньше', 'es al menos'],
  '<': ['is less than', 'ist kleiner als', 'меньше', 'es menor que'],
  '<=': ['is at most', 'ist höchstens', 'не больше', 'es como máximo'],
});

export const t = defineMessages({
  compareVariable: ['Compare a variable', 'Variable vergleichen', 'Сравнение переменной', 'Comparar una variable'],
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

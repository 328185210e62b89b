import { defineMessages } from '../i18n.ts';

export const operatorNames = defineMessages({
  '==': ['is the text', 'ist der Text', 'равна тексту'],
  '!=': ['is not the text', 'ist nicht der Text', 'не равна тексту'],
  'startsWith': ['begins with', 'beginnt mit', 'начинается с'],
  '>': ['is more than', 'ist größer als', 'больше'],
  '>=': ['is at least', 'ist mindestens', 'не меньше'],
  '<': ['is less than', 'ist kleiner als', 'меньше'],
  '<=': ['is at most', 'ist höchstens', 'не больше'],
});

export const t = defineMessages({
  compareVariable: ['Compare a variable', 'Variable vergleichen', 'Сравнение переменной'],
  variable: ['Variable', 'Variable', 'Переменная'],
  operator: ['Comparison', 'Vergleich', 'Сравнение'],
  value: ['Value', 'Wert', 'Значение'],
  computedDestinations: ['Named by an expression', 'Per Ausdruck bestimmt', 'По выражению'],
  computed: [(action: string) => `${action} (expression)`, (action: string) => `${action} (Ausdruck)`, (action: string) => `${action} (выражение)`],
  share: [(percent: string) => `${percent}% of calls`, (percent: string) => `${percent} % der Anrufe`, (percent: string) => `${percent} % звонков`],
  addShare: ['Add a share', 'Anteil hinzufügen', 'Добавить долю'],
  splitHelp: ['The remaining calls continue with the next step.', 'Die übrigen Anrufe gehen zum nächsten Schritt.', 'Остальные звонки переходят к следующему шагу.'],
  splitTotal: ['The shares must add up to between 1 and 100 percent.', 'Die Anteile müssen zusammen 1 bis 100 Prozent ergeben.', 'Сумма долей должна быть от 1 до 100 процентов.'],
  returnHelp: [
    'The flow that called this one continues with its next step.',
    'Der aufrufende Ablauf fährt mit seinem nächsten Schritt fort.',
    'Вызвавший сценарий продолжается со следующего шага.',
  ],
});

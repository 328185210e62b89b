// The texts of the overview, and those of FCR and CSAT in the performance report. The definitions follow docs/contact-reports.md.
import { defineMessages } from '../i18n.ts';

export const contactMetrics = defineMessages({
  queue: ['By queue', 'Nach Warteschlange', 'По очередям'],
  agent: ['By agent', 'Nach Agent', 'По операторам'],
  team: ['By team', 'Nach Team', 'По командам'],
  day: ['By day', 'Nach Tag', 'По дням'],
  callsPerDay: ['Calls per day', 'Anrufe pro Tag', 'Звонки по дням'],
  resolutionPerDay: ['Resolution per day', 'Lösungsquote pro Tag', 'Решение обращений по дням'],
  attribution: [
    'A transferred call counts for each queue and each agent that it reached. Calls that reached none are not in this table.',
    'Ein weitergeleiteter Anruf zählt für jede erreichte Warteschlange und jeden erreichten Agenten. Anrufe, die nichts davon erreichten, fehlen in dieser Tabelle.',
    'Переведённый звонок учитывается в каждой очереди и у каждого оператора, до которых он дошёл. Остальные звонки в таблицу не входят.',
  ],
  calls: ['Inbound calls', 'Eingehende Anrufe', 'Входящие звонки'],
  callsDefinition: ['Inbound calls that started in the period and have ended.', 'Beendete eingehende Anrufe, die im Zeitraum begonnen haben.', 'Завершённые входящие звонки, начатые в этом периоде.'],
  fcr: ['FCR', 'FCR', 'FCR'],
  fcrDefinition: [
    'First-contact resolution: the share of first answered calls after which the caller did not call again within seven days. It can still fall for seven days.',
    'Erstlösungsquote: Anteil der ersten angenommenen Anrufe, nach denen der Anrufer nicht innerhalb von sieben Tagen erneut anrief. Sie kann noch sieben Tage lang sinken.',
    'Решение с первого обращения: доля первых принятых звонков, после которых абонент не перезвонил в течение семи дней. Показатель может снижаться ещё семь дней.',
  ],
  firstResponse: ['First response time', 'Erstreaktionszeit', 'Время первого ответа'],
  firstResponseDefinition: [
    'The average time from a call’s arrival until the first agent is connected, including IVR and callback waits.',
    'Durchschnittliche Zeit vom Eingang eines Anrufs bis zur Verbindung mit dem ersten Agenten, einschließlich IVR und Warten auf einen Rückruf.',
    'Среднее время от поступления звонка до соединения с первым оператором, включая IVR и ожидание обратного звонка.',
  ],
  repeatCallers: ['Repeat callers', 'Wiederanrufer', 'Повторные абоненты'],
  repeatCallersDefinition: [
    'Callers who called a second time within seven days. Withheld numbers are excluded.',
    'Anrufer, die innerhalb von sieben Tagen ein zweites Mal angerufen haben. Unterdrückte Nummern zählen nicht.',
    'Абоненты, позвонившие второй раз в течение семи дней. Скрытые номера не учитываются.',
  ],
  repeatRate: ['Repeat call rate', 'Wiederanrufquote', 'Доля повторных'],
  repeatRateDefinition: [
    'Calls within seven days of the same caller’s previous call, as a percentage of calls with a phone number.',
    'Anteil der Anrufe mit Rufnummer, die innerhalb von sieben Tagen auf einen Anruf desselben Anrufers folgten.',
    'Доля звонков с известным номером, поступивших в течение семи дней после предыдущего звонка того же абонента.',
  ],
  csat: ['CSAT', 'CSAT', 'CSAT'],
  csatDefinition: [
    'Customer satisfaction: the average score of post-call surveys.',
    'Kundenzufriedenheit: durchschnittliche Bewertung in Umfragen nach dem Anruf.',
    'Удовлетворённость клиентов: средняя оценка в опросах после звонка.',
  ],
  responses: ['Survey responses', 'Bewertungen', 'Оценок'],
});

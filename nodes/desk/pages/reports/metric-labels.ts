// The titles and definitions of the statistics. The titles come from the catalogue that e-mailed reports use too.
import de from '../../../shared/translations/de.json' with { type: 'json' };
import en from '../../../shared/translations/en.json' with { type: 'json' };
import ru from '../../../shared/translations/ru.json' with { type: 'json' };
import { defineMessages, inUserLanguage } from '../i18n.ts';
import type { MetricName, Subject } from './metrics.ts';

const catalogue = inUserLanguage([en, de, ru]);

export const subjectTitles: Record<Subject, string> = catalogue.subjects;
export const metricTitles: Record<MetricName, string> = catalogue.columns;
export const totalTitle = catalogue.all;
export const secondsUnit = catalogue.seconds;

export const metricDefinitions: Record<MetricName, string> = defineMessages({
  offered: [
    'Visits to a queue, which are the sum of all outcomes. A transfer to a second queue is a second visit. Calls outside business hours are not included.',
    'Eintritte in eine Warteschlange, also die Summe aller Ausgänge. Eine Weiterleitung in eine zweite Warteschlange zählt erneut. Anrufe außerhalb der Geschäftszeiten zählen nicht.',
    'Поступления в очередь, то есть сумма всех исходов. Перевод в другую очередь учитывается ещё раз. Звонки в нерабочее время не учитываются.',
  ],
  answered: ['Calls answered by an agent.', 'Von einem Agenten angenommene Anrufe.', 'Звонки, на которые ответил оператор.'],
  abandoned: [
    'Calls whose caller hung up while waiting in a queue, also after a transfer. Short abandons are included.',
    'Anrufe, bei denen der Anrufer in einer Warteschlange aufgelegt hat, auch nach einer Weiterleitung. Kurzaufleger zählen mit.',
    'Звонки, в которых абонент положил трубку в очереди, в том числе после перевода. Короткие сбросы учитываются.',
  ],
  abandonment: [
    'Abandoned calls as a percentage of offered calls, without short abandons, forwarded calls, consultations and cancelled transfers.',
    'Anteil der abgebrochenen an den angebotenen Anrufen, ohne Kurzaufleger, Umleitungen, Rückfragen und zurückgenommene Weiterleitungen.',
    'Доля потерянных звонков среди поступивших без коротких сбросов, переадресаций, консультаций и отменённых переводов.',
  ],
  service_level: [
    'Percentage of offered calls answered within the queue’s target time. Your contact centre’s settings say how short abandons, overflow, voicemail and callbacks count.',
    'Anteil der angebotenen Anrufe, die innerhalb der Zielzeit angenommen wurden. Die Einstellungen des Centers bestimmen, wie Kurzaufleger, Überlauf, Voicemail und Rückrufe zählen.',
    'Доля поступивших звонков, принятых за целевое время (SL). Учёт коротких сбросов, перенаправлений, голосовой почты и обратных звонков задаётся в настройках центра.',
  ],
  asa: [
    'Average speed of answer: the average wait time of answered calls.',
    'Average Speed of Answer: durchschnittliche Wartezeit der angenommenen Anrufe.',
    'Средняя скорость ответа: среднее время ожидания в принятых звонках.',
  ],
  aht: [
    'Average handle time: talk, hold, consultation and wrap-up time per handled contact.',
    'Durchschnittliche Bearbeitungszeit: Gesprächs-, Halte-, Rückfrage- und Nachbearbeitungszeit je bearbeitetem Kontakt.',
    'Среднее время обработки: разговор, удержание, консультации и постобработка на одно обработанное обращение.',
  ],
  talk: [
    'Time spent talking to callers, excluding hold time.',
    'Zeit im Gespräch mit Anrufern, ohne Haltezeit.',
    'Время разговоров с абонентами без учёта удержания.',
  ],
  hold: ['Time that callers spent on hold.', 'Zeit, in der Anrufer gehalten wurden.', 'Время, которое абоненты провели на удержании.'],
  wrap_up: ['Time spent on after-call work (ACW).', 'Zeit für die Nachbearbeitung nach dem Gespräch (ACW).', 'Время поствызывной обработки (ACW).'],
  signed_in: ['Time logged in, including breaks.', 'Angemeldete Zeit einschließlich Pausen.', 'Время в системе, включая перерывы.'],
  occupancy: [
    'Talk, hold, consult and wrap-up time as a percentage of logged-in time, excluding breaks. Time with several contacts counts once.',
    'Anteil von Gespräch, Halten, Rückfrage und Nachbearbeitung an der Anmeldezeit ohne Pausen. Zeit mit mehreren Kontakten zählt einmal.',
    'Доля разговоров, удержания, консультаций и постобработки во времени в системе без перерывов. Время с несколькими обращениями учитывается один раз.',
  ],
  missed: [
    'Calls that the agent declined or did not answer.',
    'Anrufe, die der Agent abgelehnt oder nicht angenommen hat.',
    'Звонки, которые оператор отклонил или не принял.',
  ],
  made: [
    'Calls dialled by the agent, including internal calls.',
    'Vom Agenten gewählte Anrufe, einschließlich interner Anrufe.',
    'Звонки, сделанные оператором, включая внутренние.',
  ],
  first_reply: [
    'The average time from a customer’s first message to the first reply. Automatic replies do not count.',
    'Durchschnittliche Zeit von der ersten Nachricht eines Kunden bis zur ersten Antwort. Automatische Antworten zählen nicht.',
    'Среднее время от первого сообщения клиента до первого ответа. Автоответы не учитываются.',
  ],
  messages_received: ['Messages from customers in chat, SMS and e-mail.', 'Nachrichten von Kunden per Chat, SMS und E-Mail.', 'Сообщения клиентов в чате, SMS и эл. почте.'],
  messages_sent: [
    'Replies to customers, without internal notes and automatic replies.',
    'Antworten an Kunden, ohne interne Notizen und automatische Antworten.',
    'Ответы клиентам без внутренних заметок и автоответов.',
  ],
  moved: [
    'Calls that went on waiting in another queue. A total of several queues counts them only where their wait ended.',
    'Anrufe, die in einer anderen Warteschlange weiter gewartet haben. Eine Summe mehrerer Warteschlangen zählt sie nur dort, wo das Warten endete.',
    'Звонки, продолжившие ожидание в другой очереди. В итоге по нескольким очередям они учитываются только там, где ожидание закончилось.',
  ],
  overflowed: [
    'Calls that overflowed to a phone number, an agent or an IVR flow.',
    'Anrufe, die zu einer Rufnummer, einem Agenten oder einem IVR-Ablauf übergelaufen sind.',
    'Звонки, перенаправленные на номер, оператора или в IVR.',
  ],
  voicemail: ['Calls that the queue sent to voicemail.', 'Anrufe, die die Warteschlange an die Voicemail geleitet hat.', 'Звонки, направленные очередью в голосовую почту.'],
  callbacks: ['Callers who requested a callback.', 'Anrufer, die einen Rückruf angefordert haben.', 'Абоненты, заказавшие обратный звонок.'],
  forwarded: [
    'Calls that an agent’s own call forwarding sent elsewhere, such as to a mobile.',
    'Anrufe, die die Rufumleitung eines Agenten weitergeschickt hat, etwa an ein Mobiltelefon.',
    'Звонки, переадресованные оператором, например на мобильный телефон.',
  ],
  consulted: [
    'Calls in which a member of the queue only advised an agent.',
    'Anrufe, bei denen ein Mitglied der Warteschlange nur einen Agenten beraten hat.',
    'Звонки, в которых участник очереди только проконсультировал оператора.',
  ],
  cancelled: [
    'Warm transfers that the agent gave up before anybody answered.',
    'Weiterleitungen mit Rückfrage, die der Agent vor der Annahme zurückgenommen hat.',
    'Переводы с консультацией, отменённые оператором до ответа.',
  ],
  refused: [
    'Calls that the open queue turned away, for example because it was full.',
    'Anrufe, die die geöffnete Warteschlange abgewiesen hat, etwa weil sie voll war.',
    'Звонки, отклонённые открытой очередью, например из-за переполнения.',
  ],
  failed: ['Calls that a technical failure ended in the queue.', 'Anrufe, die ein technischer Fehler in der Warteschlange beendet hat.', 'Звонки, прерванные в очереди техническим сбоем.'],
  waiting: [
    'Callers who are still waiting. Only live statistics have them.',
    'Anrufer, die noch warten. Nur die Live-Statistik enthält sie.',
    'Абоненты, которые ещё ожидают. Они есть только в текущей статистике.',
  ],
  closed: [
    'Calls outside business hours that got neither an agent nor a callback. They do not count as offered.',
    'Anrufe außerhalb der Geschäftszeiten ohne Agent und ohne Rückruf. Sie zählen nicht als angeboten.',
    'Звонки в нерабочее время без ответа и без обратного звонка. Они не входят в поступившие.',
  ],
  short_abandons: [
    'Abandoned calls whose caller hung up within the first seconds.',
    'Abgebrochene Anrufe, bei denen der Anrufer in den ersten Sekunden aufgelegt hat.',
    'Потерянные звонки, сброшенные в первые секунды.',
  ],
  ended_in_ivr: [
    'Calls that ended in an IVR flow or in voicemail without entering a queue. They do not lower the service level.',
    'Anrufe, die in einem IVR-Ablauf oder in der Voicemail endeten, ohne eine Warteschlange zu erreichen. Sie senken das Servicelevel nicht.',
    'Звонки, завершённые в IVR или голосовой почте без попадания в очередь. Они не снижают уровень сервиса.',
  ],
  goal: [
    'The queue’s current service level goal. For several queues, it is the mean of their goals, weighted by their calls.',
    'Das aktuelle Servicelevel-Ziel der Warteschlange. Bei mehreren ist es das nach Anrufen gewichtete Mittel.',
    'Текущая цель очереди по уровню сервиса. Для нескольких очередей — среднее, взвешенное по звонкам.',
  ],
  callbacks_answered: [
    'Callbacks that connected the customer with an agent.',
    'Rückrufe, die den Kunden mit einem Agenten verbunden haben.',
    'Обратные звонки, соединившие клиента с оператором.',
  ],
  callback_wait: [
    'The average time from the request of a callback until an agent was connected.',
    'Durchschnittliche Zeit von der Anforderung eines Rückrufs bis zur Verbindung mit einem Agenten.',
    'Среднее время от заказа обратного звонка до соединения с оператором.',
  ],
  handled: [
    'Conversations with customers, and consultations, that ended in the period.',
    'Im Zeitraum beendete Kundengespräche und Rückfragen.',
    'Разговоры с клиентами и консультации, завершённые за период.',
  ],
  consult: [
    'Time spent advising colleagues, and in the briefings of warm transfers.',
    'Zeit für die Beratung von Kollegen und für Übergaben bei Weiterleitungen.',
    'Время консультаций для коллег и передачи дел при переводах.',
  ],
  consultations: [
    'The handled contacts in which the agent only advised a colleague.',
    'Bearbeitete Kontakte, bei denen der Agent nur einen Kollegen beraten hat.',
    'Обращения, в которых оператор только консультировал коллегу.',
  ],
  transfers_in: [
    'For a queue, the calls that agents transferred to it or consulted it about. For an agent, the calls that a colleague handed over directly, and not through the queue.',
    'Für eine Warteschlange die Anrufe, die Agenten dorthin weitergeleitet oder dort zur Rückfrage gestellt haben. Für einen Agenten die Anrufe, die ein Kollege direkt und nicht über die Warteschlange übergeben hat.',
    'Для очереди — звонки, которые операторы перевели в неё или по которым консультировались. Для оператора — звонки, переданные коллегой напрямую, а не через очередь.',
  ],
  transfers_out: ['Calls transferred away.', 'Weitergeleitete Anrufe.', 'Звонки, переведённые другим.'],
  outbound: ['Answered calls that the agent placed to external numbers.', 'Angenommene Anrufe des Agenten an externe Rufnummern.', 'Принятые звонки оператора на внешние номера.'],
  outbound_time: [
    'Talk and hold time of the calls to external numbers.',
    'Gesprächs- und Haltezeit der Anrufe an externe Rufnummern.',
    'Время разговора и удержания в звонках на внешние номера.',
  ],
  internal_time: ['Time in calls with colleagues.', 'Zeit in Gesprächen mit Kollegen.', 'Время разговоров с коллегами.'],
  state_not_ready: [
    'The part of the logged-in time spent not ready, such as on breaks.',
    'Der Teil der Anmeldezeit im Status „Nicht bereit“, etwa in Pausen.',
    'Часть времени в системе в статусе «Не готов», например на перерывах.',
  ],
  state_ready: [
    'The part of the logged-in time spent waiting for a call.',
    'Der Teil der Anmeldezeit, in dem der Agent auf einen Anruf wartete.',
    'Часть времени в системе в ожидании звонка.',
  ],
  state_ringing: [
    'The part of the logged-in time in which a call was being offered.',
    'Der Teil der Anmeldezeit, in dem ein Anruf angeboten wurde.',
    'Часть времени в системе, когда оператору поступал вызов.',
  ],
  state_talking: [
    'The part of the logged-in time spent talking, in calls of any kind.',
    'Der Teil der Anmeldezeit in Gesprächen jeder Art.',
    'Часть времени в системе в любых разговорах.',
  ],
  state_held: ['The part of the logged-in time with a call on hold.', 'Der Teil der Anmeldezeit mit einem gehaltenen Anruf.', 'Часть времени в системе со звонком на удержании.'],
  state_consulting: ['The part of the logged-in time spent in consultations.', 'Der Teil der Anmeldezeit in Rückfragen.', 'Часть времени в системе в консультациях.'],
  state_wrap_up: ['The part of the logged-in time spent in wrap-up.', 'Der Teil der Anmeldezeit in der Nachbearbeitung.', 'Часть времени в системе в постобработке.'],
  state_other: [
    'The part of the logged-in time spent on calls, in a report of another channel.',
    'Der Teil der Anmeldezeit in Anrufen, im Bericht eines anderen Kanals.',
    'Часть времени в системе в звонках — в отчёте по другому каналу.',
  ],
  calls: [
    'Inbound calls that started in the period and have ended. Each counts once, for its last queue.',
    'Beendete eingehende Anrufe, die im Zeitraum begonnen haben. Jeder zählt einmal, für seine letzte Warteschlange.',
    'Завершённые входящие звонки, начатые в этом периоде. Каждый учитывается один раз, в последней очереди.',
  ],
  calls_answered: [
    'Inbound calls in which an agent talked. A transferred call counts once, for the queue in which it was first answered.',
    'Eingehende Anrufe, in denen ein Agent gesprochen hat. Ein weitergeleiteter Anruf zählt einmal, für die Warteschlange der ersten Annahme.',
    'Входящие звонки, в которых говорил оператор. Переведённый звонок учитывается один раз, в очереди, где на него впервые ответили.',
  ],
  fcr: [
    'First-contact resolution: the share of first answered calls after which the caller did not call again within seven days. It can still fall for seven days.',
    'Erstlösungsquote: Anteil der ersten angenommenen Anrufe, nach denen der Anrufer nicht innerhalb von sieben Tagen erneut anrief. Sie kann noch sieben Tage lang sinken.',
    'Решение с первого обращения: доля первых принятых звонков, после которых абонент не перезвонил в течение семи дней. Показатель может снижаться ещё семь дней.',
  ],
  first_response: [
    'The average time from a call’s arrival until the first agent is connected, including IVR and callback waits.',
    'Durchschnittliche Zeit vom Eingang eines Anrufs bis zur Verbindung mit dem ersten Agenten, einschließlich IVR und Warten auf einen Rückruf.',
    'Среднее время от поступления звонка до соединения с первым оператором, включая IVR и ожидание обратного звонка.',
  ],
  repeat_callers: [
    'Callers who called a second time within seven days. Withheld numbers are excluded.',
    'Anrufer, die innerhalb von sieben Tagen ein zweites Mal angerufen haben. Unterdrückte Nummern zählen nicht.',
    'Абоненты, позвонившие второй раз в течение семи дней. Скрытые номера не учитываются.',
  ],
  repeat_rate: [
    'Calls within seven days of the same caller’s previous call, as a percentage of calls with a phone number.',
    'Anteil der Anrufe mit Rufnummer, die innerhalb von sieben Tagen auf einen Anruf desselben Anrufers folgten.',
    'Доля звонков с известным номером, поступивших в течение семи дней после предыдущего звонка того же абонента.',
  ],
  csat: [
    'Customer satisfaction: the average score of post-call surveys.',
    'Kundenzufriedenheit: durchschnittliche Bewertung in Umfragen nach dem Anruf.',
    'Удовлетворённость клиентов: средняя оценка в опросах после звонка.',
  ],
  csat_responses: ['The number of scores that customers gave.', 'Die Anzahl der Bewertungen von Kunden.', 'Количество оценок, поставленных клиентами.'],
});

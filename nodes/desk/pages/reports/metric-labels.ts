// The titles and definitions of the statistics. The titles come from the catalogue that e-mailed reports use too.
import de from '../../../shared/translations/de.json' with { type: 'json' };
import en from '../../../shared/translations/en.json' with { type: 'json' };
import es from '../../../shared/translations/es.json' with { type: 'json' };
import ru from '../../../shared/translations/ru.json' with { type: 'json' };
import { defineMessages, inUserLanguage } from '../i18n.ts';
import type { MetricName, Subject } from './metrics.ts';

const catalogue = inUserLanguage([en, de, ru, es]);

export const subjectTitles: Record<Subject, string> = catalogue.subjects;
export const metricTitles: Record<MetricName, string> = catalogue.columns;
export const totalTitle = catalogue.all;
export const secondsUnit = catalogue.seconds;

export const metricDefinitions: Record<MetricName, string> = defineMessages({
  offered: [
    'Visits to a queue, which are the sum of all outcomes. A transfer to a second queue is a second visit. Calls outside business hours are not included.',
    'Eintritte in eine Warteschlange, also die Summe aller Ausgänge. Eine Weiterleitung in eine zweite Warteschlange zählt erneut. Anrufe außerhalb der Geschäftszeiten zählen nicht.',
    'Поступления в очередь, то есть сумма всех исходов. Перевод в другую очередь учитывается ещё раз. Звонки в нерабочее время не учитываются.',
    'Entradas en una cola, que son la suma de todos los resultados. Una transferencia a una segunda cola es una segunda entrada. No incluye las llamadas fuera del horario de atención.',
  ],
  answered: ['Calls answered by an agent.', 'Von einem Agenten angenommene Anrufe.', 'Звонки, на которые ответил оператор.', 'Llamadas que atendió un agente.'],
  abandoned: [
    'Calls whose caller hung up while waiting in a queue, also after a transfer. Short abandons are included.',
    'Anrufe, bei denen der Anrufer in einer Warteschlange aufgelegt hat, auch nach einer Weiterleitung. Kurzaufleger zählen mit.',
    'Звонки, в которых абонент положил трубку в очереди, в том числе после перевода. Короткие сбросы учитываются.',
    'Llamadas cuyo llamante colgó mientras esperaba en una cola, también tras una transferencia. Incluye los abandonos cortos.',
  ],
  abandonment: [
    'Abandoned calls as a percentage of offered calls, without short abandons, forwarded calls, consultations and cancelled transfers.',
    'Anteil der abgebrochenen an den angebotenen Anrufen, ohne Kurzaufleger, Umleitungen, Rückfragen und zurückgenommene Weiterleitungen.',
    'Доля потерянных звонков среди поступивших без коротких сбросов, переадресаций, консультаций и отменённых переводов.',
    'Llamadas abandonadas como porcentaje de las ofrecidas, sin abandonos cortos, llamadas desviadas, consultas ni transferencias canceladas.',
  ],
  service_level: [
    'Percentage of offered calls answered within the queue’s target time. Your contact centre’s settings say how short abandons, overflow, voicemail and callbacks count.',
    'Anteil der angebotenen Anrufe, die innerhalb der Zielzeit angenommen wurden. Die Einstellungen des Centers bestimmen, wie Kurzaufleger, Überlauf, Voicemail und Rückrufe zählen.',
    'Доля поступивших звонков, принятых за целевое время (SL). Учёт коротких сбросов, перенаправлений, голосовой почты и обратных звонков задаётся в настройках центра.',
    'Porcentaje de las llamadas ofrecidas que se atendieron dentro del tiempo objetivo de la cola. Los ajustes de su centro de contacto indican cómo cuentan los abandonos cortos, el desborde, el buzón de voz y las devoluciones de llamada.',
  ],
  asa: [
    'Average speed of answer: the average wait time of answered calls.',
    'Average Speed of Answer: durchschnittliche Wartezeit der angenommenen Anrufe.',
    'Средняя скорость ответа: среднее время ожидания в принятых звонках.',
    'Velocidad media de respuesta: el tiempo medio de espera de las llamadas atendidas.',
  ],
  aht: [
    'Average handle time: talk, hold, consultation and wrap-up time per handled contact.',
    'Durchschnittliche Bearbeitungszeit: Gesprächs-, Halte-, Rückfrage- und Nachbearbeitungszeit je bearbeitetem Kontakt.',
    'Среднее время обработки: разговор, удержание, консультации и постобработка на одно обработанное обращение.',
    'Tiempo medio de operación (AHT): tiempo hablado, de retención, de consulta y de trabajo posterior por contacto gestionado.',
  ],
  talk: [
    'Time spent talking to callers, excluding hold time.',
    'Zeit im Gespräch mit Anrufern, ohne Haltezeit.',
    'Время разговоров с абонентами без учёта удержания.',
    'Tiempo hablando con los llamantes, sin el tiempo en retención.',
  ],
  hold: [
    'Time that callers spent on hold.',
    'Zeit, in der Anrufer gehalten wurden.',
    'Время, которое абоненты провели на удержании.',
    'Tiempo que los llamantes pasaron en retención.',
  ],
  wrap_up: [
    'Time spent on after-call work (ACW).',
    'Zeit für die Nachbearbeitung nach dem Gespräch (ACW).',
    'Время поствызывной обработки (ACW).',
    'Tiempo dedicado al trabajo posterior a la llamada (ACW).',
  ],
  signed_in: ['Time logged in, including breaks.', 'Angemeldete Zeit einschließlich Pausen.', 'Время в системе, включая перерывы.', 'Tiempo conectado, incluidas las pausas.'],
  occupancy: [
    'Talk, hold, consult and wrap-up time as a percentage of logged-in time, excluding breaks. Time with several contacts counts once.',
    'Anteil von Gespräch, Halten, Rückfrage und Nachbearbeitung an der Anmeldezeit ohne Pausen. Zeit mit mehreren Kontakten zählt einmal.',
    'Доля разговоров, удержания, консультаций и постобработки во времени в системе без перерывов. Время с несколькими обращениями учитывается один раз.',
    'Tiempo hablado, de retención, de consulta y de trabajo posterior como porcentaje del tiempo conectado, sin las pausas. El tiempo con varios contactos cuenta una vez.',
  ],
  missed: [
    'Calls that the agent declined or did not answer.',
    'Anrufe, die der Agent abgelehnt oder nicht angenommen hat.',
    'Звонки, которые оператор отклонил или не принял.',
    'Llamadas que el agente rechazó o no contestó.',
  ],
  made: [
    'Calls dialled by the agent, including internal calls.',
    'Vom Agenten gewählte Anrufe, einschließlich interner Anrufe.',
    'Звонки, сделанные оператором, включая внутренние.',
    'Llamadas que marcó el agente, incluidas las internas.',
  ],
  first_reply: [
    'The average time from a customer’s first message to the first reply. Automatic replies do not count.',
    'Durchschnittliche Zeit von der ersten Nachricht eines Kunden bis zur ersten Antwort. Automatische Antworten zählen nicht.',
    'Среднее время от первого сообщения клиента до первого ответа. Автоответы не учитываются.',
    'El tiempo medio desde el primer mensaje de un cliente hasta la primera respuesta. Las respuestas automáticas no cuentan.',
  ],
  messages_received: [
    'Messages from customers in chat, SMS and e-mail.',
    'Nachrichten von Kunden per Chat, SMS und E-Mail.',
    'Сообщения клиентов в чате, SMS и эл. почте.',
    'Mensajes de clientes por chat, SMS y correo.',
  ],
  messages_sent: [
    'Replies to customers, without internal notes and automatic replies.',
    'Antworten an Kunden, ohne interne Notizen und automatische Antworten.',
    'Ответы клиентам без внутренних заметок и автоответов.',
    'Respuestas a clientes, sin notas internas ni respuestas automáticas.',
  ],
  moved: [
    'Calls that went on waiting in another queue. A total of several queues counts them only where their wait ended.',
    'Anrufe, die in einer anderen Warteschlange weiter gewartet haben. Eine Summe mehrerer Warteschlangen zählt sie nur dort, wo das Warten endete.',
    'Звонки, продолжившие ожидание в другой очереди. В итоге по нескольким очередям они учитываются только там, где ожидание закончилось.',
    'Llamadas que siguieron esperando en otra cola. El total de varias colas solo las cuenta donde terminó su espera.',
  ],
  overflowed: [
    'Calls that overflowed to a phone number, an agent or an IVR flow.',
    'Anrufe, die zu einer Rufnummer, einem Agenten oder einem IVR-Ablauf übergelaufen sind.',
    'Звонки, перенаправленные на номер, оператора или в IVR.',
    'Llamadas que se desbordaron a un número de teléfono, un agente o un flujo IVR.',
  ],
  voicemail: [
    'Calls that the queue sent to voicemail.',
    'Anrufe, die die Warteschlange an die Voicemail geleitet hat.',
    'Звонки, направленные очередью в голосовую почту.',
    'Llamadas que la cola envió al buzón de voz.',
  ],
  callbacks: [
    'Callers who requested a callback.',
    'Anrufer, die einen Rückruf angefordert haben.',
    'Абоненты, заказавшие обратный звонок.',
    'Llamantes que solicitaron una devolución de llamada.',
  ],
  forwarded: [
    'Calls that an agent’s own call forwarding sent elsewhere, such as to a mobile.',
    'Anrufe, die die Rufumleitung eines Agenten weitergeschickt hat, etwa an ein Mobiltelefon.',
    'Звонки, переадресованные оператором, например на мобильный телефон.',
    'Llamadas que el desvío propio de un agente envió a otro destino, como un móvil.',
  ],
  consulted: [
    'Calls in which a member of the queue only advised an agent.',
    'Anrufe, bei denen ein Mitglied der Warteschlange nur einen Agenten beraten hat.',
    'Звонки, в которых участник очереди только проконсультировал оператора.',
    'Llamadas en las que un miembro de la cola solo asesoró a un agente.',
  ],
  cancelled: [
    'Warm transfers that the agent gave up before anybody answered.',
    'Weiterleitungen mit Rückfrage, die der Agent vor der Annahme zurückgenommen hat.',
    'Переводы с консультацией, отменённые оператором до ответа.',
    'Transferencias con consulta que el agente canceló antes de que alguien contestara.',
  ],
  refused: [
    'Calls that the open queue turned away, for example because it was full.',
    'Anrufe, die die geöffnete Warteschlange abgewiesen hat, etwa weil sie voll war.',
    'Звонки, отклонённые открытой очередью, например из-за переполнения.',
    'Llamadas que la cola abierta rechazó, por ejemplo porque estaba llena.',
  ],
  failed: [
    'Calls that a technical failure ended in the queue.',
    'Anrufe, die ein technischer Fehler in der Warteschlange beendet hat.',
    'Звонки, прерванные в очереди техническим сбоем.',
    'Llamadas que un fallo técnico finalizó en la cola.',
  ],
  waiting: [
    'Callers who are still waiting. Only live statistics have them.',
    'Anrufer, die noch warten. Nur die Live-Statistik enthält sie.',
    'Абоненты, которые ещё ожидают. Они есть только в текущей статистике.',
    'Llamantes que siguen esperando. Solo aparecen en las estadísticas en vivo.',
  ],
  closed: [
    'Calls outside business hours that got neither an agent nor a callback. They do not count as offered.',
    'Anrufe außerhalb der Geschäftszeiten ohne Agent und ohne Rückruf. Sie zählen nicht als angeboten.',
    'Звонки в нерабочее время без ответа и без обратного звонка. Они не входят в поступившие.',
    'Llamadas fuera del horario de atención que no obtuvieron un agente ni una devolución de llamada. No cuentan como ofrecidas.',
  ],
  short_abandons: [
    'Abandoned calls whose caller hung up within the first seconds.',
    'Abgebrochene Anrufe, bei denen der Anrufer in den ersten Sekunden aufgelegt hat.',
    'Потерянные звонки, сброшенные в первые секунды.',
    'Llamadas abandonadas cuyo llamante colgó en los primeros segundos.',
  ],
  ended_in_ivr: [
    'Calls that ended in an IVR flow or in voicemail without entering a queue. They do not lower the service level.',
    'Anrufe, die in einem IVR-Ablauf oder in der Voicemail endeten, ohne eine Warteschlange zu erreichen. Sie senken das Servicelevel nicht.',
    'Звонки, завершённые в IVR или голосовой почте без попадания в очередь. Они не снижают уровень сервиса.',
    'Llamadas que finalizaron en un flujo IVR o en el buzón de voz sin entrar en una cola. No reducen el nivel de servicio.',
  ],
  goal: [
    'The queue’s current service level goal. For several queues, it is the mean of their goals, weighted by their calls.',
    'Das aktuelle Servicelevel-Ziel der Warteschlange. Bei mehreren ist es das nach Anrufen gewichtete Mittel.',
    'Текущая цель очереди по уровню сервиса. Для нескольких очередей — среднее, взвешенное по звонкам.',
    'El objetivo actual de nivel de servicio de la cola. Con varias colas, es la media de sus objetivos, ponderada por sus llamadas.',
  ],
  callbacks_answered: [
    'Callbacks that connected the customer with an agent.',
    'Rückrufe, die den Kunden mit einem Agenten verbunden haben.',
    'Обратные звонки, соединившие клиента с оператором.',
    'Devoluciones de llamada que conectaron al cliente con un agente.',
  ],
  callback_wait: [
    'The average time from the request of a callback until an agent was connected.',
    'Durchschnittliche Zeit von der Anforderung eines Rückrufs bis zur Verbindung mit einem Agenten.',
    'Среднее время от заказа обратного звонка до соединения с оператором.',
    'El tiempo medio desde la solicitud de una devolución de llamada hasta la conexión con un agente.',
  ],
  handled: [
    'Conversations with customers, and consultations, that ended in the period.',
    'Im Zeitraum beendete Kundengespräche und Rückfragen.',
    'Разговоры с клиентами и консультации, завершённые за период.',
    'Conversaciones con clientes y consultas que finalizaron en el periodo.',
  ],
  consult: [
    'Time spent advising colleagues, and in the briefings of warm transfers.',
    'Zeit für die Beratung von Kollegen und für Übergaben bei Weiterleitungen.',
    'Время консультаций для коллег и передачи дел при переводах.',
    'Tiempo dedicado a asesorar a compañeros y a presentar las transferencias con consulta.',
  ],
  consultations: [
    'The handled contacts in which the agent only advised a colleague.',
    'Bearbeitete Kontakte, bei denen der Agent nur einen Kollegen beraten hat.',
    'Обращения, в которых оператор только консультировал коллегу.',
    'Los contactos gestionados en los que el agente solo asesoró a un compañero.',
  ],
  transfers_in: [
    'For a queue, the calls that agents transferred to it or consulted it about. For an agent, the calls that a colleague handed over directly, and not through the queue.',
    'Für eine Warteschlange die Anrufe, die Agenten dorthin weitergeleitet oder dort zur Rückfrage gestellt haben. Für einen Agenten die Anrufe, die ein Kollege direkt und nicht über die Warteschlange übergeben hat.',
    'Для очереди — звонки, которые операторы перевели в неё или по которым консультировались. Для оператора — звонки, переданные коллегой напрямую, а не через очередь.',
    'En una cola, las llamadas que los agentes le transfirieron o le consultaron. En un agente, las llamadas que un compañero le pasó directamente, y no a través de la cola.',
  ],
  transfers_out: ['Calls transferred away.', 'Weitergeleitete Anrufe.', 'Звонки, переведённые другим.', 'Llamadas transferidas a otro destino.'],
  outbound: [
    'Answered calls that the agent placed to external numbers.',
    'Angenommene Anrufe des Agenten an externe Rufnummern.',
    'Принятые звонки оператора на внешние номера.',
    'Llamadas contestadas que el agente hizo a números externos.',
  ],
  outbound_time: [
    'Talk and hold time of the calls to external numbers.',
    'Gesprächs- und Haltezeit der Anrufe an externe Rufnummern.',
    'Время разговора и удержания в звонках на внешние номера.',
    'Tiempo hablado y de retención de las llamadas a números externos.',
  ],
  internal_time: ['Time in calls with colleagues.', 'Zeit in Gesprächen mit Kollegen.', 'Время разговоров с коллегами.', 'Tiempo en llamadas con compañeros.'],
  state_not_ready: [
    'The part of the logged-in time spent not ready, such as on breaks.',
    'Der Teil der Anmeldezeit im Status „Nicht bereit“, etwa in Pausen.',
    'Часть времени в системе в статусе «Не готов», например на перерывах.',
    'La parte del tiempo conectado en estado No disponible, por ejemplo en pausas.',
  ],
  state_ready: [
    'The part of the logged-in time spent waiting for a call.',
    'Der Teil der Anmeldezeit, in dem der Agent auf einen Anruf wartete.',
    'Часть времени в системе в ожидании звонка.',
    'La parte del tiempo conectado a la espera de una llamada.',
  ],
  state_ringing: [
    'The part of the logged-in time in which a call was being offered.',
    'Der Teil der Anmeldezeit, in dem ein Anruf angeboten wurde.',
    'Часть времени в системе, когда оператору поступал вызов.',
    'La parte del tiempo conectado en la que se ofrecía una llamada.',
  ],
  state_talking: [
    'The part of the logged-in time spent talking, in calls of any kind.',
    'Der Teil der Anmeldezeit in Gesprächen jeder Art.',
    'Часть времени в системе в любых разговорах.',
    'La parte del tiempo conectado hablando, en llamadas de cualquier tipo.',
  ],
  state_held: [
    'The part of the logged-in time with a call on hold.',
    'Der Teil der Anmeldezeit mit einem gehaltenen Anruf.',
    'Часть времени в системе со звонком на удержании.',
    'La parte del tiempo conectado con una llamada en retención.',
  ],
  state_consulting: [
    'The part of the logged-in time spent in consultations.',
    'Der Teil der Anmeldezeit in Rückfragen.',
    'Часть времени в системе в консультациях.',
    'La parte del tiempo conectado en consultas.',
  ],
  state_wrap_up: [
    'The part of the logged-in time spent in wrap-up.',
    'Der Teil der Anmeldezeit in der Nachbearbeitung.',
    'Часть времени в системе в постобработке.',
    'La parte del tiempo conectado en trabajo posterior.',
  ],
  state_other: [
    'The part of the logged-in time spent on calls, in a report of another channel.',
    'Der Teil der Anmeldezeit in Anrufen, im Bericht eines anderen Kanals.',
    'Часть времени в системе в звонках — в отчёте по другому каналу.',
    'La parte del tiempo conectado en llamadas, en el informe de otro canal.',
  ],
  calls: [
    'Inbound calls that started in the period and have ended. Each counts once, for its last queue.',
    'Beendete eingehende Anrufe, die im Zeitraum begonnen haben. Jeder zählt einmal, für seine letzte Warteschlange.',
    'Завершённые входящие звонки, начатые в этом периоде. Каждый учитывается один раз, в последней очереди.',
    'Llamadas entrantes que empezaron en el periodo y ya finalizaron. Cada una cuenta una vez, en su última cola.',
  ],
  calls_answered: [
    'Inbound calls in which an agent talked. A transferred call counts once, for the queue in which it was first answered.',
    'Eingehende Anrufe, in denen ein Agent gesprochen hat. Ein weitergeleiteter Anruf zählt einmal, für die Warteschlange der ersten Annahme.',
    'Входящие звонки, в которых говорил оператор. Переведённый звонок учитывается один раз, в очереди, где на него впервые ответили.',
    'Llamadas entrantes en las que habló un agente. Una llamada transferida cuenta una vez, en la cola donde se atendió primero.',
  ],
  fcr: [
    'First-contact resolution: the share of first answered calls after which the caller did not call again within seven days. It can still fall for seven days.',
    'Erstlösungsquote: Anteil der ersten angenommenen Anrufe, nach denen der Anrufer nicht innerhalb von sieben Tagen erneut anrief. Sie kann noch sieben Tage lang sinken.',
    'Решение с первого обращения: доля первых принятых звонков, после которых абонент не перезвонил в течение семи дней. Показатель может снижаться ещё семь дней.',
    'Resolución en el primer contacto: la proporción de primeras llamadas atendidas tras las cuales el llamante no volvió a llamar en siete días. Aún puede bajar durante siete días.',
  ],
  first_response: [
    'The average time from a call’s arrival until the first agent is connected, including IVR and callback waits.',
    'Durchschnittliche Zeit vom Eingang eines Anrufs bis zur Verbindung mit dem ersten Agenten, einschließlich IVR und Warten auf einen Rückruf.',
    'Среднее время от поступления звонка до соединения с первым оператором, включая IVR и ожидание обратного звонка.',
    'El tiempo medio desde la llegada de una llamada hasta la conexión con el primer agente, incluidos el IVR y la espera de una devolución de llamada.',
  ],
  repeat_callers: [
    'Callers who called a second time within seven days. Withheld numbers are excluded.',
    'Anrufer, die innerhalb von sieben Tagen ein zweites Mal angerufen haben. Unterdrückte Nummern zählen nicht.',
    'Абоненты, позвонившие второй раз в течение семи дней. Скрытые номера не учитываются.',
    'Llamantes que llamaron por segunda vez en siete días. No incluye los números ocultos.',
  ],
  repeat_rate: [
    'Calls within seven days of the same caller’s previous call, as a percentage of calls with a phone number.',
    'Anteil der Anrufe mit Rufnummer, die innerhalb von sieben Tagen auf einen Anruf desselben Anrufers folgten.',
    'Доля звонков с известным номером, поступивших в течение семи дней после предыдущего звонка того же абонента.',
    'Llamadas hechas en los siete días siguientes a la anterior del mismo llamante, como porcentaje de las llamadas con número de teléfono.',
  ],
  csat: [
    'Customer satisfaction: the average score of post-call surveys.',
    'Kundenzufriedenheit: durchschnittliche Bewertung in Umfragen nach dem Anruf.',
    'Удовлетворённость клиентов: средняя оценка в опросах после звонка.',
    'Satisfacción del cliente: la puntuación media de las encuestas posteriores a la llamada.',
  ],
  csat_responses: [
    'The number of scores that customers gave.',
    'Die Anzahl der Bewertungen von Kunden.',
    'Количество оценок, поставленных клиентами.',
    'La cantidad de puntuaciones que dieron los clientes.',
  ],
});

// The texts of the Supervisor page. The wallboard shares some of them.
import { defineMessages } from '../i18n.ts';

export const t = defineMessages({
  search: ['Search callers, agents and queues', 'Anrufer, Agenten und Warteschlangen suchen', 'Поиск абонентов, операторов и очередей', 'Buscar llamantes, agentes y colas'],
  summary: ['Summary', 'Übersicht', 'Сводка', 'Resumen'],
  calls: ['Calls', 'Anrufe', 'Звонки', 'Llamadas'],
  waiting: ['Waiting', 'Wartend', 'Ожидают', 'En espera'],
  longestWait: ['Longest wait', 'Längste Wartezeit', 'Дольше всех', 'Espera máxima'],
  ringing: ['Ringing', 'Klingelt', 'Вызов', 'Sonando'],
  ready: ['Ready', 'Bereit', 'Готовы', 'Disponibles'],
  callbacks: ['Callbacks', 'Rückrufe', 'Обратные звонки', 'Devoluciones de llamada'],
  offered: ['Offered', 'Angeboten', 'Поступило', 'Ofrecidas'],
  answered: ['Answered', 'Angenommen', 'Принято', 'Atendidas'],
  abandoned: ['Abandoned', 'Abgebrochen', 'Потеряно', 'Abandonadas'],
  serviceLevel: ['Service level', 'Servicelevel', 'Уровень обслуживания', 'Nivel de servicio'],
  priority: ['Priority', 'Priorität', 'Приоритет', 'Prioridad'],
  unknownCaller: ['Unknown number', 'Unbekannte Nummer', 'Неизвестный номер', 'Número desconocido'],
  outbound: ['Outbound', 'Ausgehend', 'Исходящий', 'Saliente'],
  noQueues: ['There are no queues.', 'Es gibt keine Warteschlangen.', 'Очередей нет.', 'No hay colas.'],
  noCalls: ['There are no active calls.', 'Es gibt keine aktiven Anrufe.', 'Активных звонков нет.', 'No hay llamadas activas.'],
  noAgents: ['There are no agents.', 'Es gibt keine Agenten.', 'Операторов нет.', 'No hay agentes.'],

  open: ['Open', 'Geöffnet', 'Открыто', 'Abierto'],
  closed: ['Closed', 'Geschlossen', 'Закрыто', 'Cerrado'],
  closedManually: ['Closed manually', 'Manuell geschlossen', 'Закрыто вручную', 'Cierre manual'],
  untilTime: ['until', 'bis', 'до', 'hasta'],
  until: ['Until', 'Bis', 'До', 'Hasta'],
  closeTemporarily: ['Close temporarily', 'Vorübergehend schließen', 'Временно закрыть', 'Cerrar temporalmente'],
  reopen: ['Reopen', 'Wieder öffnen', 'Открыть снова', 'Reabrir'],
  businessHours: ['Business hours', 'Geschäftszeiten', 'Часы работы', 'Horario de atención'],

  assign: ['Assign', 'Zuweisen', 'Назначить', 'Asignar'],
  assignToAgent: ['Assign to agent', 'Einem Agenten zuweisen', 'Назначить оператору', 'Asignar a un agente'],
  move: ['Move', 'Verschieben', 'Переместить', 'Trasladar'],
  moveToQueue: ['Move to queue', 'In Warteschlange verschieben', 'Переместить в очередь', 'Trasladar a la cola'],
  changePriority: ['Change priority', 'Priorität ändern', 'Изменить приоритет', 'Cambiar prioridad'],
  priorityRange: [
    'Priority (1 is highest, 9 is lowest)',
    'Priorität (1 ist die höchste, 9 die niedrigste)',
    'Приоритет (1 — высший, 9 — низший)',
    'Prioridad (1 es la más alta y 9, la más baja)',
  ],
  hangUp: ['Hang up', 'Auflegen', 'Завершить', 'Colgar'],
  hangUpWarning: ['The caller will be disconnected.', 'Die Verbindung zum Anrufer wird getrennt.', 'Абонент будет отключён.', 'Se desconectará al llamante.'],
  callbackWaiting: ['Waiting for a callback', 'Wartet auf Rückruf', 'Ждёт обратного звонка', 'Espera una devolución de llamada'],
  callbackAt: [
    (time: string) => `Callback at ${time}`,
    (time: string) => `Rückruf: ${time}`,
    (time: string) => `Обратный звонок: ${time}`,
    (time: string) => `Devolución de llamada: ${time}`,
  ],
  cancelCallback: ['Cancel callback', 'Rückruf stornieren', 'Отменить обратный звонок', 'Cancelar devolución de llamada'],
  cancelCallbackWarning: ['The customer will not be called.', 'Der Kunde wird nicht angerufen.', 'Клиенту не перезвонят.', 'No se llamará al cliente.'],
  follow: ['Follow from call to call', 'Von Anruf zu Anruf begleiten', 'Сопровождать все звонки', 'Seguir de llamada en llamada'],
  monitors: ['Monitoring', 'Hört mit', 'Прослушивает', 'Monitoreando'],
  logOut: ['Log out', 'Abmelden', 'Выйти', 'Cerrar sesión'],

  broadcast: ['Broadcast', 'Mitteilung an alle', 'Объявление', 'Aviso general'],
  message: ['Message', 'Nachricht', 'Текст объявления', 'Mensaje'],
  send: ['Send', 'Senden', 'Отправить', 'Enviar'],

  voicemail: ['Voicemail', 'Voicemail', 'Голосовая почта', 'Buzón de voz'],
  noVoicemail: ['There are no open voicemails.', 'Es gibt keine offenen Voicemails.', 'Необработанных сообщений нет.', 'No hay mensajes de voz pendientes.'],
  mailbox: ['Mailbox', 'Mailbox', 'Ящик', 'Buzón'],
  length: ['Length', 'Dauer', 'Длительность', 'Duración'],
  assignToMe: ['Assign to me', 'Übernehmen', 'Взять в работу', 'Asignarme'],
  unassign: ['Unassign', 'Zuweisung aufheben', 'Снять назначение', 'Quitar asignación'],
  callBack: ['Call back', 'Zurückrufen', 'Перезвонить', 'Devolver llamada'],
  done: ['Done', 'Erledigt', 'Готово', 'Resuelto'],

  onlyAlerts: ['Only rows with alerts', 'Nur Zeilen mit Alarmen', 'Только строки с оповещениями', 'Solo filas con alertas'],
});

export const callStateLabels = defineMessages({
  'in-flow': ['In IVR', 'Im IVR', 'В IVR', 'En el IVR'],
  waiting: ['Waiting', 'Wartet', 'В очереди', 'En espera'],
  asking: ['Waiting', 'Wartet', 'В очереди', 'En espera'],
  offered: ['Ringing', 'Klingelt', 'Вызов', 'Sonando'],
  calling: ['Calling back', 'Rückruf läuft', 'Обратный звонок', 'Devolviendo llamada'],
  moving: ['Transferring', 'Wird weitergeleitet', 'Перевод', 'Transfiriendo'],
  talking: ['Talking', 'Im Gespräch', 'Разговор', 'Hablando'],
  held: ['On hold', 'Gehalten', 'На удержании', 'En retención'],
  consulting: ['Consulting', 'Rückfrage', 'Консультация', 'En consulta'],
  conference: ['Conference', 'Konferenz', 'Конференция', 'Conferencia'],
  leaving: ['Ending', 'Wird beendet', 'Завершается', 'Finalizando'],
  ended: ['Ended', 'Beendet', 'Завершён', 'Fin'],
});

export const voicemailStateLabels = defineMessages({
  MESSAGE_STATE_NEW: ['New', 'Neu', 'Новое', 'Nuevo'],
  MESSAGE_STATE_TAKEN: ['Assigned', 'Übernommen', 'В работе', 'Asignado'],
  MESSAGE_STATE_CALLED_BACK: ['Called back', 'Zurückgerufen', 'Перезвонили', 'Llamada devuelta'],
});

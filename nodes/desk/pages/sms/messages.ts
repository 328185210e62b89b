// The texts of SMS conversations.
import { defineMessages } from '../i18n.ts';

export const t = defineMessages({
  messages: ['SMS messages', 'SMS-Nachrichten', 'SMS-сообщения', 'Mensajes SMS'],
  noMessages: [
    'There are no messages with this number yet.',
    'Mit dieser Nummer gibt es noch keine Nachrichten.',
    'Переписки с этим номером пока нет.',
    'Aún no hay mensajes con este número.',
  ],
  olderHidden: ['Older messages are not shown.', 'Ältere Nachrichten werden nicht angezeigt.', 'Более ранние сообщения не показаны.', 'Los mensajes más antiguos no se muestran.'],
  openConversation: ['All messages with this number', 'Alle Nachrichten mit dieser Nummer', 'Вся переписка с этим номером', 'Todos los mensajes con este número'],
  template: ['Template', 'Vorlage', 'Шаблон', 'Plantilla'],
  noTemplate: ['No template', 'Keine Vorlage', 'Без шаблона', 'Sin plantilla'],
  text: ['Message', 'Nachricht', 'Сообщение', 'Mensaje'],
  send: ['Send', 'Senden', 'Отправить', 'Enviar'],
  segments: [(count: number) => `Segments: ${count}`, (count: number) => `Segmente: ${count}`, (count: number) => `Сегментов: ${count}`, (count: number) => `Segmentos: ${count}`],
  reviewList: ['Possible opt-outs', 'Mögliche Abmeldungen', 'Возможные отказы', 'Posibles bajas'],
  reviewHelp: [
    'These SMS replies may ask for no further contact. Their senders are contacted as usual until you decide.',
    'Diese SMS-Antworten könnten Abmeldungen sein. Die Absender werden weiter kontaktiert, bis Sie entscheiden.',
    'Эти SMS-ответы могут быть отказом от рассылки. Пока вы не примете решение, с отправителями связываются как обычно.',
    'Puede que estas respuestas por SMS pidan no recibir más contactos. Se sigue contactando a sus remitentes hasta que usted decida.',
  ],
  receivedAt: ['Received', 'Empfangen', 'Получено', 'Recibido'],
  needsReview: ['Possible opt-out', 'Mögliche Abmeldung', 'Возможный отказ', 'Posible baja'],
  optOut: ['Opt out', 'Abmelden', 'Отписать', 'Dar de baja'],
  dismiss: ['Dismiss', 'Verwerfen', 'Отклонить', 'Descartar'],
  optedOut: ['The number is on the do-not-call list.', 'Die Nummer steht auf der Sperrliste.', 'Номер внесён в стоп-лист.', 'El número está en la lista de no llamar.'],
  dismissed: ['The reply was dismissed.', 'Die Antwort wurde verworfen.', 'Ответ отклонён.', 'Se descartó la respuesta.'],
  unknownHelp: [
    'The message may have been sent. It is not sent again automatically.',
    'Die Nachricht wurde möglicherweise gesendet. Sie wird nicht automatisch erneut gesendet.',
    'Возможно, сообщение было отправлено. Автоматически оно повторно не отправляется.',
    'Puede que el mensaje se haya enviado. No se reenvía automáticamente.',
  ],
});

export const messageStates = defineMessages({
  'queued': ['Queued', 'Wartet', 'В очереди', 'En cola'],
  'sending': ['Sending', 'Wird gesendet', 'Отправляется', 'Enviando'],
  'sent': ['Sent', 'Gesendet', 'Отправлено', 'Enviado'],
  'delivered': ['Delivered', 'Zugestellt', 'Доставлено', 'Entregado'],
  'undelivered': ['Not delivered', 'Nicht zugestellt', 'Не доставлено', 'No entregado'],
  'failed': ['Failed', 'Fehlgeschlagen', 'Не отправлено', 'Con error'],
  'blocked': ['Blocked by the do-not-call list', 'Durch die Sperrliste blockiert', 'Заблокировано стоп-листом', 'Bloqueado por la lista de no llamar'],
  'unknown': ['Outcome unknown', 'Ausgang unbekannt', 'Исход неизвестен', 'Resultado desconocido'],
  'received': ['Received', 'Empfangen', 'Получено', 'Recibido'],
  'opt-out': ['Opt-out', 'Abmeldung', 'Отказ от рассылки', 'Baja'],
});

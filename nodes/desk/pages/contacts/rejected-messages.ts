import { defineMessages } from '../i18n.ts';

export const t = defineMessages({
  rejectedCalls: ['Rejected calls', 'Abgewiesene Anrufe', 'Отклонённые звонки', 'Llamadas rechazadas'],
  introduction: [
    'These calls were turned away in the last seven days. Identical rejections share a row, and caller IDs are not kept.',
    'Diese Anrufe wurden in den letzten sieben Tagen abgewiesen. Gleiche Abweisungen stehen in einer Zeile, und die Rufnummern der Anrufer werden nicht gespeichert.',
    'Эти звонки были отклонены за последние семь дней. Одинаковые отказы объединены в одну строку, номера звонивших не сохраняются.',
    'Estas llamadas se rechazaron en los últimos siete días. Los rechazos idénticos comparten una fila, y no se conservan los ID de llamante.',
  ],
  summary: ['Calls by reason', 'Anrufe nach Grund', 'Звонки по причинам', 'Llamadas por motivo'],
  reason: ['Reason', 'Grund', 'Причина', 'Motivo'],
  details: ['Details', 'Details', 'Подробности', 'Detalles'],
  calls: ['Calls', 'Anrufe', 'Звонки', 'Llamadas'],
  first: ['First call', 'Erster Anruf', 'Первый звонок', 'Primera llamada'],
  latest: ['Latest call', 'Letzter Anruf', 'Последний звонок', 'Última llamada'],
  otherNumbers: ['Other numbers', 'Andere Nummern', 'Другие номера', 'Otros números'],
  trunk: ['Trunk', 'Trunk', 'Транк', 'Troncal'],
  source: ['Source address', 'Quelladresse', 'Адрес источника', 'Dirección de origen'],
  gateway: ['Gateway', 'Gateway', 'Шлюз', 'Gateway'],
  sipStatus: ['SIP status', 'SIP-Status', 'Код SIP', 'Estado SIP'],
  none: ['No call was rejected.', 'Kein Anruf wurde abgewiesen.', 'Отклонённых звонков нет.', 'No se rechazó ninguna llamada.'],
});

export const causes = defineMessages({
  'unknown-number': ['Unknown number', 'Unbekannte Nummer', 'Неизвестный номер', 'Número desconocido'],
  'unknown-source': ['Unknown source address', 'Unbekannte Quelladresse', 'Неизвестный адрес источника', 'Dirección de origen desconocida'],
  'blocked-caller': ['Blocked caller', 'Gesperrter Anrufer', 'Абонент заблокирован', 'Llamante bloqueado'],
  'trunk-limit': ['Trunk limit', 'Limit des Trunks', 'Лимит транка', 'Límite de la troncal'],
  'tenant-limit': ['Tenant limit', 'Limit des Mandanten', 'Лимит арендатора', 'Límite de la organización'],
  'queue-full': ['Queue full', 'Warteschlange voll', 'Очередь заполнена', 'Cola llena'],
  'queue-closed': ['Queue closed', 'Warteschlange geschlossen', 'Очередь закрыта', 'Cola cerrada'],
  'routing-rule': ['Routing rule', 'Routing-Regel', 'Правило маршрутизации', 'Regla de enrutamiento'],
  overload: ['Overload', 'Überlast', 'Перегрузка', 'Sobrecarga'],
  unavailable: ['Service unavailable', 'Dienst nicht verfügbar', 'Сервис недоступен', 'Servicio no disponible'],
  media: ['Incompatible media', 'Inkompatible Medien', 'Несовместимые параметры медиа', 'Medios incompatibles'],
  forbidden: ['Login not accepted', 'Anmeldung nicht akzeptiert', 'Учётные данные не приняты', 'Credenciales no aceptadas'],
  'invalid-request': ['Invalid SIP request', 'Ungültige SIP-Anfrage', 'Некорректный запрос SIP', 'Solicitud SIP no válida'],
});

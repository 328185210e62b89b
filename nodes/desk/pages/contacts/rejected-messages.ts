import { defineMessages } from '../i18n.ts';

export const t = defineMessages({
  rejectedCalls: ['Rejected calls', 'Abgewiesene Anrufe', 'Отклонённые звонки'],
  introduction: [
    'These calls were turned away in the last seven days. Identical rejections share a row, and caller IDs are not kept.',
    'Diese Anrufe wurden in den letzten sieben Tagen abgewiesen. Gleiche Abweisungen stehen in einer Zeile, und die Rufnummern der Anrufer werden nicht gespeichert.',
    'Эти звонки были отклонены за последние семь дней. Одинаковые отказы объединены в одну строку, номера звонивших не сохраняются.',
  ],
  summary: ['Calls by reason', 'Anrufe nach Grund', 'Звонки по причинам'],
  reason: ['Reason', 'Grund', 'Причина'],
  details: ['Details', 'Details', 'Подробности'],
  calls: ['Calls', 'Anrufe', 'Звонки'],
  first: ['First call', 'Erster Anruf', 'Первый звонок'],
  latest: ['Latest call', 'Letzter Anruf', 'Последний звонок'],
  otherNumbers: ['Other numbers', 'Andere Nummern', 'Другие номера'],
  trunk: ['Trunk', 'Trunk', 'Транк'],
  source: ['Source address', 'Quelladresse', 'Адрес источника'],
  gateway: ['Gateway', 'Gateway', 'Шлюз'],
  sipStatus: ['SIP status', 'SIP-Status', 'Код SIP'],
  none: ['No call was rejected.', 'Kein Anruf wurde abgewiesen.', 'Отклонённых звонков нет.'],
});

export const causes = defineMessages({
  'unknown-number': ['Unknown number', 'Unbekannte Nummer', 'Неизвестный номер'],
  'unknown-source': ['Unknown source address', 'Unbekannte Quelladresse', 'Неизвестный адрес источника'],
  'blocked-caller': ['Blocked caller', 'Gesperrter Anrufer', 'Абонент заблокирован'],
  'trunk-limit': ['Trunk limit', 'Limit des Trunks', 'Лимит транка'],
  'tenant-limit': ['Tenant limit', 'Limit des Mandanten', 'Лимит арендатора'],
  'queue-full': ['Queue full', 'Warteschlange voll', 'Очередь заполнена'],
  'queue-closed': ['Queue closed', 'Warteschlange geschlossen', 'Очередь закрыта'],
  'routing-rule': ['Routing rule', 'Routing-Regel', 'Правило маршрутизации'],
  overload: ['Overload', 'Überlast', 'Перегрузка'],
  unavailable: ['Service unavailable', 'Dienst nicht verfügbar', 'Сервис недоступен'],
  media: ['Incompatible media', 'Inkompatible Medien', 'Несовместимые параметры медиа'],
  forbidden: ['Login not accepted', 'Anmeldung nicht akzeptiert', 'Учётные данные не приняты'],
  'invalid-request': ['Invalid SIP request', 'Ungültige SIP-Anfrage', 'Некорректный запрос SIP'],
});

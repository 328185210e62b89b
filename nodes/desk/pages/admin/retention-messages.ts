// The texts of the page about retention and legal holds.
import { defineMessages } from '../i18n.ts';

export const t = defineMessages({
  periods: ['Retention periods', 'Aufbewahrungsfristen', 'Сроки хранения', 'Plazos de conservación'],
  queue: ['Queue', 'Warteschlange', 'Очередь', 'Cola'],
  otherCalls: ['All other calls', 'Alle anderen Anrufe', 'Все остальные звонки', 'Todas las demás llamadas'],
  days: ['Kept for (days)', 'Aufbewahrung (Tage)', 'Срок хранения (дни)', 'Conservación (días)'],
  minimumDays: ['Minimum (days)', 'Mindestens (Tage)', 'Минимум (дни)', 'Mínimo (días)'],
  unlimited: ['Unlimited', 'Unbegrenzt', 'Бессрочно', 'Sin límite'],
  takesEffect: ['Change takes effect', 'Änderung gilt ab', 'Изменение вступает в силу', 'El cambio entra en vigor'],
  pending: [
    'A shorter retention is pending. To undo it, set the longer period again before it takes effect.',
    'Eine kürzere Frist steht bevor. Um sie zurückzunehmen, stellen Sie vorher wieder die längere Frist ein.',
    'Ожидается сокращение срока хранения. Чтобы отменить его, верните прежний срок до вступления в силу.',
    'Hay un plazo de conservación más corto pendiente. Para deshacerlo, vuelva a definir el plazo más largo antes de que entre en vigor.',
  ],
  affected: ['Recordings affected', 'Betroffene Aufzeichnungen', 'Затронуто записей', 'Grabaciones afectadas'],
  expiring: [
    'Recordings deleted when it takes effect',
    'Aufzeichnungen, die dann gelöscht werden',
    'Будет сразу удалено записей',
    'Grabaciones que se eliminan al entrar en vigor',
  ],
  holds: [
    'Legal holds on customers, agents and periods',
    'Löschsperren für Kunden, Agenten und Zeiträume',
    'Запреты удаления по клиентам, операторам и периодам',
    'Bloqueos legales de clientes, agentes y periodos',
  ],
  noHolds: ['There are no such holds.', 'Es gibt keine solchen Löschsperren.', 'Таких запретов нет.', 'No hay bloqueos de este tipo.'],
  addHold: ['Place legal hold', 'Löschsperre setzen', 'Запретить удаление', 'Aplicar bloqueo legal'],
  criteriaHelp: [
    'The hold covers the recordings that match all criteria that you fill in. Without an end, it also covers future calls.',
    'Die Sperre gilt für Aufzeichnungen, die alle ausgefüllten Kriterien erfüllen. Ohne Ende gilt sie auch für künftige Anrufe.',
    'Запрет действует для записей, отвечающих всем заполненным условиям. Без даты окончания он охватывает и будущие звонки.',
    'El bloqueo abarca las grabaciones que cumplen todos los criterios que indique. Sin fecha final, también abarca las llamadas futuras.',
  ],
  reason: ['Reason', 'Grund', 'Причина', 'Motivo'],
  customer: ['Customer’s phone number', 'Rufnummer des Kunden', 'Номер телефона клиента', 'Teléfono del cliente'],
  agent: ['Agent’s user name', 'Benutzername des Agenten', 'Имя пользователя оператора', 'Nombre de usuario del agente'],
  from: ['From', 'Von', 'С', 'Desde'],
  until: ['Until', 'Bis', 'До', 'Hasta'],
  covered: [
    'Existing recordings that the new hold covers',
    'Vorhandene Aufzeichnungen unter der neuen Sperre',
    'Существующих записей под новым запретом',
    'Grabaciones existentes que abarca el nuevo bloqueo',
  ],
  release: ['Release', 'Aufheben', 'Снять', 'Levantar'],
  releaseWarning: [
    'Within an hour, the recordings that nothing else keeps are deleted if they have expired or been erased.',
    'Abgelaufene und zur Löschung vorgemerkte Aufzeichnungen ohne weiteren Schutz werden innerhalb einer Stunde gelöscht.',
    'В течение часа будут удалены просроченные и подлежащие стиранию записи, если их больше ничто не защищает.',
    'En el plazo de una hora se eliminan las grabaciones vencidas o borradas que no tengan otra protección.',
  ],
});

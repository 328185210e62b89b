// The texts about deleting a tenant.
import { defineMessages } from '../i18n.ts';

export const t = defineMessages({
  deleteTenant: ['Delete tenant', 'Mandant löschen', 'Удалить арендатора'],
  effect: [
    'The tenant is suspended at once. Its users cannot log in, and its numbers and phones stop working, even for emergency calls. Let it export what it wants to keep first.',
    'Der Mandant wird sofort gesperrt. Seine Benutzer können sich nicht anmelden, und seine Rufnummern und Telefone funktionieren nicht mehr, auch nicht für Notrufe. Lassen Sie ihn vorher exportieren, was er behalten möchte.',
    'Арендатор сразу блокируется. Его пользователи не смогут войти, а номера и телефоны перестанут работать, даже для экстренных вызовов. Сначала дайте ему выгрузить нужные данные.',
  ],
  gracePeriod: [
    'You can cancel the deletion until then. Afterwards the data is gone, and the tenant’s identifier can never be used again.',
    'Bis dahin können Sie die Löschung abbrechen. Danach sind die Daten gelöscht, und die Kennung des Mandanten lässt sich nie wieder verwenden.',
    'До этого времени удаление можно отменить. Затем данные будут удалены, а идентификатор арендатора нельзя будет использовать снова.',
  ],
  removed: ['What will be deleted', 'Was gelöscht wird', 'Что будет удалено'],
  stoppedNumbers: ['Numbers that stop working', 'Rufnummern, die nicht mehr funktionieren', 'Номера, которые перестанут работать'],
  liveCalls: ['Calls in progress, which continue', 'Laufende Anrufe, die bestehen bleiben', 'Текущие звонки, которые не прервутся'],
  typeName: [(name: string) => `Type “${name}” to confirm`, (name: string) => `Geben Sie zur Bestätigung „${name}“ ein`, (name: string) => `Для подтверждения введите «${name}»`],
  deletions: ['Deletions', 'Löschungen', 'Удаления'],
  deleteAt: ['Time of deletion', 'Zeitpunkt der Löschung', 'Время удаления'],
  requestedBy: ['Requested by', 'Veranlasst von', 'Кто запросил'],
  waitingFor: ['Waiting for', 'Wartet auf', 'Ожидает'],
  cancelDeletion: ['Cancel deletion', 'Löschung abbrechen', 'Отменить удаление'],
  cancelled: [(name: string) => `The tenant ${name} is active again.`, (name: string) => `Der Mandant ${name} ist wieder aktiv.`, (name: string) => `Арендатор ${name} снова активен.`],
});

export const stateLabels = defineMessages({
  suspended: ['Suspended', 'Gesperrt', 'Заблокирован'],
  deleting: ['Being deleted', 'Wird gelöscht', 'Удаляется'],
  deleted: ['Deleted', 'Gelöscht', 'Удалён'],
});

/** By the field of the preview, or of its history. */
export const dataLabels = defineMessages({
  contacts: ['Contacts', 'Kontakte', 'Обращения'],
  recordings: ['Recordings', 'Aufzeichnungen', 'Записи разговоров'],
  conversations: ['Conversations', 'Konversationen', 'Переписки'],
  text_messages: ['Text messages', 'SMS', 'SMS'],
  voicemails: ['Voicemails', 'Sprachnachrichten', 'Голосовые сообщения'],
  evaluations: ['Evaluations', 'Bewertungen', 'Оценки качества'],
  campaign_contacts: ['Campaign contacts', 'Kampagnenkontakte', 'Контакты кампаний'],
  do_not_call_entries: ['Do-not-call entries', 'Einträge der Sperrliste', 'Записи стоп-листа'],
  api_tokens: ['API tokens', 'API-Token', 'Токены API'],
});

// The texts about deleting a tenant.
import { defineMessages } from '../i18n.ts';

export const t = defineMessages({
  deleteTenant: ['Delete tenant', 'Mandant löschen', 'Удалить арендатора', 'Eliminar organización'],
  effect: [
    'The tenant is suspended at once. Its users cannot log in, and its numbers and phones stop working, even for emergency calls. Let it export what it wants to keep first.',
    'Der Mandant wird sofort gesperrt. Seine Benutzer können sich nicht anmelden, und seine Rufnummern und Telefone funktionieren nicht mehr, auch nicht für Notrufe. Lassen Sie ihn vorher exportieren, was er behalten möchte.',
    'Арендатор сразу блокируется. Его пользователи не смогут войти, а номера и телефоны перестанут работать, даже для экстренных вызовов. Сначала дайте ему выгрузить нужные данные.',
    'La organización se suspende de inmediato. Sus usuarios no pueden iniciar sesión, y sus números y teléfonos dejan de funcionar, incluso para llamadas de emergencia. Deje que exporte antes lo que quiera conservar.',
  ],
  gracePeriod: [
    'You can cancel the deletion until then. Afterwards the data is gone, and the tenant’s identifier can never be used again.',
    'Bis dahin können Sie die Löschung abbrechen. Danach sind die Daten gelöscht, und die Kennung des Mandanten lässt sich nie wieder verwenden.',
    'До этого времени удаление можно отменить. Затем данные будут удалены, а идентификатор арендатора нельзя будет использовать снова.',
    'Puede cancelar la eliminación hasta entonces. Después, los datos desaparecen y el identificador de la organización no se puede volver a usar.',
  ],
  removed: ['What will be deleted', 'Was gelöscht wird', 'Что будет удалено', 'Qué se eliminará'],
  stoppedNumbers: ['Numbers that stop working', 'Rufnummern, die nicht mehr funktionieren', 'Номера, которые перестанут работать', 'Números que dejan de funcionar'],
  liveCalls: ['Calls in progress, which continue', 'Laufende Anrufe, die bestehen bleiben', 'Текущие звонки, которые не прервутся', 'Llamadas en curso, que continúan'],
  typeName: [
    (name: string) => `Type “${name}” to confirm`,
    (name: string) => `Geben Sie zur Bestätigung „${name}“ ein`,
    (name: string) => `Для подтверждения введите «${name}»`,
    (name: string) => `Escriba «${name}» para confirmar`,
  ],
  deletions: ['Deletions', 'Löschungen', 'Удаления', 'Eliminaciones'],
  deleteAt: ['Time of deletion', 'Zeitpunkt der Löschung', 'Время удаления', 'Momento de la eliminación'],
  requestedBy: ['Requested by', 'Veranlasst von', 'Кто запросил', 'Solicitada por'],
  waitingFor: ['Waiting for', 'Wartet auf', 'Ожидает', 'A la espera de'],
  cancelDeletion: ['Cancel deletion', 'Löschung abbrechen', 'Отменить удаление', 'Cancelar eliminación'],
  cancelled: [
    (name: string) => `The tenant ${name} is active again.`,
    (name: string) => `Der Mandant ${name} ist wieder aktiv.`,
    (name: string) => `Арендатор ${name} снова активен.`,
    (name: string) => `La organización ${name} vuelve a estar activa.`,
  ],
});

export const stateLabels = defineMessages({
  suspended: ['Suspended', 'Gesperrt', 'Заблокирован', 'Suspendida'],
  deleting: ['Being deleted', 'Wird gelöscht', 'Удаляется', 'Eliminándose'],
  deleted: ['Deleted', 'Gelöscht', 'Удалён', 'Eliminado'],
});

/** By the field of the preview, or of its history. */
export const dataLabels = defineMessages({
  contacts: ['Contacts', 'Kontakte', 'Обращения', 'Contactos'],
  recordings: ['Recordings', 'Aufzeichnungen', 'Записи разговоров', 'Grabaciones'],
  conversations: ['Conversations', 'Konversationen', 'Переписки', 'Conversaciones'],
  text_messages: ['Text messages', 'SMS', 'SMS', 'Mensajes SMS'],
  voicemails: ['Voicemails', 'Sprachnachrichten', 'Голосовые сообщения', 'Mensajes de voz'],
  evaluations: ['Evaluations', 'Bewertungen', 'Оценки качества', 'Evaluaciones'],
  campaign_contacts: ['Campaign contacts', 'Kampagnenkontakte', 'Контакты кампаний', 'Contactos de campañas'],
  do_not_call_entries: ['Do-not-call entries', 'Einträge der Sperrliste', 'Записи стоп-листа', 'Entradas de la lista de no llamar'],
  api_tokens: ['API tokens', 'API-Token', 'Токены API', 'Tokens de API'],
});

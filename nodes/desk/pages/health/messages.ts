// The texts of the System health page. The kinds of dependency are declared in cluster/health/src/kinds.rs.
import { defineMessages } from '../i18n.ts';

export const t = defineMessages({
  dependency: ['Dependency', 'Abhängigkeit', 'Зависимость', 'Dependencia'],
  name: ['Name', 'Name', 'Имя', 'Nombre'],
  details: ['Details', 'Details', 'Подробности', 'Detalles'],
  lastUsed: ['Last used', 'Zuletzt genutzt', 'Последнее обращение', 'Último uso'],
  since: ['Failing since', 'Gestört seit', 'Сбой с', 'Falla desde'],
  affects: ['Affects', 'Betrifft', 'Затронуты', 'Afecta a'],
  lastError: ['Last error', 'Letzter Fehler', 'Последняя ошибка', 'Último error'],
  notUsed: ['Not used yet', 'Noch nicht genutzt', 'Ещё не использовалась', 'Aún sin usar'],
  notChecked: [
    'Not checked yet. A trunk without hosts is never checked.',
    'Noch nicht geprüft. Ein Trunk ohne Hosts wird nie geprüft.',
    'Ещё не проверен. Транк без хостов не проверяется.',
    'Aún sin comprobar. Una troncal sin hosts nunca se comprueba.',
  ],
  registered: ['Registered', 'Registriert', 'Зарегистрирован', 'Registrada'],
  noFailures: ['No dependency is failing.', 'Keine Abhängigkeit ist gestört.', 'Сбоев нет.', 'Ninguna dependencia está fallando.'],
  failureCount: [
    (count: number) => `Failing dependencies: ${count}`,
    (count: number) => `Gestörte Abhängigkeiten: ${count}`,
    (count: number) => `Зависимостей со сбоями: ${count}`,
    (count: number) => `Dependencias con fallos: ${count}`,
  ],
  noDependencies: ['No external system is configured.', 'Es ist kein externes System konfiguriert.', 'Внешние системы не настроены.', 'No hay ningún sistema externo configurado.'],
  rejectedCalls: ['Rejected calls', 'Abgewiesene Anrufe', 'Отклонённые звонки', 'Llamadas rechazadas'],
});

export const stateTitles = defineMessages({
  DEPENDENCY_STATE_UNSPECIFIED: ['Unknown', 'Unbekannt', 'Неизвестно', 'Desconocido'],
  DEPENDENCY_STATE_UNKNOWN: ['Unknown', 'Unbekannt', 'Неизвестно', 'Desconocido'],
  DEPENDENCY_STATE_UP: ['Up', 'Verfügbar', 'Работает', 'En servicio'],
  DEPENDENCY_STATE_DEGRADED: ['Degraded', 'Beeinträchtigt', 'Частичный сбой', 'Con problemas'],
  DEPENDENCY_STATE_DOWN: ['Down', 'Ausgefallen', 'Не работает', 'Fuera de servicio'],
});

export const kindTitles = defineMessages({
  database: ['Database', 'Datenbank', 'База данных', 'Base de datos'],
  recording_store: ['Recording store', 'Aufzeichnungsspeicher', 'Хранилище записей', 'Almacén de grabaciones'],
  master_key: ['Master key', 'Hauptschlüssel', 'Мастер-ключ', 'Clave maestra'],
  voicemail_store: ['Voicemail store', 'Voicemail-Speicher', 'Хранилище голосовой почты', 'Almacén de mensajes de voz'],
  speech_to_text: ['Speech-to-text engine', 'Spracherkennung', 'Распознавание речи', 'Motor de reconocimiento de voz'],
  language_model: ['Language model', 'Sprachmodell', 'Языковая модель', 'Modelo de lenguaje'],
  text_to_speech: ['Text-to-speech engine', 'Sprachsynthese', 'Синтез речи', 'Motor de síntesis de voz'],
  smtp: ['SMTP server', 'SMTP-Server', 'SMTP-сервер', 'Servidor SMTP'],
  trunk: ['Trunk', 'Trunk', 'Транк', 'Troncal'],
  sms_provider: ['SMS provider', 'SMS-Anbieter', 'SMS-провайдер', 'Proveedor de SMS'],
  inbox_imap: ['IMAP server of an inbox', 'IMAP-Server eines Posteingangs', 'IMAP-сервер ящика', 'Servidor IMAP de una bandeja de entrada'],
  inbox_smtp: ['SMTP server of an inbox', 'SMTP-Server eines Posteingangs', 'SMTP-сервер ящика', 'Servidor SMTP de una bandeja de entrada'],
  lookup: ['Lookup server', 'Server für HTTP-Abfragen', 'Сервер HTTP-запросов', 'Servidor de consultas HTTP'],
  webhook: ['Webhook', 'Webhook', 'Вебхук', 'Webhook'],
  identity_provider: ['Identity provider', 'Identitätsanbieter', 'Поставщик удостоверений', 'Proveedor de identidad'],
});

/** What users notice while a dependency is failing. */
export const kindImpacts = defineMessages({
  database: [
    'Calls continue. Searches, reports, campaigns, SMS and webhooks wait.',
    'Anrufe laufen weiter. Suchen, Berichte, Kampagnen, SMS und Webhooks warten.',
    'Звонки продолжаются. Поиск, отчёты, кампании, SMS и вебхуки ожидают.',
    'Las llamadas continúan. Las búsquedas, los informes, las campañas, los SMS y los webhooks esperan.',
  ],
  recording_store: [
    'New recordings cannot be played, and get gaps if the outage lasts.',
    'Neue Aufzeichnungen sind nicht abspielbar und erhalten bei längerem Ausfall Lücken.',
    'Новые записи недоступны, а при долгом сбое в них появятся пропуски.',
    'Las grabaciones nuevas no se pueden reproducir, y tendrán interrupciones si el fallo se prolonga.',
  ],
  master_key: [
    'Calls are recorded, but their recordings cannot be played.',
    'Anrufe werden aufgezeichnet, sind aber nicht abspielbar.',
    'Звонки записываются, но записи нельзя прослушать.',
    'Las llamadas se graban, pero sus grabaciones no se pueden reproducir.',
  ],
  voicemail_store: [
    'Older voicemail cannot be played.',
    'Ältere Sprachnachrichten sind nicht abspielbar.',
    'Старые голосовые сообщения недоступны.',
    'Los mensajes de voz antiguos no se pueden reproducir.',
  ],
  speech_to_text: [
    'Unless another engine answers, IVR flows do not understand speech, and transcripts wait.',
    'Ohne Ersatzdienst verstehen IVR-Abläufe keine Sprache, und Transkripte warten.',
    'Без резервного сервиса IVR не распознаёт речь, а расшифровки ожидают.',
    'Salvo que responda otro motor, los flujos IVR no entienden la voz y las transcripciones esperan.',
  ],
  language_model: [
    'Agents get no summaries, and write their notes themselves. Calls and wrap-up are not delayed.',
    'Agenten erhalten keine Zusammenfassungen und schreiben ihre Notizen selbst. Anrufe und Nachbearbeitung werden nicht verzögert.',
    'Операторы не получают сводок и пишут заметки сами. Звонки и постобработка не задерживаются.',
    'Los agentes no reciben resúmenes y escriben ellos mismos sus notas. Las llamadas y el trabajo posterior no se retrasan.',
  ],
  text_to_speech: [
    'New texts cannot be spoken.',
    'Neue Texte können nicht gesprochen werden.',
    'Новые тексты не озвучиваются.',
    'Los textos nuevos no se pueden convertir en voz.',
  ],
  smtp: ['E-mails are retried later.', 'E-Mails werden später erneut gesendet.', 'Письма будут отправлены позже.', 'Los correos se reintentan más tarde.'],
  trunk: [
    'Outbound calls take another route or fail, and inbound calls may not arrive.',
    'Ausgehende Anrufe nehmen einen anderen Weg oder scheitern, eingehende kommen eventuell nicht an.',
    'Исходящие звонки идут другим маршрутом или не проходят, входящие могут не поступать.',
    'Las llamadas salientes toman otra ruta o fallan, y puede que las entrantes no lleguen.',
  ],
  sms_provider: ['Text messages wait until they expire.', 'SMS warten, bis sie verfallen.', 'SMS ожидают отправки до истечения срока.', 'Los SMS esperan hasta que vencen.'],
  inbox_imap: [
    'E-mails stay in the mailbox and reach no agent.',
    'E-Mails bleiben im Postfach und erreichen keinen Agenten.',
    'Письма остаются в ящике и не поступают операторам.',
    'Los correos se quedan en el buzón y no llegan a ningún agente.',
  ],
  inbox_smtp: ['Replies to e-mails wait.', 'Antworten auf E-Mails warten.', 'Ответы на письма ожидают отправки.', 'Las respuestas a los correos esperan.'],
  lookup: [
    'IVR flows take the fallback route of their lookups.',
    'IVR-Abläufe nehmen den Ausweichweg ihrer Abfragen.',
    'IVR использует резервный маршрут запросов.',
    'Los flujos IVR toman la ruta alternativa de sus consultas.',
  ],
  webhook: [
    'Events are retried for three days.',
    'Ereignisse werden drei Tage lang erneut gesendet.',
    'События отправляются повторно в течение трёх дней.',
    'Los eventos se reintentan durante tres días.',
  ],
  identity_provider: ['Users cannot log in with SSO.', 'Die Anmeldung mit SSO ist nicht möglich.', 'Вход через SSO невозможен.', 'Los usuarios no pueden iniciar sesión con SSO.'],
});

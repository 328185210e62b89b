// The texts of the API reference. The descriptions come from the OpenAPI document, and are in English.
import { defineMessages } from '../i18n.ts';

export const t = defineMessages({
  search: ['Search the API', 'API durchsuchen', 'Поиск по API'],
  matches: [(count: number) => `Matches: ${count}`, (count: number) => `Treffer: ${count}`, (count: number) => `Найдено: ${count}`],
  contents: ['Contents', 'Inhalt', 'Содержание'],
  events: ['Webhook events', 'Webhook-Ereignisse', 'События вебхуков'],
  documents: ['Configuration documents', 'Konfigurationsdokumente', 'Документы конфигурации'],
  schemas: ['Schemas', 'Schemas', 'Схемы'],
  loading: ['Loading…', 'Wird geladen…', 'Загрузка…'],
  loadFailed: ['The API description could not be loaded. Reload the page.', 'Die API-Beschreibung konnte nicht geladen werden. Laden Sie die Seite neu.', 'Не удалось загрузить описание API. Обновите страницу.'],
  version: ['Version', 'Version', 'Версия'],
  authentication: ['Authentication', 'Authentifizierung', 'Аутентификация'],
  download: ['OpenAPI document', 'OpenAPI-Dokument', 'Документ OpenAPI'],
  operationId: ['Operation ID', 'Operations-ID', 'ID операции'],
  parameters: ['Parameters', 'Parameter', 'Параметры'],
  requestBody: ['Request body', 'Anfrageinhalt', 'Тело запроса'],
  response: ['Response', 'Antwort', 'Ответ'],
  statuses: ['Statuses', 'Statuscodes', 'Коды состояния'],
  headers: ['Headers', 'Header', 'Заголовки'],
  example: ['Example', 'Beispiel', 'Пример'],
  fields: ['Fields', 'Felder', 'Поля'],
  values: ['Values', 'Werte', 'Значения'],
  required: ['required', 'erforderlich', 'обязательно'],
  deprecated: ['deprecated', 'veraltet', 'устарело'],
});

// The texts of the API reference. The descriptions come from the OpenAPI document, and are in English.
import { defineMessages } from '../i18n.ts';

export const t = defineMessages({
  search: ['Search the API', 'API durchsuchen', 'Поиск по API', 'Buscar en la API'],
  matches: [(count: number) => `Matches: ${count}`, (count: number) => `Treffer: ${count}`, (count: number) => `Найдено: ${count}`, (count: number) => `Coincidencias: ${count}`],
  contents: ['Contents', 'Inhalt', 'Содержание', 'Contenido'],
  events: ['Webhook events', 'Webhook-Ereignisse', 'События вебхуков', 'Eventos de webhook'],
  documents: ['Configuration documents', 'Konfigurationsdokumente', 'Документы конфигурации', 'Documentos de configuración'],
  schemas: ['Schemas', 'Schemas', 'Схемы', 'Esquemas'],
  loading: ['Loading…', 'Wird geladen…', 'Загрузка…', 'Cargando…'],
  loadFailed: [
    'The API description could not be loaded. Reload the page.',
    'Die API-Beschreibung konnte nicht geladen werden. Laden Sie die Seite neu.',
    'Не удалось загрузить описание API. Обновите страницу.',
    'No se pudo cargar la descripción de la API. Vuelva a cargar la página.',
  ],
  version: ['Version', 'Version', 'Версия', 'Versión'],
  authentication: ['Authentication', 'Authentifizierung', 'Аутентификация', 'Autenticación'],
  download: ['OpenAPI document', 'OpenAPI-Dokument', 'Документ OpenAPI', 'Documento OpenAPI'],
  operationId: ['Operation ID', 'Operations-ID', 'ID операции', 'ID de operación'],
  parameters: ['Parameters', 'Parameter', 'Параметры', 'Parámetros'],
  requestBody: ['Request body', 'Anfrageinhalt', 'Тело запроса', 'Cuerpo de la solicitud'],
  response: ['Response', 'Antwort', 'Ответ', 'Respuesta'],
  statuses: ['Statuses', 'Statuscodes', 'Коды состояния', 'Códigos de estado'],
  headers: ['Headers', 'Header', 'Заголовки', 'Encabezados'],
  example: ['Example', 'Beispiel', 'Пример', 'Ejemplo'],
  fields: ['Fields', 'Felder', 'Поля', 'Campos'],
  values: ['Values', 'Werte', 'Значения', 'Valores'],
  required: ['required', 'erforderlich', 'обязательно', 'obligatorio'],
  deprecated: ['deprecated', 'veraltet', 'устарело', 'obsoleto'],
});

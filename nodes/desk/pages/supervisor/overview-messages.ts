// The texts of the Supervisor page's totals, trend and tabs.
import { defineMessages } from '../i18n.ts';

export const t = defineMessages({
  overview: ['Overview', 'Überblick', 'Обзор', 'Resumen'],
  tabs: ['Tables', 'Tabellen', 'Таблицы', 'Tablas'],
  now: ['Now', 'Jetzt', 'Сейчас', 'Ahora'],
  lastHalfHour: ['Last half hour', 'Letzte halbe Stunde', 'Последние полчаса', 'Última media hora'],
  since: [(time: string) => `Since ${time}`, (time: string) => `Seit ${time}`, (time: string) => `С ${time}`, (time: string) => `Desde ${time}`],
  unavailable: ['Not available', 'Nicht verfügbar', 'Нет данных', 'No disponible'],
  goal: ['Goal', 'Ziel', 'Цель', 'Objetivo'],
  goalHelp: ['The queue’s service level goal', 'Das Servicelevel-Ziel der Warteschlange', 'Цель очереди по уровню обслуживания', 'El objetivo de nivel de servicio de la cola'],
  recentLevel: ['SL 30\u00a0min', 'SL 30\u00a0Min.', 'SL 30\u00a0мин', 'NS 30 min'],
  recentLevelHelp: [
    'Service level in the last half hour',
    'Servicelevel der letzten halben Stunde',
    'Уровень обслуживания за последние полчаса',
    'Nivel de servicio de la última media hora',
  ],
  todayLevel: ['SL today', 'SL heute', 'SL сегодня', 'NS hoy'],
  todayLevelHelp: ['Service level today', 'Servicelevel heute', 'Уровень обслуживания за сегодня', 'Nivel de servicio de hoy'],

  trend: ['Today’s trend', 'Verlauf des Tages', 'Динамика за день', 'Evolución del día'],
  trendQueue: ['Shown in the chart', 'Im Diagramm gezeigt', 'Показать на графике', 'Se muestra en el gráfico'],
  allQueues: ['All queues', 'Alle Warteschlangen', 'Все очереди', 'Todas las colas'],
  allVoiceQueues: ['All voice queues', 'Alle Anrufe', 'Все звонки', 'Colas de voz'],
  forecast: ['Forecast', 'Prognose', 'Прогноз', 'Pronóstico'],
  table: ['Table', 'Tabelle', 'Таблица', 'Tabla'],
  soFar: [
    (time: string, offered: string, forecast: string) => `Until ${time}: ${offered} offered, ${forecast} forecast`,
    (time: string, offered: string, forecast: string) => `Bis ${time}: ${offered}, Prognose ${forecast}`,
    (time: string, offered: string, forecast: string) => `До ${time}: ${offered}, прогноз ${forecast}`,
    (time: string, offered: string, forecast: string) => `${time}: real ${offered}, previsto ${forecast}`,
  ],
  noForecast: ['There is no forecast.', 'Es gibt keine Prognose.', 'Прогноза нет.', 'No hay pronóstico.'],
  forecastUnavailable: ['The forecast is not available now.', 'Die Prognose ist gerade nicht verfügbar.', 'Прогноз сейчас недоступен.', 'El pronóstico no está disponible ahora.'],
  withoutForecast: [
    (queues: string) => `Not in the forecast: ${queues}`,
    (queues: string) => `Ohne Prognose: ${queues}`,
    (queues: string) => `Без прогноза: ${queues}`,
    (queues: string) => `Fuera del pronóstico: ${queues}`,
  ],
  notPublished: [
    'No forecast is published. Choose a queue to see its own.',
    'Keine Prognose veröffentlicht. Bitte Warteschlange wählen.',
    'Прогноз не опубликован. Выберите очередь.',
    'No hay ningún pronóstico publicado. Elija una cola para ver el suyo.',
  ],
});

// Publishes the forecast on which shifts are planned, so that it is kept and later scored.
import type { VNode } from 'preact';
import { can, rpc } from '../api/client.ts';
import { hasPublishedForecasts } from '../api/cluster-version.ts';
import { defineMessages } from '../i18n.ts';
import { useApp } from '../shell/app-context.ts';
import { isTeamSupervisor } from '../supervisor/permissions.ts';
import { Button } from '../ui/button.tsx';
import { addDays, countDays, formatDate } from '../ui/days.ts';
import { confirmAction } from '../ui/dialog.tsx';
import { showToast, withErrorToast } from '../ui/errors.tsx';
import { formatNumber } from '../ui/format.ts';
import { useNames } from '../ui/names.ts';
import { slowRequest, type Filters } from './filters.tsx';
import { withinHorizon } from './period.ts';

export const t = defineMessages({
  publish: ['Publish', 'Veröffentlichen', 'Опубликовать', 'Publicar'],
  publishAll: ['Publish all', 'Alle veröffentlichen', 'Опубликовать все', 'Publicar todo'],
  help: [
    (first: string, last: string) => `This keeps the forecast from ${first} to ${last} as it is now. Once a day has passed, it shows this forecast and its error. You can publish a day again until it begins.`,
    (first: string, last: string) => `Die Prognose von ${first} bis ${last} wird so gespeichert, wie sie jetzt ist. Vergangene Tage zeigen dann diese Prognose und ihren Fehler. Bis ein Tag beginnt, können Sie ihn erneut veröffentlichen.`,
    (first: string, last: string) => `Прогноз с ${first} по ${last} сохранится в нынешнем виде. Для прошедших дней будут показаны этот прогноз и его ошибка. Пока день не начался, его можно опубликовать заново.`,
    (first: string, last: string) => `Se conserva el pronóstico del ${first} al ${last} tal como está ahora. Cuando un día haya pasado, mostrará este pronóstico y su error. Puede volver a publicar un día hasta que empiece.`,
  ],
  done: ['The forecast was published.', 'Die Prognose wurde veröffentlicht.', 'Прогноз опубликован.', 'Se publicó el pronóstico.'],
  todayStays: [
    'Today keeps its earlier forecast.',
    'Für heute bleibt die frühere Prognose gültig.',
    'На сегодня остаётся прежний прогноз.',
    'Hoy conserva su pronóstico anterior.',
  ],
  doneForAll: [
    (queues: string, skipped: string) => `Queues published: ${queues}. Queues without a forecast: ${skipped}.`,
    (queues: string, skipped: string) => `Veröffentlichte Warteschlangen: ${queues}. Ohne Prognose: ${skipped}.`,
    (queues: string, skipped: string) => `Опубликовано очередей: ${queues}. Без прогноза: ${skipped}.`,
    (queues: string, skipped: string) => `Colas publicadas: ${queues}. Colas sin pronóstico: ${skipped}.`,
  ],
  published: ['Published forecast', 'Veröffentlichte Prognose', 'Опубликованный прогноз', 'Pronóstico publicado'],
  publishedOn: [
    (date: string) => `Published ${date}`,
    (date: string) => `Veröffentlicht: ${date}`,
    (date: string) => `Опубликован ${date}`,
    (date: string) => `Publicado el ${date}`,
  ],
  publishedError: ['Error of published forecasts', 'Fehler der veröffentlichten Prognosen', 'Ошибка опубликованных прогнозов', 'Error de los pronósticos publicados'],
  publishedErrorHelp: [
    'The forecasts that were published in the last year, with their adjustments, by how far ahead they were.',
    'Die im letzten Jahr veröffentlichten Prognosen samt Anpassungen, nach ihrem Vorlauf.',
    'Прогнозы, опубликованные за последний год, с поправками, по сроку упреждения.',
    'Los pronósticos publicados en el último año, con sus ajustes, según su antelación.',
  ],
});

/** Publishes the shown days from today on, for one queue or for all. It shows nothing if there are no such days, or if the user may not. */
export function PublishButton({ queue = '', filters, onPublished }: { queue?: string, filters: Filters, onPublished?: () => void }): VNode | null {
  const [{ session }, names] = [useApp(), useNames()];
  const period = withinHorizon(filters.period, filters.today);
  const first = period.date < filters.today ? filters.today : period.date;
  const last = addDays(period.date, period.days - 1);
  if (last < first || !hasPublishedForecasts(session) || !can(session, 'Forecasts/PublishForecast') || isTeamSupervisor(session)) return null;

  const action = queue ? t.publish : t.publishAll;
  async function publish(): Promise<void> {
    const title = queue ? `${action}: ${names.queue(queue)}` : action;
    if (!await confirmAction({ title, text: t.help(formatDate(first), formatDate(last)), action })) return;
    const { queues, problems, unchanged_today: unchanged } = await rpc('Forecasts/PublishForecast', { queue, date: first, days: countDays(first, last) }, slowRequest());
    const done = queue ? t.done : t.doneForAll(formatNumber(queues.length), formatNumber(problems.length));
    showToast([last > filters.today || queues.length > unchanged.length ? done : '', unchanged.length ? t.todayStays : ''].join(' ').trim());
    onPublished?.();
  }
  return <Button onClick={() => withErrorToast(publish)}>{action}</Button>;
}

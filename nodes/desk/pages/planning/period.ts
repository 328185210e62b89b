// The days that the Planning page shows, and the settings that a manager tries out. Both are in the URL.
import { addDays, countDays, isDate } from '../ui/days.ts';

/** Forecasts reach twelve weeks ahead. */
export const FORECAST_DAYS_MAX = 84;
export const EARLIEST_DATE = '2000-01-01';
export const LATEST_DATE = '2999-12-31';

export interface Period {
  date: string;
  days: number;
}

/** The period that a tab shows if the URL has no date. A single day is always today. */
export type DefaultPeriod = 'from-today' | 'from-yesterday' | 'until-today';

/** The minimum and the maximum of each setting that a request can replace. */
export const WHAT_IF_RANGES = {
  service_level_goal_percent: [1, 99], service_level_seconds: [1, 86_400], shrinkage_percent: [0, 90], occupancy_max_percent: [10, 100],
  patience_seconds: [0, 86_400], aht_seconds: [1, 86_400], concurrency: [1, 100],
} as const;

export type WhatIf = Partial<Record<keyof typeof WHAT_IF_RANGES, number>>;

export const WHAT_IF_FIELDS = Object.keys(WHAT_IF_RANGES) as (keyof WhatIf)[];

function wholeNumber(text: string | null, min: number, max: number): number | undefined {
  return /^\d+$/.test(text ?? '') && Number(text) >= min && Number(text) <= max ? Number(text) : undefined;
}

/** Reads the period. Its default length is one week. */
export function parsePeriod(query: URLSearchParams, today: string, fallback: DefaultPeriod = 'from-today'): Period {
  const date = query.get('date') ?? '';
  const isValid = isDate(date) && date >= EARLIEST_DATE && date <= LATEST_DATE;
  const days = wholeNumber(query.get('days'), 1, FORECAST_DAYS_MAX) ?? 7;
  const offset = { 'from-today': 0, 'from-yesterday': days > 1 ? -1 : 0, 'until-today': 1 - days }[fallback];
  return { date: isValid ? date : addDays(today, offset), days };
}

/** Removes the days that are too far ahead for a forecast, which may be all of them. */
export function withinHorizon({ date, days }: Period, today: string): Period {
  return { date, days: Math.max(0, Math.min(days, countDays(date, addDays(today, FORECAST_DAYS_MAX)))) };
}

export function parseWhatIf(query: URLSearchParams): WhatIf {
  return Object.fromEntries(WHAT_IF_FIELDS.flatMap((field) => {
    const [min, max] = WHAT_IF_RANGES[field];
    const value = wholeNumber(query.get(field), min, max);
    return value === undefined ? [] : [[field, value]];
  }));
}

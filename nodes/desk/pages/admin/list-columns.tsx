// The columns of each kind's list, after the name and the title.
import type { ComponentChildren } from 'preact';
import { weekdayName } from '../config/hours-editor.tsx';
import { fieldLabel, valueLabel } from '../config/labels.ts';
import { WEEKDAYS } from '../config/opening-hours.ts';
import { findField } from '../config/schema.ts';
import { asList, asMapping, asText, isMapping, type ConfigDocument, type ConfigValue } from '../config/values.ts';
import { routeTo } from '../shell/router.ts';
import type { Column } from '../ui/data-table.tsx';
import { t } from './messages.ts';

const CELL_CHARS_MAX = 70;

const COLUMN_KEYS: Record<string, string[]> = {
  Agent: ['role', 'team', 'extension', 'queues', 'skills'],
  Team: ['queues', 'skills'],
  Queue: ['strategy', 'schedule', 'skills'],
  Number: ['route', 'priority'],
  Schedule: ['hours', 'zone', 'calendars'],
  Calendar: ['dates'],
  Prompt: ['text'],
  Caller: ['numbers', 'refuse', 'priority', 'queue'],
  Region: ['numbers'],
  Forwarding: ['agent', 'rules'],
  Trunk: ['hosts', 'addresses'],
  Webhook: ['url', 'events'],
  SmsProvider: ['sender'],
  SmsTemplate: ['text'],
  Category: ['phrases', 'speaker', 'queues'],
  EvaluationForm: ['sections', 'pass_percent'],
  SamplingRule: ['form', 'evaluators'],
  Report: ['of', 'every', 'mail_to'],
};

/** Summarises a list by its items' names, and a mapping by its keys. */
function summarize(key: string, value: ConfigValue | undefined): string {
  if (isMapping(value)) return Object.keys(value).map((name) => key === 'dates' ? valueLabel(key, name) : name).join(', ');
  return asList(value).map((item) => isMapping(item) ? asText(item.text ?? item.name ?? item.host) || valueLabel('when', asText(item.when)) : asText(item)).join(', ');
}

const SUMMARIES: Record<string, (value: ConfigValue | undefined) => string> = {
  route(value) {
    const key = ['flow', 'agent', 'queue'].find((target) => asMapping(value)[target]) ?? 'queue';
    return `${fieldLabel({ section: 'route', key })}: ${asText(asMapping(value)[key])}`;
  },
  hours: (value) => asList(value).map(asText).join(', ').replace(/[a-z]+/g, (day) => WEEKDAYS.includes(day) ? weekdayName(WEEKDAYS.indexOf(day), 'short') : day),
  text: (value) => isMapping(value) ? Object.values(value).map(asText).join(' / ') : asText(value),
  refuse: (value) => value ? t.blocked : '',
  events: (value) => asList(value).map((event) => valueLabel('events', asText(event))).join(', '),
};

export interface ListColumn extends Column<ConfigDocument> {
  /** The document's key, by which the server sorts. */
  key: string;
}

/** `teams` provides the titles for a team column. */
export function listColumns(kind: string, teams: readonly ConfigDocument[] = []): ListColumn[] {
  const teamTitles = new Map(teams.map(({ name, title }) => [name, title]));
  return (COLUMN_KEYS[kind] ?? []).flatMap((key) => findField(kind, key) ?? []).map((field) => {
    const { key } = field;
    // The search covers the whole value, including what the cell cuts off.
    const value = (document: ConfigDocument): string => {
      const stored = document[key] ?? field.default;
      if (key === 'team') return asText(teamTitles.get(asText(stored)) ?? stored);
      return SUMMARIES[key]?.(stored) ?? (field.value.type === 'enum' ? valueLabel(key, asText(stored)) : summarize(key, stored));
    };
    const render = (document: ConfigDocument): ComponentChildren => {
      const [text, flow] = [value(document), key === 'route' && asText(asMapping(document.route).flow)];
      return flow ? <a href={routeTo(['ivr', flow])}>{text}</a> : text.length > CELL_CHARS_MAX ? `${text.slice(0, CELL_CHARS_MAX)}…` : text;
    };
    return { key, title: fieldLabel(field), value, render };
  });
}

// The columns of each kind's list, after the name.
import type { ComponentChildren } from 'preact';
import { useMemo } from 'preact/hooks';
import { loadDocuments } from '../config/documents.ts';
import { fieldLabel, kindLabel, valueLabel, type TitleOf } from '../config/labels.ts';
import { canJoinUnit, findField, kindOfNoun } from '../config/schema.ts';
import { useHasUnits } from '../config/unit-field.tsx';
import { describeValue } from '../config/value-text.ts';
import { asList, asMapping, asText, isMapping, type ConfigDocument, type ConfigValue } from '../config/values.ts';
import { routeTo } from '../shell/router.ts';
import type { Column } from '../ui/data-table.tsx';
import { useQuery } from '../ui/hooks.ts';
import { t } from './messages.ts';
import { scopeLabel } from './token-scopes.tsx';

const CELL_CHARS_MAX = 70;

const COLUMN_KEYS: Record<string, string[]> = {
  Agent: ['role', 'team', 'extension', 'queues', 'skills'],
  Team: ['queues', 'skills'],
  RoutingProfile: ['queues', 'skills'],
  Unit: ['numbers'],
  Role: ['base', 'scopes'],
  Group: ['team', 'priority', 'role'],
  Queue: ['strategy', 'schedule', 'skills', 'channel'],
  Inbox: ['type', 'route', 'origins'],
  SavedReply: ['shortcut', 'text', 'queues'],
  Number: ['route', 'priority'],
  Schedule: ['hours', 'zone', 'calendars'],
  Calendar: ['dates'],
  Prompt: ['text'],
  Caller: ['numbers', 'refuse', 'priority', 'queue'],
  Region: ['numbers'],
  Destination: ['number', 'sip'],
  Site: ['street', 'house_number', 'city', 'callback_number'],
  Forwarding: ['agent', 'rules'],
  Trunk: ['hosts', 'addresses'],
  Webhook: ['url', 'events', 'queues'],
  SmsProvider: ['sender'],
  SmsTemplate: ['text'],
  Category: ['phrases', 'speaker', 'queues'],
  EvaluationForm: ['sections', 'pass_percent'],
  SamplingRule: ['form', 'evaluators'],
  Report: ['of', 'every', 'mail_to'],
};

/** The values that are too long to describe in full. */
const SUMMARIES: Record<string, (value: ConfigValue | undefined, titleOf: TitleOf) => string> = {
  route(value, titleOf) {
    const key = ['flow', 'agent', 'queue'].find((target) => asMapping(value)[target]) ?? 'queue';
    return `${fieldLabel({ section: 'route', key })}: ${titleOf(kindOfNoun(key), asText(asMapping(value)[key]))}`;
  },
  queues: (value, titleOf) => asList(value).map((item) => titleOf('Queue', asText(isMapping(item) ? item.name : item))).join(', '),
  skills: (value, titleOf) => Object.keys(asMapping(value)).map((name) => titleOf('Skill', name)).join(', '),
  dates: (value) => Object.keys(asMapping(value)).map((date) => valueLabel('dates', date)).join(', '),
  hosts: (value) => asList(value).map((item) => asText(asMapping(item).host)).join(', '),
  rules: (value) => asList(value).map((item) => valueLabel('when', asText(asMapping(item).when))).join(', '),
  sections: (value) => asList(value).map((item) => asText(asMapping(item).text ?? asMapping(item).name)).join(', '),
  text: (value) => isMapping(value) ? Object.values(value).map(asText).join(' / ') : asText(value),
  channel: (value) => valueLabel('channel', asText(value) || 'voice'),
  scopes: (value) => asList(value).map(asText).map(scopeLabel).join(', '),
  refuse: (value) => value ? t.blocked : '',
};

export interface ListColumn extends Column<ConfigDocument> {
  /** The document's key, by which the server sorts. */
  key: string;
}

export function listColumns(kind: string, titleOf: TitleOf): ListColumn[] {
  return (COLUMN_KEYS[kind] ?? []).flatMap((key) => findField(kind, key) ?? []).map((field) => {
    const { key } = field;
    // The search covers the whole value, including what the cell cuts off.
    const value = (document: ConfigDocument): string => {
      if (key === 'role' && document.custom_role) return titleOf('Role', asText(document.custom_role));
      const stored = document[key] ?? field.default;
      return SUMMARIES[key]?.(stored, titleOf) ?? describeValue(field.value, key, stored, titleOf);
    };
    const render = (document: ConfigDocument): ComponentChildren => {
      const [text, flow] = [value(document), key === 'route' && asText(asMapping(document.route).flow)];
      return flow ? <a href={routeTo(['ivr', flow])}>{text}</a> : text.length > CELL_CHARS_MAX ? `${text.slice(0, CELL_CHARS_MAX)}…` : text;
    };
    return { key, title: fieldLabel(field), value, render };
  });
}

/** Returns the column of business units, if the tenant has any and the kind can join one. A user belongs to the unit of their team. */
export function useUnitColumn(kind: string, titleOf: TitleOf): ListColumn | undefined {
  const isShown = useHasUnits(canJoinUnit(kind));
  const needsTeams = isShown && kind === 'Agent';
  const teams = useQuery(async () => needsTeams ? (await loadDocuments('Team')).documents : [], [needsTeams]).data;
  return useMemo(() => {
    const unitOfTeam = new Map(teams?.map(({ name, unit }) => [name, unit]));
    const value = ({ unit, team }: ConfigDocument): string => titleOf('Unit', asText(unit ?? unitOfTeam.get(asText(team))));
    return isShown ? { key: 'unit', title: kindLabel('Unit'), value } : undefined;
  }, [isShown, teams, titleOf]);
}

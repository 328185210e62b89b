// The filters of a report, which are all in the URL, so that a report can be bookmarked, shared and saved.
import type { ComponentChildren, VNode } from 'preact';
import { rpc } from '../api/client.ts';
import { serverTime } from '../api/server-clock.ts';
import { allQueueTitles } from '../api/session-queues.ts';
import { channelChoices, queuesIn, readChannel, t as channels, type ChannelChoice } from '../contacts/channel-choice.ts';
import { useApp } from '../shell/app-context.ts';
import { useTeams } from '../shell/live-views.ts';
import { replaceRoute, routeTo, useRoute } from '../shell/router.ts';
import { canMonitor } from '../shell/sections.ts';
import { AgentPicker } from '../supervisor/agent-picker.tsx';
import { dateOf } from '../ui/days.ts';
import { Field, SelectField, type SelectFieldProps } from '../ui/field.tsx';
import { timeZone } from '../ui/format.ts';
import { useChanges, useQuery } from '../ui/hooks.ts';
import { presetTitles, t } from './messages.ts';
import { totalTitle } from './metric-labels.ts';
import type { Subject } from './metrics.ts';
import { useTitleOf } from './names.ts';
import { EARLIEST_DATE, PERIOD_DAYS_MAX, PRESET_NAMES, lengthInDays, parsePeriod, type Period, type Preset } from './period.ts';
import { PRESETS } from './report-settings.ts';

type Changes = Record<string, string | undefined>;

const LOGINS_MAX = 1000;

export interface Filters {
  period: Period;
  today: string;
  zone: string;
  /** The chosen channel. It is empty, which means calls, in a report that is not in `CHANNEL_TABS`. */
  channel: ChannelChoice;
  /** Returns a filter's value, or an empty text. */
  text: (key: string) => string;
  /** Returns a filter's value if it is one of the choices, or else the first choice. */
  choice: <Choice extends string>(key: string, choices: readonly [Choice, ...Choice[]]) => Choice;
  /** Returns the link to this report with some filters changed. */
  hrefWith: (changes: Changes) => string;
  set: (changes: Changes) => void;
}

/** The tabs that have filters, each with the period that it shows unless the URL has one. */
export const DEFAULT_PERIODS = {
  performance: '4-weeks-to-date', outcomes: '4-weeks-to-date', 'agent-time': 'this-week', overview: '4-weeks-to-date', statistics: 'today', 'heat-map': '4-weeks-to-date',
  agents: 'this-week', counts: 'today', categories: '4-weeks-to-date', 'unmatched-speech': '4-weeks-to-date', 'call-quality': 'this-week',
  suggestions: '4-weeks-to-date',
} satisfies Record<string, Preset>;

/** The reports that can count chat, SMS and e-mail. The others are about phone numbers, IVR flows or speech. */
export const CHANNEL_TABS: readonly string[] = [...PRESETS, 'agents'];

export function useFilters(tab: keyof typeof DEFAULT_PERIODS): Filters {
  const { query } = useRoute();
  const zone = timeZone();
  const today = dateOf(serverTime(), zone);
  const hrefWith = (changes: Changes): string => routeTo(['reports', tab], { ...Object.fromEntries(query), ...changes });
  return {
    period: parsePeriod(query, today, DEFAULT_PERIODS[tab]),
    today,
    zone,
    channel: CHANNEL_TABS.includes(tab) ? readChannel(query.get('channel')) : '',
    text: (key) => query.get(key) ?? '',
    choice: (key, choices) => choices.find((choice) => choice === query.get(key)) ?? choices[0],
    hrefWith,
    set: (changes) => replaceRoute(hrefWith(changes)),
  };
}

interface ReportFrameProps {
  filters: Filters;
  /** The fields that follow those of the period. */
  fields: ComponentChildren;
  children: ComponentChildren;
}

/** Shows the filters above a report. The report is not rendered, and so loads nothing, while its period is too long. */
export function ReportFrame({ filters, fields, children }: ReportFrameProps): VNode {
  const { period: { preset, first, last }, today, set } = filters;
  const setDates = (from: string, to: string): void => set({ period: undefined, from, to });
  const dateField = (label: string, value: string, min: string, onChange: (date: string) => void): VNode => (
    <Field label={label}>
      {(attributes) => (
        // A date that is still being typed is invalid, and sends no query.
        <input {...attributes} type="date" value={value} min={min} max={today} required
          onChange={({ currentTarget }) => currentTarget.validity.valid && onChange(currentTarget.value)} />
      )}
    </Field>
  );
  return (
    <>
      <section class="card" aria-label={t.filters}>
        <div class="filters">
          <SelectField label={t.period} value={preset ?? ''} options={[...PRESET_NAMES.map((name) => [name, presetTitles[name]] as const), ['', t.customPeriod]]}
            onChange={(name) => (name ? set({ period: name, from: undefined, to: undefined }) : setDates(first, last))} />
          {dateField(t.from, first, EARLIEST_DATE, (date) => setDates(date, date > last ? date : last))}
          {dateField(t.to, last, first, (date) => setDates(first, date))}
          {fields}
        </div>
      </section>
      {lengthInDays(filters.period) > PERIOD_DAYS_MAX ? <p class="error-box" role="alert">{t.periodTooLong(PERIOD_DAYS_MAX)}</p> : children}
    </>
  );
}

/** Selects the channel, if the tenant has more than calls. */
export function ChannelField({ filters: { channel, set }, onChange = (name) => set({ channel: name }) }: { filters: Filters, onChange?: (channel: ChannelChoice) => void }): VNode | null {
  const options = channelChoices(useApp().session, channel);
  return options.length ? <SelectField label={channels.channel} value={channel} options={options} onChange={(name) => onChange(readChannel(name))} /> : null;
}

/** Returns the queues of a channel that the user may see. */
export function useQueueNames(channel: ChannelChoice, isWanted: boolean): string[] {
  const { session, live } = useApp();
  // A supervisor of teams sees only their queues, which are among the user's own rows.
  const isRestricted = session.supervised_teams.length > 0;
  useChanges(isWanted && isRestricted ? live : undefined);
  return isWanted ? queuesIn(session, channel, isRestricted ? live.queues.keys() : Object.keys(allQueueTitles(session))) : [];
}

interface NameFieldProps extends Pick<SelectFieldProps, 'label' | 'value' | 'onChange'> {
  subject: Subject;
  /** The channel of the queues to offer. */
  channel?: ChannelChoice;
}

/** Selects one queue, agent or other name, or all of them. The current value is offered even if it no longer exists. */
export function NameField({ subject, channel = '', ...field }: NameFieldProps): VNode {
  const [{ session, live }, titleOf] = [useApp(), useTitleOf()];
  const teams = useTeams(subject === 'team');
  // An auditor gets no live list of agents, and chooses among those of the latest logins instead.
  const usesLogins = !canMonitor(session) && (subject === 'agent' || subject === 'team');
  const { data: logins } = useQuery(async () => (usesLogins ? rpc('History/ListAgentActivity', { kind: 'session', page_size: LOGINS_MAX }) : undefined), [usesLogins]);
  const queues = useQueueNames(channel, subject === 'queue');

  if (subject === 'agent' && !usesLogins) {
    return <Field label={field.label}>{(attributes) => <AgentPicker {...attributes} live={live} value={field.value} onChange={field.onChange} emptyLabel={totalTitle} allowsUnknown />}</Field>;
  }

  const names = subject === 'queue' ? queues : usesLogins ? logins?.activities.map((login) => login[subject]) ?? [] : teams;
  const options = [...new Set([...names, field.value])].filter(Boolean).map((name) => [name, titleOf(subject, name)] as const);
  return <SelectField {...field} options={[['', totalTitle], ...options.sort(([, left], [, right]) => left.localeCompare(right, undefined, { numeric: true }))]} />;
}

// Shows a ratio, such as a service level, against its goal: with a colour, an icon, and words for screen readers.
import type { ComponentChildren, VNode } from 'preact';
import { defineMessages, locale } from '../i18n.ts';
import { formatPercent } from './format.ts';
import { Icon, type IconName } from './icon.tsx';

export type GoalStatus = 'met' | 'below' | 'far-below';

interface AgainstGoalProps {
  /** From 0 to 1, or undefined if there is nothing to measure yet. */
  ratio: number | undefined;
  /** The least ratio that meets the goal, from 0 to 1. Without one, the ratio is not coloured. */
  goal: number | undefined;
  /** Replaces the ratio in whole percent, for example with a link. */
  children?: ComponentChildren;
}

/** A ratio that misses its goal by more than this is far below it. */
const FAR_BELOW = 0.1;
/** Allows for rounding errors, so that exactly 4 of 5 meets a goal that is a mean of several goals of 80 %. */
const EPSILON = 1e-9;
const ICONS: Record<GoalStatus, IconName> = { met: 'check', below: 'arrowDown', 'far-below': 'doubleDown' };

const tenths = new Intl.NumberFormat(locale, { style: 'percent', maximumFractionDigits: 1 });

const statusLabels = defineMessages({
  met: [
    (goal: string) => `meets the goal of ${goal}`,
    (goal: string) => `erreicht das Ziel von ${goal}`,
    (goal: string) => `цель ${goal} достигнута`,
    (goal: string) => `cumple el objetivo del ${goal}`,
  ],
  below: [
    (goal: string) => `below the goal of ${goal}`,
    (goal: string) => `unter dem Ziel von ${goal}`,
    (goal: string) => `ниже цели ${goal}`,
    (goal: string) => `por debajo del objetivo del ${goal}`,
  ],
  'far-below': [
    (goal: string) => `far below the goal of ${goal}`,
    (goal: string) => `weit unter dem Ziel von ${goal}`,
    (goal: string) => `намного ниже цели ${goal}`,
    (goal: string) => `muy por debajo del objetivo del ${goal}`,
  ],
});

export function goalStatus(ratio: number, goal: number): GoalStatus {
  const shortfall = goal - ratio - EPSILON;
  return shortfall > FAR_BELOW ? 'far-below' : shortfall > 0 ? 'below' : 'met';
}

/** Formats whole percent, but never rounds a missed goal up to the goal itself. */
export function formatAgainstGoal(ratio: number, goal: number): string {
  const looksMet = goalStatus(ratio, goal) !== 'met' && formatPercent(ratio) === formatPercent(goal);
  return looksMet ? tenths.format(Math.floor(ratio * 1000) / 1000) : formatPercent(ratio);
}

export function AgainstGoal({ ratio, goal, children }: AgainstGoalProps): VNode {
  if (ratio === undefined || goal === undefined) return <>{children ?? (ratio === undefined ? '–' : formatPercent(ratio))}</>;

  const status = goalStatus(ratio, goal);
  const label = statusLabels[status](formatPercent(goal));
  return (
    <span class="against-goal" data-goal={status} title={label}>
      {children ?? formatAgainstGoal(ratio, goal)}<Icon name={ICONS[status]} /><span class="visually-hidden"> {label}</span>
    </span>
  );
}

// The inputs for warning and critical levels, in the dialogs for alerts and for the wallboard.
import type { VNode } from 'preact';
import { useUniqueId } from '../ui/hooks.ts';
import { t, thresholdLabels } from './messages.ts';
import type { Levels } from './thresholds.ts';

type Metric = keyof typeof thresholdLabels;

const LEVEL_MAX = 100_000;

/** Returns whether a worsening value reaches the warning level no later than the critical level. */
export function areLevelsInOrder(metric: Metric, [warning, critical]: Levels): boolean {
  return warning === null || critical === null || (metric === 'level' ? critical <= warning : critical >= warning);
}

interface LevelFieldsProps<Name extends Metric> {
  metrics: readonly Name[];
  values: Record<Name, Levels>;
  /** Whether to show errors. They stay hidden until the user tries to save, because a half-typed number is often out of order. */
  showErrors: boolean;
  onChange: (metric: Name, levels: Levels) => void;
}

export function LevelFields<Name extends Metric>({ metrics, values, showErrors, onChange }: LevelFieldsProps<Name>): VNode {
  const id = useUniqueId();
  return (
    <div class="supervisor-levels">
      <p class="muted" aria-hidden="true"><span /><span>{t.warning}</span><span>{t.critical}</span></p>
      {metrics.map((metric) => {
        const [warning, critical] = values[metric];
        const errorId = showErrors && !areLevelsInOrder(metric, values[metric]) ? `${id}-${metric}` : undefined;
        const input = (title: string, value: number | null, change: (level: number | null) => Levels): VNode => (
          <input type="number" min={0} max={metric === 'level' ? 100 : LEVEL_MAX} step="any" defaultValue={String(value ?? '')}
            aria-label={`${thresholdLabels[metric]}: ${title}`} aria-invalid={errorId ? true : undefined} aria-describedby={errorId}
            onInput={({ currentTarget }) => onChange(metric, change(currentTarget.value ? currentTarget.valueAsNumber : null))} />
        );
        return (
          <p key={metric}>
            <span>{thresholdLabels[metric]}</span>
            {input(t.warning, warning, (level) => [level, critical])}
            {input(t.critical, critical, (level) => [warning, level])}
            {errorId && <span id={errorId} class="field-error" role="alert">{t.levelOrder}</span>}
          </p>
        );
      })}
    </div>
  );
}

// The inputs for warning and critical levels, in the dialogs for alerts and for the wallboard.
import type { VNode } from 'preact';
import { useUniqueId } from '../ui/hooks.ts';
import { t, thresholdLabels } from './alert-settings-messages.ts';
import { NO_LEVELS, QUEUE_METRICS, isMinimum, type Levels, type Metric, type Thresholds } from './thresholds.ts';

const LEVEL_MAX = 10_000;

/** Returns whether a worsening value reaches the warning level no later than the critical level. */
export function areLevelsInOrder(metric: Metric, [warning, critical]: Levels = NO_LEVELS): boolean {
  return warning === null || critical === null || (isMinimum(metric) ? critical <= warning : critical >= warning);
}

interface LevelFieldsProps {
  metrics: readonly Metric[];
  values: Thresholds;
  /** The levels that are shown, and marked as defaults, for the metrics that `values` lacks. */
  defaults?: Thresholds;
  disabled?: boolean;
  /** Whether to show errors. They stay hidden until the user tries to save, because a half-typed number is often out of order. */
  showErrors: boolean;
  onChange: (metric: Metric, levels: Levels) => void;
}

export function LevelFields({ metrics, values, defaults, disabled, showErrors, onChange }: LevelFieldsProps): VNode {
  const id = useUniqueId();
  return (
    <div class="supervisor-levels">
      <p class="muted" aria-hidden="true"><span /><span>{t.warning}</span><span>{t.critical}</span></p>
      {metrics.map((metric) => {
        const [warning, critical] = values[metric] ?? defaults?.[metric] ?? NO_LEVELS;
        const errorId = showErrors && !areLevelsInOrder(metric, values[metric]) ? `${id}-${metric}` : undefined;
        const input = (title: string, value: number | null, change: (level: number | null) => Levels): VNode => (
          <input type="number" min={0} max={metric === 'level' ? 100 : LEVEL_MAX} step={QUEUE_METRICS.includes(metric) ? 1 : 'any'} defaultValue={String(value ?? '')}
            placeholder={t.off} disabled={disabled} aria-label={`${thresholdLabels[metric]}: ${title}`} aria-invalid={errorId ? true : undefined} aria-describedby={errorId}
            onInput={({ currentTarget }) => onChange(metric, change(currentTarget.value ? currentTarget.valueAsNumber : null))} />
        );
        return (
          <p key={metric}>
            <span>{thresholdLabels[metric]} {!values[metric] && defaults?.[metric] && <small class="muted">{t.isDefault}</small>}</span>
            {input(t.warning, warning, (level) => [level, critical])}
            {input(t.critical, critical, (level) => [warning, level])}
            {errorId && <span id={errorId} class="field-error" role="alert">{t.levelOrder}</span>}
          </p>
        );
      })}
    </div>
  );
}

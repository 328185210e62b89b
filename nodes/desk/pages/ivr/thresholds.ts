// The confidence thresholds of a speech menu, and the presets that set them together.
import { findField } from '../config/schema.ts';
import { withField } from './flow-edits.ts';
import { THRESHOLD_KEYS, valueOf, type Step } from './flow-model.ts';

type ThresholdKey = typeof THRESHOLD_KEYS[number];

/** The thresholds of each preset. A missing one has its default. */
const PRESETS = {
  cautious: { 'route-threshold': 60, 'route-margin': 20 },
  balanced: {},
  bold: { 'route-threshold': 42, 'route-margin': 5, 'confirm-threshold': 35 },
} satisfies Record<string, Partial<Record<ThresholdKey, number>>>;
export type Preset = keyof typeof PRESETS;

export function thresholdOf(step: Step | undefined, key: ThresholdKey): number {
  return Number(valueOf(step, key) ?? findField('ask-step', key)?.default);
}

/** Returns the preset that has the step's thresholds, if there is one. */
export function presetOf(step: Step | undefined): Preset | undefined {
  return (Object.keys(PRESETS) as Preset[]).find((preset) => THRESHOLD_KEYS.every((key) => thresholdOf(step, key) === thresholdOf(PRESETS[preset], key)));
}

export function withPreset(step: Step, preset: Preset): Step {
  return THRESHOLD_KEYS.reduce((changed, key) => withField(changed, key, valueOf(PRESETS[preset], key)), step);
}

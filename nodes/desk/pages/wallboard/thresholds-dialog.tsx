import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { LevelFields, areLevelsInOrder } from '../supervisor/level-fields.tsx';
import { Button } from '../ui/button.tsx';
import { Dialog } from '../ui/dialog.tsx';
import { Field } from '../ui/field.tsx';
import { common } from '../ui/messages.ts';
import { t } from './messages.ts';
import type { WallboardSettings } from './wallboard-settings.ts';

const METRICS = ['waiting', 'longest', 'level'] as const;

export function ThresholdsDialog({ initial, onClose }: { initial: WallboardSettings, onClose: (settings?: WallboardSettings) => void }): VNode {
  const [settings, setSettings] = useState(initial);
  const [showErrors, setShowErrors] = useState(false);
  function submit(event: Event): void {
    event.preventDefault();
    if (METRICS.every((metric) => areLevelsInOrder(metric, settings[metric]))) onClose(settings);
    else setShowErrors(true);
  }
  return (
    <Dialog title={t.thresholds} onClose={() => onClose()}>
      <form class="stack" onSubmit={submit}>
        <LevelFields metrics={METRICS} values={settings} showErrors={showErrors} onChange={(metric, levels) => setSettings({ ...settings, [metric]: levels })} />
        <Field label={t.onlyQueues}>
          {(attributes) => <input {...attributes} autocomplete="off" value={settings.queues} onInput={(event) => setSettings({ ...settings, queues: event.currentTarget.value })} />}
        </Field>
        <footer>
          <Button onClick={() => onClose()}>{common.cancel}</Button>
          <Button type="submit" variant="primary">{common.save}</Button>
        </footer>
      </form>
    </Dialog>
  );
}

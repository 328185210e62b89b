// The frame of every dialog that changes agents' queues or skills. It asks for the duration, and sends the change.
import type { ComponentChildren, VNode } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';
import { ApiError, rpc, type Request } from '../api/client.ts';
import { serverTime } from '../api/server-clock.ts';
import type { ChangeAssignmentsRequest, StaffingOptions, StaffingQueue } from '../api/types.ts';
import { locale } from '../i18n.ts';
import { FormDialog } from '../ui/dialog.tsx';
import { errorMessage, showError, withErrorToast } from '../ui/errors.tsx';
import { SelectField } from '../ui/field.tsx';
import { formatTimestamp } from '../ui/format.ts';
import { useNames } from '../ui/names.ts';
import { changeAssignments, skillLabel } from './assignments.ts';
import { t } from './staffing-messages.ts';

const DURATIONS_MINUTES = [15, 30, 60, 120, 240, 480];
const DEFAULT_MINUTES = 60;

interface ChangeDialogProps {
  title: string;
  /** The text of the submit button. */
  action: string;
  /** The change without its duration, or undefined while there is nothing to send. */
  request: Request<ChangeAssignmentsRequest> | undefined;
  /** The queue that the agents join. It decides whether the change may be permanent, and which skills are offered with it. */
  joined?: StaffingQueue;
  wide?: boolean;
  onClose: () => void;
  children?: ComponentChildren;
}

export function ChangeDialog({ request, joined, children, ...dialog }: ChangeDialogProps): VNode {
  const names = useNames();
  const [chosenMinutes, setMinutes] = useState(DEFAULT_MINUTES);
  const [grantsSkills, setGrantsSkills] = useState(true);
  const [{ isSaving, error }, setProgress] = useState({ isSaving: false, error: '' });
  const mayBePermanent = joined?.may_add_permanently ?? true;
  const minutes = chosenMinutes || (mayBePermanent ? 0 : DEFAULT_MINUTES);
  const requiredSkills = joined?.required_skills.map((skill) => skillLabel(names, skill)).join(', ');

  // The dialog belongs to the page that opened it, so the browser's Back button closes it.
  const { onClose } = dialog;
  useLayoutEffect(() => {
    const close = (): void => onClose();
    addEventListener('hashchange', close);
    return () => removeEventListener('hashchange', close);
  }, [onClose]);

  async function submit(): Promise<void> {
    if (isSaving) return;
    setProgress({ isSaving: true, error: '' });
    try {
      await changeAssignments({ ...request, minutes, grant_required_skills: Boolean(requiredSkills) && grantsSkills });
      onClose();
    } catch (failure) {
      setProgress({ isSaving: false, error: errorMessage(failure) });
    }
  }
  const durations = [...DURATIONS_MINUTES, ...mayBePermanent ? [0] : []].map((value) => [String(value), durationLabel(value)] as const);
  return (
    <FormDialog {...dialog} error={error} disabled={!request} isSaving={isSaving} onSubmit={submit}>
      {children}
      {requiredSkills && <label class="checkbox"><input type="checkbox" checked={grantsSkills} onChange={() => setGrantsSkills(!grantsSkills)} />{t.grantSkills(requiredSkills)}</label>}
      <SelectField label={t.howLong} options={durations} value={String(minutes)} onChange={(value) => setMinutes(Number(value))}
        help={minutes ? t.endsAt(formatTimestamp(serverTime() + minutes * 60_000)) : undefined} />
    </FormDialog>
  );
}

/** Loads the choices of a dialog. If that fails, or the cluster cannot make changes yet, it tells the user and returns undefined. */
export async function loadOptions(): Promise<StaffingOptions | undefined> {
  const options = await withErrorToast(() => rpc('Staffing/GetStaffingOptions').catch((error: unknown) => {
    // Servers of the previous release do not have the method.
    if (error instanceof ApiError && ['Unimplemented', 'NotFound'].includes(error.code)) return { can_change: false, queues: [], skills: {} };
    throw error;
  }));
  if (options && !options.can_change) showError(t.needsUpgrade);
  return options?.can_change ? options : undefined;
}

function durationLabel(minutes: number): string {
  const [unit, count] = minutes < 60 ? ['minute', minutes] : ['hour', minutes / 60];
  return minutes ? new Intl.NumberFormat(locale, { style: 'unit', unit, unitDisplay: 'long' }).format(count) : t.permanently;
}

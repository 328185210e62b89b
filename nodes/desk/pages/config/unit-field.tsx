// The choice of a document's business unit.
import type { VNode } from 'preact';
import { roleUnits } from '../api/client.ts';
import { hasBusinessUnits } from '../api/cluster-version.ts';
import { useApp } from '../shell/app-context.ts';
import { canReadDocuments } from '../shell/sections.ts';
import { useDocumentPage } from './documents.ts';
import { InputFrame } from './editor-parts.tsx';
import { kindLabel } from './labels.ts';
import { t } from './messages.ts';
import { ReferencePicker } from './reference-picker.tsx';
import { canJoinUnit } from './schema.ts';
import { asText, withKey, type ConfigDocument } from './values.ts';

/** Returns whether the tenant has business units, as far as the user may know. Without `isWanted`, it returns false. */
export function useHasUnits(isWanted = true): boolean {
  const { session } = useApp();
  const isLimited = roleUnits(session).length > 0;
  const mustAsk = isWanted && !isLimited && hasBusinessUnits(session) && canReadDocuments(session);
  const { data } = useDocumentPage('Unit', mustAsk ? { search: '' } : undefined);
  return isWanted && (isLimited || Boolean(data?.total));
}

/** It is empty if there is nothing to choose. What an admin of one unit adds joins that unit by itself. */
export function UnitField({ value, onChange }: { value: ConfigDocument, onChange: (value: ConfigDocument) => void }): VNode | null {
  const units = roleUnits(useApp().session);
  const hasUnits = useHasUnits(canJoinUnit(value.kind));
  if (units.length === 1 || !(hasUnits || value.unit)) return null;
  return (
    <InputFrame path="unit" label={kindLabel('Unit')} help={value.kind === 'Agent' ? t.userUnitHelp : t.unitHelp}>
      {(attributes) => (
        <ReferencePicker {...attributes} kind="Unit" value={asText(value.unit)} emptyLabel={units.length ? undefined : t.noUnit}
          onChange={(unit) => onChange(withKey(value, 'unit', unit || undefined))} />
      )}
    </InputFrame>
  );
}

// Keeps the forms from offering settings that the cluster rejects until its upgrade is finished.
import { hasTelephonySettings } from '../api/cluster-version.ts';
import type { Session } from '../api/types.ts';
import type { FieldSchema, ValueType } from './schema.ts';

/** The fields that need cluster version 16, by section. */
const VERSION_16_KEYS: Record<string, string[]> = {
  agent: ['site', 'auto_answer', 'keep_connected_seconds', 'role_units', 'custom_role', 'routing_profile'],
  conditions: ['expr', 'switch', 'holiday'],
  group: ['role_units', 'custom_role'],
  'inbox-route': ['flow'],
  queue: ['whisper', 'customer_history', 'caller_id', 'voicemail_inbox'],
  centre: ['site', 'calls_out_deny', 'external_call_minutes_max', 'external_parties_max'],
  report: ['columns', 'group_by', 'interval', 'compare_with', 'list', 'for_queue', 'for_agent', 'for_team'],
  trunk: ['profile', 'from_user', 'preferred_identity', 'user_phone', 'account_header', 'agent_domain', 'accept_headers', 'send_headers', 'transfer', 'accept_refer'],
};
const VERSION_16_VALUES: Record<string, string> = { 'trunk.numbers': 'international-digits', 'report.every': 'month', 'inbox.type': 'voicemail' };

/** Leaves out the alternative in which an expression gives a value. */
function withoutExpression(type: ValueType): ValueType {
  if (type.type === 'mapping') return { ...type, value: withoutExpression(type.value) };
  const [constant, computed] = type.type === 'alternatives' ? type.options : [];
  return constant && computed?.type === 'section' && computed.id === 'computed-value' ? constant : type;
}

/** Returns the fields, and the values of their enums, that the cluster accepts. */
export function offeredFields(fields: readonly FieldSchema[], session: Session | undefined): readonly FieldSchema[] {
  if (session && hasTelephonySettings(session)) return fields;

  return fields.filter(({ section, key }) => !VERSION_16_KEYS[section]?.includes(key)).map((field) => {
    const { section, key, value } = field;
    const newValue = VERSION_16_VALUES[`${section}.${key}`];
    return newValue && value.type === 'enum' ? { ...field, value: { ...value, values: value.values.filter((word) => word !== newValue) } } : { ...field, value: withoutExpression(value) };
  });
}

// The order of the fields in each kind's form. A field that is not listed here appears in the last group, "More settings".
import type { ConfigMapping } from '../config/values.ts';
import type { groupTitles } from './titles.ts';

export interface FormLayout {
  /** The fields that are always visible. If unset, all are. */
  primary?: string[];
  /** The collapsed groups. */
  groups?: Partial<Record<keyof typeof groupTitles, string[]>>;
  /** The fields with which a new document starts. */
  initial?: ConfigMapping;
  /** The fields that a copy of a document must not have, because they identify the original. */
  notCopied?: string[];
}

export const FORM_LAYOUTS: Record<string, FormLayout> = {
  Agent: {
    primary: ['email', 'login_name', 'role', 'custom_role', 'team', 'routing_profile', 'extension', 'role_units', 'leads', 'queues', 'skills'],
    groups: {
      phone: ['password', 'auto_answer', 'phone', 'keep_connected_seconds', 'contact', 'srtp', 'ring_all_contacts', 'capacity', 'site'],
      conversations: ['channels'],
      externalCalls: ['calls_out', 'number', 'calls_out_max', 'minutes_out_max'],
      voicemailAndRecording: ['mail_to', 'recording'],
    },
    notCopied: ['ha1_md5', 'ha1_sha256', 'extension', 'phone', 'contact', 'login_name', 'sso_name', 'email', 'deactivated', 'mail_to', 'number'],
  },
  Queue: {
    primary: ['channel', 'strategy', 'ring_seconds', 'wrap_up_seconds', 'service_level_seconds', 'schedule', 'closed', 'skills'],
    groups: {
      conversations: ['customer_idle_seconds', 'auto_close_seconds', 'preferred_agent_seconds', 'agent_idle_seconds', 'disable_picking'],
      waiting: ['music', 'answer', 'while_waiting', 'announcements', 'callback', 'caller_id', 'keys'],
      overflow: ['waiting_max', 'wait_seconds_max', 'closing', 'join', 'overflow', 'leave'],
      desk: ['whisper', 'script', 'script_fields', 'screen_pop', 'dispositions', 'disposition_examples', 'require_disposition', 'wrap_up_max_seconds', 'short_talk_seconds', 'after_talk', 'customer_history'],
      voicemailAndRecording: ['greeting', 'mail_to', 'voicemail_inbox', 'recording', 'live_transcripts', 'recording_retention_days', 'recording_minimum_retention_days'],
      missedCalls: ['short_abandon_seconds', 'rona', 'rona_delay_seconds', 'rona_max', 'busy_delay_seconds', 'unreachable_delay_seconds'],
      planning: ['service_level_goal_percent', 'shrinkage_percent', 'occupancy_max_percent', 'patience_seconds'],
      distribution: ['staffing_teams', 'sticky', 'tiers', 'idle_since', 'window', 'order', 'ring_max', 'ring_one_tier', 'progressive', 'steps', 'chooser', 'ageing_permille', 'reorder'],
    },
    notCopied: ['going'],
  },
  Inbox: { primary: ['type', 'route', 'origins', 'provider', 'chat', 'email'], initial: { type: 'chat', route: {} }, notCopied: ['provider'] },
  Report: {
    primary: ['every', 'at', 'mail_to', 'of', 'channel', 'only'],
    groups: { reportTable: ['group_by', 'interval', 'compare_with', 'columns'], reportList: ['list', 'for_queue', 'for_agent', 'for_team'] },
  },
  Unit: { notCopied: ['numbers'] },
  Role: { initial: { base: 'supervisor' } },
  SavedReply: { notCopied: ['shortcut'] },
  Number: { primary: ['route'] },
  Schedule: { primary: ['zone', 'hours', 'dates', 'calendars'], initial: { hours: ['mon-fri 09:00-17:00'] } },
  Prompt: { primary: [] },
  Caller: { primary: ['numbers', 'refuse', 'priority', 'queue'], notCopied: ['numbers'] },
  Forwarding: { initial: { rules: [{ when: 'no-answer', to: [{}] }] }, notCopied: ['agent'] },
  Site: { primary: ['street', 'house_number', 'floor', 'room', 'city', 'state', 'postal_code', 'country', 'callback_number', 'notify'], notCopied: ['callback_number'] },
  Destination: { primary: ['number', 'sip'] },
  Trunk: {
    primary: ['profile', 'addresses', 'hosts', 'login', 'registration'],
    groups: {
      carrier: ['numbers', 'inbound_e164', 'country', 'domain', 'from_user', 'assert_identity', 'preferred_identity', 'diversion', 'user_phone', 'account_header'],
      callData: ['accept_headers', 'send_headers', 'transfer', 'accept_refer'],
    },
  },
  Tenant: { primary: [] },
  Webhook: { primary: ['url', 'events', 'queues'], notCopied: ['secret'] },
  Campaign: {
    primary: ['mode', 'compliance', 'queue', 'flow', 'sms_template', 'sms_provider', 'caller_id', 'abandon_prompt', 'opt_out_key', 'preview_seconds', 'hours', 'holidays', 'zone'],
    groups: {
      pacing: ['ring_seconds', 'calls_max', 'calls_per_second_max', 'blending', 'inbound_reserve_agents', 'abandon_percent_max'],
      retries: ['attempts_max', 'retries', 'return_abandoned'],
      machineDetection: ['machine_detection', 'machine_greeting_seconds', 'machine_prompt', 'machine_false_positive_percent'],
    },
    initial: { hours: ['mon-fri 09:00-18:00'] },
    notCopied: ['return_abandoned'],
  },
  SmsProvider: { primary: ['sender', 'smpp', 'http', 'opt_out_reply', 'help_reply', 'default'], notCopied: ['default'] },
  EvaluationForm: { primary: ['pass_percent', 'sections'], initial: { sections: [{ questions: [{}] }] } },
  SamplingRule: {
    primary: ['form', 'percent', 'calls_per_agent', 'period', 'due_days', 'evaluators'],
    groups: { filters: ['channel', 'direction', 'recording', 'min_talk_seconds', 'max_talk_seconds', 'dispositions', 'categories', 'queues', 'teams', 'agents'] },
  },
  Centre: {
    primary: ['zone', 'country', 'language', 'number', 'emergency', 'site'],
    groups: {
      desk: ['screen_pop', 'offline_logout_seconds', 'show_monitoring', 'codes'],
      conversations: ['interrupted_by'],
      externalCalls: ['calls_out_deny', 'external_call_minutes_max', 'external_parties_max'],
      transfers: ['restrict_transfers', 'outside', 'target_ring_seconds', 'hops_max', 'blind_code', 'consult_code', 'transfer_prompt', 'transfer_failed'],
      attemptLimits: ['attempts_per_number_max', 'attempts_per_number_days', 'attempt_interval_minutes', 'answered_interval_days'],
      callbacks: ['callback_digits_min', 'callback_allow', 'callback_allow_premium'],
      retention: ['history_retention_days', 'messages_days'],
      security: ['public_url', 'embed_origins', 'egress_allow', 'egress_deny', 'names'],
    },
  },
};

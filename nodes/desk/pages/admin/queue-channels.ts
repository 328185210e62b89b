// Which of a queue's settings apply to its channel. The server refuses the others; see `channel_settings.rs` in the config crate.

/** The fields that only text queues have. */
export const TEXT_FIELDS = ['disable_picking', 'customer_idle_seconds', 'auto_close_seconds', 'preferred_agent_seconds', 'agent_idle_seconds'];

/** The fields that queues of all channels have. Every other field applies only to calls. */
export const COMMON_FIELDS = [
  'name', 'channel', 'strategy', 'window', 'window_minutes', 'ring_seconds', 'wrap_up_seconds', 'wrap_up_max_seconds', 'waiting_max', 'short_abandon_seconds',
  'busy_delay_seconds', 'rona', 'rona_delay_seconds', 'rona_max', 'ageing_permille', 'tiers', 'join', 'overflow', 'skills', 'staffing_teams', 'customer_history', 'schedule',
  'service_level_seconds', 'service_level_goal_percent', 'shrinkage_percent', 'occupancy_max_percent', 'patience_seconds', 'alerts', 'going',
  'script', 'dispositions', 'require_disposition', 'disposition_examples',
];

export function appliesToQueue(key: string, isText: boolean): boolean {
  return TEXT_FIELDS.includes(key) ? isText : !isText || COMMON_FIELDS.includes(key);
}

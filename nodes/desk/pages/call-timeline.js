// Converts the records of an ended call to the lines of its timeline.

/** @typedef {Record<string, any>} Record_ */
/** @typedef {[number, string]} Entry A timestamp and a description. */
/**
 * @typedef {object} Labels
 * @property {import('./i18n.js').Words} w
 * @property {(name: string) => string} agent Returns an agent's title. Other names are returned unchanged.
 * @property {(name: string) => string} queue Returns a queue's title.
 * @property {(ms: number) => string} duration
 */

/** Offsets in milliseconds that order the entries that have the same timestamp. */
const ORDER_MS = { missed: -0.1, talk: 0.3, inTalk: 0.4, end: 0.5 };

/**
 * Returns the entries of a call's timeline, in chronological order.
 * @param {Record_[]} records
 * @param {Labels} labels
 * @returns {Entry[]}
 */
export function callTimeline(records, labels) {
  const calls = records.map((record) => record['call']).filter(Boolean);
  // A consultation has a segment of its own. Its transfer record adds something only if the call was handed over.
  const hasSegments = calls.some((call) => call.segments?.length);
  const events = records.filter(({ transfer }) => !(hasSegments && transfer?.kind === 'consult' && transfer.result !== 'done'));
  // Put the CDR first, so that the start of the call precedes other events with the same timestamp.
  return [...calls.flatMap((call) => callEntries(call, labels)), ...events.flatMap((record) => eventEntries(record, labels))]
    .sort((one, other) => one[0] - other[0]);
}

/**
 * @param {Record_} record
 * @param {Labels} labels
 * @returns {Entry[]}
 */
function eventEntries({ at_ms: at, decision, transfer, result, message }, { w, agent, queue, duration }) {
  if (decision) return [[at, `${w.offeredTo} ${[decision.chosen, ...decision.also].map(agent).join(', ')} (${queue(decision.queue)})`]];
  if (transfer) return [[at, `${w.transferTo} ${agent(transfer.target)}: ${label(w.moves, transfer.result) ?? transfer.result}`]];
  if (result) return [[at, `${w.result}: ${[result.result, result.note].filter(Boolean).join(', ')}`]];
  if (message?.state === 'MESSAGE_STATE_NEW') return [[at, `${w.leavesMessage}, ${duration(message.length_ms)}`]];
  return [];
}

/**
 * @param {Record_} call The CDR.
 * @param {Labels} labels
 * @returns {Entry[]}
 */
function callEntries(call, labels) {
  const { w, agent, duration } = labels;
  const steps = call['steps'].map((/** @type {Record_} */ step) => (
    [step['from_ms'], `${w.inMenu} ${step['flow']}, ${w.step} ${step['step']}${step['pressed'] && `: ${step['pressed']}`}`]));
  const variables = call['kept'].map((/** @type {Record_} */ one) => [steps.at(-1)?.[0] ?? call['offered_ms'], `${one['name']}: ${one['value']}`]);
  const parts = call['parts'].map((/** @type {Record_} */ part) => (
    [part['from_ms'] + ORDER_MS.talk, `${w.talksTo} ${agent(part['agent'])}, ${duration(part['until_ms'] - part['from_ms'])}`]));
  const segments = (call['segments'] ?? []).flatMap((/** @type {Record_} */ segment) => segmentEntries(segment, labels));
  const outcome = call['outcome'].replace('CALL_OUTCOME_', '').toLowerCase();
  const [role, ...name] = call['ended_by'].split(':');
  const endedBy = name.length ? `${w.endedByUser} ${agent(name.join(':'))}` : label(w.endedBy, role);
  const end = `${w.ends}: ${label(w.outcomes, outcome) ?? outcome}${endedBy ? ` (${endedBy})` : ''}`;
  return [[call['offered_ms'], `${w.dials} ${call['number']}`], ...steps, ...variables, ...parts, ...segments, [call['ended_ms'] + ORDER_MS.end, end]];
}

/**
 * Returns the entries for what only a segment shows: missed rings, holds, consultations and conferences.
 * @param {Record_} segment
 * @param {Labels} labels
 * @returns {Entry[]}
 */
function segmentEntries({ kind, from_ms, until_ms, agent: by, target, result }, { w, agent, duration }) {
  const [start, length, missed] = [from_ms + ORDER_MS.inTalk, duration(until_ms - from_ms), label(w.missedRings, result)];
  switch (kind) {
    case 'SEGMENT_KIND_RING': return missed ? [[Math.max(until_ms + ORDER_MS.missed, start), `${agent(by || target)}: ${missed}`]] : [];
    case 'SEGMENT_KIND_TALK': return result === 'agent-left' ? [[until_ms + ORDER_MS.missed, `${agent(by)}: ${w.hungUp}`]] : [];
    case 'SEGMENT_KIND_HOLD': return [[start, `${w.putOnHold}, ${length}`]];
    case 'SEGMENT_KIND_CONSULT': return [[start, `${w.consultationWith} ${agent(target)}, ${length}`]];
    case 'SEGMENT_KIND_CONFERENCE': return [[start, `${w.conferenceWith} ${agent(target)}, ${length}`]];
    default: return [];
  }
}

/**
 * Returns the translation of an identifier from the API, if there is one.
 * @param {Record<string, string>} translations
 * @param {string} identifier
 */
function label(translations, identifier) {
  return translations[identifier];
}

// Finds the colleagues, queues and numbers that an agent can call, consult or transfer to.
import type { DeskAgent, Session, Target } from '../api/types.ts';
import { locale } from '../i18n.ts';
import { stateRank } from './agent-state.tsx';

/** The action for which the agent is choosing a target. */
export type Handover = 'transfer' | 'consult';

export interface DialTarget {
  key: string;
  title: string;
  target: Target;
  /** The string that the phone dials. */
  address: string;
  agent?: DeskAgent;
}

const PHONE_NUMBER = /^\+?[\d\s()/.-]{2,}$/;
const collator = new Intl.Collator(locale);

/** Removes the spaces and punctuation with which people write phone numbers, and the optional trunk prefix in `+49 (0)30`. */
export function dialString(text: string): string {
  return text.trim().replace(/^(\+[\d\s]+)\(0\)/, '$1').replace(/[^+*#\d]/g, '');
}

/** Returns the typed number, then the colleagues by availability, then the queues. Logged-out colleagues appear only in searches. */
export function findTargets(search: string, handover: Handover | undefined, session: Session, allAgents: Iterable<DeskAgent>): DialTarget[] {
  const text = search.trim().toLowerCase();
  const matches = (...names: string[]): boolean => names.some((name) => name.toLowerCase().includes(text));
  const agents = [...allAgents]
    .filter((agent) => agent.name !== session.name && (text ? matches(agent.name, agent.title, agent.team) : agent.state !== 'logged-out'))
    .map((agent) => ({ key: `agent ${agent.name}`, title: agent.title || agent.name, target: { agent: agent.name }, address: agent.name, agent, rank: stateRank(agent) }))
    .sort((left, right) => left.rank - right.rank || collator.compare(left.title, right.title));
  const queues = (handover === 'transfer' || (text && !handover) ? Object.entries(session.queues) : [])
    .filter(([name, title]) => matches(name, title))
    .map(([name, title]) => ({ key: `queue ${name}`, title: title || name, target: { queue: name }, address: name }))
    .sort((left, right) => collator.compare(left.title, right.title));
  const number = PHONE_NUMBER.test(text) ? dialString(text) : '';
  return [...number ? [{ key: `number ${number}`, title: text, target: { number }, address: number }] : [], ...agents, ...queues];
}

// The dialogs that change the queues and skills of one agent.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { rpc } from '../api/client.ts';
import type { AgentAssignments, SkillLevel, StaffingOptions, StaffingQueue } from '../api/types.ts';
import { Button } from '../ui/button.tsx';
import { showDialog } from '../ui/dialog.tsx';
import { showError, withErrorToast } from '../ui/errors.tsx';
import { SelectField } from '../ui/field.tsx';
import type { MenuItem } from '../ui/menu.tsx';
import { common } from '../ui/messages.ts';
import { useNames } from '../ui/names.ts';
import { ChangeDialog, loadOptions } from './change-dialog.tsx';
import { titleOf } from './live-table.tsx';
import { t } from './staffing-messages.ts';

const TIERS = Array.from({ length: 9 }, (_, index) => [String(index + 1), String(index + 1)] as const);
const LEVEL_MAX = 100;

interface DialogProps {
  agent: AgentAssignments;
  options: StaffingOptions;
  onClose: () => void;
}

/** Returns the menu items for an agent's membership in a queue. */
export function membershipItems(agent: string, queue: string): MenuItem[] {
  return [
    { label: t.moveToQueue, onSelect: () => openDialog(agent, (props) => <JoinDialog {...props} from={queue} />) },
    { label: t.changeTier, onSelect: () => openDialog(agent, (props) => <TierDialog {...props} queue={queue} />) },
    { label: t.removeFromQueue, onSelect: () => openDialog(agent, (props) => <LeaveDialog {...props} queue={queue} />) },
  ];
}

export function addToQueue(agent: string): Promise<void> {
  return openDialog(agent, (props) => <JoinDialog {...props} />);
}

export function changeSkills(agent: string): Promise<void> {
  return openDialog(agent, (props) => <SkillsDialog {...props} />);
}

async function openDialog(name: string, dialog: (props: DialogProps) => VNode): Promise<void> {
  const options = await loadOptions();
  const list = options && await withErrorToast(() => rpc('Staffing/ListAssignments', { agents: [name] }));
  if (!options || !list) return;
  const [agent] = list.agents;
  if (agent) await showDialog((close) => dialog({ agent, options, onClose: close }));
  else showError(t.noSuchAgent);
}

/** Adds the agent to a queue. If `from` is set, the agent leaves that queue in the same change. */
function JoinDialog({ agent, options, from, onClose }: DialogProps & { from?: string }): VNode {
  const isOffered = ({ name, may_add_temporarily }: StaffingQueue): boolean => may_add_temporarily && !agent.queues.some(({ queue }) => queue === name);
  const queues = options.queues.filter(isOffered).sort((one, other) => titleOf(one).localeCompare(titleOf(other)));
  const [name, setName] = useState(queues[0]?.name ?? '');
  const joined = queues.find((queue) => queue.name === name);
  const request = joined && { agents: [agent.name], add_queues: [{ queue: name }], remove_queues: from ? [from] : [] };
  return (
    <ChangeDialog title={`${from ? t.moveToQueue : t.addToQueue}: ${titleOf(agent)}`} action={from ? t.move : t.add} request={request} joined={joined} onClose={onClose}>
      {joined ? <SelectField label={common.queue} options={queues.map((queue) => [queue.name, titleOf(queue)])} value={name} onChange={setName} /> : <p>{t.noOtherQueue}</p>}
    </ChangeDialog>
  );
}

function TierDialog({ agent, options, queue, onClose }: DialogProps & { queue: string }): VNode {
  const [tier, setTier] = useState(String(agent.queues.find((member) => member.queue === queue)?.tier ?? 1));
  const known = options.queues.find(({ name }) => name === queue);
  const request = { agents: [agent.name], add_queues: [{ queue, tier: Number(tier) }] };
  return (
    <ChangeDialog title={`${t.changeTier}: ${titleOf(agent)}`} action={common.save} request={request} joined={known && { ...known, required_skills: [] }} onClose={onClose}>
      <SelectField label={t.tier} help={t.aboutTier} options={TIERS} value={tier} onChange={setTier} />
    </ChangeDialog>
  );
}

function LeaveDialog({ agent, queue, onClose }: DialogProps & { queue: string }): VNode {
  const names = useNames();
  return (
    <ChangeDialog title={`${t.removeFromQueue}: ${titleOf(agent)}`} action={t.remove} request={{ agents: [agent.name], remove_queues: [queue] }} onClose={onClose}>
      <p>{common.queue}: <b>{names.queue(queue)}</b></p>
    </ChangeDialog>
  );
}

function SkillsDialog({ agent, options, onClose }: DialogProps): VNode {
  const [skills, setSkills] = useState(agent.skills);
  const title = (skill: string): string => options.skills[skill] || skill;
  const has = (list: SkillLevel[], name: string): boolean => list.some(({ skill }) => skill === name);
  const unused = Object.keys(options.skills).filter((skill) => !has(skills, skill)).sort((one, other) => title(one).localeCompare(title(other)));
  const setLevel = (skill: string, level: number): void => setSkills(skills.map((known) => known.skill === skill ? { skill, level } : known));

  // Only the differences are sent, so that the other skills keep following the team.
  const set_skills = skills.filter(({ skill, level }) => !agent.skills.some((own) => own.skill === skill && own.level === level));
  const remove_skills = agent.skills.map(({ skill }) => skill).filter((skill) => !has(skills, skill));
  const request = set_skills.length || remove_skills.length ? { agents: [agent.name], set_skills, remove_skills } : undefined;
  return (
    <ChangeDialog title={`${t.changeSkills}: ${titleOf(agent)}`} action={common.save} request={request} onClose={onClose}>
      {!skills.length && <p class="muted">{unused.length ? t.noSkills : t.noSkillsDefined}</p>}
      {skills.map(({ skill, level }) => (
        <p key={skill} class="supervisor-skill">
          <span>{title(skill)}</span>
          <input type="number" required min={1} max={LEVEL_MAX} aria-label={`${t.level}: ${title(skill)}`} value={level || ''} onInput={(event) => setLevel(skill, event.currentTarget.valueAsNumber || 0)} />
          <Button icon="trash" variant="plain" label={`${t.remove}: ${title(skill)}`} onClick={() => setSkills(skills.filter((known) => known.skill !== skill))} />
        </p>
      ))}
      {unused.length > 0 && (
        <SelectField label={t.addSkill} value="" options={[['', ''], ...unused.map((skill) => [skill, title(skill)] as const)]}
          onChange={(skill) => skill && setSkills([...skills, { skill, level: 1 }])} />
      )}
    </ChangeDialog>
  );
}

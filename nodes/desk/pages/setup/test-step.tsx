// The last step: it shows whether a call can get through, and why a call was rejected.
import type { ComponentChildren, VNode } from 'preact';
import { StateBadge, makeReady } from '../agent/agent-state.tsx';
import { useMicrophoneDenied } from '../agent/microphone-permission.ts';
import { PhoneStatus } from '../agent/phone-status.tsx';
import { rpc } from '../api/client.ts';
import type { RefusedCall } from '../api/types.ts';
import { causes, t as rejected } from '../contacts/rejected-messages.ts';
import { TrunkState } from '../health/trunk-state.tsx';
import { labelOf } from '../i18n.ts';
import { useApp, useLiveState } from '../shell/app-context.ts';
import { sectionTitles } from '../shell/messages.ts';
import { routeTo } from '../shell/router.ts';
import { Button } from '../ui/button.tsx';
import { QueryResult, withErrorToast } from '../ui/errors.tsx';
import { formatTimestamp } from '../ui/format.ts';
import { useQuery, useRefresh } from '../ui/hooks.ts';
import { Icon } from '../ui/icon.tsx';
import { remedies, stepTitles, t } from './messages.ts';
import type { Step } from './progress.ts';
import { NeedsQueue } from './routing-steps.tsx';
import type { StepProps } from './step-form.tsx';

export const REFRESH_INTERVAL_MS = 2000;
/** The limit is per cause, so that the calls of SIP scanners cannot hide another cause. */
const REJECTIONS_PER_CAUSE_MAX = 2;

const stepLink = (step: Step): VNode => <a href={routeTo(['setup', step])}>{stepTitles[step]}</a>;

/** Returns a link to the page that removes the cause of a rejection. */
function remedyLink({ cause, number }: RefusedCall): VNode | undefined {
  switch (cause) {
    case 'unknown-source': return stepLink('trunk');
    case 'queue-closed': return stepLink('hours');
    case 'unknown-number': return <a href={routeTo(['setup', 'number'], { add: number })}>{t.addNumber}</a>;
    default: return undefined;
  }
}

export function TestStep({ setup: { trunk, number, queue, queueState } }: StepProps): VNode {
  const [{ session }, live, isMicrophoneDenied] = [useApp(), useLiveState(), useMicrophoneDenied()];
  if (!number || !queue) return <NeedsQueue />;
  const { open = false, agents_total: members = 0, agents_ready: ready = 0, waiting = 0, calls_answered: answered = 0 } = queueState ?? {};
  const self = live.agents.get(session.name);
  const isMember = self?.queues.includes(queue.name);
  return (
    <>
      {answered > 0 ? <NextSteps /> : <p class="setup-dial">{t.dial} <b>{number.name}</b></p>}
      <ul class="setup-checks">
        <Check isMet={open}>{open ? t.isOpen : <>{t.isClosed} {stepLink('hours')}</>}</Check>
        <Check isMet={ready > 0}>{ready ? t.readyCount(ready) : members ? t.nobodyReady : <>{t.noAgents} {stepLink('users')}</>}</Check>
        {waiting > 0 && <Check isMet>{t.callWaits}</Check>}
      </ul>
      {self && isMember && (
        <>
          <p class="buttons">
            {t.yourStatus} <StateBadge agent={self} />
            {self.state !== 'ready' && <Button icon="check" variant="success" disabled={isMicrophoneDenied} onClick={() => withErrorToast(() => makeReady(self))}>{t.becomeReady}</Button>}
          </p>
          <PhoneStatus />
        </>
      )}
      {trunk && <TrunkState trunk={trunk} title={stepTitles.trunk} />}
      <Rejections />
    </>
  );
}

function Check({ isMet, children }: { isMet: boolean, children: ComponentChildren }): VNode {
  return <li data-met={isMet}><Icon name={isMet ? 'check' : 'warning'} /><span>{children}</span></li>;
}

function NextSteps(): VNode {
  return (
    <div class="setup-finished" role="status">
      <h3><Icon name="check" />{t.finished}</h3>
      <ul class="setup-list">
        <li><a href={routeTo(['supervisor'])}>{sectionTitles.supervisor}</a>: {t.nextSupervisor}</li>
        <li><a href={routeTo(['ivr'])}>{sectionTitles.ivr}</a>: {t.nextIvr}</li>
        <li><a href={routeTo(['users'])}>{sectionTitles.users}</a>: {t.nextUsers}</li>
      </ul>
    </div>
  );
}

function Rejections(): VNode {
  const { session } = useApp();
  const query = useQuery(async () => (await rpc('Admin/ListRejectedCalls')).rejected_calls, []);
  useRefresh(query, REFRESH_INTERVAL_MS);
  return (
    <section class="card" aria-label={rejected.rejectedCalls}>
      <h3>{rejected.rejectedCalls}</h3>
      <QueryResult query={query}>
        {(calls) => !calls.length ? <p class="muted">{session.tenant ? t.noRejectionsOfTenant : t.noRejections}</p> : (
          <>
            <ul class="stack">
              {[...Map.groupBy(calls, ({ cause }) => cause).values()].flatMap((rows) => rows.slice(0, REJECTIONS_PER_CAUSE_MAX)).map((call, index) => <Rejection key={index} call={call} />)}
            </ul>
            <a href={routeTo(['contacts', 'rejected-calls'])}>{t.allRejections}</a>
          </>
        )}
      </QueryResult>
    </section>
  );
}

function Rejection({ call }: { call: RefusedCall }): VNode {
  const remedy = Object.hasOwn(remedies, call.cause) ? remedies[call.cause as keyof typeof remedies] : undefined;
  return (
    <li>
      <b>{labelOf(causes, call.cause)}</b> <span class="muted">{formatTimestamp(call.last_ms)}</span>
      <p>{remedy ? remedy(call) : <span lang="en">{call.reason}</span>} {remedyLink(call)}</p>
    </li>
  );
}

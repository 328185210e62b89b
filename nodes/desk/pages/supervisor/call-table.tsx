import type { VNode } from 'preact';
import { isClickToCallRinging, placedBy } from '../agent/call-details.ts';
import { campaignStageLabels } from '../agent/campaign-messages.ts';
import { decimalCallId, rpc, type Request } from '../api/client.ts';
import type { LiveState } from '../api/live-state.ts';
import { searchTerms, type LiveQuery } from '../api/live-view.ts';
import type { ActOnCallRequest, DeskCall } from '../api/types.ts';
import { labelOf } from '../i18n.ts';
import { useApp } from '../shell/app-context.ts';
import { confirmAction, showForm } from '../ui/dialog.tsx';
import { withErrorToast } from '../ui/errors.tsx';
import { formatTimestamp } from '../ui/format.ts';
import { Icon } from '../ui/icon.tsx';
import type { MenuItem } from '../ui/menu.tsx';
import { common } from '../ui/messages.ts';
import { Timer } from '../ui/timer.tsx';
import { askForAgent, type AgentScope } from './agent-picker.tsx';
import { useAlerts, type Alerts } from './alerts.ts';
import { useStaffingRights } from './assignments.ts';
import { AgentLink, QueueLink } from './links.tsx';
import { LiveTable, Measured, RowMenu, queueTitle, titleOf, type LiveColumn, type RowFilter } from './live-table.tsx';
import { callStateLabels, t } from './messages.ts';
import { ListenButton, monitorMenuItems } from './monitor-actions.tsx';
import { canControl, canSupervise } from './permissions.ts';

const DEFAULT_PRIORITY = 5;

const sinceMs = (call: DeskCall): number => call.talks_since_ms || call.waits_since_ms || call.since_ms;
const isDialled = (call: DeskCall): boolean => Boolean(call.campaign ?? placedBy(call));
/** Returns the other party of a call: its caller, or the number that an agent or a campaign has dialled. */
function partyOf(call: DeskCall): string {
  if (isDialled(call)) return call.campaign?.name || call.number_title || call.number;
  return (call.callback_number !== call.caller && call.callback_number) || call.caller_title || call.caller || t.unknownCaller;
}

const callbackState = ({ callback_due_ms }: DeskCall): string => callback_due_ms ? t.callbackAt(formatTimestamp(callback_due_ms)) : t.callbackWaiting;
const isWaitingCallback = (call: DeskCall): boolean => call.callback && call.state === 'waiting';

interface CallTableProps {
  filter: RowFilter;
  title?: string;
  emptyText?: string;
  /** Keeps only some of the calls. */
  scope?: Pick<LiveQuery, 'keys' | 'queues' | 'search'>;
  /** Leaves out the priority, for a table that shares the page's width. */
  isCompact?: boolean;
}

export function callQuery(filter: RowFilter, alerts: Alerts): LiveQuery {
  return { table: 'VIEW_TABLE_CALLS', search: searchTerms(filter.search, callStateLabels, campaignStageLabels), ...filter.onlyAlerts && alerts.filter('VIEW_TABLE_CALLS') };
}

export function CallTable({ filter, title = t.calls, emptyText = t.noCalls, scope, isCompact }: CallTableProps): VNode {
  const [app, alerts, { isOnlyLentTo }] = [useApp(), useAlerts(), useStaffingRights()];
  const { session, live } = app;
  const queueOf = (call: DeskCall): string => queueTitle(session, call.queue);
  const agentOf = (call: DeskCall): string => placedBy(call) && call.hands.includes(placedBy(call)) ? placedBy(call) : call.agent;
  const stateOf = (call: DeskCall): string => isWaitingCallback(call) ? callbackState(call) : (
    call.campaign && call.campaign.stage !== 'answered' ? labelOf(campaignStageLabels, call.campaign.stage) : labelOf(callStateLabels, isClickToCallRinging(call) ? 'offered' : call.state));
  const elapsed = (call: DeskCall): VNode | false => !call.callback_due_ms && <Measured severity={alerts.callSeverity(call)}><Timer sinceMs={sinceMs(call)} /></Measured>;
  const columns: LiveColumn<DeskCall>[] = [
    { title: common.caller, order: 'VIEW_COLUMN_TITLE', value: partyOf, render: (call) => <>{isDialled(call) && <span role="img" aria-label={t.outbound}><Icon name="outbound" /></span>}{partyOf(call)}</> },
    { title: common.status, order: 'VIEW_COLUMN_STATE', value: stateOf },
    { title: common.elapsed, order: 'VIEW_COLUMN_DURATION', value: sinceMs, render: elapsed, numeric: true },
    { title: common.queue, order: 'VIEW_COLUMN_QUEUE', value: queueOf, render: (call) => <QueueLink name={call.queue} /> },
    { title: common.agent, order: 'VIEW_COLUMN_AGENT', value: agentOf, render: (call) => <AgentLink name={agentOf(call)} title={live.titles.of(agentOf(call))} /> },
    { title: t.priority, order: 'VIEW_COLUMN_PRIORITY', value: (call) => call.priority, render: (call) => call.priority || '', numeric: true },
  ];
  const actions = (call: DeskCall): VNode | false => (call.hands.length > 0 || !isOnlyLentTo(call.queue)) && (
    <>
      <ListenButton app={app} call={call} name={partyOf(call)} />
      <RowMenu name={partyOf(call)} items={() => [
        ...monitorMenuItems(app, call),
        ...!canControl(session) || call.talks_since_ms || (call.campaign && call.state === 'calling') || isClickToCallRinging(call) ? [] : waitingCallItems(live, call),
        canControl(session) && { label: isWaitingCallback(call) ? t.cancelCallback : t.hangUp, danger: true, onSelect: () => hangUp(call) },
      ]} />
    </>
  );
  const isShown = ({ order }: LiveColumn<DeskCall>): boolean => !(scope?.queues && order === 'VIEW_COLUMN_QUEUE') && !(isCompact && order === 'VIEW_COLUMN_PRIORITY');
  return (
    <LiveTable title={title} emptyText={emptyText} viewId="calls" filter={filter} query={{ ...callQuery(filter, alerts), ...scope }} rows={(page) => page.calls} rowKey={(call) => call.call}
      columns={columns.filter(isShown)} initialSort={{ column: 2, descending: true }} actions={canSupervise(session) ? actions : undefined} />
  );
}

function waitingCallItems(live: LiveState, call: DeskCall): MenuItem[] {
  const id = decimalCallId(call.call);
  const act = (request: Request<ActOnCallRequest>): Promise<unknown> => withErrorToast(() => rpc('Admin/ActOnCall', request));
  async function assign(): Promise<void> {
    const scope: AgentScope = { logged_in: true, order_by: [{ column: 'VIEW_COLUMN_STATE', descending: false }] };
    const agent = await askForAgent({ live, title: `${t.assignToAgent}: ${partyOf(call)}`, action: t.assign, scope });
    if (agent) await act({ pull: { call: id, agent } });
  }
  async function move(): Promise<void> {
    // Every page with this table keeps this view open.
    const options = (live.view('queues').page?.queues ?? []).map((queue) => [queue.name, titleOf(queue)] as const);
    const field = { name: 'queue', label: common.queue, options, value: call.queue || undefined };
    const values = await showForm({ title: `${t.moveToQueue}: ${partyOf(call)}`, action: t.move, fields: [field] });
    if (values) await act({ change: { call: id, move_to: values.queue } });
  }
  async function changePriority(): Promise<void> {
    const field = { name: 'priority', label: t.priorityRange, type: 'number', min: 1, max: 9, value: String(call.priority || DEFAULT_PRIORITY) } as const;
    const values = await showForm({ title: `${t.changePriority}: ${partyOf(call)}`, action: common.save, fields: [field] });
    if (values) await act({ change: { call: id, priority: Number(values.priority) } });
  }
  return [{ label: t.assignToAgent, onSelect: assign }, { label: t.moveToQueue, onSelect: move }, { label: t.changePriority, onSelect: changePriority }];
}

async function hangUp(call: DeskCall): Promise<void> {
  const [action, text] = isWaitingCallback(call) ? [t.cancelCallback, t.cancelCallbackWarning] : [t.hangUp, t.hangUpWarning];
  if (!await confirmAction({ title: `${action}: ${partyOf(call)}`, action, text, danger: true })) return;
  await withErrorToast(() => rpc('Admin/HangUpCall', { call: call.call }));
}

// The pending callbacks and voicemails of the agent and the agent's queues.
import { actOnCall, rpc, callId } from './api.js';
import { withErrorToast } from './dialogs.js';
import * as clock from './clock.js';
import { button, el, list, setText, setVisible } from './dom.js';
import { audioPlayer } from './audio-player.js';
import { CAN_PICK_UP } from './states.js';
import { w } from './i18n.js';

/** @typedef {import('./live-state.js').Agent} Agent */
/** @typedef {import('./live-state.js').Call} Call */
/** @typedef {import('./live-state.js').Message} Message */

/** @param {import('./app.js').PageContext} context */
export function inbox(context) {
  const { centre, session, phone } = context;
  const [rows, heading] = [el('ul', { className: 'inbox' }), el('h2')];
  const node = el('section', { className: 'card', 'aria-label': w.messages }, heading, rows);
  /** The voicemail whose caller is being dialled. @type {{ number: string, connected: () => unknown } | undefined} */
  let returning;
  const digits = (/** @type {string} */ number) => number.replace(/\D/g, '');

  const update = list(rows, (/** @type {Message} */ message) => String(message.id), (first) => {
    const change = (/** @type {string} */ state) => withErrorToast(() => rpc('Messages/Change', { change: { message: first.id, state: `MESSAGE_STATE_${state}`, agent: session.name } }));
    const take = button(w.take, () => change('TAKEN'), { kind: 'main', label: `${w.take}: ${first.caller}` });
    const [listen, player] = audioPlayer(first.caller, 'Messages/ListenTo', { message: first.id });
    const call = button(w.callBack, () => {
      phone?.dial(first.caller);
      returning = { number: digits(first.caller), connected: () => change('CALLED_BACK') };
    }, { icon: 'phone', label: `${w.callBack}: ${first.caller}` });
    const done = button(w.done, () => change('DONE'), { icon: 'ready', label: `${w.done}: ${first.caller}` });
    return {
      node: el('li', {}, el('span', { className: 'name' }, first.caller || w.unknownCaller,
        el('span', { className: 'about quiet' }, `${clock.timestamp(first.left_ms)} · ${clock.duration(first.length_ms)} · ${centre.queues.get(first.queue)?.title || first.queue || w.forMe}`)),
      take, listen, call, done, player),
      update(message) {
        const taken = message.by === session.name;
        setVisible(take, !taken);
        setVisible(call, taken && phone?.state === 'ready' && Boolean(message.caller));
        setVisible(done, taken);
      },
    };
  });

  const [later, waiting] = [el('ul', { className: 'inbox' }), el('h2')];
  const callbacks = el('section', { className: 'card', 'aria-label': w.callbacks }, waiting, later);
  const updateCallbacks = list(later, (/** @type {Call} */ call) => call.call, (first) => {
    const who = first.caller_title || first.caller;
    const take = button(w.callBack, () => withErrorToast(() => actOnCall({ pull: { call: callId(first.call), agent: session.name } })), { icon: 'phone', kind: 'main', label: `${w.callBack}: ${who}` });
    return {
      node: el('li', {}, el('span', { className: 'name' }, who, el('span', { className: 'about quiet' }, `${clock.timestamp(first.since_ms)} · ${centre.queues.get(first.queue)?.title || first.queue}`)), take),
      update: () => { take.disabled = !free; },
    };
  });
  let free = false;

  return {
    node: el('div', { className: 'stack' }, callbacks, node),
    /** @param {Agent | undefined} agent */
    update(agent) {
      const isReturn = (/** @type {Call} */ call) => call.calling === session.name && digits(call.number) === returning?.number;
      if ([...centre.calls.values()].some((call) => isReturn(call) && call.talks_since_ms)) {
        returning?.connected();
        returning = undefined;
      }
      // The attempt ends with its call. Otherwise a later call to the same number would mark the voicemail as called back.
      if (phone?.state === 'ready') returning = undefined;
      free = CAN_PICK_UP.includes(agent?.state ?? '');
      const wait = [...centre.calls.values()].filter((call) => call.callback && call.state === 'waiting' && agent?.queues.includes(call.queue));
      updateCallbacks(wait.sort((one, other) => one.since_ms - other.since_ms));
      setText(waiting, `${w.callbacks}: ${clock.formatNumber(wait.length)}`);
      setVisible(callbacks, wait.length > 0);
      const mine = [...centre.messages.values()].filter((message) => {
        const isFor = message.agent === session.name || agent?.queues.includes(message.queue);
        return isFor && (message.state === 'MESSAGE_STATE_NEW' || (message.by === session.name && message.state !== 'MESSAGE_STATE_DONE'));
      });
      update(mine.sort((one, other) => other.left_ms - one.left_ms));
      setText(heading, `${w.messages}: ${clock.formatNumber(mine.length)}`);
      setVisible(node, mine.length > 0);
    },
    key: () => false,
  };
}

// The agent's active calls, with caller details and call controls.
import { actOnCall, rpc, callId } from './api.js';
import { withErrorToast } from './dialogs.js';
import * as clock from './clock.js';
import { dispositions } from './dispositions.js';
import { button, el, setChildren, list, setText, setVisible } from './dom.js';
import { callContext } from './call-context.js';
import { translate, w } from './i18n.js';

/** @typedef {import('./live-state.js').Agent} Agent */
/** @typedef {import('./live-state.js').Call} Call */

const DTMF_DIGITS = ['1', '2', '3', '4', '5', '6', '7', '8', '9', '*', '0', '#'];

/**
 * @param {import('./app.js').PageContext} context
 * @param {import('./directory.js').Directory} colleagues the directory in which the agent chooses a transfer or consultation target
 */
export function activeCalls(context, colleagues) {
  const { centre, session, phone } = context;
  /** @type {Agent | undefined} */
  let me;

  const cards = el('div', { className: 'stack' });
  const [none, heading] = [el('p', { className: 'quiet' }), el('h2', {})];
  const idle = el('section', { className: 'card idle' }, heading, none);
  const after = dispositions(session);
  const node = el('div', { className: 'stack' }, cards, after.node, idle);
  const title = document.title;

  const update = list(cards, (/** @type {Call} */ call) => call.call, (first) => card(first));

  /** Returns the other party's name, and their number if it differs from the name. @param {Call} call */
  function otherParty(call) {
    const [title, number] = call.calling === session.name
      ? [call.number_title || (centre.agents.get(call.number) ?? centre.queues.get(call.number))?.title, call.number]
      : [call.caller_title, call.caller];
    return { name: title || number || w.unknownCaller, number: title && number };
  }

  /** @param {Call} first */
  function card(first) {
    const control = (/** @type {string} */ what) => withErrorToast(() => actOnCall({ control: { call: callId(first.call), agent: session.name, control: `CALL_CONTROL_${what}` } }));
    const buttons = {
      answer: button(w.answer, () => {
        phone?.answer();
        contextPanel.open();
      }, { icon: 'phone', kind: 'good', key: 'a' }),
      resume: button(w.resume, () => control('RESUME'), { icon: 'play', kind: 'main', key: 'h' }),
      hold: button(w.hold, () => control('HOLD'), { icon: 'pause', key: 'h' }),
      mute: button(w.mute, () => phone?.mute(!phone.call?.muted), { icon: 'mute', key: 'm' }),
      keys: button(w.keypad, () => setVisible(pad, pad.hidden), { icon: 'keys', key: 'd' }),
      transfer: button(w.transfer, () => colleagues.setPurpose('transfer'), { icon: 'forward', key: 't' }),
      consult: button(w.consult, () => colleagues.setPurpose('consult'), { icon: 'people', key: 'c' }),
      complete: button(w.complete, () => control('COMPLETE'), { icon: 'forward', kind: 'main' }),
      swap: button(w.swap, () => control('SWAP')),
      conference: button(w.conference, () => control('CONFERENCE'), { icon: 'people' }),
      back: button(w.takeBack, () => control('TAKE_BACK')),
      leave: button(w.leave, () => control('LEAVE')),
      end: button(w.hangUp, () => hangUp(first), { icon: 'end', kind: 'grave', key: 'e' }),
    };
    const pad = el('div', { className: 'pad', role: 'group', 'aria-label': w.keypad, hidden: true },
      ...DTMF_DIGITS.map((digit) => button(digit, () => phone?.sendDtmf(digit))));
    const [who, number, time, what] = [el('h2'), el('p', { className: 'number' }), el('p', { className: 'time' }), el('p', { className: 'quiet' })];
    const [facts, hint, contextPanel] = [el('dl', { className: 'facts' }), el('p', { className: 'hint' }), callContext(centre)];
    let renderedDetails = '';
    const monitors = el('p', { className: 'hint', role: 'status' });
    const node = el('section', { className: 'card call', 'aria-label': w.call }, el('div', { className: 'caller' }, el('div', {}, who, number),
      el('div', { className: 'clock' }, time, what)), el('div', { className: 'buttons' }, ...Object.values(buttons)), hint, monitors, pad, facts, contextPanel.node);
    return {
      node,
      /** @param {Call} call */
      update(call) {
        const isOwn = call.calling === session.name;
        const dials = isOwn && !call.talks_since_ms && call.state !== 'in-flow';
        setText(who, otherParty(call).name);
        setText(number, [otherParty(call).number, call.region].filter(Boolean).join(' · '));
        const state = me?.state ?? '';
        // A consulted agent's phone rings for a call that is already connected to another agent.
        const rings = state === 'reserved' && !(call.talks_since_ms && call.agent === session.name);
        node.dataset['state'] = rings ? 'reserved' : state;
        clock.runSince(time, rings && me ? me.since_ms : call.talks_since_ms || call.since_ms);
        setText(what, rings || dials ? w.rings : call.state === 'conference' ? w.conference : Reflect.get(w.states, state) ?? '');
        const isConsulting = call.state === 'consulting' && call.agent === session.name;
        const [mine, talks] = [phone && phone.state !== 'off' && phone.state !== 'elsewhere', !rings && !dials && call.state !== 'consulting'];
        const inConference = call.state === 'conference';
        // A consulted agent hangs up only their own leg, not the caller's.
        const guest = (inConference || call.state === 'consulting') && call.agent !== session.name;
        for (const [name, shown] of /** @type {[keyof typeof buttons, boolean | undefined][]} */ ([
          ['answer', rings && phone?.state === 'ringing'], ['resume', state === 'held'], ['hold', talks && state !== 'held' && !inConference],
          ['mute', !rings && mine], ['keys', !rings && mine], ['transfer', talks && !inConference], ['consult', talks && !inConference],
          ['complete', isConsulting], ['swap', isConsulting], ['conference', isConsulting], ['back', isConsulting], ['leave', inConference && !guest], ['end', !(rings || guest) || mine],
        ])) setVisible(buttons[name], Boolean(shown));
        setText(buttons.end.lastElementChild ?? buttons.end, rings && !isOwn ? w.decline : w.hangUp);
        buttons.mute.setAttribute('aria-pressed', String(Boolean(phone?.call?.muted)));
        const problem = phone?.call?.qualityProblem ? translate(w.bad, phone.call.qualityProblem) : '';
        // An answered call counts as ringing until its audio has connected.
        setText(hint, !rings ? problem : !mine ? w.answerThere : phone?.call?.answered ? w.connectingAudio : '');
        setText(monitors, call.monitors.map(({ supervisor, mode }) => `${translate(w.monitorModes, mode)}: ${supervisor}`).join(' · '));
        if (rings || !mine) setVisible(pad, false);
        // The call context and the details describe the caller, so outgoing calls show neither.
        if (!isOwn) contextPanel.update(call);
        const rows = isOwn ? [] : callDetails(call, rings && me ? me.since_ms : call.talks_since_ms, centre.queues.get(call.queue)?.title);
        if (renderedDetails !== rows.join('\n')) {
          renderedDetails = rows.join('\n');
          setChildren(facts, ...rows.flatMap(([name, value]) => [el('dt', {}, name), el('dd', {}, value)]));
        }
      },
    };
  }

  /** @param {Call} call */
  function hangUp(call) {
    if (phone?.call) return phone.hangUp();
    return withErrorToast(() => rpc('Admin/HangUpCall', { call: call.call }));
  }

  return {
    node,
    /** @param {Agent | undefined} agent */
    update(agent) {
      me = agent;
      const mine = [...centre.calls.values()].filter((call) => call.agent === session.name || agent?.calls.includes(call.call));
      update(mine);
      const rings = agent?.state === 'reserved';
      document.title = rings && mine[0] ? `${w.rings}: ${otherParty(mine[0]).name}` : title;
      after.update(agent, mine, (call) => otherParty(call).name);
      setVisible(idle, mine.length === 0);
      setText(heading, w.noCall);
      setText(none, agent?.state === 'ready' ? w.nextComes : w.notOffered);
    },
    /** @param {string} key */
    key(key) {
      const press = [...cards.querySelectorAll('button')].find((one) => one.dataset['key'] === key && !one.hidden);
      press?.click();
      return Boolean(press);
    },
  };
}

/**
 * Returns the details of a call, most important first.
 * @param {Call} call
 * @param {number} served_ms the time at which the call reached an agent
 * @param {string} [queue] the display name of the queue
 * @returns {[string, string][]}
 */
function callDetails(call, served_ms, queue) {
  const variables = call.kept.map((pair) => /** @type {[string, string]} */ ([pair.slice(0, pair.indexOf('=')), pair.slice(pair.indexOf('=') + 1)]));
  const waited = served_ms ? clock.duration(served_ms - call.since_ms) : '';
  /** @type {[string, string][]} */
  const rows = [...variables, [w.dialled, call.number_title || call.number], [w.queue, queue || call.queue], [w.waited, waited], [w.steps, call.steps.join(' → ')]];
  return rows.filter(([, value]) => value);
}

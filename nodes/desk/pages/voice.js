// The phone in the page, where the centre has one for whoever logged in: started here, and shown beside one's state.
import { askFor, notice } from './ask.js';
import { button, el, icon, say, show } from './el.js';
import { Phone } from './phone/phone.js';
import { w } from './words.js';

/** @typedef {Phone} Voice */

/** WebSockets of gateways, as the desk has written them into the page. */
const GATEWAYS = document.querySelector('meta[name="phones"]')?.getAttribute('content')?.split(' ').filter(Boolean) ?? [];

/** Why a call came to nothing (RFC 3261 21). @type {Record<number, keyof typeof w.refusals>} */
const REFUSALS = { 403: 'forbidden', 404: 'unknown', 484: 'unknown', 604: 'unknown', 408: 'silent', 480: 'silent', 486: 'busy', 600: 'busy', 603: 'busy' };

/** Under which this browser keeps that somebody has a phone of their own. @param {string} agent */
const ownPhone = (agent) => `own-phone ${agent}`;

/**
 * @param {import('../types').Session} session
 * @returns {Voice | undefined}
 */
export function voice(session) {
  if (!session.phone || !GATEWAYS.length) return undefined;
  if (!navigator.mediaDevices) {
    notice(w.needsHttps);
    return undefined;
  }
  const { user, password } = session.phone;
  const phone = new Phone({ agent: session.name, user, password, urls: GATEWAYS });
  phone.addEventListener('refused', (event) => {
    const { number, status } = /** @type {CustomEvent<{ number: string, status: number }>} */ (event).detail;
    notice(`${number}: ${w.refusals[REFUSALS[status] ?? 'other']}`);
  });
  if (!localStorage.getItem(ownPhone(session.name))) phone.start();
  // Also in her other tabs, of which one would take it.
  addEventListener('storage', ({ key, newValue }) => key === ownPhone(session.name) && newValue && phone.stop());
  return phone;
}

/** Calls ring at the phone that has registered last: who has another one wants none here. @param {Voice | undefined} phone */
function offButton(phone) {
  return button(w.useOwnPhone, () => {
    if (phone) localStorage.setItem(ownPhone(phone.agent), 'yes');
    return phone?.stop();
  });
}

/** Whether it can ring here, and by which devices. @param {Voice | undefined} phone */
export function phoneState(phone) {
  const [state, hint] = [el('span'), el('p', { className: 'hint', role: 'status' })];
  const here = button(w.useHere, () => {
    if (phone) localStorage.removeItem(ownPhone(phone.agent));
    phone?.start({ take: true });
  });
  const off = offButton(phone);
  const devices = button('', () => phone && choose(phone), { icon: 'tune', kind: 'plain', label: w.soundDevices });
  const node = el('section', { className: 'card voice', 'aria-label': w.phone }, el('p', {}, el('b', {}, w.phone), state, devices), hint, here, off);
  /** @type {PermissionStatus | undefined} */
  let microphone;
  function update() {
    show(node, Boolean(phone));
    if (!phone) return;
    const isHere = phone.state !== 'elsewhere' && phone.state !== 'off';
    node.dataset['phone'] = phone.state;
    say(state, w.phoneStates[phone.state]);
    say(hint, !isHere ? '' : microphone?.state === 'denied' ? w.noMicrophone : phone.silent ? w.touchPage : '');
    show(here, !isHere);
    show(off, isHere && !phone.call);
  }
  // Before a caller finds it out. Not every browser tells.
  if (phone) navigator.permissions.query({ name: 'microphone' }).then((status) => {
    microphone = status;
    status.onchange = update;
    update();
  }, () => undefined);
  return { node, update };
}

/** What nobody may miss, whichever page is open: that it rings, and that it cannot. @param {Voice | undefined} phone */
export function phoneAlarm(phone) {
  const [text, off] = [el('span'), offButton(phone)];
  const answer = button(w.answer, () => {
    phone?.answer();
    location.hash = '#desk';
  }, { icon: 'phone', kind: 'good', key: 'a' });
  const node = el('p', { className: 'alarm', role: 'alert', hidden: true }, icon('bell'), text, answer, off);
  return {
    node,
    update() {
      const rings = phone?.state === 'ringing';
      node.dataset['phone'] = phone?.state;
      show(node, rings || phone?.state === 'lost');
      show(answer, rings);
      show(off, !rings);
      say(text, node.hidden ? '' : rings ? `${w.rings}: ${phone.call?.caller}` : w.phoneStates.lost);
    },
    /** @param {string} key */
    key(key) {
      const answers = key === 'a' && phone?.state === 'ringing';
      if (answers) answer.click();
      return answers;
    },
  };
}

/** What is chosen counts at once, so that it can be tried; Cancel takes it back. @param {Voice} phone */
async function choose(phone) {
  const known = await phone.devices();
  const options = (/** @type {{ id: string, label: string }[]} */ all, /** @type {string} */ first) => /** @type {[string, string][]} */ (
    [['', first], ...all.filter((one) => one.id && one.id !== 'default').map((one) => [one.id, one.label])]);
  const meter = el('meter', { max: 1 });
  const listen = () => phone.testMicrophone((level) => { meter.value = Math.sqrt(Math.max(0, level)); });
  let listening = listen();
  const changed = (/** @type {Record<string, string>} */ choice) => {
    phone.choose(choice);
    listening = listening.then((stop) => stop()).then(listen);
  };
  const below = [
    known.microphones.some((one) => one.id) ? el('label', {}, el('span', {}, w.micLevel), meter) : el('p', { className: 'told' }, w.noMicrophone),
    button(w.testSpeaker, () => phone.testSpeaker(), { icon: 'sound' }),
  ];
  const chosen = await askFor(w.soundDevices, w.save, [
    { name: 'microphone', label: w.microphone, type: 'select', options: options(known.microphones, w.usual), value: known.microphone },
    { name: 'speaker', label: w.speaker, type: 'select', options: options(known.speakers, w.usual), value: known.speaker },
    { name: 'ringer', label: w.ringer, type: 'select', options: options(known.speakers, w.none), value: known.ringer },
  ].map((field) => ({ ...field, optional: true })), { below, changed });
  (await listening)();
  const { microphone, speaker, ringer } = known;
  if (!chosen) phone.choose({ microphone, speaker, ringer });
}

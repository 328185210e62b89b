// The phone in the page, where the centre has one for whoever logged in: started here, and shown beside one's state.
import { askFor, notice } from './ask.js';
import { button, el, icon, say, show } from './el.js';
import { Phone } from './phone/phone.js';
import { w } from './words.js';

/** @typedef {Phone} Voice */

/**
 * @param {import('../types').Session} session
 * @returns {Promise<Voice | undefined>}
 */
export async function voice(session) {
  const told = await fetch('/settings').then((answer) => answer.json()).catch(() => ({ phones: [] }));
  if (!session.phone || !told.phones.length) return undefined;
  if (!navigator.mediaDevices) {
    notice(w.needsHttps);
    return undefined;
  }
  const { user, password } = session.phone;
  const phone = new Phone({ agent: session.name, user, password, urls: told.phones });
  phone.start();
  return phone;
}

/** Whether it can ring here, and by which devices. @param {Voice | undefined} phone */
export function phoneState(phone) {
  const [state, hint] = [el('span'), el('p', { className: 'hint', role: 'status' })];
  const here = button(w.useHere, () => phone?.start({ take: true }), { kind: 'main' });
  const devices = button('', () => phone && choose(phone), { icon: 'tune', kind: 'plain', label: w.soundDevices });
  const node = el('section', { className: 'card voice', 'aria-label': w.phone }, el('p', {}, el('b', {}, w.phone), state, devices), hint, here);
  return {
    node,
    update() {
      show(node, Boolean(phone));
      if (!phone) return;
      node.dataset['phone'] = phone.state;
      say(state, w.phoneStates[phone.state]);
      say(hint, phone.silent ? w.touchPage : '');
      show(here, phone.state === 'elsewhere' || phone.state === 'off');
    },
  };
}

/** What nobody may miss, whichever page is open: that it rings, and that it cannot. @param {Voice | undefined} phone */
export function phoneAlarm(phone) {
  const text = el('span');
  const answer = button(w.answer, () => {
    phone?.answer();
    location.hash = '#desk';
  }, { icon: 'phone', kind: 'good', key: 'a' });
  const node = el('p', { className: 'alarm', role: 'alert', hidden: true }, icon('bell'), text, answer);
  return {
    node,
    update() {
      const rings = phone?.state === 'ringing';
      node.dataset['phone'] = phone?.state;
      show(node, rings || phone?.state === 'lost');
      show(answer, rings);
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

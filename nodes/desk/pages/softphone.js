// Starts the browser phone if the user has one, and shows its state next to the agent's status.
import { showForm, showError } from './dialogs.js';
import { button, el, icon, setText, setVisible } from './dom.js';
import { Phone } from './phone/phone.js';
import { w } from './i18n.js';

/** @typedef {Phone} Softphone */

/** The gateways' WebSocket URLs, which the desk server writes into the page. */
const GATEWAY_URLS = document.querySelector('meta[name="phones"]')?.getAttribute('content')?.split(' ').filter(Boolean) ?? [];

/** Maps SIP status codes to the reason shown for a failed call (RFC 3261 section 21). @type {Record<number, keyof typeof w.refusals>} */
const FAILURE_REASONS = { 403: 'forbidden', 404: 'unknown', 484: 'unknown', 604: 'unknown', 408: 'silent', 480: 'silent', 486: 'busy', 600: 'busy', 603: 'busy' };

/** Returns the storage key that records that an agent uses an external phone. @param {string} agent */
const externalPhoneKey = (agent) => `own-phone ${agent}`;

/**
 * @param {import('../types').Session} session
 * @returns {Softphone | undefined}
 */
export function startSoftphone(session) {
  if (!session.phone || !GATEWAY_URLS.length) return undefined;
  if (!navigator.mediaDevices) {
    showError(w.needsHttps);
    return undefined;
  }
  const phone = new Phone({ ...session.phone, agent: session.name, urls: GATEWAY_URLS });
  phone.addEventListener('mediafailed', () => showError(w.noAudio));
  phone.addEventListener('callfailed', (event) => {
    const { number, status } = /** @type {CustomEvent<{ number: string, status: number }>} */ (event).detail;
    showError(`${number}: ${w.refusals[FAILURE_REASONS[status] ?? 'other']}`);
  });
  if (!localStorage.getItem(externalPhoneKey(session.name))) phone.start();
  // Stop the phone in the agent's other tabs too, because one of them would otherwise take it over.
  addEventListener('storage', ({ key, newValue }) => key === externalPhoneKey(session.name) && newValue && phone.stop());
  return phone;
}

/**
 * Creates the button that turns off the browser phone. Calls ring on the phone that registered last, so an agent with an external phone
 * needs it.
 * @param {Softphone | undefined} phone
 */
function offButton(phone) {
  return button(w.useOwnPhone, () => {
    if (phone) localStorage.setItem(externalPhoneKey(phone.agent), 'yes');
    return phone?.stop();
  });
}

/** Shows whether the browser phone can take calls, and offers the audio device settings. @param {Softphone | undefined} phone */
export function phoneStatus(phone) {
  const [state, hint] = [el('span'), el('p', { className: 'hint', role: 'status' })];
  const useHereButton = button(w.useHere, () => {
    if (phone) localStorage.removeItem(externalPhoneKey(phone.agent));
    phone?.start({ take: true });
  });
  const off = offButton(phone);
  const devices = button('', () => phone && openDeviceSettings(phone), { icon: 'tune', kind: 'plain', label: w.soundDevices });
  const node = el('section', { className: 'card voice', 'aria-label': w.phone }, el('p', {}, el('b', {}, w.phone), state, devices), hint, useHereButton, off);
  /** @type {PermissionStatus | undefined} */
  let microphone;
  function update() {
    setVisible(node, Boolean(phone));
    if (!phone) return;
    const isInThisTab = phone.state !== 'elsewhere' && phone.state !== 'off';
    node.dataset['phone'] = phone.state;
    setText(state, w.phoneStates[phone.state]);
    const problem = phone.mediaFailure ? w.mediaFailures[phone.mediaFailure] : phone.autoplayBlocked ? w.touchPage : '';
    setText(hint, !isInThisTab ? '' : microphone?.state === 'denied' ? w.noMicrophone : problem);
    setVisible(useHereButton, !isInThisTab);
    setVisible(off, isInThisTab && !phone.call);
  }
  // Warn about a blocked microphone before a call arrives. Not every browser supports this query.
  if (phone) navigator.permissions.query({ name: 'microphone' }).then((status) => {
    microphone = status;
    status.onchange = update;
    update();
  }, () => undefined);
  return { node, update };
}

/** Creates the banner that appears on every page when the phone is ringing or has lost its connection. @param {Softphone | undefined} phone */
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
      const ringing = phone?.state === 'ringing';
      node.dataset['phone'] = phone?.state;
      setVisible(node, ringing || phone?.state === 'lost');
      setVisible(answer, ringing);
      setVisible(off, !ringing);
      setText(text, node.hidden ? '' : ringing ? `${w.rings}: ${phone.call?.caller}` : w.phoneStates.lost);
    },
    /** @param {string} key */
    key(key) {
      const handled = key === 'a' && phone?.state === 'ringing';
      if (handled) answer.click();
      return handled;
    },
  };
}

/** Opens the audio device dialog. A selection applies immediately so that it can be tested, and Cancel reverts it. @param {Softphone} phone */
async function openDeviceSettings(phone) {
  const devices = await phone.listDevices();
  const options = (/** @type {{ id: string, label: string }[]} */ available, /** @type {string} */ emptyLabel) => /** @type {[string, string][]} */ (
    [['', emptyLabel], ...available.filter((device) => device.id && device.id !== 'default').map((device) => [device.id, device.label])]);
  const meter = el('meter', { max: 1 });
  const startMeter = () => phone.testMicrophone((level) => { meter.value = Math.sqrt(Math.max(0, level)); });
  let runningMeter = startMeter();
  const onChange = (/** @type {Record<string, string>} */ selection) => {
    phone.selectDevices(selection);
    runningMeter = runningMeter.then((stop) => stop()).then(startMeter);
  };
  const below = [
    devices.microphones.some((device) => device.id) ? el('label', {}, el('span', {}, w.micLevel), meter) : el('p', { className: 'told' }, w.noMicrophone),
    button(w.testSpeaker, () => phone.testSpeaker(), { icon: 'sound' }),
  ];
  const confirmed = await showForm(w.soundDevices, w.save, [
    { name: 'microphone', label: w.microphone, type: 'select', options: options(devices.microphones, w.usual), value: devices.microphone },
    { name: 'speaker', label: w.speaker, type: 'select', options: options(devices.speakers, w.usual), value: devices.speaker },
    { name: 'ringer', label: w.ringer, type: 'select', options: options(devices.speakers, w.none), value: devices.ringer },
  ].map((field) => ({ ...field, optional: true })), { below, changed: onChange });
  (await runningMeter)();
  const { microphone, speaker, ringer } = devices;
  if (!confirmed) phone.selectDevices({ microphone, speaker, ringer });
}

// A test caller for development: a page with only a phone. Open the desk on a different origin, because a browser runs only one phone per
// origin.
import { rpc } from './api.js';
import { button, el, setText, setVisible } from './dom.js';
import { startSoftphone } from './softphone.js';
import { w } from './i18n.js';

const DTMF_DIGITS = ['1', '2', '3', '4', '5', '6', '7', '8', '9', '*', '0', '#'];

const { visitor } = await (await fetch('/settings')).json();
const session = await rpc('Desk/LogIn', visitor).catch(() => undefined);
const phone = session && startSoftphone(session);

const number = el('input', { id: 'number', type: 'tel', value: '5003' });
const state = el('p', { role: 'status' });
const call = button(w.callThem, () => phone?.dial(number.value), { icon: 'phone', kind: 'main' });
const end = button(w.hangUp, () => phone?.hangUp(), { icon: 'end', kind: 'grave' });
const keypad = el('div', { className: 'pad', role: 'group', 'aria-label': w.keypad }, ...DTMF_DIGITS.map((key) => button(key, () => phone?.sendDtmf(key))));

function render() {
  setText(state, phone ? Reflect.get(w.phoneStates, phone.state) : w.phoneBroken);
  setVisible(call, !phone?.call);
  setVisible(end, Boolean(phone?.call));
  setVisible(keypad, Boolean(phone?.call));
}

phone?.addEventListener('change', render);
render();
document.body.append(el('main', { className: 'entrance' }, el('div', { className: 'login' }, el('h1', {}, w.testCall), el('label', { for: 'number' }, w.number), number,
  state, call, end, keypad)));

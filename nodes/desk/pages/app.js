// The entry point: loads the session, subscribes to live updates and shows the page that the URL selects.
import { agentDesk } from './agent.js';
import { rpc, ApiError, setBearerToken } from './api.js';
import { showForm } from './dialogs.js';
import { LiveState } from './live-state.js';
import { configuration } from './configuration.js';
import { callHistory } from './call-history.js';
import { el, setChildren, shortcut } from './dom.js';
import { header } from './header.js';
import { login } from './login.js';
import { completeSsoLogin, ssoErrorMessage } from './sso.js';
import { reports } from './reports.js';
import { startRenewal } from './session-renewal.js';
import { changeAgent, isWithCaller } from './states.js';
import { supervisor } from './supervisor.js';
import { startSoftphone } from './softphone.js';
import { wallboard } from './wallboard.js';
import { w } from './i18n.js';

/** @typedef {import('../types').Session} Session */

/**
 * The context that all pages share.
 * @typedef {object} PageContext
 * @property {Session} session
 * @property {LiveState} centre
 * @property {boolean} canSupervise whether the user may act on other agents and their calls
 * @property {import('./softphone.js').Softphone | undefined} phone the browser phone, or undefined if the user has none
 */

/**
 * A page. `update` is called when the live state changes, and `key` for keyboard shortcuts pressed outside input fields.
 * @typedef {object} View
 * @property {HTMLElement} node
 * @property {() => void} update
 * @property {(key: string) => boolean} [key] returns whether this page handled the key
 * @property {() => void} [end]
 */

/** @type {Record<string, (context: PageContext) => View>} */
const VIEWS = { desk: agentDesk, wall: wallboard, lead: supervisor, reports, contacts: callHistory, configuration };

/** The roles that may act on other agents and their calls. */
const SUPERVISOR_ROLES = ['supervisor', 'admin'];
const MONITOR_ROLES = [...SUPERVISOR_ROLES, 'viewer', 'operator'];
const EDITOR_ROLES = ['operator', 'admin'];
/** The role of a wallboard display, which uses a link instead of a login. */
const WALLBOARD_ROLE = 'screen';

/**
 * The retry interval while no node responds. Retries are automatic because a caller may be waiting and wallboard displays are unattended.
 */
const RETRY_MS = 2000;

/** The wallboard link token from the URL, if there is one. */
const wallboardToken = /^#tv=([\w-]+)/.exec(location.hash)?.[1];

const root = el('div', { className: 'all' });
document.body.append(root);

/** @param {string} message */
function showLogin(message = '') {
  document.title = 'Cordboard';
  setChildren(root, wallboardToken ? messagePage(message || w.linkOver) : login(message, startSession));
}

/** Builds a page that shows only one message. @param {string} text */
function messagePage(text) {
  return el('main', { className: 'entrance' }, el('p', { className: 'told', role: 'alert' }, text));
}

/** @param {Session} session */
function startSession(session) {
  const canMonitor = MONITOR_ROLES.includes(session.role);
  const centre = new LiveState(canMonitor);
  centre.open();
  const context = { session, centre, canSupervise: SUPERVISOR_ROLES.includes(session.role), phone: startSoftphone(session) };
  const names = session.role === WALLBOARD_ROLE ? ['wall'] : canMonitor ? ['lead', 'wall', 'reports', 'contacts'] : ['desk', 'wall'];
  if (EDITOR_ROLES.includes(session.role)) names.push('configuration');
  /** @type {View | undefined} */
  let view;
  const bar = header(context, names, logOut);
  const main = el('main', { id: 'main', tabIndex: -1 });

  async function logOut() {
    const me = centre.agents.get(session.name);
    if (me && isWithCaller(me) && context.phone?.call && !await showForm(w.logOut, w.logOut, [], { text: w.logOutInCall, grave: true })) return;
    // Log the agent out too, so that no calls are offered to an unattended desk.
    if (me && me.state !== 'logged-out') await changeAgent(me.name, 'LOG_OUT').catch(() => undefined);
    await rpc('Desk/EndSession').catch(() => undefined);
    endSession('');
  }

  const route = () => {
    const wanted = location.hash.slice(1);
    // Supervisors who are also agents get the agent's page as well.
    if (centre.agents.has(session.name) && !names.includes('desk')) names.push('desk');
    const name = names.includes(wanted) ? wanted : names[0] ?? 'wall';
    view?.end?.();
    view = VIEWS[name]?.(context);
    root.dataset['view'] = name;
    bar.chosen(name);
    if (view) setChildren(main, view.node);
    view?.update();
  };
  const update = () => {
    if (centre.agents.has(session.name) && !names.includes('desk')) {
      names.push('desk');
      bar.chosen(root.dataset['view'] ?? '');
      if (location.hash === '#desk') route();
    }
    bar.update();
    view?.update();
  };
  const onKeyDown = (/** @type {KeyboardEvent} */ event) => {
    const target = event.target instanceof Element ? event.target : document.body;
    const isTyping = target.closest('input, select, textarea, dialog, [popover]');
    if (isTyping || event.ctrlKey || event.metaKey || event.repeat || !bar.keys()) return;
    // On non-Latin layouts such as Russian, shortcuts use the physical key position.
    const key = (/^[ -~]+$/.test(event.key) ? event.key : event.code.replace('Key', '')).toLowerCase();
    const pressed = `${event.altKey ? `Alt+${event.shiftKey ? 'Shift+' : ''}` : ''}${key.toUpperCase()}`;
    if (pressed !== shortcut(key)) return;
    if (view?.key?.(key) || bar.key(key)) event.preventDefault();
  };
  const endSession = (/** @type {string} */ message) => {
    view?.end?.();
    centre.close();
    context.phone?.removeEventListener('change', bar.update);
    document.body.classList.remove('stale');
    context.phone?.stop();
    stopRenewal();
    window.removeEventListener('hashchange', route);
    document.removeEventListener('keydown', onKeyDown);
    showLogin(message);
  };

  // GetSession renews a session once half of its lifetime has passed, and always returns new TURN credentials.
  const stopRenewal = startRenewal(async () => {
    Object.assign(session, await rpc('Desk/GetSession'));
    if (session.phone) context.phone?.setCredentials(session.phone);
  });
  centre.addEventListener('change', update);
  context.phone?.addEventListener('change', bar.update);
  centre.addEventListener('ended', () => endSession(wallboardToken ? w.linkOver : w.sessionOver));
  window.addEventListener('hashchange', route);
  document.addEventListener('keydown', onKeyDown);
  setChildren(root, session.role !== WALLBOARD_ROLE && bar.node, main);
  route();
  update();
}

if (wallboardToken) setBearerToken(wallboardToken);

/** @param {Promise<Session> | undefined} [ssoSession] the pending session of a user who is returning from SSO */
async function start(ssoSession) {
  try {
    startSession(await (ssoSession ?? rpc('Desk/GetSession')));
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    if (ssoSession || error.code === 'Unauthenticated') return showLogin(ssoSession ? ssoErrorMessage(error) : '');
    if (!root.firstChild) setChildren(root, messagePage(w.triesAgain));
    setTimeout(() => start(), RETRY_MS);
  }
}

await start(completeSsoLogin());

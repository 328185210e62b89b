// Passes the host's commands to the logged-in agent's phone, and sends the host its state and call events.
import { callsOf, customerOf, isDiallingFor, isOutgoing, isRingingFor, otherParty } from '../agent/call-details.ts';
import { ApiError, rpc } from '../api/client.ts';
import { noteActivity } from '../api/session-activity.ts';
import type { DeskAgent, DeskCall } from '../api/types.ts';
import type { App } from '../shell/app-context.ts';
import { endSession } from '../shell/log-out.ts';
import { commandsOf } from './commands.ts';
import type { Call, PhoneState } from './cordboard-phone.d.ts';
import type { HostConnection } from './host-connection.ts';
import type { EmbedLogin } from './login.ts';
import type { Commands } from './protocol.ts';

const LOGGED_OUT: PhoneState = { agent: null, phone: 'off', muted: false, calls: [] };
/** How long a command waits for the first live update. A later click to call would surprise the agent. */
const STARTUP_TIMEOUT_MS = 10_000;
/** How long the events of a call wait for it to reach this tab's phone. It may ring on another phone instead. */
const INVITE_WAIT_MS = 1000;

/** A call whose events have been sent. All tabs of the host share the list, so that no event is sent twice. */
interface ReportedCall {
  call: Call;
  hasConnected: boolean;
}

export class HostApi {
  /** It is undefined while the stored login is being checked, and null if nobody is logged in. */
  #app: App | null | undefined;
  /** The phone of a session that has ended, which may still have a call. */
  #lockedPhone: App['phone'] | undefined;
  #stopWatching = new AbortController();
  #sentState = '';
  #inviteWait: AbortSignal | undefined;
  readonly #started = Promise.withResolvers<void>();

  constructor(private readonly host: HostConnection, private readonly login: EmbedLogin) {
    host.on('gesture', noteActivity);
    host.on('gesture', () => this.#app?.phone?.autoplayBlocked && this.#app.phone.enableAudio());
    host.on('command', ({ id, name, values }) => this.#execute(name, values).then(
      (value) => host.post({ type: 'result', id, value }),
      (error: Error) => host.post({ type: 'result', id, error: { code: error instanceof ApiError ? error.code : 'InvalidArgument', message: error.message || 'the server is unreachable' } }),
    ));
    host.start();
  }

  setApp(app: App | null, lockedPhone?: App['phone']): void {
    this.#app = app;
    this.#lockedPhone = lockedPhone;
    this.#stopWatching.abort();
    const { signal } = this.#stopWatching = new AbortController();
    for (const source of [app?.live, app?.phone]) source?.addEventListener('change', () => this.#publish(), { signal });
    this.#publish();
  }

  async #execute(name: keyof Commands, values: unknown[]): Promise<unknown> {
    await Promise.race([this.#started.promise, new Promise((resolve) => setTimeout(resolve, STARTUP_TIMEOUT_MS))]);
    if (name === 'logOut') return this.#logOut();
    if (!this.#sentState) throw new ApiError('Unavailable', '');
    if (name === 'hangUp' && this.#lockedPhone?.call) return this.#lockedPhone.hangUp();
    if (!this.#app) throw new ApiError('Unauthenticated', 'no agent is logged in; log in with the button in the phone');
    const commands = commandsOf(this.#app);
    if (!Object.hasOwn(commands, name)) throw new ApiError('Unimplemented', 'the phone has no such method');
    return Reflect.apply(commands[name], commands, values);
  }

  /** The phone forgets its login even if the server cannot be told. A call in progress continues, as after any end of a session. */
  async #logOut(): Promise<void> {
    const app = this.#app;
    if (app === null) return;
    try {
      await (app ? endSession(app) : rpc('Desk/EndSession'));
    } catch (error) {
      if (!(error instanceof ApiError && error.code === 'Unauthenticated')) throw error;
    } finally {
      this.login.forgetToken();
      if (app) app.live.end();
      else this.login.end();
      this.setApp(null, app?.phone);
    }
  }

  #publish(): void {
    const app = this.#app;
    if (app && !app.live.updatedAtMs) return;
    const state = app ? stateOf(app) : LOGGED_OUT;
    const json = JSON.stringify(state);
    if (json !== this.#sentState) this.host.post({ type: 'event', name: 'state', detail: state });
    this.#sentState = json;
    this.#started.resolve();
    if (app && !this.#awaitsInvite(state) && sendsCallEvents(app)) this.#sendCallEvents(`calls ${app.session.name}`, state.calls);
  }

  /** A live update can arrive before the call's INVITE, which a screen pop's page load would then lose. */
  #awaitsInvite({ calls, phone }: PhoneState): boolean {
    if (!calls.length || (phone !== 'ready' && phone !== 'connecting')) {
      this.#inviteWait = undefined;
      return false;
    }
    if (!this.#inviteWait) {
      this.#inviteWait = AbortSignal.timeout(INVITE_WAIT_MS);
      this.#inviteWait.onabort = () => this.#publish();
    }
    return !this.#inviteWait.aborted;
  }

  #sendCallEvents(storageKey: string, calls: Call[]): void {
    const stored = localStorage.getItem(storageKey) ?? '[]';
    const previous: ReportedCall[] = JSON.parse(stored);
    const ended = previous.filter(({ call }) => !calls.some(({ callId }) => callId === call.callId));
    const events = ended.map(({ call }): [name: 'call' | 'connected' | 'ended', detail: Call] => ['ended', call]);
    const reported = calls.map((call): ReportedCall => {
      const known = previous.find((it) => it.call.callId === call.callId);
      const isConnected = call.state === 'connected' || call.state === 'held';
      if (!known) events.push(['call', call]);
      if (isConnected && !known?.hasConnected) events.push(['connected', call]);
      return { call, hasConnected: isConnected || Boolean(known?.hasConnected) };
    });

    // The list is stored first, because a listener may leave the page.
    if (JSON.stringify(reported) !== stored) localStorage.setItem(storageKey, JSON.stringify(reported));
    for (const [name, detail] of events) this.host.post({ type: 'event', name, detail });
  }
}

/** The tab with the browser phone sends the call events. For an agent with another phone, the visible tab does. */
function sendsCallEvents({ phone }: App): boolean {
  if (!phone || phone.state === 'off') return !document.hidden;
  // A call that the phone has dialled itself would not survive a screen pop's page load before it is answered.
  return phone.hasTabLock && !(phone.state === 'talking' && !phone.call?.answered);
}

function stateOf({ session, live, phone }: App): PhoneState {
  const agent = live.agents.get(session.name);
  return {
    agent: { name: session.name, title: session.title || session.name, status: agent?.state ?? 'logged-out', reason: agent?.reason ?? '', breakReasons: session.breaks },
    phone: phone?.state ?? 'off',
    muted: Boolean(phone?.call?.muted),
    calls: agent ? callsOf(agent.name, live).map((call) => describeCall(call, agent, live, session)) : [],
  };
}

function describeCall(call: DeskCall, agent: DeskAgent, live: App['live'], session: App['session']): Call {
  const party = otherParty(call, agent.name, live, session.destinations);
  const contactData = call.campaign?.data.map(({ name, value }) => [name, value] as const) ?? [];
  return {
    callId: call.call,
    direction: call.direction as Call['direction'],
    state: isDiallingFor(call, agent) ? 'dialling' : isRingingFor(call, agent) ? 'ringing' : agent.state === 'held' ? 'held' : 'connected',
    number: isOutgoing(call, agent.name) ? call.number : call.caller,
    // A party without a name has only its number there.
    name: party.number ? party.name : '',
    queue: call.queue,
    campaign: call.campaign?.campaign ?? '',
    variables: Object.fromEntries([...contactData, ...customerOf(call).variables]),
  };
}

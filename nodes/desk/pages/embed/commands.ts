// Executes the methods that the host calls. Their arguments come from another application, so they are checked here or by the server.
import { changeAgent, makeReady, startBreak } from '../agent/agent-state.tsx';
import { callsOf, canServerHangUp } from '../agent/call-details.ts';
import { dialString } from '../agent/dial-targets.ts';
import { dispositionDrafts } from '../agent/disposition-drafts.ts';
import { ApiError, decimalCallId, rpc } from '../api/client.ts';
import type { DeskAgent, DeskCall } from '../api/types.ts';
import type { Phone } from '../phone/phone.js';
import type { App } from '../shell/app-context.ts';
import type { Commands } from './protocol.ts';

/** Extensions, emergency numbers and star codes, which the phone dials itself. */
const SHORT_NUMBER = /^([*#].*|\d{1,6})$/;

function fail(code: 'InvalidArgument' | 'FailedPrecondition', message: string): never {
  throw new ApiError(code, message);
}

/** Returns the methods that need a logged-in agent. */
export function commandsOf(app: App): Omit<Commands, 'logOut'> {
  const { session, live, phone } = app;
  const agent = (): DeskAgent => live.agents.get(session.name) ?? fail('FailedPrecondition', 'the agent is not known to the contact centre yet; try again');
  const currentCall = (): DeskCall => callsOf(session.name, live)[0] ?? fail('FailedPrecondition', 'the agent has no call');
  const subject = (): { call: string, agent: string } => ({ call: decimalCallId(currentCall().call), agent: session.name });
  const phoneInCall = (): Phone => phone?.call ? phone : fail('FailedPrecondition', 'the phone of this tab has no call; use the tab or the phone that has it');

  return {
    async setStatus(status, reason) {
      if (status === 'ready') await makeReady(agent());
      else if (status === 'not-ready') await startBreak(agent(), reason ?? session.breaks[0] ?? 'break');
      else if (status === 'logged-out') await changeAgent(session.name, 'LOG_OUT');
      else fail('InvalidArgument', 'the status is unknown; use ready, not-ready or logged-out');
    },
    dial: (number, variables) => placeCall(number, variables),
    async answer() {
      if (!phone?.canAnswer) fail('FailedPrecondition', 'no call rings in this application');
      phone.answer();
    },
    async hangUp() {
      if (phone?.call || !canServerHangUp(currentCall(), agent())) phoneInCall().hangUp();
      else await rpc('Admin/HangUpCall', { call: currentCall().call });
    },
    async hold(isHeld = true) {
      await rpc('Admin/ActOnCall', { control: { ...subject(), control: isHeld ? 'CALL_CONTROL_HOLD' : 'CALL_CONTROL_RESUME' } });
    },
    async mute(isMuted = true) {
      phoneInCall().mute(Boolean(isMuted));
    },
    async sendDtmf(digits) {
      if (!/^[\d*#A-D]{1,64}$/.test(digits)) fail('InvalidArgument', 'the DTMF digits are invalid; use 1 to 64 of 0-9, *, # and A-D');
      phoneInCall().sendDtmf(String(digits));
    },
    async transfer(target) {
      // The colleague who receives the call should see the complete note.
      await dispositionDrafts(session, live).save(currentCall().call);
      const number = (target as { number?: unknown } | undefined)?.number;
      await rpc('Admin/ActOnCall', { transfer: { ...subject(), target: typeof number === 'string' ? { number: dialString(number) } : target } });
    },
    async setVariables(variables) {
      await rpc('Admin/ActOnCall', { change: { call: subject().call, variables: Object.entries(variables).map(([name, value]) => ({ name, value })) } });
    },
    async setDisposition(disposition, options) {
      await rpc('Agents/UpdateDisposition', { name: session.name, call: options?.callId, disposition, note: options?.note });
    },
  };
}

/** The server connects the agent first, so the call survives a page load while the other party's phone still rings. */
async function placeCall(to: string, variables: Record<string, string> = {}): Promise<string> {
  return (await rpc('Calls/PlaceCall', { to, variables, auto_answer: true })).call;
}

/** Dials a typed number. The server refuses to place emergency calls, so the phone also tries any number that it refuses. */
export async function dialFromKeypad({ phone }: App, number: string): Promise<void> {
  if (SHORT_NUMBER.test(number)) return phone?.dial(number);
  try {
    await placeCall(number);
  } catch (error) {
    // If the server did not reply, it may have placed the call.
    if (!(error instanceof ApiError) || error.code === 'Unavailable') throw error;
    phone?.dial(number);
  }
}

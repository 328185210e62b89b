// Tests of the complete browser phone against scripted mock gateways.
import assert from 'node:assert/strict';
import { after, afterEach, beforeEach, test } from 'node:test';

import { MockGateway, done, advance, network, peers, sdp, playingTones, tracks, until } from './mocks.mjs';
import { Phone } from '../../../nodes/desk/pages/phone/phone.js';

const [one, two] = [new MockGateway('ws://one'), new MockGateway('wss://two')];
const config = { agent: 'anna', user: 'anna~1700009999', password: 'anna-secret', urls: [one.url, two.url] };
const [RING, LOST, BUSY, RINGBACK] = [0.4 * 3 + 2, 9.2, 1, 5];
let phone = new Phone(config);

const waitForState = (state) => until(() => phone.state === state, `${state}, current state: ${phone.state}`);
const activeGateway = () => (one.socket ? one : two);
const standbyGateway = () => (one.socket ? two : one);

beforeEach(async () => {
  for (const gateway of [one, two]) Object.assign(gateway, { up: true, frozen: false, algorithm: 'MD5' });
  Object.assign(network, { blocked: false, candidates: '' });
  phone.start();
  await waitForState('ready');
  for (const gateway of [one, two]) gateway.received = [];
});
afterEach(() => phone.hangUp());
after(() => done(phone.stop()));

/** Sets up an answered incoming call. Returns the Call-ID, To and From for the caller's in-dialog requests. */
async function answerIncomingCall(gateway = activeGateway(), offer = sdp('caller')) {
  gateway.request('INVITE', 1, { call: `call-${peers.length}` }, offer);
  await waitForState('ringing');
  phone.answer();
  const ok = await gateway.waitFor('200 INVITE');
  const dialog = { call: ok.callId, to: ok.get('to'), from: ok.get('from') };
  gateway.request('ACK', 1, dialog);
  await until(() => network.blocked || peers.at(-1).connectionState === 'connected');
  return dialog;
}

/** Waits for the phone's outgoing INVITE with credentials, and returns it. */
async function outgoingInvite(gateway = activeGateway()) {
  await gateway.waitFor('ACK');
  await until(() => gateway.received.some((message) => message.method === 'INVITE' && message.get('authorization')));
  return gateway.waitFor('INVITE');
}

async function hangUpRemotely(dialog, gateway = activeGateway()) {
  gateway.request('BYE', 90_000, dialog);
  await gateway.waitFor('200 BYE');
  await waitForState('ready');
  assert.deepEqual([phone.call, tracks.size, peers.filter((peer) => peer.connectionState !== 'closed')], [null, 0, []]);
}

test('the phone unregisters on stop and can register with SHA-256', async () => {
  await done(phone.stop());
  assert.deepEqual([phone.state, one.contact, two.contact], ['off', '', '']);
  for (const gateway of [one, two]) gateway.algorithm = 'SHA-256';
  phone.start();
  await waitForState('ready');
  assert.match(activeGateway().contact, /^sip:\w+@\w+\.invalid;transport=ws$/);
});

test('a call rings, is answered, and the caller hangs up', async () => {
  const gateway = activeGateway();
  gateway.request('INVITE', 1, {}, sdp('caller'));
  await gateway.waitFor('180 INVITE');
  assert.deepEqual([phone.state, phone.call?.caller, phone.call?.answered], ['ringing', 'Bert', false]);
  assert.deepEqual([playingTones, globalThis.document.title], [[RING], '\u{1F4DE} Bert']);
  phone.answer();
  const ok = await gateway.waitFor('200 INVITE');
  assert.match(ok.body, /fingerprint:sha-256 phone-/);
  await gateway.waitFor('200 INVITE');
  const dialog = { to: ok.get('to') };
  gateway.request('ACK', 1, dialog);
  await advance(5_000);
  gateway.received = [];
  await advance(5_000);
  assert.deepEqual(gateway.received.map(String), [], 'the 200 is not retransmitted after the ACK');
  assert.deepEqual([phone.state, playingTones, globalThis.document.title, tracks.size], ['talking', [], 'Desk', 1]);
  phone.mute(true);
  assert.deepEqual([phone.call?.muted, [...tracks][0].enabled], [true, false]);
  phone.sendDtmf('5#');
  assert.equal(peers.at(-1).dtmf, '5#');
  for (const method of ['OPTIONS', 'NOTIFY']) {
    gateway.request(method, 2, dialog);
    await gateway.waitFor(`200 ${method}`);
  }
  await hangUpRemotely(dialog);
});

test('a call with Call-Info answer-after is answered automatically after its delay', async () => {
  const gateway = activeGateway();
  const invite = (call, value) => gateway.request('INVITE', 1, { call, extra: [['call-info', value]] }, sdp('caller'));
  for (const [index, seconds] of [0, 3].entries()) {
    const call = `auto-${index}`;
    gateway.request('INVITE', index + 2, { call, extra: [['call-info', `<sip:gateway>;answer-after=${seconds}`]] }, sdp('caller'));
    await gateway.waitFor('180 INVITE');
    assert.equal(phone.state, seconds ? 'ringing' : 'talking');
    const dialog = { call, to: (await gateway.waitFor('200 INVITE')).get('to') };
    gateway.request('ACK', index + 2, dialog);
    await until(() => peers.at(-1).connectionState === 'connected');
    await hangUpRemotely(dialog);
    await advance(60_000);
  }
  invite('manual', '<sip:gateway;answer-after=0>;purpose=info');
  await advance(5_000);
  assert.equal(phone.state, 'ringing', 'a parameter of the URI is not a request to answer');
});

test('unsupported methods are rejected inside and outside a dialog', async () => {
  const [gateway, dialog] = [activeGateway(), await answerIncomingCall()];
  const expected = [['REFER', 405], ['UPDATE', 405], ['INFO', 405], ['MESSAGE', 405], ['SUBSCRIBE', 405], ['PRACK', 405], ['DANCE', 501]];
  for (const [index, [method, status]] of expected.entries()) {
    for (const call of [dialog, { call: 'outside' }]) {
      gateway.request(method, index + 2, call);
      assert.match((await gateway.waitFor(`${status} ${method}`)).get('allow'), /INVITE/);
    }
  }
  gateway.request('BYE', 20, { call: 'outside' });
  await gateway.waitFor('481 BYE');
  await hangUpRemotely(dialog);
});

const turnServers = (username) => [{ urls: ['turns:turn.example:443'], username, credential: 'derived' }];

test('new calls and ICE restarts use the latest TURN credentials', async () => {
  phone.setCredentials({ ...config, ice_servers: turnServers('1:anna') });
  const [gateway, dialog] = [activeGateway(), await answerIncomingCall()];
  const peer = peers.at(-1);
  assert.deepEqual(peer.configuration.iceServers, turnServers('1:anna'));
  phone.setCredentials({ ...config, ice_servers: turnServers('2:anna') });
  peer.connectionState = 'disconnected';
  gateway.respond(await gateway.waitFor('INVITE'), 200, [], sdp('caller'));
  await gateway.waitFor('ACK');
  assert.deepEqual(peer.configuration, { bundlePolicy: 'max-bundle', iceServers: turnServers('2:anna') });
  await hangUpRemotely(dialog);
});

test('the phone says why a call had no audio', async () => {
  const extra = [['reason', 'SIP;cause=408;text="media did not connect"']];
  const loopback = `${sdp('caller')}c=IN IP4 127.0.0.1\r\n`;
  const cases = [
    ['noTurn', { userAgent: 'Chrome/140' }],
    ['turnUnreachable', { ice_servers: turnServers('1:anna') }],
    ['relayBlocked', { ice_servers: turnServers('1:anna'), candidates: 'a=candidate:1 1 udp 1 192.0.2.9 50000 typ relay\r\n' }],
    ['firefoxLoopback', { userAgent: 'Firefox/140.0' }],
    ['lost', { blocked: false }],
  ];
  for (const [expected, { ice_servers = [], candidates = '', userAgent = '', blocked = true }] of cases) {
    Object.assign(network, { blocked, candidates });
    Object.assign(navigator, { userAgent });
    phone.setCredentials({ ...config, ice_servers });
    let events = 0;
    phone.addEventListener('mediafailed', () => events++);
    const dialog = await answerIncomingCall(activeGateway(), loopback);
    assert.equal(phone.mediaFailure, '', 'answering clears the previous failure');
    await hangUpRemotely({ ...dialog, extra });
    assert.deepEqual([phone.mediaFailure, events], [expected, 1]);
  }
  network.blocked = true;
  await hangUpRemotely(await answerIncomingCall());
  assert.equal(phone.mediaFailure, '', 'the caller hung up before the timeout');
  await answerIncomingCall();
  phone.hangUp();
  assert.equal(phone.mediaFailure, 'noTurn', 'the agent gave up before the timeout');
});

test('a ringing call can be cancelled by the caller or declined by the agent', async () => {
  const gateway = activeGateway();
  gateway.request('INVITE', 1, { call: 'gives-up' }, sdp('caller'));
  await waitForState('ringing');
  gateway.request('CANCEL', 1, { call: 'gives-up' });
  await gateway.waitFor('200 CANCEL');
  await gateway.waitFor('487 INVITE');
  await waitForState('ready');
  gateway.request('INVITE', 1, { call: 'declined' }, sdp('caller'));
  await waitForState('ringing');
  phone.hangUp();
  await gateway.waitFor('603 INVITE');
  await waitForState('ready');
});

test('an outgoing call authenticates, plays ringback and is hung up locally', async () => {
  const gateway = activeGateway();
  phone.dial('+41 44#');
  const invite = await outgoingInvite();
  assert.equal(invite.uri, `sip:%2B41%2044%23@${new URL(gateway.url).hostname}`);
  gateway.respond(invite, 180);
  await until(() => playingTones[0] === RINGBACK);
  gateway.respond(invite, 200, [['contact', '<sip:them@gateway>'], ['record-route', '<sip:a;lr>, <sip:b;lr>']], sdp('called'));
  const ack = await gateway.waitFor('ACK');
  assert.deepEqual([ack.uri, ack.getAll('route'), ack.cseq], ['sip:them@gateway', ['<sip:b;lr>', '<sip:a;lr>'], invite.cseq]);
  await until(() => phone.call?.answered);
  assert.deepEqual(playingTones, []);
  phone.hangUp();
  const bye = await gateway.waitFor('BYE');
  assert.equal(bye.cseq, invite.cseq + 1);
  gateway.respond(bye, 200);
  await waitForState('ready');
});

test('a busy response plays the busy tone', async () => {
  const failures = [];
  phone.addEventListener('callfailed', ({ detail }) => failures.push(detail));
  phone.dial('666');
  activeGateway().respond(await outgoingInvite(), 486);
  await activeGateway().waitFor('ACK');
  await waitForState('ready');
  assert.deepEqual([playingTones, failures], [[BUSY], [{ number: '666', status: 486 }]]);
});

test('an outgoing call can be cancelled, even if it has just been answered', async () => {
  for (const status of [487, 200]) {
    phone.dial('5000');
    const invite = await outgoingInvite();
    phone.hangUp();
    assert.ok(!activeGateway().received.some(({ method }) => method === 'CANCEL'), 'no CANCEL is sent before a provisional response');
    activeGateway().respond(invite, 100);
    const cancel = await activeGateway().waitFor('CANCEL');
    assert.deepEqual([cancel.branch, cancel.cseq], [invite.branch, invite.cseq]);
    activeGateway().respond(cancel, 200);
    activeGateway().respond(invite, status, [['contact', '<sip:them@gateway>']], status === 200 ? sdp('called') : '');
    await activeGateway().waitFor('ACK');
    if (status === 200) activeGateway().respond(await activeGateway().waitFor('BYE'), 200);
    await waitForState('ready');
  }
});

test('invalid messages do not end the call', async () => {
  const dialog = await answerIncomingCall();
  const [gateway, peer] = [activeGateway(), peers.at(-1)];
  for (const text of ['x', 'INVITE\r\n\r\n', `BYE sip:x SIP/2.0\r\nCall-ID: ${dialog.call}\r\n\r\n`, 'SIP/2.0 200 OK\r\n\r\n', '\0'.repeat(70_000)]) {
    gateway.send(text);
  }
  gateway.request('BYE', 2, { ...dialog, from: '<sip:x>;tag=forged' });
  await gateway.waitFor('481 BYE');
  gateway.request('INVITE', 3, dialog, 'no SDP');
  await gateway.waitFor('488 INVITE');
  gateway.request('OPTIONS', 2, dialog);
  await gateway.waitFor('500 OPTIONS');
  gateway.request('REFER', 4, dialog);
  gateway.request('INVITE', 1, { call: 'another' }, sdp('another'));
  await gateway.waitFor('486 INVITE');
  assert.deepEqual([phone.state, peer.connectionState], ['talking', 'connected']);
  await hangUpRemotely(dialog);
});

test('another tab continues the call in the same dialog', async () => {
  const dialog = await answerIncomingCall();
  const [gateway, before] = [activeGateway(), peers.at(-1)];
  const old = phone;
  phone = new Phone(config);
  phone.start();
  await waitForState('elsewhere');
  phone.start({ take: true });
  const update = await gateway.waitFor('UPDATE');
  assert.deepEqual([old.state, phone.state, before.connectionState], ['elsewhere', 'connecting', 'closed']);
  assert.deepEqual([update.callId, update.get('from'), update.get('to')], [dialog.call, dialog.to, dialog.from]);
  gateway.respond(update, 200);
  const invite = await gateway.waitFor('INVITE');
  assert.deepEqual([invite.callId, invite.cseq > update.cseq], [dialog.call, true]);
  assert.equal(phone.state, 'talking');
  gateway.respond(invite, 200, [['contact', '<sip:leg@gateway>']], sdp('caller'));
  await gateway.waitFor('ACK');
  await until(() => peers.at(-1).connectionState === 'connected');
  assert.notEqual(peers.at(-1), before);
  assert.equal(phone.call?.caller, 'Bert');
  await hangUpRemotely(dialog);
  await done(phone.stop());
  phone = old;
  await waitForState('ready');
});

test('a ringing call keeps ringing in another tab', async () => {
  const gateway = activeGateway();
  gateway.request('INVITE', 1, { call: 'rings on' }, sdp('caller'));
  await waitForState('ringing');
  const old = phone;
  phone = new Phone(config);
  phone.start({ take: true });
  await waitForState('ringing');
  assert.deepEqual([phone.call?.caller, activeGateway()], ['Bert', gateway]);
  phone.answer();
  const ok = await gateway.waitFor('200 INVITE');
  gateway.request('ACK', 1, { call: 'rings on', to: ok.get('to') });
  await hangUpRemotely({ call: 'rings on', to: ok.get('to') });
  await done(phone.stop());
  phone = old;
  await waitForState('ready');
});

test('the next page repeats an answer that was not acknowledged, and resumes the call', async () => {
  const gateway = activeGateway();
  gateway.request('INVITE', 1, { call: 'answered' }, sdp('caller'));
  await waitForState('ringing');
  phone.answer();
  const dialog = { call: 'answered', to: (await gateway.waitFor('200 INVITE')).get('to') };
  const old = phone;
  phone = new Phone(config);
  phone.start({ take: true });
  assert.equal((await gateway.waitFor('200 INVITE')).get('to'), dialog.to);
  gateway.respond(await gateway.waitFor('UPDATE'), 200);
  await waitForState('talking');
  await hangUpRemotely(dialog);
  await done(phone.stop());
  phone = old;
  await waitForState('ready');
});

test('a call continues after a gateway failover', async () => {
  const dialog = await answerIncomingCall();
  const [failed, next, before] = [activeGateway(), standbyGateway(), peers.at(-1)];
  failed.crash();
  const update = await next.waitFor('UPDATE');
  next.respond(update, 200);
  next.request('INVITE', 10_001, dialog, sdp('next'));
  const ok = await next.waitFor('200 INVITE');
  next.request('ACK', 10_001, dialog);
  await advance(3_000);
  assert.ok(!next.received.some(({ method }) => method === 'INVITE'), 'the phone sends no offer after the gateway has sent one');
  assert.notEqual(peers.at(-1), before);
  assert.match(ok.body, new RegExp(peers.at(-1).fingerprint));
  assert.deepEqual([phone.state, before.connectionState, tracks.size], ['talking', 'closed', 1]);
  await hangUpRemotely(dialog, next);
});

for (const connects of [true, false]) {
  test(`a drained call keeps its audio connection until ${connects ? 'the new one works' : 'it ends'}`, async (t) => {
    const dialog = await answerIncomingCall();
    const gateway = activeGateway();
    const before = peers.at(-1);
    network.blocked = true;
    t.after(() => { network.blocked = false; });
    gateway.request('INVITE', 10_001, dialog, sdp('next'));
    await gateway.waitFor('200 INVITE');
    gateway.request('ACK', 10_001, dialog);
    assert.equal(before.connectionState, 'connected');

    if (connects) {
      Object.assign(peers.at(-1), { connectionState: 'connected' }).onconnectionstatechange();
      assert.equal(before.connectionState, 'closed');
    }
    await hangUpRemotely(dialog);
  });
}

test('an unplugged microphone is replaced and stays muted', async () => {
  const dialog = await answerIncomingCall();
  phone.mute(true);
  const [before] = tracks;
  before.onended();
  await until(() => tracks.size === 1 && peers.at(-1).track !== before);
  assert.deepEqual([...tracks], [peers.at(-1).track]);
  assert.equal(peers.at(-1).track.enabled, false);
  await hangUpRemotely(dialog);
});

test('a call ends if the new gateway does not know its dialog', async () => {
  await answerIncomingCall();
  const next = standbyGateway();
  activeGateway().crash();
  next.respond(await next.waitFor('UPDATE'), 481);
  await waitForState('ready');
});

test('a network change triggers an ICE restart', async () => {
  const dialog = await answerIncomingCall();
  const peer = peers.at(-1);
  peer.connectionState = 'disconnected';
  const busy = await activeGateway().waitFor('INVITE');
  activeGateway().respond(busy, 491);
  const invite = await activeGateway().waitFor('INVITE');
  assert.match(invite.body, /a=ice-ufrag:[12]/);
  assert.equal(phone.call?.qualityProblem, 'disconnected');
  activeGateway().respond(invite, 200, [['contact', '<sip:leg@gateway>']], sdp('caller'));
  await until(() => phone.call?.qualityProblem !== 'disconnected');
  assert.deepEqual([peers.at(-1), peer.connectionState], [peer, 'connected']);
  await hangUpRemotely(dialog);
});

test('the phone fails over from a connected but unresponsive gateway', async () => {
  const [silent, next] = [activeGateway(), standbyGateway()];
  silent.frozen = true;
  await until(() => next.socket && phone.state === 'ready', 'failover', 12_000);
});

for (const [behaviour, gateway] of Object.entries({ 'refuse connections': { up: false }, 'do not respond': { frozen: true } })) {
  test(`the alarm sounds when gateways ${behaviour} at startup`, async () => {
    await done(phone.stop());
    for (const each of [one, two]) Object.assign(each, gateway);
    phone.start();
    await waitForState('connecting');
    await until(() => phone.state === 'lost' && playingTones[0] === LOST, 'alarm', 7_000);
    await done(phone.stop());
    assert.deepEqual([phone.state, playingTones], ['off', []]);
  });
}

test('the alarm sounds until a lost connection is restored', async () => {
  one.up = two.up = false;
  activeGateway().crash();
  assert.equal(phone.state, 'lost');
  assert.deepEqual(playingTones, []);
  await until(() => playingTones[0] === LOST, 'alarm', 1_500);
  one.up = true;
  await waitForState('ready');
  assert.deepEqual(playingTones, []);
});

test('the phone asks for Opus while its network is poor, and keeps the call if the gateway refuses', async () => {
  const offer = `${sdp('caller').replace('SAVPF 0', 'SAVPF 8 0 111')}a=rtpmap:111 opus/48000/2\r\n`;
  const gateway = activeGateway();
  let [packetsReceived, fractionLost] = [0, 0.2];
  const stats = () => [
    ['in', { type: 'inbound-rtp', kind: 'audio', packetsReceived: packetsReceived += 100 }],
    ['out', { type: 'remote-inbound-rtp', kind: 'audio', fractionLost }],
  ];
  const first = await answerIncomingCall(gateway, offer);
  assert.match(peers.at(-1).remoteDescription.sdp, /SAVPF 8 0 111\r/);
  peers.at(-1).stats = stats;
  const request = await gateway.waitFor('INVITE');
  assert.match(request.body, /^m=audio .*\r\nb=TIAS:32000\r$/m);
  assert.match(request.body, /ice-ufrag:0/, 'ICE is not restarted');
  gateway.respond(request, 488);
  await advance(10_000);
  assert.deepEqual([phone.state, gateway.received.filter(({ method }) => method === 'INVITE')], ['talking', []]);
  await hangUpRemotely(first);

  const second = await answerIncomingCall(gateway, offer);
  assert.match(peers.at(-1).remoteDescription.sdp, /SAVPF 111 8 0\r/, 'the next call starts with Opus');
  [peers.at(-1).stats, fractionLost] = [stats, 0];
  await advance(30_000);
  const recovery = await gateway.waitFor('INVITE');
  assert.doesNotMatch(recovery.body, /b=TIAS/);
  gateway.respond(recovery, 200, [], sdp('caller'));
  await gateway.waitFor('ACK');
  await hangUpRemotely(second);
});

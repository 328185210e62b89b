// An agent of the reference centre with baresip, which is registered at both gateways over TLS and uses SRTP:
// node baresip.mjs NAME PASSWORD HERTZ
import { spawn } from 'node:child_process';
import { closeSync, mkdtempSync, openSync, readSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { followCommands, report } from './phone-events.mjs';

const [name, password, hertz] = process.argv.slice(2);
const CONTROL_PORT = 4444;
const RING_MS = 1000;
const WAV_HEADER_BYTES = 44;
const PACKET_BYTES = 320;

const folder = mkdtempSync(join(tmpdir(), 'baresip-'));
const modules = ['g711', 'ausine', 'srtp', 'sndfile', 'ctrl_tcp'].map((module) => `module ${module}.so`);
writeFileSync(join(folder, 'config'), [
  'module_path /usr/lib/baresip/modules', ...modules, 'module_tmp uuid.so', 'module_app account.so', 'module_app menu.so',
  `audio_source ausine,${hertz}`, 'ausrc_channels 2', 'ausrc_srate 48000', 'auplay_channels 1', `snd_path ${folder}`,
  `ctrl_tcp_listen 127.0.0.1:${CONTROL_PORT}`, 'sip_cafile /run/centre/sip-ca.pem', 'rtp_timeout 0', '',
].join('\n'));
writeFileSync(join(folder, 'accounts'), [
  `<sip:${name}@centre.test;transport=tls>`, `auth_pass=${password}`, 'regint=60', 'answermode=manual', 'audio_codecs=PCMU/8000/1',
  'mediaenc=srtp-mand', 'sipnat=outbound', 'outbound="sip:g1.centre.test:5061;transport=tls"', 'outbound2="sip:g2.centre.test:5061;transport=tls"\n',
].join(';'));

const baresip = spawn('baresip', ['-f', folder, '-4', '-s'], { stdio: ['ignore', 'pipe', 'inherit'] });
baresip.stdout.pipe(process.stderr);
const trace = createInterface({ input: baresip.stdout });
// baresip has no event for an offer that it cannot accept.
trace.on('line', (line) => {
  const status = /SIP\/2\.0 (415|488|606) /.exec(line)?.[1];
  if (status) report('refused', { status: Number(status) });
});
await new Promise((registered) => trace.on('line', (line) => /200 OK.*binding/.test(line) && registered(line)));
const control = connect(CONTROL_PORT, '127.0.0.1').setEncoding('utf8');
report('ready');

/** Sends a command as a netstring. @param {string} command */
function send(command) {
  const json = JSON.stringify({ command });
  control.write(`${json.length}:${json},`);
}

/** The number of bytes that have been reported from each file of decoded audio. @type {Map<string, number>} */
const offsets = new Map();

/** Reports the audio that baresip has decoded since the last call. */
function listen() {
  for (const file of readdirSync(folder).filter((entry) => entry.endsWith('-dec.wav')).map((entry) => join(folder, entry))) {
    const offset = offsets.get(file) ?? WAV_HEADER_BYTES;
    const packets = Math.floor((statSync(file).size - offset) / PACKET_BYTES);
    if (packets <= 0) continue;
    const samples = new Int16Array((packets * PACKET_BYTES) / 2);
    const descriptor = openSync(file, 'r');
    offsets.set(file, offset + readSync(descriptor, samples, 0, samples.byteLength, offset));
    closeSync(descriptor);
    report('audio', { until_ms: Date.now(), samples: [...samples] });
  }
}

/** @param {{ type?: string, id?: string, peeruri?: string }} event */
function handle({ type, id, peeruri }) {
  if (type === 'CALL_INCOMING') {
    report('rang', { call: id, from: /sips?:([^@]*)/.exec(peeruri ?? '')?.[1] ?? '' });
    setTimeout(() => send('accept'), RING_MS);
  } else if (type === 'CALL_ESTABLISHED') {
    report('connected');
  } else if (type === 'CALL_CLOSED') {
    listen();
    report('ended');
    for (const file of readdirSync(folder).filter((entry) => entry.endsWith('.wav'))) rmSync(join(folder, file));
    offsets.clear();
  }
}

let unread = '';
control.on('data', (data) => {
  unread += data;
  for (let colon = unread.indexOf(':'); colon > 0; colon = unread.indexOf(':')) {
    const end = colon + 1 + Number(unread.slice(0, colon));
    if (unread.length <= end) break;
    handle(JSON.parse(unread.slice(colon + 1, end)));
    unread = unread.slice(end + 1);
  }
});
setInterval(listen, 40);

await followCommands(() => send('hangup'));
baresip.kill('SIGKILL');
process.exit();

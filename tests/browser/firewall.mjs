// Tests an agent whose browser cannot send UDP to the gateway: node firewall.mjs http://127.0.0.1:PORT udp|tcp|tls. The call fails while
// the TURN server is down, and has audio in both directions through the server over the given transport.
import assert from 'node:assert/strict';
import { hears } from './ears.mjs';
import { requestStep, launchWithTone, logIn, runScenario, visit } from './people.mjs';

const [home = '', transport] = process.argv.slice(2);
/** The frequency of each party's tone, in hertz. */
const [ANNA, CALLER] = [700, 400];
/** The flags that forbid WebRTC to use UDP, as the enterprise policy WebRtcIPHandling does. */
const NO_UDP = ['--force-webrtc-ip-handling-policy=disable_non_proxied_udp', '--webrtc-ip-handling-policy=disable_non_proxied_udp'];

await runScenario(async () => {
  // The TURN server's certificate is self-signed.
  const flags = transport === 'udp' ? [] : [...NO_UDP, '--ignore-certificate-errors'];
  const anna = await visit(await launchWithTone(ANNA, flags), 'about:blank');
  await anna.addInitScript((isRelayOnly) => {
    window.RTCPeerConnection = class extends RTCPeerConnection {
      /** @param {RTCConfiguration} [configuration] */
      constructor(configuration) {
        // Simulate a firewall that allows UDP only to the TURN server.
        super(isRelayOnly ? { ...configuration, iceTransportPolicy: 'relay' } : configuration);
        Reflect.set(window, 'peerConnection', this);
      }
    };
  }, transport === 'udp');
  await anna.goto(home);
  await logIn(anna, 'anna');
  const phone = anna.getByRole('region', { name: 'Phone', exact: true });
  const call = anna.getByRole('region', { name: 'Call', exact: true });
  const takeCall = async () => {
    await anna.getByRole('button', { name: 'Ready' }).click();
    await call.getByRole('button', { name: 'Answer' }).click();
  };
  await phone.getByText('Connected').waitFor();

  await takeCall();
  await call.getByText('Connecting audio').waitFor();
  await phone.getByText('the TURN server is unreachable').waitFor();
  await anna.getByRole('region', { name: 'My status' }).getByText('Break: no audio').waitFor();
  await requestStep('the caller still waits');

  await requestStep('the TURN server starts');
  await takeCall();
  await hears(anna, CALLER);
  await requestStep('the caller hears anna');
  const relayProtocol = await anna.evaluate(async () => {
    const stats = await Reflect.get(window, 'peerConnection').getStats();
    const { selectedCandidatePairId } = [...stats.values()].find((report) => report.type === 'transport');
    return stats.get(stats.get(selectedCandidatePairId).localCandidateId).relayProtocol;
  });
  assert.equal(relayProtocol, transport);
});

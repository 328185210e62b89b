// Puts a UDP relay that can drop packets between a page's peer connections and the gateways. Everything stays on loopback.
import { createSocket } from 'node:dgram';
import { once } from 'node:events';

/** @param {string} address */
async function bind(address) {
  const socket = createSocket('udp4').on('error', () => {}).unref();
  await once(socket.bind(0, address), 'listening');
  return socket;
}

/**
 * Routes the media of a page through the relay, and exposes its latest peer connection as `peerConnection`. Returns the network's
 * settings: if `dropEvery` is not 0, each direction loses one packet in that many. `lossRatio` and `jitterMs` add seeded random faults.
 * @param {import('playwright-core').Page} page
 */
export async function addLossyNetwork(page) {
  const network = { dropEvery: 0, lossRatio: 0, jitterMs: 0 };
  let state = 1;
  // This is the minimal standard generator of Park and Miller.
  const random = () => (state = state * 48_271 % 2_147_483_647) / 2_147_483_647;
  const lossyLink = () => {
    let packets = 0;
    return (/** @type {() => void} */ deliver) => {
      if ((network.dropEvery && ++packets % network.dropEvery === 0) || random() < network.lossRatio) return;
      if (network.jitterMs) setTimeout(deliver, random() * network.jitterMs).unref();
      else deliver();
    };
  };

  /** Opens a relay to a gateway's RTP port, and returns its own port. @param {string} host @param {number} port */
  async function openRelay(host, port) {
    const front = await bind(host);
    const [sendUp, sendDown] = [lossyLink(), lossyLink()];
    /** As in a NAT, each socket of the browser has its own towards the gateway. @type {Map<string, ReturnType<typeof bind>>} */
    const backs = new Map();
    front.on('message', (packet, browser) => {
      if (!browser.address.startsWith('127.')) return;
      const key = `${browser.address}:${browser.port}`;
      const back = backs.get(key) ?? bind(host).then((socket) => socket.on('message', (reply) => {
        sendDown(() => front.send(reply, browser.port, browser.address));
      }));
      backs.set(key, back);
      sendUp(() => void back.then((socket) => socket.send(packet, port, host)));
    });
    return front.address().port;
  }

  /** @type {Map<string, Promise<number>>} */
  const relays = new Map();
  await page.exposeFunction('relayTo', (/** @type {string} */ host, /** @type {string} */ port) => {
    const relay = relays.get(`${host}:${port}`) ?? openRelay(host, Number(port));
    relays.set(`${host}:${port}`, relay);
    return relay;
  });
  await page.addInitScript(() => {
    window.RTCPeerConnection = class extends RTCPeerConnection {
      /** @override @param {RTCSessionDescriptionInit} description */
      async setRemoteDescription({ type, sdp = '' }) {
        Reflect.set(window, 'peerConnection', this);
        const [candidate = '', host, port] = / (127\.\S+) (\d+) typ host/.exec(sdp) ?? [];
        const relay = await Reflect.get(window, 'relayTo')(host, port);
        return super.setRemoteDescription({ type, sdp: sdp.replace(candidate, ` ${host} ${relay} typ host`) });
      }
    };
  });
  return network;
}

// Edits the SDP that the browser creates. Unless it asks for Opus, the gateway chooses the other party's codec, which it need not transcode.

/** The bandwidth that the phone declares, which is enough for Opus but not for G.711. */
const OPUS_BITS_PER_SECOND = 32_000;

/** Adds a bandwidth limit (RFC 3890) to our offer. A gateway that cannot use Opus ignores it. @param {string} offer */
export const limitBandwidth = (offer) => offer.replace(/^m=audio .*\r\n(?:c=.*\r\n)?/m, `$&b=TIAS:${OPUS_BITS_PER_SECOND}\r\n`);

/** Moves Opus to the front of the gateway's offer. The browser then sends Opus, and lists it first in its answer. @param {string} offer */
export function moveOpusFirst(offer) {
  const opus = /^a=rtpmap:(\d+) opus\//im.exec(offer)?.[1];
  if (!opus) return offer;
  return offer.replace(/^(m=audio \S+ \S+) (.*)/m, (_, start, /** @type {string} */ formats) => (
    [start, opus, ...formats.split(' ').filter((format) => format !== opus)].join(' ')));
}

/**
 * Removes comfort noise (RFC 3389) from our offer. With it, the browser stops sending whatever it takes for background noise. The gateway's
 * offers have none, so a call that is restored with our offer sounds as it did before.
 * @param {string} offer
 */
export function removeComfortNoise(offer) {
  const rtpmap = /^a=rtpmap:(\d+) CN\/.*\r\n/gim;
  const types = [...offer.matchAll(rtpmap)].map(([, type]) => type);
  return offer.replace(rtpmap, '').replace(/^(m=audio \S+ \S+) (.*)/m, (_, start, /** @type {string} */ formats) => (
    [start, ...formats.split(' ').filter((format) => !types.includes(format))].join(' ')));
}

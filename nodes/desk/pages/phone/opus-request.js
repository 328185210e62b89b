// Edits SDP so that the gateway uses Opus. Otherwise the gateway chooses the other party's codec, which it need not transcode.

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

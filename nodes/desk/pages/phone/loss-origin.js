// Finds out on whose network the packets were lost that the phone did not receive.
//
// A relaying gateway passes on the gaps in the other party's audio, which look like the phone's own loss. Its RTCP sender reports count only
// the packets that it has really sent, though, so those gaps show there as a lower packet rate.

/** The gateway sends a browser one packet in this time. */
const PACKET_MS = 20;
/** Less loss than this says nothing about its origin. */
const LOSS_RATIO_MIN = 0.01;
/** The sender reports over which the loss is compared. */
const WINDOW_REPORTS = 3;

/** @typedef {{ id?: string, packetsLost?: number, packetsReceived?: number }} InboundRtp */

export class LossOrigin {
  /** @type {'own' | 'other' | 'unknown'} */
  origin = 'unknown';
  /** @type {{ sent: number, atMs: number, lost: number, received: number }[]} */
  #samples = [];
  /** @type {InboundRtp} */
  #previous = {};

  /**
   * Evaluates one poll of the statistics (W3C webrtc-stats).
   * @param {InboundRtp} inbound
   * @param {{ packetsSent?: number, remoteTimestamp?: number }} senderReport
   */
  update(inbound, { packetsSent: sent, remoteTimestamp: atMs }) {
    // The previous poll's counters are used, so that no loss is included that is newer than the report.
    const { id, packetsLost: lost = 0, packetsReceived: received = 0 } = this.#previous;
    this.#previous = { ...inbound };
    if (id !== inbound.id) {
      this.#samples = [];
      this.origin = 'unknown';
      return;
    }
    if (sent === undefined || atMs === undefined || atMs === this.#samples.at(-1)?.atMs) return;

    this.#samples = [...this.#samples, { sent, atMs, lost, received }].slice(-WINDOW_REPORTS);
    const first = this.#samples[0] ?? { sent, atMs, lost, received };
    const lossRatio = (lost - first.lost) / (lost - first.lost + received - first.received);
    const gapRatio = 1 - (sent - first.sent) * PACKET_MS / (atMs - first.atMs);
    if (lossRatio > LOSS_RATIO_MIN) this.origin = gapRatio < lossRatio / 2 ? 'own' : 'other';
    else this.origin = 'unknown';
  }
}

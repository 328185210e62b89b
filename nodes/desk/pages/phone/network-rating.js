// Decides from a call's statistics (W3C webrtc-stats) whether the network is too poor for G.711, so that the phone should ask for Opus.

import { LossOrigin } from './loss-origin.js';
import { JITTER_SECONDS_MAX, LOSS_RATIO_MAX, ROUND_TRIP_SECONDS_MAX, findReport } from './quality.js';

/** The consecutive bad polls that make a network poor. They span two of the gateway's RTCP reports, so that one burst is not enough. */
const BAD_POLLS = 5;
/** The consecutive good polls after which a poor network has recovered. */
const GOOD_POLLS_MIN = 30;
const GOOD_POLLS_MAX = 240;
/** A poll is good only if all its values are below this share of their thresholds. */
const GOOD_SHARE = 0.5;

/** The rating of the browser's network. It outlasts calls, so that a call on a poor network starts with Opus. */
export class NetworkRating {
  isPoor = false;
  /** The number of consecutive polls that contradict the rating. */
  #polls = 0;
  #goodPollsNeeded = GOOD_POLLS_MIN;
  #previous = { id: '', packetsLost: 0, packetsReceived: 0 };
  #loss = new LossOrigin();

  /** Evaluates one poll of a call's statistics. @param {any[]} stats */
  update(stats) {
    const severity = this.#severity(stats);
    if (severity === undefined) return;

    const contradicts = this.isPoor ? severity < GOOD_SHARE : severity > 1;
    this.#polls = contradicts ? this.#polls + 1 : 0;
    if (this.#polls < (this.isPoor ? this.#goodPollsNeeded : BAD_POLLS)) return;

    // A congested link may be good only because Opus needs less of it, so each further recovery takes twice as long.
    if (this.isPoor) this.#goodPollsNeeded = Math.min(this.#goodPollsNeeded * 2, GOOD_POLLS_MAX);
    this.isPoor = !this.isPoor;
    this.#polls = 0;
  }

  /** Returns the worst value as a multiple of its threshold, or undefined if the poll measured nothing. @param {any[]} stats */
  #severity(stats) {
    const { id = '', packetsLost = 0, packetsReceived = 0 } = findReport(stats, 'inbound-rtp');
    this.#loss.update({ id, packetsLost, packetsReceived }, findReport(stats, 'remote-outbound-rtp'));
    const previous = this.#previous;
    this.#previous = { id, packetsLost, packetsReceived };
    const [lost, received] = [packetsLost - previous.packetsLost, packetsReceived - previous.packetsReceived];
    if (id !== previous.id || received <= 0) return undefined;

    // Only the gateway's report of jitter counts, because the jitter of the audio that it relays includes the other party's.
    const { fractionLost = 0, jitter = 0, roundTripTime = 0 } = findReport(stats, 'remote-inbound-rtp');
    const { currentRoundTripTime = 0 } = findReport(stats, 'candidate-pair');
    // Opus cannot repair what the other party's network has lost.
    const ownLoss = this.#loss.origin === 'own' ? lost / (Math.max(lost, 0) + received) : 0;
    return Math.max(
      Math.max(fractionLost, ownLoss) / LOSS_RATIO_MAX,
      jitter / JITTER_SECONDS_MAX,
      Math.max(roundTripTime, currentRoundTripTime) / ROUND_TRIP_SECONDS_MAX,
    );
  }
}

// Detects audio quality problems from a call's connection statistics (W3C webrtc-stats).

import { LossOrigin } from './loss-origin.js';

/** @import { QualityProblem } from './types.d.ts' */

/** The number of polls over which quality is evaluated. */
const WINDOW_POLLS = 3;
/** The number of consecutive polls without any input after which the microphone is reported as silent. */
const SILENT_POLLS = 5;
/** The packet loss threshold, as a fraction of the packets sent. */
export const LOSS_RATIO_MAX = 0.03;
/** The jitter threshold in seconds, which is more than browsers buffer. */
export const JITTER_SECONDS_MAX = 0.05;
/** The round-trip time in seconds above which people start to talk over each other. */
export const ROUND_TRIP_SECONDS_MAX = 0.4;

const LOSS_PROBLEMS = /** @type {const} */ ({ own: 'ownNetwork', other: 'otherNetwork', unknown: 'packetLoss' });

/** Returns the report of a type for the audio stream or its connection, or an empty object. @param {any[]} stats @param {string} type */
export const findReport = (stats, type) => stats.find((report) => report.type === type && (report.kind === 'audio' || report.nominated)) ?? {};

export class QualityMonitor {
  /** The latest polls, oldest first. Each holds packets lost, packets received, samples concealed and samples played. @type {number[][]} */
  #polls = [];
  #energy = -1;
  #silentPolls = 0;
  #loss = new LossOrigin();

  /**
   * Evaluates one poll of the statistics.
   * @param {any[]} stats
   * @param {boolean} unmuted whether the microphone is unmuted
   * @returns {QualityProblem}
   */
  evaluate(stats, unmuted) {
    const [inbound, remoteInbound] = [findReport(stats, 'inbound-rtp'), findReport(stats, 'remote-inbound-rtp')];
    // There is no source without a microphone. Firefox reports a source, but not its energy.
    const { type: hasSource, totalAudioEnergy: energy = NaN } = findReport(stats, 'media-source');
    this.#silentPolls = unmuted && (!hasSource || energy === this.#energy) ? this.#silentPolls + 1 : 0;
    this.#energy = energy;
    const audiblyConcealed = inbound.concealedSamples - inbound.silentConcealedSamples;
    const counters = [inbound.packetsLost, inbound.packetsReceived, audiblyConcealed, inbound.totalSamplesReceived]
      .map((count) => count || 0);
    this.#polls = [...this.#polls, counters].slice(-WINDOW_POLLS);
    const [lost = 0, received = 0, concealed = 0, played = 0] = counters.map((count, index) => count - (this.#polls[0]?.[index] ?? 0));
    this.#loss.update(inbound, findReport(stats, 'remote-outbound-rtp'));

    if (this.#silentPolls >= SILENT_POLLS) return 'silentMicrophone';
    if (remoteInbound.fractionLost > LOSS_RATIO_MAX) return 'ownNetwork';
    if (lost > (lost + received) * LOSS_RATIO_MAX) return LOSS_PROBLEMS[this.#loss.origin];
    if (received > 0 && (inbound.jitter > JITTER_SECONDS_MAX || concealed > played * LOSS_RATIO_MAX)) return 'jitter';
    return remoteInbound.roundTripTime > ROUND_TRIP_SECONDS_MAX || findReport(stats, 'candidate-pair').currentRoundTripTime > ROUND_TRIP_SECONDS_MAX
      ? 'highLatency' : '';
  }
}

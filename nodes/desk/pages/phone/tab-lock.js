// Uses Web Locks to run the phone in only one tab. When that tab closes, another tab takes over.

import { sleep } from './timers.js';

const LOCK_NAME = 'cordboard-phone';
/** How long other tabs wait before taking over, so that a reloading page gets the lock back first. */
const RELOAD_GRACE_MS = 5_000;

export class TabLock {
  #release = () => {};
  #generation = 0;

  /** @param {(held: boolean) => void} onChange */
  constructor(onChange) {
    this.onChange = onChange;
  }

  /** Competes for the lock until `release` is called. @param {boolean} steal whether to take the lock from another tab */
  async acquire(steal) {
    const generation = ++this.#generation;
    while (generation === this.#generation) {
      const held = await this.#hold(steal ? { steal } : { ifAvailable: true }, generation);
      steal = false;
      if (held || generation !== this.#generation) continue;
      this.onChange(false);
      // This request is rejected if another tab steals the lock at the moment when it is granted.
      await navigator.locks.request(LOCK_NAME, () => {}).catch(() => {});
      await sleep(RELOAD_GRACE_MS);
    }
  }

  release() {
    this.#generation++;
    this.#release();
  }

  /**
   * Requests the lock. Resolves to true after holding and releasing it, and to false if it was unavailable or stolen.
   * @param {LockOptions} options
   * @param {number} generation
   */
  async #hold(options, generation) {
    let held = false;
    // The request is rejected if another tab steals the lock.
    await navigator.locks.request(LOCK_NAME, options, (lock) => {
      held = lock !== null && generation === this.#generation;
      if (held) this.onChange(true);
      return held && new Promise((resolve) => { this.#release = () => resolve(true); });
    }).catch(() => { held = false; });
    return held;
  }
}

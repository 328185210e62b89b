// The server's time. Running timers advance in the browser, without updates from the server.

/** How far the server clock is ahead of the local clock, in milliseconds. */
let offsetMs = 0;
/** The time at which the clock is frozen while the data is stale, or 0 while it runs. */
let frozenAtMs = 0;

export function setServerTime(nowMs: number): void {
  offsetMs = nowMs - Date.now();
  frozenAtMs = 0;
}

/** Stops the clock at the time of the last update. */
export function freezeServerTime(atMs: number): void {
  frozenAtMs = atMs;
}

export function serverTime(): number {
  return frozenAtMs || Date.now() + offsetMs;
}

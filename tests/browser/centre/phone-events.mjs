// The interface between a real phone and the reference centre: JSON lines on the standard output, and commands on the standard input.
import { createInterface } from 'node:readline';

/** Reports that the phone is `ready`, `rang`, `refused` an offer, is `connected`, has `ended` its call or plays `audio`. @param {string} event @param {object} fields */
export function report(event, fields = {}) {
  console.log(JSON.stringify({ event, ...fields }));
}

/** Hangs up at each line of input, and returns at its end. @param {() => unknown} hangUp */
export async function followCommands(hangUp) {
  for await (const line of createInterface({ input: process.stdin })) {
    if (line === 'hang-up') await hangUp();
  }
}

// Tells a visitor in another tab that the agent has written: with a count in the page's title, and a short sound.

let shown: { title: string, original: string } | undefined;

/** Shows the number of unread messages while the page is hidden. A title that the website has changed meanwhile stays. */
export function showUnread(count: number): void {
  if (shown?.title === document.title) document.title = shown.original;
  shown = undefined;
  if (!count || !document.hidden) return;
  const original = document.title;
  document.title = `(${count}) ${original}`;
  shown = { title: document.title, original };
}

/** Browsers allow the sound once the visitor has clicked in the page. */
export function chime(): void {
  const context = new AudioContext();
  const [tone, volume] = [new OscillatorNode(context, { frequency: 880 }), new GainNode(context, { gain: 0.1 })];
  tone.connect(volume).connect(context.destination);
  tone.start();
  tone.stop(context.currentTime + 0.15);
  setTimeout(() => void context.close(), 1_000);
}

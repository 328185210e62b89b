import type { VNode } from 'preact';

/** SVG stroke paths on a 24 by 24 grid. */
const ICONS = {
  phone: 'M5 4h4l2 5-3 2a12 12 0 0 0 5 5l2-3 5 2v4a2 2 0 0 1-2 2A17 17 0 0 1 3 6a2 2 0 0 1 2-2z',
  hangUp: 'M3 15c0-7 18-7 18 0v2h-5v-4a12 12 0 0 0-8 0v4H3z',
  pause: 'M8 5v14M16 5v14',
  play: 'M7 5l12 7-12 7z',
  mute: 'M9 5a3 3 0 0 1 6 0v6M9 9v3a3 3 0 0 0 4 2M5 11a7 7 0 0 0 11 6M12 18v3M4 4l16 16',
  keypad: 'M6 5h.01M12 5h.01M18 5h.01M6 12h.01M12 12h.01M18 12h.01M6 19h.01M12 19h.01M18 19h.01',
  forward: 'M4 12h15M13 6l6 6-6 6',
  people: 'M9 11a3.5 3.5 0 1 0 0-7 3.5 3.5 0 0 0 0 7zM2 20c0-8 14-8 14 0M16 4a3.5 3.5 0 0 1 0 7M18 14c3 1 4 3 4 6',
  check: 'M5 12l5 5L19 7',
  coffee: 'M5 8h11v6a4 4 0 0 1-4 4H9a4 4 0 0 1-4-4zM16 9h2a2 2 0 0 1 0 5h-2M8 2v3M12 2v3M4 21h13',
  edit: 'M4 20l1-5L16 4l4 4L9 19zM14 6l4 4',
  power: 'M12 3v9M6 6a8.500 8.500 0 1 0 12 0',
  bell: 'M6 16V11a6 6 0 0 1 12 0v5l2 2H4zM10 21h4',
  talk: 'M4 5h16v11H11l-5 4v-4H4z',
  search: 'M11 4a7 7 0 1 0 0 14 7 7 0 0 0 0-14zM16 16l5 5',
  mail: 'M3 6h18v12H3zM3 7l9 7 9-7',
  mobile: 'M7 3h10v18H7zM11 18h2',
  attachment: 'M17 8v8a5 5 0 0 1-10 0V6.500a3.500 3.500 0 0 1 7 0V16a2 2 0 0 1-4 0V8',
  warning: 'M12 3l10 18H2zM12 10v5M12 18h.01',
  alarm: 'M8 2h8l6 6v8l-6 6H8l-6-6V8zM12 7v6M12 17h.01',
  more: 'M5 12h.01M12 12h.01M19 12h.01',
  fullScreen: 'M4 9V4h5M15 4h5v5M20 15v5h-5M9 20H4v-5',
  monitor: 'M3 5h18v12H3zM8 21h8',
  settings: 'M4 7h9M17 7h3M4 17h3M11 17h9M15 4v6M9 14v6',
  speaker: 'M4 9v6h4l5 4V5L8 9zM17 9c1.500 2 1.500 4 0 6',
  close: 'M6 6l12 12M18 6L6 18',
  plus: 'M12 5v14M5 12h14',
  trash: 'M4 7h16M9 7V4h6v3M6 7l1 13h10l1-13',
  up: 'M6 15l6-6 6 6',
  down: 'M6 9l6 6 6-6',
  arrowDown: 'M12 5v14M6 13l6 6 6-6',
  doubleDown: 'M6 5l6 6 6-6M6 13l6 6 6-6',
  left: 'M15 6l-6 6 6 6',
  right: 'M9 6l6 6-6 6',
  download: 'M12 4v11M7 11l5 5 5-5M5 20h14',
  upload: 'M12 16V5M7 9l5-5 5 5M5 20h14',
  record: 'M12 6a6 6 0 1 0 0 12 6 6 0 0 0 0-12zM12 11a1 1 0 1 0 0 2 1 1 0 0 0 0-2z',
  stop: 'M6 6h12v12H6z',
  microphone: 'M9 6a3 3 0 0 1 6 0v6a3 3 0 0 1-6 0zM5 11a7 7 0 0 0 14 0M12 18v3',
  headset: 'M4 14v-2a8 8 0 0 1 16 0v2M4 14h3v6H4zM17 14h3v6h-3z',
  clock: 'M12 3a9 9 0 1 0 0 18 9 9 0 0 0 0-18zM12 7v5l3 2',
  branch: 'M12 4v7M12 11l-7 5v4M12 11l7 5v4',
  globe: 'M12 3a9 9 0 1 0 0 18 9 9 0 0 0 0-18zM3 12h18M12 3c-5 5-5 13 0 18M12 3c5 5 5 13 0 18',
  voicemail: 'M6.5 9a3.5 3.5 0 1 0 0 7h11a3.5 3.5 0 1 0-3.5-3.5M6.5 9A3.5 3.5 0 0 1 10 12.5 3.5 3.5 0 0 1 6.5 16M14 12.5a3.5 3.5 0 0 0 3.5 3.5',
  help: 'M12 3a9 9 0 1 0 0 18 9 9 0 0 0 0-18zM9.5 9.500a2.500 2.500 0 1 1 3.500 2.300c-.7.3-1 .9-1 1.700M12 17h.01',
  lock: 'M5 11h14v9H5zM8 11V8a4 4 0 0 1 8 0v3',
  copy: 'M9 9h11v11H9zM5 15H4V4h11v1',
  undo: 'M9 5L4 10l5 5M4 10h10a5 5 0 0 1 0 10h-3',
  backspace: 'M9 5h12v14H9l-7-7zM12 9l6 6M18 9l-6 6',
  inbound: 'M18 6L6 18M6 9v9h9',
  outbound: 'M6 18L18 6M9 6h9v9',
};

export type IconName = keyof typeof ICONS;

/** A decorative icon, which screen readers ignore. */
export function Icon({ name }: { name: IconName }): VNode {
  return <svg class="icon" viewBox="0 0 24 24" aria-hidden="true"><path d={ICONS[name]} /></svg>;
}

import type { VNode } from 'preact';
import { encode } from 'uqr';

/** ISO/IEC 18004 requires a margin of four modules. */
const QUIET_ZONE = 4;

/** A QR code. It is black on white in every theme, because some scanners cannot read an inverted one. */
export default function QrCode({ text, label }: { text: string, label: string }): VNode {
  const { size, data } = encode(text, { border: QUIET_ZONE });
  const modules = data.flatMap((row, y) => row.map((isDark, x) => isDark ? `M${x} ${y}h1v1h-1z` : ''));
  return (
    <svg class="qr-code" role="img" aria-label={label} viewBox={`0 0 ${size} ${size}`} shape-rendering="crispEdges">
      <rect width={size} height={size} fill="white" />
      <path d={modules.join('')} fill="black" />
    </svg>
  );
}

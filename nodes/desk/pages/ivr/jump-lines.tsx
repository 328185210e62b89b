// Draws a line from each jump to its target, where the tree does not already connect them.
import type { VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';

/** With more jumps than this, only those of the selected step are drawn. */
const LINES_MAX = 8;
const LANE_WIDTH = 6;
/** The distance above a card at which a line approaches it. */
const CLEARANCE = 9;

function tracePaths(tree: HTMLElement, selected: number | undefined): string {
  const jumps = [...tree.querySelectorAll<HTMLElement>('[data-jump-to]')];
  const shown = jumps.length > LINES_MAX ? jumps.filter(({ dataset }) => [dataset['jumpFrom'], dataset['jumpTo']].includes(String(selected))) : jumps;
  const boxes = shown.length ? [...tree.querySelectorAll('.ivr-card, .ivr-chip')].map((node) => node.getBoundingClientRect()) : [];
  return shown.slice(0, LINES_MAX).map((jump, lane) => {
    // The target may be on another page.
    const to = tree.querySelector(`[data-step="${jump.dataset['jumpTo']}"]`)?.getBoundingClientRect();
    if (!to) return '';
    const [origin, from] = [tree.getBoundingClientRect(), jump.getBoundingClientRect()];
    // The line passes to the right of everything between its ends.
    const passed = boxes.filter((box) => box.bottom >= Math.min(from.top, to.top) && box.top <= Math.max(from.bottom, to.top));
    const [laneX, targetX, targetY] = [Math.max(...passed.map((box) => box.right)) - origin.left + (lane + 2) * LANE_WIDTH, to.right - origin.left - 24, to.top - origin.top];
    const start = `M${from.right - origin.left} ${from.top + from.height / 2 - origin.top}`;
    return `${start}H${laneX}V${targetY - CLEARANCE}H${targetX}V${targetY}m-4 -5l4 5l4 -5`;
  }).join('');
}

/** It must be a child of the tree, which it measures after each render and whenever its size changes. */
export function JumpLines({ selected }: { selected: number | undefined }): VNode {
  const svg = useRef<SVGSVGElement>(null);
  const [paths, setPaths] = useState('');
  useEffect(() => {
    const tree = svg.current?.parentElement;
    if (!tree) return undefined;
    const observer = new ResizeObserver(() => setPaths(tracePaths(tree, selected)));
    observer.observe(tree);
    return () => observer.disconnect();
  });
  return <svg ref={svg} class="ivr-jump-lines" aria-hidden="true"><path d={paths} /></svg>;
}

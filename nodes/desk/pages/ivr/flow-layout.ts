// Arranges the list of steps as a tree, in which the steps that a jump leads to hang from that jump.
import { continuesToNext, indexLabels, jumpLabels, textOf, type Action, type Step } from './flow-model.ts';

/** Deeper sequences are drawn below the tree, which limits its width. */
const DEPTH_MAX = 3;
/** A longer flow is drawn in pages, which keeps editing fast. */
export const PAGE_STEPS = 40;

/** Consecutive steps that can be entered from outside only by a jump, or by the start of the call. */
export interface Sequence {
  start: number;
  /** The index after the last step. */
  end: number;
  /** The step from which the sequence hangs. It is undefined for a root of the tree. */
  parent?: number;
}

export interface FlowLayout {
  /** The sequences that are not drawn inside another. The first one begins the flow. */
  roots: Sequence[];
  /** The sequence of each step. */
  sequences: Sequence[];
  /** The indexes of all steps in reading order, in which a step is followed by the steps that hang from it. */
  order: number[];
  labels: Map<string, number>;
  reachable: Set<number>;
}

/** `agentRequest` is the flow's action for callers who ask for an agent, which may be the only jump to a step. */
export function layOut(steps: readonly Step[], agentRequest?: Action): FlowLayout {
  const labels = indexLabels(steps);
  const agentTargets = jumpLabels(agentRequest).flatMap((label) => labels.get(label) ?? []);
  const targets = steps.map((step) => jumpLabels(step).flatMap((label) => labels.get(label) ?? []));
  const continues = steps.map(continuesToNext);
  const jumpedTo = new Set([...targets.flat(), ...agentTargets]);

  const sequences: Sequence[] = [];
  steps.forEach((_, index) => {
    const previous = sequences[index - 1];
    const sequence = previous && (continues[index - 1] || !jumpedTo.has(index)) ? previous : { start: index, end: index };
    sequence.end = index + 1;
    sequences.push(sequence);
  });

  // A breadth-first search hangs each sequence from the jump that is nearest to the start.
  const roots: Sequence[] = [];
  const depths = new Map<Sequence, number>();
  for (const root of sequences) {
    if (depths.has(root)) continue;
    roots.push(root);
    depths.set(root, 0);
    const queue = [root];
    for (const sequence of queue) {
      const depth = (depths.get(sequence) ?? 0) + 1;
      for (let index = sequence.start; index < sequence.end && depth <= DEPTH_MAX; index++) {
        for (const target of targets[index] ?? []) {
          const child = sequences[target];
          if (child?.start !== target || depths.has(child)) continue;
          child.parent = index;
          depths.set(child, depth);
          queue.push(child);
        }
      }
    }
  }

  const children = (index: number): Set<Sequence> => new Set(targets[index]?.flatMap((target) => sequenceAt(sequences, target, index) ?? []));
  const inReadingOrder = ({ start, end }: Sequence): number[] => (
    steps.slice(start, end).flatMap((_, offset) => [start + offset, ...[...children(start + offset)].flatMap(inReadingOrder)])
  );

  // A set also iterates over the items that are added during the iteration.
  const reachable = new Set(steps.length ? [0, ...agentTargets] : []);
  for (const index of reachable) {
    targets[index]?.forEach((target) => reachable.add(target));
    if (continues[index] && index + 1 < steps.length) reachable.add(index + 1);
  }
  return { roots, sequences, order: roots.flatMap(inReadingOrder), labels, reachable };
}

/** Returns the sequence that hangs from this jump action of step `index`, if there is one. */
export function childSequence(layout: FlowLayout, index: number, action: Step | undefined): Sequence | undefined {
  return sequenceAt(layout.sequences, layout.labels.get(textOf(action, 'jump')) ?? -1, index);
}

function sequenceAt(sequences: Sequence[], start: number, parent: number): Sequence | undefined {
  const sequence = sequences[start];
  return sequence?.start === start && sequence.parent === parent ? sequence : undefined;
}

/** Returns the number of the page that has step `index`, and the steps to draw: those of the page and those from which they hang. */
export function pageOf({ order, sequences }: FlowLayout, index: number): { page: number, shown: Set<number> } {
  const page = Math.floor(Math.max(0, order.indexOf(index)) / PAGE_STEPS);
  const shown = new Set(order.slice(page * PAGE_STEPS, (page + 1) * PAGE_STEPS));
  for (const step of shown) shown.add(sequences[step]?.parent ?? step);
  return { page, shown };
}

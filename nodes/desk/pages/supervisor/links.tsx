// Names in table cells: links to the pages of queues and agents, and lists that stay on one line.
import type { ComponentChildren, VNode } from 'preact';
import { sectionTitles } from '../shell/messages.ts';
import { routeTo } from '../shell/router.ts';
import { formatNumber } from '../ui/format.ts';
import { Icon } from '../ui/icon.tsx';
import { useNames } from '../ui/names.ts';
import { t } from './staffing-messages.ts';

/** The number of characters that a list shows by default before it counts its other items. */
const LIST_CHARS_MAX = 28;

/** The title is a tooltip too, because a very long one ends in an ellipsis. */
export function AgentLink({ name, title }: { name: string, title: string }): VNode | null {
  return name ? <a class="supervisor-name" href={routeTo(['supervisor', 'agents', name])} title={title}>{title}</a> : null;
}

export function QueueLink({ name, title }: { name: string, title?: string }): VNode | null {
  const names = useNames();
  const shown = title ?? names.queue(name);
  return name ? <a class="supervisor-name" href={routeTo(['supervisor', 'queues', name])} title={shown}>{shown}</a> : null;
}

export function BackLink(): VNode {
  return <a class="button" href={routeTo(['supervisor'])}><Icon name="left" />{sectionTitles.supervisor}</a>;
}

interface ShortListProps {
  labels: string[];
  /** Renders the item with this index, if it should not simply show its label. */
  render?: (index: number) => ComponentChildren;
  charsMax?: number;
}

/** Shows the first items of a list, and counts the others. */
export function ShortList({ labels, render, charsMax = LIST_CHARS_MAX }: ShortListProps): VNode {
  const shown = labels.filter((_label, index) => !index || labels.slice(0, index + 1).join(', ').length <= charsMax);
  const others = labels.slice(shown.length);
  return (
    <>
      {shown.map((label, index) => <span key={index}>{index > 0 && ', '}{render?.(index) ?? <span class="supervisor-name" title={label}>{label}</span>}</span>)}
      {others.length > 0 && <> <span class="badge" role="img" aria-label={t.more(formatNumber(others.length))} title={others.join(', ')}>+{formatNumber(others.length)}</span></>}
    </>
  );
}

export function QueueList({ queues }: { queues: string[] }): VNode {
  const names = useNames();
  return <ShortList labels={queues.map(names.queue)} render={(index) => <QueueLink name={queues[index] ?? ''} />} />;
}

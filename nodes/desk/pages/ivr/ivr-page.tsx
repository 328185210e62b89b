// The IVR section: `#ivr` lists the flows, and `#ivr/NAME` edits one. `#ivr/NAME?new=TITLE` begins a new flow, and
// `#ivr/NAME?step=3` opens a step.
import type { VNode } from 'preact';
import { useRoute } from '../shell/router.ts';
import { FlowList } from './flow-list.tsx';
import { FlowPage } from './flow-page.tsx';

export default function IvrPage(): VNode {
  const { path: [, name], query } = useRoute();
  return name ? <FlowPage key={name} name={name} newTitle={query.get('new') ?? undefined} openStep={Number(query.get('step')) || 0} /> : <FlowList />;
}

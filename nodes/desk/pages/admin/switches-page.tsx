// The Switch documents. Their states appear below the list, for users who may set switches but have no Supervisor page.
import type { VNode } from 'preact';
import { useRoute } from '../shell/router.ts';
import { Switches, useSwitches } from '../supervisor/switches.tsx';
import { DocumentPages } from './document-pages.tsx';

const BASE_PATH = ['configuration', 'switches'];

export function SwitchesPage(): VNode {
  const isList = useRoute().path.length === BASE_PATH.length;
  return <><DocumentPages kind="Switch" basePath={BASE_PATH} />{isList && <States />}</>;
}

function States(): VNode {
  return <Switches switches={useSwitches()} />;
}

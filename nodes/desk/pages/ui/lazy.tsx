import type { ComponentType, VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { Button } from './button.tsx';
import { common } from './messages.ts';

/** Browsers do not retry a failed import, so only a reload helps. */
function LoadFailure(): VNode {
  return <span class="error-box" role="alert"><span>{common.partFailed}</span><Button onClick={() => location.reload()}>{common.reload}</Button></span>;
}

/** Returns a component whose code is loaded when it is first shown. It shows nothing until then. */
export function lazy<Props extends object>(load: () => Promise<{ default: ComponentType<Props> }>): (props: Props) => VNode | null {
  let loaded: ComponentType<Props> | undefined;
  return function Lazy(props) {
    const [Component, setComponent] = useState(() => loaded);
    useEffect(() => void load().then((module) => setComponent(() => loaded = module.default), () => setComponent(() => LoadFailure)), []);
    return Component ? <Component {...props} /> : null;
  };
}

import type { ComponentType, VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';

/** Returns a component whose code is loaded when it is first shown. It shows nothing until then, and tries again when it is next shown. */
export function lazy<Props extends object>(load: () => Promise<{ default: ComponentType<Props> }>): (props: Props) => VNode | null {
  let loaded: ComponentType<Props> | undefined;
  return function Lazy(props) {
    const [Component, setComponent] = useState(() => loaded);
    useEffect(() => void load().then((module) => setComponent(() => loaded = module.default), () => undefined), []);
    return Component ? <Component {...props} /> : null;
  };
}

import type { VNode } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { Button, type ButtonProps } from './button.tsx';

export interface MenuItem {
  label: string;
  onSelect: () => unknown;
  danger?: boolean;
}

/** A button that opens a pop-up menu. `items` is called only while the menu is open, and may contain `false` for items that do not apply. */
export function MenuButton({ items, ...button }: ButtonProps & { items: () => (MenuItem | false | undefined)[] }): VNode {
  const [opener, setOpener] = useState<HTMLElement>();
  const menu = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    if (!opener || !menu.current) return;
    menu.current.showPopover();
    placeBeside(menu.current, opener);
    menu.current.querySelector('button')?.focus();
  }, [opener]);
  const select = (item: MenuItem): void => {
    menu.current?.hidePopover();
    opener?.focus();
    item.onSelect();
  };
  return (
    <>
      <Button {...button} aria-haspopup="true" aria-expanded={Boolean(opener)} onClick={(event) => setOpener(event.currentTarget)} />
      {opener && (
        <div ref={menu} class="menu" popover="auto" role="group" aria-label={button.label ?? opener.textContent ?? ''} onKeyDown={moveFocus}
          onToggle={(event) => event.newState === 'closed' && setOpener(undefined)}>
          {items().map((item) => item && <Button key={item.label} variant={item.danger ? 'danger' : undefined} onClick={() => select(item)}>{item.label}</Button>)}
        </div>
      )}
    </>
  );
}

function moveFocus(event: KeyboardEvent & { currentTarget: HTMLElement }): void {
  const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
  if (!step) return;
  event.preventDefault();
  const buttons = [...event.currentTarget.querySelectorAll('button')];
  buttons.at((buttons.findIndex((button) => button === document.activeElement) + step) % buttons.length)?.focus();
}

/** Places a pop-up below its opener, or above it if there is no room. */
export function placeBeside(menu: HTMLElement, opener: HTMLElement): void {
  const [anchor, size] = [opener.getBoundingClientRect(), menu.getBoundingClientRect()];
  const fitsBelow = anchor.bottom + 4 + size.height <= innerHeight;
  menu.style.left = `${Math.max(8, Math.min(anchor.left, innerWidth - size.width - 8))}px`;
  menu.style.top = `${fitsBelow ? anchor.bottom + 4 : Math.max(8, anchor.top - size.height - 4)}px`;
}

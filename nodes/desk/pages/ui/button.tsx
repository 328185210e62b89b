import type { ComponentProps, VNode } from 'preact';
import { Icon, type IconName } from './icon.tsx';
import { keyCombination } from './shortcuts.ts';

export type ButtonProps = Omit<ComponentProps<'button'>, 'class' | 'role'> & {
  icon?: IconName,
  variant?: 'primary' | 'success' | 'danger' | 'plain',
  /** What screen readers announce instead of the text. A button with only an icon needs it. */
  label?: string,
  /** The key of a keyboard shortcut that presses this button. */
  shortcut?: string,
  class?: string,
};

export function Button({ icon, variant, label, shortcut, class: className, children, ...rest }: ButtonProps): VNode {
  return (
    <button type="button" class={[variant, className].filter(Boolean).join(' ') || undefined} aria-label={label} title={label}
      data-key={shortcut} aria-keyshortcuts={shortcut && keyCombination(shortcut)} {...rest}>
      {icon && <Icon name={icon} />}
      {children !== undefined && <span>{children}</span>}
    </button>
  );
}

// Chooses one of many options by searching, as in the WAI-ARIA combobox pattern. The caller finds the options.
import type { VNode } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { ControlAttributes } from './field.tsx';
import { placeBeside } from './menu.tsx';
import { common } from './messages.ts';

export interface ComboboxOption {
  value: string;
  label: string;
  /** A second line, such as an agent's state. */
  detail?: string;
}

interface ComboboxProps extends ControlAttributes {
  /** The label of the chosen option. */
  chosenLabel: string;
  placeholder: string;
  /** The typed text, or undefined while the list is closed. */
  search: string | undefined;
  onSearch: (search: string | undefined) => void;
  options: readonly ComboboxOption[];
  /** Whether the options belong to the typed text, rather than to an earlier one. */
  isCurrent: boolean;
  /** The text below the options. */
  status: string;
  onChoose: (value: string) => void;
}

export function Combobox({ chosenLabel, placeholder, search, onSearch, options, isCurrent, status, onChoose, ...attributes }: ComboboxProps): VNode {
  const input = useRef<HTMLInputElement>(null);
  const popup = useRef<HTMLDivElement>(null);
  // Options can change their places while the list is open, so the active one is remembered by its value.
  const [activeValue, setActiveValue] = useState<string>();
  // Enter was pressed before the options for the typed text arrived.
  const [isEnterPending, setEnterPending] = useState(false);
  const isOpen = search !== undefined;
  const activeIndex = Math.max(0, options.findIndex((option) => option.value === activeValue));
  const active = options[activeIndex];
  const listId = `${attributes.id}-list`;

  function changeSearch(text: string | undefined): void {
    setActiveValue(undefined);
    setEnterPending(false);
    onSearch(text);
  }

  function choose(option: ComboboxOption | undefined): void {
    if (!option) return setEnterPending(false);
    changeSearch(undefined);
    onChoose(option.value);
  }

  function onKeyDown(event: KeyboardEvent): void {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (!step && !(isOpen && ['Enter', 'Escape'].includes(event.key))) return;
    // This also keeps the form from being submitted, and its dialog from closing.
    event.preventDefault();

    if (!isOpen) changeSearch('');
    else if (step) setActiveValue(options.at((activeIndex + step) % options.length)?.value);
    else if (event.key === 'Escape') changeSearch(undefined);
    else if (isCurrent) choose(active);
    else setEnterPending(true);
  }

  useLayoutEffect(() => {
    if (isEnterPending && isCurrent) choose(active);
    if (!popup.current || !input.current) return;
    popup.current.togglePopover(true);
    placeBeside(popup.current, input.current);
  });
  useLayoutEffect(() => popup.current?.querySelector('[aria-selected="true"]')?.scrollIntoView({ block: 'nearest' }), [activeValue]);

  return (
    <>
      <input {...attributes} ref={input} role="combobox" aria-autocomplete="list" aria-expanded={isOpen} aria-controls={isOpen ? listId : undefined}
        aria-activedescendant={isOpen && active ? `${listId}-${activeIndex}` : undefined} autocomplete="off" maxLength={200}
        value={search ?? chosenLabel} placeholder={isOpen ? common.typeToSearch : placeholder} onKeyDown={onKeyDown}
        onFocus={(event) => event.currentTarget.select()} onClick={() => isOpen || changeSearch('')} onBlur={() => changeSearch(undefined)}
        onInput={(event) => changeSearch(event.currentTarget.value)} />
      {isOpen && (
        // The focus stays in the field when an option is clicked.
        <div ref={popup} class="menu combobox-popup" popover="manual" onMouseDown={(event) => event.preventDefault()}>
          <ul id={listId} role="listbox" aria-label={common.searchResults} aria-busy={!isCurrent} tabIndex={-1}>
            {options.map((option, index) => (
              <li key={option.value} id={`${listId}-${index}`} role="option" aria-selected={option === active} onClick={() => choose(option)}>
                {option.label}{option.detail && <> <small>{option.detail}</small></>}
              </li>
            ))}
          </ul>
          <p class="muted" role="status">{status}</p>
        </div>
      )}
    </>
  );
}

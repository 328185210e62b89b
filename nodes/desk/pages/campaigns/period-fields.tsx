// The optional first and last day of a campaign's report or attempts.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { addDays, isDate } from '../ui/days.ts';
import { Field } from '../ui/field.tsx';
import { t } from './messages.ts';

interface Period {
  /** The days in the tenant's time zone. Each is empty if the period has no such limit. */
  first: string;
  last: string;
  request: { from: string, until: string };
  setFirst: (date: string) => void;
  setLast: (date: string) => void;
}

/** A date input reports the years 0002, 0020 and 0202 while the user types 2026. */
const completeDate = (text: string): string => isDate(text) && text >= '2000' && text < '9999' ? text : '';

export function usePeriod(): Period {
  const [first, setFirst] = useState('');
  const [last, setLast] = useState('');
  return { first, last, setFirst, setLast, request: { from: first, until: last && addDays(last, 1) } };
}

export function PeriodFields({ period: { setFirst, setLast } }: { period: Period }): VNode {
  return (
    <>
      <Field label={t.from}>{(attributes) => <input {...attributes} type="date" onChange={(event) => setFirst(completeDate(event.currentTarget.value))} />}</Field>
      <Field label={t.to}>{(attributes) => <input {...attributes} type="date" onChange={(event) => setLast(completeDate(event.currentTarget.value))} />}</Field>
    </>
  );
}

// The call history page: it searches ended calls by number, agent or time, and shows each call's timeline.
import { rpc } from './api.js';
import { callTimeline } from './call-timeline.js';
import { withErrorToast } from './dialogs.js';
import * as clock from './clock.js';
import * as days from './days.js';
import { button, el, setChildren, setText } from './dom.js';
import { table } from './table.js';
import { translate, w } from './i18n.js';

/** @typedef {import('../types').CallInfo} Info */

/** The maximum number of results, newest first. Users find older calls by choosing a day. */
const CALLS_MAX = 1000;
const NUMBER = /^\+?[\d\s()/.-]{3,}$/;
/** The debounce delay of the search field. */
const DEBOUNCE_MS = 300;

/**
 * @param {import('./app.js').PageContext} context
 * @returns {import('./app.js').View}
 */
export function callHistory({ centre, session }) {
  const timeline = el('section', { className: 'card', 'aria-label': w.story, 'aria-live': 'polite' }, el('h2', {}, w.story), el('p', { className: 'quiet' }, w.chooseContact));
  /** @type {import('./table.js').Column<Info>[]} */
  const columns = [
    { title: w.caller, value: (call) => call.caller || w.unknownCaller },
    { title: w.ended, value: (call) => call.ended_ms, render: (cell, call) => setChildren(cell, clock.timestamp(call.ended_ms)), figure: true },
    { title: w.number, value: (call) => call.number },
    { title: w.queue, value: (call) => centre.queues.get(call.queue)?.title || call.queue },
    { title: w.agent, value: (call) => centre.agents.get(call.agent)?.title || call.agent },
    { title: w.waited, value: (call) => call.waited_ms, render: (cell, call) => setChildren(cell, clock.duration(call.waited_ms)), figure: true },
    { title: w.outcome, value: (call) => translate(w.outcomes, call.outcome) },
  ];
  const found = table(w.views.contacts, (/** @type {Info} */ call) => call.call, columns, { by: 1, down: true }, (row) => (
    button('', () => showTimeline(row()), { icon: 'search', kind: 'plain', label: `${w.story}: ${row().caller}` })));
  const field = el('input', { type: 'search', placeholder: w.searchContacts, 'aria-label': w.searchContacts, autocomplete: 'off' });
  const zone = session.zone || 'UTC';
  const day = el('input', { type: 'date', max: days.date(clock.now(), zone), 'aria-label': w.day });
  const since = el('p', { className: 'quiet', role: 'status' });

  /** @param {Info} call */
  async function showTimeline(call) {
    const response = await withErrorToast(() => rpc('Admin/ExplainCall', { call: call.call }));
    if (!response) return;
    const agent = (/** @type {string} */ name) => centre.agents.get(name)?.title || name;
    const queue = (/** @type {string} */ name) => centre.queues.get(name)?.title || name;
    const lines = callTimeline(response.records, { w, agent, queue, duration: clock.duration });
    setChildren(timeline, el('h2', {}, call.caller || w.unknownCaller), el('ol', { className: 'story' }, ...lines.map(([at, text]) => (
      el('li', {}, el('time', { className: 'quiet' }, clock.timeWithSeconds(at)), el('span', {}, text))))));
    timeline.scrollIntoView({ block: 'nearest' });
  }

  /** @type {Info[]} */
  let known = [];
  /** The sequence number of the latest search. Responses to earlier searches are ignored. */
  let latestRequest = 0;
  /** Redraws the table, because agent and queue titles arrive with the live state. */
  const update = () => found.update(known);

  /** Runs the search. Numbers, agents, queues and days are searched in all CDRs; other text filters the loaded rows. */
  async function runSearch() {
    const [request, words] = [++latestRequest, field.value.trim()];
    const only = (/** @type {Map<string, { name: string, title: string }>} */ rows) => {
      const [all, word] = [[...rows.values()], words.toLowerCase()];
      const fit = all.filter((row) => word.length > 1 && `${row.name} ${row.title}`.toLowerCase().includes(word));
      return (fit.length === 1 ? fit[0] : fit.find((row) => [row.name, row.title].some((name) => name.toLowerCase() === word)))?.name;
    };
    const [agent, queue] = [only(centre.agents), only(centre.queues)];
    const filter = NUMBER.test(words) ? { caller: words } : agent ? { agent } : queue ? { queue } : undefined;
    const span = day.value ? { from_ms: days.midnight(day.value, zone), until_ms: days.midnight(days.shift(day.value, 1), zone) } : {};
    /** @type {Info[]} */
    const calls = [];
    setText(since, w.searching);
    // Each response covers part of the records and returns a cursor for the next part.
    for (let search = {}; search;) {
      const response = await withErrorToast(() => rpc('Admin/ListCalls', { ended: true, limit: CALLS_MAX, search, ...span, ...filter }));
      if (request !== latestRequest) return;
      calls.push(...response?.calls ?? []);
      known = calls;
      found.search(filter ? '' : words);
      update();
      search = calls.length < CALLS_MAX && response?.rest;
      if (!search) setText(since, response?.since_ms ? `${w.contactsSince} ${clock.timestamp(response.since_ms)}` : '');
    }
  }

  /** @type {number | undefined} */
  let pause;
  field.addEventListener('input', () => {
    clearTimeout(pause);
    pause = window.setTimeout(runSearch, DEBOUNCE_MS);
  });
  day.addEventListener('change', runSearch);
  runSearch();
  return {
    node: el('div', { className: 'lead' }, el('header', {}, el('h1', { className: 'unseen' }, w.views.contacts), field, day, since), el('div', { className: 'two' }, found.node, timeline)),
    update,
    end() {
      clearTimeout(pause);
      latestRequest += 1;
    },
  };
}

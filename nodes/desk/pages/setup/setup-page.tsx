// The guided setup, which leads an admin from an empty centre to the first answered call. Each step is at `#setup/STEP`.
import type { ComponentType, VNode } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { rpc } from '../api/client.ts';
import { loadPage } from '../config/documents.ts';
import { useApp } from '../shell/app-context.ts';
import { sectionTitles } from '../shell/messages.ts';
import { navigate, replaceRoute, routeTo, useRoute } from '../shell/router.ts';
import { QueryResult } from '../ui/errors.tsx';
import { useQuery, useRefresh } from '../ui/hooks.ts';
import { Icon } from '../ui/icon.tsx';
import { stepIntroductions, stepTitles, t } from './messages.ts';
import { STEPS, chooseDocuments, doneSteps, type Setup, type Step } from './progress.ts';
import { HoursStep, LocationStep, NumberStep, QueueStep } from './routing-steps.tsx';
import type { StepProps } from './step-form.tsx';
import { REFRESH_INTERVAL_MS, TestStep } from './test-step.tsx';
import { TrunkStep } from './trunk-step.tsx';
import { UsersStep } from './users-step.tsx';

/** The form of each step, and the page that has all documents and settings of its kind. */
const PAGES: Record<Step, [View: ComponentType<StepProps>, allSettings?: string[]]> = {
  location: [LocationStep, ['configuration', 'centres']],
  trunk: [TrunkStep, ['configuration', 'trunks']],
  number: [NumberStep, ['configuration', 'numbers']],
  hours: [HoursStep, ['configuration', 'schedules']],
  queue: [QueueStep, ['configuration', 'queues']],
  users: [UsersStep, ['users']],
  test: [TestStep],
};

async function loadSetup(managesTrunks: boolean): Promise<Setup> {
  const kinds = ['Centre', 'Number', 'Schedule', 'Queue', ...managesTrunks ? ['Trunk'] : []];
  const [{ queues }, ...pages] = await Promise.all([rpc('Admin/ListQueues'), ...kinds.map((kind) => loadPage(kind, { search: '' }))]);
  const setup = chooseDocuments(pages.flatMap((page) => page.documents));
  return { ...setup, queueState: queues.find(({ name }) => name === setup.queue?.name) };
}

export default function SetupPage(): VNode {
  const [{ session }, [, wanted]] = [useApp(), useRoute().path];
  const [step, managesTrunks] = [STEPS.find((known) => known === wanted), !session.tenant];
  // Each step starts from what the previous one has saved.
  const query = useQuery(() => loadSetup(managesTrunks), [managesTrunks, step]);
  useRefresh({ ...query, isLoading: query.isLoading || step !== 'test' }, REFRESH_INTERVAL_MS);
  const latest = useRef<Setup>({});
  latest.current = query.data ?? latest.current;
  const done = doneSteps(latest.current, managesTrunks);

  const firstOpen = !step && query.data && (STEPS.find((other) => !done[other]) ?? 'test');
  useLayoutEffect(() => { if (firstOpen) replaceRoute(routeTo(['setup', firstOpen])); }, [firstOpen]);
  // The button that led here has disappeared, so keyboard users continue at the heading.
  const heading = useRef<HTMLHeadingElement>(null);
  useLayoutEffect(() => heading.current?.focus(), [step]);

  const [View, allSettings] = step ? PAGES[step] : [];
  const onNext = (): void => navigate(routeTo(['setup', STEPS[STEPS.findIndex((other) => other === step) + 1] ?? 'test']));
  return (
    <div class="page setup-page">
      <div class="page-header">
        <h1>{sectionTitles.setup}</h1>
        <span class="muted">{t.progress(STEPS.filter((other) => done[other]).length, STEPS.length)}</span>
      </div>
      <nav aria-label={t.steps}>
        <ol>
          {STEPS.map((other, index) => (
            <li key={other}>
              <a href={routeTo(['setup', other])} aria-current={other === step ? 'step' : undefined}>
                <span class="setup-marker" data-done={done[other]} aria-hidden="true">{done[other] ? <Icon name="check" /> : index + 1}</span>
                <span class="setup-title">{stepTitles[other]}</span>
                {done[other] && <span class="visually-hidden">{t.done}</span>}
              </a>
            </li>
          ))}
        </ol>
      </nav>
      <div class="card setup-step">
        {step && (
          <header>
            <h2 ref={heading} tabIndex={-1}>{stepTitles[step]}</h2>
            {allSettings && (managesTrunks || step !== 'trunk') && <a href={routeTo(allSettings)}>{t.allSettings}</a>}
            <p class="muted">{stepIntroductions[step]}</p>
          </header>
        )}
        <QueryResult query={query}>{(setup) => View && <View setup={setup} onNext={onNext} onChanged={query.reload} />}</QueryResult>
      </div>
    </div>
  );
}

// The Quality section: the tabs `#quality/to-do`, `#quality/done` and `#quality/scores`, and one evaluation at `#quality/ID`.
import type { VNode } from 'preact';
import { useRef } from 'preact/hooks';
import { DemoNotice } from '../contacts/demo-notice.tsx';
import { useApp } from '../shell/app-context.ts';
import { routeTo, useRoute } from '../shell/router.ts';
import { EvaluationList } from './evaluation-list.tsx';
import { EvaluationPage } from './evaluation-page.tsx';
import { t } from './messages.ts';
import { ScoreReport } from './score-report.tsx';

export default function QualityPage(): VNode {
  const [{ session }, { path: [, wanted = ''], query }] = [useApp(), useRoute()];
  const listRoute = useRef(routeTo(['quality']));
  if (/^\d{1,15}$/.test(wanted)) return <EvaluationPage key={wanted} id={Number(wanted)} backRoute={listRoute.current} />;

  const tabs = Object.entries(session.role === 'agent' ? { done: t.myResults, scores: t.scores } : { 'to-do': t.toDo, done: t.done, scores: t.scores });
  const [current = ''] = tabs.find(([id]) => id === wanted) ?? tabs[0] ?? [];
  listRoute.current = routeTo(['quality', current], Object.fromEntries(query));
  return (
    <div class="page">
      <div class="page-header">
        <h1>{t.quality}</h1>
        <nav class="tabs" aria-label={t.quality}>
          {tabs.map(([id, title]) => <a key={id} href={routeTo(['quality', id])} aria-current={id === current ? 'page' : undefined}>{title}</a>)}
        </nav>
      </div>
      <DemoNotice />
      {current === 'scores' ? <ScoreReport /> : <EvaluationList key={current} isOpen={current === 'to-do'} />}
    </div>
  );
}

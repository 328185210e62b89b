// The Configuration section: an overview, and a page for each kind of setting.
import type { ComponentType, VNode } from 'preact';
import { useLayoutEffect } from 'preact/hooks';
import { useApp } from '../shell/app-context.ts';
import { replaceRoute, routeTo, useRoute } from '../shell/router.ts';
import { Icon } from '../ui/icon.tsx';
import { ApplyYamlPage } from './apply-yaml-page.tsx';
import { CentreSettingsPage, DispositionsPage, RecordingPolicyPage } from './centre-pages.tsx';
import { InboxForm, QueueForm } from './channel-forms.tsx';
import type { DocumentFormProps } from './document-form.tsx';
import { DocumentPages } from './document-pages.tsx';
import { LoginPage } from './login-page.tsx';
import { t } from './messages.ts';
import { isPageOffered } from './offered-pages.ts';
import { PromptForm } from './prompt-form.tsx';
import { RetentionPage } from './retention-page.tsx';
import { RoleForm } from './role-form.tsx';
import { GroupForm } from './scim-documents.tsx';
import { ScimPage } from './scim-page.tsx';
import { SmsProviderForm } from './sms-provider-form.tsx';
import { SwitchesPage } from './switches-page.tsx';
import { TableForm } from './table-form.tsx';
import { TenantsPage } from './tenant-form.tsx';
import { groupTitles, pageSummaries, pageTitles } from './titles.ts';
import { TokensPage } from './tokens-page.tsx';
import { TrunkForm } from './trunk-form.tsx';
import { VersionHistory } from './version-history.tsx';
import { WebhookForm } from './webhook-form.tsx';

type Page = {
  id: keyof typeof pageSummaries,
} & ({ kind: string, Form?: ComponentType<DocumentFormProps> } | { View: ComponentType });

const GROUPS: [title: string, pages: Page[]][] = [
  [groupTitles.routing, [
    { id: 'numbers', kind: 'Number' }, { id: 'queues', kind: 'Queue', Form: QueueForm }, { id: 'schedules', kind: 'Schedule' }, { id: 'calendars', kind: 'Calendar' },
    { id: 'prompts', kind: 'Prompt', Form: PromptForm }, { id: 'callers', kind: 'Caller' }, { id: 'regions', kind: 'Region' }, { id: 'destinations', kind: 'Destination' },
    { id: 'tables', kind: 'Table', Form: TableForm }, { id: 'switches', View: SwitchesPage },
  ]],
  [groupTitles.agents, [
    { id: 'teams', kind: 'Team' }, { id: 'routing-profiles', kind: 'RoutingProfile' }, { id: 'groups', kind: 'Group', Form: GroupForm }, { id: 'skills', kind: 'Skill' },
    { id: 'dispositions', View: DispositionsPage }, { id: 'forwardings', kind: 'Forwarding' }, { id: 'sites', kind: 'Site' },
  ]],
  [groupTitles.quality, [
    { id: 'recording', View: RecordingPolicyPage }, { id: 'retention', View: RetentionPage },
    { id: 'categories', kind: 'Category' }, { id: 'evaluation-forms', kind: 'EvaluationForm' },
    { id: 'sampling-rules', kind: 'SamplingRule' }, { id: 'reports', kind: 'Report' },
  ]],
  [groupTitles.conversations, [
    { id: 'inboxes', kind: 'Inbox', Form: InboxForm }, { id: 'saved-replies', kind: 'SavedReply' },
    { id: 'sms-providers', kind: 'SmsProvider', Form: SmsProviderForm }, { id: 'sms-templates', kind: 'SmsTemplate' },
  ]],
  [groupTitles.system, [
    { id: 'centres', View: CentreSettingsPage }, { id: 'trunks', kind: 'Trunk', Form: TrunkForm }, { id: 'webhooks', kind: 'Webhook', Form: WebhookForm },
    { id: 'units', kind: 'Unit' }, { id: 'roles', kind: 'Role', Form: RoleForm }, { id: 'tenants', View: TenantsPage },
    { id: 'login', View: LoginPage }, { id: 'scim', View: ScimPage }, { id: 'tokens', View: TokensPage }, { id: 'yaml', View: ApplyYamlPage }, { id: 'versions', View: VersionHistory },
  ]],
];

/** The kinds that have sections of their own. */
const OTHER_SECTIONS = new Map([['flows', 'ivr'], ['agents', 'users'], ['campaigns', 'campaigns']]);

export default function ConfigurationPage(): VNode {
  const [{ session }, [, id = '', ...rest]] = [useApp(), useRoute().path];
  const otherSection = OTHER_SECTIONS.get(id);
  const redirect = otherSection && routeTo([otherSection, ...rest]);
  useLayoutEffect(() => { if (redirect) replaceRoute(redirect); }, [redirect]);
  const groups = GROUPS.map(([title, pages]) => ({ title, pages: pages.filter((page) => isPageOffered(page.id, session)) })).filter(({ pages }) => pages.length > 0);
  const current = groups.flatMap(({ pages }) => pages).find((page) => page.id === id);
  const navigation = (
    <nav class={current ? 'admin-navigation' : 'admin-overview'} aria-label={t.configuration}>
      {groups.map(({ title, pages }) => (
        <div key={title} class={current ? undefined : 'card'}>
          <h2>{title}</h2>
          <ul>
            {pages.map((page) => (
              <li key={page.id}>
                <a href={routeTo(['configuration', page.id])} aria-current={page === current ? 'page' : undefined}>{pageTitles[page.id]}</a>
                {!current && <p class="muted">{pageSummaries[page.id]}</p>}
              </li>
            ))}
          </ul>
        </div>
      ))}
    </nav>
  );
  if (!current) return <div class="page"><h1>{t.configuration}</h1>{navigation}</div>;
  return (
    <div class="page admin-configuration">
      {navigation}
      <div class="stack">
        {!rest.length && <a class="admin-back admin-narrow-only" href={routeTo(['configuration'])}><Icon name="left" />{t.configuration}</a>}
        {'View' in current ? <current.View /> : <DocumentPages kind={current.kind} basePath={['configuration', current.id]} Form={current.Form} />}
      </div>
    </div>
  );
}

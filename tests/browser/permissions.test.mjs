// Tests what the pages offer to roles for business units and to custom roles.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isPageOffered } from '../../nodes/desk/pages/admin/offered-pages.ts';
import { can } from '../../nodes/desk/pages/api/client.ts';
import { canChange } from '../../nodes/desk/pages/config/permissions.ts';
import { byKey, withUnitOfFlow } from '../../nodes/desk/pages/ivr/flow-documents.ts';
import { copyFlow } from '../../nodes/desk/pages/ivr/flow-templates.ts';
import { isTeamSupervisor } from '../../nodes/desk/pages/supervisor/permissions.ts';

/** @typedef {import('../../nodes/desk/pages/api/types.ts').Session} Session */

/** Like a desk server of the previous release, it omits `role_units` and `scopes` by default. @param {Partial<Session>} fields */
const admin = (fields = {}) => /** @type {Session} */ ({ role: 'admin', tenant: '', cluster_version: 16, ...fields });
const unitAdmin = admin({ role_units: ['claims'] });

test('a method needs its role, one of its scopes, and to be open to units and tenants', () => {
  assert.ok(can(admin(), 'AuditLog/ListAuditEntries') && !can(unitAdmin, 'AuditLog/ListAuditEntries') && can(unitAdmin, 'Admin/Apply'));
  assert.ok(can(admin(), 'Tenants/DeleteTenant') && !can(admin({ tenant: 'acme' }), 'Tenants/DeleteTenant'));
  assert.ok(can(admin({ scopes: ['calls'] }), 'Admin/ListCalls') && !can(admin({ scopes: ['calls:read'] }), 'Admin/HangUpCall'));
  // The server sends one empty scope for a custom role that does not exist.
  for (const scopes of [['users'], ['']]) assert.ok(can(admin({ scopes }), 'Desk/ChangePassword') && !can(admin({ scopes }), 'Tokens/CreateToken'));
});

test('a unit changes its own documents, but no shared ones and no user with wider rights', () => {
  /** @param {string} kind @param {object} fields */
  const changes = (kind, fields) => canChange(unitAdmin, kind, { kind, name: 'a', ...fields });
  assert.deepEqual([changes('Skill', { unit: 'claims' }), changes('Skill', {}), canChange(unitAdmin, 'Skill'), canChange(unitAdmin, 'Unit')], [true, false, true, false]);
  const users = [{ team: 'red' }, { role: 'admin', unit: 'claims' }, { role: 'admin', team: 'red' }, { role: 'viewer', unit: 'claims', role_units: ['claims', 'sales'] }];
  assert.deepEqual(users.map((user) => changes('Agent', user)), [true, true, false, false]);
});

test('configuration pages follow the units and the scopes', () => {
  /** @param {Session} session */
  const offered = (session) => ['queues', 'teams', 'roles', 'recording', 'webhooks', 'login', 'tokens', 'versions'].filter((id) => isPageOffered(id, session));
  assert.deepEqual(offered(unitAdmin), ['queues', 'teams', 'tokens', 'versions']);
  assert.deepEqual(offered(admin({ scopes: ['users'] })), ['teams', 'roles', 'tokens']);
  assert.deepEqual(['Team', 'Role', 'Queue'].filter((kind) => canChange(admin({ scopes: ['users', 'config:read'] }), kind)), ['Team']);
});

test('a role for a whole unit is not that of a team supervisor', () => {
  assert.deepEqual([[], ['red'], ['red', 'claims (no team)']].map((teams) => isTeamSupervisor(admin({ supervised_teams: teams }))), [false, true, false]);
});

test('the new documents of a flow and its copies are in its unit', () => {
  const [flow, shared] = [{ kind: 'Flow', name: 'f', unit: 'claims', steps: [{ say: 'shared' }] }, { kind: 'Prompt', name: 'shared' }];
  const documents = withUnitOfFlow('f', byKey([flow, shared, { kind: 'Prompt', name: 'new' }]), byKey([shared]));
  assert.deepEqual([...documents.values()].map((document) => document['unit']), ['claims', undefined, 'claims']);
  assert.deepEqual(copyFlow('f', documents, 'g', 'G').map((document) => document['unit']), ['claims', 'claims']);
});

test('the scope tables opens only tables and switches, which the scope config changes too', () => {
  const manager = admin({ role: 'operator', scopes: ['tables'] });
  assert.deepEqual(['tables', 'switches', 'queues', 'centres', 'yaml', 'versions', 'retention'].filter((id) => isPageOffered(id, manager)), ['tables', 'switches']);
  assert.deepEqual([['tables'], ['config'], ['tables:read'], ['users']].map((scopes) => canChange(admin({ scopes }), 'Table')), [true, true, false, false]);
});

// Tests the logic behind sites, destinations, toll fraud limits and carrier settings, which need cluster version 16.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isPageOffered } from '../../nodes/desk/pages/admin/offered-pages.ts';
import { hasFailedVerification } from '../../nodes/desk/pages/agent/call-details.ts';
import { findTargets } from '../../nodes/desk/pages/agent/dial-targets.ts';
import { newCentre, withUsualDenyList } from '../../nodes/desk/pages/config/new-centre.ts';
import { offeredFields } from '../../nodes/desk/pages/config/offered-fields.ts';
import { fieldsOf } from '../../nodes/desk/pages/config/schema.ts';
import { needsPasswordAgain, requestedRealm, withRealm, withUsualLogin } from '../../nodes/desk/pages/setup/trunk-fields.ts';

/** @type {(version: number) => any} */
const sessionAt = (version) => ({ name: 'anna', role: 'admin', tenant: '', cluster_version: version, queues: { sales: 'Sales' }, destinations: { 'old-ivr': 'Old IVR', interpreter: '' } });

test('nothing is offered before the upgrade is finished', () => {
  /** @param {number} version */
  const offered = (version) => {
    const fields = ['Agent', 'Centre', 'Trunk'].flatMap((kind) => offeredFields(fieldsOf(kind), sessionAt(version)));
    const words = JSON.stringify(fields.map(({ key, value }) => [key, value]));
    return [...['site', 'calls_out_deny', 'profile', 'send_headers', 'international-digits'].map((word) => words.includes(`"${word}"`)), isPageOffered('sites', sessionAt(version))];
  };
  assert.ok(offered(16).every(Boolean));
  assert.ok(!offered(15).some(Boolean));
  assert.deepEqual(newCentre(sessionAt(15)), { name: 'main', restrict_transfers: true });
  assert.deepEqual(findTargets('old', undefined, sessionAt(15), []), []);
});

test('the directory lists destinations by title, and sends their names as numbers', () => {
  assert.deepEqual(findTargets('', 'transfer', sessionAt(16), []).map(({ title }) => title), ['Sales', 'interpreter', 'Old IVR']);
  assert.deepEqual(findTargets('old i', undefined, sessionAt(16), []).map(({ kind, target, address }) => [kind, target, address]), [['destination', { number: 'old-ivr' }, 'old-ivr']]);
});

test('the deny list of a new centre follows its country, unless the user has changed the list', () => {
  const centre = { kind: 'Centre', name: '', ...newCentre(sessionAt(16)) };
  assert.deepEqual(centre, { kind: 'Centre', name: 'main', restrict_transfers: true, calls_out_deny: ['premium'], external_call_minutes_max: 240, external_parties_max: 20 });

  const canadian = withUsualDenyList(undefined, centre, { ...centre, country: 'ca' });
  assert.deepEqual(canadian['calls_out_deny'], ['premium', 'caribbean']);
  assert.deepEqual(withUsualDenyList(undefined, canadian, { ...canadian, country: 'JM' })['calls_out_deny'], ['premium']);
  assert.deepEqual(withUsualDenyList(canadian, canadian, { ...canadian, country: 'JM' })['calls_out_deny'], ['premium', 'caribbean']);

  const edited = { ...centre, calls_out_deny: ['+1900'] };
  assert.deepEqual(withUsualDenyList(undefined, edited, { ...edited, country: 'US' })['calls_out_deny'], ['+1900']);
});

test('using the realm of the carrier requires the password again', () => {
  assert.equal(requestedRealm('the trunk is not registered, because the registrar asks for a login in the realm `asterisk`, which the trunk does not have'), 'asterisk');
  assert.equal(requestedRealm('the registrar answered 403'), undefined);

  const login = { user: 'u', realm: 'sip.example.net', ha1_md5: 'a', ha1_sha256: 'b' };
  const stored = { kind: 'Trunk', name: 'carrier', hosts: [{ host: 'sip.example.net' }], login, registration: { aor: 'sip:u@sip.example.net' } };
  const draft = withUsualLogin(stored, withRealm(stored, 'asterisk'));
  assert.deepEqual(draft, { ...stored, login: { user: 'u', realm: 'asterisk' } });
  assert.deepEqual([stored, draft, { ...draft, login: { realm: 'asterisk', password: 'p' } }].map((trunk) => needsPasswordAgain(stored, trunk)), [false, true, false]);
});

test('only a failed verification of the caller ID raises a warning', () => {
  const results = ['failed', 'passed', 'none'].map((result) => hasFailedVerification(/** @type {any} */ ({ kept: [`caller-verification=${result}`] })));
  assert.deepEqual(results, [true, false, false]);
});

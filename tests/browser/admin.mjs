// Administers a contact centre through the forms. The argument is a reserved port for a trunk, or `many-users` to measure the list of
// 10,000 users instead.
import assert from 'node:assert/strict';
import { assertAccessible, assertNoOverflow } from './accessible.mjs';
import { launchWithTone, logIn, runScenario, visit, waitVisible } from './people.mjs';

/** @typedef {import('playwright-core').Page} Page */

const [address = '', argument] = process.argv.slice(2);
const HOSTILE_TITLE = '=1+1 <b>Übel</b>';
const INPUT_TO_PAINT_MS_MAX = 200;

/** @param {Page | import('playwright-core').Locator} scope @param {string} name */
const press = (scope, name) => scope.getByRole('button', { name, exact: true }).click();
/** @param {Page | import('playwright-core').Locator} scope @param {string} label */
const field = (scope, label) => scope.getByLabel(label, { exact: true });
/** @param {Page} page @param {string} route */
const go = (page, route) => page.goto(`${address}/#${route}`);

/** Reads a stored document. @param {Page} page @param {string} path @returns {Promise<Record<string, any>>} */
const stored = (page, path) => page.evaluate(async (url) => (await fetch(url)).json(), `/api/v1/config/${path}`);

/** Changes a stored document, as another user would. @param {Page} page @param {string} path @param {object} fields */
async function changeElsewhere(page, path, fields) {
  const body = JSON.stringify({ ...await stored(page, path), ...fields });
  const response = await page.request.put(`${address}/api/v1/config/${path}`, { data: body, headers: { origin: address, 'content-type': 'application/json' } });
  assert.ok(response.ok(), await response.text());
}

/** Performs the step that saves, and dismisses the confirmation. @param {Page} page @param {() => Promise<void>} [step] */
async function save(page, step = () => press(page, 'Save')) {
  await step();
  await press(page.locator('.toasts p').filter({ hasText: /Saved as version \d+/ }), 'Close');
}

/** Waits until a field is invalid and is described by an error. @param {Page} page @param {string} label @param {string} message */
async function assertErrorAt(page, label, message) {
  const input = field(page, label).and(page.locator('[aria-invalid="true"]'));
  await waitVisible(page.locator(`#${await input.getAttribute('id')}-error`).getByText(message));
}

/** Checks a page from its top, because axe counts a field behind the sticky header as too small. @param {Page} page @param {string} label */
async function checkPage(page, label) {
  await page.evaluate('scrollTo(0, 0)');
  await assertAccessible(page, label);
}

/** @param {Page} page */
async function addUser(page) {
  await page.getByRole('link', { name: 'Users' }).click();
  await press(page, 'Add user');
  // These labels are deliberately not matched exactly: no other label may contain them.
  await page.getByLabel('Name').fill(HOSTILE_TITLE);
  await field(page, 'Login').fill('petra');
  await page.getByLabel('Password').fill('1');
  await press(page, 'Save');
  await assertErrorAt(page, 'Password', '8');
  await page.getByLabel('Password').fill('nina-secret');
  await press(page, 'Save');
  await assertErrorAt(page, 'Login', 'already in use');
  assert.equal((await stored(page, 'agents/petra'))['role'], 'supervisor', 'adding must not replace a user');
  await field(page, 'Login').fill('Petra');
  await press(page, 'Save');
  await assertErrorAt(page, 'Login', 'upper and lower case');
  await field(page, 'Login').fill('nina');
  await field(page, 'Extension').fill('21');
  await press(page, 'Add: Queues');
  await field(page, 'Queue').selectOption('sales');
  await press(page, 'Add: Skills');
  await field(page, 'Skill').selectOption('english');
  await field(page, 'Level (1–100)').fill('80');
  await press(page, 'Save');
  await assertErrorAt(page, 'Extension', 'already used by petra');
  await checkPage(page, 'admin-user');
  await field(page, 'Extension').fill('022');
  await save(page);
  await waitVisible(page.getByRole('row', { name: /nina/ }).getByText(HOSTILE_TITLE));
  const { queues, skills, extension, ha1_md5: digest } = await stored(page, 'agents/nina');
  assert.deepEqual([queues, skills, extension, digest], [[{ name: 'sales' }], { english: 80 }, '022', undefined]);
}

/** @param {Page} page */
async function editSeveralUsers(page) {
  await field(page, `Select: ${HOSTILE_TITLE}`).check();
  await field(page, 'Select: petra').check();
  await checkPage(page, 'admin-users');
  await press(page, 'Edit selected');
  const dialog = page.getByRole('dialog');
  await field(dialog, 'Field').selectOption('queues');
  await press(dialog, 'Add: Queues');
  await field(dialog, 'Queue').selectOption('support');
  await save(page, () => press(dialog, 'Save'));
  assert.deepEqual((await stored(page, 'agents/nina'))['queues'], [{ name: 'sales' }, { name: 'support' }]);
  await page.getByRole('searchbox').fill('übel supervisor');
  await waitVisible(page.getByText('1 in total'));
}

/** @param {Page} page */
async function setBusinessHours(page) {
  await go(page, 'configuration');
  await page.getByRole('link', { name: 'Business hours' }).click();
  await press(page, 'Add business hours');
  await field(page, 'Name').fill('Office');
  await field(page, 'Until').fill('18:30');
  await press(page, 'Sat');
  await field(page, 'Date').fill('2030-12-24');
  await press(page, 'Add date');
  await field(page, 'Add movable holiday').selectOption('good-friday');
  await checkPage(page, 'admin-hours');
  await save(page);
  const { hours, dates } = await stored(page, 'schedules/office');
  assert.deepEqual([hours, dates], ['mon-sat 09:00-18:30', { '12-24': 'closed', 'good-friday': 'closed' }]);

  await go(page, 'configuration/queues/support');
  await field(page, 'Business hours').selectOption('office');
  await field(page, 'Outside business hours').selectOption('voicemail');
  await field(page, 'Queue').selectOption('support');
  await page.getByRole('link', { name: 'Regions' }).click();
  await press(page.getByRole('dialog'), 'Keep editing');
  await page.getByText('While callers wait').click();
  await checkPage(page, 'admin-queue');
  await save(page);
  const queue = await stored(page, 'queues/support');
  assert.deepEqual([queue['closed'], queue['keys']], [{ voicemail: { queue: 'support' } }, { '#': 'hang-up', 1: { voicemail: { queue: 'support' } } }]);

  await go(page, 'configuration/schedules/office');
  await waitVisible(page.getByRole('heading', { name: 'Business hours: Office' }));
  await press(page, 'Delete');
  await waitVisible(page.getByRole('dialog').getByText(`Queue ${HOSTILE_TITLE}, Business hours: “Office” is still in use`));
  await press(page.getByRole('dialog'), 'Close');
}

/** @param {Page} page */
async function deriveIdentifiers(page) {
  for (const [title = '', name] of [['Büro Süd', 'buero-sued'], ['Büro Süd', 'buero-sued-2'], ['Служба поддержки', 'sluzhba-podderzhki']]) {
    await go(page, 'configuration/teams/~new');
    await field(page, 'Name').fill(title);
    if (name === 'buero-sued-2') await press(page, 'Save');
    await save(page, () => press(page, name === 'buero-sued-2' ? 'Use the name anyway' : 'Save'));
    await page.waitForURL(`**/teams/${name}`);
  }
  await press(page, 'Add: Queues');
  await field(page, 'Queue').selectOption({ label: 'Sales' });
  await press(page, 'Preview changes');
  await waitVisible(page.getByText('Queues: Not set → Sales'));
  await save(page);
  await go(page, 'configuration/teams');
  await waitVisible(page.getByRole('row', { name: /Служба поддержки Sales$/ }));

  await go(page, 'configuration/evaluation-forms/~new');
  await press(page, 'Save');
  await assertErrorAt(page, 'Name', 'required');
  await field(page, 'Name').fill('Customer call');
  await page.getByText('Advanced').first().click();
  await field(page, 'Identifier').fill('calls');
  await field(page, 'Text').first().fill('Opening');
  await field(page, 'Text').last().fill('Did the agent greet?');
  await checkPage(page, 'admin-evaluation-form');
  await save(page);
  const [{ name, questions }] = (await stored(page, 'evaluation-forms/calls'))['sections'];
  assert.deepEqual([name, questions[0].name], ['opening', 'did-the-agent-greet']);
}

/** @param {Page} page */
async function editAtTheSameTime(page) {
  await go(page, 'configuration/queues/sales');
  await field(page, 'Ring time (seconds)').fill('25');
  await field(page, 'Wrap-up time (seconds)').fill('30');
  await changeElsewhere(page, 'queues/sales', { wrap_up_seconds: 40, script: 'Ask first.' });
  await press(page, 'Save');
  await page.getByRole('group', { name: 'Wrap-up time (seconds)' }).getByLabel('Their value').check();
  assert.equal(await page.getByRole('dialog').getByRole('group').count(), 1, 'only the field that both changed is a conflict');
  await save(page, () => press(page, 'Continue'));
  const queue = await stored(page, 'queues/sales');
  assert.deepEqual([queue['ring_seconds'], queue['wrap_up_seconds'], queue['script']], [25, 40, 'Ask first.']);
}

/** @param {Page} page */
async function editYamlAndRollBack(page) {
  await press(page, 'YAML');
  const text = page.getByRole('textbox', { name: 'YAML', exact: true });
  const before = await text.inputValue();
  await text.fill(before.replace('ring_seconds: 25', 'ring_seconds: 900'));
  await press(page, 'Preview changes');
  await waitVisible(page.getByText('Ring time (seconds): Enter a whole number from 1 to 300.'));
  await text.fill(`${before}schedule: nowhere\n`);
  await press(page, 'Preview changes');
  await waitVisible(page.getByText('“nowhere” does not exist.'));
  await text.fill(before.replace('title: Sales', 'title: New business'));
  await press(page, 'Preview changes');
  await waitVisible(page.getByText('New business', { exact: true }));
  await page.getByLabel('Comment for the version history').fill('a <i>better</i> name');
  await save(page);

  await page.getByRole('link', { name: 'Version history' }).click();
  await waitVisible(page.getByRole('row', { name: /ada Queue New business: changed a <i>better<\/i> name/ }));
  await page.getByRole('button', { name: /^Actions/ }).nth(1).click();
  await press(page, 'Restore');
  await waitVisible(page.getByRole('dialog').getByText('Queue Sales: changed'));
  await checkPage(page, 'admin-restore');
  await save(page, () => press(page.getByRole('dialog'), 'Restore'));
  assert.equal((await stored(page, 'queues/sales'))['title'], 'Sales');
}

/** @param {Page} page */
async function changeCentreAndRoutes(page) {
  await go(page, 'configuration/dispositions');
  await field(page, 'Dispositions').fill('Solved\nRückruf nötig\n');
  await save(page);
  await go(page, 'configuration/recording');
  await field(page, 'Inbound calls').selectOption({ label: 'A percentage of calls' });
  await save(page);
  const centre = await stored(page, 'centres/main');
  assert.deepEqual([centre['dispositions'], centre['recording'], centre['zone']], [['Solved', 'Rückruf nötig'], { inbound: '25%' }, 'Europe/Berlin']);

  await go(page, 'configuration/numbers/~new');
  await field(page, 'Phone number').fill('+49 30 555');
  await field(page, 'One agent (direct line)').check();
  await field(page, 'Agent').selectOption('nina');
  await field(page, 'Queue').selectOption('sales');
  await save(page);
  await waitVisible(page.getByRole('heading', { name: 'Phone number: +4930555' }));
  assert.deepEqual((await stored(page, 'numbers/%2B4930555'))['route'], { queue: 'sales', agent: 'nina' });
  await press(page, 'Delete');
  await save(page, () => press(page.getByRole('dialog'), 'Delete'));
  await waitVisible(page.getByText('1 in total'));
}

/** @param {Page} page */
async function manageIntegrations(page) {
  await go(page, 'configuration/yaml');
  await field(page, 'YAML').fill(`{ kind: Trunk, name: carrier, hosts: [{ host: 127.0.0.1, port: ${argument} }], login: { user: u, realm: r, password: p } }`);
  await press(page, 'Preview changes');
  await waitVisible(page.getByText('SIP trunk carrier: created'));
  await changeElsewhere(page, 'skills/english', { title: 'English' });
  await press(page, 'Save');
  await waitVisible(page.getByText('Review the updated preview'));
  await save(page);
  await go(page, 'configuration/trunks/carrier');
  await field(page, 'Weight').fill('5');
  await save(page);
  assert.deepEqual((await stored(page, 'trunks/carrier'))['hosts'], [{ host: '127.0.0.1', port: Number(argument), weight: 5 }]);

  await go(page, 'configuration/tokens');
  await press(page, 'Add token');
  await field(page, 'Name').fill('crm');
  await press(page, 'Create token');
  const headers = { authorization: `Bearer ${await field(page, 'Token').inputValue()}` };
  const statusWithToken = async () => (await fetch(`${address}/api/v1/queues`, { headers })).status;
  assert.equal(await statusWithToken(), 200);
  await press(page.getByRole('dialog'), 'Close');
  await press(page, 'Revoke: crm');
  await press(page.getByRole('dialog'), 'Revoke');
  await waitVisible(page.getByText('There is nothing here yet.'));
  assert.equal(await statusWithToken(), 401);

  await go(page, 'configuration/webhooks/crm');
  await waitVisible(page.getByText('No events have been sent yet.'));
  await press(page, 'Send test event');
  await waitVisible(page.getByRole('alert').getByText(/secret/));
}

/** Logs out, and logs in as another user. @param {Page} page @param {string} user @param {string} route */
async function switchUser(page, user, route) {
  await press(page, 'Log out');
  await waitVisible(page.getByLabel('Username'));
  await go(page, route);
  await logIn(page, user, `${user.split('@')[0]}-secret`);
  await waitVisible(page.getByRole('button', { name: 'Log out' }));
}

/** @param {Page} page */
async function checkRolesAndTenants(page) {
  await changeElsewhere(page, 'agents/otto', { title: 'Otto Lind' });
  const documents = [{ kind: 'Team', name: 'buero-sued' }, { kind: 'Agent', name: 'otto' }];
  // Petra's password also shows that editing her document kept its digests.
  for (const user of ['nina', 'petra']) {
    await switchUser(page, user, 'users');
    assert.equal(await page.getByRole('link', { name: /Users|Configuration/ }).count(), 0, user);
    // Every role gets display names, but an agent does not get those of other users this way.
    const reply = await (await page.request.post(`${address}/api/Desk/GetDisplayNames`, { data: { documents }, headers: { origin: address } })).json();
    assert.deepEqual(reply.documents.map((/** @type {{ title: string }} */ { title }) => title), user === 'nina' ? ['Büro Süd'] : ['Büro Süd', 'Otto Lind']);
  }
  await switchUser(page, 'otto', 'users/nina');
  await waitVisible(page.getByRole('button', { name: 'Reset password' }));
  await field(page, 'Role').selectOption('admin');
  await press(page, 'Save');
  await assertErrorAt(page, 'Role', 'Only an administrator');
  await press(page, 'Undo changes');

  await switchUser(page, 'chief@acme', 'configuration');
  await waitVisible(page.getByRole('link', { name: 'Queues' }));
  assert.equal(await page.getByRole('link', { name: 'SIP trunks' }).count(), 0);
  await go(page, 'configuration/queues/sales');
  await waitVisible(page.getByText('This does not exist.'));
  await go(page, 'configuration/dispositions');
  await field(page, 'Break reasons').fill('Lunch');
  await save(page);
  await go(page, 'users/~new');
  await field(page, 'Login').fill('nina');
  await press(page, 'Save');
  await assertErrorAt(page, 'Login', 'already in use');
  // A derived login avoids those of other tenants.
  await field(page, 'Login').fill('');
  await field(page, 'Name').fill('Nina');
  await save(page);
  await waitVisible(page.getByRole('row', { name: /Nina nina-2/ }));

  // Users are warned before they delete or demote themselves, and the navigation follows their new role.
  await go(page, 'users/chief');
  await press(page, 'Delete');
  await waitVisible(page.getByRole('dialog').getByText('You are deleting your own account.'));
  await press(page.getByRole('dialog'), 'Cancel');
  await field(page, 'Role').selectOption('viewer');
  await press(page, 'Preview changes');
  await waitVisible(page.locator('ins').getByText('Viewer', { exact: true }));
  await press(page, 'Save');
  await save(page, () => press(page.getByRole('dialog'), 'Change my role'));
  await page.getByRole('link', { name: 'Configuration', exact: true }).waitFor({ state: 'detached' });
}

/** @param {import('playwright-core').Browser} browser @param {Page} loggedIn */
async function checkTranslations(browser, loggedIn) {
  for (const [locale = '', ringTime = '', saveLabel = '', error = ''] of [
    ['de-DE', 'Klingeldauer (Sekunden)', 'Speichern', 'ganze Zahl von 1 bis 300'], ['ru-RU', 'Длительность вызова (секунды)', 'Сохранить', 'целое число от 1 до 300'],
  ]) {
    const page = await visit(browser, 'about:blank', locale);
    await page.context().addCookies(await loggedIn.context().cookies());
    await go(page, 'configuration/queues/support');
    await field(page, ringTime).fill('soon');
    await press(page, saveLabel);
    await assertErrorAt(page, ringTime, error);
    await assertNoOverflow(page, `admin-queue-${locale}`);
    assert.ok(await page.locator('.app-header nav').evaluate((nav) => nav.scrollWidth <= nav.clientWidth), `the navigation must fit one row in ${locale}`);
    await page.context().close();
  }
}

/** Measures each keystroke of a search, a sort and "Select all" with the Event Timing API, and then edits all users. @param {Page} page */
async function useLongList(page) {
  await go(page, 'users');
  await waitVisible(page.getByText('10003 in total'));
  await page.evaluate(`{
    globalThis.durations = [];
    new PerformanceObserver((list) => durations.push(...list.getEntries().map((entry) => entry.duration))).observe({ type: 'event', durationThreshold: 16 });
  }`);
  await press(page, 'Name');
  await page.getByRole('searchbox').pressSequentially('user 99', { delay: 300 });
  await waitVisible(page.getByText('280 in total'));
  await page.getByRole('searchbox').fill('user');
  await field(page, 'Select all').check();
  await waitVisible(page.getByText('10000 selected'));
  await press(page, 'Edit selected');
  const slowestMs = Number(await page.evaluate('Math.max(...durations)'));
  console.log(`slowest input to paint: ${slowestMs} ms`);
  assert.ok(slowestMs > 0 && slowestMs < INPUT_TO_PAINT_MS_MAX, `${slowestMs} ms`);
  await field(page, 'Field').selectOption('capacity');
  await field(page, 'Simultaneous calls').fill('2');
  page.setDefaultTimeout(120_000);
  await save(page, () => press(page.getByRole('dialog'), 'Save'));
  assert.deepEqual([(await stored(page, 'agents/u0'))['capacity'], (await stored(page, 'agents/u9999'))['capacity']], [2, 2]);
}

await runScenario(async () => {
  const browser = await launchWithTone(440);
  const page = await logIn(await visit(browser, address), 'ada');
  await waitVisible(page.getByRole('button', { name: 'Log out' }));
  if (argument === 'many-users') return useLongList(page);
  for (const step of [addUser, editSeveralUsers, setBusinessHours, deriveIdentifiers, editAtTheSameTime, editYamlAndRollBack, changeCentreAndRoutes, manageIntegrations]) await step(page);
  await checkTranslations(browser, page);
  return checkRolesAndTenants(page);
});

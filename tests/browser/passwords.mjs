// Tests changing and resetting login passwords, and importing users from a spreadsheet.
import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { assertAccessible, assertNoOverflow } from './accessible.mjs';
import { launchWithTone, logIn, requestStep, runScenario, visit, waitVisible } from './people.mjs';

/** @typedef {import('playwright-core').Page} Page */

const [home = ''] = process.argv.slice(2);
const browser = await launchWithTone(700);
const HOSTILE = '<img src=x onerror=alert(1)>';

/** Logs in without a page. @param {string} name @param {string} password */
async function apiLogIn(name, password) {
  const headers = { origin: home, 'content-type': 'application/json' };
  const login = await fetch(`${home}/api/Desk/LogIn`, { method: 'POST', headers, body: JSON.stringify({ name, password }) });
  const cookie = login.headers.get('set-cookie')?.split(';')[0] ?? '';
  /** @param {string} path @param {object | Uint8Array<ArrayBuffer>} [request] @returns {Promise<any>} */
  const call = async (path, request = {}) => {
    const isFile = request instanceof Uint8Array;
    const options = { headers: { ...headers, cookie, ...isFile && { 'content-type': 'application/octet-stream' } }, body: isFile ? request : JSON.stringify(request) };
    return (await fetch(`${home}/api/${path}`, { method: 'POST', ...options })).json();
  };
  return { isAccepted: login.ok, call };
}

/** @param {string} name @param {string} password */
const canLogIn = async (name, password) => (await apiLogIn(name, password)).isAccepted;

/** Opens the reset dialog from a user's form. @param {Page} page @param {string} name */
async function openReset(page, name, label = 'Reset password') {
  await page.goto(`${home}/#users/${name}`);
  await page.getByRole('button', { name: label }).click();
  return page.getByRole('dialog');
}

/** @param {Page} page @param {string} csv */
async function chooseFile(page, csv) {
  await page.getByRole('dialog').locator('input[type=file]').setInputFiles({ name: 'staff.csv', mimeType: 'text/csv', buffer: Buffer.from(csv) });
}

/** @param {Page} page */
async function resetPasswords(page) {
  const dialog = await openReset(page, 'nora');
  await waitVisible(dialog.getByText('This user has no password'));
  await dialog.getByLabel('New password').fill('1');
  await dialog.getByRole('button', { name: 'Reset password' }).click();
  await waitVisible(dialog.getByRole('alert').getByText('at least 8 characters'));
  await assertAccessible(page, 'password-reset');
  await dialog.getByRole('button', { name: 'Generate' }).click();
  const generated = await dialog.getByLabel('New password').inputValue();
  await dialog.getByRole('button', { name: 'Reset password' }).click();
  await waitVisible(page.getByText('The password was reset.'));
  return generated;
}

/** The change ends the phone's password, which the page learns only when a gateway refuses it. @param {Page} page @param {string} password */
async function changePasswordInAnotherTab(page, password) {
  await page.addInitScript(() => {
    window.WebSocket = class extends WebSocket {
      /** @param {string | URL} url @param {string | string[]} [protocol] */
      constructor(url, protocol) {
        super(url, protocol);
        addEventListener('disconnect-phone', () => { if (this.protocol === 'sip') this.close(); });
      }
    };
  });
  const phone = new EventEmitter();
  page.on('websocket', (socket) => socket.on('framereceived', ({ payload }) => {
    if (/^SIP\/2.0 200[^]*REGISTER/.test(String(payload))) phone.emit('registered');
  }));
  const registration = () => once(phone, 'registered', { signal: AbortSignal.timeout(20_000) });
  await Promise.all([registration(), page.reload()]);

  let hasNewSession = false;
  page.on('response', (response) => { hasNewSession ||= response.url().endsWith('/GetSession'); });
  const data = { current_password: password, new_password: `${password}!` };
  assert.ok((await page.request.post(`${home}/api/Desk/ChangePassword`, { headers: { origin: home }, data })).ok());
  // The gateway learns of the change a moment later.
  for (let attempt = 0; !hasNewSession; attempt++) {
    assert.ok(attempt < 10, 'the gateway still accepts the former password');
    await Promise.all([registration(), page.evaluate(() => dispatchEvent(new Event('disconnect-phone')))]);
  }
  return data.new_password;
}

/** Nora has no SIP password. She takes a call, and changes her password during it. @param {string} firstPassword */
async function changePasswordDuringCall(firstPassword) {
  const page = await logIn(await visit(browser, home), 'nora', firstPassword);
  await waitVisible(page.getByRole('region', { name: 'Phone', exact: true }).getByText('Connected'));
  const password = await changePasswordInAnotherTab(page, firstPassword);
  const otherSession = await apiLogIn('nora', password);
  await waitVisible(page.getByRole('region', { name: 'Phone', exact: true }).getByText('Connected'));
  await page.getByRole('button', { name: 'Ready' }).click();
  await waitVisible(page.getByText('Waiting for a call.'));
  await requestStep('a customer calls');
  const call = page.getByRole('region', { name: 'Call', exact: true });
  await call.getByRole('button', { name: 'Answer' }).click();
  await waitVisible(call.getByRole('button', { name: 'Hold' }));

  await page.getByRole('button', { name: 'nora', exact: true }).click();
  await page.getByRole('button', { name: 'Change password' }).click();
  const dialog = page.getByRole('dialog', { name: 'Change password' });
  /** @param {string} current @param {string} repeated */
  const submit = async (current, repeated) => {
    await dialog.getByLabel('Current password').fill(current);
    await dialog.getByLabel('New password', { exact: true }).fill('correct horse');
    await dialog.getByLabel('Repeat new password').fill(repeated);
    await page.keyboard.press('Enter');
  };
  await submit(password, 'correct mouse');
  await waitVisible(dialog.getByRole('alert').getByText('The passwords do not match.'));
  await submit('a guess', 'correct horse');
  await waitVisible(dialog.getByRole('alert').getByText('The current password is incorrect.'));
  await assertAccessible(page, 'password-change');
  const [cookie] = await page.context().cookies();
  await submit(password, 'correct horse');
  await waitVisible(page.getByText('Your password was changed.'));
  assert.notEqual((await page.context().cookies())[0]?.value, cookie?.value, 'the page has a new session token');
  assert.equal((await otherSession.call('Desk/GetSession')).code, 'Unauthenticated');
  assert.deepEqual([await canLogIn('nora', password), await canLogIn('nora', 'correct horse')], [false, true]);
  await requestStep('the call is still up');

  // A reset ends the open page's session.
  await (await apiLogIn('otto', 'a-secret')).call('Desk/SetPassword', { name: 'nora', password: 'battery horse' });
  await waitVisible(page.getByText('Your session has ended.'));
  await page.context().close();
}

async function checkPermissionsAndRollback() {
  const [ada, otto, petra, zoe] = await Promise.all([apiLogIn('ada', 'a-secret'), apiLogIn('otto', 'a-secret'), apiLogIn('petra', 'a-secret'), apiLogIn('zoe@acme', 'a-secret')]);
  const password = 'another horse';
  for (const [user, name, code] of /** @type {const} */ ([[otto, 'petra', 'PermissionDenied'], [otto, 'ada', 'PermissionDenied'], [petra, 'ben', 'PermissionDenied'], [zoe, 'ben', 'NotFound'], [ada, 'zoe', 'NotFound']])) {
    assert.equal((await user.call('Desk/SetPassword', { name, password })).code, code, name);
  }
  assert.equal((await petra.call('Desk/GetPasswordStatus', { name: 'ada' })).code, 'PermissionDenied');
  assert.equal((await ada.call('Desk/SetPassword', { name: 'ben', password: 'short' })).code, 'InvalidArgument');
  await zoe.call('Desk/ChangePassword', { current_password: 'a-secret', new_password: password });
  assert.deepEqual([await canLogIn('zoe@acme', password), await canLogIn('zoe', password)], [true, false]);

  /** @param {string} text */
  const apply = (text) => ada.call('Admin/Apply', { files: [{ name: 'test', text }] });
  const { version } = await ada.call('Admin/GetDocuments');
  await apply('{ kind: Agent, name: ben, password: applied-secret }');
  await ada.call('Desk/SetPassword', { name: 'ben', password });
  assert.deepEqual((await ada.call('Admin/RestoreVersion', { number: version })).errors, []);
  assert.deepEqual([await canLogIn('ben', password), await canLogIn('ben', 'a-secret')], [true, false], 'a rollback does not undo a reset');

  await ada.call('Admin/Delete', { kind: 'Agent', names: ['nora'] });
  assert.match((await apply('{ kind: Agent, name: nora }')).errors[0].message, /belong to a deleted user/);
  assert.deepEqual((await ada.call('Users/ReactivateUser', { name: 'nora' })).errors, []);
  assert.deepEqual((await apply('{ kind: Agent, name: nora, password: former-secret }')).errors, []);
  assert.equal(await canLogIn('nora', 'battery horse'), false, 'a deleted user returns without their password');
  assert.equal(await canLogIn('nora', 'former-secret'), false, 'restoring a user does not revive a password that was replaced');

  const csv = new TextEncoder().encode('login,queues\nben,support\n');
  assert.equal((await petra.call('import/Agent', csv)).code, 'PermissionDenied');
  const foreign = await (await apiLogIn('zoe@acme', password)).call('import/Agent', csv);
  assert.deepEqual(JSON.parse(foreign.preview.files[0].text.trim().slice(4)), { kind: 'Agent', name: 'ben', tenant: 'acme', queues: [{ name: 'support' }] });
  assert.match((await ada.call('import/Agent', new Uint8Array([0x50, 0x4b, 3, 4, 0]))).preview.errors[0].message, /the spreadsheet is damaged/);
  // An import or a bulk edit may exceed the 256 KiB of other requests.
  assert.deepEqual((await apply(`{ kind: Agent, name: nora }\n#${'x'.repeat(300_000)}`)).errors, []);
  return ada;
}

/** @param {Page} page @param {Awaited<ReturnType<typeof apiLogIn>>} ada */
async function importUsers(page, ada) {
  await page.goto(`${home}/#users`);
  await page.getByRole('button', { name: 'Import' }).click();
  const dialog = page.getByRole('dialog', { name: 'Import users' });
  const header = 'Login,Full name,Line,Queues\n';
  await chooseFile(page, `${header}ben,Ben Okafor,,support\nlena,${HOSTILE},202,nowhere\n`);
  await waitVisible(dialog.getByRole('group', { name: 'Errors' }).getByRole('row', { name: /^3 Queues .*nowhere/ }));
  await waitVisible(dialog.getByRole('group', { name: 'Warnings' }).getByText('"Line"'));
  const button = dialog.getByRole('button', { name: 'Import', exact: true });
  assert.ok(await button.isDisabled());
  await assertAccessible(page, 'import-errors');

  await dialog.getByLabel('Import Line as').selectOption('Extension');
  await chooseFile(page, `${header}ben,Ben Okafor,,support\nlena,${HOSTILE},202,support\n`);
  await waitVisible(dialog.getByText('New: 1. Changed: 1. Unchanged: 0.'));
  await assertAccessible(page, 'import-changes');

  // Another admin changes Ben after the preview. The import must not undo that.
  await ada.call('Admin/Apply', { files: [{ name: 'test', text: "{ kind: Agent, name: ben, extension: '201', wrap_up_seconds: 9 }" }] });
  await button.click();
  await waitVisible(dialog.getByText('Someone else has changed the configuration.'));
  await button.click();
  await waitVisible(page.getByRole('cell', { name: HOSTILE }).or(page.getByRole('rowheader', { name: HOSTILE })));
  const agents = new Map((await ada.call('Admin/GetDocuments', { kind: 'Agent' })).documents.map((/** @type {any} */ { agent }) => [agent.name, agent]));
  assert.deepEqual([agents.get('ben').extension, agents.get('ben').wrap_up_seconds, agents.get('lena').extension], ['201', 9, '202']);
}

/** @param {Page} english */
async function checkTranslations(english) {
  for (const [locale, importLabel, resetLabel] of /** @type {const} */ ([['de', 'Importieren', 'Passwort zurücksetzen'], ['ru', 'Импорт', 'Сбросить пароль'], ['es', 'Importar', 'Restablecer contraseña']])) {
    const context = await browser.newContext({ locale, colorScheme: 'dark', storageState: await english.context().storageState() });
    const page = await context.newPage();
    const dialog = await openReset(page, 'ben', resetLabel);
    const assertFits = async (/** @type {string} */ label) => {
      await assertNoOverflow(page, `${label}-${locale}`);
      await page.setViewportSize({ width: 400, height: 720 });
      assert.ok(await dialog.evaluate((element) => element.scrollWidth <= element.clientWidth), `${label} overflows in ${locale}`);
    };
    await waitVisible(dialog.locator('button.danger'));
    await assertFits('password-reset');
    await page.keyboard.press('Escape');
    await page.goto(`${home}/#users`);
    await page.getByRole('button', { name: importLabel }).click();
    await chooseFile(page, 'Login,Queues\nben,nowhere\n');
    await waitVisible(dialog.getByRole('table'));
    await assertFits('import');
    await context.close();
  }
}

await runScenario(async () => {
  const page = await logIn(await visit(browser, `${home}/#users`), 'ada', 'a-secret');
  await waitVisible(page.getByRole('button', { name: 'Add user' }));
  await changePasswordDuringCall(await resetPasswords(page));
  await importUsers(page, await checkPermissionsAndRollback());
  await checkTranslations(page);

  const dialog = await openReset(page, 'ben');
  await dialog.getByRole('button', { name: 'Remove login password' }).click();
  await page.getByRole('dialog', { name: 'Remove login password' }).getByRole('button', { name: 'Remove login password' }).click();
  await waitVisible(page.getByText('The login password was removed.'));
  assert.deepEqual([await canLogIn('ben', 'another horse'), await canLogIn('ben', 'a-secret')], [false, true]);
});

// Tests invitations, password resets, deactivation, the user import, the version history and the audit log.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { assertAccessible } from './accessible.mjs';
import { launchWithTone, logIn, requestStep, runScenario, visit, waitVisible } from './people.mjs';

/** @typedef {import('playwright-core').Page} Page */

const [home = '', mailFolder = ''] = process.argv.slice(2);
const browser = await launchWithTone(700);
let emailCount = 0;

/** Calls a method through the desk. @param {string} method @param {object} request @param {Record<string, string>} [headers] */
const post = (method, request, headers) => (
  fetch(`${home}/api/${method}`, { method: 'POST', headers: { origin: home, 'content-type': 'application/json', ...headers }, body: JSON.stringify(request) }));

/** Logs in without a page, and returns a function that calls methods. @param {string} name */
async function apiLogIn(name, password = `${name.split('@')[0]}-secret`) {
  const cookie = (await post('Desk/LogIn', { name, password })).headers.get('set-cookie')?.split(';')[0] ?? '';
  /** @param {string} method @returns {Promise<any>} */
  return async (method, request = {}) => (await post(method, request, { cookie })).json();
}

/** Repeats a check until it returns a value. @template T @param {string} what @param {() => Promise<T | undefined>} check */
async function eventually(what, check) {
  for (const deadline = Date.now() + 20_000; Date.now() < deadline; await sleep(50)) {
    const value = await check();
    if (value) return value;
  }
  throw new Error(`timed out: ${what}`);
}

/** Waits for the next e-mail. */
async function nextEmail() {
  emailCount += 1;
  const { to: [to], subject, text } = JSON.parse(await eventually('an e-mail arrives', () => readFile(`${mailFolder}/${emailCount}.json`, 'utf8').catch(() => undefined)));
  return { to, subject, text, link: /http\S+/.exec(text)?.[0] ?? '' };
}

/** @param {Page | import('playwright-core').Locator} within @param {string} name */
const press = (within, name) => within.getByRole('button', { name, exact: true }).click();

/** @param {Page} page @param {string} password */
async function choosePassword(page, password) {
  await page.getByLabel('New password', { exact: true }).fill(password);
  await page.getByLabel('Repeat new password').fill(password);
  await press(page, 'Save and log in');
  await waitVisible(page.getByRole('button', { name: 'Log out' }));
}

/** Ada adds a user by name and e-mail address, and confirms the public URL on the way. @param {Page} page */
async function inviteAndAccept(page) {
  await press(page, 'Add user');
  await page.getByLabel('Name', { exact: true }).fill('Jürgen Groß');
  await page.getByLabel('E-mail address').fill('juergen@example.com');
  await press(page, 'Save');
  const dialog = page.getByRole('dialog', { name: 'Invitations' });
  const copiedLink = await dialog.getByRole('textbox', { name: 'Link: Jürgen Groß' }).inputValue();
  await assertAccessible(page, 'accounts-invitation');
  await press(dialog, 'Save this address and send');
  await waitVisible(dialog.getByText('Sent to juergen@example.com'));
  await press(dialog, 'Close');

  const email = await nextEmail();
  assert.equal(email.to, 'juergen@example.com');
  assert.match(email.text, /Your username: juergen-gross/);
  const guest = await visit(browser, copiedLink);
  await waitVisible(guest.getByText('This link has expired or has already been used.'));
  await guest.goto(email.link);
  await waitVisible(guest.getByRole('heading', { name: 'Choose your password' }));
  await assertAccessible(guest, 'accounts-choose-password');
  await choosePassword(guest, 'correct horse');
  assert.ok(!guest.url().includes('password='), 'the token leaves the address bar');
  await press(guest, 'Log out');
  await waitVisible(guest.getByRole('button', { name: 'Forgot password?' }));
  await guest.goto(email.link);
  await press(guest, 'Go to the login page');
  return guest;
}

/** @param {Page} guest */
async function resetForgottenPassword(guest) {
  // Neither an unknown user nor one without a password gets an e-mail, and the response does not tell.
  for (const account of ['nobody', 'sso-user']) {
    const response = await post('Users/RequestPasswordReset', { account });
    assert.deepEqual([response.status, await response.text()], [200, '{}']);
  }
  await press(guest, 'Forgot password?');
  await guest.getByLabel('Username or e-mail address').fill('Juergen@Example.com');
  await press(guest, 'Send link');
  await waitVisible(guest.getByText('If this account exists'));
  await assertAccessible(guest, 'accounts-forgot-password');
  await press(guest, 'Close');

  const email = await nextEmail();
  assert.deepEqual([email.to, email.subject], ['juergen@example.com', 'Reset your Cordboard password']);
  const formerSession = await apiLogIn('juergen-gross', 'correct horse');
  await guest.goto(email.link);
  await choosePassword(guest, 'battery horse');
  assert.equal((await formerSession('Desk/GetSession')).code, 'Unauthenticated');
  await guest.context().close();
}

async function checkPermissions() {
  const [ada, otto, zoe] = await Promise.all([apiLogIn('ada'), apiLogIn('otto'), apiLogIn('zoe@acme')]);
  for (const [user, method, name, code] of /** @type {const} */ ([
    [otto, 'InviteUser', 'ada', 'PermissionDenied'], [otto, 'DeactivateUser', 'aldo', 'PermissionDenied'], [ada, 'DeactivateUser', 'ada', 'FailedPrecondition'],
    [zoe, 'InviteUser', 'tom', 'NotFound'], [zoe, 'DeactivateUser', 'tom', 'NotFound'],
  ])) assert.equal((await user(`Users/${method}`, { name })).code, code, `${method} ${name}`);

  // An operator can neither redirect an admin's links nor import a privileged role.
  for (const [text, field] of [
    ['{ kind: Agent, name: ada, role: admin, email: otto@example.com }', 'email'], ['{ kind: Centre, name: main, public_url: "https://other.example" }', 'public_url'],
    ['{ kind: Agent, name: friend, role: admin }', 'role'],
  ]) assert.equal((await otto('Admin/Apply', { files: [{ name: 'test', text }] })).errors[0]?.field, field);

  // An API token can invite by e-mail, but never sees a link. The link uses the public URL, whatever address was called.
  const { token } = await ada('Tokens/CreateToken', { name: 'hr', role: 'admin' });
  const authorization = `Bearer ${token}`;
  const invitation = await (await fetch(`${home}/api/v1/agents/tom/invite`, { method: 'POST', headers: { authorization, 'x-forwarded-host': 'other.example' } })).json();
  assert.deepEqual([invitation.delivery, invitation.link], ['sent', undefined]);
  const { link } = await nextEmail();
  assert.ok(link.startsWith(`${home}/#password=`), link);
  assert.equal((await (await post('Users/InviteUser', { name: 'tom', link_only: true }, { authorization })).json()).code, 'FailedPrecondition');

  await zoe('Admin/Apply', { files: [{ name: 'test', text: '{ kind: Queue, name: orders, title: Acme orders }' }] });
  const own = JSON.stringify([await zoe('Admin/ListVersions'), await zoe('Admin/GetVersionChanges', { from: 1 })]);
  assert.ok(own.includes('Acme orders') && !/support|tom|ada/i.test(own), own);
  return link.split('#password=')[1];
}

/** @param {Page} page */
async function importAndInvite(page) {
  await press(page, 'Import');
  const dialog = page.getByRole('dialog', { name: 'Import users' });
  const csv = 'Full name,Role,Email,Team,Skills\nPetra Voss,Supervisor,petra@example.com,Late shift,\nLena Berg,Agent,,Late shift,German:80\n';
  await dialog.locator('input[type=file]').setInputFiles({ name: 'staff.csv', mimeType: 'text/csv', buffer: Buffer.from(csv) });
  await waitVisible(dialog.getByText('These do not exist yet: Skill German, Team Late shift'));
  await dialog.getByLabel('Create the missing teams and skills').check();
  await waitVisible(dialog.getByText('more permissions than an agent has: Supervisor (1). A new supervisor manages everyone'));
  await dialog.getByLabel('Invite the new users (2)').check();
  await assertAccessible(page, 'accounts-import');
  await press(dialog, 'Import');

  const invitations = page.getByRole('dialog', { name: 'Invitations' });
  await waitVisible(invitations.getByText('E-mailed: 1. Links to pass on: 1. Not invited: 0.'));
  assert.equal((await nextEmail()).to, 'petra@example.com');
  await assertAccessible(page, 'accounts-invitations');
  await press(invitations, 'Close');
  await waitVisible(page.getByRole('row', { name: /Petra Voss.*Supervisor Late shift/ }));

  const german = await (await browser.newContext({ locale: 'de', storageState: await page.context().storageState() })).newPage();
  await german.goto(`${home}/#users`);
  await press(german, 'Importieren');
  await german.locator('input[type=file]').setInputFiles({ name: 'staff.csv', mimeType: 'text/csv', buffer: Buffer.from('Login,Rolle,Schuhgröße\nkai,Koch,44\n') });
  await waitVisible(german.getByText('Nicht erkannte Daten wurden ignoriert: "Schuhgröße"'));
  await waitVisible(german.getByText('„Koch“ ist keine Rolle.'));
  await german.context().close();
}

/** Tom is deactivated during a call in his browser. @param {Page} page @param {string | undefined} token */
async function deactivateDuringCall(page, token) {
  const tom = await logIn(await visit(browser, home), 'tom');
  await waitVisible(tom.getByRole('region', { name: 'Phone', exact: true }).getByText('Connected'));
  await tom.getByRole('button', { name: 'Ready' }).click();
  await requestStep('a customer calls');
  const call = tom.getByRole('region', { name: 'Call', exact: true });
  await call.getByRole('button', { name: 'Answer' }).click();
  await waitVisible(call.getByRole('button', { name: 'Hold' }));

  await page.goto(`${home}/#users/tom`);
  await waitVisible(page.getByText('This user has an unused link'));
  await press(page, 'Delete');
  await waitVisible(page.getByText('If a user has left, deactivate them instead.'));
  await assertAccessible(page, 'accounts-delete');
  await press(page, 'Deactivate instead');
  await press(page.getByRole('dialog', { name: 'Deactivate: Tom Weber' }), 'Deactivate');
  await tom.getByText('Your call is still connected.').waitFor({ timeout: 5000 });
  await waitVisible(page.getByRole('row', { name: /Tom Weber Deactivated/ }));
  await requestStep('the call is still up');
  assert.equal((await (await post('Users/GetPasswordLink', { token })).json()).code, 'FailedPrecondition');
  await tom.getByRole('dialog').getByRole('button', { name: 'Hang up' }).click();
  await waitVisible(tom.locator('.login-card'));
  await tom.context().close();

  // His call keeps his name, and the filter still finds him.
  await page.goto(`${home}/#contacts`);
  await page.getByRole('combobox', { name: 'Agent', exact: true }).fill('Weber');
  await page.getByRole('option', { name: /Tom Weber/ }).click();
  await eventually('the call is listed', async () => {
    await press(page, 'Search');
    // The next search would discard the response to this one.
    return page.getByRole('cell', { name: 'Tom Weber' }).waitFor({ timeout: 3000 }).then(() => true, () => false);
  });

  await page.goto(`${home}/#users/tom`);
  await waitVisible(page.getByText('This user is deactivated'));
  await assertAccessible(page, 'accounts-deactivated');
}

/** @param {Page} page */
async function readVersions(page) {
  await press(page, 'Version history');
  await page.getByRole('button', { name: 'User Tom Weber: changed' }).click();
  await waitVisible(page.getByRole('dialog').getByText(/^Deactivated: .* → /));
  await press(page.getByRole('dialog'), 'Close');
  assert.equal(await page.locator('tbody tr').count(), 2);
  await page.getByLabel('Type', { exact: true }).selectOption('');
  await waitVisible(page.getByRole('row', { name: /Ada Brandt .*User Petra Voss: created/ }));
  await assertAccessible(page, 'accounts-versions');
}

async function readAuditLog() {
  const page = await logIn(await visit(browser, `${home}/#audit`), 'aldo');
  await waitVisible(page.getByRole('row', { name: /Ada Brandt Deactivate a user agent tom: deactivate Done/ }));
  await waitVisible(page.getByRole('link', { name: 'Reports' }));
  assert.equal(await page.getByText('orders').count(), 0, 'another tenant is not listed');
  await assertAccessible(page, 'accounts-audit-log');

  await page.getByLabel('Area').selectOption('access');
  await page.getByLabel('Result').selectOption('failed');
  await eventually('the filters apply', async () => await page.locator('tbody tr').count() === 4);
  const [download] = await Promise.all([page.waitForEvent('download'), press(page, 'Export as CSV')]);
  const lines = (await readFile(await download.path(), 'utf8')).trim().split('\n');
  assert.equal(lines.length, 5);
  assert.match(lines.at(-1) ?? '', /otto.*agent ada: invite.*failed: PermissionDenied/);

  const { entries } = await (await apiLogIn('zoe@acme'))('AuditLog/ListAuditEntries');
  const byOthers = entries.filter((/** @type {{ user: string }} */ { user }) => user !== 'zoe');
  assert.ok(entries.length > byOthers.length);
  assert.deepEqual(byOthers.map((/** @type {{ subject: string }} */ { subject }) => subject), ['agent zoe: created as admin']);
}

await runScenario(async () => {
  const page = await logIn(await visit(browser, `${home}/#users`), 'ada');
  await resetForgottenPassword(await inviteAndAccept(page));
  const token = await checkPermissions();
  await importAndInvite(page);
  await deactivateDuringCall(page, token);
  await readVersions(page);
  await readAuditLog();
});

// Photographs every page that an admin can reach by links, for a design review, and checks each with axe-core.
import { assertAccessible } from '../accessible.mjs';
import { settle } from './centres.mjs';

/** Returns a text that is equal for the pages of two records of one kind. @param {string} route @param {boolean} isInTable */
function pageKind(route, isInTable) {
  const path = route.slice(1).replace(/\?.*/, '').split('/');
  return (isInTable && path.length > 1 ? [...path.slice(0, -1), 'one'] : path).join('-').replace(/[^\w-]/g, '');
}

/** Returns the problems that it finds. `DESK_PICTURES` names the folder. @param {import('./centres.mjs').Centre} centre @param {string} prefix */
export async function reviewPages(centre, prefix) {
  const page = await centre.open('admin', '#configuration');
  const problems = [];
  // A map visits the entries that are added while it is iterated.
  const routes = new Map([['configuration', '#configuration']]);
  for (const [kind, route] of routes) {
    await page.goto(`${centre.home}/${route}`);
    await page.reload();
    await settle(page);
    try {
      await assertAccessible(page, `${prefix}-${kind}`);
    } catch (error) {
      problems.push(`${prefix} ${route}: ${error instanceof Error ? error.message : error} ${JSON.stringify(Reflect.get(Object(error), 'actual') ?? '')}`);
    }

    const links = await page.locator(':is(nav, tbody, .page-header) a[href^="#"]').evaluateAll((anchors) => (
      anchors.map((anchor) => ({ href: anchor.getAttribute('href') ?? '', isInTable: anchor.closest('tbody') !== null }))));
    for (const { href, isInTable } of links) {
      const linked = pageKind(href, isInTable);
      if (!routes.has(linked)) routes.set(linked, href);
    }
  }
  return problems;
}

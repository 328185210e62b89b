// The categories that the search filters offer.
import { can, rpc } from '../api/client.ts';
import { serverTime } from '../api/server-clock.ts';
import { useApp } from '../shell/app-context.ts';
import { addDays, dateOf } from '../ui/days.ts';
import { useQuery } from '../ui/hooks.ts';
import { useNames, type Choices } from '../ui/names.ts';

const RECENT_DAYS = 31;

/** Returns the categories of recent calls, because supervisors may not read the configuration. If there are none, the user types a name. */
export function useCategoryChoices(): Choices {
  const [{ session }, names] = [useApp(), useNames()];
  const [mayAsk, zone] = [can(session, 'Transcripts/GetCategoryReport'), session.zone || 'UTC'];
  const { data } = useQuery(async () => (mayAsk ? rpc('Transcripts/GetCategoryReport', { from: addDays(dateOf(serverTime(), zone), -RECENT_DAYS) }) : undefined), [mayAsk, zone]);
  return data?.rows.map((row) => row.category).sort().map((name) => [name, names.of('Category', name)] as const) ?? [];
}

import type { Customer } from '../api/types.ts';
import { t } from './messages.ts';

/** Returns what pages call a customer. The address of an anonymous visitor is a random ID, whose end tells visitors apart. */
export function customerName(customer: Customer | undefined): string {
  const known = customer?.name || customer?.email || customer?.phone || customer?.external_id || (customer?.verified && customer.address);
  return known || `${t.visitor} ${customer?.address.slice(-4) ?? ''}`.trim();
}

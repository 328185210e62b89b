// Reads and changes the few settings that a carrier gives its customer, and derives the rest of the Trunk document from them.
import { asList, asMapping, asText, withKey, type ConfigDocument, type ConfigMapping } from '../config/values.ts';

export const firstHost = (trunk: ConfigDocument): ConfigMapping => asMapping(asList(trunk.hosts)[0]);

export function withFirstHost(trunk: ConfigDocument, host: ConfigMapping): ConfigDocument {
  const hosts = [...Object.keys(host).length ? [host] : [], ...asList(trunk.hosts).slice(1)];
  return withKey(trunk, 'hosts', hosts.length ? hosts : undefined);
}

/** Switches between registration and IP authentication. */
export function withRegistration(trunk: ConfigDocument, isOn: boolean): ConfigDocument {
  return isOn ? { ...trunk, login: asMapping(trunk.login), registration: {} } : withKey(withKey(trunk, 'login', undefined), 'registration', undefined);
}

const usualRealm = (trunk: ConfigDocument): string => asText(firstHost(trunk).host);

function usualAddressOfRecord(trunk: ConfigDocument): string {
  const [user, host] = [asText(asMapping(trunk.login).user), usualRealm(trunk)];
  return user && host ? `sip:${user}@${host}` : '';
}

/** Lets the realm and the address of record follow the server and the username, unless the user has given them other values. */
export function withUsualLogin(before: ConfigDocument, after: ConfigDocument): ConfigDocument {
  if (!after.registration) return after;
  const follow = (section: string, key: string, usual: (trunk: ConfigDocument) => string): ConfigMapping => {
    const [was, mapping] = [asMapping(before[section])[key], asMapping(after[section])];
    const follows = mapping[key] === was && (!was || was === usual(before));
    return follows ? withKey(mapping, key, usual(after) || undefined) : mapping;
  };
  return { ...after, login: follow('login', 'realm', usualRealm), registration: follow('registration', 'aor', usualAddressOfRecord) };
}

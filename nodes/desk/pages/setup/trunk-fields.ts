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

/** Returns the realm in which the registrar has asked for a login, if a trunk's health error names one. */
export function requestedRealm(error: string): string | undefined {
  return /asks for a login in the realm `(.+?)`, which the trunk does not have/.exec(error)?.[1];
}

/** Changes the realm, and drops the password's hashes, which are valid only in the old one. */
export function withRealm(trunk: ConfigDocument, realm: string): ConfigDocument {
  return { ...trunk, login: withKey(withKey({ ...asMapping(trunk.login), realm }, 'ha1_md5', undefined), 'ha1_sha256', undefined) };
}

/** Returns whether the password must be entered again, because the stored hashes belong to another realm. */
export function needsPasswordAgain(stored: ConfigDocument | undefined, draft: ConfigDocument): boolean {
  const [before, after] = [asMapping(stored?.login), asMapping(draft.login)];
  return Boolean(before.realm && after.realm) && before.realm !== after.realm && !after.password;
}

// An SSO provider for tests: a certified OpenID Provider on loopback. It accepts any user name and gives it an e-mail address at
// acme.example.
import { generateKeyPairSync } from 'node:crypto';
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import Provider from 'oidc-provider';

const PAGE = '<!doctype html><html lang="en"><title>Acme</title><form method="post"><label>Who are you? <input name="name"></label><button>Continue</button></form></html>';

/**
 * Runs the provider until the returned function is called.
 * @param {number} port
 * @param {string} redirectUri the redirect URI
 * @param {string} secret the desk's client secret
 */
export async function serve(port, redirectUri, secret) {
  const issuer = `http://localhost:${port}`;
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
  const provider = new Provider(issuer, {
    clients: [{ client_id: 'cordboard', client_secret: secret, redirect_uris: [redirectUri] }],
    jwks: { keys: [{ ...privateKey.export({ format: 'jwk' }), use: 'sig' }] },
    cookies: { keys: ['a-key'] },
    claims: { openid: ['sub'], profile: ['preferred_username'], email: ['email', 'email_verified'] },
    features: { devInteractions: { enabled: false } },
    interactions: { url: (_, { uid }) => `/who/${uid}` },
    findAccount(_, sub) {
      // `anna#2` is a second account with the name anna.
      const [name] = sub.split('#');
      return { accountId: sub, claims: () => ({ sub, preferred_username: name, email: `${name}@acme.example`, email_verified: true }) };
    },
    // Grant all scopes without a consent prompt.
    async loadExistingGrant({ oidc }) {
      const grant = new oidc.provider.Grant({ clientId: oidc.client?.clientId, accountId: oidc.session?.accountId });
      grant.addOIDCScope('openid profile email');
      await grant.save();
      return grant;
    },
  });
  const handleRequest = provider.callback();
  const server = createServer(async (request, response) => {
    // Like many providers, this one separates its window from the page that opened it.
    response.setHeader('cross-origin-opener-policy', 'same-origin');
    if (!request.url?.startsWith('/who/')) return handleRequest(request, response);
    if (request.method !== 'POST') return response.setHeader('content-type', 'text/html').end(PAGE);
    const accountId = new URLSearchParams(await text(request)).get('name') ?? '';
    return provider.interactionFinished(request, response, accountId
      ? { login: { accountId } }
      : { error: 'access_denied', error_description: 'no user name was entered' });
  });
  await new Promise((done) => server.listen(port, 'localhost', () => done(null)));
  return () => {
    server.close();
    // Nodes keep their connections open for a while, so close them explicitly.
    server.closeAllConnections();
  };
}

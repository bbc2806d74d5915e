// SPDX-License-Identifier: Apache-2.0
//
// npm's oidc-provider, set up as a company's would be. Usage: node provider.js SETTINGS.json
// SIGHUP reads the settings again and keeps all logins. It prints "ready" each time. Any password is right.
import {generateKeyPairSync} from 'node:crypto';
import {readFileSync} from 'node:fs';
import {createServer} from 'node:https';
import Provider from 'oidc-provider';
import {createMemoryAdapter} from 'oidc-provider/lib/adapters/memory_adapter.js';

const adapter = createMemoryAdapter(); // by default each Provider has a store of its own, so SIGHUP would end all logins
const keys = new Map();
let settings, provider, serve;

/** The same name gives the same key. A name that starts with "ec" gives an EC key. */
function key(kid) {
  const pair = () => (kid.startsWith('ec') ? generateKeyPairSync('ec', {namedCurve: 'P-256'}) : generateKeyPairSync('rsa', {modulusLength: 2048}));
  if (!keys.has(kid)) keys.set(kid, {...pair().privateKey.export({format: 'jwk'}), kid, use: 'sig'});
  return keys.get(kid);
}

// The provider's own pages load fonts from elsewhere.
const page = (body) => `<!doctype html><title>Provider</title><link rel="icon" href="data:,">${body}`;
const withButton = (ctx, form) => (ctx.body = page(form.replace('</form>', '<button>Continue</button></form>')));

/** Where well-known providers are stricter than this one, or word their answers differently, it does as they do. */
function imitate(ctx) {
  const {route, body: form} = ctx.oidc ?? {};
  const answer = (status, error, error_description) => Object.assign(ctx, {status, body: {error, error_description}});
  if (route === 'discovery' && settings.entra) {
    ctx.body.cloud_instance_name = 'microsoftonline.com';
  } else if (route === 'device_authorization' && settings.google) {
    answer(401, 'invalid_client', 'Invalid client type.');
  } else if (route === 'device_authorization' && ctx.status === 200) {
    ctx.body.interval = 1;
    // gtmctl knows Entra ID by this part of the address, which still leads here.
    if (settings.entra) ctx.body.verification_uri_complete += '&like=microsoft.com/devicelogin';
    if (ctx.get('authorization')) answer(400, 'invalid_request', 'Dex reads the secret from the form here');
  } else if (form?.client_id && ctx.get('authorization')) {
    answer(400, 'invalid_request', 'Okta takes this for multiple client credentials');
  } else if (ctx.body?.error === 'invalid_client' && settings.refusal) {
    answer(...settings.refusal, 'Another provider words it like this');
  } else if (ctx.body?.error === 'invalid_client') {
    answer(401, 'unauthorized_client', 'Keycloak says that the credentials are invalid');
  } else if (route === 'revocation' && !ctx.oidc.entities.RefreshToken) {
    answer(200, 'invalid_token', 'Keycloak says this of a token that has expired');
  }
}

function load() {
  settings = JSON.parse(readFileSync(process.argv[2]));
  const alg = settings.key.startsWith('ec') ? 'ES256' : 'RS256';
  provider = new Provider(settings.issuer, {
    adapter,
    clients: settings.clients.map((client) => ({id_token_signed_response_alg: alg, ...client})),
    jwks: {keys: [key(settings.key)]},
    cookies: {keys: ['for tests only']},
    claims: {email: ['email', 'email_verified'], groups: ['groups']},
    conformIdTokenClaims: settings.thin ?? false, // true keeps the claims of the scopes for UserInfo, as Okta does
    findAccount: (_, sub) => ({accountId: sub, claims: () => ({sub, email: `${sub}@example.com`, email_verified: true, groups: settings.groups[sub]})}),
    rotateRefreshToken: true, // and a refresh token that is used twice ends its login
    pkce: {required: () => true},
    ttl: {IdToken: settings.token_s, AccessToken: 60, DeviceCode: 600, Grant: 3600, Interaction: 600, RefreshToken: 3600, Session: 3600},
    renderError: (ctx, out) => (ctx.body = page(`<h1>${out.error}</h1>`)),
    features: {
      devInteractions: {enabled: false},
      revocation: {enabled: true},
      deviceFlow: {enabled: true, userCodeInputSource: withButton, userCodeConfirmSource: withButton, successSource: (ctx) => (ctx.body = page('Done'))},
    },
  });
  provider.use(async (ctx, next) => {
    await next();
    imitate(ctx);
  });
  serve = provider.callback();
}

async function interact(request, response) {
  const {params} = await provider.interactionDetails(request, response);
  if (request.method === 'GET') {
    response.setHeader('Content-Type', 'text/html');
    return response.end(page('<form method="post"><label>User <input name="user"></label><button>Continue</button></form>'));
  }
  let body = '';
  for await (const piece of request) body += piece;
  const accountId = new URLSearchParams(body).get('user');
  if (!settings.groups[accountId]) return provider.interactionFinished(request, response, {error: 'access_denied', error_description: 'unknown user'});
  const grant = new provider.Grant({accountId, clientId: params.client_id});
  grant.addOIDCScope(params.scope);
  return provider.interactionFinished(request, response, {login: {accountId}, consent: {grantId: await grant.save()}});
}

load();
process.on('SIGHUP', () => {
  load();
  console.log('ready');
});
createServer({cert: readFileSync(settings.cert), key: readFileSync(settings.cert_key)}, (request, response) =>
  request.url.startsWith('/interaction/') ? interact(request, response).catch((e) => response.end(String(e))) : serve(request, response),
).listen(settings.port, settings.address, () => console.log('ready'));

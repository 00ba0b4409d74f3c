// SPDX-License-Identifier: MPL-2.0
// The ingress beside a real Traefik with the same tags, and in front of a real oauth2-proxy.

import assert from 'node:assert/strict';
import type { RequestListener } from 'node:http';
import { test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import { hashSync } from 'bcryptjs';
import type { HttpResponse } from '#base';
import { freePort } from '#testing';
import { peerProgram } from '../../e2e/stage/peers.ts';
import { type Request, send, startPeer, startTraefik, traefik } from './peer-fixture.ts';
import { backendAt, routesOfServices, serve, type TaggedService, TestIngress } from './proxy-fixture.ts';

const oauth2Proxy = peerProgram('oauth2-proxy');
const basic = (credentials: string) => ({ authorization: `Basic ${btoa(credentials)}` });

/** Responds with its name and with what a middleware may have changed. It is long enough to be compressed. */
const echo =
  (name: string): RequestListener =>
  ({ url, headers }, response) => {
    const names =
      /^(host|authorization|x-(user|auth-request-user|script-name|removed|replaced-path|forwarded-(prefix|host|proto|for)))$/;
    const seen = Object.entries(headers).filter(([key]) => names.test(key));
    response.setHeader('content-type', 'text/plain').setHeader('x-powered-by', 'x');
    response.end(JSON.stringify({ name, url, ...Object.fromEntries(seen) }).padEnd(2_000));
  };

/** The routers and middlewares of each service. A router without a rule gets `Host(<service>.test)`. */
const labels: Readonly<Record<string, readonly string[]>> = {
  site: ['rule=Host(`site.test`) || Host(`www.site.test`)'],
  api: ['rule=Host(`site.test`) && PathPrefix(`/api`)', 'priority=100', 'stripprefix.prefixes=/api'],
  exact: ['rule=Host(`site.test`) && Path(`/health`)', 'priority=100', 'replacepath.path=/up'],
  prefixed: ['addprefix.prefix=/app'],
  replaced: ['replacepathregex.regex=^/v(\\d+)/(.*)', 'replacepathregex.replacement=/${2}/$1'],
  moved: [
    'redirectregex.regex=^http://moved.test/old/(.*)',
    'redirectregex.replacement=https://site.test/${1}',
  ],
  scheme: ['redirectscheme.scheme=https', 'redirectscheme.port=8443', 'redirectscheme.permanent=true'],
  headers: [
    ...['headers.customRequestHeaders.X-Script-Name=/a', 'headers.customRequestHeaders.X-Removed='],
    ...['headers.customResponseHeaders.X-Powered-By=', 'headers.customResponseHeaders.X-Custom=1'],
    ...['headers.frameDeny=true', 'headers.referrerPolicy=same-origin', 'headers.stsSeconds=60'],
    ...['headers.stsPreload=true', 'headers.forceSTSHeader=true'],
  ],
  cors: [
    ...['headers.accessControlAllowOriginList=https://a.test,https://b.test', 'headers.addVaryHeader=true'],
    ...['headers.accessControlAllowMethods=GET,PUT', 'headers.accessControlMaxAge=100'],
    'headers.accessControlAllowCredentials=true',
  ],
  zip: ['compress=true'],
  inside: ['ipallowlist.sourcerange=10.0.0.0/8, 127.0.0.1'],
  outside: ['ipallowlist.sourcerange=10.0.0.0/8'],
  password: [
    `basicauth.users=ann:${hashSync('secret', 4)},test:$apr1$H6uskkkW$IgXLP6ewTrSuBkTrqE8wj/`,
    ...['basicauth.headerField=X-User', 'basicauth.removeHeader=true'],
  ],
  limited: ['ratelimit.average=1', 'ratelimit.period=1h', 'ratelimit.burst=2'],
  small: ['buffering.maxRequestBodyBytes=5'],
  sso: ['middlewares=secured@file'],
  borrowed: ['middlewares=outside'],
  sticky: ['sticky.cookie.name=node', 'sticky.cookie.httpOnly=true'],
};

function tagsOf(name: string, own: readonly string[]): string[] {
  const kindOf = (label: string): string =>
    /^(rule|priority|middlewares|entrypoints)=/.test(label)
      ? 'routers'
      : label.startsWith('sticky')
        ? 'services'
        : 'middlewares';
  const uses = own.some((label) => kindOf(label) === 'middlewares') ? [`middlewares=${name}`] : [];
  const tags = ['entrypoints=web', ...own, ...uses].map(
    (label) =>
      `traefik.http.${kindOf(label)}.${name}.${kindOf(label) === 'services' ? 'loadbalancer.' : ''}${label}`,
  );
  return ['traefik.enable=true', ...tags];
}

const preflight = { origin: 'https://b.test', 'access-control-request-method': 'PUT' };
const requests: readonly Request[] = [
  ...[
    'site.test/a?b',
    'www.site.test/api',
    'unknown.test/',
    'site.test/api',
    'site.test/api/a%20b?c',
    'site.test/api-docs',
  ]
    .concat(
      'site.test/health',
      'site.test/health/x',
      'prefixed.test/a?b',
      'replaced.test/v2/a?b',
      'replaced.test/a',
    )
    .concat(
      'moved.test/old/a?b',
      'moved.test/new',
      'scheme.test/a?b',
      'inside.test/',
      'outside.test/',
      'borrowed.test/',
    )
    .concat(
      'password.test/',
      'limited.test/',
      'limited.test/',
      'limited.test/',
      'sso.test/a?b',
      'sticky.test/',
      'nas.test/a',
    )
    .map((address): Request => [`GET ${address}`]),
  ['POST moved.test/old/a', {}, 'x'],
  ['POST scheme.test/', {}, 'x'],
  ['GET headers.test/', { 'x-removed': '1', 'x-script-name': '/b' }],
  ['OPTIONS cors.test/', preflight],
  ['GET cors.test/', { origin: 'https://a.test' }],
  ['GET cors.test/', { origin: 'https://c.test' }],
  ['GET zip.test/', { 'accept-encoding': 'gzip' }],
  ['GET zip.test/', { 'accept-encoding': 'identity' }],
  ['GET outside.test/', { 'x-forwarded-for': '10.0.0.1' }],
  ...['ann:secret', 'test:test', 'ann:wrong', 'bob:secret'].map(
    (credentials): Request => ['GET password.test/', { ...basic(credentials), 'x-user': 'root' }],
  ),
  ['POST small.test/', {}, '12345'],
  ['POST small.test/', {}, '123456'],
  ['GET sso.test/', { cookie: 'ann', 'x-user': 'root' }],
];

/** What both proxies must agree on. The texts of their own responses, and the values of their cookies, differ. */
function meaningOf({ status, headers, body }: HttpResponse): object {
  const names =
    /^(location|content-encoding|access-control-.*|x-(custom|powered-by|frame-options)|referrer-policy|strict-transport-security)$/;
  const text = String(headers['content-encoding'] === 'gzip' ? gunzipSync(body) : body);
  return {
    status,
    ...Object.fromEntries(Object.entries(headers).filter(([name]) => names.test(name))),
    challenge: headers['www-authenticate']?.split(' ')[0],
    cookies: headers['set-cookie']?.map((line) => line.replace(/=\w+/, '=')),
    variesByOrigin: headers.vary?.includes('Origin') === true,
    body: text.startsWith('{') ? JSON.parse(text) : undefined,
  };
}

test('the ingress responds as Traefik does for the same tags and definitions', {
  skip: traefik === undefined && 'Traefik is not installed',
}, async (t) => {
  const services: Record<string, TaggedService> = {};
  for (const [name, own] of Object.entries(labels))
    services[name] = { tags: tagsOf(name, own), backends: [await serve(t, echo(name))] };
  const auth = await serve(t, ({ headers }, response) => {
    const from = ['method', 'proto', 'host', 'uri'].map((name) => headers[`x-forwarded-${name}`]).join('-');
    if (headers.cookie === 'ann') response.setHeader('x-user', 'ann').end();
    else response.writeHead(302, { location: `https://login.test/?from=${from}` }).end();
  });
  const definitions = `http:
  middlewares:
    secured: { chain: { middlewares: [login, named] } }
    login: { forwardAuth: { address: "http://127.0.0.1:${auth.Port}/verify", authResponseHeaders: [X-User] } }
    named: { headers: { customResponseHeaders: { X-Custom: "2" } } }
  routers:
    nas: { rule: "Host(\`nas.test\`)", entryPoints: [web], service: nas, middlewares: [named] }
  services:
    nas: { loadBalancer: { servers: [{ url: "http://127.0.0.1:${(await serve(t, echo('nas'))).Port}" }] } }
`;
  const { port, responds } = await startTraefik(t, () => services, definitions);
  const ingress = await TestIngress.start(t, routesOfServices(services, definitions));
  await responds(port, ['GET sso.test/'], 302);
  for (const request of requests)
    assert.deepEqual(
      meaningOf(await send(ingress.ports.http, request)),
      meaningOf(await send(port, request)),
      JSON.stringify(request),
    );
});

test('oauth2-proxy admits a user who has logged in, and nobody once it is gone', {
  skip: oauth2Proxy === undefined && 'oauth2-proxy is not installed',
}, async (t) => {
  const port = await freePort();
  const { stop, responds } = startPeer(
    t,
    [
      oauth2Proxy ?? '',
      ...[
        `--http-address=127.0.0.1:${port}`,
        '--htpasswd-file=users',
        '--set-xauthrequest',
        '--reverse-proxy',
      ],
      // It needs a provider, which it doesn't contact for the users of its file.
      ...['--provider=github', '--client-id=unused', '--client-secret=unused', '--email-domain=*'],
      ...[`--cookie-secret=${'!'.repeat(32)}`, '--upstream=static://202'],
    ],
    { users: `ann:${hashSync('secret', 4)}\n` },
  );
  await responds(port, ['GET localhost/ping'], 200);
  const login = [
    'ingress.forward_auth=http://auth/oauth2/auth',
    'ingress.forward_auth_headers=X-Auth-Request-User',
    'ingress.forward_auth_signin=https://shop.test/oauth2/sign_in?rd={uri}',
  ];
  const ingress = await TestIngress.start(
    t,
    routesOfServices({
      auth: { tags: ['ingress.host=shop.test', 'ingress.path=/oauth2'], backends: [backendAt(port)] },
      web: { tags: ['ingress.host=shop.test', ...login], backends: [await serve(t, echo('web'))] },
    }),
  );
  const forged = { 'x-auth-request-user': 'root' };
  const { status, headers } = await ingress.get('/page?a=1&b=2', forged);
  const signInPath = '/oauth2/sign_in?rd=%2Fpage%3Fa%3D1%26b%3D2';
  assert.deepEqual([status, headers.location], [302, `https://shop.test${signInPath}`]);
  assert.match((await ingress.get(signInPath)).body, /name="rd" value="\/page\?a=1&amp;b=2"/);
  const signIn = async (password: string): Promise<string> => {
    const form = { 'content-type': 'application/x-www-form-urlencoded' };
    const reply = await ingress.get('/oauth2/sign_in', form, `username=ann&password=${password}&rd=/`);
    return (reply.headers['set-cookie'] ?? []).map((line) => line.split(';')[0]).join('; ') || 'none=1';
  };
  assert.equal((await ingress.get('/', { cookie: await signIn('wrong') })).status, 302);
  const session = { ...forged, cookie: await signIn('secret') };
  assert.equal(JSON.parse((await ingress.get('/', session)).body)['x-auth-request-user'], 'ann');
  await stop();
  assert.equal((await ingress.get('/', session)).status, 502);
});

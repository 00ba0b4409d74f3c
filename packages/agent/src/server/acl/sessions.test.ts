// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { ACLTokenResponse, UISession } from '@serai/api';
import { type AclCluster, aclCluster, type TestHttp, testHttp } from '#testing';

type Headers = Readonly<Record<string, string>>;

interface Stage extends AclCluster {
  readonly http: TestHttp;
  readonly signIn: (body: object, headers?: Headers) => ReturnType<TestHttp['ask']>;
  /** Returns the status code of a request that requires a signed-in user. */
  readonly status: (cookie: string, headers?: Headers, line?: string) => Promise<number>;
}

const own = { 'Sec-Fetch-Site': 'same-origin' };

async function stage(t: TestContext): Promise<Stage> {
  const cluster = await aclCluster(t);
  const http = await testHttp(t, { dependencies: { rpc: cluster.cluster.rpc } });
  const signIn: Stage['signIn'] = (body, headers = {}) =>
    http.ask('POST /v1/acl/session', { headers, body: JSON.stringify(body) });
  const status: Stage['status'] = async (Cookie, headers = own, line = 'GET /v1/acl/tokens') =>
    (await http.ask(line, { headers: { Cookie, ...headers } })).status;
  return { ...cluster, http, signIn, status };
}

const cookieOf = (answer: Awaited<ReturnType<TestHttp['ask']>>): string =>
  String(answer.headers['set-cookie']).split(';', 1)[0] ?? '';

test('signing in sets an HttpOnly session cookie whose secret appears in no response body', async (t) => {
  const { root, http, signIn, status } = await stage(t);
  const answer = await signIn({ SecretID: root, Root: '/serai' });
  assert.equal(answer.status, 200);
  const [line = ''] = answer.headers['set-cookie'] ?? [];
  assert.match(
    line,
    new RegExp(
      `^serai-session-${http.port}=serai-ui-[\\w-]{43}; Path=/serai/v1; Max-Age=43200; HttpOnly; SameSite=Strict$`,
    ),
  );
  const secret = cookieOf(answer).split('=')[1] ?? '';
  assert.ok(!answer.text.includes(secret) && !answer.text.includes(root));
  assert.equal(await status(cookieOf(answer)), 200);
  const self = await http.ask('GET /v1/acl/token/self', { headers: { Cookie: cookieOf(answer), ...own } });
  const shown = JSON.parse(self.text) as ACLTokenResponse;
  assert.deepEqual([shown.SecretID, shown.Type], ['', 'management']);
  assert.equal(shown.ExpirationTime, (JSON.parse(answer.text) as UISession).Expires);
  const read = await http.ask(`GET /v1/acl/token/${shown.AccessorID}`, {
    headers: { Cookie: cookieOf(answer), ...own },
  });
  assert.ok(!read.text.includes(secret) && !read.text.includes(root));
  const oneTime = await http.ask('POST /v1/acl/token/onetime', {
    headers: { Cookie: cookieOf(answer), ...own },
  });
  assert.equal(oneTime.status, 403, 'the token does not come out of a browser');
  const secure = await signIn({ SecretID: root }, { 'X-Forwarded-Proto': 'https' });
  assert.match(String(secure.headers['set-cookie']), /^__Secure-serai-session-.*; Path=\/v1; .*; Secure$/);
});

test('the cookie is accepted only from same-origin pages, and its secret only as a cookie', async (t) => {
  const { root, http, signIn, status } = await stage(t);
  const cookie = cookieOf(await signIn({ SecretID: root }));
  const secret = cookie.split('=')[1] ?? '';
  const host = `127.0.0.1:${http.port}`;
  const may: readonly Headers[] = [
    own,
    { 'X-Serai-UI': '1' },
    { Origin: `http://${host}` },
    { ...own, Origin: `http://${host}` },
  ];
  for (const headers of may) assert.equal(await status(cookie, headers), 200, JSON.stringify(headers));
  const mayNot: readonly Headers[] = [
    {},
    { 'Sec-Fetch-Site': 'cross-site' },
    { 'Sec-Fetch-Site': 'same-site' },
    { 'Sec-Fetch-Site': 'none' },
    { 'Sec-Fetch-Site': 'cross-site', 'X-Serai-UI': '1' },
    { Origin: 'https://evil.example', 'X-Serai-UI': '1' },
    { ...own, Origin: 'https://evil.example' },
    { Origin: 'null' },
  ];
  for (const headers of mayNot) assert.equal(await status(cookie, headers), 403, JSON.stringify(headers));
  for (const headers of [{ 'X-Nomad-Token': secret }, { Authorization: `Bearer ${secret}` }])
    assert.equal(await status('', headers), 403, 'no header of a program');
  // A cross-origin form submission is a simple request, so no CORS preflight blocks it.
  const form = { Origin: 'https://evil.example', 'Content-Type': 'text/plain' };
  assert.equal(await status(cookie, form, 'POST /v1/jobs'), 403);
  const socket = { Upgrade: 'websocket', Connection: 'Upgrade', Origin: 'https://evil.example' };
  const exec = 'GET /v1/client/allocation/x/exec?task=t&command=%5B%22sh%22%5D';
  assert.equal(await status(cookie, socket, exec), 403);
});

test('a session ends when it expires, when its token is deleted or expires, and when it is revoked', async (t) => {
  const { root, cluster, http, signIn, status, value, token } = await stage(t);
  const user = await token('none');
  const first = cookieOf(await signIn({ SecretID: user.SecretID }));
  const second = await signIn({ SecretID: user.SecretID }, { 'User-Agent': 'Browser 1.0' });
  const line = 'GET /v1/acl/token/self';
  assert.equal(await status(first, own, line), 200);
  const sessions = (cookie: string) =>
    http.ask('GET /v1/acl/sessions', { headers: { Cookie: cookie, ...own } });
  const listed = JSON.parse((await sessions(cookieOf(second))).text) as UISession[];
  assert.equal(listed.length, 2);
  assert.deepEqual(
    listed.filter(({ Current }) => Current).map(({ Browser }) => Browser),
    ['Browser 1.0'],
  );
  const other = cookieOf(await signIn({ SecretID: (await token('none')).SecretID }));
  const { ID } = JSON.parse(second.text) as UISession;
  assert.equal(await status(other, own, `DELETE /v1/acl/session/${ID}`), 403, "somebody else's");
  await value(root, `DELETE /v1/acl/session/${ID}`);
  assert.equal(await status(cookieOf(second), own, line), 404);
  const out = await http.ask('DELETE /v1/acl/session', { headers: { Cookie: first, ...own } });
  assert.match(String(out.headers['set-cookie']), /=; Path=\/v1; Max-Age=0; HttpOnly/);
  assert.equal(await status(first, own, line), 404);
  const third = cookieOf(await signIn({ SecretID: user.SecretID }));
  await value(root, `DELETE /v1/acl/token/${user.AccessorID}`);
  assert.equal(await status(third, own, line), 404);
  const short = await value<ACLTokenResponse>(root, 'PUT /v1/acl/token', {
    Type: 'management',
    ExpirationTTL: '1m',
  });
  const answer = await signIn({ SecretID: short.SecretID });
  assert.match(String(answer.headers['set-cookie']), /Max-Age=(60|59);/);
  assert.equal(await status(cookieOf(answer)), 200);
  await cluster.advance(61_000);
  assert.equal(await status(cookieOf(answer)), 403);
});

test('a one-time token signs in once, and missing or invalid credentials are rejected', async (t) => {
  const { root, signIn, status, value } = await stage(t);
  const made = await value<{ OneTimeToken: { OneTimeSecretID: string } }>(root, 'POST /v1/acl/token/onetime');
  const body = { OneTimeSecretID: made.OneTimeToken.OneTimeSecretID };
  const answer = await signIn(body);
  assert.equal(await status(cookieOf(answer)), 200);
  assert.equal((await signIn(body)).status, 403);
  assert.equal((await signIn({ SecretID: 'wrong' })).status, 403);
  assert.equal((await signIn({})).status, 400);
  assert.equal((await signIn({ SecretID: root, OneTimeSecretID: 'x' })).status, 400);
  assert.equal((await signIn({ SecretID: cookieOf(answer).split('=')[1] ?? '' })).status, 403);
  for (const Root of ['/a; Domain=evil.example', '/a/../b', 'a', '/a\r\nX: y'])
    assert.equal((await signIn({ SecretID: root, Root })).status, 400, Root);
});

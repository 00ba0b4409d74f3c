// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { registerHooks } from 'node:module';
import { test } from 'node:test';

// Node cannot load the design system's JSX, and the transport needs only its clock.
registerHooks({
  resolve: (specifier, context, next) =>
    specifier.endsWith('/design/index.ts')
      ? { url: 'data:text/javascript,export const updateServerTime = () => {}', shortCircuit: true }
      : next(specifier, context),
});

test("the session stays in the agent's own region while the page shows another", async (t) => {
  const location = new URL('https://agent/ui/?region=west');
  const page = { location, document: { baseURI: 'https://agent/ui/' }, addEventListener: () => {} };
  Object.assign(globalThis, page, { window: globalThis, isSecureContext: true });
  const urls: string[] = [];
  t.mock.method(globalThis, 'fetch', async (url: string) => {
    urls.push(String(url));
    return Response.json({ AccessorID: 'a', Name: 'anna' });
  });
  const { signIn, signOut } = await import('./session.ts');
  assert.equal((await signIn('secret')).name, 'anna');
  await signOut();
  assert.equal(urls.length, 3);
  for (const url of urls) assert.doesNotMatch(url, /region/);
});

test('a sign-in over plain HTTP fails with the reason if the browser drops the cookie', async (t) => {
  const location = new URL('http://agent/ui/');
  const page = { location, document: { baseURI: 'http://agent/ui/' }, addEventListener: () => {} };
  Object.assign(globalThis, page, { window: globalThis, isSecureContext: false });
  t.mock.method(globalThis, 'fetch', async () => Response.json({ AccessorID: 'anonymous' }));
  const { signIn } = await import('./session.ts');
  await assert.rejects(signIn('secret'), /not served over HTTPS/);
});

test('a rate limit does not mean that there is no session', async (t) => {
  const location = new URL('https://agent/ui/');
  const page = { location, document: { baseURI: 'https://agent/ui/' }, addEventListener: () => {} };
  Object.assign(globalThis, page, { window: globalThis, isSecureContext: true });
  t.mock.method(globalThis, 'fetch', async () => new Response('too many requests', { status: 429 }));
  const { fetchCurrentUser } = await import('./session.ts');
  await assert.rejects(fetchCurrentUser(), /too many requests/);
});

test('a denial during the check of an earlier one still finds that the session has ended', async (t) => {
  const location = new URL('https://agent/ui/');
  const page = { location, document: { baseURI: 'https://agent/ui/' }, addEventListener: () => {} };
  Object.assign(globalThis, page, { window: globalThis, isSecureContext: true });
  const firstCheck = Promise.withResolvers<Response>();
  const checks = [firstCheck.promise];
  const denied = () => new Response('Permission denied', { status: 403 });
  t.mock.method(globalThis, 'fetch', async (url: string) =>
    url.includes('/token/self') ? await (checks.shift() ?? denied()) : denied(),
  );
  const { onSessionExpired, signOut } = await import('./session.ts');
  const ended = Promise.withResolvers<void>();
  t.after(onSessionExpired(ended.resolve));
  await assert.rejects(signOut());
  await assert.rejects(signOut());
  firstCheck.resolve(Response.json({ AccessorID: 'a', Name: 'anna' }));
  await ended.promise;
});

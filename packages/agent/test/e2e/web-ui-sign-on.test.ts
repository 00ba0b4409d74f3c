// SPDX-License-Identifier: MPL-2.0
// Tests single sign-on in a real browser with an identity provider that refuses or hangs.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { skipUnlessNightly } from '../../src/testing/repetitions.ts';
import { client, startProvider } from '../integration/acl/oidc-provider.ts';
import { Stage } from './stage/stage.ts';
import { put, startAclAgent } from './ui/access.ts';
import { hasBrowser, TestBrowser } from './ui/browser.ts';
import { press, sees } from './ui/checks/tenants.ts';

test('single sign-on says why it failed if the provider refuses or hangs, and works afterward', {
  skip: skipUnlessNightly() || (!hasBrowser && 'Chromium is missing'),
  timeout: 300_000,
}, async (t) => {
  const { origin, admin } = await startAclAgent(new Stage(t));
  const redirectUri = `${origin}/ui/settings/tokens`;
  const faults = { refuses: false, hangsAt: '' };
  const issuer = await startProvider(t, { redirectUri, claims: {}, faults });
  const Config = {
    OIDCDiscoveryURL: issuer,
    OIDCClientID: client.id,
    OIDCClientSecret: client.secret,
    AllowedRedirectURIs: [redirectUri],
    ListClaimMappings: { groups: 'groups' },
  };
  const method = { Name: 'company', Type: 'OIDC', TokenLocality: 'local', MaxTokenTTL: '1h', Config };
  await put(`${origin}/v1/acl/auth-method`, method, admin);
  await put(
    `${origin}/v1/acl/binding-rule`,
    { AuthMethod: 'company', BindType: 'policy', BindName: 'reader' },
    admin,
  );

  await using browser = await TestBrowser.start(origin);
  const page = await (await browser.context({ origins: [origin, issuer] })).newPage();
  page.setDefaultTimeout(60_000);
  const button = 'Sign in with company';
  const failure = async (): Promise<string> =>
    (await page.getByText(/^Sign-in with company failed: /).textContent()) ?? '';
  await page.goto('/ui/jobs?state=failing');

  faults.hangsAt = '/.well-known/';
  await press(page, button);
  await page.getByRole('button', { name: button, disabled: true }).waitFor();
  assert.match(await failure(), /127\.0\.0\.1/);

  Object.assign(faults, { refuses: true, hangsAt: '' });
  await press(page, button);
  await sees(page, 'Sign-in with company failed: Your account is disabled');

  Object.assign(faults, { refuses: false, hangsAt: '/token' });
  await press(page, button);
  await sees(page, 'Waiting for the identity provider');
  assert.match(await failure(), /127\.0\.0\.1/);
  assert.match(page.url(), /\/ui\/jobs\?state=failing$/);

  faults.hangsAt = '';
  await press(page, button);
  await page.getByRole('heading', { name: 'Jobs' }).waitFor();
  assert.deepEqual(browser.errors, []);
});

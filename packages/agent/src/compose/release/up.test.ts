// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { convertCompose } from '../convert/convert.ts';
import { findingsForIngress } from './up.ts';

test("Traefik's certificates are mentioned only if the project has any, and the cluster has no ACME CA", async () => {
  const isNoted = async (ACMEDirectory: string, ...more: string[]): Promise<boolean> => {
    const labels = ['traefik.enable=true', 'traefik.http.routers.web.rule=Host(`shop.test`)', ...more];
    const web = { image: 'web:1', expose: [8000], labels };
    const { findings } = convertCompose({ text: JSON.stringify({ services: { web } }) });
    const session = { client: { value: async () => ({ ACMEDirectory }) } };
    return (await findingsForIngress(session as never, findings)).some(({ text }) => /local CA/.test(text));
  };
  const resolver = 'traefik.http.routers.web.tls.certresolver=le';
  assert.equal(await isNoted(''), false);
  assert.equal(await isNoted('', resolver), true);
  assert.equal(await isNoted('https://ca.test/directory', resolver), false);
});

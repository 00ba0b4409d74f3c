// SPDX-License-Identifier: MPL-2.0
// Browser checks of the usage history, the form for a first app and Compose files.

import assert from 'node:assert/strict';
import type { UsageHistory, UsageRanking } from '@serai/api';
import { assertAccessible, open, replaceText, type UiCheck, visit } from '../fixture.ts';
import { fill, press, read, request, sees, setUpTenants } from './tenants.ts';

/** Browser checks of usage charts and lists, and of the two ways to start without a job file. */
export const usageChecks: readonly UiCheck[] = [
  {
    name: 'the log search finds lines by text and time, and rejects an invalid time',
    run: async (stage) => {
      await using opened = await open(stage, 'logs?job=mailer');
      const { page } = opened;
      await page.getByRole('link', { name: 'Search older logs' }).click();
      await page
        .getByText(/^[0-9a-f]{8} server/)
        .first()
        .waitFor();
      await assertAccessible(page, 'the log search');
      await fill(page, 'Text', 'no task writes this');
      await page.getByLabel('Since').press('Enter');
      await sees(page, 'No matching lines');
      await fill(page, 'Since', 'yesterday');
      await page.getByLabel('Since').press('Enter');
      await sees(page, 'since must be a duration');
    },
  },
  {
    name: 'usage has history and sorts, and a token sees only that of its namespace',
    run: async (stage) => {
      const tenant = await setUpTenants(stage);
      await using opened = await open(stage, 'usage');
      const { page } = opened;
      await page.getByRole('row', { name: /billing prod [\d.]+ [KM]iB of 16 MiB/ }).waitFor();
      await press(page, 'CPU');
      await page.locator('th[aria-sort=descending]').getByText('CPU', { exact: true }).waitFor();
      await assertAccessible(page, 'usage');
      await visit(page, 'jobs/shop/checkout@default?range=day');
      await page.getByRole('img', { name: /^Memory: [\d.]+ [KM]iB, peak/ }).waitFor();
      await page.getByRole('row', { name: /main \/ server [\d.]+ [KM]iB of 16 MiB/ }).waitFor();

      const all = await read<UsageRanking>(stage, 'usage/allocations?namespace=*&sort=memory');
      const sizes = (all.Rows ?? []).map(({ MemoryBytes }) => MemoryBytes);
      assert.deepEqual(
        sizes,
        sizes.toSorted((a, b) => b - a),
      );
      const idIn = (namespace: string): string =>
        all.Rows?.find(({ Name, Namespace }) => Name.startsWith('billing') && Namespace === namespace)?.ID ??
        '';
      const [node] = (await read<UsageRanking>(stage, 'usage/nodes')).Rows ?? [];
      assert.ok((await read<UsageHistory>(stage, `usage/node/${node?.ID}`)).Points?.[0]?.MemoryBytes);
      for (const [path, status] of [
        [`allocation/${idIn('prod')}`, 200],
        ['job/billing?namespace=prod', 200],
        [`allocation/${idIn('default')}?namespace=prod`, 404],
        ['job/billing', 403],
        ['jobs', 403],
        ['nodes', 403],
        [`node/${node?.ID}`, 403],
      ] as const)
        assert.equal((await request(stage, `usage/${path}`, tenant)).status, status, path);
      const top = await stage.agent.ok('top -namespace=*', { env: { NOMAD_TOKEN: tenant } });
      assert.match(top, /^Name .*\nbilling +prod +[\d.]+ [KM]iB \/ 16 MiB .*\n?$/);
    },
  },
  {
    name: 'the app form and a Compose file put secrets in a variable, and replace nothing',
    run: async (stage) => {
      await setUpTenants(stage);
      const assertSecretOf = async (job: string): Promise<void> => {
        await sees(page, `Submitted ${job} in namespace prod`);
        const { Items } = await read<{ Items: object }>(stage, `var/nomad/jobs/${job}?namespace=prod`);
        assert.deepEqual(Object.values(Items), ['swordfish']);
        for (const path of [`job/${job}?`, `job/${job}/submission?version=0&`])
          assert.match(
            JSON.stringify(await read(stage, `${path}namespace=prod`)),
            /^(?!.*swordfish).*nomadVar/,
          );
        assert.equal((await request(stage, `var/nomad/jobs/${job}`)).status, 404);
      };
      await using opened = await open(stage, 'deploy');
      const { page } = opened;
      await fill(page, 'Name', 'billing');
      await page.getByLabel('Namespace').selectOption('prod');
      await fill(page, 'Host name', 'shop.example.com');
      await fill(page, 'Secret name', 'DB_PASSWORD');
      await fill(page, 'Secret value', 'swordfish');
      await press(page, 'Deploy');
      await sees(page, 'Enter an image');
      await sees(page, 'No node runs the ingress');
      await sees(page, 'Host(`shop.example.com`)');
      await assertAccessible(page, 'the app form');
      // If this machine has Docker, it tries to pull the image from loopback.
      await fill(page, 'Image', '127.0.0.1:1/shop:1');
      await press(page, 'Deploy');
      await sees(page, 'Job billing in namespace prod already exists');
      assert.equal((await request(stage, 'var/nomad/jobs/billing?namespace=prod')).status, 404);
      await fill(page, 'Name', 'store');
      await press(page, 'Deploy');
      await assertSecretOf('store');

      const Compose =
        'name: blog\nservices:\n  db:\n    image: 127.0.0.1:1/db:1\n    environment:\n      DB_PASSWORD: ${PW}\n';
      await visit(page, 'jobs/run');
      await replaceText(page.getByLabel('Job file'), Compose);
      await page.getByLabel('Namespace').selectOption('prod');
      await fill(page, 'Contents of .env', 'PW=swordfish');
      await press(page, 'Convert to a job');
      await sees(page, 'Run saves db__DB_PASSWORD in the variable nomad/jobs/blog');
      await replaceText(page.getByLabel('Job file'), 'job "news" {}');
      await press(page, 'Plan');
      await sees(page, 'The job was renamed');
      await press(page, 'Back to the Compose file');
      await fill(page, 'Contents of .env', 'PW=swordfish');
      await press(page, 'Convert to a job');
      const planned = page.waitForResponse(/\/job\/blog\/plan/);
      await press(page, 'Plan');
      const { FailedTGAllocs } = await (await planned).json();
      await press(page, 'Run');
      await assertSecretOf('blog');
      // Without Docker on this machine, the job is registered and stays pending.
      await sees(page, FailedTGAllocs?.db ? 'Open the app' : 'Release 1');
    },
  },
];

// SPDX-License-Identifier: MPL-2.0
// Browser checks of pages whose subject changes while they are open.

import assert from 'node:assert/strict';
import { MeshEdge, MeshGraph, type MeshIntention, make } from '@serai/api';
import { put } from '../access.ts';
import { phone } from '../browser.ts';
import { assertAccessible, replaceText, signedInContext, type UiCheck, visit } from '../fixture.ts';
import { api, fill, press, read, sees } from './tenants.ts';

/** Browser checks of pages whose cluster state, connection or content changes while they are open. */
export const changingStateChecks: readonly UiCheck[] = [
  {
    name: 'the overview does not claim health while a job starts, and reports its first crash',
    beside: true,
    run: async (stage) => {
      await put(api(stage, 'namespace/solo'), { Name: 'solo' }, stage.admin);
      await put(
        api(stage, 'acl/policy/solo'),
        { Name: 'solo', Rules: 'namespace "solo" { policy = "read" }' },
        stage.admin,
      );
      const token = { Name: 'solo', Type: 'client', Policies: ['solo'] };
      const { SecretID } = await put<{ SecretID: string }>(api(stage, 'acl/token'), token, stage.admin);
      const context = await signedInContext(stage, SecretID);
      const page = await context.newPage();
      const headline = (name: string): Promise<void> => page.getByRole('heading', { name }).waitFor();
      const run = (script: string): Promise<unknown> => {
        const Tasks = [
          {
            Name: 't',
            Driver: 'raw_exec',
            Config: { command: '/bin/sh', args: ['-c', script] },
            Resources: { CPU: 20, MemoryMB: 16 },
          },
        ];
        // Neither the deployment nor the restart delay ends during the check.
        const TaskGroups = [
          { Name: 'g', Tasks, Update: { MinHealthyTime: 240e9 }, RestartPolicy: { Delay: 240e9 } },
        ];
        return put(
          api(stage, 'jobs?namespace=solo'),
          { Job: { ID: 'solo', Namespace: 'solo', TaskGroups } },
          stage.admin,
        );
      };
      await page.goto('/ui/');
      await headline('Everything is healthy');
      await run('exec sleep 600');
      await headline('1 job is not fully healthy yet');
      await run('exit 3');
      await sees(page, 'Task t of solo crashed');
      // A cause can start with a program's output, so it is shown unchanged.
      await sees(page, /^exit code 3; /);
      await visit(page, 'jobs/solo@solo');
      await sees(page, '1 crashing');
      await sees(page, 'Task t of solo crashed');
      await sees(page, /^exit code 3; /);
      await context.close();
      const headers = { 'x-nomad-token': stage.admin };
      await fetch(api(stage, 'job/solo?namespace=solo&purge=true'), { method: 'DELETE', headers });
    },
  },
  {
    name: 'Allow does not replace a deny intention that was saved while its dialog was open',
    run: async (stage) => {
      const context = await signedInContext(stage, stage.admin);
      const page = await context.newPage();
      // The agent runs no mesh proxy, so the denied connection is simulated. The intentions are real.
      const Edges = [make(MeshEdge, { Source: 'default/web', Destination: 'default/api' })];
      await page.route(/\/v1\/mesh\/graph/, (route) => route.fulfill({ json: make(MeshGraph, { Edges }) }));
      await page.goto('/ui/services/mesh');
      const dialog = page.getByRole('dialog');
      const openDialog = async (): Promise<void> => {
        await press(page, 'Allow');
        await dialog.getByRole('button', { name: 'Allow', disabled: false }).waitFor();
      };
      const actions = async (): Promise<string[]> =>
        (await read<MeshIntention[]>(stage, 'mesh/intentions')).map(({ Action }) => Action);
      await openDialog();
      const pair = {
        SourceNS: 'default',
        SourceName: 'web',
        DestinationNS: 'default',
        DestinationName: 'api',
      };
      await put(api(stage, 'mesh/intention'), { ...pair, Action: 'deny' }, stage.admin);
      await dialog.getByRole('button', { name: 'Allow' }).dispatchEvent('click');
      await sees(page, 'This changed after you opened the dialog');
      assert.deepEqual(await actions(), ['deny']);
      await press(dialog, 'Cancel');
      await page.reload();
      await openDialog();
      await press(dialog, 'Allow');
      await sees(page, 'default/web may now connect to default/api');
      assert.deepEqual(await actions(), ['allow']);
      await context.close();
    },
  },
  {
    name: 'a change that gets no response does not claim to be retried',
    run: async (stage) => {
      const context = await signedInContext(stage, stage.admin);
      const page = await context.newPage();
      await page.route(/\/v1\/namespace\/unsaved/, (route) => route.abort());
      await page.goto('/ui/tenancy');
      await press(page, 'New namespace');
      await fill(page, 'Name', 'unsaved');
      await press(page.getByRole('dialog'), 'Save');
      await sees(page, 'This change is not retried');
      assert.equal(await page.getByRole('dialog').getByText('Retrying').count(), 0);
      await context.close();
    },
  },
  {
    name: 'the job editor stays accessible when a long line makes it scroll on a phone',
    run: async (stage) => {
      const context = await signedInContext(stage, stage.admin, { view: phone });
      const page = await context.newPage();
      await page.goto('/ui/jobs/run');
      await replaceText(page.getByRole('textbox', { name: 'Job file' }), `# ${'long '.repeat(40)}`);
      await assertAccessible(page, 'the job editor on a phone');
      await context.close();
    },
  },
];

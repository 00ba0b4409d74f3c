// SPDX-License-Identifier: MPL-2.0
// Browser checks with two namespaces that hold the same names, and a token that is limited to one of them.

import assert from 'node:assert/strict';
import type { Locator, Page } from 'playwright-core';
import { eventually, waitTimeoutMs } from '../../stage/program.ts';
import { put } from '../access.ts';
import {
  assertAccessible,
  open,
  signedInContext,
  type UiCheck,
  type UiFixture,
  visit,
  visitPages,
} from '../fixture.ts';

const billing = `variable "release" { default = "one" }
variable "zones" { type = list(string) }
job "billing" {
  group "g" {
    network {
      port "http" {}
    }
    service {
      name     = "billing"
      provider = "nomad"
      port     = "http"
      check {
        type     = "tcp"
        interval = "1s"
        timeout  = "1s"
      }
    }
    task "t" {
      driver = "raw_exec"
      config {
        command = "/bin/sleep"
        args    = ["600"]
      }
      env {
        RELEASE = "\${var.release}-\${var.zones[1]}"
      }
      resources {
        cpu    = 20
        memory = 16
      }
    }
  }
}`;

/** Returns the URL of an API path on the fixture's agent. */
export const api = ({ agent }: UiFixture, path: string): string => `http://${agent.address}:4646/v1/${path}`;
/** Sends a GET request to the API, by default as the administrator. */
export const request = (stage: UiFixture, path: string, token = stage.admin): Promise<Response> =>
  fetch(api(stage, path), { headers: { 'x-nomad-token': token } });
/** Reads JSON from the API as the administrator. */
export const read = async <T>(stage: UiFixture, path: string): Promise<T> =>
  (await (await request(stage, path)).json()) as T;

async function releaseIn(stage: UiFixture, namespace: string): Promise<string | undefined> {
  const job = await read<{ TaskGroups: { Tasks: { Env: Record<string, string> }[] }[] }>(
    stage,
    `job/billing?namespace=${namespace}`,
  );
  return job.TaskGroups[0]?.Tasks[0]?.Env['RELEASE'];
}

/** Submits `billing` to `default` and `prod`, and returns the secret of a token for `prod` alone. */
export async function setUpTenants(stage: UiFixture): Promise<string> {
  const { admin } = stage;
  if ((await request(stage, 'acl/policy/prod')).ok) return await newProdToken(stage);
  await put(
    api(stage, 'namespace/prod'),
    { Name: 'prod', Capabilities: { EnabledTaskDrivers: ['*', 'raw_exec'] } },
    admin,
  );
  const VariableFlags = { release: 'two', zones: '["a", "b"]' };
  const Variables = 'release = "overridden"';
  const Job = await put<object>(
    api(stage, 'jobs/parse'),
    { JobHCL: billing, Variables, VariableFlags },
    admin,
  );
  const Submission = { Source: billing, Format: 'hcl2', Variables, VariableFlags };
  for (const Namespace of ['default', 'prod'])
    await put(api(stage, `jobs?namespace=${Namespace}`), { Job: { ...Job, Namespace }, Submission }, admin);
  await put(
    api(stage, 'acl/policy/prod'),
    { Name: 'prod', Rules: 'namespace "prod" { policy = "write" }' },
    admin,
  );
  return await newProdToken(stage);
}

async function newProdToken(stage: UiFixture): Promise<string> {
  const token = { Name: 'prod', Type: 'client', Policies: ['prod'] };
  return (await put<{ SecretID: string }>(api(stage, 'acl/token'), token, stage.admin)).SecretID;
}

/** Drops the session while the job editor is open, and signs in through the form that appears. */
async function signInAgain(page: Page, secret: string): Promise<void> {
  await page.context().clearCookies();
  const signIn = page.getByLabel('Secret ID of a token');
  // The button disappears with the page as soon as any request is denied.
  const plan = page.getByRole('button', { name: 'Plan' });
  while (!(await signIn.isVisible()))
    await plan.evaluateAll((buttons) => buttons.map((button) => button.click()));
  await sees(page, 'You have unsaved changes');
  await page.getByRole('button', { name: 'Copy the unsaved job files' }).waitFor();
  await signIn.fill(secret);
  await press(page, 'Sign in');
  await signIn.waitFor({ state: 'detached' });
}

/** Clicks the button with this name. */
export const press = (within: Page | Locator, name: string): Promise<void> =>
  within.getByRole('button', { name, exact: true }).click();
/** Fills the text field with this name. */
export const fill = (page: Page, name: string | RegExp, text: string): Promise<void> =>
  page.getByRole('textbox', { name, exact: true }).fill(text);
/** Waits for this text. */
export const sees = (page: Page, text: string | RegExp): Promise<void> =>
  page.getByText(text).first().waitFor();

/** Browser checks of namespaces, unsaved input, and the pages for services, storage, KV, tenancy and Sentinel. */
export const tenantChecks: readonly UiCheck[] = [
  {
    name: 'Deploy is disabled for a token that may not submit jobs',
    run: async (stage) => {
      const context = await signedInContext(stage, stage.reader);
      const page = await context.newPage();
      await page.goto('/ui/deploy');
      await page.getByRole('button', { name: 'Deploy', exact: true, disabled: true }).waitFor();
      await context.close();
    },
  },
  {
    name: 'unsaved input does not pass to another token, even one with the same name',
    run: async (stage) => {
      const context = await signedInContext(stage, await setUpTenants(stage));
      const page = await context.newPage();
      await page.goto('/ui/jobs/billing@prod/edit');
      const release = page.getByLabel('-var release', { exact: true });
      const stored = await release.inputValue();
      await release.fill('swordfish');
      await signInAgain(page, await newProdToken(stage));
      assert.equal(await release.inputValue(), stored);
      await context.close();
    },
  },
  {
    name: 'a tenant edits only its own job, and its input survives navigation and a new sign-in',
    run: async (stage) => {
      const secret = await setUpTenants(stage);
      const context = await signedInContext(stage, secret);
      const page = await context.newPage();
      await page.goto('/ui/jobs/billing@prod/edit');
      await fill(page, '-var release', 'three');
      await page.getByRole('link', { name: 'Services', exact: true }).click();
      await page.getByRole('row', { name: /billing prod 0 of 1 passing/ }).waitFor();
      assert.equal(await page.getByRole('row', { name: /billing/ }).count(), 1);
      await page.goBack();

      await page.getByLabel('-var release', { exact: true }).waitFor();
      await signInAgain(page, secret);

      await press(page, 'Plan');
      await sees(page, 'This updates job billing in namespace prod.');
      await press(page, 'Run');
      await press(page, 'Stop');
      await page.getByRole('heading', { name: 'Stop billing in namespace prod?' }).waitFor();
      assert.deepEqual(
        [await releaseIn(stage, 'prod'), await releaseIn(stage, 'default')],
        ['three-b', 'two-b'],
      );
      await page.keyboard.press('Escape');
      await visitPages(page, [
        ['services?name=billing&namespace=prod', /refused/i, 'a service'],
        ['services?name=billing&namespace=default', 'Permission denied'],
        ['tenancy', 'Allowed task drivers'],
        ['kv', 'Permission denied'],
      ]);
      await page.context().clearCookies();
      await visitPages(page, [['jobs/billing@default', 'Your session has ended']]);
      await context.close();
    },
  },
  {
    name: 'the job editor uses the default of a sensitive variable only with consent',
    run: async (stage) => {
      const Source = `variable "key" {\nsensitive = true\ndefault = "none"\n}\njob "keyed" {\ntype = "batch"\nparameterized {}\nmeta { hash = md5(var.key) }\ntask "t" {\ndriver = "raw_exec"\nconfig { command = "/bin/true" }\n}\n}`;
      const parsing = { JobHCL: Source, Variables: 'key = "from the environment"' };
      const Job = await put<object>(api(stage, 'jobs/parse'), parsing, stage.admin);
      await put(api(stage, 'jobs'), { Job, Submission: { Source, Format: 'hcl2' } }, stage.admin);

      await using opened = await open(stage, 'jobs/keyed@default/edit');
      const { page } = opened;
      const run = page.getByRole('button', { name: 'Run', exact: true });
      await press(page, 'Plan');
      assert.ok(await run.isDisabled());
      await page.getByLabel('Use their defaults').check();
      await press(page, 'Plan');
      await run.click();
      await sees(page, 'Submitted keyed');
      await fetch(api(stage, 'job/keyed?purge=true'), {
        method: 'DELETE',
        headers: { 'x-nomad-token': stage.admin },
      });
    },
  },
  {
    name: 'lifting a denial needs consent, and a deleted policy leaves no reference',
    run: async (stage) => {
      await put(
        api(stage, 'acl/policy/strict'),
        { Name: 'strict', Rules: 'node { policy = "deny" }' },
        stage.admin,
      );
      const holder = { Type: 'client', Policies: ['strict'] };
      const { AccessorID } = await put<{ AccessorID: string }>(api(stage, 'acl/token'), holder, stage.admin);
      const rules = async (): Promise<string> =>
        (await read<{ Rules: string }>(stage, 'acl/policy/strict')).Rules;

      await using opened = await open(stage, 'access-control/policies/strict');
      const { page } = opened;
      await fill(page, 'Rules', 'node { policy = "read" }');
      await press(page, 'Save');
      await sees(page, 'it no longer denies node');
      await press(page.getByRole('dialog'), 'Cancel');
      await sees(page, 'nothing was changed');
      assert.match(await rules(), /deny/);
      await press(page, 'Save');
      await press(page.getByRole('dialog'), 'Save anyway');
      await sees(page, 'Saved strict');
      assert.match(await rules(), /read/);

      await press(page, 'Delete');
      await sees(page, 'reference in token');
      await press(page.getByRole('dialog'), 'Delete');
      await sees(page, 'Deleted strict');
      assert.deepEqual((await read<typeof holder>(stage, `acl/token/${AccessorID}`)).Policies ?? [], []);
    },
  },
  {
    name: 'a new policy, namespace or key never replaces one of that name',
    run: async (stage) => {
      await using opened = await open(stage, 'access-control/new-policy');
      const { page } = opened;
      await page.getByLabel('Name').fill('reader');
      await press(page, 'Save');
      await sees(page, 'A policy named reader already exists');
      assert.match((await read<{ Rules: string }>(stage, 'acl/policy/reader')).Rules, /node/);

      const JobACL = { Namespace: 'default', JobID: 'none', Group: 'api' };
      await put(
        api(stage, 'acl/policy/workload'),
        { Name: 'workload', Rules: 'node { policy = "read" }', JobACL },
        stage.admin,
      );
      await visit(page, 'access-control/policies/workload');
      await sees(page, 'attached to group api of job none in namespace default');

      await visit(page, 'access-control/roles');
      await press(page, 'New role');
      await fill(page, /^Name/, 'auditors');
      await page.getByRole('dialog').getByLabel('reader', { exact: true }).check();
      await press(page, 'Save');
      await page.getByRole('row', { name: /auditors reader/ }).waitFor();

      await visit(page, 'tenancy');
      await press(page, 'New namespace');
      await fill(page, 'Name', 'default');
      await press(page, 'Save');
      await sees(page, 'The namespace default already exists');
      await assertAccessible(page, 'a namespace form');
      await fill(page, 'Name', 'staging');
      await press(page, 'Save');
      await press(page, 'Delete namespace staging');
      await press(page.getByRole('dialog'), 'Delete');
      await page.getByRole('row', { name: /staging/ }).waitFor({ state: 'detached' });

      for (const [value, outcome] of [
        ['a\nb\n', 'Saved app/motd'],
        ['other', 'Key app/motd already exists'],
      ] as const) {
        await visit(page, 'kv');
        await page.getByRole('link', { name: 'New key' }).click();
        await fill(page, /^Key/, 'app/motd');
        await fill(page, 'Value', value);
        await press(page, 'Save');
        await sees(page, outcome);
      }
      const key = 'operator/catalog/key/app/motd';
      assert.equal(atob((await read<{ Value: string }>(stage, key)).Value), 'a\nb\n');
      for (const token of ['', stage.reader]) assert.equal((await request(stage, key, token)).status, 403);
    },
  },
  {
    name: 'quotas, node pools and auth methods are created and edited, and every page shows the label',
    run: async (stage) => {
      await using opened = await open(stage, 'tenancy/quotas');
      const { page } = opened;
      const label = page.getByRole('complementary').getByText('R&D "east" production cluster');
      assert.ok(await label.evaluate((span) => span.scrollWidth <= span.clientWidth), 'the label is not cut');
      await sees(page, 'No quotas');
      await press(page, 'New quota');
      await fill(page, 'Name', 'team');
      await fill(page, 'Region', 'global');
      await fill(page, 'Memory (MiB)', '512');
      await press(page, 'Save');
      await sees(page, '0 of 512');
      await assertAccessible(page, 'quotas');

      await visit(page, 'tenancy/node-pools');
      await press(page, 'New node pool');
      await fill(page, 'Name', 'gpu');
      await page.getByLabel('Scheduler algorithm').selectOption('spread');
      await press(page, 'Save');
      await page.getByRole('row', { name: /gpu spread 0/ }).waitFor();

      await visit(page, 'git-sources');
      await press(page, 'New source');
      await fill(page, 'Name', 'shop');
      await fill(page, 'Repository URL', 'file:///srv/shop.git');
      await assertAccessible(page, 'git-sources');
      await press(page, 'Save');
      await sees(page, 'the URL must be');
      await press(page, 'Cancel');

      await visit(page, 'notifications');
      await press(page, 'New target');
      await fill(page, 'Name', 'ops');
      await fill(page, 'URL', 'http://127.0.0.1:1/hook');
      await press(page, 'Save');
      await sees(page, 'whsec_');
      await press(page, 'Send test');
      await sees(page, 'ECONNREFUSED');
      await assertAccessible(page, 'notifications');
      await press(page, 'Delete target ops');
      await page.getByRole('dialog').getByRole('button', { name: 'Delete' }).click();
      await sees(page, 'No notification targets');

      const Config = {
        JWKSURL: 'https://127.0.0.1:1/keys',
        BoundIssuer: ['ci'],
        BoundAudiences: ['serai'],
        ClockSkewLeeway: '5s',
      };
      await put(
        api(stage, 'acl/auth-method'),
        { Name: 'ci', Type: 'JWT', TokenLocality: 'local', MaxTokenTTL: '1h', Config },
        stage.admin,
      );
      const before = await read<{ Config: object }>(stage, 'acl/auth-method/ci');
      await visit(page, 'access-control/auth-methods');
      await press(page, 'Edit auth method ci');
      await fill(page, 'Token lifetime', '2h');
      await press(page, 'Save');
      await sees(page, 'Saved auth method ci');
      const after = await read<{ Config: object; MaxTokenTTL: string }>(stage, 'acl/auth-method/ci');
      assert.deepEqual([after.MaxTokenTTL, after.Config], ['2h0m0s', before.Config]);
      await visitPages(page, [
        ['storage', 'No CSI volumes', 'storage'],
        ['backups', 'The cluster has no backup target', 'backups'],
        ['services/mesh', 'No services in the mesh'],
        ['services/network', 'No node has joined the cluster network'],
        ['services/ingress', 'No ingress routes'],
        ['servers/logs?level=debug', 'Find in logs'],
      ]);
      await eventually('a request in the agent log', waitTimeoutMs, async () => {
        await read(stage, 'namespace/default');
        return (await page.getByRole('log').getByText('/v1/namespace/default').count()) > 0 || undefined;
      });
    },
  },
  {
    name: 'a Sentinel policy is tested before it is saved, and overridden in the job editor',
    run: async (stage) => {
      await using opened = await open(stage, 'sentinel/new');
      const { page } = opened;
      await fill(page, /^Name/, 'docker-only');
      await fill(page, 'Description', 'Tasks run in containers');
      await page.getByLabel('Enforcement').selectOption('soft-mandatory');
      await page.getByLabel('Applies to').selectOption('prod');
      await page.getByLabel('Job', { exact: true }).selectOption('billing in namespace prod');
      await press(page, 'Test');
      await sees(page, 'Job billing in namespace prod fails');
      await assertAccessible(page, 'a Sentinel policy');
      await press(page, 'Save');
      await page.getByRole('heading', { name: 'docker-only' }).waitFor();
      const body = JSON.stringify({ Name: 'p', Policy: 'main = true', JobID: 'billing' });
      const denied = await fetch(api(stage, 'sentinel/test'), {
        method: 'PUT',
        body,
        headers: { 'x-nomad-token': stage.reader },
      });
      assert.equal(denied.status, 403);

      await visit(page, 'jobs/billing@prod/edit');
      await fill(page, '-var release', 'four');
      await press(page, 'Plan');
      await sees(page, 'Tasks run in containers');
      await sees(page, 'Line 5 of the policy: task.driver is "docker"');
      await page.getByLabel('Override soft-mandatory policies').check();
      await press(page, 'Plan');
      await press(page, 'Run');
      await sees(page, 'Submitted billing in namespace prod');
      assert.equal(await releaseIn(stage, 'prod'), 'four-b');
    },
  },
];

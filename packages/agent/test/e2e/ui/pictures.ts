// SPDX-License-Identifier: MPL-2.0
// Takes screenshots of the web UI with the tests' sample jobs. Requires a build (`node scripts/bundle.mjs`).
// `npm run scenario pictures` updates the guide's screenshots. `npm run scenario pictures -- DIRECTORY [path…]` captures the given pages in light and
// dark, on desktop and phone. In a path, `@web` stands for an allocation of the job web, and `@` for the node. LOOKS=two captures
// only two of the four variants, and CLUSTER=own uses a cluster created by `serai up`. CLUSTER=app, as root with Docker, runs the
// Compose project `apps/shop@dev` with visitors, and updates the README's screenshot.

import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { BrowserContext } from 'playwright-core';
import { isInDockerBox } from '../../integration/docker/docker-box.ts';
import { ComposeMachine } from '../stage/compose-machine.ts';
import { root } from '../stage/program.ts';
import { Stage } from '../stage/stage.ts';
import { startAclAgent } from './access.ts';
import { desktop, phone, TestBrowser, type Viewport } from './browser.ts';
import { startBuiltInCaCluster } from './built-in-ca-cluster.ts';
import { signedInContext } from './fixture.ts';
import { runSampleApp } from './sample-app.ts';
import { submitSampleJobs } from './sample-jobs.ts';

interface Look {
  readonly name: string;
  readonly view: Viewport;
  readonly dark: boolean;
}

/** The most common variant comes first, then its opposite. */
const looks: readonly Look[] = [
  { name: 'desktop-light', view: desktop, dark: false },
  { name: 'phone-dark', view: phone, dark: true },
  { name: 'desktop-dark', view: desktop, dark: true },
  { name: 'phone-light', view: phone, dark: false },
];

const isApp = process.env['CLUSTER'] === 'app';
const guideView: Viewport = isApp ? { width: 1280, height: 860 } : { width: 1080, height: 620 };
const guide: readonly (readonly [name: string, path: string, dark: boolean])[] = isApp
  ? [['ui-app', 'apps/shop@dev', false]]
  : [
      ['ui-overview', '', false],
      ['ui-jobs', 'jobs', true],
      ['ui-waiting', 'jobs/search@default', false],
      ['ui-edit', 'jobs/web@default/edit', false],
    ];

/** Time for the sample jobs to start or fail, in milliseconds. */
const sceneMs = 6000;
/** Time for a page to render, in milliseconds. */
const drawnMs = 700;

async function picture(
  context: BrowserContext,
  of: {
    readonly path: string;
    readonly look: Omit<Look, 'name'>;
    readonly file: string;
    readonly whole: boolean;
  },
): Promise<void> {
  const page = await context.newPage();
  await page.setViewportSize(of.look.view);
  await page.emulateMedia({ colorScheme: of.look.dark ? 'dark' : 'light' });
  await page.goto(`/ui/${of.path}`);
  await page.locator('h1').first().waitFor();
  await sleep(drawnMs);
  await page.screenshot({ path: of.file, fullPage: of.whole });
  await page.close();
}

interface Entrance {
  /** URL of the web UI. */
  readonly link: string;
  /** Secret ID to sign in with, unless the link signs in. */
  readonly secret?: string;
  /** Replaces `@job` and `@` in a path with IDs. */
  readonly named: (path: string) => Promise<string>;
}

async function entrance(stage: Stage): Promise<Entrance> {
  if (isApp) {
    const machine = await ComposeMachine.start({ isDefault: true });
    closers.unshift(() => machine.stop());
    const env = await machine.deployer('dev');
    await runSampleApp(machine, env);
    return {
      link: 'https://127.0.0.1:4649/ui/',
      secret: env['NOMAD_TOKEN'] ?? '',
      named: (path) => Promise.resolve(path),
    };
  }
  if (process.env['CLUSTER'] === 'own') {
    const own = await startBuiltInCaCluster(stage);
    closers.unshift(() => own[Symbol.asyncDispose]());
    return { link: own.link, named: (path) => Promise.resolve(path) };
  }
  const { agent, origin, admin } = await startAclAgent(stage);
  await submitSampleJobs(agent, admin);
  await sleep(sceneMs);
  const idOf = async (from: string): Promise<string> => {
    const answer = await fetch(`${origin}/v1/${from}`, { headers: { 'x-nomad-token': admin } });
    const [found] = (await answer.json()) as readonly { readonly ID: string }[];
    return found?.ID ?? '';
  };
  const named = async (path: string): Promise<string> => {
    const job = /(?<=\/)@([^/?]*)/.exec(path);
    if (!job) return path;
    return path.replace(job[0], await idOf(job[1] ? `job/${job[1]}/allocations` : 'nodes'));
  };
  return { link: `${origin}/ui/`, secret: admin, named };
}

// The sandbox runs this file again, without its arguments.
process.env['PICTURE_ARGS'] ??= JSON.stringify(process.argv.slice(2));
if (isApp && !isInDockerBox(import.meta.filename)) process.exit();
const [directory, ...paths] = JSON.parse(process.env['PICTURE_ARGS']) as string[];
const closers: (() => unknown)[] = [];
const stage = new Stage({ after: (close) => void closers.push(close as () => unknown) });
try {
  const { link, secret, named } = await entrance(stage);
  await using browser = await TestBrowser.start(new URL(link).origin);
  const context = secret === undefined ? await browser.context() : await signedInContext({ browser }, secret);
  const page = await context.newPage();
  await page.goto(link);
  await page.locator('h1').first().waitFor();
  await page.close();
  if (directory === undefined) {
    for (const [name, path, dark] of guide)
      await picture(context, {
        path,
        look: { view: guideView, dark },
        file: join(root, `docs/img/${name}.png`),
        whole: false,
      });
  } else {
    mkdirSync(directory, { recursive: true });
    for (const look of process.env['LOOKS'] === 'two' ? looks.slice(0, 2) : looks)
      for (const path of paths.length > 0 ? paths : ['', 'jobs', 'jobs/web@default', 'design']) {
        const name = path.replaceAll(/\W+/g, '-') || 'home';
        await picture(context, {
          path: await named(path),
          look,
          file: join(directory, `${name}-${look.name}.png`),
          whole: true,
        });
      }
  }
  for (const complaint of browser.errors) console.log(complaint);
} finally {
  for (const close of closers) await close();
}

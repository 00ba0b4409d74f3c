// SPDX-License-Identifier: MPL-2.0
// Advice about releases that wait or hang.

import assert from 'node:assert/strict';
import { type Advice, type AdvisedProject, leaves } from './project.ts';

/** Writes a version whose migration runs until `finishMigration`. */
function withMigration(app: AdvisedProject, V: string): AdvisedProject {
  return app.write({
    migrate: { environment: { V }, command: ['sh', '-c', 'until test -e /tmp/done; do sleep 1; done'] },
    web: { environment: { V }, depends_on: { migrate: { condition: 'service_completed_successfully' } } },
  });
}

async function finishMigration(app: AdvisedProject): Promise<void> {
  await app.runs('migrate', 1);
  app.machine.daemon.docker('exec', '-d', ...app.containers('migrate'), 'touch', '/tmp/done');
}

async function hangRelease(app: AdvisedProject, version: string): Promise<string> {
  const output = await withMigration(app, version).compose('up -wait=false');
  await app.hasEnv('migrate', `V=${version}`);
  return output;
}

/** Registers the project's job directly, so that its migration hangs in a deployment without an operation. */
async function hangDeployment(app: AdvisedProject, version: string): Promise<void> {
  const { Job: job } = JSON.parse(await app.ok(`job inspect ${app.scope} ${app.name}`)) as {
    Job: { Meta: object };
  };
  app.file('job.json', JSON.stringify({ Job: { ...job, Meta: { ...job.Meta, version } } }));
  await app.ok(`job run ${app.scope} -detach -json job.json`);
  await app.hasEnv('migrate', `NOMAD_META_version=${version}`);
}

async function controlDeployment(app: AdvisedProject, verb: string): Promise<void> {
  const { ID } = JSON.parse(await app.ok(`job deployments ${app.scope} -latest -json ${app.name}`)) as {
    ID: string;
  };
  await app.ok(`deployment ${verb} ${app.scope} ${ID}`);
}

async function followsToEnd(app: AdvisedProject, command: string): Promise<void> {
  await finishMigration(app);
  assert.match(await app.ok(command), /succeeded/);
  await app.runs('web', 1);
}

export const waitAdvice: readonly Advice[] = [
  {
    file: 'compose/release/session.ts',
    says: 'start it with',
    provoke: (app) => app.write({ web: {} }).composeFails('start'),
    follow: leaves('web', 1),
  },
  {
    file: 'cli/commands/compose/follow.ts',
    says: 'is not known yet: see',
    provoke: (app) => hangRelease(app, 'one'),
    follow: followsToEnd,
  },
  {
    file: 'cli/commands/compose/follow.ts',
    says: 'and continues: see',
    provoke: (app) => withMigration(app, 'two').composeFails('up -wait-timeout 1'),
    follow: followsToEnd,
  },
  {
    file: 'server/admission/project-jobs.ts',
    says: 'serai operation cancel',
    provoke: async (app) => {
      await hangRelease(app, 'three');
      return await app.fails(`job stop ${app.scope} ${app.name}`);
    },
    follow: leaves('migrate', 0),
  },
  {
    file: 'server/operations/endpoints.ts',
    says: 'To end it, run',
    provoke: async (app) => {
      await hangRelease(app, 'four');
      return await app.composeFails('stop -wait-timeout 3');
    },
    follow: async (app, command) => {
      await leaves('web', 0)(app, command);
      await app.compose('start web');
      await app.hasEnv('web', 'V=two');
    },
  },
  {
    file: 'server/admission/project-jobs.ts',
    says: 'serai deployment fail',
    provoke: async (app) => {
      await hangDeployment(app, 'five');
      return await app.fails(`job stop ${app.scope} ${app.name}`);
    },
    follow: leaves('migrate', 0),
  },
  {
    file: 'server/projects/rollout.ts',
    says: 'To end it, run',
    provoke: async (app) => {
      await hangDeployment(app, 'six');
      return await app.composeFails('stop -wait-timeout 3');
    },
    follow: leaves('web', 0),
  },
];

export const migrationAdvice: readonly Advice[] = [
  {
    file: 'server/projects/migrations.ts',
    says: 'serai operation cancel',
    provoke: async (app) => {
      const [target] = /-namespace=\S+ \w{8}/.exec(await hangRelease(app, 'one')) ?? [];
      await controlDeployment(app, 'fail -detach');
      return await app.machine.until(`operation status ${target}`, /To interrupt it/);
    },
    follow: leaves('migrate', 0),
  },
  {
    file: 'server/projects/migrations.ts',
    says: 'serai alloc stop',
    provoke: async (app) => {
      await hangDeployment(app, 'two');
      await controlDeployment(app, 'fail -detach');
      return await app.write({ web: {} }).composeFails('up -wait-timeout 3');
    },
    follow: async (app, command) => {
      await leaves('migrate', 0)(app, command);
      await app.runs('web', 1);
    },
  },
  {
    file: 'server/projects/rollout.ts',
    says: 'its deployment is paused',
    provoke: async (app) => {
      await hangRelease(app, 'three');
      await finishMigration(app);
      await app.compose('up');
      await hangDeployment(app, 'four');
      await controlDeployment(app, 'pause');
      await finishMigration(app);
      return await app.composeFails('scale web=2');
    },
    follow: async (app, command) => {
      await app.ok(command);
      await app.compose('scale web=2');
      await app.hasEnv('web', 'NOMAD_META_version=four', 2);
    },
  },
  {
    file: 'cli/monitor/task-problems.ts',
    says: 'If the variable does not exist',
    provoke: async (app) => {
      await app.write({ web: { environment: { TOKEN: 'kept' } } }).compose('up -scale web=1');
      await app.ok(`var purge ${app.scope} nomad/jobs/${app.name}`);
      return await app.composeFails('restart -wait-timeout 20');
    },
    follow: async (app, command) => {
      await app.ok(command.replace('KEY=VALUE', 'web__TOKEN=new'));
      await app.hasEnv('web', 'TOKEN=new');
      assert.match(await app.fails(command), /Check-and-Set conflict/);
    },
  },
];

// SPDX-License-Identifier: MPL-2.0
// What each action requests, what it needs first, and which running services it may stop.

import * as api from '@serai/api';
import { AppError, must, type Random } from '#base';
import { latestOperation, openOperations } from '#state';
import { type Files, projectId as JobID, releaseOf, secretItem, variablePath } from './files.ts';
import { type Action, pick } from './steps.ts';
import type { Call, Users } from './users.ts';
import type { Project, World } from './world.ts';

export interface Actor {
  readonly world: World;
  readonly users: Users;
  readonly project: Project;
  readonly random: Random;
  /** Calls as the project's developer. */
  readonly call: Call;
}

type Started = Promise<{ readonly Operation: { readonly ID: string } | undefined }>;

interface ActionSpec {
  readonly start: (actor: Actor) => Started;
  readonly stops: readonly ('web' | 'db' | 'mail')[];
  /** What the project must have for the action to succeed. */
  readonly needs?: 'project' | 'backup' | 'history';
  /** Whether it must fail. */
  readonly isBad?: true;
}

export const actionSpecs: Readonly<Record<Action, ActionSpec>> = {
  release: { start: (actor) => release(actor, {}), stops: ['web'] },
  'release-migration': { start: (actor) => release(actor, { migrate: 'migrate' }), stops: ['web'] },
  'release-database': { start: (actor) => release(actor, { db: 'db' }), stops: ['web', 'db'] },
  'release-crashing': { start: (actor) => release(actor, { web: 'crashing' }), stops: [], isBad: true },
  'release-unhealthy': { start: (actor) => release(actor, { web: 'unhealthy' }), stops: [], isBad: true },
  'release-bad-migration': {
    start: (actor) => release(actor, { migrate: 'crashing' }),
    stops: [],
    isBad: true,
  },
  up: { start: up, stops: [] },
  scale: {
    start: ({ call, random }) => call(api.Project_Scale, { JobID, Counts: { web: 1 + random.int(3) } }),
    stops: [],
    needs: 'project',
  },
  rollback: { start: rollback, stops: ['web', 'db'], needs: 'history' },
  'rollback-plain': { start: plainRollback, stops: ['web', 'db'], needs: 'history' },
  down: {
    start: ({ call }) => call(api.Project_Down, { JobID }),
    stops: ['web', 'db', 'mail'],
    needs: 'project',
  },
  purge: {
    start: ({ call }) => call(api.Project_Down, { JobID, Purge: true }),
    stops: ['web', 'db', 'mail'],
    needs: 'project',
  },
  secret: { start: editSecret, stops: ['web'], needs: 'project' },
  backup: {
    start: (actor) => actor.call(api.Backup_Run, { Selection: { VolumeIDs: [volumeOf(actor).ID] } }),
    stops: [],
    needs: 'project',
  },
  restore: { start: restore, stops: ['db'], needs: 'backup' },
  failover: { start: failOver, stops: ['db'], needs: 'backup' },
  move: {
    start: (actor) => actor.call(api.Backup_MoveVolume, { Move: { VolumeID: volumeOf(actor).ID, Node: '' } }),
    stops: ['db'],
    needs: 'project',
  },
  drain: {
    start: (actor) =>
      actor.users.admin(api.Backup_Drain, {
        Drain: api.make(api.VolumeDrain, { NodeID: volumeOf(actor).NodeID, Deadline: 2 * api.minute }),
      }),
    stops: [],
    needs: 'project',
  },
  'off-board': { start: offBoard, stops: [], needs: 'project' },
};

function volumeOf({ world, project }: Actor): api.HostVolume {
  const [volume] = world.state.hostVolumesOf(project.namespace);
  if (!volume) throw new AppError('not-found', 'the project has no volume');
  return volume;
}

export const backupsOf = (actor: Actor): string[] =>
  actor.world.state.get('backupSources', volumeOf(actor).ID)?.Backups.map(({ ID }) => ID) ?? [];

/** Releases a new commit with a new secret. `images` are names without a tag. */
function release({ project, call }: Actor, images: Partial<Files>): Started {
  const { model, namespace } = project;
  const tag = model.commits.size + 1;
  const files = {
    web: `${images.web ?? 'web'}:${tag}`,
    db: images.db ? `db:${tag}` : (model.good?.db ?? 'db:0'),
    migrate: images.migrate && `${images.migrate}:${tag}`,
    secret: `${namespace}-${tag}`,
  };
  model.commits.set(files.secret, files);
  return call(api.Project_Release, releaseOf(files, namespace));
}

function up(actor: Actor): Started {
  const { model, namespace } = actor.project;
  return model.good ? actor.call(api.Project_Release, releaseOf(model.good, namespace)) : release(actor, {});
}

export async function rollbackTargets({ call }: Actor): Promise<api.ProjectRelease[]> {
  return (
    (await call(api.Project_Get, { JobID })).Project?.Releases?.filter(({ CanRollBack }) => CanRollBack) ?? []
  );
}

async function rollback(actor: Actor): Started {
  const targets = await rollbackTargets(actor);
  if (targets.length === 0) throw new AppError('not-found', 'the project has no earlier release');
  const { Number: Release, Commit } = pick(actor.random, targets);
  actor.project.rollbacks.set(Release, Commit);
  return await actor.call(api.Project_Rollback, { JobID, Release });
}

function plainRollback({ world, project, call }: Actor): Started {
  project.openAtRollback = openOperations(world.state).map(({ ID }) => ID);
  return call(api.Project_Rollback, { JobID });
}

async function editSecret({ world, project, random, call }: Actor): Started {
  const { namespace: Namespace, model } = project;
  const value = `edit-${random.int(1e6)}`;
  model.edit(value);
  const Var = api.make(api.Variable, { Namespace, Path: variablePath, Items: { [secretItem]: value } });
  const { index } = world.state;
  await call(api.Variables_Apply, { Op: 'set', Var });
  const Operation = world.state
    .list('operations')
    .find(
      (row) => row.Kind === 'project-environment' && row.Namespace === Namespace && row.CreateIndex > index,
    );
  return { Operation };
}

/** Restores any listed backup. Without one, it asks for empty data. */
function restore(actor: Actor): Started {
  const backups = backupsOf(actor);
  const Backup = backups.length > 0 ? pick(actor.random, backups) : 'empty';
  return actor.call(api.Backup_RestoreVolume, {
    Restore: { VolumeID: volumeOf(actor).ID, Backup, Node: '' },
  });
}

async function failOver(actor: Actor): Started {
  const { world, random } = actor;
  const { network, machines, clock, trace } = world.deps;
  const { NodeID } = volumeOf(actor);
  for (const machine of machines.filter(({ node }) => node.ID === NodeID)) {
    trace.add(`fault: partition: ${machine.name}`);
    world.disturbed.add(machine);
    network.cut(machine.name);
    await world.until(() => world.state.node(NodeID)?.Status !== 'ready', 120_000);
    clock.after(random.int(20_000), () => network.heal(machine.name));
  }
  return await restore(actor);
}

/** The developer's token stops working. */
async function offBoard({ world, users, project: { namespace } }: Actor): Started {
  const { Name, SecretID } = must(users.developers.get(namespace), 'developer');
  await users.admin(api.ACL_DeleteTokens, { User: Name, Cascade: true });
  const Operation = latestOperation(world.state, `user/${Name}`);
  await users.requireDenied('an off-boarded developer', SecretID, namespace);
  return { Operation };
}

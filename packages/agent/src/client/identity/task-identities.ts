// SPDX-License-Identifier: MPL-2.0
// Issues the workload identities that a task's job requests, as files in its secrets directory and as environment
// variables.

import { posix } from 'node:path';
import type { Task, WorkloadIdentity } from '@serai/api';
import type { TaskSetup } from '#drivers';
import { taskDirName } from '#model';
import { defaultIdentityName, workloadIdentityName } from '#secrets';
import { resolveAllocPath } from '../task/alloc-path.ts';
import { taskEnv } from '../task/env-builder.ts';
import { isMountedAlone } from '../task/mounted-file.ts';
import type { TaskContext } from '../task/task-hook.ts';
import { visiblePaths } from '../task/visible-paths.ts';
import type { IdentitySigner } from './identity-signer.ts';

/** Maximum size in bytes of an identity's file that is read back. A larger one is not a token. */
const maxIdentityFileBytes = 65_536;

/** Returns the workload identities that a task receives in a file or an environment variable. */
export function requestedIdentities({ Identity, Identities }: Task): readonly WorkloadIdentity[] {
  const all = [...(Identity ? [Identity] : []), ...(Identities ?? [])];
  return all.filter(({ Env, File }) => Env || File);
}

/**
 * Has a task's workload identities signed, writes their files and returns their environment variables.
 * @throws AppError if one is unavailable, since the task must not start without it
 */
export async function issueIdentities(
  context: TaskContext,
  setup: TaskSetup,
  signer: Pick<IdentitySigner, 'sign'>,
): Promise<TaskSetup['env']> {
  const { task, alloc, allocDir, signal } = context;
  const env: Record<string, string> = {};
  const asked = requestedIdentities(task);
  if (asked.length === 0) return env;
  const names = asked.map(workloadIdentityName);
  const signed = await signer.sign({ alloc, taskName: task.Name, names }, signal);
  const { replace } = taskEnv(setup.env, context);
  for (const identity of asked) {
    const name = workloadIdentityName(identity);
    const token = signed.find((each) => each.name === name)?.token ?? '';
    if (identity.File) {
      const path = fileOf(identity, context, replace);
      const inPlace = isMountedAlone(context, path, replace);
      // Only the task's user may read it.
      await allocDir.writeSecret(task.Name, path, {
        data: Buffer.from(token),
        owner: setup.user ?? undefined,
        inPlace,
      });
    }
    if (identity.Env) for (const variable of variablesOf(name)) env[variable] = token;
  }
  return env;
}

/** Returns the tokens that a running task has, by identity name. Its files come first, since only those are renewed. */
export async function heldIdentities(context: TaskContext, setup: TaskSetup): Promise<Map<string, string>> {
  const { task, allocDir } = context;
  const env = setup.envBeforeTemplates ?? setup.env;
  const read = async (identity: WorkloadIdentity): Promise<string> => {
    const { dir, path } = allocDir.resolve(
      `${taskDirName(task.Name)}/${fileOf(identity, context, taskEnv(env, context).replace)}`,
    );
    return String(await dir.readFile(path, { maxBytes: maxIdentityFileBytes }));
  };

  const tokens = new Map<string, string>();
  for (const identity of requestedIdentities(task)) {
    const name = workloadIdentityName(identity);
    const [variable = ''] = variablesOf(name);
    tokens.set(name, identity.File ? await read(identity).catch(() => '') : (env[variable] ?? ''));
  }
  return tokens;
}

/**
 * `NOMAD_TOKEN` is for this cluster's API. The other identities are for external services. Nomad keeps a dash
 * in their name, which shells cannot read, so both spellings are set.
 */
const variablesOf = (name: string): string[] =>
  name === defaultIdentityName
    ? ['NOMAD_TOKEN']
    : [`NOMAD_TOKEN_${name}`, `NOMAD_TOKEN_${name.replace(/[^A-Za-z0-9_]/g, '_')}`];

/** Returns the path of an identity's file, relative to the task directory. */
function fileOf(
  identity: WorkloadIdentity,
  { task, paths, driver }: TaskContext,
  replace: (text: string) => string,
): string {
  const name = workloadIdentityName(identity);
  if (!identity.Filepath)
    return name === defaultIdentityName ? 'secrets/nomad_token' : `secrets/nomad_${name}.jwt`;
  const visible = visiblePaths(paths, driver.capabilities.fsIsolation);
  const location = resolveAllocPath(replace(identity.Filepath), { taskName: task.Name, visible });
  return posix.relative(`/${taskDirName(task.Name)}`, `/${location}`);
}

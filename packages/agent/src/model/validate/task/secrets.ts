// SPDX-License-Identifier: MPL-2.0
// Validates a task's `secret` blocks and the references to them.

import type { Task } from '@serai/api';
import { isSecretPlugin, secretPluginProblems } from '../../secret-plugins.ts';
import { secretReferences, secretReferencesIn } from '../../secret-references.ts';
import { type ErrorList, quote } from '../error-list.ts';

type TaskSecret = NonNullable<Task['Secrets']>[number];

/** The `config` key of each built-in secret provider. */
const configKeys: ReadonlyMap<string, string> = new Map([
  ['nomad', 'namespace'],
  ['vault', 'engine'],
]);

/** Validates a task's `secret` blocks and the references to them. */
export function validateSecrets(task: Task, errors: ErrorList): void {
  const names = new Set<string>();
  for (const secret of task.Secrets ?? []) {
    const what = `Secret ${quote(secret.Name)}`;
    errors.addIf(!/^[a-zA-Z0-9_]{1,128}$/.test(secret.Name), `Invalid secret name: ${quote(secret.Name)}`);
    errors.addIf(secret.Path === '', `${what} needs a path`);
    errors.addIf(names.has(secret.Name), `${what} is defined twice`);
    errors.addIf(
      secret.Provider === 'vault' && !task.Vault,
      `${what} has provider "vault" but no vault block: add vault {} to the task`,
    );
    names.add(secret.Name);
    if (isSecretPlugin(secret.Provider))
      for (const problem of secretPluginProblems(secret)) errors.add(`${what}: ${problem}`);
    else validateProvider(secret, what, errors);
  }
  if (names.size === 0) return;
  for (const name of new Set(secretReferences(task).map((each) => each.name)))
    errors.addIf(!names.has(name), `The task refers to secret ${quote(name)}, which has no secret block`);
  const secrets = task.Secrets ?? [];
  const ofPlugins = new Set(
    secrets.filter(({ Provider }) => isSecretPlugin(Provider)).map(({ Name }) => Name),
  );
  errors.addIf(
    secretReferencesIn(secrets.map(({ Env }) => Env)).some(({ name }) => ofPlugins.has(name)),
    'The env of a secret block can use only secrets of the providers "nomad" and "vault"',
  );
  const elsewhere = [
    task.Meta,
    task.Services,
    task.User,
    task.Templates?.map((each) => [each.SourcePath, each.DestPath]),
    secrets.map((secret) => ({ ...secret, Env: null })),
  ];
  errors.addIf(
    secretReferencesIn(elsewhere).length > 0,
    'Secrets can be used only in env, config and artifact blocks',
  );
}

function validateProvider({ Provider, Config, Env }: TaskSecret, what: string, errors: ErrorList): void {
  const known = configKeys.get(Provider);
  errors.addIf(Provider === '', `${what} needs a provider`);
  errors.addIf(
    Provider !== '' && !known,
    `${what}: provider ${quote(Provider)} is invalid; use "nomad", "vault" or the file name of a plugin`,
  );
  if (!known) return;
  errors.addIf(Object.keys(Env ?? {}).length > 0, `${what}: ${Provider} provider cannot use the env block`);
  for (const key of Object.keys(Config ?? {}))
    errors.addIf(key !== known, `${what}: unknown config key ${quote(key)}; use ${quote(known)}`);
  const engine = Config?.['engine'] ?? 'kv';
  errors.addIf(engine !== 'kv' && engine !== 'kv_v2', `${what}: engine must be "kv" or "kv_v2"`);
}

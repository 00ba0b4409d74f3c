// SPDX-License-Identifier: MPL-2.0
// Task hook for Vault tokens.

import type { Vault } from '@serai/api';
import type { Secret } from '#base';
import type { TaskSetup } from '#drivers';
import type { TaskVaults } from '../../vault/task-vaults.ts';
import type { TaskContext, TaskHook } from '../task-hook.ts';

/** Creates the task hook that provides the token in `secrets/vault_token` and `VAULT_TOKEN`, as the `vault` block specifies. */
export const vaultHook = ({ vaults }: { readonly vaults: TaskVaults }): TaskHook => ({
  name: 'vault',
  prestart: async (context, { user }) => {
    const { Vault: vault } = context.task;
    if (!vault) return {};
    const token = await vaults.of(context, vault).ready(context);
    await writeToken(context, vault, { token, user });
    if (!vault.Env) return {};
    const namespace = vaults.namespaceOf(vault);
    return {
      env: { VAULT_TOKEN: token.reveal(), ...(namespace === '' ? {} : { VAULT_NAMESPACE: namespace }) },
    };
  },
  whileRunning: async (context, run) => {
    const { Vault: vault } = context.task;
    const { user } = run.setup;
    if (vault)
      await vaults
        .of(context, vault)
        .whileRunning(context, run, (token) => writeToken(context, vault, { token, user }));
  },
  stop: async (context) => vaults.close(context),
});

async function writeToken(
  { allocDir, task }: TaskContext,
  vault: Vault,
  { token, user }: { readonly token: Secret; readonly user: TaskSetup['user'] },
): Promise<void> {
  if (vault.DisableFile) return;
  // Readable only by the task's user.
  const secret = { data: Buffer.from(token.reveal()), owner: user ?? undefined };
  await allocDir.writeSecret(task.Name, 'secrets/vault_token', secret);
}

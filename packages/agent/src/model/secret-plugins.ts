// SPDX-License-Identifier: MPL-2.0
// The rules for `secret` blocks whose provider is a plugin. Servers apply them to jobs, and clients after interpolation.

import type { Task } from '@serai/api';

/** Maximum length in characters of the path that a `secret` block passes to a plugin. Longer paths are rejected. */
const maxSecretPluginPath = 2_048;
/** Maximum total size in bytes of the `env` that a `secret` block passes to a plugin. A larger one is rejected. */
const maxSecretPluginEnvBytes = 32 * 1024;

const reservedVariable = /^(CPI_.*|NOMAD_NAMESPACE|NOMAD_JOB_ID|PATH)$/;

/** Whether a `secret` block's provider is a valid plugin name, rather than a built-in provider. */
export const isSecretPlugin = (provider: string): boolean =>
  provider !== 'nomad' && provider !== 'vault' && /^[a-zA-Z0-9][\w.-]{0,63}$/.test(provider);

/** Returns the node attribute that holds a secret provider plugin's version. */
export const secretPluginAttribute = (name: string): string => `plugins.secrets.${name}.version`;

/** Returns the reasons why a `secret` block must not be passed to a plugin. They quote no values. */
export function secretPluginProblems({ Path, Env, Config }: NonNullable<Task['Secrets']>[number]): string[] {
  const problems: string[] = [];
  if (Object.keys(Config ?? {}).length > 0) problems.push('a plugin cannot use the config block: use env');
  if (Path.length > maxSecretPluginPath)
    problems.push(`path is longer than ${maxSecretPluginPath} characters`);
  if (/^-|\p{Cc}/u.test(Path) || Path.split('/').includes('..'))
    problems.push('path cannot start with "-", or contain control characters or a ".." segment');
  const env = Object.entries(Env ?? {});
  if (Buffer.byteLength(env.flat().join('')) > maxSecretPluginEnvBytes)
    return [...problems, `env is larger than ${maxSecretPluginEnvBytes} bytes`];
  for (const [name, value] of env) {
    if (!/^[a-zA-Z_]\w*$/.test(name) || value.includes('\0'))
      problems.push(`env ${JSON.stringify(name)} is not a valid environment variable`);
    else if (reservedVariable.test(name)) problems.push(`env cannot set ${name}, which the client sets`);
  }
  return problems;
}

// SPDX-License-Identifier: MPL-2.0
// Preflight checks that report all of an agent's configuration problems at once. They read files and change nothing.

import { accessSync, constants, existsSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { AppError, type Clock, nullLogger, nullMetrics } from '#base';
import { AgentTls } from '#certs';
import { hostMounts } from '#drivers';
import type { AgentOptions } from '../options.ts';
import { checkRecordedProtections, workloadWarnings } from '../protections/directory-record.ts';
import { unusedDowngrades } from '../protections/protections.ts';
import { checkPlugins } from '../task-drivers.ts';
import { checkDriverNames } from './driver-names.ts';
import { highAvailabilityError } from './high-availability.ts';
import { regionChangeError } from './region-change.ts';

/** The result of an agent's preflight checks. Errors prevent startup. */
export interface StartCheck {
  readonly errors: readonly string[];
  readonly warnings: readonly string[];
}

/** Checks an agent's data directory, drivers, certificates and cluster settings before it starts. */
export async function checkStart(options: AgentOptions, clock: Clock): Promise<StartCheck> {
  const warnings = [...missingVolumes(options), ...unusableChroot(options), ...unusedDowngrades(options)];
  const errors = [
    directoryProblem(options),
    failureOf(() => {
      checkRecordedProtections(options);
      warnings.push(...workloadWarnings(options));
    }),
    failureOf(() => warnings.push(...checkDriverNames(options))),
    failureOf(() => options.client && checkPlugins(options, clock)),
    regionChangeError(options),
    await tlsProblem(options, clock),
    highAvailabilityError(options),
  ];
  return {
    errors: errors.filter((each) => each !== undefined),
    warnings,
  };
}

function failureOf(check: () => unknown): string | undefined {
  try {
    check();
    return undefined;
  } catch (error) {
    return AppError.from(error).message;
  }
}

/** The agent creates missing directories, so the nearest existing ancestor must be writable. */
function directoryProblem({ dataDir }: AgentOptions): string | undefined {
  let path = dataDir;
  while (!existsSync(path)) path = dirname(path);
  const problem = (why: string): string => `can't use the data directory "${dataDir}": ${why}`;
  if (!statSync(path).isDirectory()) return problem(`${path} is not a directory`);
  if (/^\/(proc|sys)(\/|$)/.test(dataDir)) return problem('it is on a virtual file system');
  try {
    accessSync(path, constants.W_OK | constants.X_OK);
    return undefined;
  } catch {
    return problem(`this user may not write to ${path}`);
  }
}

/** Checks operator-provided certificates. Those from the built-in CA do not exist yet. */
async function tlsProblem({ tls, server, region }: AgentOptions, clock: Clock): Promise<string | undefined> {
  if (tls.auto) return undefined;
  try {
    const context = { server: server !== null, region };
    await AgentTls.load(tls, context, { clock, log: nullLogger, metrics: nullMetrics });
    return undefined;
  } catch (error) {
    return AppError.from(error).message;
  }
}

function missingVolumes({ client }: AgentOptions): string[] {
  return Object.entries(client?.hostVolumes ?? {}).flatMap(([name, { path }]) =>
    existsSync(path)
      ? []
      : [
          `client.host_volume "${name}": ${path} does not exist, so jobs that need this volume are not placed here: create it, and the node offers it within 30 seconds`,
        ],
  );
}

function unusableChroot({ client, drivers: { chroot = {} } }: AgentOptions): string[] {
  const problem = client && Object.keys(chroot).length > 0 ? failureOf(() => hostMounts(chroot)) : undefined;
  return problem === undefined ? [] : [`the exec and java drivers will be unhealthy: ${problem}`];
}

// SPDX-License-Identifier: MPL-2.0
// What would keep an agent from starting, or from doing what its configuration asks for, all at once. Reads files, changes nothing.

import { accessSync, constants, existsSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { AppError, type Clock, nullLogger, nullMetrics } from '#base';
import { AgentTls } from '#certs';
import type { AgentOptions } from '../options.ts';
import { checkDirectories } from '../protections/directory-record.ts';
import { unusedDowngrades } from '../protections/protections.ts';
import { checkPlugins } from '../task-drivers.ts';
import { checkDriverNames } from './driver-names.ts';
import { severalServers } from './high-availability.ts';
import { otherRegion } from './region-change.ts';

export interface StartCheck {
  readonly errors: readonly string[];
  readonly warnings: readonly string[];
}

export async function checkStart(options: AgentOptions, clock: Clock): Promise<StartCheck> {
  const warnings = [...missingVolumes(options), ...unusedDowngrades(options)];
  const errors = [
    directoryProblem(options),
    failureOf(() => checkDirectories(options)),
    failureOf(() => warnings.push(...checkDriverNames(options))),
    failureOf(() => options.client && checkPlugins(options, clock)),
    otherRegion(options),
    await tlsProblem(options, clock),
    severalServers(options),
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

/** The agent makes what is missing; that it may is asked of what is there. */
function directoryProblem({ dataDir }: AgentOptions): string | undefined {
  let path = dataDir;
  while (!existsSync(path)) path = dirname(path);
  const problem = (why: string): string => `can't use the data directory "${dataDir}": ${why}`;
  if (!statSync(path).isDirectory()) return problem(`${path} is no directory`);
  if (/^\/(proc|sys)(\/|$)/.test(dataDir)) return problem('the kernel keeps no files there');
  try {
    accessSync(path, constants.W_OK | constants.X_OK);
    return undefined;
  } catch {
    return problem(`this user may not write to ${path}`);
  }
}

/** Certificates of the region's own CA come later. */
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
          `client.host_volume "${name}": ${path} does not exist, so jobs that need this volume are not placed here: make it, and the node offers it within half a minute`,
        ],
  );
}

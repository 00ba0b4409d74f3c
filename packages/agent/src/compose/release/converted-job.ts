// SPDX-License-Identifier: MPL-2.0
// Validates the job converted from a Compose project, and lists the node settings that it needs.

import { featureAttribute, type Input, type Job, type JobSpec } from '@serai/api';
import { AppError, systemRandom } from '#base';
import { localFiles, parseJob } from '#jobspec';
import {
  allowPathsSetting,
  allVolumesSetting,
  canonicalizeJob,
  opensHost,
  privilegedSetting,
  privilegeRequests,
  rootCapabilities,
  safeLogDrivers,
  validateJob,
} from '#model';
import type { ConvertedStack } from '../convert/stack.ts';

/** The valid job of a Compose project. */
export interface ComposeJob {
  /** The job file. It is not formatted, since most are only parsed. */
  readonly hcl: string;
  readonly spec: Input<JobSpec>;
  /** The job with its defaults. */
  readonly job: Job;
  /** A paragraph with the node settings that it needs, or '' if it needs none. */
  readonly requirements: string;
}

/** Parses the job of a converted Compose project. @throws AppError `invalid` if `job validate` would reject it */
export function composeJobOf(stack: ConvertedStack, directory: string, namespace = 'default'): ComposeJob {
  const filename = `${stack.job}.nomad.hcl`;
  const { hcl } = stack;
  const { job: spec } = parseJob(
    { source: hcl, filename, variables: [], varFiles: [], env: {}, strict: true, hcl1: false },
    { random: systemRandom, files: localFiles(directory) },
  );
  const job = canonicalizeJob(spec);
  const { errors } = validateJob(job);
  if (errors.length > 0)
    throw new AppError('invalid', `the converted job is not valid:\n${errors.join('\n')}`);
  const needs = nodeRequirements(job, stack.hostNetworks, namespace).map((line) => `\n  ${line}`);
  const requirements = needs.length > 0 ? `The node's configuration must allow:${needs.join('')}` : '';
  return { hcl, spec, job, requirements };
}

const defaultCapabilities = [...rootCapabilities, 'net_bind_service'];

/** The attributes of a node that allows nothing optional. */
const strictNode = {
  'driver.docker.allow_memory_hard_limit': 'false',
  'driver.docker.caps': defaultCapabilities.join(),
  ...featureAttribute('timeZoneMounts'),
  'driver.docker.log_drivers': safeLogDrivers.join(),
};

/** Returns a sentence to append to suggested node settings if they, or the paths that they allow, give jobs root access. */
export function securityRiskOf(settings: readonly string[], pathEntries: readonly string[]): string {
  if (settings.includes(privilegedSetting) || settings.includes(allVolumesSetting))
    return '. That gives every job root access to the node';
  return opensHost(pathEntries)
    ? '. That gives the jobs of this namespace root access to the node, or to secrets on it'
    : '';
}

/** Returns the client settings that the job depends on, each with the tasks that need it. */
function nodeRequirements(job: Job, hostNetworks: ReadonlyMap<string, string>, namespace: string): string[] {
  const needs = (job.TaskGroups ?? []).flatMap((group) =>
    (group.Tasks ?? []).flatMap((task) =>
      privilegeRequests(task, group, namespace)
        .filter(({ isAllowed }) => !isAllowed(strictNode))
        .map((request) => ({ ...request, task: task.Name })),
    ),
  );

  // The setting replaces the default list, so it is given in full.
  const capabilities = new Set([
    ...defaultCapabilities,
    ...needs.flatMap(({ capability }) => capability?.toLowerCase() ?? []),
  ]);
  const allowCaps = `allow_caps = ["${[...capabilities].join('", "')}"]`;
  const needsAll = needs.find(({ setting }) => setting === allVolumesSetting)?.setting;
  const allowPaths =
    needsAll ?? allowPathsSetting([...new Set(needs.flatMap(({ pathEntry }) => pathEntry ?? []))]);

  const lines = Map.groupBy(needs, ({ setting, isAgentSetting, driver, pathEntry, capability }) => {
    const whole = pathEntry ? allowPaths : capability ? allowCaps : setting;
    return isAgentSetting ? setting : `${whole} in the config of plugin "${driver}"`;
  });
  return [
    ...[...lines].map(([line, users]) => {
      const tasks = [...new Set(users.map(({ task }) => task))];
      const paths = users.flatMap(({ pathEntry }) => pathEntry ?? []);
      const settings = users.map(({ setting }) => setting);
      return `${line}, for ${tasks.join(', ')}${securityRiskOf(settings, paths)}`;
    }),
    ...[...hostNetworks].map(
      ([name, cidr]) =>
        `host_network "${name}" { cidr = "${cidr}" } in the client block, for ports on that address only`,
    ),
  ];
}

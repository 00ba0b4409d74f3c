// SPDX-License-Identifier: MPL-2.0

import { type Job, routes } from '@serai/api';
import { UsageError } from '#base';
import { type ComposeProject, groupOfService, selectServices, writesSharedData } from '#compose';
import { findTaskGroup } from '#model';
import { defineCommand } from '../../command.ts';
import { verboseFlag } from '../../common-flags.ts';
import { awaitProject } from './follow.ts';
import { composeGlobalFlags, selectedComposeJob } from './project.ts';

const parseReplicaCounts = (args: readonly string[], usedBy: string): (readonly [string, number])[] =>
  args.map((arg) => {
    const [, service, count] = /^(.+)=(\d{1,9})$/.exec(arg) ?? [];
    if (service === undefined) throw new UsageError(`${usedBy} takes arguments such as web=3`);
    return [service, Number(count)];
  });

/** Adds the counts of `up -scale` as an override file would. */
export function withReplicas(source: ComposeProject, args: readonly string[]): ComposeProject {
  if (args.length === 0) return source;
  const counts = parseReplicaCounts(args, '-scale');
  const names = counts.map(([service]) => service);
  selectServices(source, names);
  const services = Object.fromEntries(
    counts.map(([service, replicas]) => [service, { deploy: { replicas } }]),
  );
  return {
    ...source,
    overrides: [...(source.overrides ?? []), { text: JSON.stringify({ services }), filename: '-scale' }],
  };
}

/** Names the services to which `up -scale` would give a second writer of their volume. */
export const secondWriterLines = (
  source: ComposeProject,
  args: readonly string[],
  job: Job | undefined,
): string[] =>
  parseReplicaCounts(args, '-scale')
    .filter(([service, count]) => count > 1 && writesSharedData(source, service))
    .filter(([service]) => (findTaskGroup(job, service)?.Count ?? 0) <= 1)
    .map(
      ([service]) =>
        `The instances of ${service} will write to the same volume, which would corrupt a database.`,
    );

/** The `serai compose scale` command. */
export const command = defineCommand({
  usage: 'compose scale [options] <service>=<replicas>...',
  help: `
    Changes the number of replicas of services, and waits until they are healthy. Nothing else restarts. A later
    "compose up" keeps a number above one, unless the Compose file sets "deploy.replicas".`,
  flags: { ...composeGlobalFlags, ...verboseFlag },
  usesApi: true,
  flagsAnywhere: true,
  run: async (context, flags, args) => {
    if (args.length === 0) throw new UsageError('this command takes arguments such as web=3');
    const counts = parseReplicaCounts(args, 'this command');
    const { api, session, job } = await selectedComposeJob(context, flags);
    for (const [service] of counts) groupOfService(job, service);
    const { ID: id } = job;
    const body = { Counts: Object.fromEntries(counts) };
    const operation = await api.client.value(routes.project.scale, { params: { id }, body });
    if (flags.bool('verbose')) session.step(`Started operation ${operation.ID}`);
    const code = await awaitProject(context, api, { id, operation, verb: 'scale' });
    if (code === 0) session.step(`Scaled "${id}"`);
    return code;
  },
});

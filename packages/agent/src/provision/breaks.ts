// SPDX-License-Identifier: MPL-2.0
// Names the breaking changes of this release that affect what a cluster of the previous one holds. Rewrite the tables
// with each release.

import { type ApiClient, type GitSource, type Job, routes, type TaskGroup, unlessStatus } from '@serai/api';
import { runToCompletion } from '#base';
import { isProjectJob, jobMistakes, solelyWrittenVolume, tasksOf, usesRawExec } from '#model';

/** A breaking change, with what it affects. */
interface Break<T> {
  readonly affects: (object: T) => boolean;
  /** What changes, and the upgrade step. */
  readonly text: string;
}

const anyGroup =
  (affects: (group: TaskGroup) => boolean) =>
  (job: Job): boolean =>
    (job.TaskGroups ?? []).some(affects);

const tagsAnyService = (job: Job, tag: RegExp): boolean =>
  [...(job.TaskGroups ?? []), ...tasksOf(job)].some(({ Services }) =>
    Services?.some(({ Tags }) => Tags?.some((each) => tag.test(each))),
  );

const startsReplacementFirst = ({ Update, Migrate }: TaskGroup): boolean =>
  Boolean(Update?.Canary || Update?.Surge || Migrate?.Surge || Update?.Handover === 'ports');

const jobBreaks: readonly Break<Job>[] = [
  {
    affects: anyGroup((group) => startsReplacementFirst(group) && solelyWrittenVolume(group) !== undefined),
    text: 'The only writer of a volume will stop before its replacement starts, and a canary without auto_promote is rejected. If two writers are safe, set access_mode = "single-node-multi-writer"',
  },
  {
    affects: (job) =>
      !isProjectJob(job) && anyGroup((group) => solelyWrittenVolume(group) !== undefined)(job),
    text: 'The only writer of a Docker volume or dynamic host volume will wait for its node. If the volume is a cache, add backup { mode = "off" }',
  },
  {
    affects: anyGroup(({ EphemeralDisk: disk }) => disk?.Sticky === true && !disk.Migrate),
    text: 'A sticky ephemeral disk will be copied to another node. If that is not worth it, remove sticky',
  },
  {
    affects: anyGroup(
      ({ Disconnect, MaxClientDisconnect }) =>
        Disconnect?.Replace === false && !Disconnect.LostAfter && !MaxClientDisconnect,
    ),
    text: 'A group with replace = false will not be replaced when its node is down. To limit the wait, set lost_after',
  },
  {
    affects: (job) => Boolean(job.ConfinedAs) && usesRawExec(job),
    text: 'Tenants will need a grant for raw_exec, which the upgrade gives these namespaces. Add it to enabled_task_drivers in their files, as ["*", "raw_exec"] if they have no list',
  },
  {
    affects: (job) =>
      Boolean(job.ConfinedAs) && job.Namespace !== 'default' && tagsAnyService(job, /^(ingress|traefik)\./),
    text: 'Tenants will keep their host names, but need a reservation for a new one. Run "ingress reserve" for their domains',
  },
  {
    affects: (job) => Boolean(job.ConfinedAs),
    text: 'Tenants will no longer reach cloud metadata services, or the addresses of other namespaces\' containers. They keep private networks and the nodes. After the upgrade, grant more with "serai namespace egress"',
  },
  {
    affects: (job) => runToCompletion(jobMistakes(job)).length > 0,
    text: 'A setting that loses data or can never work will be rejected once the job is submitted as a new one. After the upgrade, "job validate" names it',
  },
  {
    affects: (job) =>
      Boolean(job.ConfinedAs) &&
      job.Namespace !== 'default' &&
      tasksOf(job).some(({ Vault }) => Vault?.Policies?.length),
    text: 'Tenants will need a Vault token with each policy that they add to a job. Set VAULT_TOKEN, or use workload identities',
  },
  {
    affects: (job) =>
      isProjectJob(job) &&
      anyGroup(({ Tasks }) => (Tasks ?? []).some(({ Env }) => Object.keys(Env ?? {}).length > 0))(job),
    text: 'Viewers can read environment values in these projects. The next "compose up" encrypts them, and replaces their services once. Rotate those that are secret',
  },
];

const sourceBreaks: readonly Break<GitSource>[] = [
  {
    affects: ({ URL }) => /^http:\/\/(?!localhost[:/]|127\.|\[::1\])/i.test(URL),
    text: 'A Git source with a password and an http:// URL will stop syncing. Run "git update" with an https:// or ssh:// URL',
  },
];

const describe = <T>(breaks: readonly Break<T>[], objects: readonly T[], nameOf: (each: T) => string) =>
  breaks.flatMap(({ affects, text }) => {
    const names = objects.filter(affects).map(nameOf);
    return names.length > 0 ? `${names.join(', ')}: ${text}` : [];
  });

/** Returns a line for each breaking change that affects these objects, with their names and the upgrade step. Pure. */
export const describeBreaks = (jobs: readonly Job[], sources: readonly GitSource[]): string[] => [
  ...describe(jobBreaks, jobs, ({ Namespace, ID }) => `${Namespace}/${ID}`),
  ...describe(sourceBreaks, sources, ({ Name }) => Name),
];

/** Reads a cluster's jobs and Git sources, and describes the breaking changes that affect them. */
export async function findBreaks(client: ApiClient): Promise<string[]> {
  const stubs = await client.value(routes.jobs.list, { options: { namespace: '*' } });
  const jobs: Job[] = [];
  for (const { ID: id, Namespace: namespace = '' } of (stubs ?? []).filter(
    ({ ParentID }) => ParentID === '',
  )) {
    const reading = client.value(routes.jobs.get, { params: { id }, options: { namespace } });
    const job = await unlessStatus([404], reading);
    if (job) jobs.push(job);
  }
  return describeBreaks(jobs, (await client.value(routes.gitSources.list, {})) ?? []);
}

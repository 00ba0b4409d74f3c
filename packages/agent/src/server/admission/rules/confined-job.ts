// SPDX-License-Identifier: MPL-2.0

import { isIP } from 'node:net';
import type { Job, TaskGroup } from '@serai/api';
import { addressCheck } from '#artifact';
import { hostAddressesOf, isAllowableUser, isDeviceCapability, keepsUser, tasksOf } from '#model';
import { networkSettings, type StateReader } from '#state';
import type { AdmissionRule } from '../rule.ts';

const byOperator = 'submit this file with "serai job run" and the capability alloc-node-exec';

/** Job admission rule: warns of what confinement will deny a job, and says how an operator allows it. */
export const confinedJobRule: AdmissionRule = {
  name: 'confined-job',
  skipForDerivedJobs: true,
  check: (job, { state }) =>
    job.ConfinedAs
      ? {
          warnings: [
            ...userWarnings(state, job),
            ...networkWarnings(state, job),
            ...deviceWarnings(job),
            ...artifactWarnings(state, job),
          ],
        }
      : {},
};

function wasUnconfined(state: StateReader, { Namespace, ID }: Job): boolean {
  const stored = state.job(Namespace, ID);
  return stored !== undefined && !stored.ConfinedAs;
}

/** An unconfined task on the host's network reaches every cluster address. */
function networkWarnings(state: StateReader, job: Job): string[] {
  const isOnHost = ({ Networks, Tasks }: TaskGroup): boolean =>
    (Networks?.[0]?.Mode || 'host') === 'host' &&
    (Tasks ?? []).some(
      ({ Driver, Config }) => !['docker', 'podman'].includes(Driver) || Config?.['network_mode'] === 'host',
    );
  if (!wasUnconfined(state, job) || !job.TaskGroups?.some(isOnHost)) return [];
  if (!state.list('networkAddresses').some(({ Namespace }) => Namespace !== job.Namespace)) return [];
  return [
    `this version is confined, so it no longer reaches the cluster addresses of other namespaces. An operator can allow one: serai mesh allow '${job.Namespace}/*' <namespace>/<service>`,
  ];
}

const deviceWarnings = (job: Job): string[] =>
  tasksOf(job)
    .filter(({ Config }) => [Config?.['cap_add']].flat().some((name) => isDeviceCapability(String(name))))
    .map(
      ({ Name }) =>
        `task ${JSON.stringify(Name)} does not get the capability mknod. An operator can ${byOperator}`,
    );

function userWarnings(state: StateReader, job: Job): string[] {
  const allowed = state.namespace(job.Namespace)?.Capabilities?.AllowedUsers ?? [];
  return tasksOf(job)
    .filter(
      (task) =>
        task.Driver === 'raw_exec' &&
        !keepsUser(job, task) &&
        (task.User !== '' || wasUnconfined(state, job)),
    )
    .map(({ Name, User }) => {
      const fix = isAllowableUser(User)
        ? `allow that for later submissions: serai namespace apply -allowed-users=${[...allowed, User].join(',')} ${job.Namespace}`
        : byOperator;
      return `task ${JSON.stringify(Name)} runs as the unprivileged account of its namespace, not as ${User === '' ? "the agent's user" : JSON.stringify(User)}. An operator can ${fix}`;
    });
}

/** Only the node can judge a source whose host is another name or variable. */
function artifactWarnings(state: StateReader, job: Job): string[] {
  const addressOfNode = (name?: string): string | undefined =>
    [...state.nodes()]
      .filter(({ Name }) => (name ?? Name) === Name)
      .flatMap(hostAddressesOf)
      .find((each) => isIP(each) === 4);
  const sources = tasksOf(job).flatMap(({ Name, Artifacts }) =>
    (Artifacts ?? []).flatMap(({ GetterSource }) => {
      const url = URL.parse(
        GetterSource.replace(/^\w+::/, '').replace(
          '${attr.unique.network.ip-address}',
          (text) => addressOfNode() ?? text,
        ),
      );
      const host = url?.hostname.replace(/^\[|\]$/g, '').replace(/^localhost$/, '127.0.0.1') ?? '';
      const address = addressOfNode(host) ?? host;
      if (!url || isIP(address) === 0) return [];
      return { Name, address, port: Number(url.port) || (url.protocol === 'ssh:' ? 22 : 80) };
    }),
  );
  if (sources.length === 0) return [];
  const { Range } = networkSettings(state);
  const check = addressCheck({
    taskNetworks: Range === '' ? [] : [Range],
    nodeAddresses: [...state.nodes()].flatMap(hostAddressesOf).filter((each) => isIP(each) !== 0),
  });
  return sources.flatMap(
    ({ Name, address, port }) =>
      check(address, port, `task ${JSON.stringify(Name)} will fail, because the source of its artifact`)
        ?.message ?? [],
  );
}

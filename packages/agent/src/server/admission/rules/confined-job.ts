// SPDX-License-Identifier: MPL-2.0

import { isIP } from 'node:net';
import type { Job } from '@serai/api';
import { addressCheck } from '#artifact';
import { hostAddressesOf, isAllowableUser, keepsUser, tasksOf } from '#model';
import { networkSettings, type StateReader } from '#state';
import type { AdmissionRule } from '../rule.ts';

const byOperator = 'submit this file with "serai job run" and the capability alloc-node-exec';

/** Job admission rule: warns of what confinement will deny a job, and says how an operator allows it. */
export const confinedJobRule: AdmissionRule = {
  name: 'confined-job',
  skipForDerivedJobs: true,
  check: (job, { state }) =>
    job.ConfinedAs ? { warnings: [...userWarnings(state, job), ...artifactWarnings(state, job)] } : {},
};

function userWarnings(state: StateReader, job: Job): string[] {
  const stored = state.job(job.Namespace, job.ID);
  const wasUnconfined = stored !== undefined && !stored.ConfinedAs;
  const allowed = state.namespace(job.Namespace)?.Capabilities?.AllowedUsers ?? [];
  return tasksOf(job)
    .filter(
      (task) => task.Driver === 'raw_exec' && !keepsUser(job, task) && (task.User !== '' || wasUnconfined),
    )
    .map(({ Name, User }) => {
      const fix = isAllowableUser(User)
        ? `allow that for later submissions: serai namespace apply -allowed-users=${[...allowed, User].join(',')} ${job.Namespace}`
        : byOperator;
      return `task ${JSON.stringify(Name)} runs as the unprivileged account of its namespace, not as ${User === '' ? "the agent's user" : JSON.stringify(User)}. An operator can ${fix}`;
    });
}

/** Only the node can judge a source whose host is a name or a variable. */
function artifactWarnings(state: StateReader, job: Job): string[] {
  const sources = tasksOf(job).flatMap(({ Name, Artifacts }) =>
    (Artifacts ?? []).flatMap(({ GetterSource }) => {
      const url = URL.parse(GetterSource.replace(/^\w+::/, ''));
      const address = url?.hostname.replace(/^\[|\]$/g, '').replace(/^localhost$/, '127.0.0.1') ?? '';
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

// SPDX-License-Identifier: MPL-2.0
// Security checks of jobs and of the separation between teams.

import { isNamedLikeSecret, type Namespace, plainSecret, type SentinelPolicy, type Task } from '@serai/api';
import { namesRuntimeSocket } from '#base';
import { driverOption, type SecurityCheck, stopJobCommand, type TaskInJob, taskCheck } from '../check.ts';

const urlWithPassword = new RegExp(plainSecret.urlWithPassword);
const credentialOption = new RegExp(`^(sshkey|authorization)$|${plainSecret.name}`, 'i');
const isSecret = ([name, value]: readonly [string, string]): boolean =>
  urlWithPassword.test(value) || (isNamedLikeSecret(name, value) && !value.startsWith('${'));
const isLiteral = (value: unknown): boolean =>
  typeof value === 'string' && value !== '' && !value.includes('${');

/** Returns where a task has a secret in plain text, without quoting it. */
function secretIn({ Env, Config, Artifacts }: Task): string | undefined {
  const variable = Object.entries(Env ?? {}).find(isSecret)?.[0];
  if (variable !== undefined) return `${variable} is in its env block`;
  // HCL gives a list of blocks, and JSON may give a single object.
  const auths = [Config?.['auth']].flat();
  if (
    auths.some(
      (auth) => typeof auth === 'object' && auth !== null && 'password' in auth && isLiteral(auth.password),
    )
  )
    return 'a registry password is in its auth block';
  const hasCredentials = (Artifacts ?? []).some(
    ({ GetterSource, GetterOptions, GetterHeaders }) =>
      urlWithPassword.test(GetterSource) ||
      [...Object.entries(GetterOptions ?? {}), ...Object.entries(GetterHeaders ?? {})].some(
        ([name, value]) => credentialOption.test(name) && isLiteral(value),
      ),
  );
  return hasCredentials ? 'credentials are in an artifact block' : undefined;
}

const hasPrivilegedCommand = ({ PostStart, PreStop, LaterPreStops }: Task): boolean =>
  [PostStart, PreStop, LaterPreStops].flat().some((command) => command?.Privileged);

/** Whether a Sentinel policy is mandatory, and applies to a namespace that exists. */
const canReject = (
  { EnforcementLevel, Namespace: scope }: SentinelPolicy,
  all: readonly Namespace[],
): boolean => EnforcementLevel !== 'advisory' && (!scope || all.some(({ Name }) => Name === scope));

const builtin = (name: string): string => `serai sentinel apply -level hard-mandatory -builtin ${name}`;
const hostNamespaces = (placed: TaskInJob): string[] =>
  ['pid', 'ipc'].filter((kind) => driverOption(placed, `${kind}_mode`) === 'host');

/** The security checks of jobs and of the separation between teams. */
export const jobChecks: readonly SecurityCheck[] = [
  {
    id: 'job-secrets',
    severity: 'medium',
    title: 'Job files contain no secrets',
    why: 'anyone who can read the job can read them, in all of its versions',
    find: taskCheck(
      ({ task }) => secretIn(task) !== undefined,
      ({ task }) => ({
        what: secretIn(task) ?? '',
        fix: 'store it with serai var put, and read it with a secret block or a template with env = true',
      }),
    ),
  },
  {
    id: 'job-privileged',
    severity: 'high',
    title: 'No task runs privileged',
    why: 'it is root on its machine',
    find: taskCheck(
      (placed) =>
        /^(true|1|t)$/i.test(driverOption(placed, 'privileged')) || hasPrivilegedCommand(placed.task),
      ({ job }) => ({
        what: 'it runs a privileged container',
        fix: `${builtin('no-privileged')} && ${stopJobCommand(job)}`,
      }),
    ),
  },
  {
    id: 'job-host-network',
    severity: 'low',
    title: 'Containers do not use the host network',
    why: "they can reach services on the host's loopback interface",
    find: taskCheck(
      (placed) => driverOption(placed, 'network_mode') === 'host',
      () => ({
        what: 'its container uses the host network',
        fix: 'remove network_mode, and use network { mode = "bridge" }',
      }),
    ),
  },
  {
    id: 'job-host-processes',
    severity: 'medium',
    title: 'Tasks see only their own processes',
    why: "they can read other processes' environments and secrets",
    find: taskCheck(
      (placed) => hostNamespaces(placed).length > 0,
      (placed) => {
        const shared = hostNamespaces(placed);
        return {
          what: `it shares the host's ${shared.map((kind) => `${kind.toUpperCase()} namespace`).join(' and ')}`,
          fix: `remove ${shared.map((kind) => `${kind}_mode`).join(' and ')}`,
        };
      },
    ),
  },
  {
    id: 'job-runtime-socket',
    severity: 'high',
    title: 'No task controls the container runtime',
    why: 'it can start a privileged container and take over the machine',
    find: taskCheck(
      (placed) =>
        namesRuntimeSocket(
          `${driverOption(placed, 'volumes')}${driverOption(placed, 'mounts')}${driverOption(placed, 'mount')}`,
        ),
      () => ({
        what: 'it mounts the socket of the container runtime',
        fix: 'remove the mount, or use a read-only proxy',
      }),
    ),
  },
  {
    id: 'job-latest',
    severity: 'low',
    title: 'Images are pinned to a version',
    why: 'the same job may run different code tomorrow',
    find: taskCheck(
      (placed) => {
        const image = driverOption(placed, 'image');
        return image !== '' && !image.includes('@sha256:') && !/:(?!latest$)[\w.-]+$/.test(image);
      },
      (placed) => ({
        what: `its image ${driverOption(placed, 'image')} has no version`,
        fix: `name a version or digest and run the job again; to require digests: ${builtin('image-digests')}`,
      }),
    ),
  },
  {
    id: 'job-root',
    severity: 'low',
    title: 'Jobs do not request the root user',
    why: 'root can escape isolation more easily',
    find: taskCheck(
      ({ task }) => /^(root|0+)(:|$)/.test(task.User),
      () => ({ what: 'it runs as root', fix: 'user = "nobody"' }),
    ),
  },
  {
    id: 'job-raw-exec',
    severity: 'low',
    title: 'Jobs run isolated where they can',
    why: 'the task has direct access to the machine',
    find: taskCheck(
      ({ task }) => task.Driver === 'raw_exec',
      () => ({ what: 'it uses raw_exec', fix: 'driver = "exec"' }),
    ),
  },
  {
    id: 'job-rules',
    severity: 'low',
    title: 'Jobs are confined, or checked by Sentinel policies',
    why: 'anyone who can submit a job decides what it may do',
    find: ({ sentinelPolicies, namespaces, region, confinesTenants }) =>
      confinesTenants || sentinelPolicies.some((policy) => canReject(policy, namespaces))
        ? []
        : [
            {
              where: `region ${region}`,
              what: 'no Sentinel policy can reject a job',
              fix: builtin('no-privileged'),
            },
          ],
  },
  {
    id: 'namespaces',
    severity: 'low',
    title: 'A region with 20 or more jobs has several namespaces',
    why: 'anyone who can change one job can change all of them',
    find: ({ namespaces, jobs, region }) =>
      namespaces.length > 1 || jobs.length < 20
        ? []
        : [
            {
              where: `region ${region}`,
              what: 'all jobs are in one namespace',
              fix: 'serai namespace apply <team>',
            },
          ],
  },
  {
    id: 'node-pools',
    severity: 'low',
    title: 'A region with 10 or more nodes has several node pools or classes',
    why: "each team's jobs share machines with all others",
    find: ({ nodes, region }) =>
      nodes.length < 10 ||
      new Set(nodes.map(({ NodePool, NodeClass }) => `${NodePool}/${NodeClass}`)).size > 1
        ? []
        : [
            {
              where: `region ${region}`,
              what: `${nodes.length} machines are in one pool`,
              fix: 'serai node pool apply <file>, then client { node_pool = "<pool>" } on its nodes',
            },
          ],
  },
];

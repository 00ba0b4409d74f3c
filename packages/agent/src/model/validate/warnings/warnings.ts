// SPDX-License-Identifier: MPL-2.0
// Warnings about job settings that are valid but probably unintended.

import { Job, type Task, TaskGroup } from '@serai/api';
import type { SlicedWork } from '#base';
import { isGatewayGroup } from '../../canonicalize/group.ts';
import { mapGroupsInSlices } from '../../canonicalize/group-slices.ts';
import { defaultUpdate } from '../../canonicalize/policies.ts';
import { requestsConsulToken } from '../../consul-token.ts';
import { isComposeJob } from '../../healthcheck.ts';
import { ignoresIdentityTtl } from '../../identity-ttl.ts';
import { mayFinish } from '../../release/release.ts';
import { noOversubscriptionWarning } from '../../resources.ts';
import { quote } from '../error-list.ts';
import { restartsForever } from '../policies.ts';
import { releaseWarnings } from '../release.ts';
import { templateFunctionWarnings } from '../start-failures.ts';
import { surgeWarnings } from '../surge.ts';
import { ignoredFieldWarnings } from './ignored-fields.ts';
import { shortDurations } from './short-durations.ts';

const reference = /env +["`]CONSUL_TOKEN["`]|\$\{CONSUL_TOKEN\}/;

/** Returns a warning for each task whose templates or `env` block read `CONSUL_TOKEN`, although nothing sets it. */
export function consulTokenWarnings({ Tasks }: TaskGroup): string[] {
  return (Tasks ?? []).flatMap((task) => {
    if (requestsConsulToken(task) || task.Env?.['CONSUL_TOKEN'] !== undefined) return [];
    const texts = [
      ...Object.values(task.Env ?? {}),
      ...(task.Templates ?? []).map(({ EmbeddedTmpl }) => EmbeddedTmpl),
    ];
    return texts.some((text) => reference.test(text))
      ? [
          `Task ${JSON.stringify(task.Name)} reads CONSUL_TOKEN, which needs a consul {} block in the task itself`,
        ]
      : [];
  });
}

/**
 * The cluster settings that decide which warnings a submitted job gets, such as whether memory oversubscription is
 * enabled.
 */
export interface WarningOptions {
  /** the cluster's scheduler configuration allows memory_max; unknown when missing */
  readonly memoryOversubscription?: boolean;
  /** the region has a catalog, where services of provider consul are; unknown when missing */
  readonly catalog?: boolean;
}

/**
 * Returns warnings about a job's deprecated, ignored or suspicious settings, pausing regularly so that the event loop
 * can run.
 */
export function* jobWarnings(job: Job, options: WarningOptions): SlicedWork<string[]> {
  const warnings = shortDurations(Job, { ...job, TaskGroups: null });
  yield* mapGroupsInSlices(job.TaskGroups ?? [], (group) => {
    warnings.push(...shortDurations(TaskGroup, group, `TaskGroups[${group.Name}]`));
    for (const warning of groupWarnings(group, job, options))
      warnings.push(
        `${isComposeJob(job) ? 'Service' : 'Group'} ${quote(group.Name)} has warnings: ${warning}`,
      );
    if (options.memoryOversubscription === false) warnings.push(...oversubscriptionWarnings(group));
  });
  const updates = (job.TaskGroups ?? [])
    .filter((group) => !mayFinish(group))
    .map((group) => group.Update?.AutoPromote ?? false);
  if (updates.some(Boolean) && !updates.every(Boolean))
    warnings.push('auto_promote must be true for all groups to enable automatic promotion');
  if (job.Periodic && job.Periodic.Spec !== '')
    warnings.push('cron is deprecated and may be removed in a future release. Use crons instead');
  if (job.Multiregion)
    warnings.push(`multiregion is stored with the job, which runs in region ${quote(job.Region)} only`);
  return warnings;
}

/** Consul's is the provider where none is written, as in Nomad. */
function consulWarnings(group: TaskGroup): string[] {
  const services = [group, ...(group.Tasks ?? [])].flatMap((each) => each.Services ?? []);
  return services
    .filter(({ Provider }) => Provider === 'consul' || Provider === '')
    .map(
      ({ Name }) =>
        `Service ${quote(Name)} is not registered: its provider is Consul, and this region has no catalog. Write provider = "nomad", or catalog { enabled = true } into the configuration of the agents`,
    );
}

/** Linux lets nothing listen on all addresses of a port that the DNS proxy has on one. */
function dnsPortWarnings({ Networks }: TaskGroup): string[] {
  return (Networks ?? [])
    .flatMap(({ Mode, ReservedPorts }) => ((Mode || 'host') === 'host' ? (ReservedPorts ?? []) : []))
    .filter(({ Value }) => Value === 53)
    .map(
      ({ Label }) =>
        `A task on the host's network can't listen on 0.0.0.0:53 while other tasks of its node use the DNS proxy. Listen on \${NOMAD_IP_${Label}}, or set dns_config { tasks = false } in the client's catalog block`,
    );
}

/** A group with port 53 gets no DNS proxy, and only the proxy knows the names of the cluster network. */
function clusterDnsPortWarnings({ Networks }: TaskGroup): string[] {
  return (Networks ?? [])
    .filter(({ Mode }) => Mode === 'cluster')
    .flatMap(({ ReservedPorts, DynamicPorts }) => [...(ReservedPorts ?? []), ...(DynamicPorts ?? [])])
    .filter(({ Value, To }) => Value === 53 || To === 53)
    .slice(0, 1)
    .map(
      ({ Label }) =>
        `Port ${quote(Label)} uses port 53, so the group's tasks don't get the DNS proxy and can't resolve service names. Look up other services with a template, or run them in this group and connect to localhost`,
    );
}

function groupWarnings(group: TaskGroup, job: Job, { catalog = false }: WarningOptions): string[] {
  const warnings = catalog ? dnsPortWarnings(group) : consulWarnings(group);
  warnings.push(
    ...clusterDnsPortWarnings(group),
    ...surgeWarnings(group, job),
    ...releaseWarnings(group),
    ...ignoredFieldWarnings(TaskGroup, group),
    ...consulTokenWarnings(group),
    ...staggerWarnings(group, job),
    ...canaryDiskWarnings(group, job),
  );
  const parallel = group.Update?.Surge ? 0 : (group.Update?.MaxParallel ?? 0);
  if (job.Type === 'service' && group.Update && parallel > group.Count && group.Count > 0) {
    warnings.push(
      `Update max parallel count is greater than task group count (${parallel} > ${group.Count}). A destructive change would result in the simultaneous replacement of all allocations.`,
    );
  }
  const reschedule = group.ReschedulePolicy;
  if (reschedule?.Unlimited && reschedule.Attempts > 0)
    warnings.push('reschedule attempts and interval are not used because unlimited is true');
  warnings.push(...networkWarnings(group));
  if ((group.Tasks?.length ?? 0) === 0 && isGatewayGroup(group))
    warnings.push('no task runs for it: Consul gateways are not supported');
  for (const task of group.Tasks ?? []) {
    warnings.push(...unusedParts(task), ...templateFunctionWarnings(task));
    if (task.Identity && ignoresIdentityTtl(task.Identity))
      warnings.push(
        `Task ${quote(task.Name)}: the identity's ttl is ignored, because NOMAD_TOKEN can't be renewed while the task runs. Set change_mode = "restart", or use file instead of env`,
      );
    if ((task.Resources?.IOPS ?? 0) > 0)
      warnings.push(
        `Task ${quote(task.Name)}: IOPS has been deprecated as of Nomad 0.9.0. Please remove IOPS from resource block`,
      );
    if ((task.Resources?.Networks?.length ?? 0) > 0)
      warnings.push(
        `Task ${quote(task.Name)}: task network resources have been deprecated as of Nomad 0.12.0. Please configure networking via group network block`,
      );
    if ((task.Templates ?? []).some((template) => template.VaultGrace > 0))
      warnings.push(
        `Task ${quote(task.Name)}: VaultGrace has been deprecated as of Nomad 0.11 and ignored since Vault 0.5. Please remove VaultGrace / vault_grace from template block`,
      );
  }
  return warnings;
}

function networkWarnings({ Networks, Tasks }: TaskGroup): string[] {
  const warnings: string[] = [];
  for (const { MBits, DNS } of Networks ?? []) {
    if (MBits > 0)
      warnings.push(
        'mbits has been deprecated as of Nomad 0.12.0. Please remove mbits from the network block',
      );
    if (DNS && Tasks?.every(({ Driver }) => Driver === 'raw_exec'))
      warnings.push("network.dns has no effect: raw_exec tasks use the node's /etc/resolv.conf");
  }
  return warnings;
}

function staggerWarnings({ Update: update }: TaskGroup, job: Job): string[] {
  if (job.Type !== 'system' || !update || update.MaxParallel === 0) return [];
  if (update.Stagger === defaultUpdate.Stagger || update.Stagger <= update.MinHealthyTime) return [];
  return ['stagger has no effect on a deployment, which waits for health instead. Set min_healthy_time'];
}

/** A service job's canary runs beside the old allocations, so it has none to inherit files from. */
function canaryDiskWarnings({ Update: update, EphemeralDisk: disk }: TaskGroup, job: Job): string[] {
  if (job.Type !== 'service' || !update?.Canary || !(disk?.Sticky || disk?.Migrate)) return [];
  return [
    'a canary starts with an empty ephemeral_disk despite sticky or migrate, and the earlier files stay in the allocation that it replaces. To pass them on, remove canary, or use a volume',
  ];
}

function unusedParts(task: Task): string[] {
  const warnings: string[] = [];
  if (task.RestartPolicy && restartsForever(task.RestartPolicy))
    warnings.push(
      `Task ${quote(task.Name)}: restart attempts times delay exceeds interval, so the attempts are never used up and a failing task restarts indefinitely. Raise interval to limit the restarts`,
    );
  const disk = task.Resources?.DiskMB ?? 0;
  if (disk > 0)
    warnings.push(
      `Task ${quote(task.Name)}: disk in its resources is not used. Write ephemeral_disk { size = ${disk} } in the group`,
    );
  for (const { DestPath, SourcePath, EmbeddedTmpl, ChangeMode, ChangeScript } of task.Templates ?? []) {
    const where = `Task ${quote(task.Name)}: template ${quote(DestPath)}`;
    if (SourcePath !== '' && EmbeddedTmpl !== '')
      warnings.push(`${where} has both data and source, and source is not used. Remove one`);
    if (ChangeScript && ChangeMode !== 'script')
      warnings.push(`${where} has a change_script that never runs. Set change_mode = "script"`);
  }
  const windowsLines = (task.Templates ?? []).some((template) => template.EmbeddedTmpl.includes('\r\n'));
  if (windowsLines)
    warnings.push(
      `Task ${quote(task.Name)}: a template has Windows line endings, which shells and many programs do not accept. Save the job file with Unix line endings (LF)`,
    );
  return warnings;
}

function oversubscriptionWarnings(group: TaskGroup): string[] {
  return (group.Tasks ?? [])
    .filter((task) => (task.Resources?.MemoryMaxMB ?? 0) !== 0)
    .map(
      (task) =>
        `${noOversubscriptionWarning}; Task "${group.Name}.${task.Name}" memory_max value will be ignored. Update the Scheduler Configuration to allow oversubscription.`,
    );
}

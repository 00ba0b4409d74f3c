// SPDX-License-Identifier: MPL-2.0
// Finds what a Nomad cluster's jobs and volumes will do differently after a migration. Pure.

import { decodeInput, JobSpec } from '@serai/api';
import { counted } from '#base';
import { isUnsupportedArtifact, unsupportedTemplateFunction } from '#model';
import { note, noteOn, type PreflightFinding } from './finding.ts';
import { isAtLeast, jobName, type NomadInventory } from './inventory.ts';
import { type Json, listOf, memberOf, stringOf } from './nomad-api.ts';

/** The task drivers that Serai includes. */
export const builtInDrivers: ReadonlySet<string> = new Set([
  'build',
  'docker',
  'exec',
  'java',
  'podman',
  'qemu',
  'raw_exec',
]);

const groupsOf = (job: Json): readonly Json[] => listOf(job, 'TaskGroups');
/** Nomad adds a task for each Connect sidecar, which the mesh replaces. */
const tasksOf = (job: Json): readonly Json[] =>
  groupsOf(job)
    .flatMap((group) => listOf(group, 'Tasks'))
    .filter(({ Kind }) => !stringOf(Kind).startsWith('connect-proxy:'));
const servicesOf = (job: Json): readonly Json[] =>
  [...groupsOf(job), ...tasksOf(job)].flatMap((owner) => listOf(owner, 'Services'));
const templatesOf = (job: Json): string =>
  tasksOf(job)
    .flatMap((task) => listOf(task, 'Templates').map(({ EmbeddedTmpl }) => stringOf(EmbeddedTmpl)))
    .join('\n');

const withDriver = (is: (name: string) => boolean) => (job: Json) =>
  tasksOf(job).some(({ Driver }) => is(stringOf(Driver)));
const isSandboxed = (driver: string): boolean => driver === 'exec' || driver === 'java';
/** Nomad gives these tasks `dac_override`, so they can use a volume whatever its owner and mode. */
const mountsVolumeAsUser = (job: Json): boolean =>
  tasksOf(job).some(
    (task) =>
      isSandboxed(stringOf(task['Driver'])) &&
      !['root', '0'].includes(stringOf(task['User'])) &&
      listOf(task, 'VolumeMounts').length > 0,
  );
/** Under Nomad, these tasks have the host's name and a copy of its /etc/hosts. */
const isSandboxedInGroupNetwork = (job: Json): boolean =>
  groupsOf(job).some(
    (group) =>
      !['', 'host'].includes(stringOf(listOf(group, 'Networks')[0]?.['Mode'])) &&
      listOf(group, 'Tasks').some(({ Driver }) => isSandboxed(stringOf(Driver))),
  );
const callsFunctionInConfig = (job: Json): boolean =>
  tasksOf(job).some(({ Config }) => /(?<!\$)\$\{\s*\w+\(/.test(JSON.stringify(Config ?? {})));

const usesMesh = (job: Json): boolean => servicesOf(job).some(({ Connect }) => Connect);
const readsKeys = (job: Json): boolean =>
  /\{\{(?:(?!\{\{)[^}])*\b(key|keyExists|keyOrDefault|ls|safeLs|tree|safeTree|node|nodes)\s+["($]|\{\{(?:(?!\{\{)[^}])*(?<![\w$./"-])nodes?\s*(-?\}\}|[|)])/.test(
    templatesOf(job),
  );
const readsServices = (job: Json): boolean =>
  /\{\{(?:(?!\{\{)[^}])*\b(service|services|connect)\b/.test(templatesOf(job));
/** Whether a job registers services in Consul, or has templates that read from it. */
export const usesConsul = (job: Json): boolean =>
  servicesOf(job).some(({ Provider }) => Provider !== 'nomad') || readsKeys(job) || readsServices(job);
const runsScripts = (job: Json): boolean =>
  servicesOf(job).some((service) => listOf(service, 'Checks').some(({ Type }) => Type === 'script')) ||
  tasksOf(job).some((task) => listOf(task, 'Templates').some(({ ChangeMode }) => ChangeMode === 'script'));
const cannotStart = (job: Json): boolean =>
  unsupportedTemplateFunction(templatesOf(job)) !== undefined ||
  tasksOf(job).some((task) =>
    listOf(task, 'Artifacts').some(({ GetterSource }) => isUnsupportedArtifact(stringOf(GetterSource))),
  );
const mayRestart = (job: Json): boolean =>
  tasksOf(job).some(
    ({ Driver, CSIPluginConfig }) =>
      Boolean(CSIPluginConfig) ||
      Driver === 'podman' ||
      Driver === 'qemu' ||
      ((Driver === 'exec' || Driver === 'java') && runsScripts(job)),
  ) ||
  groupsOf(job).some(({ Volumes }) =>
    Object.values(Volumes ?? {}).some((volume) => memberOf(volume, 'Type') === 'csi'),
  ) ||
  servicesOf(job).some(
    ({ Connect }) =>
      memberOf(Connect, 'Gateway') ||
      memberOf(memberOf(memberOf(Connect, 'SidecarService'), 'Proxy'), 'TransparentProxy'),
  );
/** Whether a job refers to a node attribute whose name matches a pattern. Nomad's own constraints on sidecars don't count. */
const usesAttribute =
  (name: string) =>
  (job: Json): boolean =>
    new RegExp(`\\battr\\.(${name})`).test(
      JSON.stringify([
        { ...job, TaskGroups: null },
        groupsOf(job).map((group) => ({ ...group, Tasks: null })),
        tasksOf(job),
      ]),
    );
/** Whether a job has a task with a `vault` block. */
export const usesVault = (job: Json): boolean => tasksOf(job).some(({ Vault }) => Vault);
const hasNamedIdentity = (job: Json): boolean =>
  tasksOf(job).some((task) => listOf(task, 'Identities').length > 0) ||
  servicesOf(job).some(({ Identity }) => Identity);

/** Returns the jobs of a Nomad cluster that are not stopped, without periodic and dispatched children. */
export const activeJobs = (jobs: readonly Json[]): readonly Json[] =>
  jobs.filter((job) => job['Stop'] !== true && !job['ParentID']);

/** Returns the namespaces whose jobs have each Connect service, by the service's name. */
export function meshNamespaces(jobs: readonly Json[]): ReadonlyMap<string, ReadonlySet<string>> {
  const found = new Map<string, Set<string>>();
  for (const job of jobs)
    for (const { Name, Connect } of servicesOf(job)) {
      const name = stringOf(Name);
      if (Connect) found.set(name, (found.get(name) ?? new Set<string>()).add(stringOf(job['Namespace'])));
    }
  return found;
}

/** Returns the preflight findings about a Nomad cluster's jobs and volumes. */
export function jobFindings(
  old: NomadInventory,
  { hasRootKeys, withConsul }: { readonly hasRootKeys: boolean; readonly withConsul: boolean },
): PreflightFinding[] {
  const jobs = activeJobs(old.jobs);
  const using = (what: string, has: (job: Json) => boolean, advice: string): PreflightFinding[] =>
    noteOn(`jobs ${what}`, jobs.filter(has).map(jobName), advice);
  return [
    ...using(
      'with Consul Connect',
      usesMesh,
      '"serai import client" replaces their sidecars with the built-in mesh. Until then they cannot be rescheduled or updated, and they reach only services on clients of their own kind, so replace these clients together',
    ),
    ...(withConsul
      ? catalogFindings(jobs, using)
      : using(
          'that use Consul',
          usesConsul,
          'clients keep using it. Pass -consul to move its data to the built-in catalog, which Connect jobs require',
        )),
    ...using(
      'with plugin drivers',
      withDriver((name) => !builtInDrivers.has(name)),
      'they keep running on Nomad clients, which you must keep for them',
    ),
    ...using(
      'that "serai import client" may have to restart',
      mayRestart,
      'it cannot adopt Podman and QEMU tasks, CSI plugins and mounts, Connect gateways, transparent proxies, or exec and java tasks with scripts',
    ),
    ...using(
      'that cannot start again on a Serai client',
      cannotStart,
      'replace artifacts from hg:: or gcs::, and sprig functions that generate keys, resolve host names or read the environment',
    ),
    ...driverFindings(using),
    ...using(
      'with bridge networking',
      (job) => groupsOf(job).some((group) => listOf(group, 'Networks')[0]?.['Mode'] === 'bridge'),
      'on a Serai client, other allocations can reach only the ports that their groups declare',
    ),
    ...using(
      'with Vault',
      usesVault,
      'the new servers and clients need the vault block, too; existing task tokens expire by their TTL instead of being revoked with their tasks',
    ),
    ...using(
      'that use node attributes which Serai clients lack',
      usesAttribute(
        `numa\\.|cpu\\.usablecompute|kernel\\.landlock|nomad\\.revision|unique\\.consul\\.dns|(unique\\.)?platform\\.${withConsul ? '|consul\\.(?!version|datacenter)' : '|consul\\.(dns|sku|ft|partition)'}`,
      ),
      'constraints on them no longer match, and templates render them empty, which can restart a task. Use node metadata instead of attr.numa.*, cpu.usablecompute, kernel.landlock, nomad.revision, the cloud attributes platform.* and unique.platform.*, unique.consul.dns.addr, and consul.* other than version and datacenter',
    ),
    ...identityFindings(using, hasRootKeys || isAtLeast(old.servers, 7)),
    ...jobs.flatMap((job) =>
      noteOn(
        `job ${jobName(job)} has fields that Serai does not know`,
        droppedFields(job),
        'they are dropped',
      ),
    ),
    ...volumeFindings(old),
  ];
}

/** Creates a note on the jobs that have a property, or none. */
type NoteOnJobs = (what: string, has: (job: Json) => boolean, advice: string) => PreflightFinding[];

/** Notes what changes for a task when a Serai client first restarts it. */
function driverFindings(using: NoteOnJobs): PreflightFinding[] {
  return [
    ...using(
      'with raw_exec',
      withDriver((name) => name === 'raw_exec'),
      "tasks that a Serai client starts inherit nothing from the agent's environment, not even PATH, and their memory and cores are not enforced",
    ),
    ...using(
      'with exec or java',
      withDriver(isSandboxed),
      "tasks that a Serai client starts inherit nothing from the agent's environment, can't write to system directories such as /etc and /usr, and unless they run as root have only net_bind_service and the capabilities in cap_add",
    ),
    ...using(
      'with exec or java in a group network',
      isSandboxedInGroupNetwork,
      'tasks that a Serai client starts get the host name and /etc/hosts of the group instead of the node. If their data depends on the name, as with RabbitMQ, set hostname = "${attr.unique.hostname}" in the network block',
    ),
    ...using(
      'whose exec or java tasks mount a volume',
      mountsVolumeAsUser,
      "Nomad lets these tasks bypass file permissions and Serai does not, so they can lose access when they restart. Make the task's user, nobody by default, the owner of the volume's directory and files",
    ),
    ...using(
      'with docker',
      withDriver((name) => name === 'docker'),
      'containers that a Serai client starts default to pids_limit = 4096 and to no-new-privileges, which disables setuid programs such as sudo',
    ),
    ...using(
      "that call functions at run time in a task's config",
      callsFunctionInConfig,
      'a Serai client interpolates only variables there, and passes other expressions to the task as text',
    ),
  ];
}

function identityFindings(using: NoteOnJobs, keepsIdentities: boolean): PreflightFinding[] {
  return [
    ...using(
      'with identities for other systems',
      hasNamedIdentity,
      'point the JWKS URL in Vault, Consul or wherever they are verified at a new server, which publishes the old keys, too',
    ),
    ...using(
      'that log in to Consul with an identity',
      (job) =>
        /"Name":"consul[_-]/.test(
          JSON.stringify([
            ...tasksOf(job).map(({ Identities }) => Identities),
            ...servicesOf(job).map(({ Identity }) => Identity),
          ]),
        ),
      'Serai clients use the catalog, or log in to the Consul of their consul block; for that, give the new servers consul.service_identity and task_identity. Replace their clients before you submit them again, which can restart their tasks',
    ),
    ...using(
      'whose tasks have an identity',
      (job) =>
        !keepsIdentities &&
        (tasksOf(job).some(({ Identity }) => Identity) || /nomadVar|nomadService/.test(templatesOf(job))),
      'their tokens are invalid until the tasks restart: pass -keystore=<server/keystore of an old server> to keep them valid',
    ),
  ];
}

/** Notes the Consul services whose names will resolve to other instances in the catalog. */
function serviceNameFindings(jobs: readonly Json[]): PreflightFinding[] {
  const homes = new Map<string, Set<string>>();
  const native = new Set<string>();
  for (const job of jobs)
    for (const { Name, Provider } of servicesOf(job)) {
      const name = stringOf(Name);
      if (Provider === 'nomad') native.add(name);
      else homes.set(name, (homes.get(name) ?? new Set<string>()).add(stringOf(job['Namespace'])));
    }
  const names = [...homes.keys()].sort();
  return [
    ...noteOn(
      'Consul services that share their name with a service of provider "nomad"',
      names.filter((name) => native.has(name)),
      'the catalog lists both providers, so lookups also or only return the other service. Rename one of them first',
    ),
    ...noteOn(
      'Consul services of jobs in several namespaces',
      names.filter((name) => (homes.get(name)?.size ?? 0) > 1),
      'in the catalog, a lookup returns the instances of only one namespace. Select it with "?ns="',
    ),
  ];
}

/** Consul has one set of service names, while the catalog has one per namespace. */
function catalogFindings(jobs: readonly Json[], using: NoteOnJobs): PreflightFinding[] {
  const homes = meshNamespaces(jobs);
  const callsOtherNamespace = (job: Json): boolean =>
    servicesOf(job)
      .flatMap(({ Connect }) => listOf(memberOf(memberOf(Connect, 'SidecarService'), 'Proxy'), 'Upstreams'))
      .some(
        ({ DestinationName, DestinationNamespace }) =>
          !DestinationNamespace &&
          homes.get(stringOf(DestinationName))?.has(stringOf(job['Namespace'])) === false,
      );
  return [
    ...serviceNameFindings(jobs),
    ...using(
      'with an upstream in another namespace',
      callsOtherNamespace,
      'set destination_namespace in their upstreams blocks',
    ),
    ...using(
      'with enable_tag_override',
      (job) => servicesOf(job).some(({ EnableTagOverride }) => EnableTagOverride === true),
      'on a Serai client their services have only the tags of the job. Tags that were set through Consul are lost, and the catalog rejects such changes',
    ),
    ...using(
      'that use attr.unique.consul.name',
      usesAttribute('unique\\.consul\\.name'),
      "on a Serai client it is the client's name, so check that Consul's node_name is the same",
    ),
    ...using(
      "whose templates read Consul's keys or nodes",
      readsKeys,
      'on a Serai client they need a rule in the catalog policy serai-tasks-<namespace>: create it before you replace the clients. Without it, running tasks keep their files, but cannot restart',
    ),
    ...using(
      "whose templates read Consul's services",
      readsServices,
      'on a Serai client they see only the services of their own namespace that run on Serai clients; others need "?ns=" or a rule in the catalog policy serai-tasks-<namespace>',
    ),
  ];
}

function volumeFindings({ csiVolumes, hostVolumes }: NomadInventory): PreflightFinding[] {
  const csi = 'Nomad does not export secrets and mount flags; set them again with "serai volume register"';
  const host =
    'they keep their data and claims, but volumes can be created, changed and deleted only on Serai clients';
  return [
    ...(csiVolumes > 0 ? [note(`${counted(csiVolumes, 'CSI volume')}: ${csi}`)] : []),
    ...(hostVolumes > 0 ? [note(`${counted(hostVolumes, 'dynamic host volume')}: ${host}`)] : []),
  ];
}

/** Returns the paths of a job's fields that have a value and are not in Serai's job schema. */
function droppedFields(job: Json): string[] {
  try {
    return missingFrom(decodeInput(JobSpec, job), job, '');
  } catch {
    // The trial import reports it.
    return [];
  }
}

function missingFrom(kept: unknown, sent: unknown, path: string): string[] {
  if (isEmpty(sent)) return [];
  if (kept === undefined) return [path];
  if (typeof sent !== 'object' || typeof kept !== 'object') return [];
  // Field names match without regard to case: Nomad's API spells a link's `URL` as `Url`.
  const keptValue = (key: string): unknown =>
    memberOf(kept, key) ??
    Object.entries(kept ?? {}).find(([name]) => name.toLowerCase() === key.toLowerCase())?.[1];
  return Object.entries(sent ?? {}).flatMap(([key, value]) =>
    missingFrom(keptValue(key), value, Array.isArray(sent) ? path : `${path}${path && '.'}${key}`),
  );
}

const isEmpty = (value: unknown): boolean =>
  typeof value === 'object' && value ? Object.values(value).every(isEmpty) : !value;

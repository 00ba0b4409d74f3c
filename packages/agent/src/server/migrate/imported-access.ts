// SPDX-License-Identifier: MPL-2.0
// Preserves or reports the access that imported jobs had through their workload identity under Nomad. Pure.

import { createHash } from 'node:crypto';
import { ACLPolicy, type Job, make, type Task } from '@serai/api';
import { matchesAnyGlob } from '#base';
import type { ImportedObjects } from './read-bundle.ts';

/** A variable that a task reads, or a prefix that it lists. The path `*` stands for one that is computed at run time. */
interface VariableAccess {
  readonly namespace: string;
  readonly path: string;
  readonly capability: 'read' | 'list';
}

/** The location of a variable. */
interface VariablePlace {
  readonly Namespace: string;
  readonly Path: string;
}

/** The policies that an import creates for its jobs, and its notes about access that changes. */
interface ImportedAccess {
  readonly policies: readonly ACLPolicy[];
  readonly remarks: readonly string[];
}

/** Matches a call of a template function for variables, with its argument if that is a literal `path@namespace.region`. */
const variableCall =
  /\bnomadVar(Exists|ListSafe|List)?\b(?:\s+["`]([\w/~-]*)(?:@([\w-]+)(?:\.[\w-]+)?)?["`])?/g;

const tasksOf = (job: Job): readonly Task[] => (job.TaskGroups ?? []).flatMap(({ Tasks }) => Tasks ?? []);
/** Periodic and dispatched jobs use the policies of their parent. */
const ownerOf = (job: Job): string => job.ParentID || job.ID;
const nameOf = (job: Job): string => `${job.Namespace}/${ownerOf(job)}`;

function remarkOn(what: string, jobs: readonly Job[], advice: string): string[] {
  const names = [...new Set(jobs.map(nameOf))].sort();
  return names.length === 0 ? [] : [`jobs ${what} (${names.join(', ')}): ${advice}`];
}

/**
 * Returns what an import into a region with ACLs must create and report so that its jobs keep their access.
 * @param existing the variables that the region already has, which the jobs gain no access to
 */
export function importedAccess(
  { token, policy, service }: Pick<ImportedObjects, 'token' | 'policy' | 'service'>,
  { jobs, versions }: { readonly jobs: readonly Job[]; readonly versions: readonly Job[] },
  existing: readonly VariablePlace[],
): ImportedAccess {
  const active = jobs.filter(({ Stop }) => !Stop);
  const withToken = active.filter((job) =>
    tasksOf(job).some(({ Identity }) => Identity?.Env || Identity?.File),
  );
  // A cluster with ACLs has at least the token that exported it.
  if (token.length > 0) {
    const homes = [...new Set(service.map(({ Namespace }) => Namespace))];
    return {
      policies: [],
      remarks: [
        ...remarkOn(
          'whose tasks may read services of other namespaces with their workload identity',
          withToken.filter((job) => homes.some((home) => home !== job.Namespace)),
          'Nomad allows that, and the new servers deny it. If they do, as Traefik can, grant read-job in those namespaces before the import: nomad acl policy apply -namespace=<namespace> -job=<job> <name> <file>',
        ),
        ...(policy.some(({ Name }) => Name === 'anonymous')
          ? ['the ACL policy "anonymous" is copied: the new servers allow what it grants without a token']
          : []),
      ],
    };
  }
  const byOwner = Map.groupBy([...jobs, ...versions], nameOf);
  const readers = [...new Map(jobs.map((job) => [nameOf(job), job])).values()].flatMap((job) => {
    const all = byOwner.get(nameOf(job)) ?? [];
    return all.some(needsPolicy) ? [{ job, policy: policyFor(job, all, existing) }] : [];
  });
  return {
    policies: readers.map((each) => each.policy),
    remarks: [
      ...remarkOn(
        'that read variables other than their own',
        readers.map(({ job }) => job),
        'the import attaches an ACL policy "imported-<job>-…" to each, so that it keeps this access. Review these policies: a path that is computed at run time needs all variables of the namespace, except those that the new cluster already has',
      ),
      ...remarkOn(
        'with templates from files',
        active.filter((job) =>
          tasksOf(job).some(({ Templates }) => Templates?.some((each) => each.SourcePath)),
        ),
        "the import cannot inspect these. If they read variables other than the job's own, attach an ACL policy to the job on the new servers first",
      ),
      ...remarkOn(
        'whose tasks may call the API with their workload identity',
        withToken,
        "with ACLs it reads only the job's own variables and the services of its namespace. For more, attach an ACL policy to the job on the new servers first",
      ),
    ],
  };
}

function accessOf(job: Job, task: Task): VariableAccess[] {
  const inTemplates = (task.Templates ?? [])
    .flatMap(({ EmbeddedTmpl }) => [...EmbeddedTmpl.matchAll(variableCall)])
    .map(([, suffix = '', path, namespace = job.Namespace]): VariableAccess => {
      if (suffix.startsWith('List')) return { namespace, path: `${path ?? ''}*`, capability: 'list' };
      return { namespace, path: path ?? '*', capability: 'read' };
    });
  const inSecrets = (task.Secrets ?? [])
    .filter(({ Provider }) => Provider === 'nomad')
    .map(({ Path, Config }): VariableAccess => {
      const namespace = Config?.['namespace'];
      return {
        namespace: typeof namespace === 'string' && /^[\w-]+$/.test(namespace) ? namespace : job.Namespace,
        path: /^[\w/~-]+$/.test(Path) ? Path : '*',
        capability: 'read',
      };
    });
  return [...inTemplates, ...inSecrets];
}

/** Whether a task of the job uses a variable that its workload identity does not grant by itself. */
function needsPolicy(job: Job): boolean {
  return (job.TaskGroups ?? []).some((group) =>
    (group.Tasks ?? []).some((task) => {
      const ofJob = `nomad/jobs/${ownerOf(job)}`;
      const own = ['nomad/jobs', ofJob, `${ofJob}/${group.Name}`, `${ofJob}/${group.Name}/${task.Name}`];
      return accessOf(job, task).some(
        ({ namespace, path }) => namespace !== job.Namespace || !own.includes(path),
      );
    }),
  );
}

const isOwnPath = (job: Job, path: string): boolean =>
  path === 'nomad/jobs' || `${path}/`.startsWith(`nomad/jobs/${ownerOf(job)}/`);

/** Returns a read-only policy for the variables that the versions of a job use. */
function policyFor(job: Job, versions: readonly Job[], existing: readonly VariablePlace[]): ACLPolicy {
  const access = versions.flatMap((each) => tasksOf(each).flatMap((task) => accessOf(each, task)));
  const Rules = [...Map.groupBy(access, ({ namespace }) => namespace)]
    .map(([namespace, list]) => {
      // The closest match decides, so a narrower rule for listing would hide this one.
      const readsAll = list.find(({ path, capability }) => path === '*' && capability === 'read');
      const granted = readsAll ? [readsAll] : list;
      const patterns = granted.map(({ path }) => path);
      const denied = existing
        .filter(({ Namespace, Path }) => Namespace === namespace && matchesAnyGlob(patterns, Path))
        .filter(({ Namespace, Path }) => Namespace !== job.Namespace || !isOwnPath(job, Path))
        .map(({ Path }) => ({ path: Path, capability: 'deny' }));
      const paths = [...new Map([...granted, ...denied].map((rule) => [rule.path, rule])).values()].map(
        ({ path, capability }) => `    path "${path}" { capabilities = ["${capability}"] }\n`,
      );
      return `namespace "${namespace}" {\n  variables {\n${paths.sort().join('')}  }\n}\n`;
    })
    .join('');
  const digest = (text: string): Buffer => createHash('sha256').update(text).digest();
  const label = ownerOf(job).replaceAll(/[^a-z0-9]/gi, '-');
  return make(ACLPolicy, {
    Name: `imported-${label.slice(0, 100)}-${digest(nameOf(job)).toString('hex', 0, 4)}`,
    Description: 'Variables that this job read in a Nomad cluster without ACLs',
    Rules,
    JobACL: { Namespace: job.Namespace, JobID: ownerOf(job), Group: '', Task: '' },
    Hash: digest(Rules).toString('base64'),
  });
}

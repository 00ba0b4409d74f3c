// SPDX-License-Identifier: MPL-2.0
// The entry point of the Compose converter: from text to a job file. It does no I/O of its own.

import { type ProjectFiles, parseDuration } from '@serai/api';
import { AppError } from '#base';
import { envFileName, maxStopGraceMs } from '#model';
import { type ClusterValues, UsedValues, type ValueOrigins } from '../read/cluster-values.ts';
import { type ComposeFile, type ComposeInput, readCompose } from '../read/document.ts';
import type { ComposeProjectFiles } from '../read/file-access.ts';
import { composeNames, type NamedFiles } from '../read/names.ts';
import type { EnvSources } from '../read/project.ts';
import {
  envFilePaths,
  keyValuePairs,
  mappingOf,
  scalarString,
  stringList,
  stringMap,
  type YamlMapping,
} from '../read/values.ts';
import { serviceVariables } from './environment.ts';
import { findingsOf, rankedFindings } from './findings.ts';
import { Marks } from './marks.ts';
import { itemSpans } from './origins.ts';
import type { StackOptions } from './service-context.ts';
import { type ConvertedStack, convertStack } from './stack.ts';

/** A Compose project to convert. Only `text` is required, as for a file that was pasted. */
export interface ComposeProject
  extends NamedFiles,
    ValueOrigins,
    Partial<Omit<StackOptions, 'job' | 'project' | 'files'>> {
  /** Default: those in COMPOSE_PROFILES. */
  readonly profiles?: readonly string[];
  /** Services that are included whatever their profiles. */
  readonly named?: readonly string[];
  /** The names of its files, if it was read from a directory. */
  readonly paths?: ProjectFiles;
  /** Access to the files that the project names. Without it, a relative path is an error. */
  readonly files?: ComposeProjectFiles;
  /** What `variables` come from, to expand them again with the cluster's values. */
  readonly envSources?: EnvSources;
  /** Sees the project after aliases and variables are expanded, and may throw to prevent its conversion. */
  readonly check?: (file: ComposeFile) => void;
}

/** Reads a project's files. It also returns the variables without and with a value. */
export function resolveCompose(
  source: ComposeProject,
  verbatimKey?: string,
  markAt?: ComposeInput['markAt'],
) {
  const { variables, cluster } = source;
  const values = { ...cluster?.values, ...variables, COMPOSE_PROJECT_NAME: composeNames(source).project };
  const used = new UsedValues(source);
  const missing = new Set<string>();
  const filled = new Set<string>();
  const chosen = source.profiles?.length
    ? source.profiles
    : source.variables?.['COMPOSE_PROFILES']?.split(',').map((each) => each.trim());
  const file = readCompose({
    text: source.text,
    filename: source.filename ?? 'compose.yaml',
    overrides: source.overrides,
    scope: {
      values,
      envPaths: source.envPaths,
      onUse: used.use,
      onMissing: (name) => missing.add(name),
      onExpand: (name, text) => {
        if (text !== '') filled.add(name);
      },
    },
    profiles: chosen ?? [],
    named: source.named,
    verbatimKey,
    markAt,
    readFile: (source.files ?? withoutFiles(values)).readFile,
  });
  return { file, missing, filled, used };
}

/** Returns access to a project's files and variables that records what is used. */
function filesOf(source: ComposeProject, used: UsedValues): ComposeProjectFiles {
  const name = { COMPOSE_PROJECT_NAME: composeNames(source).project };
  const access = used.around(source.files ?? withoutFiles({ ...source.variables, ...name }));
  return {
    ...access,
    envFile: (path, isRaw, scope) =>
      access.envFile(path, isRaw, { ...scope, earlier: { ...scope?.earlier, ...name } }),
  };
}

/** Converts a Compose project to a job file. @throws AppError `invalid` with the file or service and the fix */
export function convertCompose(source: ComposeProject): ConvertedStack {
  const { project, job } = composeNames(source);
  const { file, missing, filled, used } = resolveCompose(source);
  const files = filesOf(source, used);
  source.check?.(file);

  const marks = new Marks();
  const marked = withMarkedLabelFiles(
    resolveCompose(source, undefined, (path) => marks.at(path)).file,
    files,
    marks,
  );
  const { variable, ...stack } = convertStack(file, {
    secretsFile: `${job}.secrets.json`,
    ...source,
    job,
    project,
    files,
    marked,
    marks,
  });

  const spans = itemSpans(marked, stack.environments, { marks, secrets: variable, files });
  const fixed = new Set([...marks.outside].map(({ name }) => name));
  for (const name of passedVariables(file, ({ build }) => mappingOf(build)['args']))
    if (used.use(name) !== undefined) fixed.add(name);
  used.requireReadable([...fixed]);

  const names = [...missing].join(', ');
  const text =
    missing.size > 1
      ? `the variables ${names} have no value: they are empty`
      : `the variable ${names} has no value: it is empty`;
  const empty = missing.size > 0 ? [text] : [];
  for (const name of passedVariables(file, ({ environment }) => environment)) {
    if (files.variable(name)) filled.add(name);
    else if (files.variable(name) === undefined && !source.cluster?.isComplete) missing.add(name);
  }
  return {
    ...stack,
    spans,
    fixedVariables: [...fixed],
    buildVariables: [...marks.outside].flatMap(({ name, path }) => (/\.build\b/.test(path) ? name : [])),
    values: used.given,
    clusterValues: new Map([...unreadEnvFiles(file, source.cluster, used), ...used.ofCluster]),
    copies: copiesOf(source, file, used, variable.mountedFiles),
    // An unset variable may have a default in some of its uses.
    variableNames: { filled: [...filled.difference(missing)].sort(), unset: [...missing] },
    findings: rankedFindings([
      ...findingsOf('risk', [...empty, ...marks.exposed()]),
      ...stack.findings,
      ...findingsOf('difference', clusterValueNotes(used)),
      ...findingsOf('difference', [...gracePeriodRemarks(file), ...swarmTemplateRemarks(file)]),
    ]),
  };
}

/**
 * Returns the names of the variables and env files that the `named` services use, plus those in `alreadyKnown`. Undefined if
 * they are all the services of the chosen profiles.
 */
export function namesUsedBy(
  source: ComposeProject,
  named: readonly string[],
  alreadyKnown: readonly string[],
): string[] | undefined {
  const { file } = resolveCompose({ ...source, named });
  if (Object.keys(file.services).every((name) => named.includes(name))) return undefined;

  // Services share text through anchors and `extends`, so each interpolated value is tagged with its variable's name, between
  // two Unicode noncharacters. The keys that choose files and services need their plain values.
  const { allServices, volumes, networks, configs, secrets } = resolveCompose(source, undefined, (path) =>
    /^include|\.(extends|profiles)\b/.test(path)
      ? undefined
      : ({ name, text }) => `${text}\uFDD0${name}\uFDD1`,
  ).file;
  const text = JSON.stringify(named.map((name) => allServices[name]));
  const shared = [volumes, networks, configs, secrets].flatMap((section) => Object.entries(section));
  const mounted = JSON.stringify(shared.filter(([name]) => text.includes(`"${name}`)));
  const interpolated = (text + mounted).match(/(?<=\uFDD0)\w+/g) ?? [];

  const used = new UsedValues(source);
  const files = filesOf(source, used);
  const own = {
    ...file,
    services: Object.fromEntries(named.map((name) => [name, mappingOf(file.services[name])])),
  };
  // Reading the services' label files and environments records their variables in `used`.
  for (const service of Object.values(withMarkedLabelFiles(own, files, new Marks()).services))
    serviceVariables(service, { ...files, remark: () => undefined });
  const buildArgs = passedVariables(own, ({ build }) => mappingOf(build)['args']);
  const names = [...alreadyKnown, ...interpolated, ...buildArgs];
  for (const name of names) used.use(name);
  return [...new Set([...names, ...used.given.keys(), ...used.ofCluster.keys()])];
}

/** Returns the values that each variable is built from, and those in each mounted env file that the project reads. */
function copiesOf(
  { files, envPaths = [] }: ComposeProject,
  { services }: ComposeFile,
  used: UsedValues,
  mountedFiles: ReadonlyMap<string, string>,
): ConvertedStack['copies'] {
  const copies = new Map([...used.given.keys()].map((name) => [name, used.partsOf(name)]));
  const paths = [...envPaths, ...envFilePaths(services)].map((path) => files?.absolute(path));
  for (const [key, path] of [...mountedFiles].filter(([, each]) => paths.includes(each)))
    try {
      copies.set(key, { ...files?.envFile(path) });
    } catch {
      // The file has `format: raw`, or needs a variable of its service.
      const isRaw = true;
      copies.set(key, { ...files?.envFile(path, isRaw) });
    }
  return new Map([...copies].filter(([, values]) => Object.keys(values).length > 0));
}

/** Adds the labels of each service's `label_file` to its own. `marks` leaves a placeholder for each variable in them. */
function withMarkedLabelFiles(marked: ComposeFile, files: ComposeProjectFiles, marks: Marks): ComposeFile {
  const mark = marks.at('services.*.labels');
  const isRaw = false;
  const services = Object.entries(marked.services).map(([name, service]) => {
    const earlier: Record<string, string> = {};
    try {
      for (const path of stringList(service['label_file']))
        Object.assign(earlier, files.envFile(path, isRaw, { earlier, mark }));
    } catch {
      // The conversion reports it, with the service's name.
    }
    return [name, { ...service, labels: { ...earlier, ...stringMap(service['labels']) } }];
  });
  return { ...marked, services: Object.fromEntries(services) };
}

/** Returns the variables that services take by their name alone, as in `environment: [TOKEN]`. */
const passedVariables = ({ services }: ComposeFile, listIn: (service: YamlMapping) => unknown): string[] =>
  Object.values(services)
    .flatMap((service) => Object.entries(keyValuePairs(listIn(service))))
    .flatMap(([name, value]) => (value === undefined ? name : []));

/** Lists the stored env files of other profiles' services, which the cluster must keep. It needs only their names, hence ''. */
function unreadEnvFiles(file: ComposeFile, cluster: ClusterValues | undefined, { given }: UsedValues) {
  return envFilePaths(file.allServices)
    .map(envFileName)
    .filter((name) => cluster?.values[name] !== undefined && !given.has(name))
    .map((name) => [name, ''] as const);
}

function clusterValueNotes({ ofCluster }: UsedValues): string[] {
  const names = [...ofCluster.keys()].sort().map((name) => name.replace('file:', 'the env_file '));
  return names.length > 0 ? [`taken from the cluster: ${names.join(', ')}`] : [];
}

function swarmTemplateRemarks({ services, volumes }: ComposeFile): string[] {
  return [...Object.entries(services), ...Object.entries(volumes)].flatMap(([name, section]) => {
    const field =
      /\{\{[^{}]{0,40}?(\.(?:Node|Service|Task)\.(?:ID|Hostname|Platform|Name|Labels|Slot))\b/.exec(
        JSON.stringify(section),
      )?.[1];
    return field === undefined
      ? []
      : [`${name}: Swarm templates such as {{${field}}} are not expanded: they stay literal text`];
  });
}

function gracePeriodRemarks({ services }: ComposeFile): string[] {
  return Object.entries(services).flatMap(([name, service]) => {
    const period = scalarString(service['stop_grace_period']) ?? '';
    return (parseDuration(period) ?? 0) > maxStopGraceMs * 1e6
      ? [
          `${name}: is killed 1h after its stop signal, unless the node sets max_kill_timeout = "${period}" or more in its client block`,
        ]
      : [];
  });
}

function withoutFiles(values: Readonly<Record<string, string | undefined>>): ComposeProjectFiles {
  const fix = 'run "serai compose up" in the directory of the project';
  return {
    readFile: () => {
      throw new AppError('not-found', `only this file is available: ${fix}`);
    },
    absolute: (path) => {
      if (path.startsWith('/')) return path;
      throw new AppError('invalid', `${path} is a relative path: use an absolute one, or ${fix}`);
    },
    envFile: () => undefined,
    localFile: () => undefined,
    variable: (name) => (Object.hasOwn(values, name) ? values[name] : undefined),
  };
}

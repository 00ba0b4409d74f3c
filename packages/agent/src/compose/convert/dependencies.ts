// SPDX-License-Identifier: MPL-2.0
// Converts `depends_on`: a group waits for other groups, and a service that shares a network also for tasks of its own
// group. Pure.

import { isYamlTrue, mappingOf, scalarString, type YamlMapping } from '../read/values.ts';
import { attribute, block, type HclNode } from './hcl.ts';
import { rejection } from './key-warnings.ts';
import { completedCondition, dependenciesOf, healthTestOf } from './restart.ts';
import type { ComposeService, ProjectContext } from './service-context.ts';

type Context = Pick<ProjectContext, 'services' | 'file' | 'findings' | 'selected'>;

/** An entry of a service's `depends_on` or `links` that names a service of the job. */
interface Dependency {
  readonly service: ComposeService;
  readonly other: ComposeService;
  readonly condition: 'started' | 'healthy' | 'completed';
  readonly restarts: boolean;
}

const entryOf = (section: YamlMapping, name: string): YamlMapping =>
  mappingOf(mappingOf(section['depends_on'])[name]);

/** Whether a service's `depends_on` has `required: false` for another one. */
export const isOptionalDependency = (section: YamlMapping, name: string): boolean =>
  scalarString(entryOf(section, name)['required']) === 'false';

/** Returns a service's dependencies on `services`. One on any other service is dropped, since that is not in the job. */
function dependenciesIn(services: readonly ComposeService[], service: ComposeService): Dependency[] {
  return [...dependenciesOf(service.section)].flatMap(([name, how]) => {
    const other = services.find((each) => each.name === name);
    const condition =
      how === 'service_healthy' ? 'healthy' : how === completedCondition ? 'completed' : 'started';
    const restarts = isYamlTrue(entryOf(service.section, name)['restart']);
    return other ? { service, other, condition, restarts } : [];
  });
}

/** Whether any service of a group waits for the group `target`, directly or not. */
function waitsFor(services: readonly ComposeService[], group: string, target: string): boolean {
  const groups = new Set([group]);
  // A set's iterator also visits the entries that are added on the way.
  for (const name of groups)
    for (const member of services.filter((each) => each.group === name))
      for (const { other } of dependenciesIn(services, member)) groups.add(other.group);
  return groups.has(target);
}

/** Describes when a service without a health check counts as healthy. */
function readySign({ network, ports, section }: ComposeService): string {
  const mayProbePorts = network === 'bridge' && healthTestOf(section) !== undefined;
  return mayProbePorts && ports.some(({ protocol }) => protocol === 'tcp')
    ? 'accepts connections'
    : 'has run for a few seconds';
}

/**
 * Returns the dependency that a service's group waits for, if any, and reports what can't be honored. Services that share a
 * network through `network_mode` form one group, named after the network's owner, and start together.
 */
function groupDependency(given: Dependency, context: Context): Dependency | undefined {
  const { services, file, findings, selected } = context;
  const { service, other, condition, restarts } = given;
  const remark = (text: string): void =>
    void findings.push({ kind: 'difference', text: `${service.name}: ${text}` });
  const reject = (key: string, problem: string): void =>
    void findings.push(
      rejection({ file, serviceName: service.name }, `depends_on.${other.name}.${key}`, problem),
    );

  const isOptional = condition !== 'started' && isOptionalDependency(service.section, other.name);
  const isSelected = services.some(
    ({ name, group }) => group === other.group && (selected?.includes(name) ?? true),
  );
  // Docker Compose doesn't wait for it while its profile is off, even if it has a container.
  if (isOptional && !isSelected && other.section['profiles']) return undefined;
  if (isOptional && isSelected)
    reject(
      'required',
      `"required: false" would let it start although ${other.name} fails, but that fails the release`,
    );
  const isInGroup = other.group === service.group;
  const cannotComplete = condition === 'completed' && (isInGroup || other.group !== other.name);
  if (cannotComplete)
    reject('condition', `it can't wait for ${other.name} to complete, since that is in a shared network`);
  if (isInGroup) {
    if (condition === 'started' && other.name !== other.group)
      remark(`starts at the same time as ${other.name}, since both share the network of ${other.group}`);
    return undefined;
  }

  if (service.name !== service.group && waitsFor(services, other.group, service.group)) {
    const problem = `it starts with ${service.group}, whose network it shares, and so can't wait for ${other.name}, which waits for that`;
    if (condition !== 'started') reject('condition', problem);
    if (restarts) reject('restart', problem);
    if (condition === 'started' && !restarts) remark(problem);
    return undefined;
  }
  if (condition === 'healthy' && !healthTestOf(other.section)?.length)
    remark(`waits only until ${other.name} ${readySign(other)}, unless the HEALTHCHECK of its image applies`);
  return cannotComplete ? { ...given, condition: 'started' } : given;
}

/** Returns the `depends_on` blocks of a group, which waits for what any of its services does. */
export function dependencyBlocks(members: readonly ComposeService[], context: Context): HclNode[] {
  const all = members
    .flatMap((member) => dependenciesIn(context.services, member))
    .flatMap((each) => groupDependency(each, context) ?? []);
  return [...Map.groupBy(all, ({ other }) => other.group)].map(([name, own]) =>
    block(
      'depends_on',
      [name],
      [
        ...attribute(
          'condition',
          own.findLast((each) => each.condition !== 'started')?.condition ?? 'started',
        ),
        ...attribute('restart', own.some(({ restarts }) => restarts) || undefined),
      ],
    ),
  );
}

/** Returns the services in the same network whose health a service waits for. */
export const awaitedTasks = (service: ComposeService, services: readonly ComposeService[]): string[] =>
  dependenciesIn(services, service).flatMap(({ other, condition }) =>
    other.group === service.group && condition === 'healthy' ? other.name : [],
  );

// SPDX-License-Identifier: MPL-2.0
// Converts Swarm's `deploy` section: the job's type, and a group's placement and update strategy. Pure.

import { formatDuration, hour, minute, parseDuration, second } from '@serai/api';
import { AppError } from '#base';
import { composeHealthyNs, composeStartNs, handoverModes } from '#model';
import { mappingOf, scalarString, stringList, type YamlMapping } from '../read/values.ts';
import { attribute, block, type HclNode } from './hcl.ts';
import { rejection } from './key-warnings.ts';
import type { ComposeService, ProjectContext } from './service-context.ts';

/** How long a service that others wait for may take to complete. */
const completionNs = hour;

const nodeAttributes: ReadonlyMap<string, string> = new Map([
  ['node.hostname', 'attr.unique.hostname'],
  ['node.platform.os', 'attr.kernel.name'],
  ['node.platform.arch', 'attr.cpu.arch'],
]);

/** Returns the job type for the `deploy.mode` of Compose services. A job has one type, so mixed modes are rejected. */
export function composeJobType(
  services: readonly ComposeService[],
  { file, findings }: Pick<ProjectContext, 'file' | 'findings'>,
): ProjectContext['type'] {
  const modes = services.map(
    ({ section }) => scalarString(mappingOf(section['deploy'])['mode']) ?? 'replicated',
  );
  if (modes.every((mode) => mode === 'global')) return 'system';
  if (modes.every((mode) => mode === 'global-job')) return 'sysbatch';
  for (const [at, { name }] of services.entries())
    if (!modes[at]?.startsWith('replicated')) {
      const problem = `"deploy.mode" ${modes[at]} is not supported beside other modes, since a job has one type: move the service to a Compose file of its own`;
      findings.push(rejection({ file, serviceName: name }, 'deploy.mode', problem));
    }
  return 'service';
}

/** Returns the constraints and spreads for a Compose service's `deploy.placement`. */
export function groupPlacement(
  { name: serviceName, section }: ComposeService,
  { file, findings }: ProjectContext,
  remark: (text: string) => void,
): HclNode[] {
  const { constraints, preferences, max_replicas_per_node } = mappingOf(
    mappingOf(section['deploy'])['placement'],
  );
  const attributeOf = (name: string, text: string): readonly HclNode[] => {
    const label = /^(?:node|engine)\.labels\.([\w.-]+)$/.exec(name)?.[1];
    const found = label === undefined ? nodeAttributes.get(name) : `meta.${label}`;
    if (label !== undefined)
      remark(`${name} is the node's metadata ${label}: set it with "serai node meta apply"`);
    const problem = `the placement rule "${text}" is not supported: compare node.labels.NAME, node.hostname or node.platform with == or !=`;
    if (found === undefined) findings.push(rejection({ file, serviceName }, name || 'placement', problem));
    return attribute('attribute', found && `\${${found}}`);
  };
  const required = stringList(constraints).flatMap((text) => {
    const [, name = '', operator, value = ''] = /^([^\s=!]+)\s*(==|!=)(.*)$/.exec(text.trim()) ?? [];
    const left = attributeOf(name, text);
    if (left.length > 0 && value.trim() === '')
      throw new AppError('invalid', `the placement rule "${text}" has no value: is a variable unset?`);
    const right =
      name === 'node.platform.arch' ? value.replace('x86_64', 'amd64').replace('aarch64', 'arm64') : value;
    const test = [
      ...attribute('operator', operator === '!=' ? operator : undefined),
      ...attribute('value', right.trim()),
    ];
    return left.length === 0 ? [] : [block('constraint', [], [...left, ...test])];
  });
  const spreads = [preferences ?? []].flat().flatMap((each) => {
    const name = scalarString(mappingOf(each)['spread']) ?? '';
    const body = attributeOf(name, `spread: ${name}`);
    return body.length === 0 ? [] : [block('spread', [], body)];
  });
  const most = Number(scalarString(max_replicas_per_node) ?? 0);
  const perNode = [
    ...attribute('attribute', '${node.unique.id}'),
    ...attribute('operator', 'distinct_property'),
    ...attribute('value', String(most)),
  ];
  return [...required, ...(most > 0 ? [block('constraint', [], perNode)] : []), ...spreads];
}

/** What decides how a group is updated, besides its service's own settings. */
export interface UpdatePolicy {
  readonly remark: (text: string, kind?: 'risk') => void;
  readonly runsOnce: boolean;
  /** What an old and a new instance would have in common if they ran side by side, or `never` if they can't. */
  readonly overlap: 'nothing' | 'ports' | 'data' | 'never';
  readonly pinsImages: boolean;
  readonly reverts: boolean;
}

/** Returns a group's `update` block, and whether it has `surge`. */
export function groupUpdate(
  { section, count }: ComposeService,
  { remark, runsOnce, overlap, pinsImages, reverts }: UpdatePolicy,
): { readonly block: HclNode; readonly surges: boolean } {
  const config = mappingOf(mappingOf(section['deploy'])['update_config']);
  const [order, onFailure, given] = ['order', 'failure_action', 'parallelism'].map((key) =>
    scalarString(config[key]),
  );
  // 0 means all at once.
  const parallelism = Number(given ?? 1) || Math.max(1, count);
  const isSpread = Number(mappingOf(mappingOf(section['deploy'])['placement'])['max_replicas_per_node']) > 0;
  const isAsked = order === 'start-first';
  // Two database processes on one volume corrupt it, so only the file can ask for that.
  const startsFirst =
    overlap !== 'never' && (isAsked || (order === undefined && !isSpread && overlap !== 'data'));
  const surges = startsFirst && overlap === 'nothing';
  const handover = overlap === 'data' ? handoverModes.withVolumes : handoverModes.ports;
  if (isAsked && !startsFirst && !runsOnce)
    remark('"order: start-first" is left out: it is global, has devices, or has no network of its own');
  if (isAsked && overlap === 'data')
    remark(
      'with "order: start-first", two instances write to its volumes during a release. That is safe for uploads, but corrupts a database',
      'risk',
    );
  if (onFailure === 'continue') remark('"failure_action: continue" is left out: a failed update stops');
  const waitNs = durationNs(scalarString(config['monitor'])) + durationNs(scalarString(config['delay']));
  const healthyNs = waitNs || composeHealthyNs;
  const deadlineNs = (runsOnce ? completionNs : composeStartNs) + waitNs + allowedNs(section);
  const body = [
    ...attribute(surges ? 'surge' : 'max_parallel', parallelism),
    ...attribute('handover', startsFirst && !surges ? handover : undefined),
    ...attribute('min_healthy_time', formatDuration(healthyNs)),
    ...attribute('healthy_deadline', formatDuration(deadlineNs)),
    // The first unhealthy instance fails the release, instead of being replaced for a while.
    ...attribute('progress_deadline', '0s'),
    ...attribute('auto_revert', (reverts && (onFailure ?? 'rollback') === 'rollback') || undefined),
    ...attribute('pin_images', pinsImages || undefined),
  ];
  return { block: block('update', [], body), surges };
}

/** Returns the time that a service's health check allows for its start, and its grace period for its predecessor's stop. */
function allowedNs(service: YamlMapping): number {
  const ns = (value: unknown): number => parseDuration(scalarString(value) ?? '') ?? 0;
  const { start_period: period, retries, interval } = mappingOf(service['healthcheck']);
  const checksNs = (Number(scalarString(retries)) || 0) * Math.min(minute, ns(interval) || 30 * second);
  return ns(period) + checksNs + ns(service['stop_grace_period']);
}

function durationNs(text: string | undefined): number {
  const ns = text === undefined ? 0 : parseDuration(text);
  if (ns === undefined)
    throw new AppError('invalid', `"deploy.update_config" has ${text}, not a duration such as 10s`);
  return ns;
}

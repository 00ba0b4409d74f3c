// SPDX-License-Identifier: MPL-2.0
// The intended differences from Nomad's scheduler, each with its row in docs/compatibility.md.

import type { Facts } from '../nomad/compare.ts';
import type { Spec, Step } from './sequences.ts';

/** A plan or a step after which the products differ. */
export interface Divergence {
  /** The name of the plan case or the sequence. */
  readonly name: string;
  readonly nomad: Facts;
  readonly serai: Facts;
}

/** A step of a sequence after which the products differ. */
export interface StepDivergence extends Divergence {
  /** The job file as last submitted. */
  readonly spec: Spec;
  readonly step: Step['do'];
  /** The steps so far, including this one. */
  readonly steps: readonly Step['do'][];
  /** Serai's facts before the step. */
  readonly before: Facts;
}

/** One intended difference. */
export interface KnownDifference<D> {
  /** The start of the row that explains it. */
  readonly row: string;
  readonly when: (divergence: D) => boolean;
  /** The facts that it affects. Without this list it affects all, and the rest of a sequence can't be compared. */
  readonly facts?: readonly string[];
}

const has = (facts: Facts, name: string, pattern: RegExp): boolean => pattern.test(facts[name] ?? '');

const result = (row: string, name: RegExp, nomad: RegExp, serai: RegExp): KnownDifference<Divergence> => ({
  row,
  when: (of) => name.test(of.name) && has(of.nomad, 'result', nomad) && has(of.serai, 'result', serai),
});

/** Returns the values in the fact `shown`, without the zero values that only Nomad spells out. */
const valuesOf = ({ shown = '' }: Facts): string[] =>
  shown.split(/, | => /).filter((value) => !['', '0', 'false', 'nil'].includes(value));

const inPlace = /InPlace/;
const replaced = /Destructive/;
const unchanged = /Ignore/;
const rejected = /rejected/;

/** The intended differences of plans. */
export const planDifferences: readonly KnownDifference<Divergence>[] = [
  result(
    'changes that a running task',
    /Tasks\.(Consul|Lifecycle|DispatchPayload)|IgnoreCollision|SidecarService\.Proxy/,
    inPlace,
    replaced,
  ),
  result('`connect` blocks', /SidecarTask$/, replaced, inPlace),
  result('`job validate`', /Identity\.Name$|ListenerPort$/, /Update/, rejected),
  result(
    'rejected in jobs',
    /Upstreams\.(Destination(Partition|Peer|Type)|LocalBindSocketPath)$/,
    inPlace,
    rejected,
  ),
  result('stored with a warning', /Consul\.Partition$/, /not placed/, /Update 1$/),
  result('`job plan`', / (Type|Dispatched|Periodic|ParameterizedJob)$/, /^g /, rejected),
  result(
    'changes without effect',
    /VersionTag|Scaling\.(ID|Target|\w+Index)$| TaskGroups\.Consul$/,
    inPlace,
    unchanged,
  ),
  result(
    'settings that Nomad rejects',
    /Identity\.(Filepath|TTL)$|Scaling\.Type$|Cluster$|Vault\.Namespace$|Schedule$|Volumes\.Sticky$/,
    rejected,
    /Update/,
  ),
  result(
    'settings that Nomad ignores',
    /(ClientDisconnect|OnLost|MaxRunDuration|RunOnFirstRender|Identit\w+\.(Audience|ExtraClaims|Name|ServiceName)|Namespace|TaskName|Advertise|Policies|DiskMB|Device)$/,
    unchanged,
    /Update/,
  ),
  {
    row: '`connect` blocks',
    facts: ['labels'],
    when: ({ nomad }) => has(nomad, 'labels', /^connect-proxy-web [^,]*$/),
  },
  {
    row: '`job plan`',
    facts: ['labels'],
    when: ({ serai }) => has(serai, 'labels', has(serai, 'result', inPlace) ? /in-place/ : /create\/destroy/),
  },
  {
    row: '`job plan`',
    facts: ['shown'],
    // A secret's `config` is shown as an object of its own.
    when: ({ name, nomad, serai }) =>
      name.endsWith('Secrets.Config') || valuesOf(nomad).every((value) => valuesOf(serai).includes(value)),
  },
];

const isPerNode = ({ spec }: StepDivergence): boolean => spec.type.startsWith('sys');
const isSysbatch = ({ spec }: StepDivergence): boolean => spec.type === 'sysbatch';
const did = ({ steps }: StepDivergence, ...kinds: Step['do'][]): boolean =>
  steps.some((step) => kinds.includes(step));

/** Adds up a tally such as `a×2, b`. */
const total = (tally = ''): number =>
  tally.split(', ').reduce((sum, item) => sum + (item ? Number(item.split('×')[1] ?? 1) : 0), 0);
/** By how much Serai's tally exceeds Nomad's. */
const more = ({ nomad, serai }: Divergence, fact: string): number => total(serai[fact]) - total(nomad[fact]);
const hadFailure = ({ before }: StepDivergence): boolean => has(before, 'ended', /run\/failed/);
const countOf = (facts: Facts): number => Number(/count (\d+)/.exec(facts['job'] ?? '')?.[1]);

/** The intended differences of sequences. */
export const sequenceDifferences: readonly KnownDifference<StepDivergence>[] = [
  {
    row: 'a purged job',
    facts: ['ended', 'deployments', 'description', 'progress'],
    when: (of) => did(of, 'purge'),
  },
  {
    row: 'job versions',
    facts: ['stable'],
    when: (of) => did(of, 'stop', 'scale') || has(of.serai, 'job', /^v([6-9]|\d\d)/),
  },
  {
    row: 'lost allocations that were never replaced',
    facts: ['runs', 'ended', 'summary'],
    when: (of) =>
      did(of, 'node down') &&
      did(of, 'restore nodes') &&
      !of.spec.type.endsWith('batch') &&
      more(of, 'runs') < 0,
  },
  { row: 'allocations that have ended', facts: ['ended'], when: (of) => more(of, 'ended') === 0 },
  {
    row: 'node drains',
    facts: ['nodes'],
    when: ({ nomad, serai }) =>
      nomad['nodes']?.replaceAll('draining', 'ineligible') ===
        serai['nodes']?.replaceAll('draining', 'ineligible') &&
      ['a', 'b'].every(
        (node) =>
          !serai['nodes']?.includes(`${node} draining`) || nomad['nodes']?.includes(`${node} draining`),
      ),
  },
  {
    row: '[deployments of system jobs]',
    facts: ['progress', 'queued'],
    when: ({ spec }) => spec.type === 'system',
  },
  {
    row: '[deployments of system jobs]',
    when: (of) =>
      of.spec.type === 'system' &&
      ((has(of.nomad, 'description', /rolling back|job is stopped/) &&
        has(of.serai, 'description', /successfully/)) ||
        (has(of.serai, 'description', /promotion/) && more(of, 'runs') < 0)),
  },
  {
    row: 'replacements after a failed update',
    when: ({ step, before, nomad, serai }) =>
      step === 'drain' &&
      has(before, 'deployments', /failed$/) &&
      has(nomad, 'running', /unhealthy/) &&
      !has(serai, 'running', /unhealthy/),
  },
  {
    row: 'changes without effect',
    when: ({ step, before }) => step === 'stop' && has(before, 'job', /stopped/),
  },
  {
    row: '`job revert`',
    when: ({ step, before, nomad }) =>
      step === 'revert' && (nomad['job'] === before['job'] || has(nomad, 'job', /stopped/)),
  },
  {
    row: '`job eval -force-reschedule`',
    when: ({ step, spec }) => step === 'reschedule' && spec.attempts === 0,
  },
  {
    row: 'batch allocations that a drain',
    when: (of) =>
      of.spec.type === 'batch' &&
      of.spec.attempts !== 0 &&
      did(of, 'force drain', 'stop alloc') &&
      more(of, 'runs') > 0,
  },
  {
    row: 'stopped system and sysbatch allocations',
    when: (of) =>
      more(of, of.step === 'stop alloc' ? 'running' : 'runs') > 0 &&
      (of.step === 'stop alloc'
        ? isPerNode(of)
        : isSysbatch(of) && (of.step === 'restore nodes' || of.before['job'] !== of.serai['job'])),
  },
  {
    row: 'sysbatch allocations',
    when: (of) =>
      isSysbatch(of) && ['node down', 'restore nodes'].includes(of.step) && more(of, 'running') < 0,
  },
  {
    row: 'a reduced count',
    when: (of) =>
      (hadFailure(of) && countOf(of.serai) < countOf(of.before) && more(of, 'running') > 0) ||
      (hadFailure(of) &&
        of.step === 'scale' &&
        of.steps.indexOf('scale') < of.steps.length - 1 &&
        more(of, 'runs') > 0) ||
      (countOf(of.serai) < of.spec.count &&
        of.step === 'run' &&
        has(of.nomad, 'deployments', /failed, v\d+ running$/)),
  },
  {
    row: 'adding `distinct_hosts`',
    when: (of) => of.step === 'run' && /^distinct/.test(of.spec.constraint ?? '') && more(of, 'runs') <= 0,
  },
  {
    row: 'canaries',
    facts: ['runs'],
    when: (of) => did(of, 'node down') && Boolean(of.spec.canary) && more(of, 'runs') === 0,
  },
  {
    row: 'failures during a deployment',
    when: (of) =>
      of.step === 'fail task'
        ? has(of.before, 'deployments', /running$/) && more(of, 'runs') > 0
        : of.step === 'run' && of.spec.canary === 2 && (hadFailure(of) || of.spec.behavior === 'crash'),
  },
];

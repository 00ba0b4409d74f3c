// SPDX-License-Identifier: MPL-2.0
// Previews which connections running jobs lose by a namespace's new outbound rules. Pure.

import {
  type ChangeImpact,
  decode,
  egressOf,
  formatEgressGrant,
  type Job,
  Namespace,
  type NamespaceEgress,
  type ProposedChange,
} from '@serai/api';
import { obeysEgress } from '#model';
import type { StateReader } from '#state';

/** The number of jobs that a line names. */
const namedJobs = 5;

function egressIn(spec: string): NamespaceEgress | null | undefined {
  try {
    return decode(Namespace, JSON.parse(spec)).Egress;
  } catch {
    // The write itself reports what is invalid.
    return undefined;
  }
}

const destinations = ({ Internet, Allow }: NamespaceEgress): string[] => [
  ...(Internet === false ? [] : ['the internet']),
  ...(Allow ?? []).map(formatEgressGrant),
];

function lineOf(what: string, jobs: readonly Job[]): string[] {
  const names = jobs
    .slice(0, namedJobs)
    .map(({ ID }) => ID)
    .join(', ');
  const more = jobs.length > namedJobs ? ` and ${jobs.length - namedJobs} more` : '';
  return jobs.length > 0 ? [`these jobs ${what}: ${names}${more}`] : [];
}

/** Returns the part of a namespace's impact that lists the newly bound jobs and the lost grants. */
export function cutOff(state: StateReader, { Name, Spec }: ProposedChange): Pick<ChangeImpact, 'CutOff'> {
  const before = state.namespace(Name);
  const now = egressIn(Spec);
  if (!before || !now) return {};
  const was = egressOf(before);
  const bound = [...state.jobs({ namespace: Name })].filter(
    ({ Status, ConfinedAs }) => Status !== 'dead' && obeysEgress(now, Boolean(ConfinedAs)),
  );
  const newlyBound = bound.filter(({ ConfinedAs }) => !obeysEgress(was, Boolean(ConfinedAs)));
  const kept = destinations(now);
  const lost = destinations(was).filter((each) => !kept.includes(each));
  const CutOff = [
    ...lineOf('start to obey its outbound rules', newlyBound),
    ...lineOf(`lose ${lost.join(', ')}`, lost.length > 0 ? bound : []),
  ];
  return CutOff.length > 0 ? { CutOff } : {};
}

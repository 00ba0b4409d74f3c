// SPDX-License-Identifier: MPL-2.0
// The parts of the scheduler comparison, and Nomad's recorded results.

import { readFileSync, writeFileSync } from 'node:fs';
import { brotliCompressSync, brotliDecompressSync } from 'node:zlib';
import type { Facts } from '../nomad/compare.ts';
import type { Cluster } from './cluster.ts';
import { runPlans } from './run-plans.ts';
import { runSequences } from './run-sequences.ts';
import { generatedSequence } from './sequences.ts';

/** The facts after each step, by case name. A plan has one step. */
export type Seen = Readonly<Record<string, readonly Facts[]>>;

/** The sequences that are compared. */
export const sequences = Array.from({ length: 300 }, (_, seed) => generatedSequence(seed));

/** Runs the cases of each part on a new server. */
export const observers = {
  plans: runPlans,
  sequences: (cluster) => runSequences(cluster, sequences),
} satisfies Record<string, (cluster: Cluster) => Promise<Seen>>;

/** One part of the comparison. */
export type Part = keyof typeof observers;

const recording = (part: Part): URL => new URL(`recorded/${part}.json.br`, import.meta.url);

/** Stores several runs of Nomad, whose results depend in places on the order of Go's maps and on races. */
export function record(part: Part, runs: readonly Seen[]): void {
  writeFileSync(recording(part), brotliCompressSync(JSON.stringify(runs)));
}

/** Reads Nomad's stored runs. */
export function recorded(part: Part): readonly Seen[] {
  return JSON.parse(brotliDecompressSync(readFileSync(recording(part))).toString());
}

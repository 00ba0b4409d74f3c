// SPDX-License-Identifier: MPL-2.0
// Chooses the tests that should notice a mutant.

import { basename, dirname } from 'node:path';
import { filesByPhase } from '../test/phases.ts';
import { readSources, type Sources } from './derive.ts';
import type { Mutant } from './mutant.ts';

/** Maximum number of test files that run for one mutant. */
const maxTestFiles = 8;

/** Tests that cover many RPC methods at once, with their rank for a kind of mutant. */
const sweeps: Readonly<Record<string, number>> = {
  'permission packages/api/src/rpc/method.test.ts': 100,
  'guard packages/agent/test/conformance/security/handler-checks.test.ts': 100,
  'guard packages/agent/test/conformance/security/filtered-answers.test.ts': 99,
  'guard packages/agent/test/conformance/security/rights.test.ts': 10,
};

/** The other phases run the bundle, which a load hook can't change, read the source as text, or take too long. */
const phases = ['unit', 'server and commands', 'integration', 'conformance', 'exhaustive'];

/** Returns the test files that can notice a mutant. */
export const candidateTests = (): Sources =>
  readSources(filesByPhase().flatMap(({ phase, files }) => (phases.includes(phase.name) ? files : [])));

const aboutAccess = /[dD]enied|\b403\b|policy:|rules:|tokenWith/;
const aboutLimits = /\blimit|too (many|large|long|big)|at most|more than|oversized|exceed/i;

/** The module that a source file or an integration test belongs to. */
const moduleOf = (file: string): string | undefined => /\/(?:src|integration)\/([^/]+)\//.exec(file)?.[1];

/** Returns the largest share of a limit's words (`maxHeaderBytes`: header) that one test's title contains. */
function titleMatch(name: string, text: string): number {
  const words = (name.match(/[A-Z][a-z]+/g) ?? []).filter(
    (word) => !/^(Bytes|Ms|Count|Length|Per)$/.test(word),
  );
  const stems = words.map((word) => word.toLowerCase().replace(/s$/, ''));
  const titles = (text.match(/^test\(.*/gm) ?? []).filter((title) => aboutLimits.test(title));
  const found = titles.map((title) => stems.filter((stem) => title.toLowerCase().includes(stem)).length);
  return Math.max(0, ...found) / Math.max(1, stems.length);
}

/** Returns the test files that name the mutant's subject or are near it, the most likely first. */
export function testsFor({ id, file, names, limit }: Mutant, tests: Sources): string[] {
  const [kind] = id.split(' ');
  const topic = kind === 'guard' || kind === 'permission' ? aboutAccess : aboutLimits;
  const named = names.map((name) => new RegExp(`\\b${name}\\b`));
  const score = (test: string, text: string): number => {
    const isOnTopic = topic.test(text);
    const isInModule = moduleOf(test) === moduleOf(file);
    const mentions = named.filter((name) => name.test(text)).length;
    let points = mentions > 0 ? 4 + mentions / named.length : 0;
    if (test === file.replace(/\.ts$/, '.test.ts')) points += 4;
    if (isInModule && basename(test, '.test.ts') === basename(dirname(file))) points += 3;
    if (dirname(test) === dirname(file)) points += 2;
    else if (file.startsWith(`${dirname(test)}/`) && isOnTopic) points += 1;
    if (limit && isInModule) points += 6 * titleMatch(limit.name, text);
    if (points === 0 && !(isOnTopic && isInModule)) return 0;
    return points + (isOnTopic ? 3 : 0) + (isInModule ? 1 : 0);
  };
  return [...tests]
    .map(([test, text]) => ({ test, points: sweeps[`${kind} ${test}`] ?? score(test, text) }))
    .filter(({ points }) => points > 0)
    .sort((a, b) => b.points - a.points)
    .slice(0, maxTestFiles)
    .map(({ test }) => test);
}

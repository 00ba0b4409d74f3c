// SPDX-License-Identifier: MPL-2.0
// Runs the test suite of Consul's Go client.

import { root } from '../../../e2e/stage/program.ts';
import { Stage } from '../../../e2e/stage/stage.ts';
import { buildOwnTests, runOwnTests } from '../../clients/own-tests.ts';
import { consulSuite } from '../suite.ts';
import { fetched, type Part } from './part.ts';

export const goClient: Part = {
  name: "the Go client's own tests",
  id: 'go',
  limitMs: 60 * 60_000,
  run: async ({ t, signal, tell }) => {
    const { directory } = new Stage(t);
    const program = await fetched(() => buildOwnTests(directory, consulSuite));
    await runOwnTests(program, { directory, suite: consulSuite, serai: `${root}serai`, tell, signal });
  },
};

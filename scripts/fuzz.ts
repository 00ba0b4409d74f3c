// SPDX-License-Identifier: MPL-2.0
// `npm run fuzz -- [--requests N] [--inputs N] [--seed S]`: sends malformed requests to every HTTP route of an agent, then
// runs generated Sentinel policies, Compose files, DNS queries and templates under a heap limit. The seed is printed,
// so that a failing run can be repeated.

import { spawnSync } from 'node:child_process';
import { dirname } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';

process.chdir(dirname(dirname(fileURLToPath(import.meta.url))));
const { values } = parseArgs({
  options: { requests: { type: 'string' }, inputs: { type: 'string' }, seed: { type: 'string' } },
});
const seed = values.seed ?? String(Date.now() % 1_000_000);
const requests = values.requests ?? '100000';
const inputs = values.inputs ?? '2000';
const suites = ['http/endpoints', 'bounded/bounded', 'template/limits'];
const files = suites.map((name) => `packages/agent/test/fuzz/${name}.test.ts`);
console.log(`fuzz: ${requests} requests, ${inputs} inputs, seed ${seed}`);
const result = spawnSync(process.execPath, ['--test', ...files], {
  stdio: 'inherit',
  env: { ...process.env, SERAI_FUZZ_SEED: seed, SERAI_FUZZ_REQUESTS: requests, SERAI_FUZZ_INPUTS: inputs },
});
process.exit(result.status ?? 1);

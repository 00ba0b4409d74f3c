// SPDX-License-Identifier: MPL-2.0
// Measures the cost of ACLs with 1,000 policies of ten rules each, 10,000 tokens with three policies each, and one
// token with all of them.

import { type Acl, type Action, compileAcl, parsePolicy } from '#acl';

const policyCount = 1_000;
const tokenCount = 10_000;
const checks = 2_000_000;

function policyText(index: number): string {
  const names = [`team-${index}`, `team-${index}-*`, `shared-${index % 50}`, `*-${index % 100}`];
  const namespaces = names.map((name, i) => {
    const variables = i === 0 ? 'variables {\n path "app/*" { capabilities = ["read"] }\n}\n' : '';
    return `namespace "${name}" {\n policy = "${i === 0 ? 'write' : 'read'}"\n${variables}}\n`;
  });
  const coarse = ['agent', 'node', 'quota', 'plugin'].map((type) => `${type} {\n policy = "read"\n}\n`);
  return [...namespaces, ...coarse, `node_pool "pool-${index}" {\n policy = "read"\n}\n`].join('');
}

/** Returns the CPU time of `work` in seconds. The work never waits for anything. */
function timed(work: () => void): number {
  const start = process.cpuUsage();
  work();
  const { user, system } = process.cpuUsage(start);
  return (user + system) / 1e6;
}

function heapMb(): number {
  (globalThis as { gc?: () => void }).gc?.();
  return process.memoryUsage().heapUsed / 1e6;
}

function checkCost(acl: Acl, actions: readonly Action[]): string {
  let allowed = 0;
  const run = (count: number): void => {
    for (let i = 0; i < count; i++) if (acl.allows(actions[i % actions.length] as Action)) allowed++;
  };
  run(checks / 10);
  const seconds = timed(() => run(checks));
  return `${Math.round((seconds / checks) * 1e9)} ns (${Math.round((100 * allowed) / (checks * 1.1))} % allowed)`;
}

const read = (namespace: string): Action => ({ on: 'namespace', namespace, capability: 'read-job' });
const texts = Array.from({ length: policyCount }, (_, index) => policyText(index));
const parseAll = () => texts.map((text, index) => parsePolicy(text, { name: `p${index}` }));
parseAll();
let policies = parseAll();
const parseSeconds = timed(() => {
  policies = parseAll();
});
console.log(`read a policy of 10 rules: ${Math.round((parseSeconds / policyCount) * 1e6)} µs`);

const before = heapMb();
const acls: Acl[] = [];
const compileSeconds = timed(() => {
  for (let token = 0; token < tokenCount; token++) {
    const own = [token, token * 7 + 1, token * 13 + 5].map((each) => policies[each % policyCount]);
    acls.push(compileAcl(own.filter((each) => each !== undefined)));
  }
});
console.log(
  `compile the rights of a token with 3 policies: ${Math.round((compileSeconds / tokenCount) * 1e6)} µs, ${(((heapMb() - before) / tokenCount) * 1000).toFixed(1)} kB`,
);
const names = ['team-1', 'team-1-web', 'shared-1', 'other'].map(read);
console.log(`a check, 3 policies: ${checkCost(acls[1] as Acl, names)}`);

let all = acls[0] as Acl;
const allSeconds = timed(() => {
  all = compileAcl(policies);
});
console.log(`compile 1,000 policies into one token: ${(allSeconds * 1000).toFixed(1)} ms`);
console.log(`a check, 1,000 policies: ${checkCost(all, names)}`);
const many = Array.from({ length: 500 }, (_, index) => read(`team-${index}-web`));
console.log(`a check, 1,000 policies, 500 namespaces by pattern: ${checkCost(all, many)}`);
const paths = Array.from(
  { length: 500 },
  (_, index): Action => ({
    on: 'variable',
    namespace: `team-${index % 100}`,
    path: `app/${index}`,
    capability: 'read',
  }),
);
console.log(`a check of a variable, 1,000 policies: ${checkCost(all, paths)}`);

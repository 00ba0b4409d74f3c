// SPDX-License-Identifier: MPL-2.0
// Generates the command lines that a release is recorded with, from commands.txt and the release's CLI reference.

import { readFileSync } from 'node:fs';
import { jobFile } from './fixtures.ts';
import type { Step } from './recording.ts';

/** Splits a line of commands.txt into its parts. */
export function wordsOf(line: string): {
  env: Record<string, string>;
  args: string[];
  isExact: boolean;
  follows: boolean;
} {
  const words = (line.match(/(?:'[^']*'|[^\s'])+/g) ?? []).map((word) => word.replaceAll("'", ''));
  const isExact = words[0] === '=';
  const follows = words.at(-1) === '&';
  const rest = words.slice(isExact ? 1 : 0, follows ? -1 : undefined);
  const start = rest.findIndex((word) => !/^[A-Z_]+=/.test(word));
  const env = Object.fromEntries(rest.slice(0, start).map((word) => word.split('=')));
  return { env, args: rest.slice(start), isExact, follows };
}

/** Returns the longest of the command names that a line starts with, and the names of its flags. */
export function commandOf(line: string, names: readonly string[]): { name: string; flags: string[] } {
  const { args } = wordsOf(line);
  const text = `${args.join(' ')} `;
  const [name = ''] = names.filter((each) => text.startsWith(`${each} `)).sort((a, b) => b.length - a.length);
  return { name, flags: args.flatMap((arg) => /^-([^=]+)/.exec(arg)?.[1] ?? []) };
}

/** Values of flags, by name or else by the placeholder in the reference. */
const flagValues: Readonly<Record<string, string>> = {
  t: '\'{{len (printf "%v" .) | printf "%T"}}\'',
  filter: "''",
  'page-token': "''",
  format: 'json',
  var: 'id=example',
  'var-file': '$f/vars.hcl',
  'env-file': '$f/empty.env',
  'data-dir': '/var/lib/serai',
  group: 'g',
  task: 't',
  job: 'web',
  node: '$node',
  'node-id': '$node',
  'node-pool': 'default',
  policy: 'read',
  'policy-name': 'read',
  'role-name': 'readers',
  'policy-id': '$consulPolicy',
  namespace: 'default',
  region: 'global',
  datacenter: 'dc1',
  'log-level': 'info',
  e: '~',
  name: '$new',
  'service-identity': 'web',
  'node-identity': 'replay:dc1',
  'valid-datacenter': 'dc1',
  selector: "''",
  'ca-file': '$f/nomad-agent-ca.pem',
  'ca-path': '$f/cluster',
  'http-addr': '127.0.0.1:8500',
  'client-cert': '$f/global-cli-nomad.pem',
  'client-key': '$f/global-cli-nomad-key.pem',
  token: '$secret',
  'token-file': '/var/lib/home/.config/serai/token',
  'additional-ipaddress': '127.0.0.2',
  country: 'US',
  severity: 'high',
  fail: 'high',
  accessor: '$accessor',
  'check-index': '0',
  provider: 'nomad',
  '<number>': '1',
  '<duration>': '1h',
  '<time>': '1h',
  '<key=value>': 'a=b',
  '<address>': '127.0.0.1',
};

/** The flags of a Consul command that select the agent and the credentials. They run together. */
const connectionFlag =
  /^(ca-file|ca-path|client-cert|client-key|datacenter|http-addr|namespace|stale|tls-server-name|token|token-file)$/;

/** Returns the commands of a CLI reference, each with its flags as `-name=value` by name. */
function commandsOf(reference: string): Map<string, Map<string, string>> {
  const commands = new Map<string, Map<string, string>>();
  for (const section of reference.split(/^#+ /m)) {
    const name = /^[a-z][a-z -]*/.exec(section)?.[0].trim();
    if (name === undefined || !section.includes(`\`\`\`text\nserai ${name}`)) continue;
    const flags = [...section.matchAll(/^\| `-([^`=\s]+)(?:=([^`]*))?`/gm)].map(([, flag = '', hint]) => {
      const choice = /^<?([\w-]+)\\?\|/.exec(hint ?? '')?.[1];
      const value = hint && (choice ?? flagValues[flag] ?? flagValues[hint] ?? 'a');
      return [flag, value ? `-${flag}=${value}` : `-${flag}`] as const;
    });
    commands.set(name, new Map(flags));
  }
  return commands;
}

const scopeOf = "-t '{{.Namespace}}'";
const service = (lines: string): string => jobFile({ group: `count = 0\nservice {\n${lines}\n}` });

/** Steps that need their own input. */
const withInput: readonly Step[] = [
  {
    line: 'NOMAD_NAMESPACE=staging job run -detach -var=id=scoped -',
    input: jobFile({ job: 'namespace = "prod"' }),
  },
  { line: `= job inspect -namespace=* ${scopeOf} scoped` },
  { line: '= job run -output -namespace=staging -', input: jobFile({ job: 'namespace = "prod"' }) },
  {
    line: 'job validate -',
    input: jobFile({ job: 'type = "system"', group: '', task: 'kill_timeout = "15m"' }),
  },
  {
    line: 'job run -detach -var=id=tags -',
    input: service('name = "tags"\nprovider = "nomad"\ntags = ["ingress.enable=true"]'),
  },
  { line: 'job run -detach -var=id=reserved -', input: service('name = "nomad"') },
  { line: 'job validate -', input: jobFile({ task: 'identity {\nenv = true\nttl = "1h"\n}' }) },
  { line: 'var put piped key=-', input: 'from standard input' },
  { line: '= var get -item=key piped' },
  { line: 'job run -var=id=once -', input: jobFile({ job: 'type = "batch"', group: '', script: 'true' }) },
];

/** Returns the steps that run every command and every flag of a CLI reference. */
export function commandSteps(reference: string): Step[] {
  const commands = commandsOf(reference);
  const names = [...commands.keys()];
  const general = /^#+ General flags\n[^#]*/m.exec(reference)?.[0] ?? '';
  const written = readFileSync(new URL('commands.txt', import.meta.url), 'utf8')
    .split('\n')
    .filter((line) => /^[^#]/.test(line))
    .map((line) => ({ line, ...commandOf(line, names) }))
    .filter(({ name, flags }) => {
      const offered = commands.get(name);
      return offered && flags.every((flag) => offered.has(flag) || general.includes(`\`-${flag}`));
    });
  const generated = [...commands].flatMap(([name, offered]) => {
    const own = written.filter((each) => each.name === name);
    const base = own[0]?.line.replace(/^= /, '') ?? name;
    const unused = [...offered].filter(([flag]) => !own.some(({ flags }) => flags.includes(flag)));
    const isConnection = ([flag]: readonly [string, string]): boolean =>
      offered.has('http-addr') && connectionFlag.test(flag);
    const sets = [
      unused.filter(isConnection),
      ...unused.filter((each) => !isConnection(each)).map((each) => [each]),
    ];
    const lines = sets
      .filter((set) => set.length > 0)
      .map((set) => base.replace(name, () => [name, ...set.map(([, text]) => text)].join(' ')));
    return own.length > 0 ? lines : [name, ...lines];
  });
  return [...withInput, ...[...written.map(({ line }) => line), ...generated].map((line) => ({ line }))];
}

// SPDX-License-Identifier: MPL-2.0
// Gives a member the settings that the flags of `serai machine add` name, by editing its serai.hcl.

import { shellQuote } from '#base';
import type { Machine } from './dependencies.ts';
import { runDetached } from './detached.ts';
import type { HostFacts } from './facts.ts';

/** Values by the names of their flags. */
type Settings = Readonly<Record<string, string>>;

/** For each flag, the text before its value in serai.hcl, and what to append if that is missing. */
const places: Readonly<
  Record<string, { readonly before: RegExp; block(value: string, text: string): string }>
> = {
  datacenter: { before: /^datacenter\s*=\s*/, block: (value) => `datacenter = ${value}` },
  'node-pool': { before: /^[ \t]*node_pool\s*=\s*/, block: (value) => `client {\n  node_pool = ${value}\n}` },
  'raw-exec': {
    before: /^plugin\s+"raw_exec"\s*\{\s*config\s*\{[^{}]*?\n\s*enabled\s*=\s*/,
    block: (value) => `plugin "raw_exec" {\n  config {\n    enabled = ${value}\n  }\n}`,
  },
  ingress: {
    before: /^ingress\s*\{[^{}]*?\n\s*enabled\s*=\s*/,
    block: (value, text) =>
      `ingress {\n  enabled = ${value}\n  address = ${/^bind_addr\s*=\s*(".*")/m.exec(text)?.[1] ?? '"0.0.0.0"'}\n}`,
  },
};

/** Returns the `-name=value` flags that differ from a running agent's settings. Empty values are ignored. Pure. */
export function differingSettings({ agent }: HostFacts, flags: readonly string[]): Settings {
  const wanted = flags.map((flag) => /^-([^=]+)=(.+)/s.exec(flag)?.slice(1) ?? []);
  const differing = wanted.filter(
    ([name = '', value]) => value && agent?.runningVersion && agent.settings[name] !== value,
  );
  return Object.fromEntries(differing);
}

/** Returns the differences that `applySettings` can remove. It needs the package's service and generated file. Pure. */
export function changeableSettings(facts: HostFacts, flags: readonly string[]): Settings {
  const { agent, version } = facts;
  const hasPackage = version !== '';
  if (!hasPackage || !agent?.configPaths.includes(`${agent.dataDir}/serai.hcl`)) return {};
  const names = agent.settings['no-client'] === 'true' ? ['datacenter'] : Object.keys(places);
  return Object.fromEntries(
    Object.entries(differingSettings(facts, flags)).filter(([name]) => names.includes(name)),
  );
}

/** Returns the text of a serai.hcl with other values, and all else as before. Pure. */
export function withSettings(original: string, settings: Settings): string {
  let text = original;
  for (const [name, { before, block }] of Object.entries(places)) {
    const given = settings[name];
    if (given === undefined) continue;
    const isText = name === 'datacenter' || name === 'node-pool';
    const value = isText ? JSON.stringify(given).replaceAll('${', () => '$${') : given;
    const pattern = new RegExp(`(${before.source})("[^"\\n]*"|\\w+)`, 'gm');
    text = pattern.test(text)
      ? text.replace(pattern, (_match, start: string) => start + value)
      : `${text.trimEnd()}\n\n${block(value, text)}\n`;
  }
  return text;
}

/** Changes a member's settings and restarts its agent. An invalid file is not kept. */
export async function applySettings({ host, facts }: Machine, settings: Settings): Promise<void> {
  const file = shellQuote(`${facts.agent?.dataDir}/serai.hcl`);
  const text = withSettings(await host.run(`cat ${file}`), settings);
  await runDetached(
    host,
    `file=${file}
cp -p "$file" "$file.before"
cp -p "$file" "$file.new"
cat >"$file.new"
sync "$file.new"
mv "$file.new" "$file"
serai config validate "$file" || { mv "$file.before" "$file"; exit 1; }
rm "$file.before"
systemctl restart serai`,
    text,
  );
}

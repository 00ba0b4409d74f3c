// SPDX-License-Identifier: MPL-2.0
// Turns a Compose service's `build` into the input of Docker's tools. Pure.

import { resolve } from 'node:path';
import { any, decode, map, struct } from '@serai/api';

/** A `build` with more than a context, a Dockerfile, arguments and a target. */
export interface BuildDefinition {
  /** The base of its relative paths. */
  readonly directory: string;
  /** A Compose file with the service `service`, and with the services and secrets that its build names. */
  readonly composeFile: string;
  readonly service: string;
  /** The variables that its secrets come from. */
  readonly env: Readonly<Record<string, string>>;
  /** For a machine without Compose and buildx: the flags of each key, or null if it has none. */
  readonly flags: Readonly<Record<string, readonly string[] | null>>;
  /** The names of its `additional_contexts`. */
  readonly contexts: readonly string[];
  readonly inlineDockerfile: string | undefined;
}

/** What to build, with the meaning of a Compose service's `build`. */
export interface BuildRequest {
  /** The absolute path of a directory, or a URL that the engine can fetch. */
  readonly context: string;
  /** Relative to the context. By default, the engine looks for `Dockerfile`. */
  readonly dockerfile?: string | undefined;
  /** They are not for secrets: the image's history records them. */
  readonly args?: Readonly<Record<string, string>> | undefined;
  readonly target?: string | undefined;
  /** Such as `linux/amd64`. See `nodePlatforms`. */
  readonly platform: string;
  /** The local name that the image gets. */
  readonly tag: string;
  readonly definition?: BuildDefinition | undefined;
  /** Whether newer base images are pulled. */
  readonly pull?: boolean | undefined;
  readonly noCache?: boolean | undefined;
  /** The directory of an OCI layout that also gets the image, if BuildKit builds it. */
  readonly exportTo?: string | undefined;
}

/** Returns the further outputs of a build. Each is a line of CSV. */
const exportOutputs = ({ exportTo }: BuildRequest): string[] =>
  exportTo ? [`type=oci,tar=false,"dest=${exportTo.replaceAll('"', '""')}"`] : [];

/**
 * Whether the end of a failed build's output blames the export: BuildKit before 0.13 has only one output, and a sandboxed
 * command or a full disk keeps it from writing.
 */
export const isExportFailure = (output: string, directoryName: string): boolean =>
  /multiple outputs currently unsupported|OCI exporter is not supported|> exporting to oci/.test(output) ||
  output.includes(directoryName);

/** Returns the flags that `build` and `bake` have in common. */
export const cacheFlags = ({ pull, noCache }: BuildRequest): string[] => [
  ...(pull ? ['--pull'] : []),
  ...(noCache ? ['--no-cache'] : []),
];

function outputFlags(request: BuildRequest): string[] {
  const outputs = exportOutputs(request);
  return outputs.length > 0 ? ['type=docker', ...outputs].map((each) => `--output=${each}`) : ['--load'];
}

/** Returns the flags of an engine's `build` command, whose `help` shows what it can do, and the keys that it can't. */
export function buildFlags(
  request: BuildRequest,
  tags: readonly string[],
  help: string,
): { readonly flags: string[]; readonly leftOut: string[] } {
  const { context, dockerfile, args = {}, target, platform, definition } = request;
  const isKnown = (flag: string): boolean => help.includes(`${flag.split('=', 1)[0]} `);
  const keys = Object.entries(definition?.flags ?? {});
  const path =
    dockerfile && (/^([a-z]+:\/\/|git@)/.test(context) ? dockerfile : resolve(context, dockerfile));
  const file = definition?.inlineDockerfile ? '-' : path;
  return {
    flags: [
      `--platform=${platform}`,
      ...tags.map((tag) => `--tag=${tag}`),
      // Most builders of buildx keep their result without `--load`, which Docker's legacy builder rejects.
      ...(help.includes('--load') ? outputFlags(request) : []),
      ...(file ? [`--file=${file}`] : []),
      ...(target ? [`--target=${target}`] : []),
      ...Object.entries(args).map(([name, value]) => `--build-arg=${name}=${value}`),
      ...cacheFlags(request),
      ...keys.flatMap(([, flags]) => (flags?.every(isKnown) ? flags : [])),
    ],
    leftOut: keys.flatMap(([key, flags]) => (flags?.every(isKnown) ? [] : key)),
  };
}

/** Whether a stage of a Dockerfile, up to the target, reads one of these contexts. */
export function readsContext(
  dockerfile: string,
  contexts: readonly string[],
  target: string | undefined,
): boolean {
  const stages = dockerfile
    .toLowerCase()
    .replace(/^[ \t]*#.*$/gm, '')
    .split(/^(?=[ \t]*from\s)/m);
  const last = target
    ? stages.findIndex((stage) => /^.*\sas\s+(\S+)/.exec(stage)?.[1] === target.toLowerCase())
    : -1;
  const built = stages.slice(0, last < 0 ? undefined : last + 1).join('');
  // An argument may be the name in a FROM.
  const names = built.matchAll(/(?:^[ \t]*from\s+(?:--\S+\s+)*|\bfrom=|^[ \t]*arg\s+\w+=)"?([^\s,"]+)/gm);
  return names.some(([, name]) => contexts.some((each) => each.toLowerCase() === name));
}

const BakeFile = struct('BakeFile', { target: map(map(any)) });

/** Adapts what `docker compose build --print` has printed: one image for the nodes' platform, with these tags. */
export function bakeFile(printed: string, request: BuildRequest, tags: readonly string[]): string {
  const { platform, definition } = request;
  const targets = Object.entries(decode(BakeFile, JSON.parse(printed)).target ?? {}).map(([name, target]) => {
    // Compose would take the containers of an image with its labels for its own.
    const labels = Object.entries(target?.['labels'] ?? {}).filter(
      ([key]) => !key.startsWith('com.docker.compose.'),
    );
    const isWanted = name === definition?.service;
    const output = isWanted ? ['type=docker', ...exportOutputs(request)] : ['type=cacheonly'];
    return [
      name,
      {
        ...target,
        labels: Object.fromEntries(labels),
        platforms: [platform],
        tags: isWanted ? tags : [],
        output,
      },
    ];
  });
  return JSON.stringify({ target: Object.fromEntries(targets) });
}

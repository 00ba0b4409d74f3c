// SPDX-License-Identifier: MPL-2.0
// Converts a Compose file that arrives over the API. It is untrusted and has no directory: no file or environment
// variable of the agent is read, and its size is limited.

import type { ReleaseOptions } from '@serai/api';
import { AppError } from '#base';
import type { Oversubscription } from '#model';
import { parseEnvFile } from '../read/env-file.ts';
import { parseUnsharedYaml } from '../read/yaml-file.ts';
import { convertCompose } from './convert.ts';
import { checkNoErrors, shownFindings } from './findings.ts';
import { releaseOptionsOf } from './stack.ts';

/** Maximum size in characters of a Compose file, and of its variables, in the web UI. Larger files need `import compose`. */
export const maxPastedComposeSize = 32 * 1024;
/** Maximum size in characters of such a file after aliases and variables are expanded. */
const maxPastedComposeExpansion = 128 * 1024;
/** Maximum number of services in a Compose file in the web UI. */
const maxPastedComposeServices = 50;
/** Maximum expansion of YAML aliases in such a file. It is lower than in the CLI, because it takes the agent's time. */
const maxPastedComposeAliases = 1_000;

/** A Compose file without its directory, with what the directory and machine would otherwise supply. */
interface PastedCompose {
  readonly text: string;
  /** The job's name, or '' for the name in the file. */
  readonly name: string;
  /** The contents of the project's `.env`. */
  readonly env: string;
  /** The host name of the node whose Docker volumes to use, or '' for host volumes that the cluster places. */
  readonly hostname: string;
  readonly oversubscription?: Oversubscription;
}

/** The job file converted from a pasted Compose file, with notes and the items of the job's variable. */
interface ConvertedPaste {
  readonly job: string;
  readonly hcl: string;
  readonly notes: readonly string[];
  readonly options: ReleaseOptions;
  readonly secrets: Readonly<Record<string, string>> | undefined;
}

const useCli = 'run "serai import compose" in the project\'s directory instead';
const noFile = (path: string): never => {
  throw new AppError('invalid', `it needs the local file ${path}: ${useCli}`);
};

/** Converts a Compose file without access to any other file. @throws AppError `invalid` */
export function convertPastedCompose({
  text,
  name,
  env,
  hostname,
  oversubscription = 'off',
}: PastedCompose): ConvertedPaste {
  if (
    Math.max(text.length, env.length) > maxPastedComposeSize ||
    Math.max(name.length, hostname.length) > 253
  )
    throw new AppError(
      'invalid',
      `the input exceeds ${maxPastedComposeSize} characters, or a name 253: ${useCli}`,
    );
  if (text.includes('*')) parseUnsharedYaml(text, 'compose.yaml', maxPastedComposeAliases);
  const values = parseEnvFile(env, '.env');
  const stack = convertCompose({
    text,
    name,
    variables: values,
    oversubscription,
    ...(hostname === '' ? { volumes: 'host' as const } : { node: { hostname } }),
    secretsFile: 'secrets.json',
    files: {
      readFile: noFile,
      envFile: (path) => (/^(\.\/)?\.env$/.test(path) && env !== '' ? values : noFile(path)),
      localFile: noFile,
      absolute: noFile,
      variable: (variable) => (Object.hasOwn(values, variable) ? values[variable] : undefined),
    },
    check: (file) => {
      if (
        Object.keys(file.services).length > maxPastedComposeServices ||
        JSON.stringify(file).length > maxPastedComposeExpansion
      )
        throw new AppError(
          'invalid',
          `it has more than ${maxPastedComposeServices} services, or expands too much: ${useCli}`,
        );
      if (name === '' && file.name === '')
        throw new AppError('invalid', 'the file has no "name": enter a job name');
    },
  });
  checkNoErrors(stack.findings);
  if (hostname === '' && stack.usesLocalData)
    throw new AppError('invalid', 'it has Docker volumes: enter the host name of the node that keeps them');
  const unset = [...stack.secretItems].flatMap(([key, item]) =>
    'variable' in item ? [item.variable || key] : [],
  );
  if (unset.length > 0) throw new AppError('invalid', `set these secrets in .env: ${unset.join(', ')}`);
  const notes = [
    ...shownFindings(stack.findings).map(({ text: note }) => note),
    ...(stack.usesLocalData
      ? [
          `its volumes are Docker volumes on the node whose operating system has the host name ${hostname}, which must allow them with plugin "docker" { config { volumes { enabled = true } } }; that gives jobs root access to the node, which host volumes do not`,
        ]
      : []),
    ...[...stack.hostNetworks].map(
      ([network, cidr]) => `the node needs host_network "${network}" { cidr = "${cidr}" }`,
    ),
    ...stack.before
      .filter((command) => !command.startsWith('serai var put'))
      .map((command) => `before it runs: ${command}`),
  ];
  const secrets =
    stack.secrets && (JSON.parse(stack.secrets) as { readonly Items: Record<string, string> }).Items;
  return {
    job: stack.job,
    hcl: stack.hcl,
    notes,
    options: releaseOptionsOf(stack),
    secrets: secrets || undefined,
  };
}

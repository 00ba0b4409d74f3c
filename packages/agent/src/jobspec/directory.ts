// SPDX-License-Identifier: MPL-2.0
// Reads the directory of `serai apply` or of a Git source. The ending of a file's name says what it declares.

import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { basename, dirname, join, posix, resolve } from 'node:path';
import { type ApplyObject, JobSubmission, make, maxApplyBytes } from '@serai/api';
import { AppError, decodeTextFile, type Random } from '#base';
import type { FileAccess } from '#hcl';
import { isCsiVolumeFile, parseCsiVolume } from './csi-volume-file.ts';
import { parseIntentions } from './intention-file.ts';
import { parseJob } from './parse.ts';
import { parseNamespace } from './spec-file.ts';
import { submittedVariables } from './submitted-variables.ts';
import { parseVolume } from './volume-file.ts';

/** Maximum number of files and directories below the directory of `serai apply` or a Git source. */
const maxApplyEntries = 20_000;
/** Maximum size in bytes of one file that declares objects. */
const maxFileBytes = 4 * 1024 * 1024;
/** Number of files with errors after which the rest is not read. */
const maxErrors = 20;

const jobName = /\.nomad(\.hcl|\.json)?$/;
const otherName = /(?:^|\.)(namespace|policy|volume|intentions)\.(?:hcl|json)$/;

/** The objects that a directory's files declare, and warnings about those files. */
export interface DeclaredObjects {
  readonly objects: readonly ApplyObject[];
  readonly warnings: readonly string[];
  /** A Git submodule was not fetched. It may declare more objects, so nothing may be pruned. */
  readonly isPartial: boolean;
  /** The strings in the values of the jobs' sensitive variables. */
  readonly secrets: readonly string[];
}

/** What reading a directory of specifications may use. */
interface DirectoryAccess {
  readonly random: Random;
  /** Returns the file access for paths that are relative to a directory. */
  readonly filesAt: (directory: string) => FileAccess;
  /** Whether an empty directory is a Git submodule. Default: whether a `.gitmodules` file above it says so. */
  readonly isSubmodule?: (directory: string) => boolean;
  /** Whether a directory that declares nothing is no error. */
  readonly mayBeEmpty?: boolean;
  /** The environment for `NOMAD_VAR_*`. */
  readonly env?: Readonly<Record<string, string | undefined>>;
}

/**
 * Parses all specification files below a directory, except hidden ones.
 * @throws AppError `invalid` with the errors of all files, or if no file declares anything
 */
export function readDeclaredObjects(root: string, access: DirectoryAccess): DeclaredObjects {
  const objects: ApplyObject[] = [];
  const warnings: string[] = [];
  const errors: string[] = [];
  const secrets: string[] = [];
  const { paths, emptyDirectories } = listFiles(root, warnings, access);
  const { isSubmodule = isInGitmodules } = access;
  const submodules = emptyDirectories.filter((path) => isSubmodule(resolve(root, path)));
  for (const path of submodules)
    warnings.push(`${path} is a Git submodule that was not fetched, so nothing is pruned`);
  const varFiles = new Set(paths.filter((path) => jobName.test(path)).map(varFileOf));
  let bytes = 0;
  for (const path of paths) {
    if (errors.length >= maxErrors) break;
    if (!jobName.test(path) && !otherName.test(basename(path))) {
      if (varFiles.has(path)) continue;
      const varFile = path.replace(/\.vars(\.\w+)?$/, '.vars.hcl');
      if (varFiles.has(varFile)) errors.push(`${path}: variables are read only from ${varFile}`);
      else if (path.endsWith('.vars.hcl'))
        errors.push(
          `${path}: there is no job file ${path.replace(/vars\.hcl$/, 'nomad.hcl')}; rename or delete it`,
        );
      else if (path.endsWith('.hcl') && declaresJob(join(root, path), access))
        errors.push(
          `${path} declares a job: name it *.nomad.hcl to apply it, or move it to a hidden directory`,
        );
      else if (path.endsWith('.hcl'))
        warnings.push(
          `${path} is ignored: its name does not end in .nomad.hcl, .namespace.hcl, .policy.hcl, .volume.hcl or .intentions.hcl`,
        );
      continue;
    }
    try {
      const found = parseFile({ root, path, warnings, secrets }, access);
      bytes += Buffer.byteLength(JSON.stringify(found));
      objects.push(...found);
    } catch (error) {
      const { message } = AppError.from(error);
      errors.push(message.includes(path) ? message : `${path}: ${message}`);
    }
    if (bytes > maxApplyBytes)
      throw new AppError('invalid', `the files declare more than ${maxApplyBytes} bytes`);
  }
  if (errors.length > 0) throw new AppError('invalid', errors.join('\n'));
  if (objects.length === 0 && !access.mayBeEmpty)
    throw new AppError(
      'invalid',
      ['the directory declares no objects, such as jobs in *.nomad.hcl', ...warnings].join('\n'),
    );
  return { objects, warnings, isPartial: submodules.length > 0, secrets };
}

/** Whether a file has a `job` block. The file need not be valid or readable. */
function declaresJob(file: string, { filesAt }: DirectoryAccess): boolean {
  try {
    const text = decodeTextFile(filesAt(dirname(file)).read(`./${basename(file)}`, maxFileBytes));
    return /^[ \t]*job[ \t]+["\w]/m.test(text);
  } catch {
    return false;
  }
}

function isInGitmodules(directory: string, above = dirname(directory)): boolean {
  const file = join(above, '.gitmodules');
  const entries = (existsSync(file) ? readFileSync(file, 'utf8') : '').matchAll(
    /^[ \t]*path[ \t]*=[ \t]*"?([^\s"](?:.*[^\s"])?)/gm,
  );
  if (entries.some(([, path = '']) => resolve(above, path) === directory)) return true;
  return above !== dirname(above) && isInGitmodules(directory, dirname(above));
}

const varFileOf = (jobPath: string): string => jobPath.replace(jobName, '.vars.hcl');

function listFiles(
  root: string,
  warnings: string[],
  { filesAt }: DirectoryAccess,
): { paths: string[]; emptyDirectories: string[] } {
  const emptyDirectories: string[] = [];
  const files: string[] = [];
  const directories = [''];
  for (const directory of directories) {
    const entries = readdirSync(join(root, directory), { withFileTypes: true });
    if (entries.length === 0 && directory !== '') emptyDirectories.push(directory);
    for (const entry of entries) {
      if (entry.name.startsWith('.')) continue;
      const path = posix.join(directory, entry.name);
      (entry.isDirectory() ? directories : files).push(path);
      // Checked through `filesAt`, so that a repository's links reveal nothing about the server's files.
      if (entry.isSymbolicLink() && !filesAt(join(root, directory)).exists(`./${entry.name}`))
        warnings.push(`${path} is ignored: only links to files are followed`);
    }
    // The first directory is the root itself.
    if (files.length + directories.length - 1 > maxApplyEntries)
      throw new AppError('invalid', `the directory has more than ${maxApplyEntries} files`);
  }
  return { paths: files.sort(), emptyDirectories };
}

function parseFile(
  {
    root,
    path,
    warnings,
    secrets,
  }: Record<'root' | 'path', string> & Record<'warnings' | 'secrets', string[]>,
  { random, filesAt, env = {} }: DirectoryAccess,
): ApplyObject[] {
  const files = filesAt(join(root, dirname(path)));
  const read = (name: string): string =>
    decodeTextFile(files.read(`./${basename(name)}`, maxFileBytes), name);
  const source = read(path);
  const object = (Kind: string, Spec: unknown): ApplyObject => ({ Kind, Path: path, Spec, Submission: null });
  if (jobName.test(path)) {
    const name = varFileOf(path);
    const varFiles = files.exists(`./${basename(name)}`) ? [{ name, text: read(name) }] : [];
    const parsed = parseJob({ source, filename: path, varFiles, env }, { random, files });
    warnings.push(...parsed.warnings, ...(parsed.leftOut ?? []));
    for (const texts of parsed.sensitive?.values() ?? []) secrets.push(...texts);
    const Submission = make(JobSubmission, {
      Source: source,
      Format: parsed.format,
      ...submittedVariables({ source, varFiles, env }),
    });
    return [{ ...object('job', parsed.job), Submission }];
  }
  const input = { source, filename: path, json: false, warn: (text: string) => warnings.push(text) };
  switch (otherName.exec(basename(path))?.[1]) {
    case 'namespace':
      return [object('namespace', parseNamespace(input, random))];
    case 'policy':
      return [object('policy', { Name: basename(path).replace(otherName, ''), Rules: source })];
    case 'intentions':
      return parseIntentions(input, random).map((intention) => object('intention', intention));
    default:
      return isCsiVolumeFile(source)
        ? [object('csi-volume', parseCsiVolume(input, random))]
        : [object('host-volume', parseVolume(input, random))];
  }
}

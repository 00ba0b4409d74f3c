// SPDX-License-Identifier: MPL-2.0
// How the reader and the converter reach the files and variables that a Compose file refers to.

import type { Interpolation } from './interpolate.ts';

/** A file or directory that a Compose file refers to. */
export interface LocalFile {
  readonly mode: number;
  readonly uid?: number;
  readonly gid?: number;
  readonly text: string | undefined;
  /** The content of a small, readable file. */
  readonly bytes?: Buffer | undefined;
  /** Whether it belongs neither to the user who runs the command nor to the owner of the project's directory. */
  readonly isForeign?: boolean;
  /** Set for a directory. One that has only a placeholder for Git is empty. */
  readonly directory?: 'empty' | 'filled' | undefined;
}

/** Variables that an env file can refer to besides the project's, which take precedence. */
interface EnvFileScope {
  /** The service's `environment`. */
  readonly service?: Readonly<Record<string, string>>;
  /** The variables of the service's preceding files. */
  readonly earlier?: Readonly<Record<string, string>>;
  /** The project's variables in the cluster, for those that this machine lacks. */
  readonly cluster?: Readonly<Record<string, string>>;
  /** Returns the text to parse, given that of the file if it exists. */
  readonly textOf?: (found: string | undefined) => string | undefined;
  readonly onUse?: Interpolation['onUse'];
  readonly mark?: Interpolation['mark'];
  readonly onIncomplete?: (name: string) => void;
}

/** Access to the local files and variables that a Compose file refers to. */
export interface ComposeFileAccess {
  /** Returns undefined if the file does not exist. A raw file has no quoting or interpolation. */
  readonly envFile: (
    path: string,
    isRaw?: boolean,
    scope?: EnvFileScope,
  ) => Readonly<Record<string, string>> | undefined;
  /** Returns undefined if the path does not exist. `text` is set only for a small, readable text file. */
  readonly localFile: (path: string) => LocalFile | undefined;
  /** Returns the absolute paths of the files below a directory that are named like env files, except in hidden directories and packages. */
  readonly envFilesIn?: (path: string) => string[];
  /** Returns the absolute path that a symbolic link leads to. */
  readonly linkTarget?: (path: string) => string | undefined;
  readonly absolute: (path: string) => string;
  /** Looks a variable up in the environment and the project's `.env`. */
  readonly variable: (name: string) => string | undefined;
  /** Does the same for a variable that the cluster must not store. Default: `variable`. */
  readonly localVariable?: (name: string) => string | undefined;
}

/** The checkout of a Git source, outside which nothing is read. */
export interface Repository {
  readonly root: string;
  /** The absolute paths of the env files that the source names. */
  readonly envFiles: readonly string[];
}

/** Access to a Compose project's files, including those that `extends` and `include` name. */
export interface ComposeProjectFiles extends ComposeFileAccess {
  readonly repository?: Repository | undefined;
  /** @throws AppError, `not-found` if the file does not exist */
  readonly readFile: (path: string) => string;
}

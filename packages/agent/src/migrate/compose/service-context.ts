// SPDX-License-Identifier: MPL-2.0
// What converting one Compose service needs from the conversion of the whole file.

import type { ComposeFile } from './document.ts';
import type { ComposeSecrets } from './secrets.ts';
import type { PortMapping, YamlMapping } from './values.ts';

/** Access to the local files and variables that a Compose file refers to. */
export interface ComposeFileAccess {
  readonly envFile: (path: string) => Readonly<Record<string, string>> | undefined;
  /** Returns undefined if the path does not exist. `text` is set only for a small, readable text file. */
  readonly localFile: (
    path: string,
  ) => { readonly mode: number; readonly text: string | undefined } | undefined;
  readonly absolute: (path: string) => string;
  /** Looks a variable up in the environment and the project's `.env`. */
  readonly variable: (name: string) => string | undefined;
}

/** A Compose service with the facts that decide its group. */
export interface ComposeService {
  readonly name: string;
  readonly section: YamlMapping;
  readonly ports: readonly PortMapping[];
  readonly count: number;
  /** `internal` is for services that reach only each other. */
  readonly network: 'bridge' | 'host' | 'none' | 'internal';
}

/** When a Compose service's task runs: to completion before the others, as a prestart sidecar, or once after them. */
export type ComposeLifecycle = 'first' | 'beside' | 'after';

/**
 * What converting one Docker Compose service to a task needs from the conversion of the whole file: the job and group,
 * the resolved Compose file, file access, and where notes for the user go.
 */
export interface ServiceContext extends ComposeFileAccess {
  readonly job: string;
  /** The Compose project name, which prefixes the names of its Docker volumes. */
  readonly project: string;
  readonly file: ComposeFile;
  readonly secrets: ComposeSecrets;
  /** The secret variables that were interpolated into the file, by name. */
  readonly secretVariables: ReadonlyMap<string, string>;
  /** The `name:address` of each service that it reaches by name. */
  readonly hosts: readonly string[];
  /** The group's tasks share a network namespace. */
  readonly sharesNetwork: boolean;
  readonly lifecycle: ComposeLifecycle | undefined;
  /** Adds a note for the user. */
  readonly remark: (text: string) => void;
  /** Adds a command that must run before the job. */
  readonly before: (command: string) => void;
  /** Records that the task uses a volume or path of this machine. */
  readonly usesLocalData: () => void;
  /** The label of the port that checks use, if it has one. */
  readonly port: string | undefined;
}

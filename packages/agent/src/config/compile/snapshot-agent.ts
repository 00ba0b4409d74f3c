// SPDX-License-Identifier: MPL-2.0
// Reads the configuration of `operator snapshot agent`.

import { AppError } from '#base';
import { Diagnostics, formatDiagnostics, parseHcl, Scope } from '#hcl';
import { ConfigNode } from '../load/node.ts';
import { readShape } from '../load/read.ts';
import { hideSecrets } from '../load/secret-text.ts';
import type { Compiled } from '../schema/field.ts';
import { snapshotAgentShape } from '../schema/snapshot-agent.ts';
import { compileShape } from './settings.ts';

/** The compiled configuration of `operator snapshot agent`. */
export type SnapshotAgentConfig = Compiled<typeof snapshotAgentShape>;

/**
 * Parses the snapshot agent's configuration files, of which later ones win.
 * @throws AppError `invalid` that lists all errors
 */
export function readSnapshotAgentConfig(
  files: readonly { readonly name: string; readonly text: string }[],
): SnapshotAgentConfig {
  const diagnostics = new Diagnostics();
  const node = new ConfigNode();
  for (const input of files) {
    const file = parseHcl(input, { diagnostics, dialect: 'hcl1' });
    hideSecrets(file.source);
    const scope = Scope.root({ diagnostics, unknown: 'text' });
    readShape(file.body, { shape: snapshotAgentShape, node, path: '' }, scope);
  }
  const config = compileShape(node, snapshotAgentShape, diagnostics);
  if (diagnostics.hasErrors()) throw new AppError('invalid', formatDiagnostics(diagnostics.errors));
  return config;
}

// SPDX-License-Identifier: MPL-2.0
// The command that runs inside the throw-away machine: `main.ts PRODUCT PROGRAM PART…` writes `<part>.json` for each part.

import { mkdirSync, writeFileSync } from 'node:fs';
import type { Observations, Part } from '../compare.ts';
import { type Product, root, startAgent } from './agent.ts';
import { serveFiles } from './file-server.ts';
import { observeArtifacts } from './observe-artifacts.ts';
import { observeCommands } from './observe-commands.ts';
import { observeEvents, observeValidation } from './observe-messages.ts';
import { makeImageTree, observeTasks, startDocker } from './observe-tasks.ts';
import { observeTemplates } from './observe-templates.ts';

const observers: Readonly<Record<Part, () => Promise<Observations>>> = {
  tasks: observeTasks,
  events: observeEvents,
  validation: observeValidation,
  templates: observeTemplates,
  artifacts: observeArtifacts,
  commands: () => observeCommands(program),
};

const [product, program = '', ...parts] = process.argv.slice(2) as [Product, string, ...Part[]];
mkdirSync(root);
makeImageTree();
// Without a daemon, Serai warns at validation that no node has the docker driver.
if (parts.includes('tasks') || parts.includes('validation')) await startDocker();
await serveFiles(`${root}/www`, 8080);
await startAgent(product, program);
for (const part of parts) writeFileSync(`${root}/${part}.json`, JSON.stringify(await observers[part]()));
// The servers are killed when the machine shuts down.
process.exit(0);

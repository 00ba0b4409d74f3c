// SPDX-License-Identifier: MPL-2.0
// Downloads each artifact case on the agent.

import {
  artifactCaseName,
  artifactCases,
  downloadedFacts,
  makeDownloads,
  taskArtifact,
} from '../cases/artifacts.ts';
import type { Facts, Observations } from '../compare.ts';
import { type Alloc, allocOf, allocRoot, api, eachLimited, root } from './agent.ts';

/** The task's template waits forever, so no process starts and the secrets directory stays mounted. */
const waitingTemplate = { DestPath: 'never', EmbeddedTmpl: '{{ nomadVar "none" }}' };
const eventsOf = ({ TaskStates }: Alloc) => TaskStates?.['t']?.Events ?? [];

/** Runs all artifact cases. */
export async function observeArtifacts(): Promise<Observations> {
  makeDownloads(root);
  const seen = new Map<string, Facts>();
  await eachLimited([...artifactCases.entries()], async ([i, of]) => {
    const ID = `artifact-${i}`;
    const task = {
      Name: 't',
      Driver: 'raw_exec',
      Config: { command: '/bin/true' },
      LogConfig: { Disabled: true },
      Artifacts: [taskArtifact(of, '127.0.0.1:8080')],
      Templates: [waitingTemplate],
    };
    const never = { Attempts: 0 };
    const group = { Name: 'g', Tasks: [task], ReschedulePolicy: never, RestartPolicy: never };
    const facts = async (): Promise<Facts> => {
      await api('jobs', { Job: { ID, Type: 'batch', TaskGroups: [group] } });
      const alloc = await allocOf(ID, (each) => eventsOf(each).some(({ Type }) => Type === 'Template'));
      const failure = eventsOf(alloc).find(({ Type }) => /fail/i.test(Type));
      if (failure) throw new Error(failure.DisplayMessage);
      return downloadedFacts(`${allocRoot}/${alloc.ID}`);
    };
    seen.set(
      artifactCaseName(of),
      await facts().catch(({ message }: Error) => ({ result: 'fails', message })),
    );
  });
  return Object.fromEntries(seen);
}

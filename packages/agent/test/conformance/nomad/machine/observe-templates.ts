// SPDX-License-Identifier: MPL-2.0
// Renders the template cases on the agent, many in one task.

import { isUtf8 } from 'node:buffer';
import { readFileSync } from 'node:fs';
import { templateCases, templateEnv, variableItems, webInstances } from '../cases/templates.ts';
import type { Facts, Observations } from '../compare.ts';
import { allocOf, allocRoot, api, batchJob, eachLimited, parseJob, until } from './agent.ts';

const casesPerTask = 40;
const separator = '<<end>>\n';

/** Returns the facts of a rendered template. */
export const renderedFacts = (bytes: Buffer): Facts => ({
  result: isUtf8(bytes) ? `=${bytes.toString()}` : `hex ${bytes.toString('hex')}`,
});

async function provideData(): Promise<void> {
  await api('var/app/v', { Path: 'app/v', Items: variableItems });
  const ports = webInstances.map(({ Port }, i) => `port "p${i}" {\nstatic = ${Port}\n}`);
  const services = webInstances.map(
    ({ Tags }, i) =>
      `service {\nname = "web"\nprovider = "nomad"\nport = "p${i}"\ntags = ${JSON.stringify(Tags)}\n}`,
  );
  const task = 'task "t" {\ndriver = "raw_exec"\nconfig {\ncommand = "/bin/sleep"\nargs = ["3600"]\n}\n}';
  const group = [`network {\n${ports.join('\n')}\n}`, ...services, task].join('\n');
  await api('jobs', { Job: await parseJob(batchJob('web', group)) });
  await until('the service', async () => (await api<unknown[]>('service/web'))[webInstances.length - 1]);
}

let jobs = 0;

/**
 * Renders the cases as the lines of one template. An error names its line, and the task is then run again without it.
 */
async function renderAll(texts: readonly string[], seen: Map<string, Facts>): Promise<void> {
  const ID = `templates-${jobs++}`;
  const task = {
    Name: 't',
    Driver: 'raw_exec',
    Config: { command: '/bin/true' },
    Env: templateEnv,
    LogConfig: { Disabled: true },
    Templates: [{ DestPath: 'local/all', EmbeddedTmpl: texts.join(separator) + separator }],
  };
  const never = { Attempts: 0 };
  const group = { Name: 'g', Tasks: [task], ReschedulePolicy: never, RestartPolicy: never };
  await api('jobs', { Job: { ID, Type: 'batch', TaskGroups: [group] } });
  const alloc = await allocOf(ID);
  if (alloc.ClientStatus === 'complete') {
    const outputs = readFileSync(`${allocRoot}/${alloc.ID}/t/local/all`, 'latin1').split(separator);
    for (const [i, text] of texts.entries())
      seen.set(text, renderedFacts(Buffer.from(outputs[i] ?? '', 'latin1')));
    return;
  }
  const event = alloc.TaskStates?.['t']?.Events.find(({ FailsTask }) => FailsTask);
  // Nomad redacts a variable's empty item between all characters of the message.
  const message = event?.DisplayMessage.replaceAll('[redacted]', '') ?? '';
  const failed = texts[Number(/template: [^:]*:(\d+)/.exec(message)?.[1]) - 1];
  if (failed === undefined) throw new Error(`${ID} failed without naming a template: ${message}`);
  seen.set(failed, { result: 'fails', message });
  const rest = texts.filter((text) => text !== failed);
  await renderAll(rest, seen);
}

/** Runs all template cases. */
export async function observeTemplates(
  texts = templateCases,
  seen = new Map<string, Facts>(),
): Promise<Observations> {
  await provideData();
  const packs = Map.groupBy(texts, (_, i) => i % Math.ceil(texts.length / casesPerTask));
  await eachLimited([...packs.values()], (pack) => renderAll(pack, seen));
  return Object.fromEntries(seen);
}

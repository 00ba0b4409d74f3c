// SPDX-License-Identifier: MPL-2.0
// Collects user-facing messages: validation results and task events.

import { type EventCase, eventCases } from '../cases/events.ts';
import { validationCases } from '../cases/validation.ts';
import type { Facts, Observations } from '../compare.ts';
import { type Alloc, allocOf, api, batchJob, eachLimited, parseJob } from './agent.ts';

async function verdict(file: string): Promise<Facts> {
  try {
    const reply = await api<{ Error: string; Warnings: string }>('validate/job', {
      Job: await parseJob(file),
    });
    if (reply.Error) throw new Error(reply.Error);
    return { verdict: reply.Warnings ? 'warning' : 'valid', message: reply.Warnings };
  } catch (error) {
    return { verdict: 'rejected', message: (error as Error).message };
  }
}

/** Runs all validation cases. */
export async function observeValidation(): Promise<Observations> {
  const seen = new Map<string, Facts>();
  for (const [name, file] of validationCases) seen.set(name, await verdict(file));
  return Object.fromEntries(seen);
}

const isUnderWay = ({ TaskStates }: Alloc): boolean =>
  TaskStates?.['t']?.Events.some(({ Type }) => Type === 'Started' || Type === 'Template') ?? false;

async function events(id: string, { group, action }: EventCase): Promise<Facts> {
  const put = (v: string): Promise<unknown> => api(`var/events/${id}`, { Items: { v } });
  if (action === 'change the variable') await put('old');
  await api('jobs', { Job: await parseJob(batchJob(id, group.replaceAll('; ', '\n'))) });
  if (action) await allocOf(id, isUnderWay);
  if (action) await (action === 'stop' ? api(`job/${id}`, undefined, 'DELETE') : put('new'));
  const { ClientStatus, TaskStates } = await allocOf(id);
  const { Events = [], Failed, Restarts } = TaskStates?.['t'] ?? {};
  const types = Events.map(({ Type, Details }) =>
    Type === 'Terminated' ? `${Type}(${Details?.['exit_code']}, ${Details?.['signal']})` : Type,
  );
  return {
    status: `${ClientStatus}, failed: ${Failed}, restarts: ${Restarts}`,
    events: types.join(', '),
    message: Events.map(({ DisplayMessage }) => DisplayMessage)
      .slice(2)
      .join(' / '),
  };
}

/** Runs all event cases. */
export async function observeEvents(): Promise<Observations> {
  const seen = new Map<string, Facts>();
  await eachLimited(Object.entries(eventCases), async ([id, of]) => {
    seen.set(id, await events(id, of).catch(({ message }: Error) => ({ status: 'rejected', message })));
  });
  return Object.fromEntries(seen);
}

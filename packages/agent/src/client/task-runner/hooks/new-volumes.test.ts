// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mockJob, mockTask, mockTaskGroup } from '#testing';
import { newVolumesHook } from './new-volumes.ts';

type Context = Parameters<NonNullable<typeof newVolumesHook.prestart>>;

test('only a volume that the daemon is known to lack is reported as new', async () => {
  const mount = ['new', 'old', 'failing', '${meta.name}'].map((source) => ({ source }));
  const task = mockTask({ Driver: 'docker', Config: { mount } });
  const group = mockTaskGroup({ Tasks: [task] });
  const alloc = { Job: mockJob({ TaskGroups: [group] }), TaskGroup: group.Name, Name: 'web[0]' };
  const find = async (name: string): Promise<string | undefined> => {
    if (name === 'failing') throw new Error('no response');
    return name === 'old' ? '/old' : undefined;
  };

  const names: unknown[] = [];
  const emit: Context[0]['emit'] = ({ fields }) => void names.push(fields.Details?.['new_volume']);
  await newVolumesHook.prestart?.(
    ...([{ alloc, task, emit, driver: { volumes: { find } } }] as unknown as Context),
  );
  assert.deepEqual(names, ['new']);
});
